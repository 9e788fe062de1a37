//! Logins and sessions of dashboard users.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{OnceCell, Semaphore, SemaphorePermit};
use zajil_model::id::{AccountId, UserId};
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::{RowWrite, Table};

use super::requests::{Login, SessionUser};
use super::users::{EMAILS, MAX_EMAIL, MAX_PASSWORD, normal_email};
use super::{Directory, DirectoryError, LoginError, secret};
use crate::rows::TypedTable;
use crate::runtime::cache::Cache;

/// Sessions by the hash of their token.
const SESSIONS: TypedTable<[u8; 32], (), SessionRow> = TypedTable::new(Table::Sessions, "session");

/// Hashes of the sessions of a user, sorted by the end of the session.
const LISTED: TypedTable<UserId, (Timestamp, [u8; 32]), [u8; 32]> =
    TypedTable::plain(Table::Sessions, "session of a user").prefixed("user");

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
    #[serde(default)]
    generation: u64,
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
        let user = self.check_password(email, password, address).await?;
        if self.is_suspended(user.account).await? {
            return Err(LoginError::Suspended);
        }
        Ok(self.begin_session(user).await?)
    }

    /// Like [`Self::login`], without a new session.
    pub async fn check_password(
        &self,
        email: &str,
        password: &str,
        address: IpAddr,
    ) -> Result<super::User, LoginError> {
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
        let Some(user) = user.filter(|user| right && !user.disabled) else {
            return Err(LoginError::Wrong);
        };
        self.inner.logins.failures.forget(&key);
        Ok(user)
    }

    /// Ends a session, if it exists.
    pub async fn logout(&self, token: &str) -> Result<(), DirectoryError> {
        let hash = secret::hash(token);
        let row = SESSIONS.row(hash, ());
        if let Some(session) = row.get(self.store()).await? {
            let listed = LISTED.row(session.user, (session.expires_at, hash));
            let deletes = vec![row.delete(), listed.delete()];
            self.store().write(deletes).await?;
        }
        Ok(())
    }

    /// Returns the user of a session token, or `None` if the session is unknown or has ended.
    pub async fn session(&self, token: &str) -> Result<Option<SessionUser>, DirectoryError> {
        let row = SESSIONS.row(secret::hash(token), ());
        let session = row.get(self.store()).await?;
        let Some(session) = session.filter(|session| self.now() < session.expires_at) else {
            return Ok(None);
        };
        let user = self.user(session.account, session.user).await?;
        let user = user.filter(|user| user.generation == session.generation);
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

    pub async fn user_of_email(&self, email: &str) -> Result<Option<super::User>, DirectoryError> {
        match EMAILS
            .row(normal_email(email), ())
            .get(self.store())
            .await?
        {
            Some((account, user)) => self.user(account, user).await,
            None => Ok(None),
        }
    }

    async fn dummy_hash(&self) -> Result<String, DirectoryError> {
        let hash = self.inner.logins.dummy.get_or_try_init(|| async {
            let password = secret::new_token()?;
            self.hash_password(&password).await
        });
        hash.await.cloned()
    }

    pub async fn begin_session(&self, user: super::User) -> Result<Login, DirectoryError> {
        let token = secret::new_token()?;
        let expires_at = self.now() + SESSION_LENGTH;
        let session = SessionRow {
            account: user.account,
            user: user.id,
            expires_at,
            generation: user.generation,
        };
        let mut writes = self.ended_sessions(user.id, SESSIONS_PER_USER - 1).await?;
        let hash = secret::hash(&token);
        writes.push(SESSIONS.row(hash, ()).put(&session));
        writes.push(LISTED.row(user.id, (expires_at, hash)).put(&hash));
        self.store().write(writes).await?;
        Ok(Login {
            token,
            expires_at,
            user,
        })
    }

    /// Returns writes that delete the expired sessions of a user, and the oldest beyond `kept`.
    pub(super) async fn ended_sessions(
        &self,
        user: UserId,
        kept: usize,
    ) -> Result<Vec<RowWrite>, DirectoryError> {
        let mut scan = LISTED.scan(user);
        let listed = scan.next(self.store(), SESSIONS_PER_USER).await?;
        let (listed, now) = (listed.unwrap_or_default(), self.now());
        let mut writes = Vec::new();
        let too_many = listed.len().saturating_sub(kept);
        for (index, row) in listed.into_iter().enumerate() {
            if let Some((end, hash)) = row.sort()
                && (index < too_many || end < now)
            {
                writes.extend([SESSIONS.row(hash, ()).delete(), row.delete()]);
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, TWO, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let session = SESSIONS.row([7; 32], ()).key;
        assert_key(&session, Table::Sessions, &[&[7; 32]], &[]);
        let listed = LISTED.row(id(1), (Timestamp::from_micros(2), [7; 32])).key;
        assert_key(&listed, Table::Sessions, &[b"user", ONE], &[TWO, &[7; 32]]);
    }
}
