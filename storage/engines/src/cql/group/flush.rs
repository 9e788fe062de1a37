//! Flush of a group: one conditional write commits the changes of all its shards.
//!
//! Each changed shard collects its changes on a thread of its own, because that may need reads. It
//! then waits for the commit, and writes its changes to the table. The deferred rows are written
//! before the commit, because no replay finds them afterwards.

use std::ops::BitOr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::oneshot;
use zajil_model::cluster::shard_group::GROUPS;
use zajil_model::id::Tick;
use zajil_storage::{Result, StoreError, metrics};
use zajil_tasks::SpawnBoxed as _;

use super::OpenGroup;
use crate::cql::group_head::{GroupHead, ShardSummary};
use crate::cql::kv_table::{Commit, FlushKind, ShardChanges};
use crate::cql::log_clock::last_before;
use crate::cql::redo_log;

/// Size of the unflushed log at which a flush begins. A takeover reads and replays this in a
/// fraction of a second.
const FLUSH_LOG_BYTES: usize = 4 << 20;

/// Each write counts with at least this size, because a replay reads only 256 rows with a request.
const MIN_WRITE_BYTES: usize = FLUSH_LOG_BYTES / 2_048;

/// Factor by which unflushed data may exceed the threshold for a flush. Above it, the writer waits
/// for a flush before it applies more records.
const FLUSH_BEHIND: usize = 3;

impl OpenGroup {
    /// Flushes all changes. After a failure, this node no longer serves the group, because the
    /// changes of the failed flush are only in the log. The next owner replays them.
    pub(in crate::cql) async fn flush(self: &Arc<Self>) -> Result<()> {
        // In a task, because a flush must not stop halfway if its caller stops waiting.
        let flush = Arc::clone(self).flush_as(FlushKind::Ordinary);
        let flushed = self.context.handle.spawn_boxed(flush);
        flushed.await.unwrap_or(Err(StoreError::Closed))
    }

    /// Releases the group after its writer has ended. The last flush also stores where the log
    /// ends, so that the next owner has nothing to read.
    pub(in crate::cql) async fn release(self: &Arc<Self>) -> Result<()> {
        Arc::clone(self).flush_as(FlushKind::Last).await
    }

    /// Flushes until the group is closed. The first pause depends on the group, so that groups
    /// which were acquired together do not flush together.
    pub(in crate::cql) async fn flush_periodically(self: Arc<Self>, every: Duration) {
        let number = u32::from(self.context.group.whole().number());
        let mut pause = every * (number + 1) / u32::from(GROUPS);
        loop {
            self.context.lifetime.sleep(pause).await;
            if self.flush().await.is_err() {
                return;
            }
            pause = every;
        }
    }

    /// Reports that all assigned records are applied, and that their rows are written.
    pub(in crate::cql) fn on_applied(&self, bytes: usize) {
        self.written_to.store(self.log.next(), Ordering::Release);
        self.log.applied();
        self.unflushed_log
            .fetch_add(bytes.max(MIN_WRITE_BYTES), Ordering::AcqRel);
    }

    /// Starts a flush if the log or the changes of a shard have become large.
    pub(in crate::cql) async fn flush_if_large(self: &Arc<Self>) {
        let mut times = self.unflushed_log.load(Ordering::Acquire) / FLUSH_LOG_BYTES;
        for shard in self.loaded_shards() {
            let due = shard.projection.budgets().flush_bytes.max(1);
            times = times.max(shard.projection.unflushed_bytes() / due);
        }
        if times >= FLUSH_BEHIND {
            // An error ends the lifetime of the group.
            self.flush().await.ok();
        } else if times > 0 && self.flushing.try_lock().is_ok() {
            let flush = Arc::clone(self).flush_as(FlushKind::Ordinary);
            self.context.handle.spawn_boxed(flush);
        }
    }

    /// Describes the loaded shards for the next owner. A summary may be newer than the flush. Its
    /// shard then has later records, for which the next owner loads it anyway.
    pub(super) fn summarise(&self, head: &mut GroupHead) {
        for (shard, summary) in self.context.group.shards().zip(&mut head.shards) {
            if let Some(open) = self.loaded(shard) {
                summary.applied = open.projection.position().0;
                summary.has_work = open.has_work();
                let accounts = open.projection.feed_accounts().into_iter();
                summary.accounts = accounts.map(ShardSummary::bit_of).fold(0, BitOr::bitor);
            }
        }
    }

