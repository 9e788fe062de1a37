//! Completes the index of groups, which versions up to 0.3 do not write.
//!
//! This version always writes it. So two passes make it right, while contacts keep changing. The
//! first adds an entry for each group of each contact. The second removes those that their contact
//! does not confirm. Until then, readers do not use the index.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::rows::{Kept, MAX_UPDATE_ATTEMPTS, Personal, SCAN_ROWS, TypedTable};
use zajil_model::id::{AccountId, ContactId};
use zajil_storage::{StoreError, Table, WriteResult};
use zajil_tasks::boxed;

use super::index::{Entry, GroupIndex, MEMBERS, SIZE_PARTITIONS, SIZES, bucket};
use super::partitions;
use crate::directory::{Directory, DirectoryError};

/// Also covers the accounts that are created later.
pub const ALL_INDEXED: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of indexed groups",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("indexed_groups");

pub const PROGRESS: TypedTable<AccountId, (), Progress> = TypedTable::new(
    Table::Meta,
    "progress of the index of groups",
    Kept::Forever("each account has one small row"),
    Personal::No,
)
.prefixed("indexing_groups");

/// Contacts between two notes of the progress. If they share a group, each write adds about 32.
const STEP: usize = 4_096;

/// In a database, the entry of a new contact is there before the contact: for a moment, or until
/// another node has ended the write of one that died.
const MAX_CREATION_TIME: Duration = Duration::from_secs(300);

/// Nearly every creation ends within this time.
const CREATION_PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Debug)]
pub enum Progress {
    Adding {
        below: Option<ContactId>,
    },
    /// Has the position in the table of sizes.
    Checking {
        partition: u16,
        after: Option<(i64, u16)>,
    },
    Done,
}

impl Directory {
    #[boxed]
    pub async fn are_all_groups_indexed(&self) -> Result<bool, StoreError> {
        Ok(ALL_INDEXED.row((), ()).get(self.store()).await?.is_some())
    }

    /// Continues where the last call has ended.
    ///
    /// # Errors
    /// An account has failed. The others are done all the same.
    #[boxed]
    pub async fn index_groups(&self) -> Result<(), DirectoryError> {
        let mut result = Ok(());
        for account in self.accounts().await? {
            result = result.and(self.index_groups_of(account.id).await);
        }
        result?;
        Ok(ALL_INDEXED.row((), ()).set(self.store(), &()).await?)
    }

    pub(super) async fn are_groups_indexed(&self, account: AccountId) -> Result<bool, StoreError> {
        Ok(self.are_all_groups_indexed().await?
            || PROGRESS.row(account, ()).get(self.store()).await? == Some(Progress::Done))
    }

    async fn index_groups_of(&self, account: AccountId) -> Result<(), DirectoryError> {
        let row = PROGRESS.row(account, ());
        loop {
            // Another node does the same for a while if the shard has moved. The faster one counts.
            let (progress, version) = row.get_with_version(self.store()).await?;
            let next = match progress.unwrap_or(Progress::Adding { below: None }) {
                Progress::Adding { below } => self.add_entries(account, below).await?,
                Progress::Checking { partition, after } => {
                    self.check_entries(account, partition, after).await?
                }
                Progress::Done => return Ok(()),
            };
            self.store()
                .write(vec![row.replace(version, &next)])
                .await?;
        }
    }

    async fn add_entries(
        &self,
        account: AccountId,
        below: Option<ContactId>,
    ) -> Result<Progress, DirectoryError> {
        let mut all = partitions::all(self.store(), account, below, STEP).await?;
        let (contacts, mut buckets) = (all.take(STEP).await?, BTreeMap::<_, Vec<_>>::new());
        for (id, contact) in &contacts {
            for group in contact.groups() {
                buckets.entry((group, bucket(*id))).or_default().push(*id);
            }
        }
        for ((group, _), ids) in buckets {
            store_entries(self.group_index(account, group), &ids, Entry::Present).await?;
        }
        Ok(match contacts.last() {
            Some((last, _)) => Progress::Adding { below: Some(*last) },
            None => Progress::Checking {
                partition: 0,
                after: None,
            },
        })
    }

    async fn check_entries(
        &self,
        account: AccountId,
        first: u16,
        mut after: Option<(i64, u16)>,
    ) -> Result<Progress, DirectoryError> {
        let mut checked = 0;
        for partition in first..SIZE_PARTITIONS {
            let mut sizes = SIZES.scan((account, partition)).after(after.take());
            while let Some(rows) = sizes.next(self.store(), SCAN_ROWS).await? {
                for row in rows {
                    let Some((group, bucket)) = row.sort() else {
                        continue;
                    };
                    checked += self
                        .check_bucket(self.group_index(account, group), bucket)
                        .await?;
                    if checked >= STEP {
                        return Ok(Progress::Checking {
                            partition,
                            after: row.sort(),
                        });
                    }
                }
            }
        }
        Ok(Progress::Done)
    }

    /// Returns the number of entries that it had.
    async fn check_bucket(
        &self,
        index: GroupIndex<'_>,
        bucket: u16,
    ) -> Result<usize, DirectoryError> {
        let (mut scan, mut count) = (MEMBERS.scan((index.account, index.group, bucket)), 0);
        while let Some(rows) = scan.next(index.store, SCAN_ROWS).await? {
            let ids: Vec<_> = rows.iter().filter_map(|row| row.sort()).collect();
            let contacts = self.contacts_by_id(index.account, &ids).await?;
            for (id, contact) in ids.into_iter().zip(contacts) {
                if !contact.is_some_and(|contact| contact.is_in(index.group)) {
                    self.correct_entry(index, id).await?;
                }
            }
            count += rows.len();
        }
        Ok(count)
    }

    async fn correct_entry(
        &self,
        index: GroupIndex<'_>,
        id: ContactId,
    ) -> Result<(), DirectoryError> {
        let age = self.now().since(id.tick().time());
        let mut patience = MAX_CREATION_TIME.saturating_sub(age);
        loop {
            let keep = |contact| Ok(Some(contact));
            let corrected = self.change_contacts(index.account, vec![id], Some(index.group), &keep);
            if corrected.await?.contact.is_some() || !index.has(id).await? {
                return Ok(());
            }
            if patience.is_zero() {
                return store_entries(index, &[id], Entry::Absent).await;
            }
            tokio::time::sleep(CREATION_PAUSE).await;
            patience = patience.saturating_sub(CREATION_PAUSE);
        }
    }
}

async fn store_entries(
    index: GroupIndex<'_>,
    ids: &[ContactId],
    entry: Entry,
) -> Result<(), DirectoryError> {
    index.store.disk_pressure().require_none()?;
    let entries = Vec::from_iter(ids.iter().map(|id| (*id, entry)));
    for _ in 0..MAX_UPDATE_ATTEMPTS {
        let writes = index.set(&entries).await?;
        if index.store.write(writes).await? == WriteResult::Applied {
            return Ok(());
        }
    }
    Err(DirectoryError::Busy)
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(
            &ALL_INDEXED.row((), ()).key,
            Table::Meta,
            &[b"indexed_groups"],
            &[],
        );
        assert_key(
            &PROGRESS.row(id(1), ()).key,
            Table::Meta,
            &[b"indexing_groups", ONE],
            &[],
        );
    }
}
