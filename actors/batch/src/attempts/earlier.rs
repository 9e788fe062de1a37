//! Converts the retries and follow-ups of Zajil 0.3 and 0.4, which have two tables of their own,
//! and lists the reminders of 0.8 and earlier with their campaigns.

use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::rows::{Kept, Personal, SCAN_ROWS, TypedTable, read_all};
use zajil_model::batch::attempts::Attempt;
use zajil_model::batch::{BatchRecord, BatchState};
use zajil_model::id::{AccountId, BatchId, MessageId};
use zajil_model::time::Timestamp;
use zajil_storage::{MessageRecord, RowStore, RowWrite, StoreError, Table};
use zajil_tasks::boxed;

use super::originals::rows_of_person;
use super::{link, reminders};
use crate::definition::store::BATCHES;
use crate::rows::list_order::row_of;
use crate::types::BatchError;

const UNTIL_CONVERTED: Kept = Kept::Until("they are converted");

/// The retries of a batch, oldest first. Each has its selection.
pub const RETRY_LISTS: TypedTable<BatchId, (), Vec<Attempt>> = TypedTable::new(
    Table::Batches,
    "retries of a batch in 0.4",
    UNTIL_CONVERTED,
    Personal::No,
)
.prefixed("retries");

/// By the batch whose rows they take.
pub const FOLLOW_UP_NOTES: TypedTable<BatchId, BatchId, BatchId> = TypedTable::plain(
    Table::Batches,
    "follow-up of a batch in 0.4",
    UNTIL_CONVERTED,
    Personal::No,
)
.prefixed("follow-ups");

/// Links the attempts of an account, and deletes their earlier rows. Goes through the batches oldest
/// first, so that an attempt finds the ancestors of its source.
#[boxed]
pub async fn convert(store: &dyn RowStore, account: AccountId) -> Result<(), StoreError> {
    let (mut scan, mut deletions) = (BATCHES.scan(account), Vec::new());
    while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
        // A damaged batch cannot be retried, and must not hold up the others.
        let mut sources = Vec::from_iter(rows.iter().filter_map(|row| row.value().ok()));
        sources.sort_by_key(|record| record.life().created_at);
        let reads = sources.iter().map(|source| read(store, source.id));
        for (source, attempts) in sources.iter().zip(read_all(reads).await?) {
            for attempt in attempts {
                deletions.push(link_to(store, source, &attempt).await?);
            }
        }
    }
    for row in deletions {
        store.write(vec![row]).await?;
    }
    Ok(())
}

/// Lists the reminders of an account with their campaigns.
#[boxed]
pub async fn list_reminders(
    store: &dyn RowStore,
    account: AccountId,
    now: Timestamp,
) -> Result<(), StoreError> {
    let mut scan = BATCHES.scan(account);
    while let Some(rows) = scan.next(store, SCAN_ROWS).await? {
        for record in rows.iter().filter_map(|row| row.value().ok()) {
            let linked = reminders::link(store, &record, &record.audience, now).await;
            unless_damaged(linked, record.id)?;
        }
    }
    Ok(())
}

/// A batch whose links are damaged must not hold up the others.
fn unless_damaged(linked: Result<(), BatchError>, batch: BatchId) -> Result<(), StoreError> {
    match linked {
        Ok(()) => Ok(()),
        Err(BatchError::Store(error @ StoreError::Corrupt { .. })) => {
            tracing::warn!(%batch, %error, "cannot link a campaign to an earlier one");
            Ok(())
        }
        Err(BatchError::Store(error)) => Err(error),
        Err(error) => Err(StoreError::io("link a campaign to an earlier one", error)),
    }
}

/// Returns the deletion of the attempt's earlier row.
async fn link_to(
    store: &dyn RowStore,
    source: &BatchRecord,
    attempt: &Attempt,
) -> Result<RowWrite, StoreError> {
    let is_retry = attempt.selection.is_some();
    // The rows do not say whether a follow-up has taken all rows, or the cancelled ones.
    let has_cancelled_rows = source.life().state == BatchState::Cancelled;
    let inherits = is_retry || has_cancelled_rows || source.retry_of.is_some();
    unless_damaged(link(store, attempt, source.id, inherits).await, source.id)?;
    Ok(if is_retry {
        RETRY_LISTS.row(source.id, ()).delete()
    } else {
        FOLLOW_UP_NOTES.row(source.id, attempt.batch).delete()
    })
}

/// Searches the original of a row of a retry that does not name it: the message with the same
/// recipient and row number in the batch that was retried first.
pub(crate) async fn find_original(
    node: &NodeContext,
    copy: &MessageRecord,
) -> Result<Option<MessageId>, StoreError> {
    let (account, mut next) = (copy.chunk.account, copy.chunk.queue.batch());
    while let Some(id) = next
        && let Some(record) = BATCHES.row(account, id).get(&*node.store).await?
    {
        next = record.retry_of.map(|retry| retry.batch);
        if next.is_none() {
            let person = std::slice::from_ref(&copy.message().recipient);
            let rows = rows_of_person(node, &record, person).await?;
            let same = rows.iter().find(|row| row_of(row) == row_of(copy));
            return Ok(same.map(|row| row.original()));
        }
    }
    Ok(None)
}

async fn read(store: &dyn RowStore, source: BatchId) -> Result<Vec<Attempt>, StoreError> {
    let retries = RETRY_LISTS.row(source, ()).get_if_intact(store).await?;
    let mut attempts = retries.unwrap_or_default();
    let mut follow_ups = FOLLOW_UP_NOTES.scan(source);
    while let Some(rows) = follow_ups.next(store, SCAN_ROWS).await? {
        let batches = rows.iter().filter_map(|row| row.sort());
        attempts.extend(batches.map(|batch| Attempt {
            batch,
            selection: None,
        }));
    }
    attempts.sort_by_key(|attempt| attempt.batch);
    Ok(attempts)
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let list = RETRY_LISTS.row(id(1), ()).key;
        assert_key(&list, Table::Batches, &[b"retries", ONE], &[]);
        let note = FOLLOW_UP_NOTES.row(id(1), id(2)).key;
        assert_key(&note, Table::Batches, &[b"follow-ups", ONE], &[TWO]);
    }
}
