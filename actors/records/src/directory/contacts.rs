//! Contacts of an account: their unique phone numbers, and an exact count.
//!
//! An account can have millions of contacts. Their count is stored, so that a list can contain the
//! total without a full scan. The count is split over several rows, so that concurrent changes
//! rarely conflict.

use tokio::sync::{MutexGuard, Semaphore};
use zajil_actors_runtime::rows::{Export, Kept, OnErasure, Personal, TypedRow, TypedTable};
use zajil_model::column::Columns;
use zajil_model::column::consent::Answers;
use zajil_model::id::{AccountId, ContactId, Shard};
use zajil_model::phone::Phone;
use zajil_model::time::Timestamp;
use zajil_storage::{StoreError, Table};
use zajil_tasks::boxed;

use super::{Contact, Directory, DirectoryError, NewContact, check_at_most};

mod answers;
mod change;
pub mod columns;
pub mod earlier;
mod find;
pub mod generations;
pub mod groups;
pub(super) mod import;
pub mod index;
mod list;
pub(super) mod members;
pub(super) mod membership;
mod newest_first;
pub mod partitions;
mod portions;
pub mod restore;
mod write;

use partitions::{SPREAD, SPREAD_FROM};

/// Keeps the phone numbers of an account's contacts unique.
pub const PHONES: TypedTable<(AccountId, u64), (), ContactId> = TypedTable::plain(
    Table::UniqueNames,
    "phone of a contact",
    Kept::With(&partitions::FIRST.declaration),
    Personal::Yes(Export::Includes, OnErasure::Deleted),
)
.prefixed("contact\0");

/// Numbers of contacts by [`part_of`]. A damaged number counts as 0, so that it blocks no change.
pub const COUNTS: TypedTable<AccountId, u64, u64> = TypedTable::plain(
    Table::Meta,
    "number of contacts",
    Kept::Forever("each account has a fixed number of rows"),
    Personal::No,
)
.prefixed("contacts");

/// Number of rows over which the contact count of an account is split.
const COUNT_PARTS: u64 = 16;

/// Number of locks for changes of contact counts. All accounts share these locks.
const STRIPES: usize = 1_024;

/// Maximum number of concurrent searches. Each reads all contacts of an account.
const MAX_CONCURRENT_SEARCHES: usize = 2;

/// Number of contacts that one request can read without a noticeable wait.
const SEARCH_ROWS: usize = 32_000;

/// Maximum length of a name or label, in characters.
const MAX_TEXT: usize = 255;

#[derive(Debug)]
pub(super) struct ContactLocks {
    counting: Box<[tokio::sync::Mutex<()>]>,
    searching: Semaphore,
}

impl ContactLocks {
    pub(super) fn new() -> Self {
        let counting = (0..STRIPES).map(|_| tokio::sync::Mutex::new(())).collect();
        Self {
            counting,
            searching: Semaphore::new(MAX_CONCURRENT_SEARCHES),
        }
    }

    /// Each part of an account has a lock of its own. Take several in ascending order of the parts.
    async fn counting(&self, account: AccountId, part: u64) -> MutexGuard<'_, ()> {
        let first = u64::from(Shard::of(account.get()).number()) * COUNT_PARTS;
        self.counting[(first + part) as usize % STRIPES]
            .lock()
            .await
    }
}

fn phone_row(account: AccountId, phone: Phone) -> TypedRow<ContactId> {
    PHONES.row((account, phone.digits()), ())
}

/// Returns the number of the count row that includes a contact.
const fn part_of(id: ContactId) -> u64 {
    id.tick().0 % COUNT_PARTS
}

fn other_notation(phone: Phone) -> Option<Phone> {
    let is_other =
        |other: &Phone| *other != phone && other.duplicate_key() == phone.duplicate_key();
    phone.notations().find(is_other)
}

fn check(contact: &Contact) -> Result<(), DirectoryError> {
    check_at_most(
        "name",
        contact.name.as_deref().unwrap_or_default(),
        MAX_TEXT,
    )?;
    check_at_most(
        "label",
        contact.label.as_deref().unwrap_or_default(),
        MAX_TEXT,
    )
}

impl Directory {
    /// Spreads the further contacts of an account over many partitions, if it has many.
    #[boxed]
    pub async fn spread_contacts(&self, account: AccountId) -> Result<(), StoreError> {
        let (store, mark) = (self.store(), SPREAD.row(account, ()));
        let count = self.contact_count(account).await?;
        if count < SPREAD_FROM {
            return Ok(());
        }
        if mark.get(store).await?.is_none() {
            mark.set(store, &()).await?;
        }
        self.add_generation(account, count).await?;
        Ok(())
    }

    #[boxed]
    pub async fn contact_count(&self, account: AccountId) -> Result<u64, StoreError> {
        let mut scan = COUNTS.scan(account);
        let rows = scan.next(self.store(), COUNT_PARTS as usize).await?;
        let counts = rows.iter().flatten().filter_map(|row| row.value().ok());
        Ok(counts.sum())
    }
}

impl NewContact {
    fn without_columns(&self, id: ContactId, created_at: Timestamp) -> Contact {
        Contact {
            id,
            phone: self.phone,
            name: self.name.clone(),
            label: self.label.clone(),
            columns: Columns::default(),
            answers: Answers::default(),
            group_id: self.group_id,
            further_groups: Vec::new(),
            created_at,
        }
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let phone = phone_row(id(1), "+966501234567".parse().unwrap()).key;
        let digits = 966_501_234_567_u64.to_be_bytes();
        assert_key(
            &phone,
            Table::UniqueNames,
            &[b"contact\0", ONE, &digits],
            &[],
        );
        let count = COUNTS.row(id(1), 2).key;
        assert_key(&count, Table::Meta, &[b"contacts", ONE], &[TWO]);
    }
}
