//! Tells operators when a takeover begins and ends, and what has failed.

use std::collections::BTreeSet;

use zajil_model::cluster::placement::plan::{ClusterView, ShardPlan, ShardStep};
use zajil_model::cluster::shard_group::{GROUP_SHARDS, ShardGroup};
use zajil_model::time::Mono;

use super::AcquireError;
use super::tasks::TaskQueue;
use crate::ownership::count_shards;
use crate::state::ClusterState;

#[derive(Debug, Default)]
pub(super) struct Progress {
    takeover_began: Option<Mono>,
    /// Groups of dead owners that this node has planned to acquire, and does not serve yet.
    pending: BTreeSet<ShardGroup>,
    /// Number of shards that the current takeover has opened.
    taken: usize,
    /// Acquisitions that have failed since the last read of the rows.
    failed: Vec<(ShardGroup, AcquireError)>,
}

impl Progress {
    pub(super) fn on_plan(
        &mut self,
        shared: &ClusterState,
        view: &ClusterView<'_>,
        plan: &ShardPlan,
        tasks: &TaskQueue,
    ) {
        let is_planned = |group: &ShardGroup| plan.steps.get(group) == Some(&ShardStep::Acquire);
        self.pending
            .retain(|group| is_planned(group) || tasks.is_busy(*group));
        for (group, row) in view.rows {
            if is_planned(group) && row.owner.is_some_and(|owner| owner != view.me) {
                self.pending.insert(*group);
            }
        }
        self.report_takeover(shared);
    }

    pub(super) fn on_acquired(
        &mut self,
        shared: &ClusterState,
        group: ShardGroup,
        result: Result<(), AcquireError>,
    ) {
        match result {
            Ok(()) if self.pending.remove(&group) => {
                self.taken += usize::from(GROUP_SHARDS);
                self.report_takeover(shared);
            }
            // It is no problem if another node was faster, or if this incarnation has ended.
            Ok(()) | Err(AcquireError::Owned | AcquireError::NoLease | AcquireError::Busy) => {}
            Err(error @ (AcquireError::Unknown | AcquireError::NotOpened(_))) => {
                self.failed.push((group, error));
            }
        }
    }

    /// Logs one line for all failures. There may be dozens while the database does not respond.
    pub(super) fn report_failures(&mut self, shared: &ClusterState) {
        if let [(group, error), others @ ..] = &std::mem::take(&mut self.failed)[..] {
            let more = match count_shards(others.iter().map(|(group, _)| group)) {
                0 => String::new(),
                count => format!(" (and {count} others)"),
            };
            shared.report_problem(format!("cannot acquire {group}{more}: {error}"));
        }
    }

    fn report_takeover(&mut self, shared: &ClusterState) {
        let shards = count_shards(&self.pending);
        shared.metrics.takeover_pending(shards);
        if shards > 0 && self.takeover_began.is_none() {
            self.takeover_began = Some(shared.mono());
            tracing::info!(planned = shards, "began to take over shards");
        } else if let Some(began) = self.takeover_began.take_if(|_| shards == 0) {
            let (shards, took) = (std::mem::take(&mut self.taken), shared.mono().since(began));
            shared.metrics.took_over(took);
            tracing::info!(taken = shards, ?took, "finished taking over shards");
        }
    }
}
