//! Partitions of the contacts of an account.
//!
//! An account begins with one. When that has grown large, further contacts are spread over many by
//! their ids. A contact never moves.

use std::collections::VecDeque;

use zajil_model::id::{AccountId, ContactId};
use zajil_storage::{RowStore, StoreError, Table};

use crate::directory::Contact;
use crate::rows::{Scan, TypedRow, TypedTable, bucket_of, read_all};

/// Number of contacts from which further ones are spread. ScyllaDB warns of a partition with twice
/// as many rows.
pub(super) const SPREAD_FROM: u64 = 50_000;

/// With 10 million contacts, each partition has 80,000.
const BUCKETS: u16 = 128;

/// Rows that a list reads ahead in each partition, at least.
const MIN_PAGE: usize = 8;

const FIRST: TypedTable<AccountId, ContactId, Contact> =
    TypedTable::new(Table::Contacts, "contact");

const FURTHER: TypedTable<(AccountId, u16), ContactId, Contact> =
    TypedTable::new(Table::Contacts, "contact");

/// Accounts whose new contacts are spread. Versions before 0.3 cannot read those.
pub(super) const SPREAD: TypedTable<AccountId, (), ()> =
    TypedTable::plain(Table::Meta, "mark of spread contacts").prefixed("spread");

/// Returns the row for a new contact.
pub(super) async fn new_row(
    store: &dyn RowStore,
    account: AccountId,
    id: ContactId,
) -> Result<TypedRow<Contact>, StoreError> {
    Ok(match SPREAD.row(account, ()).get(store).await? {
        Some(()) => further_row(account, id),
        None => FIRST.row(account, id),
    })
}

/// Returns the row that has a contact, if any has.
pub(super) async fn row_of(
    store: &dyn RowStore,
    account: AccountId,
    id: ContactId,
) -> Result<TypedRow<Contact>, StoreError> {
    let first = FIRST.row(account, id);
    Ok(match first.get_bytes(store).await? {
        Some(_) => first,
        None => further_row(account, id),
    })
}

fn further_row(account: AccountId, id: ContactId) -> TypedRow<Contact> {
    FURTHER.row((account, bucket_of(id.get(), BUCKETS)), id)
}

/// Reads the contacts of all partitions of an account, newest first.
pub(super) struct NewestFirst<'a> {
    store: &'a dyn RowStore,
    /// Those that have contacts left.
    partitions: Vec<Partition>,
}

struct Partition {
    scan: Scan<ContactId, Contact>,
    read_ahead: VecDeque<Contact>,
    page: usize,
}

impl<'a> NewestFirst<'a> {
    /// Begins with the contact below `before`. `expected` is the number of contacts to read at once.
    pub(super) async fn open(
        store: &'a dyn RowStore,
        account: AccountId,
        before: Option<ContactId>,
        expected: usize,
    ) -> Result<Self, StoreError> {
        let mut scans = vec![(FIRST.scan(account), expected.max(1))];
        if SPREAD.row(account, ()).get(store).await?.is_some() {
            let page = MIN_PAGE.max(expected / usize::from(BUCKETS));
            scans.extend((0..BUCKETS).map(|bucket| (FURTHER.scan((account, bucket)), page)));
        }
        let open = |(scan, page): (Scan<_, _>, usize)| async move {
            let mut partition = Partition {
                scan: scan.reversed().after(before),
                read_ahead: VecDeque::new(),
                page,
            };
            partition.fill(store).await.map(|()| partition)
        };
        let partitions = read_all(scans.into_iter().map(open)).await?;
        Ok(Self { store, partitions })
    }

    pub(super) async fn next(&mut self) -> Result<Option<Contact>, StoreError> {
        self.partitions
            .retain(|partition| !partition.read_ahead.is_empty());
        let next_id =
            |partition: &&mut Partition| partition.read_ahead.front().map(|contact| contact.id);
        let Some(newest) = self.partitions.iter_mut().max_by_key(next_id) else {
            return Ok(None);
        };
        let contact = newest.read_ahead.pop_front();
        if newest.read_ahead.is_empty() {
            newest.fill(self.store).await?;
        }
        Ok(contact)
    }
}

impl Partition {
    async fn fill(&mut self, store: &dyn RowStore) -> Result<(), StoreError> {
        for row in self.scan.next(store, self.page).await?.iter().flatten() {
            self.read_ahead.push_back(row.value()?);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, TWO, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let (first, further) = (FIRST.row(id(1), id(2)), further_row(id(1), id(2)));
        assert_key(&first.key, Table::Contacts, &[ONE], &[TWO]);
        assert_key(&further.key, Table::Contacts, &[ONE, &[0, 30]], &[TWO]);
        let mark = SPREAD.row(id(1), ());
        assert_key(&mark.key, Table::Meta, &[b"spread", ONE], &[]);
    }
}
