//! Shard placement: decides which node should own which group of shards.
//!
//! Each group ranks the nodes by a hash of both (rendezvous hashing), so that few groups move when
//! a node joins or leaves. As long as every node owns the mean number of groups, rounded up or
//! down, no group moves. Otherwise, the node with the most groups hands over groups to the node
//! with the fewest, beginning with the groups that rank their current owner lowest.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::lease::NodeId;
use crate::cluster::shard_group::ShardGroup;
use crate::id::mix;

pub mod plan;
pub mod reach;
pub mod unresponsive;

/// A twentieth of the groups may move between live owners at the same time. While a group moves, no
/// node serves it. So at least 95 % of the groups remain in service while the cluster is
/// rebalanced.
const MOTION_DIVISOR: usize = 20;

/// Returns how many of `groups` groups may move between live owners at the same time, at least 1.
pub const fn max_in_motion(groups: usize) -> usize {
    let part = groups / MOTION_DIVISOR;
    if part == 0 { 1 } else { part }
}

/// A planned change of a group's owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Move {
    pub group: ShardGroup,
    /// The live owner that hands the group over; `None` if there is none.
    pub from: Option<NodeId>,
    pub to: NodeId,
}

/// Returns how high a group ranks a node, by a fixed hash of both. All versions need the same hash,
/// so that they plan the same moves.
pub fn rank(group: ShardGroup, node: NodeId) -> u64 {
    mix(mix(node.0) ^ u64::from(group.first().number()))
}

/// Returns the moves after which the groups are balanced over `nodes`, the live nodes that are not
/// draining. Without nodes, there are no moves.
///
/// Every node computes the same result from the same rows.
pub fn rebalance(
    groups: impl IntoIterator<Item = ShardGroup>,
    nodes: &BTreeSet<NodeId>,
    current: &BTreeMap<ShardGroup, NodeId>,
) -> Vec<Move> {
    if nodes.is_empty() {
        return Vec::new();
    }
    let mut balancer = Balancer::new(groups, nodes, current);
    balancer.place_orphans();
    balancer.balance();
    let owner = |group: &ShardGroup| {
        current
            .get(group)
            .copied()
            .filter(|node| nodes.contains(node))
    };
    let mut moves: Vec<Move> = balancer
        .owned
        .iter()
        .flat_map(|(to, groups)| groups.iter().map(|group| (*group, *to)))
        .map(|(group, to)| Move {
            group,
            from: owner(&group),
            to,
        })
        .filter(|planned| planned.from != Some(planned.to))
        .collect();
    moves.sort_unstable_by_key(|planned| planned.group);
    moves
}

/// Returns the moves to start now, with at most `room` between live owners.
pub fn limit_moves(moves: &[Move], mut room: usize) -> Vec<Move> {
    let mut fits = |planned: &&Move| {
        let fits = planned.from.is_none() || room > 0;
        room -= usize::from(fits && planned.from.is_some());
        fits
    };
    moves
        .iter()
        .filter(|planned| fits(planned))
        .copied()
        .collect()
}

struct Balancer {
    owned: BTreeMap<NodeId, Vec<ShardGroup>>,
    orphans: Vec<ShardGroup>,
    groups: usize,
}

impl Balancer {
    fn new(
        all: impl IntoIterator<Item = ShardGroup>,
        nodes: &BTreeSet<NodeId>,
        current: &BTreeMap<ShardGroup, NodeId>,
    ) -> Self {
        let mut balancer = Self {
            owned: nodes.iter().map(|node| (*node, Vec::new())).collect(),
            orphans: Vec::new(),
            groups: 0,
        };
        for group in all {
            balancer.groups += 1;
            match current
                .get(&group)
                .and_then(|node| balancer.owned.get_mut(node))
            {
                Some(groups) => groups.push(group),
                None => balancer.orphans.push(group),
            }
        }
        balancer
    }

    fn floor(&self) -> usize {
        self.groups / self.owned.len()
    }

    fn ceiling(&self) -> usize {
        self.groups.div_ceil(self.owned.len())
    }

    /// Places each group without an owner on a node that has room: fewer groups than the mean,
    /// rounded up. Among these nodes, it chooses the one that the group ranks highest.
    fn place_orphans(&mut self) {
        let ceiling = self.ceiling();
        for group in std::mem::take(&mut self.orphans) {
            let with_room = self
                .owned
                .iter_mut()
                .filter(|(_, groups)| groups.len() < ceiling);
            let best = with_room.max_by_key(|(node, _)| (rank(group, **node), **node));
            let (_, groups) = best.expect("the ceilings together hold every group");
            groups.push(group);
        }
    }

