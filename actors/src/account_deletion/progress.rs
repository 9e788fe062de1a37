//! The duty that finishes deletions. One node runs it, with one scan for all deleted accounts.
//!
//! A request that began before the deletion may write a row behind the scan. So the scan is repeated
//! until it finds nothing. A restore or an import voids the progress: once sending resumes, all
//! deletions run again, and remove whatever the backup or a carry-over has brought back.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use zajil_model::id::{AccountId, Shard};
use zajil_storage::transfer::last_restore_row_key;
use zajil_storage::{Blob, RowStore, StoreError, Table};
use zajil_tasks::boxed;

use super::AccountDeletion;
use crate::directory::stored_accounts;
use crate::rows::{Kept, Personal, TypedTable, Version};
use crate::runtime::duties::{DutyError, Round};

/// The owner of this shard runs the duty.
const SHARD: Shard = Shard::of(0);

/// One scan deletes the rows, and another one shows that none was added meanwhile.
const SCANS: u8 = 2;

pub(crate) const PROGRESS: TypedTable<(), (), Progress> = TypedTable::new(
    Table::Meta,
    "progress of the deletion of accounts",
    Kept::Forever("a store has one row, with ten bytes for each deleted account"),
    Personal::No,
)
.prefixed("account_deletions");

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The store's mark of its last restore when this row was written.
    last_restore: Option<Blob>,
    /// For each closed account: how many scans still have to end, including the one under way.
    scans_left: BTreeMap<AccountId, u8>,
    /// `None` between two scans.
    position: Option<Blob>,
}

/// Like [`AccountDeletion::unfinished`], for a store on which no node runs.
#[boxed]
pub async fn unfinished_deletions(store: &dyn RowStore) -> Result<BTreeSet<AccountId>, StoreError> {
    let (progress, _) = Progress::read(store).await?;
    progress.unfinished(store).await
}

impl AccountDeletion {
    /// Returns the deleted accounts that may still have rows.
    #[boxed]
    pub async fn unfinished(&self) -> Result<BTreeSet<AccountId>, StoreError> {
        unfinished_deletions(&*self.node.store).await
    }

    /// Continues all deletions for about `work_time`, or until a scan ends. Every node has to call
    /// this periodically. The pause between two calls lets late writes arrive before the next scan.
    ///
    /// # Errors
    /// The scan has failed, or an account could not be closed. The latter delays no other account.
    #[boxed]
    pub async fn advance(&self, work_time: Duration) -> Result<Round, DutyError> {
        let (mut progress, version) = Progress::read(&*self.node.store).await?;
        for account in progress.scans_left.keys() {
            self.opt_outs.forget(*account);
        }
        if self.node.is_sending_held() || !self.node.ownership.owns(SHARD) {
            return Ok(Round::Done);
        }
        let unfinished = progress.unfinished(&*self.node.store).await?;
        if unfinished.is_empty() {
            return Ok(Round::Done);
        }
        let mut closed = Ok(());
        for account in unfinished {
            closed = closed.and(self.admit(account, &mut progress).await);
        }
        let scanned = self.scan(&mut progress, Instant::now() + work_time).await;
        // After a conflict, another node has taken over, and repeats this step.
        let write = PROGRESS.row((), ()).replace(version, &progress);
        self.node.store.write(vec![write]).await?;
        scanned?;
        closed.map(|()| Round::Done)
    }

    /// Closes an account and adds it to the scan, unless that is done.
    async fn admit(&self, account: AccountId, progress: &mut Progress) -> Result<(), DutyError> {
        if let Entry::Vacant(entry) = progress.scans_left.entry(account) {
            self.close(account).await?;
            // Until the migration has copied them, some totals are only in the rows of batches.
            self.reports.keep_earlier_totals_of(account).await?;
            entry.insert(SCANS);
        }
        Ok(())
    }

    async fn scan(&self, progress: &mut Progress, until: Instant) -> Result<(), DutyError> {
        let accounts = progress.scanned_accounts();
        if accounts.is_empty() {
            return Ok(());
        }
        let owners = self.owners(accounts).await?;
        loop {
            let page = self.node.store.scan_rows(progress.position.clone()).await?;
            let found = self.delete_owned(page.rows, &owners).await?;
            progress.on_page(found, page.next);
            if progress.position.is_none() || Instant::now() >= until {
                return Ok(());
            }
            // Reading a page of the embedded store blocks the thread.
            tokio::task::yield_now().await;
        }
    }
}

impl Progress {
    /// A damaged row counts as missing, which only repeats the deletions.
    async fn read(store: &dyn RowStore) -> Result<(Self, Version), StoreError> {
        let row = PROGRESS.row((), ());
        let version = row.get_bytes(store).await?;
        let mark = store.row(&last_restore_row_key()).await?;
        let empty = Progress {
            last_restore: mark.map(|mark| Blob(mark.value)),
            ..Progress::default()
        };
        let stored = row.decode(&version).unwrap_or(None);
        let valid = stored.filter(|stored| stored.last_restore == empty.last_restore);
        Ok((valid.unwrap_or(empty), version))
    }

    async fn unfinished(&self, store: &dyn RowStore) -> Result<BTreeSet<AccountId>, StoreError> {
        let mut accounts = stored_accounts(store).await?;
        accounts.retain(|account| {
            account.deleted_at.is_some() && self.scans_left.get(&account.id) != Some(&0)
        });
        Ok(accounts.iter().map(|account| account.id).collect())
    }

    fn scanned_accounts(&self) -> Vec<AccountId> {
        let unfinished = self.scans_left.iter().filter(|(_, left)| **left > 0);
        unfinished.map(|(account, _)| *account).collect()
    }

    /// `found` has the accounts that had rows in the page.
    fn on_page(&mut self, found: BTreeSet<AccountId>, next: Option<Blob>) {
        for account in found {
            self.scans_left.insert(account, SCANS);
        }
        if next.is_none() {
            for left in self.scans_left.values_mut() {
                *left = left.saturating_sub(1);
            }
        }
        self.position = next;
    }
}

#[cfg(test)]
mod tests {
    use super::super::close::FORMER_IDS;
    use super::*;
    use crate::rows::testing::{ONE, TWO, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let (progress, former) = (PROGRESS.row((), ()).key, FORMER_IDS.row(id(1), 2).key);
        assert_key(&progress, Table::Meta, &[b"account_deletions"], &[]);
        assert_key(&former, Table::Checkpoints, &[b"former ids", ONE], &[TWO]);
    }
}
