//! What the rows that an import leaves out have refused, for people who have no contact yet.
//!
//! A later row of the same import may create the contact, also in another request. The contact then
//! gets these refusals.

use std::collections::BTreeSet;
use std::time::Duration;

use zajil_actors_runtime::rows::{
    Age, ExpiringTable, Export, OnErasure, Personal, RowGroup, TypedRow,
};
use zajil_model::contacts::Block;
use zajil_model::contacts::column::consent::ImportNumber;
use zajil_model::id::AccountId;
use zajil_model::people::address::Address;
use zajil_model::people::phone::Phone;
use zajil_model::time::Day;
use zajil_storage::{RowStore, RowWrite, StoreError, Table};

use super::read;

/// The requests of one import follow each other within this time.
const LIFETIME: Duration = Duration::from_secs(86_400);

/// By import and the hash of the person. The value is the text of the answers.
pub const LEFT_OUT: ExpiringTable<(AccountId, u64, u64), String> = ExpiringTable::new(
    Table::People,
    "left_out",
    1,
    Age::Fixed(LIFETIME),
    Personal::Yes(
        Export::Omits("only a running import reads them"),
        OnErasure::Stays("a later row of the import must still obey the no"),
    ),
);

/// Takes the place of a person in the row which says that an import has such rows.
const ANYBODY: u64 = 0;

/// Tells a block what an import has stored for these people today or yesterday.
pub(crate) async fn load(
    store: &dyn RowStore,
    (account, import): (AccountId, ImportNumber),
    phones: &[Phone],
    today: Day,
    block: &mut Block,
) -> Result<(), StoreError> {
    if phones.is_empty() {
        return Ok(());
    }
    let days = [today, Day(today.0 - 1)];
    let marks = days.map(|day| row(day, account, import, ANYBODY));
    for (day, mark) in days.into_iter().zip(read(store, marks.into()).await?) {
        if mark.version.is_some() {
            let rows = phones
                .iter()
                .map(|phone| row(day, account, import, hash(*phone)));
            for (phone, stored) in phones.iter().zip(read(store, rows.collect()).await?) {
                if let Some(refusals) = stored.value()? {
                    block.learn_left_out(import, *phone, refusals.into());
                }
            }
        }
    }
    Ok(())
}

pub(crate) fn writes(account: AccountId, block: &Block, today: Day) -> Vec<RowWrite> {
    let (mut rows, mut imports) = (RowGroup::default(), Vec::new());
    let mut put = |import: ImportNumber, person, refusals: &String| {
        let (spread, sort) = key(account, import, person);
        rows.put(&LEFT_OUT, today, spread, sort, refusals);
    };
    for (import, phone, refusals) in block.changed_left_out() {
        put(import, hash(phone), &refusals.clone().into());
        if !imports.contains(&import) {
            imports.push(import);
            put(import, ANYBODY, &String::new());
        }
    }
    rows.with_periods(&mut BTreeSet::new())
}

fn row(day: Day, account: AccountId, import: ImportNumber, person: u64) -> TypedRow<String> {
    let (spread, sort) = key(account, import, person);
    LEFT_OUT.row(day, spread, sort)
}

fn key(account: AccountId, import: ImportNumber, person: u64) -> (u64, (AccountId, u64, u64)) {
    let import = u64::from(import.tag);
    (import ^ person, (account, import, person))
}

fn hash(phone: Phone) -> u64 {
    Address::from(phone.duplicate_key()).stable_hash()
}
