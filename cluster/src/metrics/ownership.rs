//! Metrics of leases and shard ownership.

use std::time::Duration;

use metrics::{
    Counter, Gauge, Histogram, Unit, counter, describe_counter, describe_gauge, describe_histogram,
    gauge, histogram,
};

const RENEWALS: &str = "zajil_lease_renewals_total";
const RENEW_SECONDS: &str = "zajil_lease_renew_duration_seconds";
const LOST: &str = "zajil_lease_lost_total";
const JOINS: &str = "zajil_lease_joins_total";
const CHALLENGES: &str = "zajil_lease_challenges_total";
const HELD_BACK: &str = "zajil_lease_challenges_held_back";
const TAKES: &str = "zajil_shard_takes_total";
const RELEASES: &str = "zajil_shard_releases_total";
const SHARDS_LOST: &str = "zajil_shards_lost_total";
const BUSY: &str = "zajil_shards_in_motion";
const UNOWNED: &str = "zajil_shards_unowned";
const EXPECTED: &str = "zajil_shards_expected";
const SCAN_SECONDS: &str = "zajil_ownership_scan_duration_seconds";
const HANDOVER_SECONDS: &str = "zajil_handover_duration_seconds";
const TAKEOVER_SECONDS: &str = "zajil_takeover_duration_seconds";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RenewalOutcome {
    Renewed,
    Unknown,
    Fenced,
}

#[derive(Clone, Debug)]
pub(crate) struct OwnershipMetrics {
    renewals: [Counter; 3],
    renew_seconds: Histogram,
    lost: Counter,
    joins: Counter,
    challenges: [Counter; 3],
    held_back: Gauge,
    shards: ShardMetrics,
}

#[derive(Clone, Debug)]
struct ShardMetrics {
    takes: [Counter; 2],
    releases: [Counter; 2],
    lost: Counter,
    busy: Gauge,
    unowned: Gauge,
    expected: Gauge,
    scan_seconds: Histogram,
    handover_seconds: Histogram,
    takeover_seconds: Histogram,
}

fn describe() {
    let count = |name, what: &'static str| describe_counter!(name, Unit::Count, what);
    count(
        RENEWALS,
        "attempts to renew the lease of this node, by outcome",
    );
    count(LOST, "incarnations of this node that were declared dead");
    count(JOINS, "incarnations that this node started");
    count(CHALLENGES, "attempts to declare a peer dead, by outcome");
    count(TAKES, "shards that this node acquired, by outcome");
    count(RELEASES, "shards that this node handed over, by outcome");
    count(
        SHARDS_LOST,
        "shards that this node dropped without a handover",
    );
    describe_gauge!(
        HELD_BACK,
        Unit::Count,
        "peers with an expired lease that get one more lease period"
    );
    describe_gauge!(
        BUSY,
        Unit::Count,
        "shards that this node is acquiring or handing over"
    );
    describe_gauge!(UNOWNED, Unit::Count, "shards without a live owner");
    describe_gauge!(EXPECTED, Unit::Count, "shards that each node should own");
    let seconds = |name, what: &'static str| describe_histogram!(name, Unit::Seconds, what);
    seconds(RENEW_SECONDS, "duration of lease renewals");
    seconds(SCAN_SECONDS, "time to read the rows of all shards");
    seconds(
        HANDOVER_SECONDS,
        "time from closing a shard until the next owner serves it",
    );
    seconds(
        TAKEOVER_SECONDS,
        "time from acquiring a shard until this node serves it",
    );
}

impl OwnershipMetrics {
    /// Describes and registers all metrics, so that they exist from the start.
    pub(crate) fn new() -> Self {
        describe();
        let outcomes = |name: &'static str, yes: &'static str, no: &'static str| {
            [yes, no].map(|outcome| counter!(name, "outcome" => outcome))
        };
        Self {
            renewals: ["renewed", "unknown", "fenced"]
                .map(|outcome| counter!(RENEWALS, "outcome" => outcome)),
            renew_seconds: histogram!(RENEW_SECONDS),
            lost: counter!(LOST),
            joins: counter!(JOINS),
            challenges: ["dead", "renewed", "unknown"]
                .map(|outcome| counter!(CHALLENGES, "outcome" => outcome)),
            held_back: gauge!(HELD_BACK),
            shards: ShardMetrics {
                takes: outcomes(TAKES, "open", "failed"),
                releases: outcomes(RELEASES, "taken", "untold"),
                lost: counter!(SHARDS_LOST),
                busy: gauge!(BUSY),
                unowned: gauge!(UNOWNED),
                expected: gauge!(EXPECTED),
                scan_seconds: histogram!(SCAN_SECONDS),
                handover_seconds: histogram!(HANDOVER_SECONDS),
                takeover_seconds: histogram!(TAKEOVER_SECONDS),
            },
        }
    }

    pub(crate) fn renewal(&self, outcome: RenewalOutcome, took: Duration) {
        self.renewals[outcome as usize].increment(1);
        self.renew_seconds.record(took);
        if outcome == RenewalOutcome::Fenced {
            self.lost.increment(1);
        }
    }

    pub(crate) fn joined(&self) {
        self.joins.increment(1);
    }

    /// Counts an attempt to declare a peer dead. `applied` is false if the peer had renewed its
    /// lease, and `None` if the outcome is unknown.
    pub(crate) fn challenged(&self, applied: Option<bool>) {
        let index = match applied {
            Some(true) => 0,
            Some(false) => 1,
            None => 2,
        };
        self.challenges[index].increment(1);
    }

    /// Sets the number of peers that are not declared dead yet although their lease has expired.
    pub(crate) fn held_back(&self, peers: usize) {
        self.held_back.set(peers as f64);
    }

    pub(crate) fn acquired(&self, open: bool, took: Duration) {
        self.shards.takes[usize::from(!open)].increment(1);
        if open {
            self.shards.takeover_seconds.record(took);
        }
    }

    /// Counts a handover. `confirmed` is whether the next owner confirmed it.
    pub(crate) fn handed_over(&self, confirmed: bool, took: Duration) {
        self.shards.releases[usize::from(!confirmed)].increment(1);
        if confirmed {
            self.shards.handover_seconds.record(took);
        }
    }

    pub(crate) fn lost_shard(&self) {
        self.shards.lost.increment(1);
    }

    pub(crate) fn busy(&self, shards: usize) {
        self.shards.busy.set(shards as f64);
    }

    pub(crate) fn scanned(&self, took: Duration, unowned: usize, expected: usize) {
        self.shards.scan_seconds.record(took);
        self.shards.unowned.set(unowned as f64);
        self.shards.expected.set(expected as f64);
    }
}
