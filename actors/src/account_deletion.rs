//! Deletes an account, apart from its totals and its audit log.
//!
//! The mark `deleted_at` in the account's row is the stored wish, and everything else follows from
//! it. First the account is closed: its users, keys, webhooks, batches and instances end. Then a
//! periodic duty reads all rows of the store, and deletes those whose [`Owner`] is the account. That
//! is slower than following the indexes of each feature, but it needs no code for each table, and it
//! also finds the rows that no index lists.
//!
//! Sent messages are in the log. Nobody can read them any more, and retention deletes them.

pub(crate) mod close;
pub(crate) mod owner;
pub(crate) mod progress;
mod scan;

use std::sync::Arc;
use std::time::Duration;

pub use owner::Owner;
pub use progress::unfinished_deletions;
use tokio::time::timeout;
use zajil_model::id::AccountId;
use zajil_model::problem::{self, Problem};
use zajil_tasks::boxed;

use crate::batch::Batches;
use crate::contacts::Contacts;
use crate::directory::accounts::{ACCOUNTS, NAMES};
use crate::directory::{Account, Directory, DirectoryError};
use crate::instance::Instances;
use crate::opt_outs::OptOutList;
use crate::reports::Reports;
use crate::rows::{Change, Declaration, Versions, carry};
use crate::runtime::context::NodeContext;
use crate::webhooks::Webhooks;

/// How long a request waits for the account to be closed. Thousands of numbers take longer than a
/// client would wait, and are closed after the response.
const CLOSE_WAIT: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub struct AccountDeletion {
    pub(crate) node: Arc<NodeContext>,
    pub(crate) batches: Batches,
    pub(crate) contacts: Contacts,
    pub(crate) directory: Directory,
    pub(crate) instances: Instances,
    pub(crate) opt_outs: OptOutList,
    pub(crate) webhooks: Webhooks,
    pub(crate) reports: Reports,
    pub(crate) tables: Arc<[(Declaration, Owner)]>,
}

impl AccountDeletion {
    /// Marks a suspended account as deleted, and closes it. [`Self::advance`] does the rest.
    ///
    /// # Errors
    /// The account may not be deleted, or the store has failed. The call can be repeated.
    #[boxed]
    pub async fn delete(&self, id: AccountId) -> Result<Account, Problem> {
        let account = self.directory.account(id).await?;
        let account = account.ok_or_else(problem::not_found)?;
        if account.deleted_at.is_some() {
            return Ok(account);
        }
        self.check_deletable(id).await?;
        let account = self.mark(id).await?;
        let deletion = self.clone();
        let close = self.node.run_to_end(async move {
            if let Err(error) = deletion.close(id).await {
                tracing::warn!(account = %id, ?error, "a deleted account is not closed yet");
            }
        });
        // The duty closes the account once more, so a failure here loses nothing.
        timeout(CLOSE_WAIT, close).await.ok();
        Ok(account)
    }

    async fn check_deletable(&self, id: AccountId) -> Result<(), Problem> {
        // Messages that only seem to wait would be cancelled, and be missing from the bill.
        if self.node.is_sending_held() {
            return Err(problem::deletion_during_restore());
        }
        let users = self.directory.users(id).await?;
        match users.into_iter().find(|user| user.manages_accounts) {
            Some(manager) => Err(problem::account_has_manager(manager.email)),
            None => Ok(()),
        }
    }

    /// Stores the wish, and frees the account's name in the same write.
    async fn mark(&self, id: AccountId) -> Result<Account, DirectoryError> {
        let now = self.node.clock.now();
        let mark = |account: &mut Account| {
            if account.deleted_at.is_some() {
                return Ok(Change::Keep);
            }
            if !account.suspended {
                return Err(DirectoryError::Field(problem::account_not_suspended()));
            }
            account.deleted_at = Some(now);
            account.stop_words.clear();
            account.opt_out_confirmation = None;
            let name = NAMES.row(account.name.clone(), ());
            Ok(Change::Put(vec![name.delete()]))
        };
        let row = ACCOUNTS.row((), id);
        Ok(row.update(&*self.node.store, mark).await?.1)
    }
}

/// Merges the row of an account in a carry-over. A deletion by either store wins over all changes.
pub(crate) fn merge_account(row: Versions<'_>) -> Option<Vec<u8>> {
    let mut versions = row.ours.into_iter().chain(row.theirs);
    let deleted = versions.find(|bytes| {
        let account = ACCOUNTS.decode(bytes);
        account.is_ok_and(|account| account.deleted_at.is_some())
    });
    deleted.map(<[u8]>::to_vec).or_else(|| carry::by_field(row))
}
