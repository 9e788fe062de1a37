//! Benchmark `placement`: distribution of shards over nodes, and the number of moves when a node
//! joins. The figures are computed, not measured.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use serde_json::json;
use zajil_model::id::{SHARDS, Shard};
use zajil_model::lease::NodeId;
use zajil_model::placement::{Move, rebalance};

use crate::result::{BenchResult, Goal};
use crate::runs::{BenchOptions, print_result};

const BENCH: &str = "placement";

/// Cluster sizes, from the smallest to the largest for which 1,024 shards are intended.
const NODES: [usize; 4] = [3, 10, 50, 100];

pub(super) async fn run(_run: BenchOptions) -> Result<()> {
    for nodes in NODES {
        let report = BalanceReport::of(nodes);
        let details = json!({
            "nodes": nodes, "joining": 1, "fewest": report.fewest, "most": report.most,
        });
        let even = f64::from(u8::from(report.is_even()));
        print_result(
            &BenchResult::new(
                BENCH,
                "within_floor_and_ceiling",
                even,
                "of 1",
                details.clone(),
            )
            .with_goal(Goal::AtLeast(1.0)),
        );
        print_result(
            &BenchResult::new(
                BENCH,
                "moved_on_join",
                report.moved as f64,
                "shards",
                details,
            )
            .with_baseline("share of the new node", report.least_moved() as f64)
            .with_goal(Goal::AtMost(1.05)),
        );
    }
    Ok(())
}

/// Balance of a placement, and the cost of adding a node.
struct BalanceReport {
    /// Number of nodes before one joined.
    nodes: usize,
    /// Fewest shards of a node, before and after the new node joined.
    fewest: [usize; 2],
    /// Most shards of a node, before and after the new node joined.
    most: [usize; 2],
    /// Number of shards that moved when the node joined.
    moved: usize,
}

impl BalanceReport {
    /// Places all shards on `nodes` nodes, then adds one.
    fn of(nodes: usize) -> Self {
        let names = |count: usize| (1..=count as u64).map(NodeId).collect::<BTreeSet<_>>();
        let (before, after) = (names(nodes), names(nodes + 1));
        let mut owners = BTreeMap::new();
        apply_moves(&mut owners, &rebalance(&before, &BTreeMap::new()));
        let first = counts(&before, &owners);
        let moves = rebalance(&after, &owners);
        apply_moves(&mut owners, &moves);
        let second = counts(&after, &owners);
        let of = |pick: fn(&[usize]) -> usize| [pick(&first), pick(&second)];
        Self {
            nodes,
            fewest: of(|counts| counts.iter().copied().min().unwrap_or(0)),
            most: of(|counts| counts.iter().copied().max().unwrap_or(0)),
            moved: moves.len(),
        }
    }

    /// Returns whether every node has the mean number of shards, rounded up or down, both before
    /// and after the new node joined.
    fn is_even(&self) -> bool {
        let shards = usize::from(SHARDS);
        [self.nodes, self.nodes + 1]
            .iter()
            .enumerate()
            .all(|(at, nodes)| {
                self.fewest[at] >= shards / nodes && self.most[at] <= shards.div_ceil(*nodes)
            })
    }

    /// Returns the minimum number of moves that gives the new node its share: the mean number of
    /// shards, rounded down.
    fn least_moved(&self) -> usize {
        usize::from(SHARDS) / (self.nodes + 1)
    }
}

fn apply_moves(owners: &mut BTreeMap<Shard, NodeId>, moves: &[Move]) {
    owners.extend(moves.iter().map(|planned| (planned.shard, planned.to)));
}

fn counts(nodes: &BTreeSet<NodeId>, owners: &BTreeMap<Shard, NodeId>) -> Vec<usize> {
    let of = |node: &NodeId| owners.values().filter(|owner| *owner == node).count();
    nodes.iter().map(of).collect()
}
