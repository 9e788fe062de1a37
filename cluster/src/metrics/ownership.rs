//! Metrics of leases and shard ownership.

use std::time::Duration;

use metrics::{Counter, Gauge, Histogram, counter, gauge, histogram};
use zajil_model::cluster::lease::NodeId;
use zajil_model::cluster::shard_group::GROUP_SHARDS;

use crate::reach::CutStatus;

zajil_model::metric_names! {
    counter RENEWALS = "zajil_lease_renewals_total",
        "Attempts by this node to renew its lease (its permission to send), by `outcome`.";
    histogram RENEW_SECONDS = "zajil_lease_renew_duration_seconds",
        "Time that this node takes to renew its lease (its permission to send).";
    counter LOST = "zajil_lease_lost_total",
        "Times that this node lost its lease (its permission to send) because it was declared \
         dead.";
    counter JOINS = "zajil_lease_joins_total",
        "Times that this node joined or rejoined the cluster with a new lease (its permission to \
         send).";
    counter CHALLENGES = "zajil_lease_challenges_total",
        "Attempts by this node to declare another node dead, by `outcome`. The outcome `renewed` \
         means that the other node had renewed its lease (its permission to send).";
    gauge HELD_BACK = "zajil_lease_challenges_held_back",
        "Other nodes whose lease (permission to send) has expired, but which this node has not \
         declared dead yet. When most leases expire together, this node waits one more lease \
         period, because it may have the problem itself.";
    counter TAKES = "zajil_shard_takes_total",
        "Times that this node acquired a shard (a group of WhatsApp numbers), by `outcome`.";
    counter RELEASES = "zajil_shard_releases_total",
        "Shards (groups of WhatsApp numbers) that this node handed over to another node. The \
         `outcome` is `taken` if the next owner confirmed the handover, and `untold` otherwise.";
    counter SHARDS_LOST = "zajil_shards_lost_total",
        "Shards (groups of WhatsApp numbers) that this node lost without handing them over to \
         another node.";
    gauge BUSY = "zajil_shards_in_motion",
        "Shards (groups of WhatsApp numbers) that this node is currently acquiring or handing \
         over.";
    gauge UNOWNED = "zajil_shards_unowned",
        "Shards (groups of WhatsApp numbers) that no live node owns. Their messages are neither \
         accepted nor sent.";
    gauge EXPECTED = "zajil_shards_expected",
        "How many shards (groups of WhatsApp numbers) each node should own.";
    histogram SCAN_SECONDS = "zajil_ownership_scan_duration_seconds",
        "Time to read the ownership records of all shards (groups of WhatsApp numbers) from the \
         database.";
    histogram HANDOVER_SECONDS = "zajil_handover_duration_seconds",
        "Time from when this node stops serving a shard (a group of WhatsApp numbers) until the \
         next owner serves it.";
    histogram TAKEOVER_SECONDS = "zajil_takeover_duration_seconds",
        "Time from when this node acquires a shard (a group of WhatsApp numbers) until it serves \
         the shard.";
    gauge TAKEOVER_PENDING = "zajil_takeover_pending_shards",
        "Shards (groups of WhatsApp numbers) of a dead node that this node is taking over and does \
         not serve yet. It is above 0 from the beginning of a takeover to its end.";
    histogram NODE_TAKEOVER_SECONDS = "zajil_node_takeover_duration_seconds",
        "Time from when this node begins to take over from a dead node until it serves its whole \
         part of that node's shards (groups of WhatsApp numbers).";
    gauge CUT_OFF = "zajil_cluster_cut_off",
        "1 while this node leaves its shards (groups of WhatsApp numbers) to the other nodes, \
         because its connections with them do not work, or have only just recovered.";
    gauge UNREACHABLE = "zajil_link_unreachable",
        "1 while this node cannot connect to a running node, by the number (`peer`) and the \
         `address` of that node. The metric is absent until that first happens.";
}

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
    takes: [Counter; 2],
    releases: [Counter; 2],
    shards_lost: Counter,
    busy: Gauge,
    unowned: Gauge,
    expected: Gauge,
    scan_seconds: Histogram,
    handover_seconds: Histogram,
    takeover_seconds: Histogram,
    takeover_pending: Gauge,
    node_takeover_seconds: Histogram,
    cut_off: Gauge,
}

impl OwnershipMetrics {
    /// Describes and registers all metrics, so that they exist from the start.
    pub(crate) fn new() -> Self {
        describe_metrics();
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
            takes: outcomes(TAKES, "open", "failed"),
            releases: outcomes(RELEASES, "taken", "untold"),
            shards_lost: counter!(SHARDS_LOST),
            busy: gauge!(BUSY),
            unowned: gauge!(UNOWNED),
            expected: gauge!(EXPECTED),
            scan_seconds: histogram!(SCAN_SECONDS),
            handover_seconds: histogram!(HANDOVER_SECONDS),
            takeover_seconds: histogram!(TAKEOVER_SECONDS),
            takeover_pending: gauge!(TAKEOVER_PENDING),
            node_takeover_seconds: histogram!(NODE_TAKEOVER_SECONDS),
            cut_off: gauge!(CUT_OFF),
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
        self.takes[usize::from(!open)].increment(GROUP_SHARDS.into());
        if open {
            self.takeover_seconds.record_many(took, GROUP_SHARDS.into());
        }
    }

    /// Counts a handover. `confirmed` is whether the next owner confirmed it.
    pub(crate) fn handed_over(&self, confirmed: bool, took: Duration) {
        self.releases[usize::from(!confirmed)].increment(GROUP_SHARDS.into());
        if confirmed {
            self.handover_seconds.record_many(took, GROUP_SHARDS.into());
        }
    }

    pub(crate) fn lost_group(&self) {
        self.shards_lost.increment(GROUP_SHARDS.into());
    }

    pub(crate) fn takeover_pending(&self, shards: usize) {
        self.takeover_pending.set(shards as f64);
    }

    pub(crate) fn took_over(&self, took: Duration) {
        self.node_takeover_seconds.record(took);
    }

    pub(crate) fn cut_off(&self, is_aside: bool) {
        self.cut_off.set(f64::from(is_aside));
    }

    /// Updates the links of the node `me` that have broken or recovered.
    pub(crate) fn cuts(&self, me: NodeId, before: &[CutStatus], now: &[CutStatus]) {
        for cut in before.iter().chain(now).filter(|cut| cut.from == me) {
            let (peer, address) = (cut.to.0.to_string(), cut.link.to_string());
            gauge!(UNREACHABLE, "peer" => peer, "address" => address)
                .set(f64::from(now.contains(cut)));
        }
    }

    pub(crate) fn busy(&self, shards: usize) {
        self.busy.set(shards as f64);
    }

    pub(crate) fn scanned(&self, took: Duration, unowned: usize, expected: usize) {
        self.scan_seconds.record(took);
        self.unowned.set(unowned as f64);
        self.expected.set(expected as f64);
    }
}
