//! Prometheus metrics of the Cloud API client: skipped callbacks, ending access tokens, API
//! version.

use std::collections::BTreeSet;

use ::metrics::{Counter, counter, gauge};
use parking_lot::Mutex;
use zajil_model::time::Timestamp;

zajil_model::metric_names! {
    counter SKIPPED = "zajil_cloud_webhook_skipped_total",
        "Parts of Meta's callbacks that Zajil skipped, by `reason`. The reason is `foreign` (the \
         status of a message that another program sent), `unknown` (a kind of content that Zajil \
         does not read) or `malformed`.";
    counter UNREAD = "zajil_cloud_unread_notices_total",
        "Fields, events and restrictions in Meta's callbacks that Zajil does not know how to \
         handle. The label `name` is Meta's name for them.";
    counter ENDING_TOKENS = "zajil_cloud_ending_tokens_total",
        "Daily checks that found a Cloud API access token that expires within 14 days. \
         `zajil status` names the affected WhatsApp number.";
    gauge VERSION_END = "zajil_cloud_api_version_end_time_seconds",
        "Unix time at which Meta retires the Graph API version that this node uses. The metric is \
         absent if Meta has not announced a date.";
}

/// Names that get a series of their own. Meta has about 30 fields, and as many events.
const MAX_NAMES: usize = 100;

/// Length of a name. Meta's longest field with an event has about 80 characters.
const MAX_NAME: usize = 100;

/// Stands for the names beyond [`MAX_NAMES`].
const OTHER: &str = "other";

/// Registers the help texts. Call this after installing the metrics recorder.
pub fn describe() {
    describe_metrics();
    // Create all series at the start: otherwise `increase` in Prometheus misses their first event.
    for reason in [Skipped::Foreign, Skipped::Unknown, Skipped::Malformed] {
        drop(reason.counter());
    }
    drop(counter!(ENDING_TOKENS));
    drop(counter!(UNREAD, "name" => OTHER));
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

/// Names of the notices of Meta for which Zajil has no rule.
#[derive(Debug, Default)]
pub(crate) struct UnreadNames(Mutex<BTreeSet<String>>);

impl UnreadNames {
    pub(crate) fn count(&self, field: &str, word: &str) {
        Skipped::Unknown.count();
        let name = self.label(&format!("{field}.{word}"));
        counter!(UNREAD, "name" => name).increment(1);
    }

    fn label(&self, name: &str) -> String {
        let is_plain = |letter: &char| letter.is_ascii_alphanumeric() || "._".contains(*letter);
        let name: String = name
            .trim_matches('.')
            .chars()
            .filter(is_plain)
            .take(MAX_NAME)
            .collect();
        let mut names = self.0.lock();
        if !name.is_empty() && names.len() < MAX_NAMES && names.insert(name.clone()) {
            tracing::info!(notice = %name, "Meta has sent a notice for which Zajil has no rule");
        }
        names.get(&name).map_or(OTHER, String::as_str).to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_plain_short_and_few() {
        let names = UnreadNames::default();
        assert_eq!(names.label("calls\"}\n."), "calls");
        assert_eq!(names.label(&"x".repeat(500)).len(), MAX_NAME);

        let own = (0..500).filter(|n| names.label(&format!("field{n}")) != OTHER);

        assert_eq!(own.count(), MAX_NAMES - 2);
        assert_eq!(names.label("calls"), "calls");
    }
}
