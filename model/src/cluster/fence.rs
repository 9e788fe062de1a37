//! Decides when a node may shut the nodes of an earlier [format](crate::format) out of a cluster.
//!
//! Such a node checks the format only when its process starts, so it may be frozen behind that
//! check. But it sends only with a lease, and acquires shards only after it has read the list of
//! members. The *fence* makes both unreadable for it:
//!
//! 1. While an earlier node renews its lease, the new node only reads.
//! 2. One atomic write replaces all leases, on the condition that none has changed, and stores
//!    [`Stage::Begun`] among the members. A node that renews or joins first is unharmed.
//! 3. The members are read again, because a node with a new id may have joined unseen. It adds
//!    itself before it reads the list, so it is either found now, or can never read the list. If it
//!    is found, it loses its lease at once, and the new node waits until that has expired.
//! 4. [`Stage::Finished`] is stored.
//!
//! Each step follows from the stored rows, so any node continues where another one was killed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::lease::{LeaseMonitor, LeaseRow, NodeId, NodeState};
use crate::time::Mono;

/// How far the fence has come. The stored texts are for people who look at the row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Stage {
    #[serde(rename = "the upgrade to format 9 has begun: stop this node")]
    Begun,
    #[serde(rename = "the cluster has format 9: upgrade this node")]
    Finished,
}

/// A node that has joined the cluster with an earlier format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EarlierLease {
    pub node: NodeId,
    /// `None` if the node has never got a lease.
    pub lease: Option<LeaseRow>,
    /// Whether the lease was replaced, so that the node can no longer renew it.
    pub is_fenced: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// These nodes may still send.
    Wait(Vec<NodeId>),
    /// Replace the leases of these nodes, and store [`Stage::Begun`]. The leases continue in the
    /// current format with the given rows.
    Fence(BTreeMap<NodeId, Option<LeaseRow>>),
    /// Store [`Stage::Finished`].
    Finish,
}

/// Observations of the leases of earlier nodes.
#[derive(Debug, Default)]
pub struct FenceWatch {
    monitors: BTreeMap<NodeId, LeaseMonitor>,
    renewing: Option<NodeId>,
}

impl FenceWatch {
    /// Records what a read returned at `now`. `has_begun` must have been read before `nodes`.
    pub fn next_step(&mut self, has_begun: bool, nodes: &[EarlierLease], now: Mono) -> Step {
        self.renewing = None;
        let (mut live, mut unfenced) = (Vec::new(), BTreeMap::new());
        for earlier in nodes {
            let mut lease = earlier.lease;
            if lease.is_some_and(|row| self.may_send(earlier.node, row, now)) {
                live.push(earlier.node);
            } else {
                lease = lease.map(|row| row.as_dead());
            }
            if !earlier.is_fenced {
                unfenced.insert(earlier.node, lease);
            }
        }
        match (has_begun, live.is_empty(), unfenced.is_empty()) {
            (false, true, _) | (true, _, false) => Step::Fence(unfenced),
            (_, false, _) => Step::Wait(live),
            (true, true, true) => Step::Finish,
        }
    }

    /// Returns a node that has renewed its lease between the last two reads, and so certainly runs.
    pub const fn renewing(&self) -> Option<NodeId> {
        self.renewing
    }

    fn may_send(&mut self, node: NodeId, row: LeaseRow, now: Mono) -> bool {
        let monitor = self.monitors.entry(node).or_default();
        let is_held = row.state != NodeState::Dead;
        if is_held && monitor.seen().is_some_and(|seen| seen != row) {
            self.renewing.get_or_insert(node);
        }
        monitor.observe(row, now);
        is_held && !monitor.is_expired(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(1);

    fn second(number: u64) -> Mono {
        Mono::from_nanos(number * 1_000_000_000)
    }

    fn held(sequence: u64) -> LeaseRow {
        LeaseRow {
            sequence,
            ..LeaseRow::next_incarnation(None)
        }
    }

    const fn only(lease: LeaseRow, is_fenced: bool) -> [EarlierLease; 1] {
        [EarlierLease {
            node: NODE,
            lease: Some(lease),
            is_fenced,
        }]
    }

    fn fence(lease: LeaseRow) -> Step {
        Step::Fence([(NODE, Some(lease))].into())
    }

    #[test]
    fn renewed_lease_is_awaited_until_it_is_released() {
        let mut watch = FenceWatch::default();
        for at in 0..60 {
            let step = watch.next_step(false, &only(held(at), false), second(at));
            assert_eq!(step, Step::Wait(vec![NODE]));
        }
        assert_eq!(watch.renewing(), Some(NODE));

        let released = held(60).as_dead();
        let step = watch.next_step(false, &only(released, false), second(60));

        assert_eq!((step, watch.renewing()), (fence(released), None));
    }

    #[test]
    fn abandoned_lease_is_fenced_when_it_has_expired() {
        let mut watch = FenceWatch::default();
        let mut step = |at| watch.next_step(false, &only(held(4), false), second(at));

        assert!((0..=7).all(|at| step(at) == Step::Wait(vec![NODE])));
        assert_eq!(step(8), fence(held(4).as_dead()));
    }

    #[test]
    fn node_that_joined_unseen_is_fenced_and_then_awaited() {
        let mut watch = FenceWatch::default();
        let mut step = |is_fenced, at| watch.next_step(true, &only(held(4), is_fenced), second(at));

        assert_eq!(step(false, 0), fence(held(4)));
        assert!((1..=7).all(|at| step(true, at) == Step::Wait(vec![NODE])));
        assert_eq!(step(true, 8), Step::Finish);
    }

    #[test]
    fn cluster_without_members_is_fenced_too() {
        let mut watch = FenceWatch::default();

        let steps = [false, true].map(|has_begun| watch.next_step(has_begun, &[], second(0)));

        assert_eq!(steps, [Step::Fence(BTreeMap::new()), Step::Finish]);
    }
}
