//! A group of shards that this node serves: its head, its log, and the shards that are loaded.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use futures_util::future::{BoxFuture, Shared};
use zajil_model::id::{Epoch, Shard, Tick};
use zajil_storage::{Cursor, FeedKey, OwnLease, Result, ShardOpened, StoreError};

use super::context::GroupContext;
use super::group_head::{GroupHead, HeadWriter, ShardSummary};
use super::log_clock::{CEILING_AHEAD, LogClock};
use super::retry::retry_until_success;
use super::shard::OpenShard;
use super::shared_requests::Urgency;

mod acquire;
mod deferred_rows;
pub(super) mod earlier;
mod flush;
mod recover;
mod stored_group;

pub(super) use deferred_rows::DeferredRows;
pub use recover::RecoveredGroup;
pub(super) use stored_group::StoredGroup;

#[derive(derive_more::Debug)]
#[debug("OpenGroup({})", context.group)]
pub(super) struct OpenGroup {
    pub(super) context: GroupContext,
    pub(super) epoch: Epoch,
    pub(super) head_writer: HeadWriter,
    pub(super) log: LogClock,
    /// `None` for an import, which has the database to itself.
    pub(super) lease: Option<OwnLease>,
    pub(super) deferred: DeferredRows,
    shards: Vec<LazyShard>,
    /// Former owners wrote no record above this tick, which is the time part of a log position.
    previous_log_end: Tick,
    /// Position behind the last record.
    written_to: AtomicU64,
    /// Size of what a replay would have to read.
    unflushed_log: AtomicUsize,
    /// Locked during a flush, so that only one runs.
    flushing: tokio::sync::Mutex<()>,
}

/// A shard that is loaded when the first caller waits for it.
struct LazyShard {
    loading: Shared<BoxFuture<'static, Result<Arc<OpenShard>>>>,
    summary: ShardSummary,
}

impl OpenGroup {
    /// Returns a shard of the group, and loads it if necessary.
    pub(super) async fn shard(&self, shard: Shard) -> Result<Arc<OpenShard>> {
        self.lazy(shard).loading.clone().await
    }

    pub(super) fn loaded(&self, shard: Shard) -> Option<&Arc<OpenShard>> {
        self.lazy(shard).loading.peek()?.as_ref().ok()
    }

    pub(super) fn loaded_shards(&self) -> Vec<Arc<OpenShard>> {
        let shards = self.context.group.shards();
        shards
            .filter_map(|shard| self.loaded(shard).cloned())
            .collect()
    }

    /// Returns the position of the last record of a shard without loading it; 0 if it has none.
    pub(super) fn applied(&self, shard: Shard) -> u64 {
        match self.loaded(shard) {
            Some(open) => open.projection.position().0,
            None => self.lazy(shard).summary.applied,
        }
    }

    /// Returns a cursor above all items of a stream in a shard, without loading the shard.
    pub(super) fn feed_end(&self, shard: Shard, key: FeedKey) -> Cursor {
        let summary = self.lazy(shard).summary;
        match self.loaded(shard) {
            Some(open) => open.projection.feed_end(key),
            None if summary.accounts & ShardSummary::bit_of(key.account) == 0 => Cursor::default(),
            None => Cursor {
                record: summary.applied,
                within: u32::MAX,
            },
        }
    }

    /// Returns the epoch and id limits for a caller that opens the group again.
    pub(super) async fn summary(&self) -> ShardOpened {
        let ids = self.head_writer.current().await.ids;
        ShardOpened {
            epoch: self.epoch,
            last: ids,
            ceiling: ids,
        }
    }

    /// Stores durably that ids up to `ceiling` may be issued. Returns the current ceiling.
    pub(super) async fn raise_ids(&self, ceiling: Tick) -> Result<Tick> {
        let raise = |head: &mut GroupHead| head.ids = head.ids.max(ceiling);
        Ok(self.change_head(&raise).await?.ids)
    }

    /// Raises the ceiling of the log and stores it, unless another caller has just done so.
    pub(super) async fn raise_log(&self) -> Result<()> {
        self.change_head(&|_| {}).await.map(drop)
    }

    /// Stores a change of the head. The same write raises the ceiling of the log.
    pub(super) async fn change_head(
        &self,
        change: &(dyn Fn(&mut GroupHead) + Sync),
    ) -> Result<GroupHead> {
        let now = self.context.db.clock.now();
        let change = |head: &mut GroupHead| {
            let (before, ceiling) = (head.clone(), self.log.next_ceiling(now));
            change(head);
            if *head == before && head.log_ceiling.0 + CEILING_AHEAD.0 / 2 > ceiling.0 {
                return;
            }
            head.log_ceiling = head.log_ceiling.max(ceiling);
            // Spare the next owner the hours without records. Read the position first, because
            // records below it have already raised `written_to`.
            let position = self.log.advance_to(Tick::at(now));
            if self.is_log_flushed(head) {
                head.flushed_to = head.flushed_to.max(position);
            }
        };
        let head = self.head_writer.update(&self.context, None, &change);
        let head = head.await?;
        self.log.raise(head.log_ceiling);
        Ok(head)
    }

    /// Checks that no other node can have taken the group yet. If so, every later owner finds all
    /// records that were durable before the call (decision 9).
    pub(super) async fn confirm(&self, urgency: Urgency) -> Result<()> {
        let (lifetime, requests) = (&self.context.lifetime, &self.context.requests);
        if let Some(lease) = &self.lease {
            let read = || requests.read(&lease.key, urgency);
            let value = retry_until_success(lifetime, "read the lease", read).await?;
            let row = value.as_deref().map(lease.decode).transpose()?;
            if row.is_none_or(|row| lease.owner.is_gone(&row)) {
                lifetime.end(StoreError::NotOpen(self.context.group.first()));
            }
        }
        // The node may also have given the group away itself.
        lifetime.ensure_open()
    }

    fn is_log_flushed(&self, head: &GroupHead) -> bool {
        self.written_to.load(Ordering::Acquire) <= head.flushed_to
    }

    fn lazy(&self, shard: Shard) -> &LazyShard {
        &self.shards[self.context.group.index_of(shard)]
    }
}

#[cfg(test)]
mod tests;
