//! Hourly quotas of API keys, with one actor for each key in use.
//!
//! Requests are counted in memory, within a reservation that was stored first
//! (`zajil_model::access::quota`). After a crash, the whole reservation counts as used, so a key never gets
//! more requests than its limit. Only requests that need a new reservation wait for the actor.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use ractor::ActorRef;
use serde::{Deserialize, Serialize};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use zajil_actors_runtime::cache::Cache;
use zajil_actors_runtime::owned_actors::OwnedActors;
use zajil_actors_runtime::shard_router::ShardRouter;
pub use zajil_model::access::quota::Quota;
use zajil_model::id::{KeyId, Shard};
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_storage::{RowStore, StoreError};
use zajil_tasks::Tasks;
use zajil_tasks::boxed;

use actor::{QuotaCounter, QuotaMsg};
use kind::QuotaKind;

pub mod actor;
pub mod check;
mod kind;

/// Maximum number of requests of one key that wait for its actor. Requests wait only while the
/// actor reads or writes its row, which takes milliseconds.
const MAX_WAITING_REQUESTS: usize = 4_096;

/// Maximum number of cached quotas. Only used-up quotas are cached, and each takes about 60 bytes.
const USED_UP_CACHE_CAPACITY: usize = 10_000;

/// Time limit for an actor to store its count when its shard moves.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Time limit for all actors to store their counts when the node stops. If an actor exceeds it, its
/// whole reservation counts as used.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// Reason why the quota of a key is unknown. The API responds with 503.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum QuotaError {
    /// Too many requests wait for the actor, or it did not respond in time.
    #[error("the quota of the API key is overloaded")]
    Overloaded,
    /// The shard of the key has moved, and nothing was counted.
    #[error("the quota of the API key is moving to another node")]
    Moved,
    /// Never sent between nodes.
    #[error("node {0}, which counts the requests of this API key, does not respond")]
    Absent(u64),
    #[error("the node is stopping")]
    Stopping,
    #[error(transparent)]
    Store(#[from] StoreError),
}

#[derive(Clone, derive_more::Debug)]
#[debug("KeyQuotas(quotas: {})", _0.quotas.count())]
pub struct KeyQuotas(Arc<KeyQuotasInner>);

struct KeyQuotasInner {
    clock: Arc<dyn Clock>,
    quotas: OwnedActors<QuotaKind>,
    shard_router: ShardRouter,
    /// Used-up quotas, as other nodes returned them. The owner of such a key is not called again
    /// until the key may make its next request.
    used_up: Cache<KeyId, Quota>,
}

struct QuotaHandle {
    actor: ActorRef<QuotaMsg>,
    counter: Arc<Mutex<QuotaCounter>>,
    wait_permits: Arc<Semaphore>,
    /// Monotonic time of the last request, in nanoseconds.
    used_at: AtomicU64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum QuotaOperation {
    Count,
    /// Return the quota that a request would get, without counting a request.
    Peek,
}

/// A request that waits for the actor.
struct QuotaRequest {
    operation: QuotaOperation,
    limit: u64,
    reply: oneshot::Sender<Result<Quota, QuotaError>>,
    /// Released when the request is answered.
    _permit: OwnedSemaphorePermit,
}

impl KeyQuotas {
    /// Must be called within the Tokio runtime.
    pub fn start(
        store: Arc<dyn RowStore>,
        clock: Arc<dyn Clock>,
        tracker: Tasks,
        shard_router: ShardRouter,
    ) -> Self {
        let ports = actor::QuotaPorts {
            store,
            clock: Arc::clone(&clock),
            tracker: tracker.clone(),
        };
        Self(Arc::new(KeyQuotasInner {
            clock,
            quotas: OwnedActors::start(QuotaKind::new(ports), tracker),
            shard_router,
            used_up: Cache::new(USED_UP_CACHE_CAPACITY),
        }))
    }

    /// Stops all actors after they have stored their exact counts.
    #[boxed]
    pub async fn stop(&self) {
        self.0.quotas.end_all(Some(STOP_TIMEOUT)).await;
    }

    /// Stops the actors of a shard that leaves this node, after they have stored their exact
    /// counts.
    #[boxed]
    pub async fn close_shard(&self, shard: Shard) {
        self.0.quotas.end_shard(shard, Some(CLOSE_TIMEOUT)).await;
    }

    /// Returns the actor of a key, started if necessary.
    fn find(&self, key: KeyId) -> Result<Arc<QuotaHandle>, QuotaError> {
        let quotas = &self.0.quotas;
        if let Some(handle) = quotas.read(key, Arc::clone) {
            return Ok(handle);
        }
        if quotas.kind().is_blocked(key) {
            return Err(QuotaError::Overloaded);
        }
        let (handle, _) = quotas.open(key, ()).ok_or(QuotaError::Stopping)?;
        Ok(handle)
    }
}

impl QuotaHandle {
    fn new(actor: ActorRef<QuotaMsg>, counter: Arc<Mutex<QuotaCounter>>, now: Mono) -> Self {
        Self {
            actor,
            counter,
            wait_permits: Arc::new(Semaphore::new(MAX_WAITING_REQUESTS)),
            used_at: AtomicU64::new(now.as_nanos()),
        }
    }

    /// Returns `None` if the actor must reserve more requests first.
    fn answer(&self, operation: QuotaOperation, limit: u64, now: Timestamp) -> Option<Quota> {
        let (quota, low) = self.counter.lock().answer(operation, limit, now)?;
        if low {
            // If the actor has stopped, the next request that needs it starts another.
            self.actor.send_message(QuotaMsg::Low(limit)).ok();
        }
        Some(quota)
    }

    fn touch(&self, now: Mono) {
        self.used_at.store(now.as_nanos(), Ordering::Relaxed);
    }

    fn used_at(&self) -> Mono {
        Mono::from_nanos(self.used_at.load(Ordering::Relaxed))
    }
}
