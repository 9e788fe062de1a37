//! Implementation of [`Store`] that injects the faults of [`FaultyStore`].

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use zajil_model::id::{BatchId, Epoch, InstanceId, MessageId, Shard, Tick};
use zajil_model::message::Queue;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::{
    Append, AppendCallback, Blob, ChangeFeed, ChangePage, DatedPartition, Entry, ExpiryRange,
    FeedItem, FeedQuery, FeedSignals, Health, ListPage, ListRequest, MessageLog, MessageQueries,
    MessageRecord, QueueBacklog, QueuedChunk, Row, RowKey, RowStore, RowWrite, ScanPage,
    ShardOpened, Store, StoreError, Table, Totals, TotalsFilter, WriteResult,
};
use zajil_tasks::boxed;

use super::{FaultyStore, ListFault};

/// How long an accept is blocked: much longer than any other accept takes.
const ACCEPT_BLOCK_TIME: Duration = Duration::from_millis(500);

fn unreachable_error(operation: &'static str) -> StoreError {
    StoreError::Io {
        operation: operation.into(),
        reason: "the database is unreachable".to_owned(),
    }
}

impl FaultyStore {
    fn check_rows(&self) -> Result<(), StoreError> {
        if self.are_rows_down.load(Ordering::Relaxed) {
            return Err(unreachable_error("reach the rows"));
        }
        Ok(())
    }
}

#[boxed]
impl RowStore for FaultyStore {
    fn writes_partitions_at_once(&self) -> bool {
        !*self.is_database.lock()
    }

    async fn finish_open_writes(&self) -> Result<bool, StoreError> {
        Ok(!self.has_open_writes.load(Ordering::Relaxed))
    }

    fn disk_pressure(&self) -> zajil_storage::DiskPressure {
        *self.disk_pressure.lock()
    }

