//! In-memory store for tests. It uses the projection of the embedded store, but nothing is durable.
//!
//! All work runs on the caller's thread, including the callbacks of appends, so that a test with a
//! paused clock waits for no other thread.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use rustc_hash::FxHashMap;
use zajil_model::id::{BatchId, Epoch, InstanceId, MessageId, Shard, Tick};
use zajil_model::message::{Chunk, Queue};
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::{
    Append, AppendCallback, ChangeFeed, ChangePage, Contents, DatedPartition, ExpiryRange,
    FeedItem, FeedQuery, FeedSignals, Health, ListPage, ListRequest, MessageLog, MessageQueries,
    MessageRecord, QueueBacklog, QueuedChunk, Result, Row, RowKey, RowStore, RowWrite, ShardOpened,
    Store, StoreError, Table, Totals, TotalsFilter, WriteResult, is_violated,
};
use zajil_tasks::boxed;

use crate::codec::{self, Encoded, Record, encode_single};
use crate::kv::Direction;
use crate::kv::map::MapKv;
use crate::projection::chunk_cache::ChunkSource;
use crate::projection::key::QueueKey;
use crate::projection::{Budgets, Positioned, Projection};
use crate::transfer::ExportSource;

/// Accepted chunks by their position in the log (LSN).
#[derive(Debug, Default)]
struct MemoryChunks(RwLock<BTreeMap<u64, Arc<Chunk>>>);

