//! Turns what a block has changed into the writes of one step.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;
use zajil_actors_runtime::rows::TypedRow;
use zajil_model::contacts::recount::GroupBucket;
use zajil_model::contacts::{Block, Contact};
use zajil_model::id::{AccountId, ContactId};
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, RowWrite, StoreError};

use super::AccountRows;
use crate::rows::index::{ENTRY, bucket, entry_row, size_row};
use crate::rows::{Stored, left_out, phone_row, read};

/// `stored` has the rows of the contacts that the block has read.
pub(super) async fn of_block(
    store: &dyn RowStore,
    block: &Block,
    mut stored: FxHashMap<ContactId, TypedRow<Contact>>,
    mut own: AccountRows,
    now: Timestamp,
) -> Result<Vec<RowWrite>, StoreError> {
    let (account, mut growths) = (own.account, BTreeMap::new());
    let mut writes = left_out::writes(account, block, now.day());
    for (id, edit) in block.changed_contacts() {
        let row = stored.remove(&id).unwrap_or_else(|| own.new_row(id));
        writes.push(match edit.after {
            Some(contact) => row.put(contact),
            None => row.delete(),
        });
        own.count(id, edit.growth());
        for (group, growth) in edit.changed_groups() {
            let place = (group, bucket(&own.generations, id));
            let entry = entry_row(account, place, id);
            writes.push(match growth {
                1 => entry.put(&ENTRY),
                _ => entry.delete(),
            });
            *growths.entry(place).or_default() += growth;
            if let Some(recount) = &mut own.recount {
                recount.on_member(place, id, growth);
            }
        }
    }
    for (phone, edit) in block.changed_phones() {
        let row = phone_row(account, phone);
        writes.push(match edit.after {
            Some(id) => row.put(id),
            None => row.delete(),
        });
    }
    writes.extend(of_sizes(store, account, growths).await?);
    writes.extend(own.into_writes(Some(block)));
    Ok(writes)
}

/// A damaged size counts as 0, so that it blocks no change.
async fn of_sizes(
    store: &dyn RowStore,
    account: AccountId,
    growths: BTreeMap<GroupBucket, i64>,
) -> Result<Vec<RowWrite>, StoreError> {
    let rows = growths.keys().map(|place| size_row(account, *place));
    let sizes = read(store, rows.collect()).await?;
    let write = |(stored, growth): (Stored<u64>, i64)| {
        let size = stored.value().unwrap_or(None).unwrap_or(0);
        let grown = size.saturating_add_signed(growth);
        stored.row.put(&grown)
    };
    let sizes = sizes.into_iter().zip(growths.into_values());
    Ok(sizes.map(write).collect())
}
