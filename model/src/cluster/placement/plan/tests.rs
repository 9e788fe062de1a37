//! Tests of the shard planner.

use super::*;
use crate::cluster::lease::Incarnation;

mod settling;

fn at(seconds: u64) -> Mono {
    Mono::from_nanos(seconds * 1_000_000_000)
}

fn owner(node: u64) -> ShardOwner {
    ShardOwner {
        node: NodeId(node),
        incarnation: Incarnation(1),
    }
}

fn nth(number: usize) -> ShardGroup {
    ShardGroup::all().nth(number).unwrap()
}

/// Some groups and nodes. Each node is alive, in its first incarnation.
struct TestCluster {
    rows: BTreeMap<ShardGroup, ShardRow>,
    nodes: BTreeMap<NodeId, LeaseRow>,
    held_groups: BTreeMap<ShardGroup, Epoch>,
    silent: BTreeSet<NodeId>,
    leaving: bool,
}

impl TestCluster {
    fn new(groups: u16, nodes: u64) -> Self {
        let nodes = 1..=nodes;
        Self {
            rows: ShardGroup::all()
                .take(usize::from(groups))
                .map(|s| (s, ShardRow::default()))
                .collect(),
            nodes: nodes
                .map(|node| (NodeId(node), LeaseRow::next_incarnation(None)))
                .collect(),
            held_groups: BTreeMap::new(),
            silent: BTreeSet::new(),
            leaving: false,
        }
    }

    /// Makes one node the owner of all groups.
    fn owned_by(mut self, node: u64) -> Self {
        for row in self.rows.values_mut() {
            (row.owner, row.epoch) = (Some(owner(node)), Epoch(1));
        }
        self
    }

    fn with_state(mut self, node: u64, state: NodeState) -> Self {
        self.nodes
            .entry(NodeId(node))
            .and_modify(|row| row.state = state);
        self
    }

    fn holding(mut self, node: u64) -> Self {
        let mine = self
            .rows
            .iter()
            .filter(|(_, row)| row.owner == Some(owner(node)));
        self.held_groups = mine.map(|(group, row)| (*group, row.epoch)).collect();
        self
    }

    fn view(&self, node: u64) -> ClusterView<'_> {
        ClusterView {
            me: owner(node),
            leaving: self.leaving,
            rows: &self.rows,
            nodes: &self.nodes,
            held_groups: &self.held_groups,
            silent: &self.silent,
        }
    }

    fn plan(&self, node: u64, planner: &mut ShardPlanner, now: Mono) -> ShardPlan {
        planner.plan(&self.view(node), now)
    }
}

fn count_acquired(plan: &ShardPlan) -> usize {
    plan.steps
        .values()
        .filter(|step| **step == ShardStep::Acquire)
        .count()
}

fn handovers(plan: &ShardPlan) -> Vec<(ShardGroup, Option<NodeId>)> {
    let hand_over = |(group, step): (&ShardGroup, &ShardStep)| match step {
        ShardStep::HandOver(to) => Some((*group, *to)),
        ShardStep::Acquire | ShardStep::Release | ShardStep::Drop => None,
    };
    plan.steps.iter().filter_map(hand_over).collect()
}

#[test]
fn late_plan_marks_the_shards_of_other_nodes() {
    let (cluster, mut planner) = (TestCluster::new(60, 2), ShardPlanner::default());
    cluster.plan(1, &mut planner, at(0));

    let late = cluster.plan(1, &mut planner, at(1));

    let other = cluster.plan(2, &mut ShardPlanner::default(), at(0));
    assert_eq!(count_acquired(&late), 60);
    assert!(late.of_others.iter().eq(other.steps.keys()));
}

#[test]
fn each_free_shard_has_one_preferred_node() {
    let cluster = TestCluster::new(60, 3);

    let taken: Vec<ShardPlan> = (1..=3)
        .map(|node| cluster.plan(node, &mut ShardPlanner::default(), at(0)))
        .collect();

    let all: BTreeSet<ShardGroup> = taken
        .iter()
        .flat_map(|plan| plan.steps.keys().copied())
        .collect();
    assert_eq!(
        (all.len(), taken.iter().map(count_acquired).sum::<usize>()),
        (60, 60)
    );
    assert!(taken.iter().all(|plan| count_acquired(plan) == 20));
}

#[test]
fn next_owner_waits_for_the_handover_request() {
    let mut cluster = TestCluster::new(1, 2);
    for row in cluster.rows.values_mut() {
        (row.epoch, row.next) = (Epoch(2), Some(NodeId(2)));
    }
    let mut planner = ShardPlanner::default();
    let begun = at(1);

    let first = cluster.plan(2, &mut planner, begun);
    let then = cluster.plan(2, &mut planner, begun + OFFER_TIMEOUT);

    assert_eq!(
        (count_acquired(&first), first.recheck_after),
        (0, Some(OFFER_TIMEOUT))
    );
    assert_eq!(count_acquired(&then), 1);
}

