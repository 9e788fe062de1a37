//! Reads the contacts and the sizes of groups.

use std::collections::BTreeMap;

use zajil_actors_runtime::rows::read_all;
use zajil_model::id::{AccountId, ContactId};
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::index::GroupIndex;
use super::newest_first::NewestFirst;
use super::{SEARCH_ROWS, partitions};
use crate::directory::{Contact, Directory};

/// A group with at least one in this many contacts is read in a pass over all of them. That is much
/// cheaper than a request for each member.
pub(super) const DENSE: u64 = 4;

/// Reads the contacts of a group, newest first.
#[derive(derive_more::Debug)]
#[debug("GroupMembers({:?})", index.group)]
pub struct GroupMembers<'a> {
    index: GroupIndex<'a>,
    source: Source<'a>,
}

enum Source<'a> {
    Entries(NewestFirst<'a, u16>),
    AllContacts(NewestFirst<'a, Contact>),
}

impl Directory {
    pub async fn group_members(
        &self,
        account: AccountId,
        group: i64,
    ) -> Result<GroupMembers<'_>, StoreError> {
        let index = self.group_index(account, group);
        if self.are_groups_indexed(account).await?
            && index.size().await? * DENSE < self.contact_count(account).await?
        {
            return Ok(GroupMembers::of(
                index,
                index.entries(None, SEARCH_ROWS).await?,
            ));
        }
        let all = partitions::all(self.store(), account, None, SEARCH_ROWS).await?;
        Ok(GroupMembers {
            index,
            source: Source::AllContacts(all),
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
        if self.contact_count(account).await? > SEARCH_ROWS as u64 {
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

    pub(super) fn group_index(&self, account: AccountId, group: i64) -> GroupIndex<'_> {
        GroupIndex {
            store: self.store(),
            account,
            group,
        }
    }
}

impl<'a> GroupMembers<'a> {
    /// Returns none at the end.
    pub async fn next_page(&mut self, limit: usize) -> Result<Vec<Contact>, StoreError> {
        let GroupIndex {
            store,
            account,
            group,
        } = self.index;
        let mut members = Vec::new();
        while members.len() < limit {
            let wanted = limit - members.len();
            let read = match &mut self.source {
                Source::Entries(entries) => {
                    let get = |(id, _): (ContactId, u16)| partitions::get(store, account, id);
                    read_all(entries.take(wanted).await?.into_iter().map(get)).await?
                }
                Source::AllContacts(all) => {
                    let rows = all.take(wanted).await?;
                    rows.into_iter().map(|(_, contact)| Some(contact)).collect()
                }
            };
            if read.is_empty() {
                break;
            }
            members.extend(
                read.into_iter()
                    .flatten()
                    .filter(|contact| contact.is_in(group)),
            );
        }
        Ok(members)
    }

    pub(super) const fn of(index: GroupIndex<'a>, entries: NewestFirst<'a, u16>) -> Self {
        Self {
            index,
            source: Source::Entries(entries),
        }
    }
}
