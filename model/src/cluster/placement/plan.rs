//! Shard planner: decides which groups a node acquires, hands over or drops, from the rows that the
//! node has read.
//!
//! Every node decides independently, by the same rules and from almost the same rows. Each change
//! of a row is a compare-and-set, in which only one node can succeed. So the nodes need not agree
//! on a plan: a wrong one costs only a rejected write, or a move that is reversed later.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{Move, limit_moves, max_in_motion, rank, rebalance};
use crate::cluster::lease::shard::{ShardOwner, ShardRow};
use crate::cluster::lease::{LeaseRow, NodeId, NodeState};
use crate::cluster::shard_group::ShardGroup;
use crate::id::Epoch;
use crate::time::Mono;

/// Delay before a node acquires a free group, multiplied by the number of nodes that are preferred
/// as the owner. The delay is several times the duration of a compare-and-set.
pub const TAKEOVER_STAGGER: Duration = Duration::from_secs(1);

/// How long the next owner of a released group waits for the handover request of the previous
/// owner. That request contains state that the shard row does not have. The wait is slightly longer
/// than a request takes.
pub const OFFER_TIMEOUT: Duration = Duration::from_millis(500);

/// How long the set of nodes must be unchanged before groups move between live nodes. Otherwise, a
/// restarting node or a starting cluster would cause moves that are reversed a moment later.
pub const STABLE_FOR: Duration = Duration::from_secs(10);

/// Delay of the next check while groups are moving.
pub const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Input of the planner: lease rows, shard rows and the groups held here.
#[derive(Clone, Copy, Debug)]
pub struct ClusterView<'a> {
    /// This node, and its current incarnation (run).
    pub me: ShardOwner,
    /// Whether the node is shutting down or has stepped aside. If so, it releases its groups even
    /// if it cannot offer them to any node.
    pub leaving: bool,
    /// The rows of all groups.
    pub rows: &'a BTreeMap<ShardGroup, ShardRow>,
    pub nodes: &'a BTreeMap<NodeId, LeaseRow>,
    /// Groups that this node holds, including those that are opening or closing.
    pub held_groups: &'a BTreeMap<ShardGroup, Epoch>,
    /// Nodes that are missing in the gossip, are cut off, or did not acquire or confirm groups.
    /// They get no groups, even if their lease is valid.
    pub silent: &'a BTreeSet<NodeId>,
}

/// Action for one group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShardStep {
    /// Acquire the group: try to change its row, as it was read, to [`ShardRow::acquired`].
    Acquire,
    /// Close the group and release it, to this node if given.
    HandOver(Option<NodeId>),
    /// Release the group, which this node owns according to the row, but does not hold.
    Release,
    /// Drop the group: another node has acquired it in the meantime, or it stopped after an error.
    Drop,
}

/// Actions, and the time of the next check if no event causes an earlier one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShardPlan {
    pub steps: BTreeMap<ShardGroup, ShardStep>,
    /// The groups to acquire for which another node is preferred.
    pub of_others: BTreeSet<ShardGroup>,
    /// `None` if the next regular check is early enough.
    pub recheck_after: Option<Duration>,
    /// Whether every group has a live owner and stays there, so that no row is expected to change.
    pub is_settled: bool,
}

impl ShardPlan {
    fn recheck_in(&mut self, wait: Duration) {
        self.recheck_after = Some(self.recheck_after.map_or(wait, |current| current.min(wait)));
    }
}

/// Planner. Remembers since when groups have been free, and since when the set of nodes has not
/// changed.
#[derive(Clone, Debug, Default)]
pub struct ShardPlanner {
    free: BTreeMap<ShardGroup, (ShardRow, Mono)>,
    candidates: BTreeSet<NodeId>,
    since: Option<Mono>,
}

