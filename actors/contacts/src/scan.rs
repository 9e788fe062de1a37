//! Scans all contacts or those of a group, and reads the sizes of groups.

use std::collections::BTreeMap;

use zajil_actors_runtime::rows::{SCAN_ROWS, read_all};
use zajil_model::contacts::Contact;
use zajil_model::id::{AccountId, ContactId};
use zajil_storage::{RowStore, StoreError};
use zajil_tasks::boxed;

use crate::rows::index::GroupIndex;
use crate::rows::newest_first::NewestFirst;
use crate::rows::partitions;
use crate::{Contacts, SEARCH_ROWS};

/// A group with at least one in this many contacts is read in a pass over all of them. That is
/// cheaper than looking each member up.
const DENSE: u64 = 4;

/// Reads the contacts of an account or of one of its groups, newest first.
#[derive(derive_more::Debug)]
#[debug("ContactScan(group: {group:?})")]
pub struct ContactScan<'a> {
    store: &'a dyn RowStore,
    account: AccountId,
    group: Option<i64>,
    source: Source<'a>,
    position: Option<ContactId>,
    rows_read: u64,
    total_rows: u64,
}

enum Source<'a> {
    Entries(NewestFirst<'a, u16>),
    AllContacts(NewestFirst<'a, Contact>),
}

impl Contacts {
    pub async fn group_members(
        &self,
        account: AccountId,
        group: i64,
    ) -> Result<ContactScan<'_>, StoreError> {
        self.scan(account, Some(group), None).await
    }

    /// Begins below the contact `before`, such as the [position](ContactScan::position) of an
    /// earlier scan.
    #[boxed]
    pub async fn scan(
        &self,
        account: AccountId,
        group: Option<i64>,
        before: Option<ContactId>,
    ) -> Result<ContactScan<'_>, StoreError> {
        let (store, count) = (self.store(), self.count(account).await?);
        if let Some(index) = group.map(|group| self.group_index(account, group))
            && self.are_groups_indexed(account).await?
            && let size = index.size().await?
            && size * DENSE < count
        {
            return Ok(ContactScan {
                position: before,
                total_rows: size,
                ..ContactScan::of(index, index.entries(before, SEARCH_ROWS).await?)
            });
        }
        let all = partitions::all(store, account, before, SEARCH_ROWS).await?;
        Ok(ContactScan {
            store,
            account,
            group,
            source: Source::AllContacts(all),
            position: before,
            rows_read: 0,
            total_rows: count,
        })
    }

    /// Returns the sizes by group, or none while a large account is not indexed yet.
    #[boxed]
    pub async fn group_sizes(
        &self,
        account: AccountId,
        groups: Vec<i64>,
    ) -> Result<BTreeMap<i64, u64>, StoreError> {
        if self.are_groups_indexed(account).await? {
            let size = |group| self.group_index(account, group).size();
            let sizes = read_all(groups.iter().copied().map(size)).await?;
            return Ok(groups.into_iter().zip(sizes).collect());
        }
        if self.count(account).await? > SEARCH_ROWS as u64 {
            return Ok(BTreeMap::new());
        }
        let mut sizes: BTreeMap<_, _> = groups.into_iter().map(|group| (group, 0)).collect();
        let mut all = partitions::all(self.store(), account, None, SEARCH_ROWS).await?;
        while let Some((_, contact)) = all.next().await? {
            for group in contact.groups() {
                sizes.entry(group).and_modify(|size| *size += 1);
            }
        }
        Ok(sizes)
    }

    pub(crate) fn group_index(&self, account: AccountId, group: i64) -> GroupIndex<'_> {
        GroupIndex {
            store: self.store(),
            account,
            group,
        }
    }
}

impl<'a> ContactScan<'a> {
    /// Reads a bounded number of rows, which may include no member of the group. Returns `None` at
    /// the end.
    #[boxed]
    pub async fn next(&mut self) -> Result<Option<Vec<Contact>>, StoreError> {
        self.read(SCAN_ROWS).await
    }

    /// Returns fewer than `limit` contacts only at the end.
    #[boxed]
    pub async fn next_page(&mut self, limit: usize) -> Result<Vec<Contact>, StoreError> {
        let mut page = Vec::new();
        while let Some(contacts) = self.read(limit - page.len()).await? {
            page.extend(contacts);
        }
        Ok(page)
    }

    /// Returns the id of the last row that was read.
    pub const fn position(&self) -> Option<ContactId> {
        self.position
    }

    /// In a large group, this also counts the other contacts that the scan has passed.
    pub const fn rows_read(&self) -> u64 {
        self.rows_read
    }

    /// Returns the [rows that are read](Self::rows_read) from the newest contact to the oldest.
    pub const fn total_rows(&self) -> u64 {
        self.total_rows
    }

    pub(crate) const fn of(index: GroupIndex<'a>, entries: NewestFirst<'a, u16>) -> Self {
        Self {
            store: index.store,
            account: index.account,
            group: Some(index.group),
            source: Source::Entries(entries),
            position: None,
            rows_read: 0,
            total_rows: 0,
        }
    }

    async fn read(&mut self, limit: usize) -> Result<Option<Vec<Contact>>, StoreError> {
        let (ids, mut contacts): (Vec<_>, Vec<_>) = match &mut self.source {
            Source::Entries(entries) => {
                let ids = Vec::from_iter(entries.take(limit).await?.into_iter().map(|(id, _)| id));
                let found = partitions::get(self.store, self.account, &ids).await?;
                (ids, found.into_iter().flatten().collect())
            }
            Source::AllContacts(all) => all.take(limit).await?.into_iter().unzip(),
        };
        let Some(last) = ids.last() else {
            return Ok(None);
        };
        self.position = Some(*last);
        self.rows_read += ids.len() as u64;
        contacts.retain(|contact| self.group.is_none_or(|group| contact.is_in(group)));
        Ok(Some(contacts))
    }
}