#[test]
fn next_node_acquires_what_the_preferred_one_does_not() {
    let (cluster, mut planner) = (TestCluster::new(60, 3), ShardPlanner::default());

    let first = cluster.plan(1, &mut planner, at(0));
    let second = cluster.plan(1, &mut planner, at(1));
    let third = cluster.plan(1, &mut planner, at(2));

    assert_eq!(first.recheck_after, Some(TAKEOVER_STAGGER));
    assert!(
        count_acquired(&first) < count_acquired(&second)
            && count_acquired(&second) < count_acquired(&third)
    );
    assert_eq!(count_acquired(&third), 60);
}

#[test]
fn changed_row_restarts_the_wait() {
    let (mut cluster, mut planner) = (TestCluster::new(1, 2), ShardPlanner::default());
    let second_choice = (1..=2).find(|node| {
        count_acquired(&cluster.plan(*node, &mut ShardPlanner::default(), at(0))) == 0
    });
    let second_choice = second_choice.unwrap();
    cluster.plan(second_choice, &mut planner, at(0));

    cluster.rows.insert(
        nth(0),
        ShardRow {
            epoch: Epoch(4),
            ..ShardRow::default()
        },
    );
    let changed = cluster.plan(second_choice, &mut planner, at(1));

    assert_eq!(
        (count_acquired(&changed), changed.recheck_after),
        (0, Some(TAKEOVER_STAGGER))
    );
}

#[test]
fn shards_of_live_owner_are_not_acquired() {
    let cluster = TestCluster::new(10, 2).owned_by(1);

    let plan = cluster.plan(2, &mut ShardPlanner::default(), at(0));

    assert_eq!(plan.steps, BTreeMap::new());
}

#[test]
fn shards_are_acquired_only_from_nodes_known_as_dead() {
    let dead = TestCluster::new(10, 2)
        .owned_by(1)
        .with_state(1, NodeState::Dead);
    let unknown = TestCluster::new(10, 2).owned_by(9);

    assert_eq!(
        count_acquired(&dead.plan(2, &mut ShardPlanner::default(), at(0))),
        10
    );
    assert_eq!(
        count_acquired(&unknown.plan(2, &mut ShardPlanner::default(), at(0))),
        0
    );
}

#[test]
fn restarted_node_gets_its_own_shards_back() {
    let mut cluster = TestCluster::new(10, 1).owned_by(1);
    let next_lease = LeaseRow::next_incarnation(Some(&cluster.nodes[&NodeId(1)]));
    cluster.nodes.insert(NodeId(1), next_lease);
    let restarted = ShardOwner {
        incarnation: next_lease.incarnation,
        ..owner(1)
    };
    cluster
        .nodes
        .insert(NodeId(2), LeaseRow::next_incarnation(None));

    let back = ShardPlanner::default().plan(
        &ClusterView {
            me: restarted,
            ..cluster.view(1)
        },
        at(0),
    );
    let other = cluster.plan(2, &mut ShardPlanner::default(), at(0));

    // Node 1 owned all 10 groups and gets half of them back. Node 2 owned none and gets the other
    // half for balance.
    assert_eq!((count_acquired(&back), count_acquired(&other)), (5, 5));
}

#[test]
fn owner_reacquires_shards_that_it_does_not_hold() {
    let cluster = TestCluster::new(10, 2).owned_by(1);

    let plan = cluster.plan(1, &mut ShardPlanner::default(), at(0));

    assert_eq!(count_acquired(&plan), 10);
}

#[test]
fn only_newer_rows_drop_a_held_group() {
    let mut cluster = TestCluster::new(2, 2).owned_by(2);
    cluster
        .rows
        .values_mut()
        .for_each(|row| row.epoch = Epoch(5));
    cluster.held_groups = BTreeMap::from([(nth(0), Epoch(4)), (nth(1), Epoch(6))]);

    let plan = cluster.plan(1, &mut ShardPlanner::default(), at(0));

    assert_eq!(plan.steps, BTreeMap::from([(nth(0), ShardStep::Drop)]));
}

#[test]
fn rebalancing_waits_for_stable_nodes_and_moves_few_shards() {
    let (cluster, mut planner) = (
        TestCluster::new(60, 2).owned_by(1).holding(1),
        ShardPlanner::default(),
    );

    let soon = cluster.plan(1, &mut planner, at(0));
    let calm = cluster.plan(1, &mut planner, at(10));

    assert_eq!(
        (handovers(&soon).len(), soon.recheck_after),
        (0, Some(STABLE_FOR))
    );
    assert_eq!(
        (handovers(&calm).len(), calm.recheck_after),
        (max_in_motion(60), Some(RECHECK_INTERVAL))
    );
    assert!(
        handovers(&calm)
            .iter()
            .all(|(_, to)| *to == Some(NodeId(2)))
    );
}

