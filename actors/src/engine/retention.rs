//! The retention sweep: deletes every kind of rows that has a lifetime.
//!
//! The sweep asks the store which periods exist, instead of counting back from today. So it finds
//! old data however long the node was stopped. If a step fails, the other steps still run.

use std::fmt::Display;
use std::time::Duration;

use tracing::Instrument as _;
use zajil_model::clock_watch::is_ahead;
use zajil_model::erasure::SCRUB_INTERVAL;
use zajil_model::id::{AccountId, EndpointId, Shard};
use zajil_model::time::Timestamp;
use zajil_storage::idempotency::RESPONSE_TTL;
use zajil_storage::{DatedPartition, FEED_RETENTION, StoreError, Table};

use super::Engine;
use crate::directory::DirectoryError;
use crate::rows::TypedTable;
use crate::{channel, daily_limit, devices, identity, inbound};

/// The owner of this shard deletes the rows of tables that all accounts share.
const SHARED_TABLES: Shard = Shard::of(0);

/// Tables with dated partitions, and how long one is kept after its day.
const DATED: [(Table, Duration); 6] = [
    (Table::Deliveries, FEED_RETENTION),
    (Table::Events, FEED_RETENTION),
    (Table::MediaParts, Duration::ZERO),
    (
        Table::ChannelIds,
        Duration::from_secs(channel::ids::RETENTION_DAYS as u64 * 86_400),
    ),
    (Table::IdempotencyDays, RESPONSE_TTL),
    (Table::Idempotency, RESPONSE_TTL),
];

/// All places of the marketing cap are read in every fourth sweep: 1.2 GB for 50 million.
const PLACES_INTERVAL: Duration = Duration::from_secs(23 * 3_600);

/// When work last succeeded that is too costly for every sweep, by its owner and its name.
const LAST_RUNS: TypedTable<u64, String, Timestamp> =
    TypedTable::plain(Table::Checkpoints, "time of the last sweep").prefixed("swept");

struct Sweep<'a> {
    engine: &'a Engine,
    now: Timestamp,
    retention: Duration,
    failure: Option<StoreError>,
}

impl Engine {
    /// Finishes erasures, deletes the rows of this node's shards whose lifetime has ended, and
    /// scrubs the store. Also spreads the contacts of accounts that have grown large.
    ///
    /// # Errors
    /// The last failure, after everything else is done. The next call deletes the rest.
    pub async fn run_retention_sweep(
        &self,
        now: Timestamp,
        retention: Duration,
    ) -> Result<(), DirectoryError> {
        let mut sweep = Sweep {
            engine: self,
            now,
            retention,
            failure: None,
        };
        self.daily_limits().forget_unused(now);
        // Erasures come first, so that the scrub at the end also removes what they delete.
        let erasures = Box::pin(self.people().finish_erasures());
        sweep.note("complete erasures", erasures.await);
        for account in self.directory().accounts().await? {
            sweep.note(
                "delete ids of files",
                self.delete_file_ids(account.id).await,
            );
            if sweep.owns(account.id.shard()) {
                let span = tracing::warn_span!("sweep", account = %account.id);
                Box::pin(sweep.account(account.id)).instrument(span).await;
            }
        }
        for (table, kept) in DATED {
            let swept = sweep.dated(table, kept).await;
            sweep.note("list the days of a table", swept);
        }
        if sweep.owns(SHARED_TABLES) {
            sweep.shared().await;
        }
        sweep.failure.map_or(Ok(()), |error| Err(error.into()))
    }

    async fn delete_file_ids(&self, account: AccountId) -> Result<(), DirectoryError> {
        for instance in self.directory().instance_ids(account).await? {
            if self.0.node.ownership.owns(instance.shard()) {
                self.media().delete_expired_ids(instance).await?;
            }
        }
        Ok(())
    }
}

