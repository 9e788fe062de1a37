//! Shard placement: decides which node should own which shard.
//!
//! Each shard ranks the nodes by a hash of both (rendezvous hashing), so that few shards move when
//! a node joins or leaves. As long as every node owns the mean number of shards, rounded up or
//! down, no shard moves. Otherwise, the node with the most shards hands over shards to the node
//! with the fewest, beginning with the shards that rank their current owner lowest.

use std::collections::{BTreeMap, BTreeSet};

use crate::id::{Shard, mix};
use crate::lease::NodeId;

pub mod acquisition_limit;
pub mod plan;
pub mod unresponsive;

/// A twentieth of the shards may move between live owners at the same time. While a shard moves, no
/// node serves it. So at least 95 % of the shards remain in service while the cluster is
/// rebalanced.
const MOTION_DIVISOR: usize = 20;

/// Returns how many of `shards` shards may move between live owners at the same time, at least 1.
pub const fn max_in_motion(shards: usize) -> usize {
    let part = shards / MOTION_DIVISOR;
    if part == 0 { 1 } else { part }
}

/// A planned change of a shard's owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Move {
    pub shard: Shard,
    /// The live owner that hands the shard over; `None` if there is none.
    pub from: Option<NodeId>,
    pub to: NodeId,
}

/// Returns how high a shard ranks a node, by a fixed hash of both.
pub fn rank(shard: Shard, node: NodeId) -> u64 {
    mix(mix(node.0) ^ u64::from(shard.number()))
}

/// Returns the position of a shard in the order of processing. Neighbours in this order have
/// distant numbers. The reason is that a database stores rows with close numbers together, and
/// concurrent changes of such rows wait for each other.
pub const fn order(shard: Shard) -> u16 {
    shard.number().reverse_bits()
}

/// Returns the moves after which the shards are balanced over `nodes`, the live nodes that are not
/// draining. Without nodes, there are no moves.
///
/// Every node computes the same result from the same rows.
pub fn rebalance(nodes: &BTreeSet<NodeId>, current: &BTreeMap<Shard, NodeId>) -> Vec<Move> {
    rebalance_some(Shard::all(), nodes, current)
}

/// Like [`rebalance`], for some of the shards, as if there were no others.
pub fn rebalance_some(
    shards: impl IntoIterator<Item = Shard>,
    nodes: &BTreeSet<NodeId>,
    current: &BTreeMap<Shard, NodeId>,
) -> Vec<Move> {
    if nodes.is_empty() {
        return Vec::new();
    }
    let mut balancer = Balancer::new(shards, nodes, current);
    balancer.place_orphans();
    balancer.balance();
    let owner = |shard: &Shard| {
        current
            .get(shard)
            .copied()
            .filter(|node| nodes.contains(node))
    };
    let mut moves: Vec<Move> = balancer
        .owned
        .iter()
        .flat_map(|(to, shards)| shards.iter().map(|shard| (*shard, *to)))
        .map(|(shard, to)| Move {
            shard,
            from: owner(&shard),
            to,
        })
        .filter(|planned| planned.from != Some(planned.to))
        .collect();
    moves.sort_unstable_by_key(|planned| planned.shard);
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
    owned: BTreeMap<NodeId, Vec<Shard>>,
    orphans: Vec<Shard>,
    shards: usize,
}

impl Balancer {
    fn new(
        all: impl IntoIterator<Item = Shard>,
        nodes: &BTreeSet<NodeId>,
        current: &BTreeMap<Shard, NodeId>,
    ) -> Self {
        let mut balancer = Self {
            owned: nodes.iter().map(|node| (*node, Vec::new())).collect(),
            orphans: Vec::new(),
            shards: 0,
        };
        for shard in all {
            balancer.shards += 1;
            match current
                .get(&shard)
                .and_then(|node| balancer.owned.get_mut(node))
            {
                Some(shards) => shards.push(shard),
                None => balancer.orphans.push(shard),
            }
        }
        balancer
    }

