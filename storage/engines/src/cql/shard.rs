//! A shard that this node serves: takeover, replay of its log, and release.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use zajil_model::id::{Epoch, SHARD_BITS, Shard, Tick};
use zajil_model::time::Timestamp;
use zajil_storage::{ShardOpened, StoreError};
use zajil_tasks::SpawnBoxed as _;

use super::db::CqlDatabase;
use super::kv_table::{CqlKv, FlushContext, ShardContext};
use super::lifetime::ShardLifetime;
use super::log_clock::{LogClock, hour};
use super::log_table::{self, CqlChunkSource, LogRecord};
use super::person_index::Backlog;
use super::retry::retry_until_success;
use super::shard_head::{self, HeadWriter, ShardHead, StoredHead, seal_id};
use super::{redo_log, row_table, writer};
use crate::codec::{self, Record, RowChange};
use crate::projection::key::PERIOD_DAYS;
use crate::projection::{Budgets, Positioned, Projection};

/// Ids that a new owner may issue before it has to raise the ceiling: those of five seconds, so
/// that the first messages do not wait. There are not more, because the next owner starts above the
/// ceiling. An owner normally keeps a shard for longer than five seconds. So the clock has passed
/// the ceiling when the shard moves, and the next owner does not have to issue ids of the future.
const INITIAL_ID_CEILING: Tick = Tick(5 * 4_000);

/// Maximum number of requests with rows that an append has in progress. The writer of the shard waits
/// for them, and a group of 1,000 replies needs about 700.
const MAX_CONCURRENT_PUTS: usize = 32;

pub(super) type ShardProjection = Projection<CqlKv, CqlChunkSource>;

#[derive(Debug)]
pub(super) struct OpenShard {
    pub(super) context: ShardContext,
    pub(super) epoch: Epoch,
    pub(super) head_writer: Arc<HeadWriter>,
    pub(super) log: Arc<LogClock>,
    pub(super) projection: Arc<ShardProjection>,
    /// Highest tick (the time part of an id) for which ids may be issued.
    pub(super) ids: AtomicU64,
    /// What the index of people lacks.
    pub(super) unindexed: Mutex<Backlog>,
}

/// Resources for opening a shard.
#[derive(Clone, Debug)]
pub(super) struct OpenContext {
    pub(super) db: Arc<CqlDatabase>,
    pub(super) handle: Handle,
    pub(super) budgets: Budgets,
    pub(super) seen_tick: Arc<AtomicU64>,
}

impl OpenContext {
    /// Seals the records of former owners, and sets the limits of the new owner above all of them.
    fn begin(&self, shard: Shard, epoch: Epoch, head: &mut ShardHead, tail: &[LogRecord]) {
        let seen = tail
            .iter()
            .filter_map(|record| Some((record.epoch, seal_id(record.lsn)?)));
        head.seals.seal_below(epoch, seen);
        let (log, now) = (self.log_clock(shard, head.log_ceiling), self.db.clock.now());
        let first = log.first_lsn(now);
        if (head.flushed_to, head.log_ceiling) == (0, Tick(0)) {
            head.floor = hour(first);
        }
        if tail.is_empty() {
            // All records are flushed, so later owners do not have to read the log before this
            // position.
            head.flushed_to = head.flushed_to.max(first);
        }
        head.log_ceiling = head.log_ceiling.max(log.next_ceiling(now));
        head.ids = Tick(head.ids.0.max(Tick::at(now).0) + INITIAL_ID_CEILING.0);
    }

    /// Creates the log clock of a shard without records above `last`.
    fn log_clock(&self, shard: Shard, last: Tick) -> LogClock {
        LogClock::new(shard, last, last, Arc::clone(&self.seen_tick))
    }
}

