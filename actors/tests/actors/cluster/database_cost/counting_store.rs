//! A store in memory that delays appends as the CQL store does, and adds its calls to a [`Bill`].

use std::collections::BTreeMap;
use std::mem::take;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{BatchId, Epoch, InstanceId, MessageId, Shard, Tick};
use zajil_model::message::Queue;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::{
    Append, AppendCallback, ChangeFeed, ChangePage, DatedPartition, ExpiryRange, FeedItem,
    FeedQuery, FeedSignals, Health, ListPage, ListRequest, MessageLog, MessageQueries,
    MessageRecord, QueueBacklog, QueuedChunk, Row, RowKey, RowStore, RowWrite, ShardOpened, Store,
    StoreError, Table, Totals, TotalsFilter, WRITE_INTERVAL, WriteResult,
};
use zajil_storage_engines::MemoryStore;
use zajil_tasks::{Tasks, boxed};

use super::bill::{Bill, Cost, KEYS_IN_A_READ, PAGE_ROWS};

/// The value of the CQL store.
const CLAIM_DELAY: Duration = Duration::from_millis(200);

#[derive(Default, derive_more::Debug)]
#[debug("CountingStore")]
pub(super) struct CountingStore {
    inner: MemoryStore,
    waiting: Mutex<BTreeMap<ShardGroup, Vec<Call>>>,
    ceilings: Mutex<BTreeMap<ShardGroup, Tick>>,
    bill: Mutex<Bill>,
}

struct Call {
    append: Append,
    done: AppendCallback,
    is_claim: bool,
}

impl CountingStore {
    pub(super) fn start() -> Arc<Self> {
        let store = Arc::new(Self::default());
        let own = Arc::clone(&store);
        Tasks::new().spawn(async move {
            let mut beats = tokio::time::interval(WRITE_INTERVAL);
            loop {
                beats.tick().await;
                let waiting = take(&mut *own.waiting.lock());
                own.commit("on the beat", waiting.into_values().collect());
            }
        });
        store
    }

    /// Returns the cost since the last call.
    pub(super) fn take_bill(&self) -> Bill {
        take(&mut *self.bill.lock())
    }

    fn queue(&self, append: Append, done: AppendCallback, is_claim: bool) -> ShardGroup {
        let group = ShardGroup::of(append.shard);
        let call = Call {
            append,
            done,
            is_claim,
        };
        self.waiting.lock().entry(group).or_default().push(call);
        group
    }

    fn commit_now(&self, group: ShardGroup) {
        let calls = self.waiting.lock().remove(&group);
        self.commit("at once", Vec::from_iter(calls));
    }

    fn commit(&self, when: &str, groups: Vec<Vec<Call>>) {
        let has_claims = groups.iter().flatten().any(|call| call.is_claim);
        let appends = groups
            .iter()
            .map(|calls| calls.iter().map(|call| &call.append).collect());
        self.bill
            .lock()
            .add_commits(when, &Vec::from_iter(appends), has_claims);
        for call in groups.into_iter().flatten() {
            self.inner.append(call.append, call.done);
        }
    }
}

