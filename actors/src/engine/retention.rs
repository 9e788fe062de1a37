//! The retention sweep: deletes the old rows of all [tables](super::tables), as each declares it.
//!
//! The sweep asks the store which periods exist, instead of counting back from today. So it finds
//! old data however long the node was stopped. If a step fails, the other steps still run.

use std::fmt::Display;
use std::time::Duration;

use tracing::Instrument as _;
use zajil_model::id::{AccountId, Shard};
use zajil_model::people::scrub_times::SCRUB_INTERVAL;
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::{Engine, tables};
use crate::directory::DirectoryError;
use crate::rows::{Declaration, Kept, Sweep, Sweeper, delete_periods_before};

/// The owner of this shard deletes the rows of tables that all accounts share.
const SHARED_TABLES: Shard = Shard::of(0);

/// One run of the sweep over all tables.
struct Run<'a> {
    engine: &'a Engine,
    accounts: Vec<AccountId>,
    failure: Option<StoreError>,
}

impl Engine {
    /// Finishes erasures, deletes the rows of this node's shards whose lifetime has ended, and
    /// scrubs the store. Also forgets the names of columns that no contact has.
    ///
    /// # Errors
    /// The last failure, after everything else is done. The next call deletes the rest.
    #[boxed]
    pub async fn run_retention_sweep(
        &self,
        now: Timestamp,
        retention: Duration,
    ) -> Result<(), DirectoryError> {
        self.daily_limits().forget_unused(now);
        // Erasures come first, so that the scrub at the end also removes what they delete.
        let erasures = self.people().finish_erasures().await;
        let accounts = self.directory().accounts().await?;
        let mut run = Run {
            engine: self,
            accounts: accounts.iter().map(|account| account.id).collect(),
            failure: None,
        };
        run.note("complete erasures", erasures);
        let (store, features) = (&*self.0.node.store, self.0.all());
        let mut sweep = Sweep {
            store,
            now,
            oldest_kept: now,
            features: &features,
        };
        for table in tables::all() {
            if let Kept::For(age, sweeper) = table.kept {
                sweep.oldest_kept = age.oldest_kept(now, retention);
                let span = tracing::warn_span!("sweep", rows = table.what);
                let work = Box::pin(run.sweep_table(&table, sweeper, sweep));
                work.instrument(span).await;
            }
        }
        for account in run.owned_accounts() {
            let forgotten = self.contacts().forget_unused_columns(account).await;
            run.note("forget unused columns", forgotten);
        }
        if run.owns(SHARED_TABLES) {
            let scrub = Box::pin(async move { Ok(store.scrub().await?) });
            let scrub = sweep.at_most_every(SCRUB_INTERVAL, 0, "scrub", scrub);
            run.note("scrub", scrub.await);
        }
        run.failure.map_or(Ok(()), |error| Err(error.into()))
    }
}

impl Run<'_> {
    /// Deletes the old rows of a table for which this node is responsible.
    async fn sweep_table(&mut self, table: &Declaration, sweeper: Sweeper, sweep: Sweep<'_>) {
        const DELETE: &str = "delete old rows";
        let (engine, oldest_day) = (self.engine, sweep.oldest_kept.day());
        match sweeper {
            Sweeper::Periods(days) => {
                if self.owns(SHARED_TABLES) {
                    let deleted = delete_periods_before(sweep.store, table, days, oldest_day);
                    self.note(DELETE, deleted.await);
                }
            }
            Sweeper::Days | Sweeper::EachDay(_) => {
                let listed = engine.0.node.store.dated_partitions(table.table).await;
                for partition in self.note("list days", listed).unwrap_or_default() {
                    if partition.day >= oldest_day || !self.owns(Shard::of(partition.owner)) {
                        continue;
                    }
                    if let Sweeper::EachDay(delete) = sweeper {
                        self.note(DELETE, delete(sweep, &partition).await);
                    } else {
                        let deleted = sweep.store.delete_partition(table.table, &partition.key);
                        self.note(DELETE, deleted.await);
                    }
                }
            }
            Sweeper::EachAccount(delete) => {
                for account in self.owned_accounts() {
                    let deleted = delete(sweep, account).await;
                    tracing::warn_span!("account", %account)
                        .in_scope(|| self.note(DELETE, deleted));
                }
            }
            Sweeper::AllRows(delete) => {
                if let Some(contents) = engine.0.node.store.contents() {
                    self.note(DELETE, delete(sweep, contents).await);
                }
            }
            Sweeper::EachInstance(delete) => {
                for account in self.accounts.clone() {
                    let listed = engine.directory().instance_ids(account).await;
                    for instance in self.note("list numbers", listed).unwrap_or_default() {
                        if self.owns(instance.shard()) {
                            self.note(DELETE, delete(sweep, instance).await);
                        }
                    }
                }
            }
        }
    }

    fn owned_accounts(&self) -> Vec<AccountId> {
        let accounts = self.accounts.iter().copied();
        accounts.filter(|id| self.owns(id.shard())).collect()
    }

    fn owns(&self, shard: Shard) -> bool {
        self.engine.0.node.ownership.owns(shard)
    }

    /// Returns the value of a step, or logs its error and keeps it for the end of the run.
    fn note<T>(&mut self, work: &'static str, result: Result<T, impl Display>) -> Option<T> {
        let noted = result.map_err(|error| {
            tracing::warn!(%error, "retention cannot {work} yet");
            self.failure = Some(StoreError::io(work, error));
        });
        noted.ok()
    }
}
