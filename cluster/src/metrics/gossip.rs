//! Gossip metrics: members and datagrams, with the reasons for dropped ones.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use metrics::{Counter, Gauge, Unit, counter, describe_counter, describe_gauge, gauge};

const MEMBERS: &str = "zajil_gossip_members";
const CHANGES: &str = "zajil_gossip_state_changes_total";
const DROPPED: &str = "zajil_gossip_packets_dropped_total";
const PACKETS: &str = "zajil_gossip_packets_total";
const DETECTION: &str = "zajil_gossip_detection_timeout_seconds";
const VIEW: &str = "zajil_cluster_view_hash";

/// Why a gossip datagram was dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DropReason {
    Length,
    Format,
    Cluster,
    Key,
    /// Sent too long ago, or in the future.
    Untimely,
    /// The datagram was forged or changed.
    Forged,
    Repeated,
    /// There are more senders than the replay detection can track.
    Crowded,
    /// Sent by this node, or by another one with its id and incarnation.
    Own,
    /// Authentic, but not a valid gossip message.
    NotUnderstood,
    /// Sent to the internal pair of sockets by another process on this machine.
    Stranger,
    Unsent,
}

impl DropReason {
    /// All reasons, in the order of their discriminants.
    pub const ALL: [Self; 12] = [
        Self::Length,
        Self::Format,
        Self::Cluster,
        Self::Key,
        Self::Untimely,
        Self::Forged,
        Self::Repeated,
        Self::Crowded,
        Self::Own,
        Self::NotUnderstood,
        Self::Stranger,
        Self::Unsent,
    ];

    /// Label in metrics and logs.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Length => "length",
            Self::Format => "format",
            Self::Cluster => "cluster",
            Self::Key => "key",
            Self::Untimely => "untimely",
            Self::Forged => "forged",
            Self::Repeated => "repeated",
            Self::Crowded => "crowded",
            Self::Own => "own",
            Self::NotUnderstood => "not_understood",
            Self::Stranger => "stranger",
            Self::Unsent => "unsent",
        }
    }
}

/// Number of other nodes by state, as gossip sees them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MemberCounts {
    pub live: usize,
    /// Nodes whose values have not all arrived.
    pub joining: usize,
    /// Nodes with invalid values.
    pub unreadable: usize,
    pub dead: usize,
}

#[derive(Clone, Debug)]
pub struct GossipMetrics {
    dropped: [Counter; DropReason::ALL.len()],
    /// Copy of the `dropped` counters for readiness checks and tests, because [`Counter`] values
    /// cannot be read.
    drops: Arc<[AtomicU64; DropReason::ALL.len()]>,
    sent: Counter,
    received: Counter,
    members: [Gauge; 4],
    joined: Counter,
    left: Counter,
    detection: Gauge,
    view: Gauge,
}

fn describe() {
    let count = Unit::Count;
    describe_gauge!(MEMBERS, count, "other nodes known through gossip, by state");
    describe_counter!(CHANGES, count, "peers that became live or were lost");
    describe_counter!(DROPPED, count, "gossip datagrams dropped, by reason");
    describe_counter!(PACKETS, count, "gossip datagrams received and sent");
    describe_gauge!(
        DETECTION,
        Unit::Seconds,
        "longest silence before a live peer is considered lost"
    );
    describe_gauge!(
        VIEW,
        count,
        "hash of the set of live nodes; equal on all nodes that agree"
    );
}

impl Default for GossipMetrics {
    fn default() -> Self {
        Self::new()
    }
}

impl GossipMetrics {
    /// Describes and registers all metrics, so that they exist from the start.
    pub fn new() -> Self {
        describe();
        Self {
            dropped: DropReason::ALL.map(|why| counter!(DROPPED, "reason" => why.label())),
            drops: Arc::new(DropReason::ALL.map(|_| AtomicU64::new(0))),
            sent: counter!(PACKETS, "direction" => "sent"),
            received: counter!(PACKETS, "direction" => "received"),
            members: ["live", "joining", "unreadable", "dead"]
                .map(|state| gauge!(MEMBERS, "state" => state)),
            joined: counter!(CHANGES, "to" => "alive"),
            left: counter!(CHANGES, "to" => "lost"),
            detection: gauge!(DETECTION),
            view: gauge!(VIEW),
        }
    }

    pub fn dropped(&self, why: DropReason) {
        self.dropped[why as usize].increment(1);
        self.drops[why as usize].fetch_add(1, Ordering::Relaxed);
    }

    pub fn drops(&self, why: DropReason) -> u64 {
        self.drops[why as usize].load(Ordering::Relaxed)
    }

    pub fn sent(&self) {
        self.sent.increment(1);
    }

    pub fn received(&self) {
        self.received.increment(1);
    }

    pub fn changed(&self, joined: usize, left: usize) {
        self.joined.increment(joined as u64);
        self.left.increment(left as u64);
    }

    /// Sets the number of nodes by state, and the longest silence before a live peer counts as
    /// lost.
    pub fn members(&self, members: MemberCounts, detection: Duration) {
        let MemberCounts {
            live,
            joining,
            unreadable,
            dead,
        } = members;
        let counts = [live, joining, unreadable, dead];
        for (gauge, count) in self.members.iter().zip(counts) {
            gauge.set(count as f64);
        }
        self.detection.set(detection.as_secs_f64());
    }

    /// Sets the hash of the live nodes. It must be below 2^48, so that the gauge stores it exactly.
    pub fn view(&self, fingerprint: u64) {
        self.view.set(fingerprint as f64);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_drop_reason_has_its_own_counter() {
        let metrics = GossipMetrics::new();
        for (count, why) in (1..).zip(DropReason::ALL) {
            (0..count).for_each(|_| metrics.dropped(why));
        }

        for (count, why) in (1..).zip(DropReason::ALL) {
            assert_eq!(metrics.drops(why), count, "{}", why.label());
        }
    }
}
