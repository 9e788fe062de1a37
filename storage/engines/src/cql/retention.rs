//! Retention of the CQL store: deletes old messages, log records and feed entries of each shard.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::sleep;
use zajil_model::id::Tick;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::SpawnBoxed as _;

use super::lifetime::ShardLifetime;
use super::log_clock::hour;
use super::shard::OpenShard;
use super::writer::{AppendCall, AppendReply, WriterMsg};
use super::{CqlInner, ServedShard, log_table};
use crate::codec::{Record, encode_single};

/// Maximum number of log hours that one run deletes in a shard. A shard that was idle for a year
/// has thousands of hours. Deleting them all at once would delay the other shards. Later runs
/// delete the remaining hours, whose records also expire automatically.
const HOURS_DROPPED: u32 = 168;

/// Interval at which retention checks whether the current shard is stalled. A shard counts as
/// stalled after ten seconds.
const STALL_CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl CqlInner {
    /// Applies retention to the shards of this node. Returns the number of deleted periods (weeks).
    ///
    /// # Errors
    /// The first error, after retention was applied to all other shards.
    pub(super) async fn retire(
        self: Arc<Self>,
        now: Timestamp,
        retention: Duration,
    ) -> Result<u32, StoreError> {
        self.check()?;
        let shards: Vec<ServedShard> = self.shards.read().values().cloned().collect();
        let (mut deleted, mut first) = (BTreeSet::new(), Ok(()));
        for serving in shards {
            let (shard, epoch) = (serving.open.context.shard, serving.open.epoch);
            let retired = tokio::select! {
                biased;
                problem = wait_stalled(&serving.open.context.lifetime) => {
                    Err(StoreError::io("apply retention", format!("shard {shard} {problem}")))
                }
                retired = self.retire_shard(&serving, now, retention) => retired,
            };
            self.check()?;
            match retired {
                Ok(periods) => deleted.extend(periods),
                // This node no longer owns the shard, which may have caused the error. The next
                // owner applies retention.
                Err(_) if self.served_in_epoch(shard, epoch).is_err() => {}
                Err(error) => first = first.and(Err(error)),
            }
        }
        first.map(|()| deleted.len() as u32)
    }

    async fn retire_shard(
        &self,
        serving: &ServedShard,
        now: Timestamp,
        retention: Duration,
    ) -> Result<Vec<u32>, StoreError> {
        let open = &serving.open;
        let before = open.projection.period_numbers();
        let below = open.projection.retention_boundary(now - retention);
        if before.first().is_some_and(|oldest| *oldest < below) {
            let (reply, applied) = oneshot::channel();
            let record = vec![encode_single(Record::ApplyRetention(below))];
            let begun = self.db.clock.mono();
            let call = AppendCall::new(record, AppendReply::Own(reply), begun, &self.waiting);
            let sent = serving.writer.send(WriterMsg::AppendCall(call)).await;
            sent.map_err(|_| StoreError::NotOpen(open.context.shard))?;
            applied.await.map_err(|_| StoreError::Closed)??;
        }
        let own = Arc::clone(open);
        let trimmed = self.open_context.handle.spawn_blocking_boxed(move || {
            // Advance the log position even if the shard has no new records. Otherwise its next
            // owner would read every hour since the last record.
            own.projection
                .raise_position(own.log.advance_to(Tick::at(now)));
            while own.projection.trim_feed(now)? {
                own.projection.flush()?;
            }
            own.projection.flush_if_behind()?;
            Ok::<_, StoreError>(own.projection.log_floor())
        });
        let floor = trimmed.await.unwrap_or(Err(StoreError::Closed))?;
        self.drop_log(open, hour(floor)).await?;
        let after = open.projection.period_numbers();
        Ok(before
            .into_iter()
            .filter(|period| !after.contains(period))
            .collect())
    }

    /// Deletes the log before an hour.
    async fn drop_log(&self, open: &OpenShard, below: u32) -> Result<(), StoreError> {
        let floor = open.head_writer.current().await.floor;
        if floor >= below {
            return Ok(());
        }
        let below = below.min(floor + HOURS_DROPPED);
        let at = self.db.stamp();
        for hour in floor..below {
            log_table::drop_hour(&open.context, at, hour).await?;
        }
        let changed = open
            .head_writer
            .update(&self.db, &open.context.lifetime, None, |head| {
                head.floor = below
            });
        changed.await.map(drop)
    }
}

/// Waits until a request of the shard has failed for a while, and returns the report about it.
/// Retention does not wait until such a request succeeds, because it may be repeated for days.
async fn wait_stalled(lifetime: &ShardLifetime) -> String {
    loop {
        if let Some(problem) = lifetime.stalled() {
            return problem;
        }
        sleep(STALL_CHECK_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests;
