//! Authentication of API keys, the first step of every request to the Integration API.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use tokio::sync::Semaphore;
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::StoreError;

use super::{HASHES, KEYS};
use crate::directory::accounts::ACCOUNTS;
use crate::directory::records::ApiKey;
use crate::directory::{AuthError, Directory, secret};
use crate::runtime::cache::Cache;

/// Maximum age of a cached key, and so the time until a revocation applies on all nodes.
const CACHE_TTL: Duration = Duration::from_secs(5);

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
    known: Cache<[u8; 32], Arc<CachedKey>>,
    unknown: Cache<[u8; 32], Mono>,
    writing: Arc<Semaphore>,
}

#[derive(Debug)]
struct CachedKey {
    key: Arc<ApiKey>,
    /// End of the validity of this secret text. Only set if a rotation has replaced the text.
    expires_at: Option<Timestamp>,
    cached_until: Mono,
    is_suspended: bool,
    /// Last use that was written to the store, in microseconds.
    use_written: AtomicI64,
}

impl KeyCache {
    pub(in crate::directory) fn new() -> Self {
        Self {
            known: Cache::new(KEY_CACHE_CAPACITY),
            unknown: Cache::new(UNKNOWN_CACHE_CAPACITY),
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
        let mono = self.inner.clock.mono();
        let cached = self.inner.keys.known.get(&hash);
        let cached = match cached.filter(|cached| mono < cached.cached_until) {
            Some(cached) => cached,
            // A key contains a checksum, so mistyped keys cause no read of the store. Cached keys
            // have passed this check before.
            None if !secret::is_well_formed(text) => return Err(AuthError::Invalid),
            None => self
                .find_key(&hash, mono)
                .await?
                .ok_or(AuthError::Invalid)?,
        };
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
        self.note_use(&cached, now);
        Ok(Arc::clone(key))
    }

    /// Reads the key with this hash, and caches the result.
    async fn find_key(
        &self,
        hash: &[u8; 32],
        mono: Mono,
    ) -> Result<Option<Arc<CachedKey>>, StoreError> {
        let keys = &self.inner.keys;
        if keys.unknown.get(hash).is_some_and(|until| mono < until) {
            return Ok(None);
        }
        let (version, unknown_version) = (keys.known.version(), keys.unknown.version());
        let Some(mut key) = self.key_of_hash(hash).await? else {
            keys.unknown
                .insert_read(unknown_version, *hash, mono + CACHE_TTL);
            return Ok(None);
        };
        let former = key.former.as_ref().filter(|former| former.hash == *hash);
        let expires_at = former.map(|former| former.until);
        if expires_at.is_none() && key.hash != *hash {
            return Ok(None);
        }
        let use_written = key.last_used_at.map_or(i64::MIN, Timestamp::as_micros);
        let account = ACCOUNTS.row((), key.account).get(self.store()).await?;
        let cap = account.as_ref().and_then(|account| account.max_rate_limit);
        key.rate_limit = key.rate_limit.min(cap.unwrap_or(u64::MAX));
        let cached = Arc::new(CachedKey {
            is_suspended: account.is_some_and(|account| account.suspended),
            key: Arc::new(key),
            expires_at,
            cached_until: mono + CACHE_TTL,
            use_written: AtomicI64::new(use_written),
        });
        keys.known.insert_read(version, *hash, Arc::clone(&cached));
        Ok(Some(cached))
    }

    async fn key_of_hash(&self, hash: &[u8; 32]) -> Result<Option<ApiKey>, StoreError> {
        match HASHES.row(*hash, ()).get(self.store()).await? {
            Some((account, id)) => KEYS.row(account, id).get(self.store()).await,
            None => Ok(None),
        }
    }

    /// Writes the time of the last use of a key in the background, at most once a minute.
    fn note_use(&self, cached: &CachedKey, now: Timestamp) {
        let written = cached.use_written.load(Ordering::Relaxed);
        let due = Timestamp::from_micros(written) + USE_WRITE_INTERVAL;
        if now < due {
            return;
        }
        let Ok(permit) = Arc::clone(&self.inner.keys.writing).try_acquire_owned() else {
            return;
        };
        let micros = now.as_micros();
        let order = Ordering::Relaxed;
        if cached
            .use_written
            .compare_exchange(written, micros, order, order)
            .is_err()
        {
            return;
        }
        let (directory, account, id) = (self.clone(), cached.key.account, cached.key.id);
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
