//! Partitions of the contacts of an account.
//!
//! An account begins with one. When that has grown large, further contacts are spread over many by
//! their ids. A contact never moves.

use zajil_actors_runtime::rows::{
    Export, Kept, OnErasure, Personal, SCAN_ROWS, TypedRow, TypedTable, bucket_of,
};
use zajil_model::contacts::Contact;
use zajil_model::id::{AccountId, ContactId};
use zajil_storage::{RowStore, StoreError, Table};

use super::generations::{BUCKETS, Generations};
use super::newest_first::NewestFirst;
use super::{Stored, read};

/// Number of contacts from which further ones are spread. ScyllaDB warns of a partition with twice
/// as many rows.
pub(crate) const SPREAD_FROM: u64 = 50_000;

/// Contacts that are read at a time from each partition of a spread account, at most. With ten
/// columns, that is about 4 MB for all partitions together.
const MAX_PAGE: usize = 64;

pub const FIRST: TypedTable<AccountId, ContactId, Contact> = TypedTable::new(
    Table::Contacts,
    "contact",
    Kept::Until("the account deletes the contact"),
    Personal::Yes(Export::Includes, OnErasure::Deleted),
);

pub const FURTHER: TypedTable<(AccountId, u16), ContactId, Contact> = TypedTable::new(
    Table::Contacts,
    "contact",
    Kept::With(&FIRST.declaration),
    Personal::Yes(Export::Includes, OnErasure::Deleted),
);

/// Accounts whose new contacts are spread.
pub const SPREAD: TypedTable<AccountId, (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of spread contacts",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("spread");

/// Returns the row for a new contact. `generations` is `None` until the account is spread.
pub(crate) fn new_row(
    account: AccountId,
    generations: Option<&Generations>,
    id: ContactId,
) -> TypedRow<Contact> {
    match generations {
        Some(generations) => further_row(account, generations.of(Some(id)), id),
        None => FIRST.row(account, id),
    }
}

/// Returns the rows of those contacts that exist, in the order of the ids.
pub(crate) async fn find(
    store: &dyn RowStore,
    account: AccountId,
    ids: &[ContactId],
) -> Result<Vec<Option<Stored<Contact>>>, StoreError> {
    let mut found = Vec::from_iter(ids.iter().map(|_| None));
    look_in(store, ids, &mut found, &|id| Some(FIRST.row(account, id))).await?;
    let further = |generation, id| Some(further_row(account, generation, id));
    look_in(store, ids, &mut found, &|id| further(0, id)).await?;
    if found.iter().all(Option::is_some) {
        return Ok(found);
    }
    // Only a wrong clock puts a contact into an earlier generation than its own.
    let generations = Generations::read(store, account).await?;
    for back in 0..generations.of(None) {
        let row = |id| {
            let generation = generations.of(Some(id)).saturating_sub(back);
            further(generation, id).filter(|_| generation > 0)
        };
        look_in(store, ids, &mut found, &row).await?;
    }
    Ok(found)
}

pub(crate) async fn get(
    store: &dyn RowStore,
    account: AccountId,
    ids: &[ContactId],
) -> Result<Vec<Option<Contact>>, StoreError> {
    let found = find(store, account, ids).await?;
    let decode = |stored: &Option<Stored<Contact>>| stored.as_ref().map_or(Ok(None), Stored::value);
    found.iter().map(decode).collect()
}

/// Reads one possible row for each contact that is not found yet.
async fn look_in(
    store: &dyn RowStore,
    ids: &[ContactId],
    found: &mut [Option<Stored<Contact>>],
    row: &(dyn Fn(ContactId) -> Option<TypedRow<Contact>> + Sync),
) -> Result<(), StoreError> {
    let missing = (0..ids.len()).filter(|place| found[*place].is_none());
    let (places, rows): (Vec<_>, _) = missing
        .filter_map(|place| Some((place, row(ids[place])?)))
        .unzip();
    for (place, stored) in places.into_iter().zip(read(store, rows).await?) {
        found[place] = Some(stored).filter(|stored| stored.version.is_some());
    }
    Ok(())
}

fn further_row(account: AccountId, generation: u16, id: ContactId) -> TypedRow<Contact> {
    FURTHER.row(
        (account, generation * BUCKETS + bucket_of(id.get(), BUCKETS)),
        id,
    )
}

/// Reads the contacts of an account below `before`. `expected` is the number to read at once.
pub(crate) async fn all(
    store: &dyn RowStore,
    account: AccountId,
    before: Option<ContactId>,
    expected: usize,
) -> Result<NewestFirst<'_, Contact>, StoreError> {
    let mut scans = vec![(0, FIRST.scan(account), expected.min(SCAN_ROWS))];
    if SPREAD.row(account, ()).get(store).await?.is_some() {
        let generations = Generations::read(store, account).await?;
        let page = MAX_PAGE.min(expected / usize::from(BUCKETS));
        let end = (generations.of(before) + 1) * BUCKETS;
        scans.extend(
            (0..end).map(|bucket| (bucket / BUCKETS, FURTHER.scan((account, bucket)), page)),
        );
    }
    Ok(NewestFirst::new(store, scans, before))
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let (first, further) = (FIRST.row(id(1), id(2)), further_row(id(1), 0, id(2)));
        assert_key(&first.key, Table::Contacts, &[ONE], &[TWO]);
        assert_key(&further.key, Table::Contacts, &[ONE, &[0, 30]], &[TWO]);
        let later = further_row(id(1), 2, id(2));
        assert_key(&later.key, Table::Contacts, &[ONE, &[1, 30]], &[TWO]);
        let mark = SPREAD.row(id(1), ());
        assert_key(&mark.key, Table::Meta, &[b"spread", ONE], &[]);
    }
}
