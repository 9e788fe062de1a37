//! Gossip metrics: members and datagrams, with the reasons for dropped ones.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use metrics::{Counter, Gauge, counter, gauge};

zajil_model::metric_names! {
    gauge MEMBERS = "zajil_gossip_members",
        "Other nodes that this node knows of through gossip (the cluster's membership protocol), \
         by `state`.";
    counter CHANGES = "zajil_gossip_state_changes_total",
        "Times that this node saw another node become `alive` or `lost`, according to gossip (the \
         cluster's membership protocol).";
    counter DROPPED = "zajil_gossip_packets_dropped_total",
        "Packets of gossip (the cluster's membership protocol) that this node dropped, by \
         `reason`.";
    counter PACKETS = "zajil_gossip_packets_total",
        "Packets of gossip (the cluster's membership protocol) that this node sent and received, \
         by `direction`.";
    gauge DETECTION = "zajil_gossip_detection_timeout_seconds",
        "The longest time that another node can stay silent before this node considers it lost.";
    gauge VIEW = "zajil_cluster_view_hash",
        "A hash of the set of nodes that this node considers alive. Nodes that agree on this set \
         report the same value.";
}

zajil_model::listed_enum! {
    /// Why a gossip datagram was dropped.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum DropReason {
        Length => "length",
        Format => "format",
        Cluster => "cluster",
        /// The key is not in the ring.
        Key => "key",
        /// Sent too long ago, or in the future.
        Untimely => "untimely",
        /// The authentication tag is wrong: the datagram was changed, or has another key.
        Forged => "forged",
        Repeated => "repeated",
        /// There are more senders than the replay detection can track.
        Crowded => "crowded",
        /// Sent by this node, or by another one with its id and incarnation.
        Own => "own",
        /// Authentic, but not a valid gossip message.
        NotUnderstood => "not_understood",
        /// Sent to the internal pair of sockets by another process on this machine.
        Stranger => "stranger",
        Unsent => "unsent",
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

impl Default for GossipMetrics {
    fn default() -> Self {
        Self::new()
    }
}

impl GossipMetrics {
    /// Describes and registers all metrics, so that they exist from the start.
    pub fn new() -> Self {
        describe_metrics();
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
