//! Contacts of an account: changes, search, and an exact count.
//!
//! An account can have millions of contacts. Their count is stored, so that a list can contain the
//! total without a full scan. The count is split over several rows, so that concurrent changes
//! rarely conflict.

use std::collections::BTreeSet;

use tokio::sync::{MutexGuard, Semaphore};
use zajil_model::id::{AccountId, ContactId, Shard};
use zajil_model::phone::Phone;
use zajil_model::search::Search;
use zajil_storage::{RowWrite, StoreError, Table, WriteResult};

use super::records::{Contact, Page, PageRequest};
use super::requests::{ContactChange, ContactFilter, NewContact};
use super::{Directory, DirectoryError, check_at_most};
use crate::rows::{
    Change, MAX_UPDATE_ATTEMPTS, SCAN_ROWS, TypedRow, TypedTable, UpdateError, read_all,
};

pub(super) mod groups;
mod partitions;

use partitions::{NewestFirst, SPREAD, SPREAD_FROM};
use zajil_model::address::Address;

/// Keeps the phone numbers of an account's contacts unique.
const PHONES: TypedTable<(AccountId, u64), (), ContactId> =
    TypedTable::plain(Table::UniqueNames, "phone of a contact").prefixed("contact\0");

/// Numbers of contacts by [`part_of`]. A damaged number counts as 0, so that it blocks no change.
const COUNTS: TypedTable<AccountId, u64, u64> =
    TypedTable::plain(Table::Meta, "number of contacts").prefixed("contacts");

/// Number of rows over which the contact count of an account is split.
const COUNT_PARTS: u64 = 16;

/// Number of locks for changes of contact counts. All accounts share these locks.
const STRIPES: usize = 256;

/// Maximum number of concurrent searches. Each reads all contacts of an account.
const MAX_CONCURRENT_SEARCHES: usize = 2;

/// Rows that a search reads at a time, in all partitions together: about 3 MB.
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

    async fn counting(&self, account: AccountId, part: u64) -> MutexGuard<'_, ()> {
        let stripe = Shard::of(account.get() ^ (part << 56)).number();
        self.counting[usize::from(stripe) % STRIPES].lock().await
    }
}

fn phone_row(account: AccountId, phone: Phone) -> TypedRow<ContactId> {
    PHONES.row((account, phone.digits()), ())
}

/// Returns the number of the count row that includes a contact.
const fn part_of(id: ContactId) -> u64 {
    id.tick().0 % COUNT_PARTS
}

