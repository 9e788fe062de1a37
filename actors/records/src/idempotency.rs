//! Idempotency keys: a repeated request gets the stored response.
//!
//! For a request that sends messages, the response is stored before the messages, together with
//! their reserved ids. After a crash, the owner of these ids determines whether the messages exist.
//! So a crash can neither repeat the request nor lose its response
//! (`docs/internals/ARCHITECTURE.md#idempotency-keys`).
//!
//! Each key has its own database requests. Combining up to ten keys in one request was measured,
//! and was slower.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use zajil_actors_runtime::ids::ShardClocks;
use zajil_actors_runtime::rows::decode;
use zajil_actors_runtime::shard_router::{OwnerError, ShardRouter};
use zajil_model::id::{AccountId, BatchId, InstanceId};
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::idempotency::{KeyHash, RESPONSE_TTL};
use zajil_storage::{Store, StoreError};

/// How long a duplicate waits for the first request.
const DUPLICATE_WAIT: Duration = Duration::from_secs(2);

/// Maximum number of running requests with an idempotency key. This is more than a node accepts at
/// once, so the limit is only a safeguard.
const MAX_RUNNING_REQUESTS: usize = 16_384;

/// Maximum number of waiting duplicates. Further duplicates do not wait, and learn that the first
/// request is still running.
const MAX_WAITING_DUPLICATES: usize = 4_096;

mod earlier;
mod owner;
pub mod read;
pub mod replace;
pub mod reservation;
pub mod sweep;
mod ticket;

use owner::KeyOwner;
use reservation::CheckReservation;
pub use reservation::ReservationOutcome;
pub use ticket::Ticket;

/// A key is unique within its account, method and path.
#[derive(Clone, Copy, Debug)]
pub struct Scope<'a> {
    pub account: AccountId,
    pub method: &'a str,
    pub path: &'a str,
    /// Value of the `Idempotency-Key` header.
    pub key: &'a str,
}

