//! Logins and sessions of dashboard users.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{OnceCell, Semaphore, SemaphorePermit};
use zajil_model::id::{AccountId, UserId};
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::{RowKey, RowWrite, StoreError, Table};

use super::accounts::{EMAIL, MAX_EMAIL, MAX_PASSWORD, normal_email};
use super::requests::{Login, SessionUser};
use super::rows::{decode_number, encode, encode_number, load, unique_name_row_key};
use super::{Directory, DirectoryError, LoginError, secret};
use crate::runtime::cache::Cache;

/// Duration of a session: a working day.
const SESSION_LENGTH: Duration = Duration::from_secs(12 * 3_600);

/// Maximum number of sessions of a user. Another login ends the oldest one.
const SESSIONS_PER_USER: usize = 100;

/// Maximum number of passwords that are hashed at once. Each takes 30 ms of a core and 19 MiB.
const MAX_CONCURRENT_HASHES: usize = 2;

/// Maximum number of logins that wait for hashing: a second of work. Further logins are refused.
const MAX_WAITING_LOGINS: usize = 64;

/// Maximum number of cached failure counts. Each pair of email and IP address has its own count.
const FAILURE_CACHE_CAPACITY: usize = 20_000;

/// Number of failures after which the next login must wait. Earlier failures cause no delay,
/// because people mistype.
const FREE_FAILURES: u32 = 3;

/// Maximum delay after failed logins.
const MAX_WAIT: Duration = Duration::from_secs(900);

#[derive(Debug)]
pub(super) struct LoginLimiter {
    hashing: Semaphore,
    waiting: Semaphore,
    failures: Cache<(String, IpAddr), Arc<Mutex<LoginFailures>>>,
    /// Hash of a random password. The password of an unknown user is compared with it, so that the
    /// response takes as long as for a known user.
    dummy: OnceCell<String>,
}

#[derive(Clone, Copy, Debug, Default)]
struct LoginFailures {
    count: u32,
    next_attempt_at: Mono,
}

#[derive(Debug, Serialize, Deserialize)]
struct SessionRow {
    account: AccountId,
    user: UserId,
    expires_at: Timestamp,
}

impl LoginLimiter {
    pub(super) fn new() -> Self {
        Self {
            hashing: Semaphore::new(MAX_CONCURRENT_HASHES),
            waiting: Semaphore::new(MAX_WAITING_LOGINS),
            failures: Cache::new(FAILURE_CACHE_CAPACITY),
            dummy: OnceCell::new(),
        }
    }

    /// Waits for a permit to hash a password. Returns `None` if too many logins wait.
    pub(super) async fn acquire_hash_slot(&self) -> Option<SemaphorePermit<'_>> {
        let _waiting = self.waiting.try_acquire().ok()?;
        self.hashing.acquire().await.ok()
    }
}

impl LoginFailures {
    /// Returns the seconds until the next attempt is accepted, or `None` if it is accepted now.
    fn wait(&self, now: Mono) -> Option<u64> {
        let wait = self.next_attempt_at.since(now);
        (!wait.is_zero()).then(|| wait.as_secs() + 1)
    }

    /// Counts an attempt as failed. Call this before the password is checked. Otherwise, concurrent
    /// attempts would avoid the delay.
    fn count(&mut self, now: Mono) {
        self.count = self.count.saturating_add(1);
        if self.count >= FREE_FAILURES {
            let doubled = 1_u64 << (self.count - FREE_FAILURES).min(16);
            self.next_attempt_at = now + Duration::from_secs(doubled).min(MAX_WAIT);
        }
    }
}

fn session_row_key(token: &str) -> RowKey {
    RowKey::new(Table::Sessions, secret::hash(token), [])
}

/// Partition with the sessions of a user, sorted by their end.
fn of_user(user: UserId) -> Vec<u8> {
    let mut partition = b"user".to_vec();
    partition.extend_from_slice(&encode_number(user.get()));
    partition
}

fn listed_row_key(user: UserId, expires_at: Timestamp, hash: &[u8; 32]) -> RowKey {
    let mut sort = encode_number(expires_at.as_micros().unsigned_abs()).to_vec();
    sort.extend_from_slice(hash);
    RowKey::new(Table::Sessions, of_user(user), sort)
}

impl Directory {
    /// Signs a user in. Failures for an email from one IP address increase the delay before the
    /// next attempt.
    ///
    /// # Errors
    /// `Wrong` for an unknown user or a wrong password, `Wait` if the delay has not passed.
    pub async fn login(
        &self,
        email: &str,
        password: &str,
        address: IpAddr,
    ) -> Result<Login, LoginError> {
        let email = normal_email(email);
        if email.len() > MAX_EMAIL * 4 || password.len() > MAX_PASSWORD * 4 {
            return Err(LoginError::Wrong);
        }
        let key = (email, address);
        let failures = self.failures_of(&key);
        {
            let now = self.inner.clock.mono();
            let mut failures = failures.lock();
            if let Some(seconds) = failures.wait(now) {
                return Err(LoginError::Wait(seconds));
            }
            failures.count(now);
        }
        let user = self.user_of_email(&key.0).await?;
        let hash = match &user {
            Some(user) => user.password_hash.clone(),
            None => self.dummy_hash().await?,
        };
        let right = self.verify_password(password, hash).await?;
        let Some(user) = user.filter(|_| right) else {
            return Err(LoginError::Wrong);
        };
        self.inner.logins.failures.forget(&key);
        Ok(self.begin_session(user).await?)
    }

