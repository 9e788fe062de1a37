//! Prometheus metrics of the Cloud API client: skipped callbacks, ending access tokens, API
//! version.

use ::metrics::{Counter, Unit, counter, describe_counter, describe_gauge, gauge};
use zajil_model::time::Timestamp;

pub const SKIPPED: &str = "zajil_cloud_webhook_skipped_total";
const ENDING_TOKENS: &str = "zajil_cloud_ending_tokens_total";
const VERSION_END: &str = "zajil_cloud_api_version_end_time_seconds";

/// Registers the help texts. Call this after installing the metrics recorder.
pub fn describe() {
    describe_counter!(
        SKIPPED,
        "Skipped parts of webhooks, by reason: `foreign` (status of a message that another \
         program sent), `unknown` (kind that Zajil does not read) or `malformed`."
    );
    describe_counter!(
        ENDING_TOKENS,
        "Daily checks that found an access token that ends within 14 days. The log names its \
         instance."
    );
    describe_gauge!(
        VERSION_END,
        Unit::Seconds,
        "End of the version of the Graph API that this node uses, as Unix time; missing if Meta \
         has not announced it."
    );
    // Create all series at the start: otherwise `increase` in Prometheus misses their first event.
    for reason in [Skipped::Foreign, Skipped::Unknown, Skipped::Malformed] {
        drop(reason.counter());
    }
    drop(counter!(ENDING_TOKENS));
}

pub(crate) fn ending_token() {
    counter!(ENDING_TOKENS).increment(1);
}

pub(crate) fn version_ends(at: Timestamp) {
    gauge!(VERSION_END).set(at.as_seconds() as f64);
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Skipped {
    Foreign,
    Unknown,
    Malformed,
}

impl Skipped {
    pub(crate) fn count(self) {
        self.counter().increment(1);
    }

    fn counter(self) -> Counter {
        let reason = match self {
            Self::Foreign => "foreign",
            Self::Unknown => "unknown",
            Self::Malformed => "malformed",
        };
        counter!(SKIPPED, "reason" => reason)
    }
}
