//! Retention of the CQL store: deletes old messages, log records and feed entries of each shard.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::sleep;
use zajil_model::id::{Shard, Tick};
use zajil_model::time::Timestamp;
use zajil_storage::{Result, StoreError};
use zajil_tasks::SpawnBoxed as _;

use super::group::OpenGroup;
use super::group_head::GroupHead;
use super::lifetime::GroupLifetime;
use super::log_clock::hour;
use super::writer::{AppendCall, AppendReply, WriterMsg};
use super::{CqlInner, ServedGroup, log_table};
use crate::codec::Record;

/// Maximum number of log hours that one run deletes in a shard. A shard that was idle for a year
/// has thousands of hours. Deleting them all at once would delay the other shards. Later runs
/// delete the remaining hours, whose records also expire automatically.
const HOURS_DROPPED: u32 = 168;

/// Interval at which retention checks whether the current group is stalled. A group counts as
/// stalled after ten seconds.
const STALL_CHECK_INTERVAL: Duration = Duration::from_secs(1);

impl CqlInner {
    /// Applies retention to the shards of this node. Returns the number of deleted periods (weeks).
    ///
    /// # Errors
    /// The first error, after retention was applied to all other groups.
    pub(super) async fn retire(
        self: Arc<Self>,
        now: Timestamp,
        retention: Duration,
    ) -> Result<u32> {
        self.check()?;
        let (mut deleted, mut first) = (BTreeSet::new(), Ok(()));
        for serving in self.groups() {
            let (group, epoch) = (serving.open.context.group, serving.open.epoch);
            let retired = tokio::select! {
                biased;
                problem = wait_stalled(&serving.open.context.lifetime) => {
                    Err(StoreError::io("apply retention", format!("{group} {problem}")))
                }
                retired = self.retire_group(&serving, now, retention) => retired,
            };
            self.check()?;
            match retired {
                Ok(periods) => deleted.extend(periods),
                // This node no longer owns the group, which may have caused the error. The next
                // owner applies retention.
                Err(_) if self.served_in_epoch(group.first(), epoch).is_err() => {}
                Err(error) => first = first.and(Err(error)),
            }
        }
        first.map(|()| deleted.len() as u32)
    }

    async fn retire_group(
        &self,
        serving: &ServedGroup,
        now: Timestamp,
        retention: Duration,
    ) -> Result<Vec<u32>> {
        let (group, mut deleted) = (&serving.open, Vec::new());
        for shard in group.context.group.shards() {
            if group.applied(shard) > 0 {
                deleted.extend(self.retire_shard(serving, shard, now, retention).await?);
            }
        }
        group.flush().await?;
        Box::pin(drop_logs(group)).await?;
        Ok(deleted)
    }

    async fn retire_shard(
        &self,
        serving: &ServedGroup,
        shard: Shard,
        now: Timestamp,
        retention: Duration,
    ) -> Result<Vec<u32>> {
        let (group, open) = (&serving.open, serving.open.shard(shard).await?);
        let mut periods = open.projection.period_numbers();
        let below = open.projection.retention_boundary(now - retention);
        if periods.first().is_some_and(|oldest| *oldest < below) {
            let (reply, applied) = oneshot::channel();
            // The caller may have stopped waiting.
            let reply = AppendReply::Append(Box::new(|result| drop(reply.send(result))));
            let record = Record::ApplyRetention(below);
            let call = AppendCall::own(shard, record, reply, self.db.clock.mono());
            let sent = serving.writer.send(WriterMsg::AppendCall(call)).await;
            sent.map_err(|_| StoreError::NotOpen(shard))?;
            applied.await.map_err(|_| StoreError::Closed)??;
        }
        // Even without new records, because the log of the shard is kept from this position on.
        let position = group.log.advance_to(Tick::at(now));
        open.projection.raise_position(position);
        let trim = || {
            let (own, handle) = (Arc::clone(&open), &self.open_context.handle);
            handle.spawn_blocking_boxed(move || own.projection.trim_feed(now))
        };
        while trim().await.unwrap_or(Err(StoreError::Closed))? {
            group.flush().await?;
        }
        let kept = open.projection.period_numbers();
        periods.retain(|period| !kept.contains(period));
        Ok(periods)
    }
}

/// Deletes the flushed hours of the log of a group, and the hours in the log of each shard that
/// come before its oldest remaining message.
async fn drop_logs(open: &OpenGroup) -> Result<()> {
    let (group, head) = (open.context.group, open.head_writer.current().await);
    let (flushed, mut floors) = (hour(head.flushed_to), Vec::new());
    for (shard, summary) in group.shards().zip(&head.shards) {
        floors.push(match open.loaded(shard) {
            Some(loaded) if open.applied(shard) > 0 => {
                let below = hour(loaded.projection.log_floor()).min(flushed);
                drop_hours(open, shard.number() as i16, summary.floor, below).await?
            }
            // The shard never had a message.
            _ => flushed,
        });
    }
    let floor = drop_hours(open, group.stored_number(), head.floor, flushed).await?;
    let change = |head: &mut GroupHead| {
        head.floor = floor;
        for (summary, floor) in head.shards.iter_mut().zip(&floors) {
            summary.floor = *floor;
        }
    };
    open.change_head(&change).await.map(drop)
}

/// Deletes hours of a log from its floor on, and returns the new floor.
async fn drop_hours(open: &OpenGroup, number: i16, floor: u32, below: u32) -> Result<u32> {
    let below = below.clamp(floor, floor + HOURS_DROPPED);
    for hour in floor..below {
        log_table::drop_hour(&open.context, number, hour).await?;
    }
    Ok(below)
}

/// Waits until a request of the group has failed for a while, and returns the report about it.
/// Retention does not wait until such a request succeeds, because it may be repeated for days.
pub(super) async fn wait_stalled(lifetime: &GroupLifetime) -> String {
    loop {
        if let Some(problem) = lifetime.stalled() {
            return problem;
        }
        sleep(STALL_CHECK_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests;