impl OpenShard {
    /// Takes over a shard, unless `lifetime` ends meanwhile. These are the steps:
    /// 1. Write the new epoch to the row of the shard.
    /// 2. Write the last flush to the table, unless that is already done.
    /// 3. Read the log after the flush.
    /// 4. Seal the log, so that later records of former owners are ignored.
    /// 5. Apply the records that were read.
    ///
    /// After a graceful release there is nothing to read, and the first step also seals the log.
    pub(super) async fn acquire(
        open_context: &OpenContext,
        shard: Shard,
        epoch: Option<Epoch>,
        lifetime: Arc<ShardLifetime>,
    ) -> Result<(Self, ShardOpened), StoreError> {
        let db = &open_context.db;
        lifetime.ensure_open()?;
        let begin = |head: &mut ShardHead, epoch| {
            if head.is_all_flushed(shard) {
                open_context.begin(shard, epoch, head, &[]);
            }
        };
        let shard_head::AcquiredHead { previous, stored } =
            shard_head::acquire(db, shard, epoch, begin).await?;
        let epoch = stored.epoch;
        let context = ShardContext {
            shard,
            db: Arc::clone(db),
            handle: open_context.handle.clone(),
            lifetime,
        };
        apply_last_flush(&context, &stored).await?;
        // The clock of the last owner may be ahead of the clock of this node. To replace rows of
        // that owner, writes of this node need later timestamps.
        db.observe_stamp(Tick(previous.flushed_to >> SHARD_BITS).time().as_micros());
        let initial_head = stored.head.clone();
        let head_writer = Arc::new(HeadWriter::new(shard, stored));
        head_writer.on_flush_applied(previous.last_flush.seq);
        let (sealed, tail) = if previous.is_all_flushed(shard) {
            (initial_head, Vec::new())
        } else {
            let tail = log_table::tail(&context, &previous).await?;
            tail.iter().for_each(|record| db.observe_stamp(record.at));
            let change = |head: &mut ShardHead| open_context.begin(shard, epoch, head, &tail);
            let changed = head_writer.update(db, &context.lifetime, None, change);
            (changed.await?, tail)
        };
        // New records must come after all records of former owners, even if the clock of this
        // machine was set back.
        let last = previous.log_ceiling.max(last_before(sealed.flushed_to));
        let log = Arc::new(open_context.log_clock(shard, last));
        log.raise(sealed.log_ceiling);
        let flush_context = FlushContext {
            head_writer: Arc::clone(&head_writer),
            log: Arc::clone(&log),
            previous_log_end: previous.log_ceiling,
        };
        let projection = build_projection(
            &context,
            Some(flush_context),
            open_context.budgets,
            &sealed,
            tail,
        )
        .await?;
        let with_messages = match projection.kept_periods() {
            0 => 0..0,
            _ => projection.log_floor()..projection.position().0 + 1,
        };
        let open = Self {
            unindexed: Mutex::new(Backlog::new(with_messages)),
            context,
            epoch,
            head_writer,
            log,
            projection: Arc::new(projection),
            ids: AtomicU64::new(sealed.ids.0),
        };
        let opened = ShardOpened {
            epoch,
            last: previous.ids,
            ceiling: sealed.ids,
        };
        Ok((open, opened))
    }

    /// Returns the epoch and id limits for a caller that opens the shard again.
    pub(super) fn summary(&self) -> ShardOpened {
        let ids = Tick(self.ids.load(Ordering::Acquire));
        ShardOpened {
            epoch: self.epoch,
            last: ids,
            ceiling: ids,
        }
    }

    /// Stores durably that ids up to `ceiling` may be issued. Returns the current ceiling.
    pub(super) async fn raise_ids(&self, ceiling: Tick) -> Result<Tick, StoreError> {
        let now = Tick(self.ids.load(Ordering::Acquire));
        if ceiling <= now {
            self.context.lifetime.ensure_open()?;
            return Ok(now);
        }
        let head = self
            .raise_ceilings(|head| head.ids = head.ids.max(ceiling))
            .await?;
        self.ids.fetch_max(head.ids.0, Ordering::AcqRel);
        Ok(head.ids)
    }

    /// Raises the ceiling of the log and stores it.
    pub(super) async fn raise_log(&self) -> Result<(), StoreError> {
        self.raise_ceilings(|_| {}).await.map(drop)
    }

    /// Checks that this node still owns the shard. If so, every later owner finds all records that
    /// were durable before the call.
    pub(super) async fn confirm(&self) -> Result<(), StoreError> {
        let ShardContext { db, lifetime, .. } = &self.context;
        self.head_writer.confirm_ownership(db, lifetime).await
    }

