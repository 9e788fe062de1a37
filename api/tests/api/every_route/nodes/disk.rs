//! A store in memory that outlasts its nodes, and from which a dead node gets no further answer.

use std::future::pending;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use zajil_actors::contacts::rows::is_of_writer;
use zajil_model::id::{BatchId, Epoch, InstanceId, MessageId, Shard, Tick};
use zajil_model::message::Queue;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::{
    Append, AppendCallback, ChangeFeed, ChangePage, Contents, DatedPartition, ExpiryRange,
    FeedItem, FeedQuery, FeedSignals, Health, ListPage, ListRequest, MessageLog, MessageQueries,
    MessageRecord, QueueBacklog, QueuedChunk, Result, Row, RowKey, RowStore, RowWrite, ShardOpened,
    Store, Table, Totals, TotalsFilter, WriteResult,
};
use zajil_storage_engines::MemoryStore;
use zajil_tasks::boxed;

#[derive(Debug, Default)]
pub(crate) struct Disk {
    pub(crate) store: Arc<MemoryStore>,
    /// Counts the reads and writes of rows, and the appends.
    pub(crate) requests: AtomicUsize,
    /// Counts the reads of contacts, and of their indexes, groups and columns.
    pub(crate) contact_reads: AtomicUsize,
    /// Delays the result of each scan of contacts, so that it is outdated when it arrives.
    pub(crate) scan_delay: Mutex<Duration>,
}

/// The disk as one node uses it.
#[derive(derive_more::Debug)]
#[debug("Mount")]
pub(crate) struct Mount {
    disk: Arc<Disk>,
    /// Cancelled when the node has died. Nothing that it does afterwards has an effect.
    pub(crate) death: CancellationToken,
    /// The number of writes that succeed before the node dies.
    writes_left: Mutex<Option<u32>>,
}

impl Disk {
    pub(super) fn mount(self: &Arc<Self>) -> Arc<Mount> {
        Arc::new(Mount {
            disk: self.clone(),
            death: CancellationToken::new(),
            writes_left: Mutex::default(),
        })
    }
}

impl Mount {
    pub(crate) fn die_after(&self, writes: u32) {
        *self.writes_left.lock() = Some(writes);
    }

    fn count_write(&self) {
        self.disk.requests.fetch_add(1, Ordering::Relaxed);
        match &mut *self.writes_left.lock() {
            Some(0) => self.death.cancel(),
            Some(left) => *left -= 1,
            None => {}
        }
    }

    fn count_read(&self, key: &RowKey) {
        let is_contact = key.table == Table::Contacts || is_of_writer(key);
        let contact_reads = &self.disk.contact_reads;
        contact_reads.fetch_add(is_contact.into(), Ordering::Relaxed);
        self.disk.requests.fetch_add(1, Ordering::Relaxed);
    }

    /// Never returns if the node is dead.
    async fn store(&self) -> &MemoryStore {
        if self.death.is_cancelled() {
            pending::<()>().await;
        }
        &self.disk.store
    }
}

#[boxed]
impl RowStore for Mount {
    async fn write(&self, rows: Vec<RowWrite>) -> Result<WriteResult> {
        self.count_write();
        self.store().await.write(rows).await
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>> {
        self.count_read(key);
        self.store().await.row(key).await
    }

    async fn rows(
        &self,
        table: Table,
        partition: &[u8],
        after: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<Row>> {
        self.count_read(&RowKey::new(table, partition, []));
        let store = self.store().await;
        let rows = store.rows(table, partition, after, limit, reverse).await;
        let delay = *self.disk.scan_delay.lock();
        if table == Table::Contacts && !delay.is_zero() {
            sleep(delay).await;
        }
        rows
    }

    async fn have_rows(&self, partitions: Vec<RowKey>) -> Result<Vec<bool>> {
        partitions.iter().for_each(|key| self.count_read(key));
        self.store().await.have_rows(partitions).await
    }
}

#[boxed]
impl MessageLog for Mount {
    fn append(&self, append: Append, done: AppendCallback) {
        self.count_write();
        if !self.death.is_cancelled() {
            self.disk.store.append(append, done);
        }
    }

    async fn open_shard(&self, shard: Shard, epoch: Option<Epoch>) -> Result<ShardOpened> {
        self.store().await.open_shard(shard, epoch).await
    }

    async fn raise_id_ceiling(&self, shard: Shard, epoch: Epoch, ceiling: Tick) -> Result<Tick> {
        let store = self.store().await;
        store.raise_id_ceiling(shard, epoch, ceiling).await
    }

    fn drop_shard(&self, _shard: Shard, _epoch: Epoch) {}

    async fn close_shard(&self, shard: Shard, epoch: Epoch) -> Result<()> {
        self.store().await.close_shard(shard, epoch).await
    }

    async fn queued_chunks(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        max_messages: usize,
        max_bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>)> {
        let store = self.store().await;
        let chunks = store.queued_chunks(instance, queue, after, max_messages, max_bytes);
        chunks.await
    }

    async fn processing_count(&self, instance: InstanceId, queue: Queue) -> Result<u64> {
        self.store().await.processing_count(instance, queue).await
    }

    async fn expiry_ranges(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<(Vec<ExpiryRange>, Option<MessageId>)> {
        let store = self.store().await;
        store.expiry_ranges(instance, queue, after, limit).await
    }

    async fn scheduled(
        &self,
        instance: InstanceId,
        until: Timestamp,
        limit: usize,
    ) -> Result<(Vec<MessageRecord>, Option<Timestamp>)> {
        self.store().await.scheduled(instance, until, limit).await
    }

    async fn backlogs(&self) -> Result<Vec<QueueBacklog>> {
        self.store().await.backlogs().await
    }
}

#[boxed]
impl MessageQueries for Mount {
    async fn message(&self, id: MessageId) -> Result<Option<MessageRecord>> {
        self.store().await.message(id).await
    }

    async fn list(&self, request: ListRequest) -> Result<ListPage> {
        self.store().await.list(request).await
    }

    async fn totals(&self, filter: TotalsFilter) -> Result<Totals> {
        self.store().await.totals(filter).await
    }

    async fn recipients(
        &self,
        instance: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>> {
        let store = self.store().await;
        store.recipients(instance, batch, after, limit).await
    }
}

#[boxed]
impl ChangeFeed for Mount {
    fn feed_signals(&self) -> &FeedSignals {
        self.disk.store.feed_signals()
    }

    async fn feed(&self, query: &FeedQuery) -> Result<ChangePage<FeedItem>> {
        self.store().await.feed(query).await
    }
}

#[boxed]
impl Store for Mount {
    async fn apply_retention(&self, now: Timestamp, retention: Duration) -> Result<u32> {
        self.store().await.apply_retention(now, retention).await
    }

    async fn dated_partitions(&self, table: Table) -> Result<Vec<DatedPartition>> {
        self.store().await.dated_partitions(table).await
    }

    async fn backup(&self, file: &Path) -> Result<()> {
        self.store().await.backup(file).await
    }

    fn contents(&self) -> Option<&dyn Contents> {
        self.disk.store.contents()
    }

    fn health(&self) -> Health {
        Health::Ready
    }

    async fn close(&self) -> Result<()> {
        Ok(())
    }
}
