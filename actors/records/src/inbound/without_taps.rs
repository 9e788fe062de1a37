//! Index of the inbound messages that are not button taps. A campaign can bring a million taps, and
//! the list of replies must find the questions between them without reading the taps.

use std::cmp::Reverse;

use zajil_actors_runtime::rows::{Kept, Personal, SCAN_ROWS, ScannedRow, TypedRow, TypedTable};
use zajil_model::id::{AccountId, MessageId};
use zajil_model::time::Day;
use zajil_storage::{RowStore, RowWrite, StoreError, Table};

use super::InboundRecord;
use super::tables::{DAYS, MESSAGES, SLOTS, Slot, WITHOUT_TAPS, day_of, slot_of};

pub mod earlier;

pub const IDS: TypedTable<(AccountId, Slot), MessageId, ()> = TypedTable::plain(
    Table::Inbound,
    "id of an inbound message that is not a tap",
    Kept::With(&DAYS.declaration),
    Personal::No,
)
.prefixed("without_taps");

pub(super) fn id_row(account: AccountId, id: MessageId) -> TypedRow<()> {
    IDS.row((account, slot_of(id)), id)
}

/// Returns the entries for some messages. `listed` is a slot that the index is known to have.
pub(super) fn rows(
    account: AccountId,
    records: &[InboundRecord],
    mut listed: Option<Slot>,
) -> Vec<RowWrite> {
    let mut rows = Vec::new();
    for record in records.iter().filter(|record| !record.message.is_tap()) {
        let slot = slot_of(record.id);
        if listed.replace(slot) != Some(slot) {
            let list = (account, day_of(record.id), WITHOUT_TAPS);
            rows.push(SLOTS.row(list, slot).put(&()));
        }
        rows.push(id_row(account, record.id).put(&()));
    }
    rows
}

/// Reads on if an entry has no message, which an erasure can leave behind.
pub(super) async fn of_slot(
    store: &dyn RowStore,
    partition: (AccountId, Slot),
    before: Option<MessageId>,
    wanted: usize,
) -> Result<Vec<InboundRecord>, StoreError> {
    let mut scan = IDS.scan(partition).reversed().after(before);
    let (mut records, page) = (Vec::new(), wanted.min(SCAN_ROWS));
    while records.len() < wanted
        && let Some(entries) = scan.next(store, page).await?
    {
        let ids = entries.iter().filter_map(ScannedRow::sort).collect();
        let found = MESSAGES.scan(partition).at(store, ids).await?;
        records.extend(found.into_iter().map(|(_, record)| record));
        if entries.len() < page {
            break;
        }
    }
    records.sort_unstable_by_key(|record| Reverse(record.id));
    Ok(records)
}

pub(super) async fn delete_day(
    store: &dyn RowStore,
    account: AccountId,
    day: Day,
) -> Result<(), StoreError> {
    let list = (account, day, WITHOUT_TAPS);
    for (slot, ()) in SLOTS.scan(list).entries(store).await? {
        IDS.delete_partition(store, (account, slot)).await?;
    }
    SLOTS.delete_partition(store, list).await
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let entry = IDS.row((id(1), 2), id(3)).key;
        assert_key(
            &entry,
            Table::Inbound,
            &[b"without_taps", ONE, TWO],
            &[THREE],
        );
    }
}