impl ShardPlanner {
    pub fn plan(&mut self, cluster: &ClusterView<'_>, now: Mono) -> ShardPlan {
        let candidates = candidates(cluster);
        if self.since.is_none() || self.candidates != candidates {
            (self.candidates, self.since) = (candidates, Some(now));
        }
        let view = PlannerView::new(cluster, self.candidates.clone());
        self.free
            .retain(|group, (row, _)| view.is_free(*group, row));
        let mut plan = ShardPlan::default();
        for (group, row) in cluster.rows {
            match cluster.held_groups.get(group) {
                Some(epoch) if row.epoch > *epoch => {
                    plan.steps.insert(*group, ShardStep::Drop);
                }
                // The row is older than the held epoch: it was read before this node acquired the
                // group.
                Some(_) => {}
                None if row.owner == Some(cluster.me) => self.reacquire(&view, *group, &mut plan),
                None if view.is_free(*group, row) => {
                    self.acquire_in_turn(&view, *group, now, &mut plan)
                }
                None if view.is_released_unnoticed(row) => plan.recheck_in(RECHECK_INTERVAL),
                None => {}
            }
        }
        self.hand_over(&view, now, &mut plan);
        plan.is_settled = plan.steps.is_empty() && view.is_settled();
        plan
    }

    /// Reacquires a group that this node owns according to the row, but does not hold. Either a
    /// response was lost, or opening or releasing the group failed. A node that takes no groups
    /// releases it instead, because no other node can acquire it while this one renews its lease.
    fn reacquire(&self, view: &PlannerView<'_>, group: ShardGroup, plan: &mut ShardPlan) {
        let step = if self.candidates.contains(&view.cluster.me.node) {
            ShardStep::Acquire
        } else {
            ShardStep::Release
        };
        plan.steps.insert(group, step);
    }

    /// Acquires a free group if this node is the preferred one, or if the preferred nodes did not
    /// acquire it in time.
    fn acquire_in_turn(
        &mut self,
        view: &PlannerView<'_>,
        group: ShardGroup,
        now: Mono,
        plan: &mut ShardPlan,
    ) {
        let Some(preferred) = view.count_preferred(group) else {
            return;
        };
        let row = view.cluster.rows[&group];
        let (_, since) = *self.free.entry(group).or_insert((row, now));
        let wait = match preferred {
            0 if row.next == Some(view.cluster.me.node) => OFFER_TIMEOUT,
            preferred => TAKEOVER_STAGGER.saturating_mul(preferred),
        };
        match wait
            .checked_sub(now.since(since))
            .filter(|left| !left.is_zero())
        {
            None => {
                plan.steps.insert(group, ShardStep::Acquire);
                plan.of_others.extend((preferred > 0).then_some(group));
            }
            Some(left) => plan.recheck_in(left),
        }
    }

    /// Plans handovers. A draining node hands over all its groups. Other nodes hand over only the
    /// groups that balance the cluster, a few at a time.
    fn hand_over(&self, view: &PlannerView<'_>, now: Mono, plan: &mut ShardPlan) {
        let me = view.cluster.me.node;
        if !self.candidates.contains(&me) {
            for group in view.mine() {
                let to = view.best(group);
                if to.is_some() || view.cluster.leaving {
                    plan.steps.insert(group, ShardStep::HandOver(to));
                }
            }
            return;
        }
        let can = |planned: &&Move| view.has_live_owner(planned) && view.is_responsive(planned.to);
        let moves: Vec<Move> = view.moves.iter().filter(can).copied().collect();
        if moves.is_empty() {
            return;
        }
        let stable_for = self.since.map_or(Duration::ZERO, |since| now.since(since));
        if stable_for < STABLE_FOR {
            plan.recheck_in(STABLE_FOR - stable_for);
            return;
        }
        let mine = |planned: &&Move| planned.from == Some(me) && view.holds(planned.group);
        if moves.iter().any(|planned| mine(&planned)) {
            plan.recheck_in(RECHECK_INTERVAL);
        }
        let limit = max_in_motion(view.cluster.rows.len());
        let room = limit.saturating_sub(view.in_motion());
        for planned in limit_moves(&moves, room).iter().filter(mine) {
            let hand_over = ShardStep::HandOver(Some(planned.to));
            plan.steps.entry(planned.group).or_insert(hand_over);
        }
    }
}

/// Returns the nodes that can acquire groups.
fn candidates(cluster: &ClusterView<'_>) -> BTreeSet<NodeId> {
    let takes = |row: &LeaseRow| row.state == NodeState::Alive;
    let nodes = cluster.nodes.iter().filter(|(_, row)| takes(row));
    nodes.map(|(node, _)| *node).collect()
}

/// The input, with the desired placement.
struct PlannerView<'a> {
    cluster: &'a ClusterView<'a>,
    candidates: BTreeSet<NodeId>,
    current: BTreeMap<ShardGroup, NodeId>,
    moves: Vec<Move>,
}