    async fn write(&self, mut rows: Vec<RowWrite>) -> Result<WriteResult, StoreError> {
        self.check_rows()?;
        let time = self.write_start_ms.load(Ordering::Relaxed);
        if time > 0 {
            tokio::time::sleep(Duration::from_millis(time)).await;
        }
        if let Some(left) = &mut *self.writes_left.lock() {
            *left = left.checked_sub(1).ok_or(StoreError::Overloaded)?;
        }
        if let Some(is_discarded) = *self.discarded_rows.lock() {
            rows.retain(|row| !is_discarded(&row.key));
        }
        let reserves = rows.iter().any(|row| row.key.table == Table::DayCaps);
        if reserves && self.delays_reservation.swap(false, Ordering::Relaxed) {
            self.reservation_resumes.notified().await;
        }
        let leases = rows.iter().any(|row| row.key.table == Table::Leases);
        if leases && self.lease_writes_fail.load(Ordering::Relaxed) {
            return Err(unreachable_error("write a lease"));
        }
        let is_part = |row: &RowWrite| {
            let is_empty = row.value.as_ref().is_none_or(Vec::is_empty);
            row.key.table == Table::MediaParts && !is_empty
        };
        let has_part = rows.iter().any(is_part);
        let has_content = |row: &RowWrite| row.key.table == Table::MediaContents;
        if has_part || rows.iter().any(has_content) {
            self.delay_file(has_part).await;
        }
        self.note_deleted(&rows);
        self.row_writes.fetch_add(1, Ordering::Relaxed);
        let written = self.row_store().write(rows).await;
        let time = self.write_ms.load(Ordering::Relaxed);
        if time > 0 {
            tokio::time::sleep(Duration::from_millis(time)).await;
        }
        written
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>, StoreError> {
        self.check_rows()?;
        let is_of = |id: &AtomicU64| key.partition == id.load(Ordering::Relaxed).to_be_bytes();
        let is_checkpoint = key.table == Table::Checkpoints && key.sort.is_empty();
        let kills = is_checkpoint && is_of(&self.crashing_instance);
        assert!(!kills, "a bug in the start of this actor");
        if key.table == Table::BatchOwners {
            let time = self.batch_read_ms.load(Ordering::Relaxed);
            tokio::time::sleep(Duration::from_millis(time)).await;
        }
        let is_unreadable = match key.table {
            Table::Checkpoints => self.checkpoints_unreadable.load(Ordering::Relaxed),
            Table::Meta => self.unreadable_partition.lock().as_deref() == Some(&key.partition[..]),
            Table::InstanceOwners => is_of(&self.unreadable_instance),
            Table::UniqueNames if key.partition.starts_with(b"contact\0") => {
                self.are_contacts_down.load(Ordering::Relaxed)
            }
            _ => false,
        };
        if is_unreadable {
            return Err(unreachable_error("read a row"));
        }
        self.read_cost.fetch_add(1, Ordering::Relaxed);
        let time = self.row_read_ms.load(Ordering::Relaxed);
        if time > 0 {
            tokio::time::sleep(Duration::from_millis(time)).await;
        }
        self.row_store().row(key).await
    }

    /// A database reads this many keys at a time: 48 in each of eight requests.
    async fn values(&self, keys: Vec<&RowKey>) -> Result<Vec<Option<Vec<u8>>>, StoreError> {
        let read = |key| async move { Ok(self.row(key).await?.map(|row| row.value)) };
        zajil_tasks::try_join_some_at_a_time(keys.into_iter().map(read), 8 * 48).await
    }

    async fn rows(
        &self,
        table: Table,
        partition: &[u8],
        after: Option<&[u8]>,
        limit: usize,
        reverse: bool,
    ) -> Result<Vec<Row>, StoreError> {
        self.check_rows()?;
        if self.unreadable_partition.lock().as_deref() == Some(partition) {
            return Err(unreachable_error("read rows"));
        }
        if self.reads_too_many_deleted(table, partition, after) {
            return Err(unreachable_error("read past so many deleted rows"));
        }
        let rows = self
            .row_store()
            .rows(table, partition, after, limit, reverse);
        let rows = rows.await;
        let cost = 1 + rows.as_ref().map_or(0, Vec::len);
        self.read_cost.fetch_add(cost, Ordering::Relaxed);
        if table == Table::Endpoints {
            let time = self.webhook_read_ms.load(Ordering::Relaxed);
            tokio::time::sleep(Duration::from_millis(time)).await;
        }
        rows
    }

    async fn rows_behind(
        &self,
        starts: Vec<RowKey>,
        limit: usize,
    ) -> Result<Vec<Vec<Row>>, StoreError> {
        self.check_rows()?;
        let time = self.row_read_ms.load(Ordering::Relaxed);
        if time > 0 {
            tokio::time::sleep(Duration::from_millis(time)).await;
        }
        self.row_store().rows_behind(starts, limit).await
    }

    async fn delete_partition(&self, table: Table, partition: &[u8]) -> Result<(), StoreError> {
        let is_other = |key: &RowKey| (key.table, &*key.partition) != (table, partition);
        self.deleted.lock().retain(is_other);
        self.inner.delete_partition(table, partition).await
    }
}

#[boxed]
impl MessageLog for FaultyStore {
    fn append(&self, mut append: Append, done: AppendCallback) {
        let accepts = |entry: &Entry| matches!(entry, Entry::Accept(_));
        if self.discards_accepts.load(Ordering::Relaxed) {
            append.entries.retain(|entry| !accepts(entry));
        }
        if append.entries.iter().any(accepts)
            && self.blocks_next_accept.swap(false, Ordering::Relaxed)
        {
            std::thread::sleep(ACCEPT_BLOCK_TIME);
        }
        if let Some(left) = &mut *self.appends_left.lock() {
            let Some(fewer) = left.checked_sub(1) else {
                return done(Err(StoreError::Overloaded));
            };
            *left = fewer;
        }
        if let Some(is_discarded) = *self.discarded_rows.lock() {
            for entry in &mut append.entries {
                if let Entry::Rows(rows) = entry {
                    rows.retain(|row| !is_discarded(&row.key));
                }
            }
        }
        self.note_contents(&append);
        if *self.unresponsive_shard.lock() == Some(append.shard) {
            self.unanswered.lock().0.push((append, done));
            return;
        }
        if let Some(waiting) = &mut *self.waiting.lock() {
            waiting.0.push((append, done));
            return;
        }
        let slow = self
            .slow_shard
            .lock()
            .filter(|(shard, _)| *shard == append.shard);
        if let Some((_, time)) = slow {
            let late = move |result| {
                tokio::spawn(async move {
                    tokio::time::sleep(time).await;
                    done(result);
                });
            };
            return self.inner.append(append, Box::new(late));
        }
        if self.refuses(&append) {
            self.refused.fetch_add(1, Ordering::Relaxed);
            done(Err(StoreError::Overloaded));
        } else {
            self.inner.append(append, done);
        }
    }

    fn append_claim(&self, append: Append, done: AppendCallback) {
        self.claims.fetch_add(1, Ordering::Relaxed);
        let one_less = |n: usize| n.checked_sub(1);
        let order = Ordering::Relaxed;
        let doubted = self.claims_to_fail.try_update(order, order, one_less);
        let time = Duration::from_millis(self.claim_ms.load(order));
        let late: AppendCallback = Box::new(move |result| {
            let result = match doubted {
                Ok(_) => Err(StoreError::Closed),
                Err(_) => result,
            };
            if time.is_zero() {
                return done(result);
            }
            tokio::task::spawn(async move {
                tokio::time::sleep(time).await;
                done(result);
            });
        });
        self.append(append, late);
    }

