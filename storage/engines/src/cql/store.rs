//! Implements [`Store`] for the CQL store.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc;
use zajil_model::cluster::shard_group::{GROUP_SHARDS, ShardGroup};
use zajil_model::id::{AccountId, BatchId, Epoch, InstanceId, MessageId, Shard, Tick};
use zajil_model::message::Queue;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::earlier::Singles;
use zajil_storage::{
    Append, AppendCallback, Blob, ChangeFeed, ChangePage, DatedPartition, ExpiryRange, FeedItem,
    FeedQuery, FeedSignals, Health, ListPage, ListRequest, MessageLog, MessageQueries,
    MessageRecord, OwnLease, QueueBacklog, QueuedChunk, Result, Row, RowKey, RowStore, RowWrite,
    ScanPage, ShardOpened, Store, StoreError, Table, Totals, TotalsFilter, WriteResult,
};
use zajil_tasks::{SpawnBoxed as _, boxed};

use super::db::CqlDatabase;
use super::shard::ShardProjection;
use super::shared_requests::Urgency;
use super::writer::{AppendCall, AppendReply, WaitingBytes, WriterMsg};
use super::{CqlStore, intents, read_view, row_table};
use crate::projection::key::QueueKey;

/// Additional time that a claim needs under high load, compared with an append. A claim may wait for
/// the commit before it and for the next beat, and is followed by a read of the lease.
const CLAIM_DELAY: Duration = Duration::from_millis(200);

/// Time after which the database counts as unavailable if every request fails.
const GONE_AFTER: Duration = Duration::from_secs(5);

impl CqlStore {
    /// Runs a future on the threads of the store.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T>> + Send + 'static,
    ) -> Result<T> {
        let done = self.handle.spawn_boxed(work).await;
        done.unwrap_or(Err(StoreError::Closed))
    }

    /// Runs a request to the database on the threads of the store, unless the store is closed.
    async fn request<T: Send + 'static, F>(
        &self,
        work: impl FnOnce(Arc<CqlDatabase>) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T>> + Send + 'static,
    {
        self.shared.check()?;
        self.run(work(Arc::clone(&self.shared.db))).await
    }

    pub(super) async fn read<T: Send + 'static>(
        &self,
        shard: Shard,
        query: impl FnOnce(&ShardProjection) -> Result<T> + Clone + Send + 'static,
    ) -> Result<T> {
        let shared = Arc::clone(&self.shared);
        self.run(async move { shared.read(shard, query).await })
            .await
    }

    /// Returns a message if this node serves its shard and has the message in memory.
    fn cached_message(&self, id: MessageId) -> Option<MessageRecord> {
        let open = self.shared.loaded(id.issuing_shard())?;
        open.projection.cached_message(id)
    }

    fn queue(&self, append: Append, reply: AppendReply, urgency: Urgency) {
        let (shard, begun) = (append.shard, self.shared.db.clock.mono());
        let (serving, records) = match self.shared.prepare_append(append) {
            Ok(prepared) => prepared,
            Err(error) => return reply.answer(Err(error)),
        };
        let call = AppendCall {
            shard,
            size: WaitingBytes::new(&records, Arc::clone(&self.shared.waiting)),
            records,
            reply,
            urgency,
            begun,
        };
        let (job, error) = match serving.writer.try_send(WriterMsg::AppendCall(call)) {
            Ok(()) => return,
            Err(mpsc::error::TrySendError::Full(job)) => (job, StoreError::Overloaded),
            Err(mpsc::error::TrySendError::Closed(job)) => {
                let reason = serving.open.context.lifetime.ensure_open().err();
                (job, reason.unwrap_or(StoreError::NotOpen(shard)))
            }
        };
        if let WriterMsg::AppendCall(call) = job {
            call.reply.answer(Err(error));
        }
    }

    async fn read_owned<T: Send + 'static>(
        &self,
        shard: Shard,
        query: impl FnOnce(&ShardProjection) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let shared = Arc::clone(&self.shared);
        self.run(async move { shared.read_owned(shard, query).await })
            .await
    }
}

