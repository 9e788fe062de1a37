//! Implements [`Store`] for the embedded store.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use zajil_model::id::{BatchId, Epoch, InstanceId, MessageId, Shard, Tick};
use zajil_model::message::Queue;
use zajil_model::people::address::Address;
use zajil_model::people::scrub_times::SCRUB_INTERVAL;
use zajil_model::time::Timestamp;
use zajil_storage::{
    Append, AppendCallback, ChangeFeed, ChangePage, Condition, Contents, DatedPartition,
    DiskPressure, ExpiryRange, FeedItem, FeedQuery, FeedSignals, Health, ListPage, ListRequest,
    MessageLog, MessageQueries, MessageRecord, QueueBacklog, QueuedChunk, Result, Row, RowKey,
    RowStore, RowWrite, ShardOpened, Store, StoreError, Table, Totals, TotalsFilter, WriteResult,
    metrics,
};
use zajil_tasks::boxed;

use super::call::{ReplyTo, StoreCall};
use super::disk_space::SpaceLevel;
use super::fjall_kv::FjallKv;
use super::log::{LogState, Lsn, PushError};
use super::shared::LogChunkSource;
use super::{EmbeddedStore, last_backup, open, projector};
use crate::codec::{self, Encoded, Record, encode_single};
use crate::kv::Direction;
use crate::projection::Projection;
use crate::projection::key::QueueKey;

/// How long a read on the caller's thread may wait for the lock on the projection. Most appends
/// hold the lock for microseconds.
const MAX_LOCK_WAIT: Duration = Duration::from_micros(100);

/// Sending leaves half of the last segment: 32 MiB, for at least 8,000 small writes.
const LAST_SHARE: u64 = 2;

impl EmbeddedStore {
    /// Passes a call to the committer. If the committer refuses it, replies to the caller with an
    /// error.
    pub(super) fn submit(&self, call: StoreCall) {
        let (call, error) = match self.committer.push(call) {
            Ok(()) => return,
            Err(PushError::Overloaded(call)) => (call, StoreError::Overloaded),
            Err(PushError::Closed(call)) => (call, StoreError::Closed),
        };
        metrics::failed(call.operation(), &error);
        call.answer(Err(error));
    }

    pub(super) fn call(&self, records: Vec<Encoded>, reply_to: ReplyTo) -> StoreCall {
        StoreCall::new(records, reply_to, self.shared.clock.mono())
    }

    /// Starts a write. The result arrives when the write is durable and applied.
    fn begin_write(&self, rows: Vec<RowWrite>) -> oneshot::Receiver<Result<WriteResult>> {
        let conditions = rows.iter().filter(|row| row.condition != Condition::None);
        let conditions = conditions
            .map(|row| (row.key.clone(), row.condition.clone()))
            .collect();
        let record = encode_single(Record::Rows(codec::changes(rows)));
        let (reply, answer) = oneshot::channel();
        let write = ReplyTo::Write {
            conditions,
            written: WriteResult::Applied,
            reply,
        };
        self.submit(self.call(vec![record], write));
        answer
    }

    /// Writes a record of the store itself and waits until it is applied.
    async fn write_internal(&self, record: Record) -> Result<()> {
        let (reply, answer) = oneshot::channel();
        let own = ReplyTo::Own(Some(reply));
        self.submit(self.call(vec![encode_single(record)], own));
        answer.await.map_err(|_| StoreError::Closed)?
    }

    /// Returns the projection for a short read on the caller's thread, or `None` if the projection
    /// is locked. In that case, the caller has to read on a blocking thread, because a flush can
    /// hold the lock for milliseconds, and all tasks of this thread would wait.
    fn free_projection(&self) -> Result<Option<&Projection<FjallKv, LogChunkSource>>> {
        self.shared.check()?;
        let projection = &*self.shared.projection;
        let is_free = projection.is_free_within(MAX_LOCK_WAIT);
        Ok(is_free.then_some(projection))
    }

    /// Queries the projection on a blocking thread, because it may read from the disk.
    async fn run_blocking<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Projection<FjallKv, LogChunkSource>) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        self.shared.check()?;
        let shared = Arc::clone(&self.shared);
        let answer = zajil_tasks::spawn_blocking(move || query(&shared.projection)).await;
        let answer = answer.unwrap_or(Err(StoreError::Closed));
        answer.inspect_err(count_failure)
    }
}

/// Counts a failed read in the metrics.
fn count_failure(error: &StoreError) {
    metrics::failed(metrics::READ, error);
}

