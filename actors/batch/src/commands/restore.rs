//! Batches of a restored store: they are unconfirmed, until the operator or the old store tells more.

use zajil_actors_records::directory::stored_accounts;
use zajil_actors_runtime::rows::{Kept, Personal, SCAN_ROWS, TypedTable, Versions, carry, encode};
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::audience::Audience;
use zajil_model::batch::machine::{Event, RestoreStep};
use zajil_model::batch::{BatchRecord, MAX_BATCH_AGE};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::restore::RestoreHold;
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, StoreError, Table};
use zajil_tasks::boxed;

use super::command::JOB_TIMEOUT;
use crate::Batches;
use crate::definition::store;
use crate::types::{BatchError, BatchUpdate};

/// The time of the restore for which the first start has prepared the store.
pub const MARKED: TypedTable<(), (), Timestamp> = TypedTable::new(
    Table::Meta,
    "mark of restored batches",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("unconfirmed");

/// Merges the versions of a batch in a carry-over.
pub fn merge(row: Versions<'_>) -> Option<Vec<u8>> {
    let merged = carry::by_field(row)?;
    let decode = |value: Option<&[u8]>| store::BATCHES.decode(value?).ok();
    match [Some(&merged[..]), row.ours, row.theirs].map(decode) {
        [Some(record), Some(ours), Some(theirs)] if row.base != row.theirs => {
            Some(encode(&record.with_state_of(ours, theirs)))
        }
        _ => Some(merged),
    }
}

/// Returns the unfinished batches whose checks read contacts.
#[boxed]
pub async fn batches_with_groups(rows: &dyn RowStore) -> Result<Vec<BatchId>, StoreError> {
    let reads_groups = |record: &BatchRecord| {
        let sources = [record.checked_audience(), record.checked_exclusions()];
        record.is_checked()
            && !record.life().state.is_ended()
            && sources.iter().any(Audience::has_contacts)
    };
    let records = records_where(rows, reads_groups).await?;
    Ok(records.iter().map(|record| record.id).collect())
}

/// Whether an unfinished batch times out, or its rows expire, by this time.
#[boxed]
pub async fn has_end_by(rows: &dyn RowStore, now: Timestamp) -> Result<bool, StoreError> {
    let ends = |record: &BatchRecord| {
        let expiry = record.rows_expire_at(now);
        !record.life().state.is_ended()
            && (record.life().times_out_at() <= now || expiry.is_some_and(|at| at <= now))
    };
    Ok(!records_where(rows, ends).await?.is_empty())
}

/// Marks the batches of a backup as unconfirmed. No actor may run yet.
#[boxed]
pub async fn mark_unconfirmed(rows: &dyn RowStore, hold: RestoreHold) -> Result<(), StoreError> {
    let since = hold.backup_at.unwrap_or(hold.restored_at);
    let may_send = |record: &BatchRecord| {
        record
            .life()
            .ended_at
            .is_none_or(|at| at + MAX_BATCH_AGE > since)
    };
    for found in records_where(rows, may_send).await? {
        let row = store::BATCHES.row(found.account, found.id);
        if let (Some(record), version) = row.get_with_version(rows).await? {
            let record = record.unconfirmed(hold);
            // A conflict means that another node has done the same.
            rows.write(vec![row.replace(version, &record)]).await?;
        }
    }
    Ok(())
}

impl Batches {
    /// Returns a batch of any account.
    #[boxed]
    pub async fn record_by_id(&self, id: BatchId) -> Result<BatchRecord, BatchError> {
        let account = store::ACCOUNTS.row(id, ()).get(self.store()).await?;
        self.record(account.ok_or(BatchError::NotFound)?, id).await
    }

    #[boxed]
    pub async fn unconfirmed(&self) -> Result<Vec<BatchRecord>, StoreError> {
        if MARKED.row((), ()).get(self.store()).await?.is_none() {
            return Ok(Vec::new());
        }
        records_where(self.store(), |record| record.life().doubt.is_some()).await
    }

    #[boxed]
    pub async fn restore(&self, record: &BatchRecord, step: RestoreStep) -> Result<(), BatchError> {
        let (account, id) = (record.account, record.id);
        if record.life().doubt.is_some() {
            self.ask_owner(id, RestoreBatch { account, id, step })
                .await?;
        }
        Ok(())
    }
}

owner_request!(
    /// Asks the owner of an unconfirmed batch to apply a step of a restore.
    pub struct RestoreBatch {
        account: AccountId,
        id: BatchId,
        step: RestoreStep,
    }

    // No step changes a confirmed batch.
    #[number(225)]
    #[retry(Always)]
    #[timeout(JOB_TIMEOUT)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<BatchUpdate, BatchError> {
        batches
            .submit((self.account, self.id), 0, Event::Restore(self.step))
            .await
    }
);

/// Searches all accounts. Skips a damaged batch, which cannot send either.
async fn records_where(
    rows: &dyn RowStore,
    is_wanted: impl Fn(&BatchRecord) -> bool + Send,
) -> Result<Vec<BatchRecord>, StoreError> {
    let mut records = Vec::new();
    for account in stored_accounts(rows).await? {
        let mut scan = store::BATCHES.scan(account.id);
        while let Some(page) = scan.next(rows, SCAN_ROWS).await? {
            records.extend(
                page.iter()
                    .filter_map(|row| row.value().ok())
                    .filter(&is_wanted),
            );
        }
    }
    Ok(records)
}