    fn append_claim_soon(&self, append: Append, done: AppendCallback) {
        self.gathered_claims.fetch_add(1, Ordering::Relaxed);
        self.append_claim(append, done);
    }

    fn silent_since(&self, _: InstanceId) -> Option<Timestamp> {
        *self.silent_since.lock()
    }

    fn claim_delay(&self) -> Duration {
        Duration::from_millis(self.claim_ms.load(Ordering::Relaxed))
    }

    async fn queued_chunks(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        max_messages: usize,
        max_bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>), StoreError> {
        if self.queues_corrupt.load(Ordering::Relaxed) {
            return Err(StoreError::Corrupt {
                what: "log".into(),
                detail: "no chunk there".to_owned(),
            });
        }
        self.reads.fetch_add(1, Ordering::Relaxed);
        tokio::time::sleep(Duration::from_millis(
            self.read_start_ms.load(Ordering::Relaxed),
        ))
        .await;
        let read = self
            .inner
            .queued_chunks(instance, queue, after, max_messages, max_bytes)
            .await;
        if let Ok((chunks, _)) = &read {
            let count = chunks.iter().map(|read| read.states.len()).sum();
            self.messages_read.fetch_add(count, Ordering::Relaxed);
        }
        self.delay_result(read).await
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
        let read = self.inner.scheduled(instance, until, limit).await;
        self.delay_result(read).await
    }

    async fn open_shard(&self, s: Shard, e: Option<Epoch>) -> Result<ShardOpened, StoreError> {
        self.wait_for_response(s).await;
        self.inner.open_shard(s, e).await
    }

    async fn close_shard(&self, shard: Shard, epoch: Epoch) -> Result<(), StoreError> {
        self.wait_for_response(shard).await;
        self.inner.close_shard(shard, epoch).await
    }

    fn drop_shard(&self, shard: Shard, epoch: Epoch) {
        self.inner.drop_shard(shard, epoch);
    }

    async fn raise_id_ceiling(
        &self,
        s: Shard,
        e: Epoch,
        ceiling: Tick,
    ) -> Result<Tick, StoreError> {
        self.wait_for_response(s).await;
        self.inner.raise_id_ceiling(s, e, ceiling).await
    }

    async fn backlogs(&self) -> Result<Vec<QueueBacklog>, StoreError> {
        tokio::time::sleep(Duration::from_millis(
            self.backlog_read_ms.load(Ordering::Relaxed),
        ))
        .await;
        self.inner.backlogs().await
    }
}

#[boxed]
impl MessageQueries for FaultyStore {
    async fn message(&self, id: MessageId) -> Result<Option<MessageRecord>, StoreError> {
        self.lookups.fetch_add(1, Ordering::Relaxed);
        self.inner.message(id).await
    }

    async fn list(&self, request: ListRequest) -> Result<ListPage, StoreError> {
        let fault = *self.list_fault.lock();
        match fault {
            Some(ListFault::Delay(time)) => tokio::time::sleep(time).await,
            Some(ListFault::Fail) => return Err(unreachable_error("list messages")),
            None => {}
        }
        self.inner.list(request).await
    }

    async fn totals(&self, filter: TotalsFilter) -> Result<Totals, StoreError> {
        self.inner.totals(filter).await
    }

    async fn recipients(
        &self,
        instance: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>, StoreError> {
        tokio::time::sleep(Duration::from_millis(
            self.read_start_ms.load(Ordering::Relaxed),
        ))
        .await;
        self.inner.recipients(instance, batch, after, limit).await
    }
}

#[boxed]
impl ChangeFeed for FaultyStore {
    fn feed_signals(&self) -> &FeedSignals {
        self.inner.feed_signals()
    }

    async fn feed(&self, query: &FeedQuery) -> Result<ChangePage<FeedItem>, StoreError> {
        self.inner.feed(query).await
    }
}

#[boxed]
impl Store for FaultyStore {
    async fn dated_partitions(&self, table: Table) -> Result<Vec<DatedPartition>, StoreError> {
        self.inner.dated_partitions(table).await
    }

    async fn apply_retention(
        &self,
        now: Timestamp,
        retention: Duration,
    ) -> Result<u32, StoreError> {
        self.inner.apply_retention(now, retention).await
    }

    async fn scan_rows(&self, from: Option<Blob>) -> Result<ScanPage, StoreError> {
        self.inner.scan_rows(from).await
    }

    async fn backup(&self, file: &Path) -> Result<(), StoreError> {
        self.inner.backup(file).await
    }

    fn health(&self) -> Health {
        self.inner.health()
    }

    async fn close(&self) -> Result<(), StoreError> {
        self.inner.close().await
    }
}