#[boxed]
impl RowStore for CqlStore {
    async fn write(&self, rows: Vec<RowWrite>) -> Result<WriteResult> {
        self.shared.check()?;
        if rows.is_empty() {
            return Ok(WriteResult::Applied);
        }
        let shared = Arc::clone(&self.shared);
        self.run(async move {
            shared.list_dated(&rows).await?;
            intents::write(&shared.db, rows).await
        })
        .await
    }

    fn writes_partitions_at_once(&self) -> bool {
        false
    }

    async fn finish_open_writes(&self) -> Result<bool> {
        self.request(|db| async move { intents::finish_all(&db).await })
            .await
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>> {
        let key = key.clone();
        self.request(|db| async move {
            let value = row_table::row(&db, &key).await?;
            Ok(value.map(|value| Row { key, value }))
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
        let (partition, after) = (partition.to_vec(), after.map(<[u8]>::to_vec));
        self.request(|db| async move {
            row_table::rows(&db, table, &partition, after.as_deref(), limit, reverse).await
        })
        .await
    }

    async fn rows_with_prefixes(
        &self,
        prefixes: Vec<RowKey>,
        limit: usize,
    ) -> Result<Vec<Vec<Row>>> {
        let wanted = row_table::Wanted::WithPrefix;
        self.request(
            |db| async move { row_table::rows_of_many(&db, &prefixes, wanted, limit).await },
        )
        .await
    }

    async fn rows_behind(&self, starts: Vec<RowKey>, limit: usize) -> Result<Vec<Vec<Row>>> {
        let wanted = row_table::Wanted::Behind;
        self.request(|db| async move { row_table::rows_of_many(&db, &starts, wanted, limit).await })
            .await
    }

    async fn values(&self, keys: Vec<&RowKey>) -> Result<Vec<Option<Vec<u8>>>> {
        self.shared.check()?;
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        let db = Arc::clone(&self.shared.db);
        let keys = Vec::from_iter(keys.into_iter().cloned());
        self.run(async move { row_table::values(&db, &keys).await })
            .await
    }

    async fn delete_partition(&self, table: Table, partition: &[u8]) -> Result<()> {
        let partition = partition.to_vec();
        self.request(|db| async move { row_table::delete_partition(&db, table, &partition).await })
            .await
    }
}

#[boxed]
impl MessageLog for CqlStore {
    async fn open_shard(&self, shard: Shard, epoch: Option<Epoch>) -> Result<ShardOpened> {
        self.run(Arc::clone(&self.shared).open_group(ShardGroup::of(shard), epoch, None))
            .await
    }

    async fn open_group(
        &self,
        group: ShardGroup,
        epoch: Epoch,
        lease: OwnLease,
    ) -> Result<Vec<ShardOpened>> {
        let opening = Arc::clone(&self.shared).open_group(group, Some(epoch), Some(lease));
        Ok(vec![self.run(opening).await?; GROUP_SHARDS.into()])
    }

    async fn close_shard(&self, shard: Shard, epoch: Epoch) -> Result<()> {
        self.run(Arc::clone(&self.shared).close_group(shard, epoch))
            .await
    }

    fn drop_shard(&self, shard: Shard, epoch: Epoch) {
        self.shared.drop_group(shard, epoch);
    }

    fn check_shard(&self, shard: Shard, epoch: Epoch) -> Result<()> {
        let served = self.shared.served_in_epoch(shard, epoch)?;
        if served.writer.is_closed() {
            return Err(StoreError::NotOpen(shard));
        }
        Ok(())
    }

    async fn raise_id_ceiling(&self, shard: Shard, epoch: Epoch, ceiling: Tick) -> Result<Tick> {
        let open = self.shared.served_in_epoch(shard, epoch)?.open;
        self.run(async move { open.raise_ids(ceiling).await }).await
    }

    fn append(&self, append: Append, done: AppendCallback) {
        self.queue(append, AppendReply::Append(done), Urgency::Now);
    }

    fn append_soon(&self, append: Append, done: AppendCallback) {
        self.queue(append, AppendReply::Append(done), Urgency::Soon);
    }

    fn append_claim(&self, append: Append, done: AppendCallback) {
        self.queue(append, AppendReply::Claim(done), Urgency::Now);
    }

    fn append_claim_soon(&self, append: Append, done: AppendCallback) {
        self.queue(append, AppendReply::Claim(done), Urgency::Soon);
    }

    fn claim_delay(&self) -> Duration {
        CLAIM_DELAY
    }

    fn silent_since(&self, instance: InstanceId) -> Option<Timestamp> {
        self.shared.loaded(instance.shard())?.silent_since(instance)
    }

    async fn deferred_value(&self, shard: Shard, keys: Vec<RowKey>) -> Result<Option<Vec<u8>>> {
        self.shared.check()?;
        if let Some(open) = self.shared.live_group(shard) {
            return Ok(open.deferred.first_of(&keys));
        }
        let shared = Arc::clone(&self.shared);
        let view = self.run(async move { read_view::read_view(&shared, shard).await });
        Ok(view.await?.deferred.first_of(&keys))
    }

    async fn write_deferred(&self, shard: Shard) -> Result<()> {
        let open = self.shared.serving(shard)?.open;
        if open.deferred.is_empty() {
            return Ok(());
        }
        open.flush().await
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
        self.read_owned(instance.shard(), move |projection| {
            projection.queued(queue, after, max_messages, max_bytes)
        })
        .await
    }

    async fn processing_count(&self, instance: InstanceId, queue: Queue) -> Result<u64> {
        let queue = QueueKey { instance, queue };
        self.read_owned(instance.shard(), move |projection| {
            Ok(projection.processing(queue))
        })
        .await
    }

    async fn expiry_ranges(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<(Vec<ExpiryRange>, Option<MessageId>)> {
        let queue = QueueKey { instance, queue };
        self.read_owned(instance.shard(), move |projection| {
            projection.expiries(queue, after, limit)
        })
        .await
    }

    async fn scheduled(
        &self,
        instance: InstanceId,
        until: Timestamp,
        limit: usize,
    ) -> Result<(Vec<MessageRecord>, Option<Timestamp>)> {
        self.read_owned(instance.shard(), move |projection| {
            projection.scheduled(instance, until, limit)
        })
        .await
    }

    async fn backlogs(&self) -> Result<Vec<QueueBacklog>> {
        self.shared.check()?;
        // A shard that is not loaded has no unsettled messages.
        let groups = self.shared.groups().into_iter();
        let shards = groups.flat_map(|served| served.open.loaded_shards());
        let mut work = Vec::from_iter(shards.flat_map(|open| open.projection.backlogs()));
        work.sort_unstable_by_key(|work| (work.instance, work.queue));
        Ok(work)
    }
}

#[boxed]
impl MessageQueries for CqlStore {
    async fn message(&self, id: MessageId) -> Result<Option<MessageRecord>> {
        if let Some(message) = self.cached_message(id) {
            return Ok(Some(message));
        }
        self.read(id.issuing_shard(), move |projection| projection.message(id))
            .await
    }

    async fn messages(&self, ids: &[MessageId]) -> Result<Vec<Option<MessageRecord>>> {
        let mut messages = Vec::with_capacity(ids.len());
        let mut shards: BTreeMap<Shard, Vec<(usize, MessageId)>> = BTreeMap::new();
        for (index, id) in ids.iter().enumerate() {
            let message = self.cached_message(*id);
            if message.is_none() {
                let of_shard = shards.entry(id.issuing_shard()).or_default();
                of_shard.push((index, *id));
            }
            messages.push(message);
        }
        let mut reads = Vec::with_capacity(shards.len());
        for (shard, ids) in shards {
            reads.push((shard, move |projection: &ShardProjection| {
                let (indexes, ids): (Vec<_>, Vec<_>) = ids.into_iter().unzip();
                Ok(indexes.into_iter().zip(projection.messages(&ids)?))
            }));
        }
        for (index, message) in self.read_each(reads).await?.into_iter().flatten() {
            messages[index] = message;
        }
        Ok(messages)
    }

    async fn list(&self, request: ListRequest) -> Result<ListPage> {
        let [instance] = request.filter.instances[..] else {
            return ListPage::by_ids(self, request).await;
        };
        let request = self.narrowed(request).await?;
        self.read(instance.shard(), move |projection| {
            projection.list(&request)
        })
        .await
    }

    async fn list_ids(&self, request: ListRequest) -> Result<Vec<MessageId>> {
        self.merge_ids(self.narrowed(request).await?).await
    }

    async fn totals(&self, filter: TotalsFilter) -> Result<Totals> {
        self.merge_totals(filter).await
    }

    async fn recipients(
        &self,
        instance: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>> {
        self.read(instance.shard(), move |projection| {
            projection.recipients(instance, batch, after, limit)
        })
        .await
    }
}

#[boxed]
impl ChangeFeed for CqlStore {
    fn feed_signals(&self) -> &FeedSignals {
        &self.shared.open_context.feed_signals
    }

    async fn feed(&self, query: &FeedQuery) -> Result<ChangePage<FeedItem>> {
        let (shared, query) = (Arc::clone(&self.shared), query.clone());
        self.run(async move { shared.feed(&query).await }).await
    }

    async fn advance_logs(&self, shards: Option<&[Shard]>, record: u64) -> Result<()> {
        let (shared, shards) = (Arc::clone(&self.shared), shards.map(<[Shard]>::to_vec));
        self.run(async move { shared.advance_logs(shards.as_deref(), record).await })
            .await
    }

    fn shards_with_feed(&self, account: AccountId) -> Vec<Shard> {
        self.shared.shards_with_feed(account)
    }
}

#[boxed]
impl Store for CqlStore {
    async fn dated_partitions(&self, table: Table) -> Result<Vec<DatedPartition>> {
        self.listed_partitions(table).await
    }

    async fn find_earlier_partitions(&self) -> Result<()> {
        self.list_earlier_partitions().await
    }

    async fn apply_retention(&self, now: Timestamp, retention: Duration) -> Result<u32> {
        self.run(Arc::clone(&self.shared).retire(now, retention))
            .await
    }

    async fn forget_recipient(
        &self,
        account: AccountId,
        recipient: Address,
        until: Timestamp,
    ) -> Result<()> {
        self.shared.check()?;
        let shared = Arc::clone(&self.shared);
        self.run(async move { shared.forget_person(account, &recipient, until).await })
            .await
    }

    async fn raise_format(&self) -> Result<()> {
        self.request(|db| async move { super::schema::raise_format(&db).await })
            .await
    }

    fn singles(&self) -> Option<&dyn Singles> {
        Some(self)
    }

    async fn scan_rows(&self, from: Option<Blob>) -> Result<ScanPage> {
        self.request(|db| async move { row_table::scan_page(&db, from).await })
            .await
    }

    async fn backup(&self, _file: &Path) -> Result<()> {
        Err(StoreError::Invalid(
            "use the tools of the database to back up a CQL store".into(),
        ))
    }

    async fn clock(&self) -> Result<Option<Timestamp>> {
        self.request(|db| async move {
            let millis = db.read_first::<(i64,)>(&db.statements.time, ()).await;
            let millis = millis.map_err(|failed| failed.of("read the clock of the database"))?;
            Ok(millis.map(|(millis,)| Timestamp::from_millis(millis)))
        })
        .await
    }

    fn stalled(&self) -> Vec<String> {
        self.shared.stalled()
    }

    fn health(&self) -> Health {
        if self.shared.check().is_err() {
            return Health::Failed("closed".to_owned());
        }
        match self.shared.db.failing_for() {
            Some(silent) if silent >= GONE_AFTER => Health::ReadOnly(format!(
                "the database has not responded for {} s",
                silent.as_secs()
            )),
            _ => Health::Ready,
        }
    }

    async fn close(&self) -> Result<()> {
        self.run(Arc::clone(&self.shared).close()).await
    }
}