    fn floor(&self) -> usize {
        self.shards / self.owned.len()
    }

    fn ceiling(&self) -> usize {
        self.shards.div_ceil(self.owned.len())
    }

    /// Places each shard without an owner on a node that has room: fewer shards than the mean,
    /// rounded up. Among these nodes, it chooses the one that the shard ranks highest.
    fn place_orphans(&mut self) {
        let ceiling = self.ceiling();
        for shard in std::mem::take(&mut self.orphans) {
            let with_room = self
                .owned
                .iter_mut()
                .filter(|(_, shards)| shards.len() < ceiling);
            let best = with_room.max_by_key(|(node, _)| (rank(shard, **node), **node));
            let (_, shards) = best.expect("the ceilings together hold every shard");
            shards.push(shard);
        }
    }

    fn balance(&mut self) {
        let (floor, ceiling) = (self.floor(), self.ceiling());
        loop {
            let sizes = || {
                self.owned
                    .iter()
                    .map(|(node, shards)| (shards.len(), *node))
            };
            let (Some(fullest), Some(emptiest)) = (sizes().max(), sizes().min()) else {
                return;
            };
            if fullest.0 <= ceiling && emptiest.0 >= floor {
                return;
            }
            let (from, to) = (fullest.1, emptiest.1);
            let shards = self.owned.entry(from).or_default();
            let lowest = (0..shards.len()).min_by_key(|at| rank(shards[*at], from));
            let shard = shards.swap_remove(lowest.expect("the fullest node has a shard"));
            self.owned.entry(to).or_default().push(shard);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::SHARDS;

    fn nodes(numbers: impl IntoIterator<Item = u64>) -> BTreeSet<NodeId> {
        numbers.into_iter().map(NodeId).collect()
    }

    #[test]
    fn neighbours_in_processing_order_have_distant_numbers() {
        let mut all: Vec<Shard> = Shard::all().collect();

        all.sort_by_key(|shard| order(*shard));

        for few in all.chunks(64) {
            let groups: BTreeSet<u16> = few.iter().map(|shard| shard.number() / 16).collect();
            assert_eq!(groups.len(), 64);
        }
    }

    fn after(current: &BTreeMap<Shard, NodeId>, moves: &[Move]) -> BTreeMap<Shard, NodeId> {
        let mut owners = current.clone();
        owners.extend(moves.iter().map(|planned| (planned.shard, planned.to)));
        owners
    }

    fn settled(on: &BTreeSet<NodeId>) -> BTreeMap<Shard, NodeId> {
        after(&BTreeMap::new(), &rebalance(on, &BTreeMap::new()))
    }

    fn assert_balanced(owners: &BTreeMap<Shard, NodeId>, on: &BTreeSet<NodeId>) {
        assert_eq!(owners.len(), usize::from(SHARDS));
        let (floor, ceiling) = (1_024 / on.len(), 1_024_usize.div_ceil(on.len()));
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
    fn join_moves_at_most_five_percent_too_many() {
        for count in [3, 10, 50, 100] {
            let on = nodes(1..=count + 1);
            let share = usize::from(SHARDS) / on.len();

            let moved = rebalance(&on, &settled(&nodes(1..=count))).len();

            assert!(moved * 100 <= share * 105, "{moved} moves for {share}");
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
                moves.len() <= 1_024_usize.div_ceil(on.len()),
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
        let before: BTreeMap<_, _> = Shard::all().skip(100).map(|s| (s, NodeId(1))).collect();
        let moves = rebalance(&nodes(1..=4), &before);

        let now = limit_moves(&moves, 10);

        assert_eq!(
            now.iter().filter(|planned| planned.from.is_none()).count(),
            100
        );
        assert_eq!(
            now.iter().filter(|planned| planned.from.is_some()).count(),
            10
        );
    }
}
