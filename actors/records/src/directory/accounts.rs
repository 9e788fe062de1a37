//! Accounts: their creation, changes and defaults.

use std::time::Duration;

use zajil_actors_runtime::rows::{Change, Kept, Personal, TypedTable, UpdateError};
use zajil_model::id::AccountId;
use zajil_model::opt_outs::stop_words::StopWords;
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_storage::{RowStore, RowWrite, StoreError, Table, WriteResult};
use zajil_tasks::boxed;

use super::records::{Account, AccountDefaults};
use super::{Directory, DirectoryError, check_length};
use crate::directory::already_taken;

pub const ACCOUNTS: TypedTable<(), AccountId, Account> = TypedTable::new(
    Table::Accounts,
    "account",
    Kept::Forever("a deleted account still has its totals and its audit log"),
    Personal::No,
);
pub const NAMES: TypedTable<String, (), AccountId> = TypedTable::plain(
    Table::UniqueNames,
    "account name",
    Kept::With(&ACCOUNTS.declaration),
    Personal::No,
)
.prefixed("account\0");

/// Time after which other nodes know new stop words: the bound of a STOP.
pub(super) const RULES_TTL: Duration = Duration::from_secs(1);

pub(super) type OptOutRules = (StopWords, Option<String>);

/// Maximum number of accounts with cached defaults, of about 50 bytes each.
pub(super) const DEFAULTS_CACHE_CAPACITY: usize = 10_000;

/// Maximum length of a name, in characters.
pub(super) const MAX_NAME: usize = 255;

pub(super) fn account_rows(account: &Account) -> [RowWrite; 2] {
    [
        NAMES.row(account.name.clone(), ()).insert(&account.id),
        ACCOUNTS.row((), account.id).insert(account),
    ]
}

/// Reads the accounts of a store on which no node runs.
#[boxed]
pub async fn stored_accounts(store: &dyn RowStore) -> Result<Vec<Account>, StoreError> {
    ACCOUNTS.scan(()).all(store).await
}

/// Whether an account sends marketing to people with a possible opt-out.
#[boxed]
pub async fn sends_while_undecided(
    store: &dyn RowStore,
    id: AccountId,
) -> Result<bool, StoreError> {
    let account = ACCOUNTS.row((), id).get_if_intact(store).await?;
    Ok(account.is_some_and(|account| account.sends_while_undecided))
}

impl Directory {
    /// Creates an account with the built-in defaults. Its name is unique.
    ///
    /// # Errors
    /// `Field` if the name is empty, too long or taken.
    #[boxed]
    pub async fn create_account(&self, name: &str) -> Result<Account, DirectoryError> {
        let account = self.new_account(name, AccountDefaults::default()).await?;
        self.add_account(account).await
    }

    /// Returns an account that has an id, and is not stored yet.
    #[boxed]
    pub async fn new_account(
        &self,
        name: &str,
        defaults: AccountDefaults,
    ) -> Result<Account, DirectoryError> {
        let name = name.trim();
        check_length("name", name, 1, MAX_NAME)?;
        Ok(Account {
            id: self.inner.ids.allocate().await?,
            name: name.to_owned(),
            created_at: self.now(),
            on_ambiguous: defaults.on_ambiguous,
            stop_words: Vec::new(),
            ambiguous_words_stop: OptOutScope::Marketing,
            has_chosen_ambiguous_scope: false,
            sends_while_undecided: false,
            opt_out_confirmation: None,
            country: defaults.country,
            suspended: false,
            max_rate_limit: None,
            max_instances: None,
            max_daily_cap: None,
            deleted_at: None,
        })
    }

    /// Stores a [new account](Self::new_account), unless its name is taken.
    #[boxed]
    pub async fn add_account(&self, account: Account) -> Result<Account, DirectoryError> {
        match self.store().write(account_rows(&account).into()).await? {
            WriteResult::Applied => Ok(account),
            WriteResult::Conflict { .. } => Err(already_taken("name")),
        }
    }

    #[boxed]
    pub async fn account(&self, id: AccountId) -> Result<Option<Account>, DirectoryError> {
        Ok(ACCOUNTS.row((), id).get(self.store()).await?)
    }