fn is_found(contact: &Contact, search: &Search) -> bool {
    let mut texts = [&contact.name, &contact.label].into_iter().flatten();
    search.is_in_phone(contact.phone) || texts.any(|text| search.is_in_text(text))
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
    /// Creates a contact. Its phone number is unique in the account.
    ///
    /// # Errors
    /// `Field` if a text is too long or the phone number exists already.
    pub async fn create_contact(
        &self,
        account: AccountId,
        new: NewContact,
    ) -> Result<Contact, DirectoryError> {
        let contact = Contact {
            id: self.inner.ids.allocate().await?,
            phone: new.phone,
            name: new.name,
            label: new.label,
            group_id: new.group_id,
            created_at: self.now(),
        };
        check(&contact)?;
        self.refuse_other_notation(account, contact.id, contact.phone)
            .await?;
        let part = part_of(contact.id);
        let row = partitions::new_row(self.store(), account, contact.id).await?;
        let _counting = self.inner.contacts.counting(account, part).await;
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            let writes = vec![
                phone_row(account, contact.phone).insert(&contact.id),
                row.put(&contact),
                self.update_count(account, part, 1).await?,
            ];
            match self.store().write(writes).await? {
                WriteResult::Applied => return Ok(contact),
                WriteResult::Conflict { key, .. } if PHONES.matches(&key) => {
                    return Err(DirectoryError::taken("phone_number"));
                }
                WriteResult::Conflict { .. } => {}
            }
        }
        Err(DirectoryError::Busy)
    }

    /// Creates the contacts whose phone numbers the account does not have yet. Returns their number.
    ///
    /// # Errors
    /// `Field` if a text is too long. Some contacts may be created all the same.
    pub async fn create_contacts(
        &self,
        account: AccountId,
        mut new: Vec<NewContact>,
    ) -> Result<usize, DirectoryError> {
        let mut seen = BTreeSet::new();
        new.retain(|contact| seen.insert(contact.phone.duplicate_key()));
        let create = |new| async move {
            match self.create_contact(account, new).await {
                Err(error) if error == DirectoryError::taken("phone_number") => Ok(0),
                created => created.map(|_| 1),
            }
        };
        Ok(read_all(new.into_iter().map(create))
            .await?
            .into_iter()
            .sum())
    }

    /// Spreads the further contacts of an account over many partitions, if it has many.
    pub async fn spread_contacts(&self, account: AccountId) -> Result<(), StoreError> {
        let (store, mark) = (self.store(), SPREAD.row(account, ()));
        if self.contact_count(account).await? >= SPREAD_FROM && mark.get(store).await?.is_none() {
            mark.set(store, &()).await?;
        }
        Ok(())
    }

    pub async fn contact(
        &self,
        account: AccountId,
        id: ContactId,
    ) -> Result<Option<Contact>, DirectoryError> {
        let row = partitions::row_of(self.store(), account, id).await?;
        Ok(row.get(self.store()).await?)
    }

    /// Returns the contacts of a person, in every notation of their numbers.
    pub async fn contacts_of(
        &self,
        account: AccountId,
        person: &[Address],
    ) -> Result<Vec<Contact>, DirectoryError> {
        let spellings = person.iter().flat_map(Address::opt_out_spellings);
        let phones: BTreeSet<Phone> = spellings.filter_map(|address| address.phone()).collect();
        let mut found = Vec::new();
        for phone in phones {
            if let Some(id) = phone_row(account, phone).get(self.store()).await? {
                found.extend(self.contact(account, id).await?);
            }
        }
        Ok(found)
    }

    /// Returns a page of the matching contacts, newest first, and how many match in total. The page
    /// begins below the contact `before`, if that is given, instead of skipping any.
    pub async fn contacts(
        &self,
        account: AccountId,
        filter: &ContactFilter,
        before: Option<ContactId>,
        page: PageRequest,
    ) -> Result<Page<Contact>, DirectoryError> {
        let mut results = Page {
            items: Vec::new(),
            total: 0,
        };
        let mut skip = if before.is_some() { 0 } else { page.skip };
        let mut add = |contact: Contact, items: &mut Vec<Contact>| {
            if skip > 0 {
                skip -= 1;
            } else if items.len() < page.limit && before.is_none_or(|before| contact.id < before) {
                items.push(contact);
            }
        };
        if filter.is_empty() {
            let at_once = if page.skip > 0 && before.is_none() {
                SCAN_ROWS
            } else {
                page.limit + 1
            };
            let mut all = NewestFirst::open(self.store(), account, before, at_once).await?;
            while results.items.len() < page.limit
                && let Some(contact) = all.next().await?
            {
                add(contact, &mut results.items);
            }
            results.total = self.contact_count(account).await?;
            return Ok(results);
        }
        let permit = self.inner.contacts.searching.acquire().await;
        let _permit = permit.map_err(|_| DirectoryError::Busy)?;
        let search = filter.search.as_deref().map(Search::new);
        let mut all = NewestFirst::open(self.store(), account, None, SEARCH_ROWS).await?;
        while let Some(contact) = all.next().await? {
            let is_in_group = filter.group_id.is_none() || contact.group_id == filter.group_id;
            if is_in_group
                && search
                    .as_ref()
                    .is_none_or(|search| is_found(&contact, search))
            {
                results.total += 1;
                add(contact, &mut results.items);
            }
        }
        Ok(results)
    }

    /// Changes the given fields of a contact.
    ///
    /// # Errors
    /// `NotFound` if the account has no such contact, `Field` if the new phone number exists
    /// already.
    pub async fn update_contact(
        &self,
        account: AccountId,
        id: ContactId,
        change: ContactChange,
    ) -> Result<Contact, DirectoryError> {
        // A contact keeps its number, even if an earlier version has stored both notations.
        if let Some(phone) = change.phone
            && phone_row(account, phone).get(self.store()).await? != Some(id)
        {
            self.refuse_other_notation(account, id, phone).await?;
        }
        let put = |contact: &mut Contact| {
            let former = contact.phone;
            change.apply(contact);
            check(contact)?;
            let mut writes = Vec::new();
            if contact.phone != former {
                writes.push(phone_row(account, former).delete());
                writes.push(phone_row(account, contact.phone).insert(&id));
            }
            Ok(Change::Put(writes))
        };
        let row = partitions::row_of(self.store(), account, id).await?;
        match row.update(self.store(), put).await {
            Err(UpdateError::Conflict(_)) => Err(DirectoryError::taken("phone_number")),
            updated => Ok(updated?.1),
        }
    }

    /// # Errors
    /// `NotFound` if the account has no such contact.
    pub async fn delete_contact(
        &self,
        account: AccountId,
        id: ContactId,
    ) -> Result<(), DirectoryError> {
        let row = partitions::row_of(self.store(), account, id).await?;
        let part = part_of(id);
        let _counting = self.inner.contacts.counting(account, part).await;
        for _ in 0..MAX_UPDATE_ATTEMPTS {
            let (contact, version) = row.get_with_version(self.store()).await?;
            let contact = contact.ok_or(DirectoryError::NotFound("contact"))?;
            let writes = vec![
                row.delete_version(version),
                phone_row(account, contact.phone).delete(),
                self.update_count(account, part, -1).await?,
            ];
            if self.store().write(writes).await? == WriteResult::Applied {
                return Ok(());
            }
        }
        Err(DirectoryError::Busy)
    }

    /// Fails if another contact than `id` has the other notation of a Mexican or Brazilian number.
    async fn refuse_other_notation(
        &self,
        account: AccountId,
        id: ContactId,
        phone: Phone,
    ) -> Result<(), DirectoryError> {
        let is_other =
            |other: &Phone| *other != phone && other.duplicate_key() == phone.duplicate_key();
        let Some(other) = phone.notations().find(is_other) else {
            return Ok(());
        };
        match phone_row(account, other).get(self.store()).await? {
            Some(owner) if owner != id => Err(DirectoryError::taken("phone_number")),
            _ => Ok(()),
        }
    }

    async fn contact_count(&self, account: AccountId) -> Result<u64, StoreError> {
        let mut scan = COUNTS.scan(account);
        let rows = scan.next(self.store(), COUNT_PARTS as usize).await?;
        let counts = rows.iter().flatten().filter_map(|row| row.value().ok());
        Ok(counts.sum())
    }

    /// Returns a write that adds `by` to one of the count rows.
    async fn update_count(
        &self,
        account: AccountId,
        part: u64,
        by: i64,
    ) -> Result<RowWrite, StoreError> {
        let row = COUNTS.row(account, part);
        let version = row.get_bytes(self.store()).await?;
        let count = row.decode(&version).unwrap_or(None).unwrap_or(0);
        Ok(row.replace(version, &count.saturating_add_signed(by)))
    }
}

impl ContactChange {
    fn apply(&self, contact: &mut Contact) {
        if let Some(phone) = self.phone {
            contact.phone = phone;
        }
        if let Some(name) = &self.name {
            contact.name.clone_from(name);
        }
        if let Some(label) = &self.label {
            contact.label.clone_from(label);
        }
        if let Some(group_id) = self.group_id {
            contact.group_id = group_id;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, TWO, assert_key, id};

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
