//! Tests of the shard planner with all nodes of a cluster, until no node has anything to do.

use super::*;
use crate::cluster::shard_group::GROUPS;

/// Lets every node plan over the same rows, and applies all steps immediately. Returns the number
/// of seconds until no node had anything to do.
fn settle(cluster: &mut TestCluster, planner: &mut BTreeMap<u64, ShardPlanner>, from: u64) -> u64 {
    let nodes: Vec<u64> = cluster.nodes.keys().map(|node| node.0).collect();
    for second in from..from + 300 {
        let mut idle = true;
        for node in &nodes {
            let known = std::mem::replace(cluster, TestCluster::new(0, 0)).holding(*node);
            *cluster = known;
            let plan = cluster.plan(*node, planner.entry(*node).or_default(), at(second));
            idle &= plan.is_settled;
            for (group, step) in plan.steps {
                let row = cluster.rows[&group];
                let lease = row.owner.and_then(|owner| cluster.nodes.get(&owner.node));
                let after = match step {
                    ShardStep::Acquire => row.acquired(owner(*node), lease).unwrap(),
                    ShardStep::HandOver(to) => hand_over(*node, to, &row),
                    ShardStep::Release => hand_over(*node, None, &row),
                    ShardStep::Drop => row,
                };
                cluster.rows.insert(group, after);
            }
        }
        if idle {
            return second - from;
        }
    }
    panic!("the cluster never settles");
}

/// Releases a group. The next owner acquires it immediately.
fn hand_over(by: u64, to: Option<NodeId>, row: &ShardRow) -> ShardRow {
    let released = row.released_to(owner(by), row.epoch, to).unwrap();
    to.map_or(released, |to| released.acquired(owner(to.0), None).unwrap())
}

fn assert_balanced(cluster: &TestCluster) {
    let alive = cluster
        .nodes
        .iter()
        .filter(|(_, row)| row.state == NodeState::Alive);
    let (total, alive): (usize, Vec<NodeId>) =
        (cluster.rows.len(), alive.map(|(n, _)| *n).collect());
    let (floor, ceiling) = (total / alive.len(), total.div_ceil(alive.len()));
    for node in alive {
        let has = |row: &&ShardRow| row.owner.is_some_and(|owner| owner.node == node);
        let count = cluster.rows.values().filter(has).count();
        assert!((floor..=ceiling).contains(&count), "{count} on {node:?}");
    }
}

#[test]
fn cluster_becomes_balanced_after_joins_and_deaths() {
    for nodes in [1, 3, 10] {
        let (mut cluster, mut planner) = (TestCluster::new(GROUPS, nodes), BTreeMap::new());

        settle(&mut cluster, &mut planner, 0);
        assert_balanced(&cluster);

        cluster
            .nodes
            .insert(NodeId(nodes + 1), LeaseRow::next_incarnation(None));
        let joined = settle(&mut cluster, &mut planner, 1_000);
        assert_balanced(&cluster);
        assert!(joined <= 60, "{joined} s for a join of {nodes}");

        let mut cluster = cluster.with_state(1, NodeState::Dead);
        let died = settle(&mut cluster, &mut planner, 2_000);
        assert_balanced(&cluster);
        assert!(died <= 15, "{died} s for a death among {nodes}");
    }
}