    async fn raise_ceilings(
        &self,
        change: impl FnOnce(&mut ShardHead),
    ) -> Result<ShardHead, StoreError> {
        let ShardContext { db, lifetime, .. } = &self.context;
        let ceiling = self.log.next_ceiling(db.clock.now());
        let flushed = self.flushed_position();
        let changed = self.head_writer.update(db, lifetime, None, |head| {
            head.log_ceiling = head.log_ceiling.max(ceiling);
            head.flushed_to = flushed.unwrap_or(head.flushed_to).max(head.flushed_to);
            change(head);
        });
        let head = changed.await?;
        self.log.raise(head.log_ceiling);
        Ok(head)
    }

    /// Returns the current end of the log if all records are flushed. The caller stores it, so that
    /// the next owner does not read the hours without records.
    fn flushed_position(&self) -> Option<u64> {
        let next = self.log.next_lsn_if_idle()?;
        (!self.projection.is_behind()).then_some(next)
    }

    /// Releases the shard gracefully after its writer has ended. Flushes all changes, so that the
    /// next owner has nothing to replay. The last flush also stores that the shard is released.
    pub(super) async fn release(open: &Arc<Self>) -> Result<(), StoreError> {
        let ShardContext {
            shard, lifetime, ..
        } = &open.context;
        lifetime.ensure_open()?;
        if open.projection.is_behind() {
            open.projection.advance(open.log.next());
            open.projection.kv().release_with_next_flush();
            writer::flush(Arc::clone(open)).await;
            if open.projection.kv().is_released() {
                return Ok(());
            }
            lifetime.ensure_open()?;
        }
        if open.head_writer.current().await.is_all_flushed(*shard) {
            return Ok(());
        }
        open.mark_closed().await
    }

    /// Stores the end of the log, so that the next owner does not search for later records.
    async fn mark_closed(&self) -> Result<(), StoreError> {
        let ShardContext { db, lifetime, .. } = &self.context;
        let last = self.log.last();
        let flushed = self.flushed_position();
        let changed = self.head_writer.update(db, lifetime, None, |head| {
            head.log_ceiling = last;
            head.flushed_to = flushed.unwrap_or(head.flushed_to).max(head.flushed_to);
        });
        changed.await.map(drop)
    }
}

/// Last tick before a log position.
const fn last_before(position: u64) -> Tick {
    Tick((position >> SHARD_BITS).saturating_sub(1))
}

/// Writes the last flush of a former owner to the table, unless it is known to be there.
pub(super) async fn apply_last_flush(
    context: &ShardContext,
    stored: &StoredHead,
) -> Result<(), StoreError> {
    let last_flush = stored.head.last_flush;
    if last_flush.seq == 0 || last_flush.is_applied {
        return Ok(());
    }
    let ShardContext {
        shard,
        db,
        lifetime,
        ..
    } = context;
    let body = match last_flush.parts {
        0 => stored.redo.clone(),
        _ => redo_log::read_parts(db, lifetime, *shard, last_flush).await?,
    };
    let Some(body) = body else { return Ok(()) };
    redo_log::apply(db, lifetime, *shard, last_flush, &redo_log::decode(&body)?).await
}

/// Builds the projection of a shard from its flushed data and the log after it.
pub(super) async fn build_projection(
    context: &ShardContext,
    flush_context: Option<FlushContext>,
    budgets: Budgets,
    head: &ShardHead,
    tail: Vec<LogRecord>,
) -> Result<ShardProjection, StoreError> {
    let (records, rows) = replayed(head, &tail)?;
    let chunks = CqlChunkSource(context.clone());
    let own = context.clone();
    let is_written = flush_context.is_some();
    if is_written {
        // Write the rows of the replayed records before the first flush. After a flush, these
        // records are not read again.
        for (at, changes) in rows {
            put_rows(context, at, changes).await?;
        }
    }
    let count = records.len();
    let task = context.handle.spawn_blocking_boxed(move || {
        let kv = CqlKv::open(own, flush_context)?;
        let projection = Projection::open(kv, chunks, budgets)?;
        let (applied, position) = projection.position();
        for append in records {
            let Some(last) = append.last().map(|record| record.lsn) else {
                continue;
            };
            if last < position || last <= applied {
                continue;
            }
            projection.apply(append)?;
            projection.advance(last + 1);
            if is_written && projection.unflushed_bytes() > budgets.flush_bytes {
                projection.flush()?;
            }
        }
        Ok(projection)
    });
    let projection = task.await.unwrap_or(Err(StoreError::Closed))?;
    if is_written && count > 0 {
        zajil_storage::metrics::cql_replayed(count);
        tracing::info!(shard = %context.shard, appends = count, "the log was replayed");
    }
    Ok(projection)
}