    /// Like [`account`](Self::account), but fails with `NotFound` if the account is deleted.
    #[boxed]
    pub(super) async fn undeleted_account(
        &self,
        id: AccountId,
    ) -> Result<Option<Account>, DirectoryError> {
        match self.account(id).await? {
            Some(account) if account.deleted_at.is_some() => {
                Err(DirectoryError::NotFound("account"))
            }
            account => Ok(account),
        }
    }

    /// Changes an account. Other nodes use its new defaults after 5 seconds at the latest.
    ///
    /// # Errors
    /// `NotFound` if the account does not exist or is deleted, `Field` if a new name is invalid or
    /// taken.
    pub async fn change_account(
        &self,
        id: AccountId,
        change: impl Fn(&mut Account) + Send,
    ) -> Result<Account, DirectoryError> {
        let put = move |account: &mut Account| {
            if account.deleted_at.is_some() {
                return Err(DirectoryError::NotFound("account"));
            }
            let former_name = account.name.clone();
            change(account);
            let mut writes = Vec::new();
            if account.name != former_name {
                check_length("name", &account.name, 1, MAX_NAME)?;
                writes.push(NAMES.row(former_name, ()).delete());
                writes.push(NAMES.row(account.name.clone(), ()).insert(&id));
            }
            Ok(Change::Put(writes))
        };
        let (_, account) = match ACCOUNTS.row((), id).update(self.store(), put).await {
            Err(UpdateError::Conflict(_)) => return Err(already_taken("name")),
            updated => updated?,
        };
        self.inner.keys.forget_all();
        self.inner.defaults.forget(&id);
        self.inner.opt_out_rules.forget(&id);
        Ok(account)
    }

    #[boxed]
    pub async fn defaults(&self, id: AccountId) -> Result<AccountDefaults, DirectoryError> {
        let keep =
            |row: Option<Account>| row.as_ref().map(AccountDefaults::from).unwrap_or_default();
        let read = || self.read_row(ACCOUNTS.row((), id), keep);
        Ok(self.inner.defaults.get(&id, read).await?)
    }

    /// Returns how an account reads replies, and the text with which it confirms an opt-out.
    #[boxed]
    pub async fn opt_out_rules(&self, id: AccountId) -> Result<OptOutRules, StoreError> {
        let keep = |row: Option<Account>| {
            row.map_or_else(Default::default, |account| {
                let words = StopWords::new(&account.stop_words, account.ambiguous_scope());
                (words, account.opt_out_confirmation)
            })
        };
        let read = || self.read_row(ACCOUNTS.row((), id), keep);
        self.inner.opt_out_rules.get(&id, read).await
    }

    #[boxed]
    pub async fn is_suspended(&self, id: AccountId) -> Result<bool, DirectoryError> {
        Ok(self
            .account(id)
            .await?
            .is_some_and(|account| account.suspended))
    }

    /// Returns the accounts that are not deleted, oldest first.
    #[boxed]
    pub async fn present_accounts(&self) -> Result<Vec<Account>, DirectoryError> {
        let mut accounts = self.accounts().await?;
        accounts.retain(|account| account.deleted_at.is_none());
        Ok(accounts)
    }

    /// Returns all accounts, oldest first, including deleted ones.
    #[boxed]
    pub async fn accounts(&self) -> Result<Vec<Account>, DirectoryError> {
        Ok(stored_accounts(self.store()).await?)
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;
    use crate::directory::access::users::{EMAILS, USERS};

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(&ACCOUNTS.row((), id(1)).key, Table::Accounts, &[], &[ONE]);
        assert_key(&USERS.row(id(1), id(2)).key, Table::Users, &[ONE], &[TWO]);
        let name = NAMES.row("shop".to_owned(), ()).key;
        assert_key(&name, Table::UniqueNames, &[b"account\0shop"], &[]);
        let email = EMAILS.row("a@b".to_owned(), ()).key;
        assert_key(&email, Table::UniqueNames, &[b"email\0a@b"], &[]);
    }
}
