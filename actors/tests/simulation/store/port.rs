//! Implementation of [`Store`] for the simulated store of one process.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::sleep;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{BatchId, Epoch, InstanceId, MessageId, Shard, Tick};
use zajil_model::message::Queue;
use zajil_model::people::address::Address;
use zajil_model::time::{Clock as _, Timestamp};
use zajil_storage::{
    Append, AppendCallback, Condition, DatedPartition, ExpiryRange, Health, ListPage, ListRequest,
    MessageLog, MessageQueries, MessageRecord, OwnLease, QueueBacklog, QueuedChunk, Row, RowKey,
    RowStore, RowWrite, ShardOpened, Store, StoreError, Table, Totals, TotalsFilter, WriteResult,
};
use zajil_storage_engines::cql::LogClock;
use zajil_tasks::boxed;

use super::NodeStore;
use super::owned_log::{self, OwnedLog, replay};
use crate::database::{Position, log_of};
use crate::wire::Lateness;

#[boxed]
impl RowStore for NodeStore {
    async fn write(&self, rows: Vec<RowWrite>) -> Result<WriteResult, StoreError> {
        let node = self.0.node;
        // Only the owner of an idempotency key writes these rows. An earlier write that arrives
        // late must not replace a later one, so writes have timestamps.
        let is_owners = |row: &RowWrite| {
            row.key.table == Table::Idempotency
                && !row.key.sort.is_empty()
                && row.condition == Condition::None
        };
        if rows.iter().all(is_owners) {
            let stamp = self.0.stamped.fetch_add(1, Ordering::Relaxed);
            let write = self.ask("write rows", Lateness::Seldom, move |database| {
                database.write_stamped(stamp, &rows);
            });
            return write.await.map(|()| WriteResult::Applied);
        }
        self.ask("write rows", Lateness::Seldom, move |database| {
            database.write(node, &rows)
        })
        .await
    }

