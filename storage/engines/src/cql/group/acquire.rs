//! Takeover of a group. These are the steps:
//!
//! 1. Write the new epoch to the head.
//! 2. Write the last flush to the table, unless that is already done, and read the log after it.
//! 3. Seal the log, so that later records of former owners are ignored.
//! 4. Load the shards that have work, and apply the records that were read.
//!
//! After a graceful release there is nothing to read, and the first step also seals the log.

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use futures_util::FutureExt as _;
use zajil_model::id::{Epoch, MessageId, Tick};
use zajil_storage::{Result, ShardOpened, StoreError, metrics};
use zajil_tasks::{SpawnBoxed as _, try_join_all};

use super::{DeferredRows, LazyShard, OpenGroup, StoredGroup};
use crate::cql::context::{GroupContext, OpenContext};
use crate::cql::group_head::{self, AcquiredHead, GroupHead, HeadWriter, ShardSummary};
use crate::cql::log_clock::{LogClock, hour, last_before};
use crate::cql::log_table::LogRecord;
use crate::cql::replay::Replay;
use crate::cql::shard::OpenShard;
use crate::cql::shared_requests::Urgency;
use crate::cql::{group_log, redo_log, writer};

/// Ids that a new owner may issue before it has to raise the ceiling: those of five seconds, so
/// that the first messages do not wait. There are not more, because the next owner starts above the
/// ceiling. An owner normally keeps a group for longer than five seconds. So the clock has passed
/// the ceiling when the group moves, and the next owner does not have to issue ids of the future.
const INITIAL_ID_CEILING: Tick = Tick(5 * 4_000);

impl OpenGroup {
    /// Takes over a group in `epoch`, or else in the next epoch.
    pub(in crate::cql) async fn acquire(
        node: &OpenContext,
        context: GroupContext,
        epoch: Option<Epoch>,
    ) -> Result<(Self, ShardOpened)> {
        let acquired = node.acquire_head(&context, epoch).await?;
        Box::pin(Self::open(node, context, acquired, None)).await
    }

    /// Reads, seals and replays the log of a group whose head this node has acquired. Only a
    /// recovery has read the tail of the log already.
    pub(super) async fn open(
        node: &OpenContext,
        context: GroupContext,
        acquired: AcquiredHead,
        read_tail: Option<Vec<LogRecord>>,
    ) -> Result<(Self, ShardOpened)> {
        let AcquiredHead { previous, stored } = acquired;
        let (group, epoch) = (context.group, stored.epoch);
        let is_sealed = previous.is_all_flushed(group);
        let tail = async {
            if is_sealed || read_tail.is_some() {
                return Ok(read_tail.unwrap_or_default());
            }
            group_log::tail(&context, &previous, None).await
        };
        let (tail, ()) = tokio::try_join!(tail, redo_log::apply_last(&context, &stored, None))?;
        // The clock of the last owner may be ahead of the clock of this node. To replace rows of
        // that owner, writes of this node need later timestamps.
        let flushed_at = previous.flushed_rows_at();
        let written_at = tail.iter().map(|record| record.at);
        node.db.observe_stamp(written_at.fold(flushed_at, i64::max));
        let head_writer = HeadWriter::new(stored);
        head_writer.on_flush_applied(previous.last_flush.seq);
        if !is_sealed {
            let seal = |head: &mut GroupHead| node.begin(group, epoch, head, &tail);
            head_writer.update(&context, None, &seal).await?;
        }
        let head = head_writer.current().await;
        // New records must come after all records of former owners, even if the clock of this
        // machine was set back.
        let last = previous.log_ceiling.max(last_before(head.flushed_to));
        let written_to = tail.iter().map(|record| record.lsn + 1).max();
        let (shards, deferred) = node.load_shards(&context, &head, tail).await?;
        let open = Self {
            shards,
            deferred,
            context,
            epoch,
            head_writer,
            log: node.log_clock(group, last),
            lease: None,
            previous_log_end: previous.log_ceiling,
            written_to: written_to.unwrap_or_default().into(),
            unflushed_log: AtomicUsize::default(),
            flushing: tokio::sync::Mutex::default(),
        };
        open.log.raise(head.log_ceiling);
        let opened = ShardOpened {
            epoch,
            last: previous.ids,
            ceiling: head.ids,
        };
        Ok((open, opened))
    }
}

