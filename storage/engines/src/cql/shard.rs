//! A loaded shard: its projection, from the flushed data and the log after it.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use zajil_model::id::{InstanceId, SHARD_BITS, Tick};
use zajil_model::time::Timestamp;
use zajil_storage::{Result, StoreError};
use zajil_tasks::SpawnBoxed as _;

use super::context::ShardContext;
use super::group_head::ShardSummary;
use super::kv_table::{Access, CqlKv, ShardChanges};
use super::log_table::CqlChunkSource;
use super::person_index::Backlog;
use super::replay::Appends;
use crate::projection::{Budgets, Projection};

pub(super) type ShardProjection = Projection<CqlKv, CqlChunkSource>;

#[derive(Debug)]
pub(super) struct OpenShard {
    pub(super) context: ShardContext,
    pub(super) projection: Arc<ShardProjection>,
    /// What the index of people lacks.
    pub(super) unindexed: Mutex<Backlog>,
    /// Time of the last record that former owners have written.
    inherited_until: Timestamp,
    /// Instances of which they have left an attempt without an outcome.
    were_sending: Vec<InstanceId>,
}

impl OpenShard {
    pub(super) async fn load(
        context: ShardContext,
        budgets: Budgets,
        summary: ShardSummary,
        appends: Appends,
    ) -> Result<Arc<Self>> {
        let built = build_projection(context.clone(), Access::Owner, budgets, summary, appends);
        let projection = built.await?;
        let with_messages = match projection.kept_periods() {
            0 => 0..0,
            _ => projection.first_chunk()..projection.position().0 + 1,
        };
        let mut queues = projection.backlogs();
        queues.retain(|queue| matches!(queue.counts, [_, _, processing] if processing > 0));
        Ok(Arc::new(Self {
            inherited_until: Tick(projection.position().0 >> SHARD_BITS).time(),
            were_sending: queues.iter().map(|queue| queue.instance).collect(),
            context,
            projection: Arc::new(projection),
            unindexed: Mutex::new(Backlog::new(with_messages)),
        }))
    }

    /// See [`MessageLog::silent_since`](zajil_storage::MessageLog::silent_since). A message is sent
    /// between the records of its attempt and of its outcome.
    pub(super) fn silent_since(&self, instance: InstanceId) -> Option<Timestamp> {
        (!self.were_sending.contains(&instance)).then_some(self.inherited_until)
    }

    /// Whether the next owner has to load the shard at once.
    pub(super) fn has_work(&self) -> bool {
        let projection = &self.projection;
        !projection.backlogs().is_empty()
            || !projection.cancels_applied()
            || projection.can_backfill()
    }

    /// Takes part in a flush of the group, which gets the changes. Blocks until they are written.
    pub(super) fn flush(&self, group: oneshot::Sender<ShardChanges>) -> Result<()> {
        let _joined = self.projection.kv().join_flush(group);
        self.projection.flush().map(drop)
    }
}

pub(super) async fn build_projection(
    context: ShardContext,
    access: Access,
    budgets: Budgets,
    summary: ShardSummary,
    appends: Appends,
) -> Result<ShardProjection> {
    let task = context.handle.clone().spawn_blocking_boxed(move || {
        let kv = CqlKv::open(context.clone(), access, summary.applied == 0)?;
        let projection = Projection::open(kv, CqlChunkSource(context), budgets)?;
        let (applied, position) = projection.position();
        for append in appends {
            let last = append.last().map_or(0, |record| record.lsn);
            if last >= position && last > applied {
                projection.apply(append)?;
                projection.advance(last + 1);
            }
        }
        Ok(projection)
    });
    task.await.unwrap_or(Err(StoreError::Closed))
}