    async fn row(&self, key: &RowKey) -> Result<Option<Row>, StoreError> {
        let key = key.clone();
        self.ask("read a row", Lateness::Seldom, move |database| {
            database.row(&key)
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
    ) -> Result<Vec<Row>, StoreError> {
        self.0.database.count_search(table);
        let (partition, after) = (partition.to_vec(), after.map(<[u8]>::to_vec));
        self.ask("read rows", Lateness::Seldom, move |database| {
            database.rows(table, &partition, after.as_deref(), limit, reverse)
        })
        .await
    }

    async fn rows_behind(
        &self,
        starts: Vec<RowKey>,
        limit: usize,
    ) -> Result<Vec<Vec<Row>>, StoreError> {
        self.ask("read rows", Lateness::Seldom, move |database| {
            let read = |key: &RowKey| {
                database.rows(key.table, &key.partition, Some(&key.sort), limit, false)
            };
            starts.iter().map(read).collect()
        })
        .await
    }

    async fn rows_with_prefixes(
        &self,
        prefixes: Vec<RowKey>,
        limit: usize,
    ) -> Result<Vec<Vec<Row>>, StoreError> {
        let Some(first) = prefixes.first() else {
            return Ok(Vec::new());
        };
        self.0.database.count_search(first.table);
        self.ask("read rows", Lateness::Seldom, move |database| {
            let read = |key: &RowKey| {
                let after = (!key.sort.is_empty()).then_some(&key.sort[..]);
                let mut rows = database.rows(key.table, &key.partition, after, limit, false);
                rows.retain(|row| row.key.sort.starts_with(&key.sort));
                rows
            };
            prefixes.iter().map(read).collect()
        })
        .await
    }
}

#[boxed]
impl MessageLog for NodeStore {
    async fn open_shard(
        &self,
        shard: Shard,
        _epoch: Option<Epoch>,
    ) -> Result<ShardOpened, StoreError> {
        Err(StoreError::NotOpen(shard))
    }

    async fn open_group(
        &self,
        shards: ShardGroup,
        epoch: Epoch,
        lease: OwnLease,
    ) -> Result<Vec<ShardOpened>, StoreError> {
        let shard = shards.first();
        if let Ok(owned) = self.owned(shard) {
            if epoch <= owned.epoch {
                return Err(StoreError::NotOpen(shard));
            }
            owned.lose();
        }
        let taken = self.ask("acquire a shard", Lateness::Seldom, move |database| {
            database.acquire(shard, epoch)
        });
        let (ids, log_upto) = taken.await??;
        let log = self.ask("read a log", Lateness::Seldom, move |database| {
            database.read(shard)
        });
        let log = log.await?;
        let seen: Vec<Position> = log.iter().map(|(position, _)| *position).collect();
        let clock = LogClock::new(shard, log_upto, log_upto, Arc::clone(&self.0.seen_tick));
        let ceiling = clock.next_ceiling(self.0.clock.now());
        let sealed = self.ask("seal a log", Lateness::Seldom, move |database| {
            database.seal(shard, epoch, (&seen, ceiling))
        });
        sealed.await??;
        clock.raise(ceiling);
        // Write the rows of all appends again. The former owner may have crashed before it wrote
        // them.
        for ((_, stamp), group) in &log {
            self.put_rows_once(*stamp, &owned_log::rows(group)).await?;
        }
        let replayed = replay(shard, epoch, &log, self.0.budgets).await?;
        let owned = Arc::new(OwnedLog::new(epoch, lease, clock, replayed));
        self.0.shards.lock().insert(shard, owned);
        let opened = ShardOpened {
            epoch,
            last: ids,
            ceiling: ids,
        };
        Ok(vec![opened; shards.shards().count()])
    }

    async fn close_shard(&self, shard: Shard, epoch: Epoch) -> Result<(), StoreError> {
        let owned = self.0.shards.lock().get(&shard).cloned();
        let Some(owned) = owned.filter(|owned| owned.epoch == epoch) else {
            return Ok(());
        };
        while owned.is_alive() && owned.is_writing() {
            sleep(Duration::from_millis(5)).await;
        }
        self.forget(shard, &owned);
        let released = self.release(shard, &owned).await;
        owned.lose();
        released
    }

    fn drop_shard(&self, shard: Shard, epoch: Epoch) {
        let mut shards = self.0.shards.lock();
        if let Some(owned) = shards.get(&shard).filter(|owned| owned.epoch == epoch) {
            owned.lose();
            shards.remove(&shard);
        }
    }

    async fn raise_id_ceiling(
        &self,
        shard: Shard,
        epoch: Epoch,
        ceiling: Tick,
    ) -> Result<Tick, StoreError> {
        let raised = self.ask("raise a ceiling", Lateness::Seldom, move |database| {
            database.raise(log_of(shard), epoch, ceiling)
        });
        raised.await?
    }

    fn append(&self, append: Append, done: AppendCallback) {
        self.enqueue(append, false, done);
    }

    fn append_claim(&self, append: Append, done: AppendCallback) {
        self.enqueue(append, true, done);
    }

    async fn queued_chunks(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        max_messages: usize,
        max_bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>), StoreError> {
        self.cold().await?;
        let projection = Arc::clone(&self.owned(instance.shard())?.projection);
        let read = projection.queued_chunks(instance, queue, after, max_messages, max_bytes);
        let read = read.await?;
        self.cold().await?;
        Ok(read)
    }

    async fn scheduled(
        &self,
        instance: InstanceId,
        until: Timestamp,
        limit: usize,
    ) -> Result<(Vec<MessageRecord>, Option<Timestamp>), StoreError> {
        let projection = Arc::clone(&self.owned(instance.shard())?.projection);
        let read = projection.scheduled(instance, until, limit).await?;
        self.cold().await?;
        Ok(read)
    }

    async fn processing_count(
        &self,
        instance: InstanceId,
        queue: Queue,
    ) -> Result<u64, StoreError> {
        let projection = Arc::clone(&self.owned(instance.shard())?.projection);
        projection.processing_count(instance, queue).await
    }

    async fn expiry_ranges(
        &self,
        instance: InstanceId,
        queue: Queue,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<(Vec<ExpiryRange>, Option<MessageId>), StoreError> {
        let projection = Arc::clone(&self.owned(instance.shard())?.projection);
        let read = projection
            .expiry_ranges(instance, queue, after, limit)
            .await?;
        self.cold().await?;
        Ok(read)
    }

    async fn backlogs(&self) -> Result<Vec<QueueBacklog>, StoreError> {
        let shards = self.0.shards.lock();
        let work = shards.values().filter_map(|owned| owned.work());
        Ok(work.flatten().collect())
    }
}

#[boxed]
impl MessageQueries for NodeStore {
    async fn message(&self, id: MessageId) -> Result<Option<MessageRecord>, StoreError> {
        self.projection(id.issuing_shard()).await?.message(id).await
    }

    async fn list(&self, request: ListRequest) -> Result<ListPage, StoreError> {
        let most = request.limit + request.skip as usize;
        let mut more = false;
        let mut messages = Vec::new();
        for (projection, instances) in self.by_shard(&request.filter.instances).await? {
            let mut part = request.clone();
            part.filter.instances = instances;
            (part.skip, part.limit) = (0, most);
            let part = projection.list(part).await?;
            more |= part.next.is_some();
            messages.extend(part.messages);
        }
        messages.sort_by_key(|record| std::cmp::Reverse(record.id()));
        messages.drain(..messages.len().min(request.skip as usize));
        more |= messages.len() > request.limit;
        messages.truncate(request.limit);
        let next = messages.last().map(MessageRecord::id).filter(|_| more);
        Ok(ListPage { messages, next })
    }

    async fn totals(&self, filter: TotalsFilter) -> Result<Totals, StoreError> {
        let mut all = Totals::default();
        for (projection, instances) in self.by_shard(&filter.instances).await? {
            let mut part = filter.clone();
            part.instances = instances;
            all.add(projection.totals(part).await?);
        }
        Ok(all)
    }

    async fn recipients(
        &self,
        instance: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>, StoreError> {
        let projection = self.projection(instance.shard()).await?;
        projection.recipients(instance, batch, after, limit).await
    }
}

#[boxed]
impl Store for NodeStore {
    async fn dated_partitions(&self, _table: Table) -> Result<Vec<DatedPartition>, StoreError> {
        Ok(Vec::new())
    }

    async fn apply_retention(
        &self,
        _now: Timestamp,
        _retention: Duration,
    ) -> Result<u32, StoreError> {
        Ok(0)
    }

    async fn backup(&self, _file: &Path) -> Result<(), StoreError> {
        Err(StoreError::Invalid(
            "a simulated store has no backup".into(),
        ))
    }

    async fn clock(&self) -> Result<Option<Timestamp>, StoreError> {
        let wire = self.0.wire.clone();
        let time = self.ask("read the clock", Lateness::Never, move |database| {
            crate::clock::wall(wire.now() + Duration::from_secs(*database.clock_ahead.lock()))
        });
        time.await.map(Some)
    }

    fn health(&self) -> Health {
        Health::Ready
    }

    async fn close(&self) -> Result<(), StoreError> {
        Ok(())
    }
}
