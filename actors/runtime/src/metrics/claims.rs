//! Metrics of claims. A claim is an attempt that is stored before it is sent, because the channel
//! cannot detect duplicates.

use std::time::Duration;

use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};

zajil_model::metric_names! {
    gauge OPEN = "zajil_claims_open",
        "Send attempts that are saved as being sent (claims) and whose outcome is not saved yet. \
         If the node crashed now, these messages would get the status `unknown`.";
    counter TAKEN = "zajil_claims_taken_total",
        "Send attempts that Zajil saved as being sent (claims) before making them. Zajil does this \
         to avoid double sends on channels that cannot detect duplicates.";
    counter FULL = "zajil_claims_full_total",
        "Times that a WhatsApp number reached its limit of open claims. An open claim is a send \
         attempt that is saved as being sent and has no saved outcome yet.";
    counter FOUND = "zajil_claims_found_total",
        "Send attempts that a node found saved as being sent (claims), but without an outcome, \
         when it took over a WhatsApp number. The label `then` says whether the message is sent \
         again (`resend`) or gets the status `unknown`.";
    counter WRITES = "zajil_claim_writes_total",
        "Writes that save messages as being sent (claims) just before sending, by `outcome`. If \
         such a write fails, its messages are not passed to WhatsApp.";
    histogram WRITE = "zajil_claim_write_duration_seconds",
        "Time to save messages as being sent (claims) just before sending. The time ends when any \
         node that takes over later is certain to see the claims.";
}

#[derive(Clone, Debug)]
pub struct ClaimMeters {
    open: Gauge,
    claimed: Counter,
    full: Counter,
    recovered: [Counter; 2],
    writes: [Counter; 2],
    write: Histogram,
}

impl ClaimMeters {
    pub(super) fn new() -> Self {
        describe_metrics();
        Self {
            open: gauge!(OPEN),
            claimed: counter!(TAKEN),
            full: counter!(FULL),
            recovered: ["unknown", "resend"].map(|then| counter!(FOUND, "then" => then)),
            writes: ["failed", "ok"].map(|outcome| counter!(WRITES, "outcome" => outcome)),
            write: histogram!(WRITE),
        }
    }

    pub fn claimed(&self) {
        self.claimed.increment(1);
        self.open.increment(1.0);
    }

    /// Counts that an instance has reached its limit of claims without an outcome.
    pub fn full(&self) {
        self.full.increment(1);
    }

    /// Removes `count` claims from the open ones, because their outcomes are durable.
    pub fn resolved(&self, count: usize) {
        self.open.decrement(count as f64);
    }

    /// Counts a claim without an outcome that a new owner found. `again` is true if the message is
    /// sent again.
    pub fn recovered(&self, again: bool) {
        self.recovered[usize::from(again)].increment(1);
    }

    /// Records the result of an append of claims. `counts` is true if every later owner is certain
    /// to see the claims.
    pub fn append_finished(&self, took: Duration, counts: bool) {
        self.writes[usize::from(counts)].increment(1);
        if counts {
            self.write.record(took);
        }
    }
}