#[test]
fn unstable_node_causes_no_moves() {
    let (cluster, mut planner) = (
        TestCluster::new(60, 2).owned_by(1).holding(1),
        ShardPlanner::default(),
    );
    let without = TestCluster::new(60, 1).owned_by(1).holding(1);

    for second in 0..60 {
        let seen = if second % 9 < 5 { &cluster } else { &without };
        assert_eq!(handovers(&seen.plan(1, &mut planner, at(second))), []);
    }
}

#[test]
fn moving_shards_count_towards_the_limit() {
    let mut cluster = TestCluster::new(60, 2).owned_by(1);
    for number in 0..2 {
        let row = ShardRow {
            owner: None,
            epoch: Epoch(2),
            next: Some(NodeId(2)),
        };
        cluster.rows.insert(nth(number), row);
    }
    let (cluster, mut planner) = (cluster.holding(1), ShardPlanner::default());
    cluster.plan(1, &mut planner, at(0));

    assert_eq!(
        handovers(&cluster.plan(1, &mut planner, at(10))).len(),
        max_in_motion(60) - 2
    );
}

#[test]
fn silent_node_gets_no_shards() {
    let mut cluster = TestCluster::new(60, 2).owned_by(1).holding(1);
    cluster.silent.insert(NodeId(2));
    let mut planner = ShardPlanner::default();
    cluster.plan(1, &mut planner, at(0));

    assert_eq!(handovers(&cluster.plan(1, &mut planner, at(10))), []);
}

#[test]
fn silent_node_does_not_delay_moves_to_others() {
    let mut cluster = TestCluster::new(60, 3).owned_by(1).holding(1);
    let mut planner = ShardPlanner::default();
    cluster.plan(1, &mut planner, at(0));

    for node in [2, 3] {
        cluster.silent = BTreeSet::from([NodeId(node)]);
        let given = handovers(&cluster.plan(1, &mut planner, at(10)));

        assert_eq!(given.len(), max_in_motion(60));
        assert!(given.iter().all(|(_, to)| *to == Some(NodeId(5 - node))));
    }
}

#[test]
fn draining_node_hands_over_all_shards_at_once() {
    let cluster = TestCluster::new(60, 3)
        .owned_by(1)
        .holding(1)
        .with_state(1, NodeState::Draining);

    let given = handovers(&cluster.plan(1, &mut ShardPlanner::default(), at(0)));

    for node in [2, 3] {
        let to = given
            .iter()
            .filter(|(_, to)| *to == Some(NodeId(node)))
            .count();
        assert_eq!(to, 30, "to node {node}");
    }
}

#[test]
fn single_node_keeps_its_shards_until_it_shuts_down() {
    let mut cluster = TestCluster::new(3, 1)
        .owned_by(1)
        .holding(1)
        .with_state(1, NodeState::Draining);
    let kept = cluster.plan(1, &mut ShardPlanner::default(), at(0));

    cluster.leaving = true;
    let left = cluster.plan(1, &mut ShardPlanner::default(), at(0));

    assert_eq!(handovers(&kept), []);
    assert_eq!(
        handovers(&left),
        [0, 1, 2].map(|number| (nth(number), None))
    );
}

#[test]
fn draining_node_releases_shards_that_it_does_not_hold() {
    let cluster = TestCluster::new(2, 2)
        .owned_by(1)
        .with_state(1, NodeState::Draining);

    let plan = cluster.plan(1, &mut ShardPlanner::default(), at(0));

    let released = [0, 1].map(|number| (nth(number), ShardStep::Release));
    assert_eq!(plan.steps, BTreeMap::from(released));
}

#[test]
fn shards_of_a_silent_draining_node_are_checked_every_second() {
    let mut cluster = TestCluster::new(2, 2)
        .owned_by(1)
        .with_state(1, NodeState::Draining);
    let heard = cluster.plan(2, &mut ShardPlanner::default(), at(0));

    cluster.silent.insert(NodeId(1));
    let silent = cluster.plan(2, &mut ShardPlanner::default(), at(0));

    assert_eq!(heard.recheck_after, Some(STABLE_FOR));
    assert_eq!(silent.recheck_after, Some(RECHECK_INTERVAL));
}

#[test]
fn draining_node_acquires_no_shards() {
    let cluster = TestCluster::new(10, 2).with_state(1, NodeState::Draining);

    assert_eq!(
        cluster.plan(1, &mut ShardPlanner::default(), at(60)).steps,
        BTreeMap::new()
    );
}
