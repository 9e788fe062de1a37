//! Metrics of claims. A claim is an attempt that is stored before it is sent, because the channel
//! cannot detect duplicates.

use std::time::Duration;

use metrics::{
    Counter, Gauge, Histogram, Unit, counter, describe_counter, describe_gauge, describe_histogram,
    gauge, histogram,
};

const OPEN: &str = "zajil_claims_open";
const TAKEN: &str = "zajil_claims_taken_total";
const FULL: &str = "zajil_claims_full_total";
const FOUND: &str = "zajil_claims_found_total";
const WRITES: &str = "zajil_claim_writes_total";
const WRITE: &str = "zajil_claim_write_duration_seconds";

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
        describe_gauge!(
            OPEN,
            Unit::Count,
            "claimed attempts without a durable outcome; a crash would settle them as unknown"
        );
        describe_counter!(
            TAKEN,
            Unit::Count,
            "attempts recorded before they are sent, because their channel cannot detect duplicates"
        );
        describe_counter!(
            FULL,
            Unit::Count,
            "times that an instance reached its limit of claims without an outcome"
        );
        describe_counter!(
            FOUND,
            Unit::Count,
            "claims without an outcome that a new owner found, by what it does with the message"
        );
        describe_counter!(
            WRITES,
            Unit::Count,
            "appends of claims, by outcome; messages of failed ones are not submitted"
        );
        describe_histogram!(
            WRITE,
            Unit::Seconds,
            "duration of appends of claims, until every later owner is certain to see them"
        );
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