#[derive(Debug)]
pub enum IdempotencyStatus {
    /// First request with this key: execute it, and report the result to the ticket.
    Fresh(Ticket),
    /// Response of the first request.
    Replay {
        status: u16,
        body: Vec<u8>,
        at: Timestamp,
    },
    /// The first request is still running.
    InFlight,
    /// The key was used with another body.
    Mismatch,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IdempotencyError {
    #[error("too many requests with idempotency keys are in flight")]
    Overloaded,
    /// Nothing was done for this request.
    #[error("a request with the same idempotency key was faster")]
    Lost,
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The owner of the key, or of the reserved message ids, did not respond.
    #[error(transparent)]
    Owner(#[from] OwnerError),
}

#[derive(Clone, derive_more::Debug)]
#[debug("Idempotency(in flight: {})", _0.running_requests.lock().len())]
pub struct Idempotency(Arc<IdempotencyInner>);

struct IdempotencyInner {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    clocks: Arc<ShardClocks>,
    shard_router: ShardRouter,
    running_requests: Mutex<FxHashMap<KeyHash, RunningRequest>>,
    waiting: Semaphore,
    owner: KeyOwner,
}

#[derive(Clone)]
struct RunningRequest {
    body: [u8; 32],
    ended: CancellationToken,
}

#[derive(Debug, Serialize, Deserialize)]
struct StoredResponse {
    body_hash: [u8; 32],
    at: Timestamp,
    /// Reserved ids of the messages, if the response only counts when these messages exist. `None`
    /// if the request was completed before its response was stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    promise: Option<CheckReservation>,
    /// Set, in place of a response, while the request creates the batch with this id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    creates: Option<BatchId>,
    /// False if any caller of the account may have stored the response.
    #[serde(default)]
    is_separate: bool,
    status: u16,
    /// JSON.
    body: String,
    /// Lets the deletion of the account find the response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    account: Option<AccountId>,
}

impl Idempotency {
    pub fn new(
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        clocks: Arc<ShardClocks>,
        shard_router: ShardRouter,
    ) -> Self {
        Self(Arc::new(IdempotencyInner {
            store,
            clock,
            clocks,
            shard_router,
            running_requests: Mutex::default(),
            waiting: Semaphore::new(MAX_WAITING_DUPLICATES),
            owner: KeyOwner::default(),
        }))
    }

    /// Like [`Self::begin_for`], for a key that the whole account shares.
    pub async fn begin(
        &self,
        scope: Scope<'_>,
        body: &[u8],
    ) -> Result<IdempotencyStatus, IdempotencyError> {
        self.begin_for(&[], scope, body).await
    }

    /// Starts a request. Waits up to 2 s for a running duplicate.
    ///
    /// Callers share their keys only if they are limited to the same `instances`. These are in
    /// ascending order, and empty if the caller may use all.
    ///
    /// # Errors
    /// `Overloaded` if too many requests are running, `Owner` if the owner of the key is silent.
    pub async fn begin_for(
        &self,
        instances: &[InstanceId],
        scope: Scope<'_>,
        body: &[u8],
    ) -> Result<IdempotencyStatus, IdempotencyError> {
        let (shared, key) = (key_hash(scope, &[]), key_hash(scope, instances));
        let body = Sha256::digest(body).into();
        let locked = tokio::time::timeout(DUPLICATE_WAIT, self.lock_key(key, body)).await;
        let lock_result = match locked {
            Ok(lock_result) => lock_result?,
            Err(_) => return Ok(IdempotencyStatus::InFlight),
        };
        let key_lock = match lock_result {
            LockResult::Acquired(key_lock) => key_lock,
            LockResult::BodyMismatch => return Ok(IdempotencyStatus::Mismatch),
            LockResult::Busy => return Ok(IdempotencyStatus::InFlight),
        };
        let responses = self.read(key).await?;
        if let Some((status, _)) = self.check_stored(&responses, body).await? {
            return Ok(status);
        }
        if shared != key
            && let Some(status) = self.check_earlier(shared, body).await?
        {
            return Ok(status);
        }
        Ok(IdempotencyStatus::Fresh(Ticket {
            account: scope.account,
            key_lock,
            body,
            before: responses.into_iter().next(),
            promised: false,
        }))
    }

    /// Locks a key after all earlier requests with it have ended.
    async fn lock_key(&self, key: KeyHash, body: [u8; 32]) -> Result<LockResult, IdempotencyError> {
        loop {
            let running = {
                let mut running_requests = self.0.running_requests.lock();
                match running_requests.get(&key) {
                    Some(running) => running.clone(),
                    None if running_requests.len() >= MAX_RUNNING_REQUESTS => {
                        return Err(IdempotencyError::Overloaded);
                    }
                    None => {
                        let ended = CancellationToken::new();
                        running_requests.insert(
                            key,
                            RunningRequest {
                                body,
                                ended: ended.clone(),
                            },
                        );
                        return Ok(LockResult::Acquired(KeyLock {
                            inner: Arc::clone(&self.0),
                            key,
                            ended,
                        }));
                    }
                }
            };
            if running.body != body {
                return Ok(LockResult::BodyMismatch);
            }
            let Ok(_waiting) = self.0.waiting.try_acquire() else {
                return Ok(LockResult::Busy);
            };
            running.ended.cancelled().await;
        }
    }

    /// Compares a request with the stored responses of a key. Also returns whether the deciding
    /// response belongs only to callers that are limited to the same instances.
    async fn check_stored(
        &self,
        responses: &[Vec<u8>],
        body: [u8; 32],
    ) -> Result<Option<(IdempotencyStatus, bool)>, IdempotencyError> {
        let now = self.0.clock.now();
        for response in responses.iter().filter(|response| !response.is_empty()) {
            let response: StoredResponse = decode("idempotency key", response)?;
            if response.at + RESPONSE_TTL <= now {
                continue;
            }
            if response.creates.is_some() {
                // The request was interrupted, and its repetition goes on with the same batch.
                let mismatch = (IdempotencyStatus::Mismatch, response.is_separate);
                return Ok((response.body_hash != body).then_some(mismatch));
            }
            let outcome = match response.promise {
                Some(promise) => self.reservation_outcome(promise).await?,
                None => ReservationOutcome::Kept,
            };
            let status = match outcome {
                // The messages of this response never existed. An earlier response may be valid.
                ReservationOutcome::Void => continue,
                ReservationOutcome::Kept | ReservationOutcome::Open
                    if response.body_hash != body =>
                {
                    IdempotencyStatus::Mismatch
                }
                ReservationOutcome::Open => IdempotencyStatus::InFlight,
                ReservationOutcome::Kept => IdempotencyStatus::Replay {
                    status: response.status,
                    at: response.at,
                    body: response.body.into_bytes(),
                },
            };
            return Ok(Some((status, response.is_separate)));
        }
        Ok(None)
    }
}

enum LockResult {
    Acquired(KeyLock),
    BodyMismatch,
    Busy,
}

/// Unlocks the key when dropped.
struct KeyLock {
    inner: Arc<IdempotencyInner>,
    key: KeyHash,
    ended: CancellationToken,
}

impl Drop for KeyLock {
    fn drop(&mut self) {
        self.inner.running_requests.lock().remove(&self.key);
        self.ended.cancel();
    }
}

fn key_hash(scope: Scope<'_>, instances: &[InstanceId]) -> KeyHash {
    let mut hash = Sha256::new();
    hash.update(scope.account.get().to_be_bytes());
    for part in [scope.method, scope.path, scope.key] {
        hash.update((part.len() as u64).to_be_bytes());
        hash.update(part.as_bytes());
    }
    for instance in instances {
        hash.update(instance.get().to_be_bytes());
    }
    hash.finalize().into()
}
