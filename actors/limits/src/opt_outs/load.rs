//! Reads the opt-outs after a start. Millions take minutes, so a read continues where it has failed
//! or its caller has left.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::stream::{self, StreamExt as _};
use parking_lot::Mutex;
use tokio::time::sleep;
use zajil_actors_records::directory::{Directory, DirectoryError};
use zajil_actors_runtime::retry::retry;
use zajil_actors_runtime::rows::SCAN_ROWS;
use zajil_model::id::AccountId;
use zajil_storage::{RowKey, RowStore, StoreError};

use super::OptOuts;

/// Number of accounts that are read at a time, so that a large one delays no other.
const LOADED_AT_ONCE: usize = 8;

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Number of attempts in a row that gain no page while the database answers otherwise, after which
/// a node goes on without an account. One unreadable partition must not stop all accounts for good.
const MAX_FRUITLESS: usize = 30;

/// How far the partitions of an account are read.
#[derive(Debug, Default)]
pub(super) struct Progress(Mutex<BTreeMap<RowKey, Position>>);

#[derive(Clone, Debug, Default)]
struct Position {
    after: Option<Vec<u8>>,
    pages: usize,
    is_end: bool,
}

impl Progress {
    /// Passes the values of a partition that are not read yet to `add`.
    pub(super) async fn read(
        &self,
        store: &dyn RowStore,
        key: RowKey,
        add: impl Fn(&[u8]) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let mut at = self.0.lock().get(&key).cloned().unwrap_or_default();
        while !at.is_end {
            let mut rows = store
                .rows(
                    key.table,
                    &key.partition,
                    at.after.as_deref(),
                    SCAN_ROWS,
                    false,
                )
                .await?;
            rows.iter().try_for_each(|row| add(&row.value))?;
            at = Position {
                is_end: rows.len() < SCAN_ROWS,
                after: rows.pop().map(|row| row.key.sort),
                pages: at.pages + 1,
            };
            self.0.lock().insert(key.clone(), at.clone());
        }
        Ok(())
    }

    pub(super) fn clear(&self) {
        self.0.lock().clear();
    }

    fn pages(&self) -> usize {
        self.0.lock().values().map(|at| at.pages).sum()
    }
}

impl OptOuts {
    /// Reads the opt-outs of all accounts, so that no message waits for them. An account that
    /// cannot be read sends nothing, and is tried again whenever it is needed.
    pub async fn load_all(self, directory: Directory) {
        self.list.loading.store(true, Ordering::Release);
        let accounts = stream::iter(self.wait_for_accounts(&directory).await);
        accounts
            .for_each_concurrent(LOADED_AT_ONCE, |account| self.load(account, &directory))
            .await;
        self.list.loading.store(false, Ordering::Release);
    }

    async fn load(&self, account: AccountId, directory: &Directory) {
        let (slot, mut pages, mut fruitless) = (self.list.slot(account), 0, 0);
        while let Err(error) = self.list.suppressions(account).await {
            let before = std::mem::replace(&mut pages, slot.progress.pages());
            fruitless = if pages > before { 0 } else { fruitless + 1 };
            if fruitless == MAX_FRUITLESS || !self.may_pass(&error) {
                tracing::error!(%account, %error, "an account sends nothing until its opt-outs can be read");
                return;
            }
            tracing::warn!(%account, %error, "cannot read the opt-outs of an account yet");
            sleep(RETRY_DELAY).await;
            // An outage of the whole database uses up no attempts.
            self.wait_for_accounts(directory).await;
        }
    }

    async fn wait_for_accounts(&self, directory: &Directory) -> Vec<AccountId> {
        let read = || async {
            match directory.accounts().await {
                Err(DirectoryError::Store(error)) if self.may_pass(&error) => {
                    tracing::warn!(%error, "cannot read the opt-outs yet");
                    None
                }
                accounts => Some(accounts.unwrap_or_default()),
            }
        };
        let accounts = retry(RETRY_DELAY, read).await;
        accounts.iter().map(|account| account.id).collect()
    }

    /// Whether an error can end by itself. Damaged data and the disk of a single node do not
    /// recover.
    fn may_pass(&self, error: &StoreError) -> bool {
        matches!(error, StoreError::Io { .. } | StoreError::Overloaded)
            && !self.node.ownership.is_alone()
    }
}
