//! Accounts and their users: creation, changes, and hashing of passwords.

use std::time::Duration;

use argon2::Argon2;
use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use zajil_model::id::{AccountId, UserId};
use zajil_model::opt_out::StopWords;
use zajil_model::suppression::OptOutScope;
use zajil_storage::{RowWrite, StoreError, Table, WriteResult};

use super::records::{Account, AccountDefaults, User};
use super::{Directory, DirectoryError, check_length};
use crate::rows::{Change, TypedTable};

pub(super) const ACCOUNTS: TypedTable<(), AccountId, Account> =
    TypedTable::new(Table::Accounts, "account");
const NAMES: TypedTable<String, (), AccountId> =
    TypedTable::plain(Table::UniqueNames, "account name").prefixed("account\0");
const USERS: TypedTable<AccountId, UserId, User> = TypedTable::new(Table::Users, "user");
pub(super) const EMAILS: TypedTable<String, (), (AccountId, UserId)> =
    TypedTable::plain(Table::UniqueNames, "email").prefixed("email\0");

/// Maximum age of cached defaults. Cached API keys have the same limit.
const CACHE_TTL: Duration = Duration::from_secs(5);

/// Maximum number of accounts with cached defaults, of about 50 bytes each.
pub(super) const DEFAULTS_CACHE_CAPACITY: usize = 10_000;

/// Minimum length of a password, in characters.
pub(super) const MIN_PASSWORD: usize = 8;

/// Maximum length of a password, in characters, because hashing reads all of it.
pub(super) const MAX_PASSWORD: usize = 1_024;

/// Maximum length of a name, in characters.
const MAX_NAME: usize = 255;

/// Maximum length of an email address, in characters (RFC 5321).
pub(super) const MAX_EMAIL: usize = 254;

pub(super) fn account_rows(account: &Account) -> [RowWrite; 2] {
    [
        NAMES.row(account.name.clone(), ()).insert(&account.id),
        ACCOUNTS.row((), account.id).insert(account),
    ]
}

pub(super) fn user_rows(user: &User) -> [RowWrite; 2] {
    let email = EMAILS.row(user.email.clone(), ());
    [
        email.insert(&(user.account, user.id)),
        USERS.row(user.account, user.id).insert(user),
    ]
}

/// Normalizes an email address for comparisons: lower case, without surrounding spaces.
pub(super) fn normal_email(email: &str) -> String {
    email.trim().to_lowercase()
}

/// Checks the fields of a new user, and returns an error for each invalid field. `name` is `None`
/// if the caller gave none. Does not check whether the email is already in use.
pub fn check_user(email: &str, name: Option<&str>, password: &str) -> Vec<DirectoryError> {
    let checks = [
        check_email(&normal_email(email)),
        name.map_or(Ok(()), |name| check_length("name", name, 1, MAX_NAME)),
        check_length("password", password, MIN_PASSWORD, MAX_PASSWORD),
    ];
    checks.into_iter().filter_map(Result::err).collect()
}

fn check_email(email: &str) -> Result<(), DirectoryError> {
    check_length("email", email, 3, MAX_EMAIL)?;
    if email.contains('@') && !email.contains(char::is_whitespace) {
        return Ok(());
    }
    Err(DirectoryError::Field {
        field: "email",
        message: "The email field must be a valid email address.".to_owned(),
    })
}

impl Directory {
    /// Creates an account with the built-in defaults. Its name is unique.
    ///
    /// # Errors
    /// `Field` if the name is empty, too long or taken.
    pub async fn create_account(&self, name: &str) -> Result<Account, DirectoryError> {
        self.create_account_with(name, AccountDefaults::default())
            .await
    }

    /// Creates an account with these defaults.
    ///
    /// # Errors
    /// The same as for [`create_account`](Self::create_account).
    pub async fn create_account_with(
        &self,
        name: &str,
        defaults: AccountDefaults,
    ) -> Result<Account, DirectoryError> {
        let name = name.trim();
        check_length("name", name, 1, MAX_NAME)?;
        let account = Account {
            id: self.inner.ids.allocate().await?,
            name: name.to_owned(),
            created_at: self.now(),
            on_ambiguous: defaults.on_ambiguous,
            stop_words: Vec::new(),
            ambiguous_words_stop: OptOutScope::All,
            opt_out_confirmation: None,
            country: defaults.country,
        };
        match self.store().write(account_rows(&account).into()).await? {
            WriteResult::Applied => Ok(account),
            WriteResult::Conflict { .. } => Err(DirectoryError::taken("name")),
        }
    }

    /// # Errors
    /// An error of the store.
    pub async fn account(&self, id: AccountId) -> Result<Option<Account>, DirectoryError> {
        Ok(ACCOUNTS.row((), id).get(self.store()).await?)
    }