#[boxed]
impl RowStore for CountingStore {
    async fn write(&self, rows: Vec<RowWrite>) -> Result<WriteResult, StoreError> {
        self.bill.lock().add_write(&rows);
        self.inner.write(rows).await
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>, StoreError> {
        self.bill.lock().add_read(key.table, 1, 1);
        self.inner.row(key).await
    }

    async fn rows(
        &self,
        table: Table,
        partition: &[u8],
        after: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<Row>, StoreError> {
        let rows = self.inner.rows(table, partition, after, limit, reverse);
        let rows = rows.await?;
        let pages = 1 + rows.len() / PAGE_ROWS;
        self.bill.lock().add_read(table, pages, pages);
        Ok(rows)
    }

    async fn values(&self, keys: Vec<&RowKey>) -> Result<Vec<Option<Vec<u8>>>, StoreError> {
        self.bill.lock().add_named_reads(&keys);
        self.inner.values(keys).await
    }

    async fn rows_with_prefixes(
        &self,
        prefixes: Vec<RowKey>,
        limit: usize,
    ) -> Result<Vec<Vec<Row>>, StoreError> {
        for keys in prefixes.chunks(KEYS_IN_A_READ) {
            self.bill.lock().add_read(keys[0].table, 1, keys.len());
        }
        self.inner.rows_with_prefixes(prefixes, limit).await
    }

    async fn rows_behind(
        &self,
        starts: Vec<RowKey>,
        limit: usize,
    ) -> Result<Vec<Vec<Row>>, StoreError> {
        for keys in starts.chunks(KEYS_IN_A_READ) {
            self.bill.lock().add_read(keys[0].table, 1, keys.len());
        }
        self.inner.rows_behind(starts, limit).await
    }
}

#[boxed]
impl MessageLog for CountingStore {
    fn append(&self, append: Append, done: AppendCallback) {
        self.commit_now(self.queue(append, done, false));
    }

    fn append_soon(&self, append: Append, done: AppendCallback) {
        self.queue(append, done, false);
    }

    fn append_claim(&self, append: Append, done: AppendCallback) {
        self.commit_now(self.queue(append, done, true));
    }

    fn append_claim_soon(&self, append: Append, done: AppendCallback) {
        self.queue(append, done, true);
    }

    fn claim_delay(&self) -> Duration {
        CLAIM_DELAY
    }

    async fn raise_id_ceiling(
        &self,
        shard: Shard,
        epoch: Epoch,
        ceiling: Tick,
    ) -> Result<Tick, StoreError> {
        let before = self.ceilings.lock().insert(ShardGroup::of(shard), ceiling);
        if before < Some(ceiling) {
            self.bill.lock().add("id ceiling", Cost::paxos(1));
        }
        self.inner.raise_id_ceiling(shard, epoch, ceiling).await
    }

    fn drop_shard(&self, shard: Shard, epoch: Epoch) {
        self.inner.drop_shard(shard, epoch);
    }

    async fn open_shard(
        &self,
        shard: Shard,
        epoch: Option<Epoch>,
    ) -> Result<ShardOpened, StoreError> {
        self.inner.open_shard(shard, epoch).await
    }

    async fn close_shard(&self, shard: Shard, epoch: Epoch) -> Result<(), StoreError> {
        self.inner.close_shard(shard, epoch).await
    }

    async fn queued_chunks(
        &self,
        id: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        messages: usize,
        bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>), StoreError> {
        self.inner
            .queued_chunks(id, queue, after, messages, bytes)
            .await
    }

    async fn processing_count(&self, id: InstanceId, queue: Queue) -> Result<u64, StoreError> {
        self.inner.processing_count(id, queue).await
    }

    async fn expiry_ranges(
        &self,
        id: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<(Vec<ExpiryRange>, Option<MessageId>), StoreError> {
        self.inner.expiry_ranges(id, queue, after, limit).await
    }

    async fn scheduled(
        &self,
        id: InstanceId,
        until: Timestamp,
        limit: usize,
    ) -> Result<(Vec<MessageRecord>, Option<Timestamp>), StoreError> {
        self.inner.scheduled(id, until, limit).await
    }

    async fn backlogs(&self) -> Result<Vec<QueueBacklog>, StoreError> {
        self.inner.backlogs().await
    }
}

#[boxed]
impl MessageQueries for CountingStore {
    async fn message(&self, id: MessageId) -> Result<Option<MessageRecord>, StoreError> {
        self.inner.message(id).await
    }

    async fn list(&self, request: ListRequest) -> Result<ListPage, StoreError> {
        self.inner.list(request).await
    }

    async fn totals(&self, filter: TotalsFilter) -> Result<Totals, StoreError> {
        self.inner.totals(filter).await
    }

    async fn recipients(
        &self,
        id: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>, StoreError> {
        self.inner.recipients(id, batch, after, limit).await
    }
}

#[boxed]
impl ChangeFeed for CountingStore {
    fn feed_signals(&self) -> &FeedSignals {
        self.inner.feed_signals()
    }

    async fn feed(&self, query: &FeedQuery) -> Result<ChangePage<FeedItem>, StoreError> {
        self.inner.feed(query).await
    }
}

#[boxed]
impl Store for CountingStore {
    fn health(&self) -> Health {
        self.inner.health()
    }

    async fn dated_partitions(&self, table: Table) -> Result<Vec<DatedPartition>, StoreError> {
        self.inner.dated_partitions(table).await
    }

    async fn apply_retention(&self, now: Timestamp, kept: Duration) -> Result<u32, StoreError> {
        self.inner.apply_retention(now, kept).await
    }

    async fn backup(&self, file: &Path) -> Result<(), StoreError> {
        self.inner.backup(file).await
    }

    async fn close(&self) -> Result<(), StoreError> {
        self.inner.close().await
    }
}
