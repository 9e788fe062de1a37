//! Deletion of expired responses for idempotency keys, if the database does not delete them
//! automatically.
//!
//! Each key is listed under the day on which it was used. A sweep reads the lists of old days, and
//! deletes the responses of their keys.

use zajil_model::time::Timestamp;
use zajil_storage::idempotency::RESPONSE_TTL;
use zajil_storage::{Condition, RowWrite, StoreError, Table};

use super::{Idempotency, StoredResponse};
use crate::rows::{ScannedRow, TypedTable, decode};

/// Number of list entries that are read and deleted together.
const SWEEP_ROWS: usize = 200;

impl Idempotency {
    pub(crate) async fn sweep_list(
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
