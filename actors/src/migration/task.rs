//! What a running step works with: the store, its accounts, and a place for its progress.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use zajil_model::id::AccountId;
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::{RowStore, Store, StoreError};
use zajil_tasks::join_all;

use crate::directory::Account;
use crate::directory::accounts::ACCOUNTS;
use crate::rows::SCAN_ROWS;

/// Accounts that a step converts at the same time. Most need one or two requests, which only wait.
const CONCURRENT_ACCOUNTS: usize = 16;

pub(super) type Work<'a> = BoxFuture<'a, Result<(), StoreError>>;

type AccountWork = for<'a> fn(&'a dyn RowStore, &'a Account, Timestamp) -> Work<'a>;

#[derive(Clone, Copy)]
pub(super) struct OldData<'a> {
    pub(super) store: &'a Arc<dyn Store>,
    pub(super) clock: &'a Arc<dyn Clock>,
    pub(super) is_cluster: bool,
}

pub(super) struct Task<'a> {
    pub(super) data: OldData<'a>,
    /// All accounts up to this one are finished.
    last_account: Mutex<Option<AccountId>>,
    /// Such as "16 of 40 accounts".
    progress: Mutex<Option<String>>,
}

impl<'a> Task<'a> {
    pub(super) const fn new(data: OldData<'a>, last_account: Option<AccountId>) -> Self {
        Self {
            data,
            last_account: Mutex::new(last_account),
            progress: Mutex::new(None),
        }
    }

    pub(super) fn rows(&self) -> &dyn RowStore {
        &**self.data.store
    }

    pub(super) fn count(&self, done: usize, all: usize, unit: &str) {
        *self.progress.lock() = Some(format!("{done} of {all} {unit}"));
    }

    pub(super) fn progress(&self) -> Option<String> {
        self.progress.lock().clone()
    }

    pub(super) fn last_account(&self) -> Option<AccountId> {
        *self.last_account.lock()
    }

    /// Returns the accounts that are neither deleted nor damaged, in the order of their ids.
    pub(super) async fn accounts(&self) -> Result<Vec<Account>, StoreError> {
        let mut accounts = self.accounts_with_deleted().await?;
        accounts.retain(|account| account.deleted_at.is_none());
        Ok(accounts)
    }

    pub(super) async fn accounts_with_deleted(&self) -> Result<Vec<Account>, StoreError> {
        let (mut scan, mut accounts) = (ACCOUNTS.scan(()), Vec::new());
        while let Some(rows) = scan.next(self.rows(), SCAN_ROWS).await? {
            accounts.extend(rows.iter().filter_map(|row| row.value().ok()));
        }
        Ok(accounts)
    }

    /// Converts the accounts that are not finished yet. If one fails, the others are still done.
    pub(super) fn each_account(&self, work: AccountWork) -> Work<'_> {
        Box::pin(async move {
            let (accounts, mut result) = (self.accounts().await?, Ok(()));
            let last = self.last_account();
            let mut done = accounts.partition_point(|account| Some(account.id) <= last);
            for some in accounts[done..].chunks(CONCURRENT_ACCOUNTS) {
                self.count(done, accounts.len(), "accounts");
                let now = self.data.clock.now();
                let works = Vec::from_iter(some.iter().map(|one| work(self.rows(), one, now)));
                result = join_all(works).await.into_iter().fold(result, Result::and);
                done += some.len();
                if result.is_ok() {
                    *self.last_account.lock() = some.last().map(|account| account.id);
                }
            }
            result
        })
    }
}