#[boxed]
impl RowStore for EmbeddedStore {
    async fn write(&self, rows: Vec<RowWrite>) -> Result<WriteResult> {
        self.shared.check()?;
        self.disk_pressure().admit(&rows)?;
        if self.may_skip_log(&rows) {
            return self.write_unlogged(rows).await;
        }
        self.begin_write(rows)
            .await
            .map_err(|_| StoreError::Closed)?
    }

    fn disk_pressure(&self) -> DiskPressure {
        match self.log.bytes_left() {
            _ if self.shared.space_monitor.is_next_flush_too_large() => DiskPressure::Exhausted,
            Some(left) if left < self.log.segment_bytes() / LAST_SHARE => DiskPressure::Exhausted,
            Some(_) => DiskPressure::Reserve,
            None if self.shared.space_monitor.level() > SpaceLevel::Normal => DiskPressure::Low,
            None => DiskPressure::None,
        }
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>> {
        self.shared.check()?;
        // This needs no blocking thread: a single row is in memory or, most of the time, in fjall's
        // cache.
        self.shared.projection.row(key)
    }

    async fn values(&self, keys: Vec<&RowKey>) -> Result<Vec<Option<Vec<u8>>>> {
        /// So few rows need no blocking thread, see `row`.
        const FEW: usize = 32;
        self.shared.check()?;
        let value = |row: Option<Row>| row.map(|row| row.value);
        if keys.len() <= FEW {
            let read = |key| self.shared.projection.row(key).map(value);
            return keys.into_iter().map(read).collect();
        }
        let keys = Vec::from_iter(keys.into_iter().cloned());
        self.run_blocking(move |projection| {
            let read = |key| projection.row(key).map(value);
            keys.iter().map(read).collect()
        })
        .await
    }

    async fn have_rows(&self, partitions: Vec<RowKey>) -> Result<Vec<bool>> {
        self.run_blocking(move |projection| projection.have_rows(&partitions))
            .await
    }

    async fn rows_behind(&self, starts: Vec<RowKey>, limit: usize) -> Result<Vec<Vec<Row>>> {
        self.run_blocking(move |projection| {
            let read = |key: &RowKey| {
                let start = Some(&key.sort[..]);
                projection.rows(key.table, &key.partition, start, limit, Direction::Up)
            };
            starts.iter().map(read).collect()
        })
        .await
    }

    async fn rows(
        &self,
        table: Table,
        partition: &[u8],
        after: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<Row>> {
        let direction = Direction::of(reverse);
        // A single row needs no blocking thread, see `row`. Many callers poll for new data by
        // reading one row.
        if limit == 1
            && let Some(projection) = self.free_projection()?
        {
            let rows = projection.rows(table, partition, after, limit, direction);
            return rows.inspect_err(count_failure);
        }
        let (partition, after) = (partition.to_vec(), after.map(<[u8]>::to_vec));
        self.run_blocking(move |p| p.rows(table, &partition, after.as_deref(), limit, direction))
            .await
    }
}

#[boxed]
impl MessageLog for EmbeddedStore {
    async fn open_shard(&self, shard: Shard, epoch: Option<Epoch>) -> Result<ShardOpened> {
        self.shared.check()?;
        if epoch.is_some() {
            return Err(StoreError::Invalid(
                "an embedded store sets its own epoch".into(),
            ));
        }
        let ceilings = self.ceilings.lock();
        let last = ceilings
            .raised
            .get(&shard)
            .copied()
            .unwrap_or(ceilings.before);
        Ok(ShardOpened {
            epoch: self.epoch,
            last,
            ceiling: last,
        })
    }

    async fn close_shard(&self, _shard: Shard, _epoch: Epoch) -> Result<()> {
        Ok(())
    }

    /// Does nothing: the lock on the data directory excludes other owners.
    fn drop_shard(&self, _shard: Shard, _epoch: Epoch) {}

    async fn raise_id_ceiling(&self, shard: Shard, epoch: Epoch, ceiling: Tick) -> Result<Tick> {
        self.check_epoch(shard, epoch)?;
        // No scrub ends a segment while the node is stopped. New messages would keep the old ones
        // in it.
        let last = self.ceilings.lock().written;
        if last.0 > 0 && ceiling.time().since(last.time()) > SCRUB_INTERVAL {
            self.shared.log()?.end_segment();
        }
        let written = {
            let mut ceilings = self.ceilings.lock();
            ceilings.written = ceilings.written.max(ceiling);
            // All shards share one row.
            let is_durable = ceilings.raised.values().any(|raised| *raised >= ceiling);
            // Push under the lock, so that a lower ceiling never overwrites a higher one.
            (!is_durable).then(|| self.begin_write(vec![open::ceiling_row(ceilings.written)]))
        };
        if let Some(written) = written {
            written.await.map_err(|_| StoreError::Closed)??;
        }
        let mut ceilings = self.ceilings.lock();
        let before = ceilings.before;
        let raised = ceilings.raised.entry(shard).or_insert(before);
        *raised = (*raised).max(ceiling);
        Ok(*raised)
    }

    fn append(&self, append: Append, done: AppendCallback) {
        self.begin_append(append, done, ReplyTo::Append);
    }

    fn append_soon(&self, append: Append, done: AppendCallback) {
        self.begin_append(append, done, ReplyTo::AppendSoon);
    }

    fn has_one_log(&self) -> bool {
        true
    }

    fn append_claim_soon(&self, append: Append, done: AppendCallback) {
        self.append_soon(append, done);
    }

    async fn queued_chunks(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        max_messages: usize,
        max_bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>)> {
        let queue = QueueKey { instance, queue };
        // Every actor that starts asks for its queues, and most of them are empty.
        if self
            .free_projection()?
            .is_some_and(|projection| projection.is_settled(queue))
        {
            return Ok((Vec::new(), None));
        }
        self.run_blocking(move |projection| {
            projection.queued(queue, after, max_messages, max_bytes)
        })
        .await
    }

    async fn processing_count(&self, instance: InstanceId, queue: Queue) -> Result<u64> {
        self.shared.check()?;
        Ok(self
            .shared
            .projection
            .processing(QueueKey { instance, queue }))
    }

    async fn expiry_ranges(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<(Vec<ExpiryRange>, Option<MessageId>)> {
        let queue = QueueKey { instance, queue };
        self.run_blocking(move |projection| projection.expiries(queue, after, limit))
            .await
    }

    async fn scheduled(
        &self,
        instance: InstanceId,
        until: Timestamp,
        limit: usize,
    ) -> Result<(Vec<MessageRecord>, Option<Timestamp>)> {
        self.run_blocking(move |projection| projection.scheduled(instance, until, limit))
            .await
    }

    async fn backlogs(&self) -> Result<Vec<QueueBacklog>> {
        self.shared.check()?;
        Ok(self.shared.projection.backlogs())
    }
}

#[boxed]
impl MessageQueries for EmbeddedStore {
    async fn message(&self, id: MessageId) -> Result<Option<MessageRecord>> {
        // Most callers want a message that changed lately. Such a message is in memory, and
        // switching to a blocking thread and back costs several times as much as the read.
        if let Some(projection) = self.free_projection()?
            && let Some(message) = projection.cached_message(id)
        {
            return Ok(Some(message));
        }
        self.run_blocking(move |projection| projection.message(id))
            .await
    }

    async fn messages(&self, ids: &[MessageId]) -> Result<Vec<Option<MessageRecord>>> {
        let projection = self.free_projection()?;
        let cached = |id: &MessageId| projection?.cached_message(*id);
        let mut messages: Vec<_> = ids.iter().map(cached).collect();
        let others = ids.iter().copied().enumerate();
        let (indexes, others): (Vec<_>, Vec<_>) = others
            .filter(|(index, _)| messages[*index].is_none())
            .unzip();
        if others.is_empty() {
            return Ok(messages);
        }
        let read = self.run_blocking(move |projection| projection.messages(&others));
        for (index, message) in indexes.into_iter().zip(read.await?) {
            messages[index] = message;
        }
        Ok(messages)
    }

    async fn list(&self, request: ListRequest) -> Result<ListPage> {
        self.run_blocking(move |projection| projection.list(&request))
            .await
    }

    async fn totals(&self, filter: TotalsFilter) -> Result<Totals> {
        self.run_blocking(move |projection| projection.totals(&filter))
            .await
    }

    async fn recipients(
        &self,
        instance: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>> {
        self.run_blocking(move |projection| projection.recipients(instance, batch, after, limit))
            .await
    }
}

#[boxed]
impl ChangeFeed for EmbeddedStore {
    fn feed_signals(&self) -> &FeedSignals {
        &self.shared.feed_signals
    }

    async fn feed(&self, query: &FeedQuery) -> Result<ChangePage<FeedItem>> {
        let (key, from, limit) = (query.key, query.from, query.limit);
        // Webhooks and clients read the feed all the time. As long as they keep up, this needs no
        // blocking thread: new changes are in memory.
        if let Some(projection) = self.free_projection()?
            && let Some(page) = projection
                .newest_feed(key, from, limit)
                .inspect_err(count_failure)?
        {
            return Ok(page);
        }
        self.run_blocking(move |projection| projection.feed(key, from, limit))
            .await
    }
}

#[boxed]
impl Store for EmbeddedStore {
    async fn dated_partitions(&self, table: Table) -> Result<Vec<DatedPartition>> {
        self.run_blocking(move |projection| projection.dated_partitions(table))
            .await
    }

    async fn apply_retention(&self, now: Timestamp, retention: Duration) -> Result<u32> {
        let below = self.shared.projection.retention_boundary(now - retention);
        let before = self.shared.projection.kept_periods();
        self.write_internal(Record::ApplyRetention(below)).await?;
        let dropped = before.saturating_sub(self.shared.projection.kept_periods());
        let (shared, files_lock) = (Arc::clone(&self.shared), Arc::clone(&self.files_lock));
        let flushed = zajil_tasks::spawn_blocking(move || {
            let _no_backup = files_lock.lock();
            // If there is no disk space for a flush, stop. The next call deletes the remaining
            // changes.
            while shared.projection.trim_feed(now)? && projector::flush_if_room(&shared)? {}
            projector::flush_if_room(&shared)?;
            let floor = Lsn(shared.projection.log_floor());
            let log = shared.log()?;
            log.retire(floor)
                .map_err(|error| StoreError::from(&error))?;
            // A quiet node may need years to fill the segment that contains the deleted messages.
            if dropped > 0 && log.segments() == 1 {
                log.end_segment();
            }
            Ok(())
        });
        flushed.await.unwrap_or(Err(StoreError::Closed))?;
        Ok(dropped)
    }

    async fn raise_format(&self) -> Result<()> {
        self.run_blocking(|projection| projection.raise_format())
            .await
    }

    async fn scrub(&self) -> Result<()> {
        let (shared, files_lock) = (Arc::clone(&self.shared), Arc::clone(&self.files_lock));
        let dir = self.dir.clone();
        let scrubbed = zajil_tasks::spawn_blocking(move || {
            let (_no_backup, kv) = (files_lock.lock(), shared.projection.kv());
            if !projector::flush_if_room(&shared)?
                || !shared.space_monitor.has_room_for(kv.scrub_bytes())
            {
                return Err(StoreError::Full);
            }
            kv.scrub(&dir.join(open::PROJECTION))?;
            shared.log()?.end_segment();
            Ok(())
        });
        scrubbed.await.unwrap_or(Err(StoreError::Closed))
    }

    fn contents(&self) -> Option<&dyn Contents> {
        Some(&*self.shared.projection)
    }

    async fn backup(&self, file: &Path) -> Result<()> {
        self.shared.check()?;
        let (shared, files_lock) = (Arc::clone(&self.shared), Arc::clone(&self.files_lock));
        let (dir, file) = (self.dir.clone(), file.to_owned());
        let copied = zajil_tasks::spawn_blocking(move || {
            let _nothing_is_retired = files_lock.lock();
            super::backup::write(&shared, &file)?;
            last_backup::record(&dir, shared.clock.now());
            Ok(())
        });
        copied.await.unwrap_or(Err(StoreError::Closed))
    }

    fn health(&self) -> Health {
        if let Some(reason) = self.shared.failure() {
            return Health::Failed(reason.to_owned());
        }
        if self.shared.check().is_err() {
            return Health::Failed("closed".to_owned());
        }
        match self.log.state() {
            LogState::Failed => Health::Failed("the log failed".to_owned()),
            _ if self.disk_pressure() == DiskPressure::None => Health::Ready,
            _ => Health::ReadOnly(self.shared.space_monitor.reason(self.log.bytes_wanted())),
        }
    }

    async fn close(&self) -> Result<()> {
        // This blocks the thread until the last group and the last flush are written. That is
        // harmless, because no other work is left.
        self.stop();
        let flushed = projector::flush_if_room(&self.shared);
        self.shared.close();
        match self.shared.failure() {
            Some(reason) => Err(StoreError::io("close the store gracefully", reason)),
            None => flushed.map(drop),
        }
    }
}
