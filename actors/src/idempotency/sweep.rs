//! Deletion of expired responses for idempotency keys, if the database does not delete them
//! automatically.
//!
//! Each key is listed under the day on which it was used. A sweep reads the lists of old days, and
//! deletes the responses of their keys.

use std::sync::atomic::Ordering;
use std::time::Duration;

use zajil_model::time::{Day, Timestamp};
use zajil_storage::idempotency::{DAY_PARTS, RESPONSE_TTL, day_list};
use zajil_storage::{Condition, RowWrite, StoreError, Table};

use super::{Idempotency, StoredResponse};
use crate::rows::{ScannedRow, TypedTable, decode};

/// Interval between searches for old responses.
const SWEEP_INTERVAL: Duration = Duration::from_secs(3_600);

/// Number of days that a search covers. A node that was stopped for longer leaves some rows behind.
const SWEEP_DAYS: i32 = 30;

/// Number of list entries that are read and deleted together.
const SWEEP_ROWS: usize = 200;

impl Idempotency {
    /// Starts to delete old responses if that is due.
    pub(super) fn sweep_when_due(&self) {
        let (now, order) = (self.0.clock.now(), Ordering::Relaxed);
        let due = self.0.sweep_at.load(order);
        let next = (now + SWEEP_INTERVAL).as_micros();
        if now.as_micros() < due
            || self
                .0
                .sweep_at
                .compare_exchange(due, next, order, order)
                .is_err()
        {
            return;
        }
        let keys = self.clone();
        self.0.tracker.spawn(async move {
            if let Err(error) = keys.sweep(now).await {
                tracing::warn!(%error, "cannot delete old idempotency keys");
            }
        });
    }

    pub(crate) async fn sweep(&self, now: Timestamp) -> Result<(), StoreError> {
        let newest = (now - RESPONSE_TTL).day().0 - 1;
        let mut earlier = Ok(());
        for day in (newest - SWEEP_DAYS..=newest).map(Day) {
            // Cassandra marks deleted rows with tombstones for ten days, and refuses to read a list
            // with more than 100,000 of them. Sweep the other lists in spite of such an error.
            earlier = earlier.and(self.sweep_earlier(day, now).await);
            for part in 0..DAY_PARTS {
                let list = day_list(day, part);
                self.sweep_list(Table::IdempotencyDays, list, now).await?;
            }
        }
        earlier
    }

    pub(super) async fn sweep_list(
        &self,
        table: Table,
        partition: Vec<u8>,
        now: Timestamp,
    ) -> Result<(), StoreError> {
        // The store defines the bytes of these keys, because its import and expiry depend on them.
        let lists = TypedTable::<Vec<u8>, Vec<u8>, ()>::plain(table, "listed idempotency key");
        let (store, mut scan) = (&*self.0.store, lists.scan(partition));
        while let Some(entries) = scan.next(store, SWEEP_ROWS).await? {
            for entry in &entries {
                if self.0.tracker.is_closed() {
                    return Ok(());
                }
                self.delete_old(&entry.raw.key.sort, now).await?;
            }
            // Delete the list entries last. A response whose entry is missing would never be found
            // again.
            let entries = entries.into_iter().map(ScannedRow::delete);
            store.write(entries.collect()).await?;
        }
        // Delete the whole partition, too. Its single tombstone replaces those of the entries,
        // which the next sweep would otherwise read. `Table::Idempotency` has conditional writes,
        // so its partitions must not be deleted.
        if table == Table::IdempotencyDays {
            scan.delete_partition(store).await?;
        }
        Ok(())
    }

    async fn delete_old(&self, key: &[u8], now: Timestamp) -> Result<(), StoreError> {
        for row in self.responses(key).await? {
            if !row.value.is_empty() {
                let response = decode::<StoredResponse>("idempotency key", &row.value);
                let Ok(response) = response.inspect_err(report_damaged) else {
                    // Skip this row, so that the others are still deleted.
                    continue;
                };
                if response.at + RESPONSE_TTL > now {
                    // The key was used again later. It has another entry in the list of that day.
                    continue;
                }
            }
            let is_shared = row.key.sort.is_empty();
            let delete = RowWrite::delete(row.key);
            let delete = if is_shared {
                delete.when(Condition::Is(row.value))
            } else {
                delete
            };
            self.0.store.write(vec![delete]).await?;
        }
        Ok(())
    }
}

fn report_damaged(error: &StoreError) {
    tracing::error!(%error, "skipped a damaged idempotency key");
}