    /// Ends a session, if it exists.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn logout(&self, token: &str) -> Result<(), DirectoryError> {
        let row = session_row_key(token);
        if let Some(session) = load::<SessionRow>(self.store(), "session", &row).await? {
            let listed = listed_row_key(session.user, session.expires_at, &secret::hash(token));
            self.store()
                .write(vec![RowWrite::delete(row), RowWrite::delete(listed)])
                .await?;
        }
        Ok(())
    }

    /// Returns the user of a session token, or `None` if the session is unknown or has ended.
    ///
    /// # Errors
    /// An error of the store.
    pub async fn session(&self, token: &str) -> Result<Option<SessionUser>, DirectoryError> {
        let session: Option<SessionRow> =
            load(self.store(), "session", &session_row_key(token)).await?;
        let Some(session) = session.filter(|session| self.now() < session.expires_at) else {
            return Ok(None);
        };
        let user = self.user(session.account, session.user).await?;
        Ok(user.map(|user| SessionUser {
            user: Arc::new(user),
            expires_at: session.expires_at,
        }))
    }

    fn failures_of(&self, key: &(String, IpAddr)) -> Arc<Mutex<LoginFailures>> {
        let cache = &self.inner.logins.failures;
        cache.get(key).unwrap_or_else(|| {
            let fresh = Arc::default();
            cache.insert_written(key.clone(), Arc::clone(&fresh));
            fresh
        })
    }

    async fn user_of_email(&self, email: &str) -> Result<Option<super::User>, DirectoryError> {
        let Some(row) = self
            .store()
            .row(&unique_name_row_key(EMAIL, None, email.as_bytes()))
            .await?
        else {
            return Ok(None);
        };
        let ids = (
            decode_number(&row.value),
            row.value.get(8..).and_then(decode_number),
        );
        let ids = (ids.0.and_then(AccountId::new), ids.1.and_then(UserId::new));
        let (Some(account), Some(user)) = ids else {
            let detail = "not two ids".to_owned();
            return Err(StoreError::Corrupt {
                what: "email",
                detail,
            }
            .into());
        };
        self.user(account, user).await
    }

    async fn dummy_hash(&self) -> Result<String, DirectoryError> {
        let hash = self.inner.logins.dummy.get_or_try_init(|| async {
            let password = secret::new_token()?;
            self.hash_password(&password).await
        });
        hash.await.cloned()
    }

    async fn begin_session(&self, user: super::User) -> Result<Login, DirectoryError> {
        let token = secret::new_token()?;
        let expires_at = self.now() + SESSION_LENGTH;
        let session = SessionRow {
            account: user.account,
            user: user.id,
            expires_at,
        };
        let mut writes = self.ended_sessions(user.id).await?;
        let row = session_row_key(&token);
        writes.push(RowWrite::put(row.clone(), encode(&session)));
        let listed = listed_row_key(user.id, expires_at, &secret::hash(&token));
        writes.push(RowWrite::put(listed, row.partition));
        self.store().write(writes).await?;
        Ok(Login {
            token,
            expires_at,
            user,
        })
    }

    /// Returns writes that delete the expired sessions of a user. If there is no room for another
    /// session, they also delete the oldest one.
    async fn ended_sessions(&self, user: UserId) -> Result<Vec<RowWrite>, DirectoryError> {
        let partition = of_user(user);
        let listed = self
            .store()
            .rows(Table::Sessions, &partition, None, SESSIONS_PER_USER, false)
            .await?;
        let now = encode_number(self.now().as_micros().unsigned_abs());
        let mut writes = Vec::new();
        let too_many = (listed.len() + 1).saturating_sub(SESSIONS_PER_USER);
        for (index, row) in listed.into_iter().enumerate() {
            if index < too_many || row.key.sort.as_slice() < now.as_slice() {
                writes.push(RowWrite::delete(RowKey::new(
                    Table::Sessions,
                    row.value,
                    [],
                )));
                writes.push(RowWrite::delete(row.key));
            }
        }
        Ok(writes)
    }
}

impl From<DirectoryError> for LoginError {
    fn from(error: DirectoryError) -> Self {
        match error {
            DirectoryError::Store(error) => Self::Store(error),
            DirectoryError::Busy | DirectoryError::Field { .. } | DirectoryError::NotFound(_) => {
                Self::Wait(1)
            }
        }
    }
}