impl Sweep<'_> {
    async fn account(&mut self, id: AccountId) {
        let (engine, now, oldest) = (self.engine, self.now, self.now - self.retention);
        let replies = inbound::delete_old_messages(engine.rows(), id, oldest.day());
        self.note("delete inbound messages", replies.await);
        let lists = engine.batches().delete_lists_before(id, oldest);
        self.note("delete rows of lists", lists.await);
        let drafts = engine.drafts().delete_expired(id, now);
        self.note("delete drafts", drafts.await);
        let responses = engine.webhooks().delete_old_responses(id, now);
        self.note("delete responses of receivers", responses.await);
        let places = engine.marketing_caps().delete_expired(id, now);
        self.every(PLACES_INTERVAL, id.get(), "delete places", places)
            .await;
        let lines = engine.audit_log().delete_expired(id, now);
        self.note("delete audit entries", lines.await);
        // Imports check this themselves. Contacts that are created one by one grow slowly enough.
        let contacts = engine.directory().spread_contacts(id);
        self.note("spread contacts", contacts.await);
    }

    async fn dated(&mut self, table: Table, kept: Duration) -> Result<(), StoreError> {
        for partition in self.engine.0.node.store.dated_partitions(table).await? {
            if partition.day < (self.now - kept).day() && self.owns(Shard::of(partition.owner)) {
                let deleted = self.delete_day(partition).await;
                self.note("delete the rows of a day", deleted);
            }
        }
        Ok(())
    }

    async fn delete_day(&self, partition: DatedPartition) -> Result<(), StoreError> {
        let (
            engine,
            DatedPartition {
                table,
                key,
                day,
                owner,
            },
        ) = (self.engine, partition);
        match (table, AccountId::new(owner), EndpointId::new(owner)) {
            (Table::MediaParts, Some(account), _) => engine.media().sweep_list(account, day).await,
            (Table::Deliveries, _, Some(id)) => engine.webhooks().delete_log(id, day).await,
            (Table::IdempotencyDays | Table::Idempotency, ..) => {
                engine.idempotency().sweep_list(table, key, self.now).await
            }
            _ => engine.rows().delete_partition(table, &key).await,
        }
    }

    async fn shared(&mut self) {
        let (engine, now) = (self.engine, self.now);
        let (rows, oldest) = (engine.rows(), (now - self.retention).day());
        for deleted in [
            channel::ids::delete_expired(rows, now.day()).await,
            channel::errors::delete_before(rows, oldest).await,
            daily_limit::stored::delete_expired(rows, now).await,
            identity::passing::delete_expired(rows, now, self.retention).await,
            devices::delete_expired(rows, now).await,
            inbound::delete_old_indexes(rows, now, oldest).await,
        ] {
            self.note("delete the rows of a period", deleted);
        }
        let store = &engine.0.node.store;
        self.every(SCRUB_INTERVAL, 0, "scrub", store.scrub()).await;
        self.note("find earlier rows", store.find_earlier_partitions().await);
    }

    async fn every<E: Display>(
        &mut self,
        interval: Duration,
        owner: u64,
        name: &'static str,
        work: impl Future<Output = Result<(), E>>,
    ) {
        let (store, now) = (self.engine.rows(), self.now);
        let row = LAST_RUNS.row(owner, name.to_owned());
        let last = row.get(store).await.unwrap_or(None);
        if last.is_none_or(|last| now.since(last) >= interval || is_ahead(last, now))
            && self.note(name, work.await)
        {
            self.note(name, row.set(store, &now).await);
        }
    }

    fn owns(&self, shard: Shard) -> bool {
        self.engine.0.node.ownership.owns(shard)
    }

    /// Returns whether the work has succeeded.
    fn note<T>(&mut self, work: &'static str, result: Result<T, impl Display>) -> bool {
        let Err(error) = result else { return true };
        tracing::warn!(%error, "retention cannot {work} yet");
        self.failure = Some(StoreError::io(work, error));
        false
    }
}