impl OpenContext {
    /// Writes the new epoch to the head.
    async fn acquire_head(
        &self,
        context: &GroupContext,
        epoch: Option<Epoch>,
    ) -> Result<AcquiredHead> {
        context.lifetime.ensure_open()?;
        let begin = |head: &mut GroupHead, epoch| {
            if head.awaits_merge() {
                let detail = "its migration is not finished";
                return Err(StoreError::corrupt("head of a group", detail));
            }
            if head.is_all_flushed(context.group) {
                self.begin(context.group, epoch, head, &[]);
            }
            Ok(())
        };
        Box::pin(group_head::acquire(&self.db, context.group, epoch, &begin)).await
    }

    /// Seals the records of former owners, and sets the limits of the new owner above all of them.
    fn begin(&self, group: StoredGroup, epoch: Epoch, head: &mut GroupHead, tail: &[LogRecord]) {
        let seen = tail
            .iter()
            .filter_map(|record| Some((record.epoch, MessageId::new(record.lsn)?)));
        head.seals.seal_below(epoch, seen);
        let (log, now) = (self.log_clock(group, head.log_ceiling), self.db.clock.now());
        let first = log.first_lsn(now);
        if head.is_unused() {
            head.floor = hour(first);
            head.shards.fill(ShardSummary {
                floor: hour(first),
                ..ShardSummary::default()
            });
        }
        if tail.is_empty() {
            // All records are flushed, so later owners do not have to read the log before this
            // position.
            head.flushed_to = head.flushed_to.max(first);
        }
        head.log_ceiling = head.log_ceiling.max(log.next_ceiling(now));
        head.ids = Tick(head.ids.0.max(Tick::at(now).0) + INITIAL_ID_CEILING.0);
    }

    /// Creates the log clock of a group without records above `last`.
    fn log_clock(&self, group: StoredGroup, last: Tick) -> LogClock {
        LogClock::new(group.first(), last, last, Arc::clone(&self.seen_tick))
    }

    /// Loads the shards that have work, and replays the log. The other shards load on first use.
    async fn load_shards(
        &self,
        context: &GroupContext,
        head: &GroupHead,
        tail: Vec<LogRecord>,
    ) -> Result<(Vec<LazyShard>, DeferredRows)> {
        // Not on the threads of the store, which also renew the lease.
        let decoded = self.handle.spawn_blocking_boxed(move || Replay::of(&tail));
        let mut replay = decoded.await.unwrap_or(Err(StoreError::Closed))?;
        let (mut shards, mut with_work, mut replayed) = (Vec::new(), Vec::new(), 0);
        for (shard, &summary) in context.group.shards().zip(&head.shards) {
            let appends = replay.appends.remove(&shard).unwrap_or_default();
            let has_work = summary.has_work || !appends.is_empty();
            replayed += appends.len();
            let loading = OpenShard::load(context.of(shard), self.budgets, summary, appends);
            let loading = loading.boxed().shared();
            with_work.extend(has_work.then(|| loading.clone()));
            shards.push(LazyShard { loading, summary });
        }
        let rows = writer::put_rows(context, replay.rows_at, replay.rows, Urgency::Now);
        tokio::try_join!(rows, try_join_all(with_work))?;
        if replayed > 0 {
            metrics::cql_replayed(replayed);
            tracing::info!(group = %context.group, appends = replayed, "the log was replayed");
        }
        Ok((shards, replay.deferred))
    }
}
