//! Prometheus metrics of linked phones: connects, refusals, unreadable messages, client version.

use std::time::Duration;

use ::metrics::{counter, gauge};

zajil_model::metric_names! {
    counter CONNECTS = "zajil_web_connects_total",
        "Attempts by linked phones to log in to WhatsApp, by `result` (`ok` or `failed`).";
    counter UNDECRYPTABLE = "zajil_web_undecryptable_total",
        "Inbound messages to linked phones that could not be decrypted on the first attempt.";
    gauge VERSION_AGE = "zajil_web_client_version_age_seconds",
        "Time since the WhatsApp Web version that Zajil uses for linked phones last changed. The \
         value is 0 if there are no linked phones.";
    gauge EXPIRING = "zajil_web_client_expiring",
        "The value is 1 if WhatsApp rejects the WhatsApp Web version that Zajil uses for linked \
         phones, or has announced that it will.";
    counter REFUSALS = "zajil_web_refusals_total",
        "Messages from linked phones that WhatsApp refused, by WhatsApp's error `code`. Codes that \
         Zajil does not track separately are counted as `other`.";
}

/// The server chooses the codes, so only these get a series of their own.
const CODES: [&str; 10] = [
    "400", "403", "404", "421", "429", "463", "475", "479", "500", "503",
];
const OTHER_CODE: &str = "other";

pub(crate) fn describe() {
    describe_metrics();
    // Create all series at the start: otherwise `increase` in Prometheus misses their first event.
    for result in ["ok", "failed"] {
        drop(counter!(CONNECTS, "result" => result));
    }
    for code in CODES.into_iter().chain([OTHER_CODE]) {
        drop(counter!(REFUSALS, "code" => code));
    }
    drop(counter!(UNDECRYPTABLE));
    client_version(Duration::ZERO, false);
}

pub(crate) fn connect(is_ok: bool) {
    let result = if is_ok { "ok" } else { "failed" };
    counter!(CONNECTS, "result" => result).increment(1);
}

pub(crate) fn undecryptable() {
    counter!(UNDECRYPTABLE).increment(1);
}

pub(crate) fn client_version(age: Duration, is_expiring: bool) {
    gauge!(VERSION_AGE).set(age.as_secs_f64());
    gauge!(EXPIRING).set(u8::from(is_expiring));
}

pub(crate) fn refusal(code: u32) {
    let known = CODES.into_iter().find(|known| known.parse() == Ok(code));
    counter!(REFUSALS, "code" => known.unwrap_or(OTHER_CODE)).increment(1);
}
