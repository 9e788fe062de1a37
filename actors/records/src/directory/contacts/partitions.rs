//! Partitions of the contacts of an account.
//!
//! An account begins with one. When that has grown large, further contacts are spread over many by
//! their ids. A contact never moves.

use zajil_actors_runtime::rows::{
    Export, Kept, OnErasure, Personal, SCAN_ROWS, TypedRow, TypedTable, Version, bucket_of,
};
use zajil_model::id::{AccountId, ContactId};
use zajil_storage::{RowStore, StoreError, Table};

use super::generations::{BUCKETS, Generations};
use super::newest_first::NewestFirst;
use crate::directory::Contact;

/// Number of contacts from which further ones are spread. ScyllaDB warns of a partition with twice
/// as many rows.
pub(super) const SPREAD_FROM: u64 = 50_000;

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

/// Accounts whose new contacts are spread. Versions before 0.3 cannot read those.
pub const SPREAD: TypedTable<AccountId, (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of spread contacts",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("spread");

/// Tells where the new contacts of an account go.
pub(super) struct Placement {
    account: AccountId,
    /// `None` until the account's contacts are spread.
    generations: Option<Generations>,
}

impl Placement {
    pub(super) async fn read(store: &dyn RowStore, account: AccountId) -> Result<Self, StoreError> {
        let generations = match SPREAD.row(account, ()).get(store).await? {
            Some(()) => Some(Generations::read(store, account).await?),
            None => None,
        };
        Ok(Self {
            account,
            generations,
        })
    }

    pub(super) fn new_row(&self, id: ContactId) -> TypedRow<Contact> {
        match &self.generations {
            Some(generations) => further_row(self.account, generations.of(Some(id)), id),
            None => FIRST.row(self.account, id),
        }
    }
}

/// Returns the row that has a contact, if any has, and its content.
pub(super) async fn find(
    store: &dyn RowStore,
    account: AccountId,
    id: ContactId,
) -> Result<(TypedRow<Contact>, Version), StoreError> {
    for row in [FIRST.row(account, id), further_row(account, 0, id)] {
        if let Some(bytes) = row.get_bytes(store).await? {
            return Ok((row, Some(bytes)));
        }
    }
    // Only a wrong clock puts a contact into an earlier generation than its own.
    for generation in (1..=Generations::read(store, account).await?.of(Some(id))).rev() {
        let row = further_row(account, generation, id);
        if let Some(bytes) = row.get_bytes(store).await? {
            return Ok((row, Some(bytes)));
        }
    }
    Ok((FIRST.row(account, id), None))
}

pub(super) async fn get(
    store: &dyn RowStore,
    account: AccountId,
    id: ContactId,
) -> Result<Option<Contact>, StoreError> {
    let (row, version) = find(store, account, id).await?;
    row.decode(&version)
}

fn further_row(account: AccountId, generation: u16, id: ContactId) -> TypedRow<Contact> {
    FURTHER.row(
        (account, generation * BUCKETS + bucket_of(id.get(), BUCKETS)),
        id,
    )
}

/// Reads the contacts of an account below `before`. `expected` is the number to read at once.
pub(super) async fn all(
    store: &dyn RowStore,
    account: AccountId,
    before: Option<ContactId>,
    expected: usize,
) -> Result<NewestFirst<'_, Contact>, StoreError> {
    let mut scans = vec![(0, FIRST.scan(account), expected.min(SCAN_ROWS))];
    if let Some(generations) = Placement::read(store, account).await?.generations {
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