    async fn flush_as(self: Arc<Self>, kind: FlushKind) -> Result<()> {
        let _one_at_a_time = self.flushing.lock().await;
        let flushed = Box::pin(self.flush_shards(kind)).await;
        if flushed.is_err() || kind == FlushKind::Last {
            let released = StoreError::NotOpen(self.context.group.first());
            let why = flushed.clone().err().unwrap_or(released);
            self.context.lifetime.end(why);
        }
        flushed
    }

    async fn flush_shards(&self, kind: FlushKind) -> Result<()> {
        self.context.lifetime.ensure_open()?;
        let (clock, handle) = (&self.context.db.clock, &self.context.handle);
        let begun = clock.mono();
        self.unflushed_log.store(0, Ordering::Release);
        // Before the shards are asked, so that their changes include all records below it.
        let position = self.log.advance_to(Tick(0));
        let mut collecting = Vec::new();
        for shard in self.loaded_shards() {
            if shard.projection.is_behind() {
                let (sender, changes) = oneshot::channel();
                let thread = handle.spawn_blocking_boxed(move || shard.flush(sender));
                collecting.push((changes, thread));
            }
        }
        let is_idle = collecting.is_empty() && kind == FlushKind::Ordinary;
        if is_idle && self.is_log_flushed(&self.head_writer.current().await) {
            return Ok(());
        }
        self.deferred.write(&self.context).await?;
        let (mut collected, mut threads) = (Vec::new(), Vec::new());
        for (changes, thread) in collecting {
            let Ok(changes) = changes.await else {
                let error = thread.await.ok().and_then(Result::err);
                return Err(error.unwrap_or(StoreError::Closed));
            };
            collected.push(changes);
            threads.push(thread);
        }
        let last_flush = self.commit(&collected, position, kind).await?.last_flush;
        for changes in collected {
            let at = last_flush.at;
            // The thread waits for this, and reports the result.
            changes.committed.send(Commit { at, kind }).ok();
        }
        for thread in threads {
            thread.await.unwrap_or(Err(StoreError::Closed))?;
        }
        if kind == FlushKind::Ordinary {
            self.head_writer.on_flush_applied(last_flush.seq);
        }
        metrics::cql_flushed(clock.mono().since(begun));
        Ok(())
    }

    /// Stores the changes, and that all records below `position` are flushed.
    pub(super) async fn commit(
        &self,
        changes: &[ShardChanges],
        position: u64,
        kind: FlushKind,
    ) -> Result<GroupHead> {
        let (group, now) = (self.context.group, self.context.db.clock.now());
        let body = redo_log::join(group, changes);
        let parts = redo_log::parts(&body);
        let head = self.head_writer.current().await;
        let flush = head.next_flush(self.epoch, parts.len() as u32);
        redo_log::write_parts(&self.context, flush, &parts).await?;
        let inline = if parts.is_empty() { &body[..] } else { &[] };
        let redo = (!changes.is_empty()).then_some(inline);
        let stamp = self.context.db.stamp();
        let change = |head: &mut GroupHead| {
            if redo.is_some() {
                head.commit(flush, now);
            }
            // Records may have written rows, even if no shard has changed.
            head.next_flush_at = head.next_flush_at.map(|at| at.max(stamp));
            self.summarise(head);
            head.flushed_to = head.flushed_to.max(position);
            head.log_ceiling = match kind {
                FlushKind::Ordinary => head.log_ceiling.max(self.log.next_ceiling(now)),
                FlushKind::Last => last_before(head.flushed_to),
            };
            // When all records of former owners are flushed, they are not read again. So their
            // seals, which limit the valid records, are no longer needed.
            if head.flushed_to > self.previous_log_end.id(group.first()) {
                head.seals.prune_below(self.epoch);
            }
        };
        let head = self.head_writer.update(&self.context, redo, &change);
        let head = head.await?;
        self.log.raise(head.log_ceiling);
        Ok(head)
    }
}
