//! Authentication of API keys, the first step of every request to the Integration API.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use zajil_actors_runtime::cache::Cache;
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_model::id::KeyId;
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_storage::StoreError;
use zajil_tasks::{Tasks, boxed};

use super::{HASHES, KEYS};
use crate::directory::Directory;
use crate::directory::accounts::ACCOUNTS;
use crate::directory::records::ApiKey;
use crate::directory::{AuthError, secret};

/// Maximum number of cached keys: as many as a large node has in use. Each takes about 500 bytes.
const KEY_CACHE_CAPACITY: usize = 50_000;

/// Maximum number of cached unknown keys. They have a cache of their own, so that guessed keys
/// cannot evict real ones.
const UNKNOWN_CACHE_CAPACITY: usize = 10_000;

/// Minimum time between two writes of a key's last use.
const USE_WRITE_INTERVAL: Duration = Duration::from_secs(60);

/// Maximum number of concurrent writes of last uses. If it is reached, the write is skipped until
/// the key is used again.
const MAX_CONCURRENT_USE_WRITES: usize = 64;

#[derive(Debug)]
pub(in crate::directory) struct KeyCache {
    known: ReadCache<[u8; 32], Arc<CachedKey>>,
    unknown: Cache<[u8; 32], Mono>,
    /// When this node last wrote the use of each key.
    used: Cache<KeyId, Mono>,
    writing: Arc<Semaphore>,
}

#[derive(Debug)]
struct CachedKey {
    key: Arc<ApiKey>,
    /// End of the validity of this secret text. Only set if a rotation has replaced the text.
    expires_at: Option<Timestamp>,
    is_suspended: bool,
}

impl KeyCache {
    pub(in crate::directory) fn new(clock: &Arc<dyn Clock>, tasks: &Tasks) -> Self {
        Self {
            known: ReadCache::new(KEY_CACHE_CAPACITY, Lifetime::SETTINGS, clock, tasks),
            unknown: Cache::new(UNKNOWN_CACHE_CAPACITY),
            used: Cache::new(KEY_CACHE_CAPACITY),
            writing: Arc::new(Semaphore::new(MAX_CONCURRENT_USE_WRITES)),
        }
    }

    /// Cached keys contain settings of their accounts.
    pub(in crate::directory) fn forget_all(&self) {
        self.known.clear();
    }

    pub(super) fn forget(&self, key: &ApiKey) {
        self.known.forget(&key.hash);
        self.unknown.forget(&key.hash);
        if let Some(former) = &key.former {
            self.known.forget(&former.hash);
        }
    }
}

impl Directory {
    /// Returns the key with this text, if it is valid now and from this address.
    ///
    /// # Errors
    /// `AddressNotAllowed` if only the address is wrong, `Invalid` if the key is not valid.
    #[boxed]
    pub async fn authenticate(
        &self,
        text: &str,
        address: IpAddr,
        now: Timestamp,
    ) -> Result<Arc<ApiKey>, AuthError> {
        if !secret::looks_like_key(text) {
            return Err(AuthError::Invalid);
        }
        let hash = secret::hash(text);
        let read = || {
            let (directory, is_well_formed) = (self.clone(), secret::is_well_formed(text));
            async move { directory.read_key(hash, is_well_formed).await }
        };
        let cached = self.inner.keys.known.find(&hash, read).await?;
        let cached = cached.ok_or(AuthError::Invalid)?;
        let key = &cached.key;
        let has_expired = [cached.expires_at, key.expires_at]
            .into_iter()
            .flatten()
            .any(|end| end <= now);
        if has_expired || key.revoked_at.is_some() {
            return Err(AuthError::Invalid);
        }
        if !key.allows_address(address) {
            return Err(AuthError::AddressNotAllowed(Arc::clone(key)));
        }
        if cached.is_suspended {
            return Err(AuthError::Suspended);
        }
        self.note_use(key, now);
        Ok(Arc::clone(key))
    }

    /// A key contains a checksum, so mistyped keys cause no read of the store.
    async fn read_key(
        &self,
        hash: [u8; 32],
        is_well_formed: bool,
    ) -> Result<Option<Arc<CachedKey>>, StoreError> {
        let (unknown, now) = (&self.inner.keys.unknown, self.inner.clock.mono());
        if !is_well_formed || unknown.get(&hash).is_some_and(|until| now < until) {
            return Ok(None);
        }
        let version = unknown.version();
        let Some(mut key) = self.key_of_hash(&hash).await? else {
            unknown.insert_read(version, hash, now + Lifetime::SETTINGS.usable);
            return Ok(None);
        };
        let former = key.former.as_ref().filter(|former| former.hash == hash);
        let expires_at = former.map(|former| former.until);
        if expires_at.is_none() && key.hash != hash {
            return Ok(None);
        }
        let account = ACCOUNTS.row((), key.account).get(self.store()).await?;
        let cap = account.as_ref().and_then(|account| account.max_rate_limit);
        key.rate_limit = key.rate_limit.min(cap.unwrap_or(u64::MAX));
        let cached = Arc::new(CachedKey {
            is_suspended: account.is_some_and(|account| account.suspended),
            key: Arc::new(key),
            expires_at,
        });
        Ok(Some(cached))
    }

    async fn key_of_hash(&self, hash: &[u8; 32]) -> Result<Option<ApiKey>, StoreError> {
        match HASHES.row(*hash, ()).get(self.store()).await? {
            Some((account, id)) => KEYS.row(account, id).get(self.store()).await,
            None => Ok(None),
        }
    }

    /// Writes the time of the last use of a key in the background, at most once a minute.
    fn note_use(&self, key: &ApiKey, now: Timestamp) {
        if key
            .last_used_at
            .is_some_and(|at| now < at + USE_WRITE_INTERVAL)
        {
            return;
        }
        let Ok(permit) = Arc::clone(&self.inner.keys.writing).try_acquire_owned() else {
            return;
        };
        let mono = self.inner.clock.mono();
        if !self
            .inner
            .keys
            .used
            .is_due(key.id, mono, USE_WRITE_INTERVAL)
        {
            return;
        }
        let (directory, account, id) = (self.clone(), key.account, key.id);
        self.inner.tracker.spawn(async move {
            let _permit = permit;
            let noted = directory
                .change_key(account, id, |key| {
                    key.last_used_at = key.last_used_at.max(Some(now));
                    Ok(Vec::new())
                })
                .await;
            if let Err(error) = noted {
                tracing::warn!(key = %id, %error, "cannot write the last use of a key");
            }
        });
    }
}
