//! Owner of an idempotency key: the node that reads and writes its stored responses.
//!
//! The first bytes of the key's hash select a shard, and the node that owns the shard owns the key.

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use tokio::sync::MutexGuard;
use tokio::time::timeout;
use zajil_actors_runtime::shard_router::{CALL_TIMEOUT, OwnerError, OwnerRequest};
use zajil_cluster::ShardLocation;
use zajil_model::id::{Epoch, Shard};
use zajil_storage::idempotency::KeyHash;
use zajil_storage::{Row, StoreError, Table};

use super::{Idempotency, IdempotencyError};

/// Number of locks that all keys share: enough that requests in flight rarely collide.
const LOCKS: usize = 4_096;

/// Maximum number of cached keys without a response, which take 3 MB. A key is removed when its
/// first response is written, so only requests in flight need this cache.
const UNUSED_KEYS: usize = 65_536;

/// Maximum number of responses that are read for one key. Usually there is only one. Another one is
/// added if an owner stopped after it had stored a response, but before the messages were accepted.
const MAX_STORED_RESPONSES: usize = 8;

pub(super) struct KeyOwner {
    locks: Box<[tokio::sync::Mutex<()>]>,
    /// Keys without a response, with the epoch in which they were read.
    pub(super) unused: Mutex<FxHashMap<KeyHash, Epoch>>,
}

impl Default for KeyOwner {
    fn default() -> Self {
        Self {
            locks: (0..LOCKS).map(|_| tokio::sync::Mutex::default()).collect(),
            unused: Mutex::default(),
        }
    }
}

impl KeyOwner {
    pub(super) async fn lock(&self, key: &KeyHash) -> MutexGuard<'_, ()> {
        // Use the last bytes. The first ones select the shard, so they vary little on one node.
        let number = usize::from(u16::from_be_bytes([key[30], key[31]]));
        self.locks[number % LOCKS].lock().await
    }

    pub(super) fn remember_unused(&self, key: KeyHash, epoch: Epoch) {
        let mut unused = self.unused.lock();
        if unused.len() >= UNUSED_KEYS {
            // Most of these keys belong to requests that were refused and write no response. The
            // others are read again.
            unused.clear();
        }
        unused.insert(key, epoch);
    }
}

impl Idempotency {
    /// Returns the shard whose owner decides about a key.
    fn shard(&self, key: &KeyHash) -> Shard {
        let number =
            u16::from_be_bytes([key[0], key[1]]) % self.0.shard_router.ownership().shards();
        Shard::new(number).expect("there are at most 1,024 shards")
    }

    /// Executes a request on the owner of a key, and repeats it while the shard moves.
    pub(super) async fn call<Q, T>(&self, key: &KeyHash, request: &Q) -> Result<T, IdempotencyError>
    where
        Q: OwnerRequest<Owner = Self, Response = Result<T, StoreError>>,
    {
        let call = self
            .0
            .shard_router
            .execute(self.shard(key), request.clone(), self);
        match timeout(CALL_TIMEOUT, call).await {
            Err(_) | Ok(Ok(Err(StoreError::NotOpen(_)))) => Err(OwnerError::Unreachable.into()),
            Ok(response) => Ok(response??),
        }
    }

    /// Returns the responses under a key, newest first.
    pub(super) async fn responses(&self, key: &[u8]) -> Result<Vec<Row>, StoreError> {
        let store = &self.0.store;
        store
            .rows(Table::Idempotency, key, None, MAX_STORED_RESPONSES, true)
            .await
    }

    /// Returns the epoch under which this node owns the shard of a key. Fails without a lease, so
    /// that requests whose results would not count leave the database to the lease's renewal.
    pub(super) fn epoch(&self, key: &KeyHash) -> Result<Epoch, StoreError> {
        let shard = self.shard(key);
        match self.0.shard_router.ownership().locate(shard) {
            ShardLocation::Local(epoch) => self.confirm(key, epoch).map(|()| epoch),
            ShardLocation::Remote(..) | ShardLocation::Moving | ShardLocation::Unowned => {
                Err(StoreError::NotOpen(shard))
            }
        }
    }

    /// Fails if this node no longer owns the shard of a key.
    pub(super) fn confirm(&self, key: &KeyHash, epoch: Epoch) -> Result<(), StoreError> {
        let (shard, now) = (self.shard(key), self.0.clock.mono());
        let ownership = self.0.shard_router.ownership();
        if ownership.may_answer_for(shard, epoch, now) {
            Ok(())
        } else {
            Err(StoreError::NotOpen(shard))
        }
    }
}
