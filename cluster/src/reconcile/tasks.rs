//! Task queue of the reconciler: groups to acquire, hand over or drop.

use std::collections::{BTreeMap, VecDeque};

use zajil_model::cluster::placement::plan::{ShardPlan, ShardStep};
use zajil_model::cluster::shard_group::ShardGroup;

/// Maximum number of running tasks. From two nodes on, all groups of a node move at once.
const MAX_TASKS: usize = 32;

#[derive(Debug, Default)]
pub(super) struct TaskQueue {
    queue: VecDeque<(ShardGroup, ShardStep)>,
    pub(super) running: BTreeMap<ShardGroup, ShardStep>,
}

impl TaskQueue {
    /// Returns a task that may start now, and counts it as running.
    pub(super) fn next(&mut self) -> Option<(ShardGroup, ShardStep)> {
        if self.running.len() >= MAX_TASKS {
            return None;
        }
        let (group, step) = self.queue.pop_front()?;
        self.running.insert(group, step);
        Some((group, step))
    }

    /// Whether a task is running for the group.
    pub(super) fn is_busy(&self, group: ShardGroup) -> bool {
        self.running.contains_key(&group)
    }

    /// Counts the acquisition of an offered group as running. It never waits, because nobody serves
    /// the group, and the previous owner limits its handovers.
    pub(super) fn start_offered(&mut self, group: ShardGroup) {
        self.queue.retain(|(queued, _)| *queued != group);
        self.running.insert(group, ShardStep::Acquire);
    }

    /// Replaces the waiting tasks. Groups for which another node is preferred come last. Otherwise,
    /// in a takeover of more than a second, all nodes would compete for each row.
    pub(super) fn replan(&mut self, plan: &ShardPlan) {
        let steps = plan.steps.iter().map(|(group, step)| (*group, *step));
        self.queue = steps.filter(|(group, _)| !self.is_busy(*group)).collect();
        self.queue
            .make_contiguous()
            .sort_by_key(|(group, _)| plan.of_others.contains(group));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the first shards of the tasks that start at once. Another node is preferred for the
    /// first group.
    fn started(groups: impl Iterator<Item = ShardGroup>, step: ShardStep) -> Vec<u16> {
        let mut tasks = TaskQueue::default();
        tasks.replan(&ShardPlan {
            steps: groups.map(|group| (group, step)).collect(),
            of_others: ShardGroup::all().take(1).collect(),
            ..ShardPlan::default()
        });
        std::iter::from_fn(|| Some(tasks.next()?.0.first().number())).collect()
    }

    #[test]
    fn groups_move_together_and_preferred_ones_first() {
        let three = ShardGroup::all().take(3);

        assert_eq!(started(three, ShardStep::Acquire), [16, 32, 0]);
        assert_eq!(started(ShardGroup::all(), ShardStep::Drop).len(), MAX_TASKS);
    }
}
