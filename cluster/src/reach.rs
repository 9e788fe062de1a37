//! Makes a node step aside while it is cut off from the nodes that stay.
//!
//! [`probe`] finds out which nodes this one reaches, and publishes that in its member row. The
//! lease monitor reads all member rows anyway, and passes them to [`judge`]. So without cuts, no
//! further request goes to the database. The rules are in [`zajil_model::cluster::placement::reach`].
//!
//! A node that has stepped aside keeps its lease, and appears as draining, like a node with a wrong
//! clock. The reconciler then releases its groups.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use serde::Serialize;
use zajil_model::cluster::lease::NodeId;
use zajil_model::cluster::placement::reach::arrival::Arrival;
use zajil_model::cluster::placement::reach::standing::{Standing, StandingTracker};
use zajil_model::cluster::placement::reach::{Cut, LiveNodes, Reach, Role, cuts, who_steps_aside};
use zajil_model::time::Mono;

use crate::ownership_store::Member;
use crate::state::ClusterState;

pub(crate) mod probe;

/// A node that cannot reach another one, although both renew their leases.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct CutStatus {
    pub from: NodeId,
    pub to: NodeId,
    /// Address of the link of the node that is not reached.
    pub link: SocketAddr,
}

/// What this incarnation knows about the links of all nodes.
#[derive(Debug, Default)]
pub(crate) struct ReachView {
    /// The nodes that the probes of this node do not reach.
    unreached: BTreeSet<NodeId>,
    pub(crate) cuts: Vec<CutStatus>,
    /// The member rows, as they were last read or written.
    members: BTreeMap<NodeId, Member>,
    /// The nodes that have to step aside, whether they have done so or not.
    losers: BTreeSet<NodeId>,
    tracker: StandingTracker,
    arrival: Arrival,
}

/// Applies the verdict on the member rows that were read at `read_at`.
pub(crate) fn judge(
    shared: &ClusterState,
    members: BTreeMap<NodeId, Member>,
    nodes: &LiveNodes,
    read_at: Mono,
) {
    let (me, mut verdict) = (shared.me(), who_steps_aside(nodes));
    let with_link = |Cut { from, to }| {
        let link = members.get(&to)?.link;
        Some(CutStatus { from, to, link })
    };
    let cuts = Vec::from_iter(cuts(nodes).into_iter().filter_map(with_link));
    let mut view = shared.reach.lock();
    shared.metrics.cuts(me, &view.cuts, &cuts);
    if view.cuts != cuts {
        shared.publish_reach.notify_one();
    }
    (view.members, view.cuts) = (members, cuts);
    view.losers = verdict.keys().copied().collect();
    let was_aside = view.is_aside();
    let cut_from = verdict.remove(&me).unwrap_or_default();
    view.tracker.on_verdict(cut_from, nodes, read_at);
    let (is_aside, missed) = (view.is_aside(), view.cut_off_from());
    drop(view);

    let others = nodes.iter().filter(|(id, _)| **id != me);
    let others = others.filter(|(_, node)| node.reach.role == Role::Aside);
    let mut aside: BTreeSet<NodeId> = others.map(|(id, _)| *id).collect();
    for node in &aside {
        if !shared.ports.ownership.has_stepped_aside(*node) {
            tracing::warn!(
                node = node.0,
                "a node is cut off, and leaves its shards to the others"
            );
        }
    }
    aside.extend(is_aside.then_some(me));
    shared.ports.ownership.set_aside(aside);
    if is_aside != was_aside {
        match missed {
            // In the past tense, because the status still lists the problem after the return.
            Some(missed) => shared.report_problem(format!(
                "the node was cut off from {missed}, and left its shards to the other nodes"
            )),
            None => tracing::info!("the node is no longer cut off, and takes shards again"),
        }
        shared.metrics.cut_off(is_aside);
        shared.on_state_changed();
    }
}

/// Returns the owners that this node has to reach before it is ready, because it has just joined.
pub(crate) fn awaited_owners(shared: &ClusterState) -> BTreeSet<NodeId> {
    if !shared.is_active() || shared.reach.lock().arrival.is_over() {
        return BTreeSet::new();
    }
    let owners = shared.ports.ownership.owners();
    shared.reach.lock().arrival.awaited(shared.me(), &owners)
}

/// Forgets everything when an incarnation has ended.
pub(crate) fn forget(shared: &ClusterState) {
    let view = std::mem::take(&mut *shared.reach.lock());
    shared.ports.ownership.set_aside(BTreeSet::new());
    shared.metrics.cuts(shared.me(), &view.cuts, &[]);
    shared.metrics.cut_off(false);
}

impl ReachView {
    /// Returns what the node `me` publishes.
    pub(crate) fn report(&self, me: NodeId, role: Role) -> Reach {
        let inward = self.cuts.iter().filter(|cut| cut.to == me);
        Reach {
            role,
            unreached: self.unreached.clone(),
            unreached_by: inward.map(|cut| cut.from).collect(),
        }
    }

    /// Whether a verdict may be near, so that the member rows are worth reading more often.
    pub(crate) fn has_trouble(&self) -> bool {
        !self.unreached.is_empty() || !self.cuts.is_empty() || self.is_aside()
    }

    /// Whether an offer would not reach this node, or it would soon give the group up again.
    pub(crate) fn is_unfit(&self, node: NodeId) -> bool {
        self.unreached.contains(&node) || self.losers.contains(&node)
    }

    /// Explains why this node has stepped aside, if it has.
    pub(crate) fn why_aside(&self, now: Mono) -> Option<String> {
        if let Standing::Returning(at) = self.tracker.standing() {
            return Some(format!(
                "the node was cut off, and returns in {} s if its links keep working",
                at.since(now).as_secs() + 1
            ));
        }
        let missed = self.cut_off_from()?;
        Some(format!(
            "the node is cut off from {missed}, so it leaves its shards to the other nodes: allow \
             TCP to cluster.link in both directions"
        ))
    }

    /// Names the nodes for which this one has stepped aside, while the cut lasts.
    fn cut_off_from(&self) -> Option<String> {
        let Standing::CutOff(nodes) = self.tracker.standing() else {
            return None;
        };
        let members = nodes.iter().filter_map(|node| self.members.get(node));
        let named = |member: &Member| format!("node {} ({})", member.node.0, member.link);
        Some(Vec::from_iter(members.map(named)).join(", "))
    }

    fn is_aside(&self) -> bool {
        *self.tracker.standing() != Standing::Serving
    }
}
