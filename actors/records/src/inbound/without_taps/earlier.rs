//! Adds the messages that earlier versions have stored to the index.

use zajil_actors_runtime::rows::SCAN_ROWS;
use zajil_model::id::AccountId;
use zajil_storage::{DiskPressure, RowStore, StoreError};
use zajil_tasks::boxed;

use super::rows;
use crate::inbound::tables;
use crate::inbound::tables::{ALL_INSTANCES, MESSAGES, SLOTS, Slot};

/// Indexes the recent messages that version 0.5 has stored. A second call does no harm.
#[boxed]
pub async fn complete(store: &dyn RowStore, account: AccountId) -> Result<(), StoreError> {
    let days = tables::days(store, account, None).await?;
    for day in days.into_iter().rev().take(COMPLETED_DAYS) {
        let slots = SLOTS.scan((account, day, ALL_INSTANCES));
        for (slot, ()) in slots.entries(store).await? {
            index_slot(store, account, slot).await?;
        }
    }
    Ok(())
}

/// Number of the days that [`complete`] indexes: all that the week of the list of replies touches.
const COMPLETED_DAYS: usize = 8;

async fn index_slot(
    store: &dyn RowStore,
    account: AccountId,
    slot: Slot,
) -> Result<(), StoreError> {
    let mut scan = MESSAGES.scan((account, slot));
    while let Some(found) = scan.next(store, SCAN_ROWS).await? {
        // A damaged message cannot be shown either.
        let records = Vec::from_iter(found.iter().filter_map(|row| row.value().ok()));
        store.disk_pressure().refuse_from(DiskPressure::Exhausted)?;
        store.write(rows(account, &records, None)).await?;
    }
    Ok(())
}