    /// Changes an account. Other nodes use its new defaults after [`CACHE_TTL`] at the latest.
    ///
    /// # Errors
    /// `NotFound` if the account does not exist.
    pub async fn change_account(
        &self,
        id: AccountId,
        change: impl Fn(&mut Account) + Send,
    ) -> Result<Account, DirectoryError> {
        let put = move |account: &mut Account| {
            change(account);
            Ok(Change::Put(Vec::new()))
        };
        let (_, account) = ACCOUNTS.row((), id).update(self.store(), put).await?;
        let until = self.inner.clock.mono() + CACHE_TTL;
        let defaults = &self.inner.defaults;
        defaults.insert_written(id, (AccountDefaults::from(&account), until));
        Ok(account)
    }

    /// # Errors
    /// An error of the store.
    pub async fn defaults(&self, id: AccountId) -> Result<AccountDefaults, DirectoryError> {
        let (defaults, now) = (&self.inner.defaults, self.inner.clock.mono());
        let cached = defaults.get(&id).filter(|(_, until)| now < *until);
        if let Some((cached_defaults, _)) = cached {
            return Ok(cached_defaults);
        }
        let version = defaults.version();
        let account = self.account(id).await?;
        let read = account.as_ref().map(AccountDefaults::from);
        let read = read.unwrap_or_default();
        defaults.insert_read(version, id, (read, now + CACHE_TTL));
        Ok(read)
    }

    /// Returns how an account reads replies, and the text with which it confirms an opt-out.
    pub(crate) async fn opt_out_rules(
        &self,
        id: AccountId,
    ) -> Result<(StopWords, Option<String>), StoreError> {
        let account = ACCOUNTS.row((), id).get(self.store()).await?;
        Ok(account.map_or_else(Default::default, |account| {
            let words = StopWords::new(&account.stop_words, account.ambiguous_words_stop);
            (words, account.opt_out_confirmation)
        }))
    }

    /// Returns all accounts, oldest first.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn accounts(&self) -> Result<Vec<Account>, DirectoryError> {
        Ok(ACCOUNTS.scan(()).all(self.store()).await?)
    }

    /// Creates a user. The email is unique in the whole store.
    ///
    /// # Errors
    /// `Field` if a value is invalid or the email is taken, `NotFound` if the account does not
    /// exist.
    pub async fn create_user(
        &self,
        account: AccountId,
        email: &str,
        name: &str,
        password: &str,
    ) -> Result<User, DirectoryError> {
        if let Some(error) = check_user(email, Some(name), password).into_iter().next() {
            return Err(error);
        }
        if self.account(account).await?.is_none() {
            return Err(DirectoryError::NotFound("account"));
        }
        let user = User {
            id: self.inner.ids.allocate().await?,
            account,
            email: normal_email(email),
            name: name.to_owned(),
            password_hash: self.hash_password(password).await?,
            created_at: self.now(),
        };
        match self.store().write(user_rows(&user).into()).await? {
            WriteResult::Applied => Ok(user),
            WriteResult::Conflict { .. } => Err(DirectoryError::taken("email")),
        }
    }

    /// # Errors
    /// An error of the store.
    pub async fn user(
        &self,
        account: AccountId,
        id: UserId,
    ) -> Result<Option<User>, DirectoryError> {
        Ok(USERS.row(account, id).get(self.store()).await?)
    }

    /// Returns the users of an account, oldest first.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn users(&self, account: AccountId) -> Result<Vec<User>, DirectoryError> {
        Ok(USERS.scan(account).all(self.store()).await?)
    }

    /// Returns the argon2id hash of a password. Runs on a thread for blocking work.
    pub(super) async fn hash_password(&self, password: &str) -> Result<String, DirectoryError> {
        let password = password.to_owned();
        self.hashing(move || {
            let hash = Argon2::default()
                .hash_password(password.as_bytes())
                .map_err(|error| failed("hash a password", &error))?;
            Ok(hash.to_string())
        })
        .await
    }

    /// Whether a password matches a hash. Runs on a thread for blocking work.
    pub(super) async fn verify_password(
        &self,
        password: &str,
        hash: String,
    ) -> Result<bool, DirectoryError> {
        let password = password.to_owned();
        self.hashing(move || {
            let hash =
                PasswordHash::new(&hash).map_err(|error| failed("read a password hash", &error))?;
            Ok(Argon2::default()
                .verify_password(password.as_bytes(), &hash)
                .is_ok())
        })
        .await
    }

    async fn hashing<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, DirectoryError> {
        let _turn = self
            .inner
            .logins
            .acquire_hash_slot()
            .await
            .ok_or(DirectoryError::Busy)?;
        let done = self.inner.tracker.spawn_blocking(work).await;
        Ok(done.map_err(|error| failed("hash a password", &error))??)
    }
}

fn failed(operation: &'static str, error: &dyn std::fmt::Display) -> StoreError {
    StoreError::Io {
        operation,
        reason: error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, TWO, assert_key, id};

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