impl<'a> PlannerView<'a> {
    fn new(cluster: &'a ClusterView<'a>, candidates: BTreeSet<NodeId>) -> Self {
        // Assign each group to the node of its last owner, even if that incarnation has ended, or
        // to the node to which it was released. So a restarted node gets its own groups back, and
        // nothing else moves.
        let of = |row: &ShardRow| row.owner.map(|owner| owner.node).or(row.next);
        let candidate = |node: &NodeId| candidates.contains(node);
        let current: BTreeMap<ShardGroup, NodeId> = cluster
            .rows
            .iter()
            .filter_map(|(group, row)| Some((*group, of(row).filter(candidate)?)))
            .collect();
        let moves = rebalance(cluster.rows.keys().copied(), &candidates, &current);
        Self {
            cluster,
            candidates,
            current,
            moves,
        }
    }

    fn is_settled(&self) -> bool {
        let mut rows = self.cluster.rows.iter();
        self.moves.is_empty()
            && rows
                .all(|(group, row)| self.current.contains_key(group) && !self.is_free(*group, row))
    }

    fn is_free(&self, group: ShardGroup, row: &ShardRow) -> bool {
        let gone = |owner: &ShardOwner| {
            self.cluster
                .nodes
                .get(&owner.node)
                .is_some_and(|n| owner.is_gone(n))
        };
        let now = self.cluster.rows.get(&group);
        now == Some(row) && row.owner.as_ref().is_none_or(gone)
    }

    /// Whether the owner is about to release the group, and cannot tell this node when it has.
    fn is_released_unnoticed(&self, row: &ShardRow) -> bool {
        let is_leaving = |node| !self.candidates.contains(&node) && !self.is_responsive(node);
        self.candidates.contains(&self.cluster.me.node)
            && row.owner.is_some_and(|owner| is_leaving(owner.node))
    }

    fn desired_owner(&self, group: ShardGroup) -> Option<NodeId> {
        let at = self
            .moves
            .binary_search_by_key(&group, |planned| planned.group);
        match at {
            Ok(at) => Some(self.moves[at].to),
            Err(_) => self.current.get(&group).copied(),
        }
    }

    /// Returns how many nodes are preferred to this one for a free group. `None` if this node
    /// acquires no groups.
    fn count_preferred(&self, group: ShardGroup) -> Option<u32> {
        let me = self.cluster.me.node;
        self.candidates.get(&me)?;
        let desired = self.desired_owner(group);
        if desired == Some(me) {
            return Some(0);
        }
        let before =
            |node: &&NodeId| Some(**node) == desired || rank(group, **node) > rank(group, me);
        u32::try_from(self.candidates.iter().filter(before).count()).ok()
    }

    /// Returns the preferred owner among the nodes that respond.
    fn best(&self, group: ShardGroup) -> Option<NodeId> {
        let responsive = |node: &NodeId| self.is_responsive(*node);
        let others = || self.candidates.iter().copied().filter(responsive);
        let desired = self.desired_owner(group).filter(responsive);
        desired.or_else(|| others().max_by_key(|node| rank(group, *node)))
    }

    fn is_responsive(&self, node: NodeId) -> bool {
        !self.cluster.silent.contains(&node)
    }

    /// Returns the groups that this node holds in their current epoch.
    fn mine(&self) -> impl Iterator<Item = ShardGroup> + '_ {
        let rows = self.cluster.rows.keys().copied();
        rows.filter(|group| self.holds(*group))
    }

    fn holds(&self, group: ShardGroup) -> bool {
        let row = self.cluster.rows.get(&group);
        row.is_some_and(|row| {
            row.owner == Some(self.cluster.me)
                && self.cluster.held_groups.get(&group) == Some(&row.epoch)
        })
    }

    /// Returns whether the current owner of the group is live.
    fn has_live_owner(&self, planned: &Move) -> bool {
        let row = &self.cluster.rows[&planned.group];
        row.owner.is_some() && !self.is_free(planned.group, row)
    }

    /// Returns the number of groups that were released to a node and not acquired yet.
    fn in_motion(&self) -> usize {
        let moving = |row: &&ShardRow| row.owner.is_none() && row.next.is_some();
        self.cluster.rows.values().filter(moving).count()
    }
}

#[cfg(test)]
mod tests;
