//! Logins of dashboard users: hashing of passwords, and limits for wrong ones.
//!
//! One client can be many people: an office, or everybody behind a proxy that is not configured. So
//! the limit of a client spares the users who are known to sign in from it.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use argon2::Argon2;
use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher, PasswordVerifier};
use parking_lot::Mutex;
use tokio::sync::{OnceCell, Semaphore};
use zajil_actors_runtime::cache::Cache;
use zajil_actors_runtime::rows::Change;
use zajil_model::access::login::{ClientFailures, EmailFailures, client_of};
use zajil_model::access::password::MAX_PASSWORD;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::users::{MAX_EMAIL, USERS, normal_email};
use crate::directory::Directory;
use crate::directory::{DirectoryError, Login, LoginError, User, secret};

/// Maximum number of passwords that are hashed at once. Each takes 30 ms of a core and 19 MiB.
const MAX_CONCURRENT_HASHES: usize = 2;

/// Maximum number of logins that wait for hashing: a second of work. Further logins are refused.
const MAX_WAITING_LOGINS: usize = 64;

/// Maximum number of failure counts of each kind: about 8 MiB in all with ordinary addresses.
const FAILURE_CACHE_CAPACITY: usize = 20_000;

/// Clients that are kept for each user: office, home, phone, or the addresses of a balancer.
const CLIENTS_PER_USER: usize = 16;

/// Time that each refusal of a limited client takes. It is far longer than hashing, so that it
/// does not tell which users exist.
const REFUSAL_TIME: Duration = Duration::from_millis(250);

/// Email address, client and hash of the password. So a reset ends the wait, on every node.
type GuessKey = (String, IpAddr, String);

#[derive(Debug)]
pub(in crate::directory) struct LoginLimiter {
    hashing: Semaphore,
    waiting: Semaphore,
    by_email: Cache<GuessKey, Arc<Mutex<EmailFailures>>>,
    by_client: Cache<IpAddr, Arc<Mutex<ClientFailures>>>,
    /// Hash of a random password. The password of an unknown user is compared with it, so that the
    /// response takes as long as for a known user.
    dummy: OnceCell<String>,
}

impl LoginLimiter {
    pub(in crate::directory) fn new() -> Self {
        Self {
            hashing: Semaphore::new(MAX_CONCURRENT_HASHES),
            waiting: Semaphore::new(MAX_WAITING_LOGINS),
            by_email: Cache::new(FAILURE_CACHE_CAPACITY),
            by_client: Cache::new(FAILURE_CACHE_CAPACITY),
            dummy: OnceCell::new(),
        }
    }
}

impl Directory {
    /// Signs a user in, and remembers their client.
    #[boxed]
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
        let client = client_of(address);
        let remember = |user: &mut User| {
            if user.clients.first() == Some(&client) {
                return Ok(Change::Keep);
            }
            user.clients.retain(|known| *known != client);
            user.clients.insert(0, client);
            user.clients.truncate(CLIENTS_PER_USER);
            Ok::<_, DirectoryError>(Change::Put(Vec::new()))
        };
        let row = USERS.row(user.account, user.id);
        let remembered = row.update(self.store(), remember).await;
        remembered.map_err(DirectoryError::from)?;
        Ok(self.begin_session(user).await?)
    }

    /// Like [`Self::login`], without a new session.
    #[boxed]
    pub async fn check_password(
        &self,
        email: &str,
        password: &str,
        address: IpAddr,
    ) -> Result<User, LoginError> {
        let (email, client) = (normal_email(email), client_of(address));
        if email.len() > MAX_EMAIL * 4 || password.len() > MAX_PASSWORD * 4 {
            return Err(LoginError::Wrong);
        }
        let refusal_time = tokio::time::sleep(REFUSAL_TIME);
        let user = self.user_of_email(&email).await?;
        let by_client = &self.inner.logins.by_client;
        let failures = by_client.get_or_insert(client, Arc::default);
        let admitted = failures.lock().attempt(self.inner.clock.mono());
        let Err(seconds) = admitted else {
            let tried = self.try_password(user, email, password, client).await;
            if tried != Err(LoginError::Wrong) {
                failures.lock().refund();
            }
            return tried;
        };
        let mut refusal = LoginError::Wait(seconds);
        let is_spared = |user: &User| user.clients.is_empty() || user.clients.contains(&client);
        if user.as_ref().is_some_and(is_spared) {
            match self.try_password(user, email, password, client).await {
                Ok(user) => return Ok(user),
                Err(LoginError::Wrong) => refusal = LoginError::WrongWhileLimited(seconds),
                Err(_) => {}
            }
        }
        refusal_time.await;
        Err(refusal)
    }

    async fn try_password(
        &self,
        user: Option<User>,
        email: String,
        password: &str,
        client: IpAddr,
    ) -> Result<User, LoginError> {
        let logins = &self.inner.logins;
        let dummy = || async { self.hash_password(&secret::new_token()?).await };
        let hash = match &user {
            Some(user) => user.password_hash.clone(),
            None => logins.dummy.get_or_try_init(dummy).await?.clone(),
        };
        let key = (email, client, hash.clone());
        let failures = logins.by_email.get_or_insert(key.clone(), Arc::default);
        let admitted = failures.lock().attempt(self.inner.clock.mono());
        admitted.map_err(LoginError::Wait)?;
        let is_right = self.verify_password(password, hash).await?;
        let user = user.filter(|user| is_right && !user.disabled);
        let user = user.ok_or(LoginError::Wrong)?;
        logins.by_email.forget(&key);
        Ok(user)
    }

    /// Returns the argon2id hash of a password. Runs on a thread for blocking work.
    pub(in crate::directory) async fn hash_password(
        &self,
        password: &str,
    ) -> Result<String, DirectoryError> {
        let password = password.to_owned();
        self.hashing(move || {
            let hash = Argon2::default()
                .hash_password(password.as_bytes())
                .map_err(|error| StoreError::io("hash a password", error))?;
            Ok(hash.to_string())
        })
        .await
    }

    /// Whether a password matches a hash. Runs on a thread for blocking work.
    async fn verify_password(&self, password: &str, hash: String) -> Result<bool, DirectoryError> {
        let password = password.to_owned();
        self.hashing(move || {
            let hash = PasswordHash::new(&hash)
                .map_err(|error| StoreError::io("read a password hash", error))?;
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
        let logins = &self.inner.logins;
        let _place = logins.waiting.try_acquire().or(Err(DirectoryError::Busy))?;
        let _turn = logins.hashing.acquire().await;
        let done = self.inner.tracker.spawn_blocking(work).await;
        Ok(done.map_err(|error| StoreError::io("hash a password", error))??)
    }
}

impl From<DirectoryError> for LoginError {
    fn from(error: DirectoryError) -> Self {
        match error {
            DirectoryError::Store(error) => Self::Store(error),
            DirectoryError::Busy | DirectoryError::Field(_) | DirectoryError::NotFound(_) => {
                Self::Wait(1)
            }
        }
    }
}