/// Rows of a record with their timestamp.
type TimedRows = (i64, Vec<RowChange>);

/// Returns the valid appends of a log tail, and the rows in them. Leaves out interrupted appends,
/// and records after the log seal of their epoch.
fn replayed(
    head: &ShardHead,
    tail: &[LogRecord],
) -> Result<(Vec<Vec<Positioned>>, Vec<TimedRows>), StoreError> {
    let (mut appends, mut all_rows) = (Vec::new(), Vec::new());
    let (mut append, mut rows): (Vec<Positioned>, Vec<TimedRows>) = (Vec::new(), Vec::new());
    for log_record in tail {
        if seal_id(log_record.lsn).is_none_or(|lsn| head.seals.is_fenced(log_record.epoch, lsn)) {
            continue;
        }
        let (flags, record) = codec::decode(&log_record.payload)?;
        // If an earlier append has no last record, a crash has interrupted it. It was never
        // acknowledged, so drop its records.
        if flags.first {
            append.clear();
            rows.clear();
        }
        match record {
            Record::Rows(changes) => rows.push((log_record.at, changes)),
            record => append.push(Positioned {
                lsn: log_record.lsn,
                len: log_record.payload.len() as u32,
                record,
            }),
        }
        if flags.last {
            appends.push(std::mem::take(&mut append));
            all_rows.append(&mut rows);
        }
    }
    Ok((appends, all_rows))
}

/// Writes the rows of an append.
pub(super) async fn put_rows(
    context: &ShardContext,
    at: i64,
    changes: Vec<RowChange>,
) -> Result<(), StoreError> {
    // Keep only the last write of each row, because all have the same timestamp.
    let last: std::collections::BTreeMap<_, _> = changes.into_iter().collect();
    context.db.observe_stamp(at);
    let all: Vec<_> = last
        .iter()
        .map(|(key, value)| (key, value.as_deref()))
        .collect();
    let put = |request| {
        let attempt = move || row_table::put(&context.db, request, at);
        retry_until_success(&context.lifetime, "write rows of an append", attempt)
    };
    let requests: Vec<_> = row_table::pack(&all).into_iter().map(put).collect();
    let written = stream::iter(requests).buffer_unordered(MAX_CONCURRENT_PUTS);
    written.try_collect().await
}

/// Time to live of log records in seconds, after which the database removes message texts from its
/// disks; 0 means never.
///
/// The log is also deleted hour by hour, but that alone frees no space: the database merges a
/// deletion with the deleted data only if both were written in the same week. No record expires
/// while its message still waits to be sent: the shortest retention, 45 days, is longer than any
/// message waits.
///
/// Cassandra refuses records that expire after January 2038, unless its storage compatibility mode
/// is off.
pub(super) fn time_to_live(retention: Duration, now: Timestamp) -> i32 {
    const DAY: Duration = Duration::from_secs(86_400);
    /// Additional time in which a cluster may be switched off without losing unsettled messages.
    const MARGIN: Duration = DAY.saturating_mul(14);
    const LAST_EXPIRY: Timestamp = Timestamp::from_seconds(i32::MAX as i64);
    /// Maximum expected uptime of a node. The time to live is calculated when a shard is opened,
    /// and the node may use it until it stops.
    const UPTIME: Duration = DAY.saturating_mul(365);
    let kept = retention + DAY * PERIOD_DAYS as u32 + MARGIN;
    if now + kept + UPTIME > LAST_EXPIRY {
        return 0;
    }
    i32::try_from(kept.as_secs()).unwrap_or(0)
}

#[cfg(test)]
mod tests;
