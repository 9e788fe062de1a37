//! Store that reads messages, lists, totals and changes from the nodes that own them.
//!
//! The owner of a shard has its newest state in memory. If no owner responds in time, the stored
//! state is read, which may be slightly older. Appends and queues are only used for shards of this
//! node.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use zajil_model::address::Address;
use zajil_model::id::{AccountId, BatchId, Epoch, InstanceId, MessageId, Shard, Tick};
use zajil_model::message::Queue;
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::{
    Append, AppendCallback, ChangePage, Cursor, ExpiryRange, Health, ListPage, ListRequest,
    MessageRecord, QueueBacklog, QueuedChunk, Row, RowKey, RowWrite, ShardOpened, Store,
    StoreError, StoredFormat, Table, Totals, TotalsFilter, WriteResult,
};

use super::{Routed, ShardRouter};
use feed::ReadChanges;
use message::ReadMessage;
use recipients::ReadRecipients;

pub(crate) mod feed;
pub(crate) mod lists;
pub(crate) mod message;
pub(crate) mod recipients;
pub(crate) mod totals;

#[derive(Debug)]
pub struct RoutedStore {
    inner: Arc<dyn Store>,
    shard_router: ShardRouter,
    clock: Arc<dyn Clock>,
}

impl RoutedStore {
    pub const fn new(
        inner: Arc<dyn Store>,
        shard_router: ShardRouter,
        clock: Arc<dyn Clock>,
    ) -> Self {
        Self {
            inner,
            shard_router,
            clock,
        }
    }
}

#[async_trait]
impl Store for RoutedStore {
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

    fn drop_shard(&self, shard: Shard, epoch: Epoch) {
        self.inner.drop_shard(shard, epoch);
    }

    fn check_shard(&self, shard: Shard, epoch: Epoch) -> Result<(), StoreError> {
        self.inner.check_shard(shard, epoch)
    }

    async fn raise_id_ceiling(
        &self,
        shard: Shard,
        epoch: Epoch,
        ceiling: Tick,
    ) -> Result<Tick, StoreError> {
        self.inner.raise_id_ceiling(shard, epoch, ceiling).await
    }

    fn append(&self, append: Append, done: AppendCallback) {
        self.inner.append(append, done);
    }

    fn append_soon(&self, append: Append, done: AppendCallback) {
        self.inner.append_soon(append, done);
    }

    fn append_claim(&self, append: Append, done: AppendCallback) {
        self.inner.append_claim(append, done);
    }

    fn claim_delay(&self) -> Duration {
        self.inner.claim_delay()
    }

    async fn write(&self, rows: Vec<RowWrite>) -> Result<WriteResult, StoreError> {
        self.inner.write(rows).await
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>, StoreError> {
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
        let inner = &self.inner;
        inner.rows(table, partition, after, limit, reverse).await
    }

    async fn delete_partition(&self, table: Table, partition: &[u8]) -> Result<(), StoreError> {
        self.inner.delete_partition(table, partition).await
    }

    async fn message(&self, id: MessageId) -> Result<Option<MessageRecord>, StoreError> {
        match self
            .shard_router
            .call(id.issuing_shard(), ReadMessage(id))
            .await
        {
            Ok(Routed::Remote(answer)) => answer,
            Ok(Routed::Local(_)) | Err(_) => self.inner.message(id).await,
        }
    }

    async fn messages(&self, ids: &[MessageId]) -> Result<Vec<Option<MessageRecord>>, StoreError> {
        self.messages_of_all(ids).await
    }

    async fn queued_chunks(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        max_messages: usize,
        max_bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>), StoreError> {
        let inner = &self.inner;
        inner
            .queued_chunks(instance, queue, after, max_messages, max_bytes)
            .await
    }

    async fn processing_count(
        &self,
        instance: InstanceId,
        queue: Queue,
    ) -> Result<u64, StoreError> {
        self.inner.processing_count(instance, queue).await
    }

    async fn expiry_ranges(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<(Vec<ExpiryRange>, Option<MessageId>), StoreError> {
        self.inner
            .expiry_ranges(instance, queue, after, limit)
            .await
    }

    async fn scheduled(
        &self,
        instance: InstanceId,
        until: Timestamp,
        limit: usize,
    ) -> Result<(Vec<MessageRecord>, Option<Timestamp>), StoreError> {
        self.inner.scheduled(instance, until, limit).await
    }

    async fn backlogs(&self) -> Result<Vec<QueueBacklog>, StoreError> {
        self.inner.backlogs().await
    }

    async fn list(&self, request: ListRequest) -> Result<ListPage, StoreError> {
        self.list_of_all(request).await
    }

    async fn totals(&self, filter: TotalsFilter) -> Result<Totals, StoreError> {
        self.totals_of_all(filter).await
    }

    async fn changes(
        &self,
        account: AccountId,
        from: Option<Cursor>,
        limit: usize,
    ) -> Result<ChangePage, StoreError> {
        let request = ReadChanges {
            account,
            from,
            limit,
        };
        self.feed(&request).await
    }

    async fn recipients(
        &self,
        instance: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>, StoreError> {
        let request = ReadRecipients {
            instance,
            batch,
            after,
            limit,
        };
        match self.shard_router.call(instance.shard(), request).await {
            Ok(Routed::Remote(answer)) => answer,
            Ok(Routed::Local(_)) | Err(_) => {
                let inner = &self.inner;
                inner.recipients(instance, batch, after, limit).await
            }
        }
    }

    async fn apply_retention(
        &self,
        now: Timestamp,
        retention: Duration,
    ) -> Result<u32, StoreError> {
        self.inner.apply_retention(now, retention).await
    }

    fn allow_format(&self, format: StoredFormat) {
        self.inner.allow_format(format);
    }

    fn stalled(&self) -> Vec<String> {
        self.inner.stalled()
    }

    async fn backup(&self, file: &Path) -> Result<(), StoreError> {
        self.inner.backup(file).await
    }

    async fn clock(&self) -> Result<Option<Timestamp>, StoreError> {
        self.inner.clock().await
    }

    fn health(&self) -> Health {
        self.inner.health()
    }

    async fn close(&self) -> Result<(), StoreError> {
        self.inner.close().await
    }
}