    fn balance(&mut self) {
        let (floor, ceiling) = (self.floor(), self.ceiling());
        loop {
            let sizes = || {
                self.owned
                    .iter()
                    .map(|(node, groups)| (groups.len(), *node))
            };
            let (Some(fullest), Some(emptiest)) = (sizes().max(), sizes().min()) else {
                return;
            };
            if fullest.0 <= ceiling && emptiest.0 >= floor {
                return;
            }
            let (from, to) = (fullest.1, emptiest.1);
            let groups = self.owned.entry(from).or_default();
            let lowest = (0..groups.len()).min_by_key(|at| rank(groups[*at], from));
            let group = groups.swap_remove(lowest.expect("the fullest node has a group"));
            self.owned.entry(to).or_default().push(group);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::shard_group::GROUPS;

    fn nodes(numbers: impl IntoIterator<Item = u64>) -> BTreeSet<NodeId> {
        numbers.into_iter().map(NodeId).collect()
    }

    fn rebalance(on: &BTreeSet<NodeId>, current: &BTreeMap<ShardGroup, NodeId>) -> Vec<Move> {
        super::rebalance(ShardGroup::all(), on, current)
    }

    fn after(
        current: &BTreeMap<ShardGroup, NodeId>,
        moves: &[Move],
    ) -> BTreeMap<ShardGroup, NodeId> {
        let mut owners = current.clone();
        owners.extend(moves.iter().map(|planned| (planned.group, planned.to)));
        owners
    }

    fn settled(on: &BTreeSet<NodeId>) -> BTreeMap<ShardGroup, NodeId> {
        after(&BTreeMap::new(), &rebalance(on, &BTreeMap::new()))
    }

    fn assert_balanced(owners: &BTreeMap<ShardGroup, NodeId>, on: &BTreeSet<NodeId>) {
        assert_eq!(owners.len(), usize::from(GROUPS));
        let (floor, ceiling) = (64 / on.len(), 64_usize.div_ceil(on.len()));
        for node in on {
            let count = owners.values().filter(|owner| *owner == node).count();
            assert!(
                (floor..=ceiling).contains(&count),
                "{count} on {node:?} of {}",
                on.len()
            );
        }
    }

    #[test]
    fn balanced_shards_do_not_move() {
        for count in [1, 3, 10, 50, 100] {
            let on = nodes(1..=count);
            let owners = settled(&on);

            assert_balanced(&owners, &on);
            assert_eq!(rebalance(&on, &owners), []);
        }
    }

    #[test]
    fn shards_move_only_to_the_joining_node() {
        for count in [3, 10, 50, 100] {
            let before = settled(&nodes(1..=count));
            let on = nodes(1..=count + 1);

            let moves = rebalance(&on, &before);

            assert_balanced(&after(&before, &moves), &on);
            assert!(moves.iter().all(|planned| planned.to == NodeId(count + 1)));
            assert!(
                moves.len() <= 64_usize.div_ceil(on.len()),
                "{} moves",
                moves.len()
            );
        }
    }

    #[test]
    fn leaving_node_moves_few_shards_of_others() {
        for count in [3, 10, 50, 100] {
            let before = settled(&nodes(1..=count));
            let on = nodes(2..=count);

            let moves = rebalance(&on, &before);

            assert_balanced(&after(&before, &moves), &on);
            let between_the_living = moves.iter().filter(|m| m.from.is_some()).count();
            assert!(
                between_the_living <= on.len(),
                "{between_the_living} of {count}"
            );
        }
    }

    #[test]
    fn nothing_moves_without_nodes() {
        assert_eq!(rebalance(&BTreeSet::new(), &settled(&nodes(1..=3))), []);
    }

    #[test]
    fn only_moves_between_live_owners_are_limited() {
        let before: BTreeMap<_, _> = ShardGroup::all().skip(8).map(|s| (s, NodeId(1))).collect();
        let moves = rebalance(&nodes(1..=4), &before);

        let now = limit_moves(&moves, 10);

        assert_eq!(
            now.iter().filter(|planned| planned.from.is_none()).count(),
            8
        );
        assert_eq!(
            now.iter().filter(|planned| planned.from.is_some()).count(),
            10
        );
    }
}