impl ChunkSource for MemoryChunks {
    fn chunk(&self, lsn: u64, _len: u32) -> Result<Arc<Chunk>> {
        let missing = || StoreError::corrupt("log", format!("no record {lsn}"));
        self.0.read().get(&lsn).cloned().ok_or_else(missing)
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct MemoryShard {
    epoch: Epoch,
    ceiling: Tick,
}

/// State that only one call at a time may change.
#[derive(Debug, Default)]
struct MemoryWriter {
    lsn: u64,
    shards: FxHashMap<Shard, MemoryShard>,
    closed: bool,
}

#[derive(Debug)]
pub struct MemoryStore {
    projection: Arc<Projection<MapKv, MemoryChunks>>,
    writer: Mutex<MemoryWriter>,
    feed_signals: FeedSignals,
    row_reads: AtomicUsize,
}

impl Default for MemoryStore {
    fn default() -> Self {
        Self::new()
    }
}

impl MemoryStore {
    pub fn new() -> Self {
        Self::with_budgets(Budgets::default())
    }

    /// With small budgets, a test causes the flushes and evictions that normally need a large
    /// backlog.
    pub fn with_budgets(budgets: Budgets) -> Self {
        let projection = Projection::open(MapKv::default(), MemoryChunks::default(), budgets);
        let projection = projection.expect("empty maps hold nothing that could be corrupt");
        Self {
            projection: Arc::new(projection),
            writer: Mutex::default(),
            feed_signals: FeedSignals::default(),
            row_reads: AtomicUsize::new(0),
        }
    }

    /// Contents of the store for an export.
    pub fn source(&self) -> ExportSource {
        let shards = &self.writer.lock().shards;
        ExportSource {
            kind: "memory",
            parts: vec![self.projection.clone()],
            rows: self.projection.clone(),
            ceilings: shards
                .iter()
                .map(|(shard, row)| (*shard, row.ceiling))
                .collect(),
        }
    }

    /// Counts the requests for a row or a page of rows so far.
    pub fn row_reads(&self) -> usize {
        self.row_reads.load(Ordering::Relaxed)
    }

    /// Returns every row, ordered by table and partition.
    pub fn all_rows(&self) -> Result<Vec<Row>> {
        let mut rows = Vec::new();
        self.projection.all_rows(&mut |row| {
            rows.push(row);
            Ok(())
        })?;
        Ok(rows)
    }

    fn try_append(&self, append: Append) -> Result<()> {
        let records = codec::encode(append.entries)?;
        let mut writer = self.writer.lock();
        if writer.closed {
            return Err(StoreError::Closed);
        }
        let current = writer
            .shards
            .get(&append.shard)
            .copied()
            .unwrap_or_default()
            .epoch;
        if append.epoch != current {
            let (shard, ours) = (append.shard, append.epoch);
            return Err(StoreError::Fenced {
                shard,
                ours,
                current,
            });
        }
        self.apply(&mut writer, records)
    }

    fn apply(&self, writer: &mut MemoryWriter, records: Vec<Encoded>) -> Result<()> {
        self.apply_one(writer, records)?;
        while let Some(instance) = self.projection.pending_cancels().first() {
            self.apply_one(writer, vec![encode_single(Record::ApplyCancel(*instance))])?;
        }
        if self.projection.unflushed_bytes() >= self.projection.budgets().flush_bytes {
            self.projection.flush()?;
        }
        Ok(())
    }

    fn apply_one(&self, writer: &mut MemoryWriter, records: Vec<Encoded>) -> Result<()> {
        let mut positioned = Vec::with_capacity(records.len());
        for Encoded { record, .. } in records {
            writer.lsn += 1;
            if let Record::Accept(chunk) = &record {
                self.projection
                    .source()
                    .0
                    .write()
                    .insert(writer.lsn, Arc::clone(chunk));
            }
            positioned.push(Positioned {
                lsn: writer.lsn,
                len: 0,
                record,
            });
        }
        self.feed_signals.fire(&self.projection.apply(positioned)?);
        self.projection.advance(writer.lsn);
        Ok(())
    }
}

#[boxed]
impl RowStore for MemoryStore {
    async fn write(&self, rows: Vec<RowWrite>) -> Result<WriteResult> {
        let mut writer = self.writer.lock();
        if writer.closed {
            return Err(StoreError::Closed);
        }
        for write in &rows {
            let current = self.projection.row(&write.key)?.map(|row| row.value);
            if is_violated(&write.condition, current.as_deref()) {
                return Ok(WriteResult::Conflict {
                    key: write.key.clone(),
                    current,
                });
            }
        }
        self.apply(
            &mut writer,
            vec![encode_single(Record::Rows(codec::changes(rows)))],
        )?;
        Ok(WriteResult::Applied)
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>> {
        self.row_reads.fetch_add(1, Ordering::Relaxed);
        self.projection.row(key)
    }

    async fn rows(
        &self,
        table: Table,
        partition: &[u8],
        after: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<Row>> {
        self.row_reads.fetch_add(1, Ordering::Relaxed);
        self.projection
            .rows(table, partition, after, limit, Direction::of(reverse))
    }

    async fn have_rows(&self, partitions: Vec<RowKey>) -> Result<Vec<bool>> {
        self.row_reads.fetch_add(1, Ordering::Relaxed);
        self.projection.have_rows(&partitions)
    }
}

#[boxed]
impl MessageLog for MemoryStore {
    async fn open_shard(&self, shard: Shard, epoch: Option<Epoch>) -> Result<ShardOpened> {
        let mut writer = self.writer.lock();
        let row = writer.shards.entry(shard).or_default();
        let ours = epoch.unwrap_or(row.epoch.next());
        if ours <= row.epoch {
            return Err(StoreError::Fenced {
                shard,
                ours,
                current: row.epoch,
            });
        }
        row.epoch = ours;
        Ok(ShardOpened {
            epoch: row.epoch,
            last: row.ceiling,
            ceiling: row.ceiling,
        })
    }

    async fn close_shard(&self, _shard: Shard, _epoch: Epoch) -> Result<()> {
        Ok(())
    }

    /// Does nothing, because every append has finished before its call returns.
    fn drop_shard(&self, _shard: Shard, _epoch: Epoch) {}

    async fn raise_id_ceiling(&self, shard: Shard, epoch: Epoch, ceiling: Tick) -> Result<Tick> {
        let mut writer = self.writer.lock();
        let row = writer.shards.entry(shard).or_default();
        if row.epoch != epoch {
            return Err(StoreError::Fenced {
                shard,
                ours: epoch,
                current: row.epoch,
            });
        }
        row.ceiling = row.ceiling.max(ceiling);
        Ok(row.ceiling)
    }

    fn append(&self, append: Append, done: AppendCallback) {
        done(self.try_append(append));
    }

    async fn queued_chunks(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        max_messages: usize,
        max_bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>)> {
        self.projection
            .queued(QueueKey { instance, queue }, after, max_messages, max_bytes)
    }

    async fn processing_count(&self, instance: InstanceId, queue: Queue) -> Result<u64> {
        Ok(self.projection.processing(QueueKey { instance, queue }))
    }

    async fn expiry_ranges(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<(Vec<ExpiryRange>, Option<MessageId>)> {
        self.projection
            .expiries(QueueKey { instance, queue }, after, limit)
    }

    async fn scheduled(
        &self,
        instance: InstanceId,
        until: Timestamp,
        limit: usize,
    ) -> Result<(Vec<MessageRecord>, Option<Timestamp>)> {
        self.projection.scheduled(instance, until, limit)
    }

    async fn backlogs(&self) -> Result<Vec<QueueBacklog>> {
        Ok(self.projection.backlogs())
    }
}

#[boxed]
impl MessageQueries for MemoryStore {
    async fn message(&self, id: MessageId) -> Result<Option<MessageRecord>> {
        self.projection.message(id)
    }

    async fn messages(&self, ids: &[MessageId]) -> Result<Vec<Option<MessageRecord>>> {
        self.projection.messages(ids)
    }

    async fn list(&self, request: ListRequest) -> Result<ListPage> {
        self.projection.list(&request)
    }

    async fn totals(&self, filter: TotalsFilter) -> Result<Totals> {
        self.projection.totals(&filter)
    }

    async fn recipients(
        &self,
        instance: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>> {
        self.projection.recipients(instance, batch, after, limit)
    }
}

#[boxed]
impl ChangeFeed for MemoryStore {
    fn feed_signals(&self) -> &FeedSignals {
        &self.feed_signals
    }

    async fn feed(&self, query: &FeedQuery) -> Result<ChangePage<FeedItem>> {
        self.projection.feed(query.key, query.from, query.limit)
    }
}

#[boxed]
impl Store for MemoryStore {
    async fn dated_partitions(&self, table: Table) -> Result<Vec<DatedPartition>> {
        self.projection.dated_partitions(table)
    }

    async fn apply_retention(&self, now: Timestamp, retention: Duration) -> Result<u32> {
        let mut writer = self.writer.lock();
        let below = self.projection.retention_boundary(now - retention);
        let before = self.projection.kept_periods();
        self.apply_one(
            &mut writer,
            vec![encode_single(Record::ApplyRetention(below))],
        )?;
        while self.projection.trim_feed(now)? {
            self.projection.flush()?;
        }
        self.projection.flush()?;
        let floor = self.projection.log_floor();
        self.projection
            .source()
            .0
            .write()
            .retain(|lsn, _| *lsn >= floor);
        Ok(before.saturating_sub(self.projection.kept_periods()))
    }

    fn contents(&self) -> Option<&dyn Contents> {
        Some(&*self.projection)
    }

    async fn backup(&self, _file: &Path) -> Result<()> {
        Err(StoreError::Invalid(
            "a store in memory has no backup".into(),
        ))
    }

    fn health(&self) -> Health {
        if self.writer.lock().closed {
            return Health::Failed("closed".to_owned());
        }
        Health::Ready
    }

    async fn close(&self) -> Result<()> {
        self.writer.lock().closed = true;
        Ok(())
    }
}
