//! Requests to the owner of a shard, on this node or another one.
//!
//! While a shard moves, a request waits for its next owner, up to a deadline. After a lost
//! response, a request is repeated only if its type allows that.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use serde::Serialize;
use tokio::time::Instant;
use zajil_cluster::link::{Call, Header, Link, LinkError, RequestOutcome};
use zajil_cluster::{Ownership, ShardLocation};
use zajil_model::cluster::lease::NodeId;
use zajil_model::id::Shard;
use zajil_tasks::boxed;

use crate::ids::OpenMode;
use exchange::{Exchange, Rules, TypedExchange};

mod exchange;
pub mod ownership_store;
mod request;
pub mod routed_store;

pub use crate::owner_request;
pub use ownership_store::earlier::merge_singles;
pub use ownership_store::{StoredOwnership, free_shards};
pub use request::{OwnerRequest, RetryPolicy, Traffic};
pub use routed_store::RoutedStore;
pub use zajil_cluster::link::Method;

/// Time limit of a request with all its attempts. A takeover after a crash takes about 9 s, so most
/// requests succeed in spite of it.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// Minimum delay before a request is retried. The maximum is four times as long. The delay is
/// random, so that waiting requests do not return all at once.
pub const CALL_RETRY_DELAY: Duration = Duration::from_millis(50);

/// From this redirect on, the delay doubles with each one, up to [`MAX_DOUBLINGS`] times. A redirect
/// may have cost database requests, and usually comes from an owner whose lease is late because the
/// database is slow. Quick repetitions would then keep the lease from being renewed.
const FIRST_SLOW_REDIRECT: u32 = 3;

/// The longest delay is then 1.6 s, so a request still notices a renewed lease in time.
const MAX_DOUBLINGS: u32 = 3;

/// Time limit for an owner to confirm a change. The actor only has to reach the change in its
/// mailbox and store it.
pub const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);

/// Time limit of a read. After that, the caller uses the stored state.
pub const READ_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OwnerError {
    /// Nothing was done.
    #[error("the owning node could not be reached in time")]
    Unreachable,
    /// The request may have been executed.
    #[error("the outcome is unknown: the owning node did not respond")]
    Unknown,
}

#[derive(Clone, derive_more::Debug)]
#[debug("ClusterAccess({link:?})")]
pub struct ClusterAccess {
    pub ownership: Ownership,
    /// `None` on a single node.
    pub link: Option<Arc<dyn Link>>,
}

impl ClusterAccess {
    pub fn alone() -> Self {
        Self {
            ownership: Ownership::alone(),
            link: None,
        }
    }

    pub const fn opening(&self) -> OpenMode {
        match self.link {
            Some(_) => OpenMode::ByOwner,
            None => OpenMode::OnDemand,
        }
    }
}

#[derive(Clone, Debug)]
pub struct ShardRouter(Arc<ShardRouterInner>);

#[derive(Debug)]
struct ShardRouterInner {
    cluster_access: ClusterAccess,
    /// Seed of the next random delay.
    delay_seed: AtomicU64,
}

/// Result of a request to the owner of a shard.
#[derive(Debug)]
pub enum Routed<Q: OwnerRequest> {
    /// This node is the owner: the caller executes the request.
    Local(Q),
    /// Response of another node.
    Remote(Q::Response),
}

/// Result of one attempt.
enum CallOutcome {
    Answered,
    /// Nothing was done: retry, perhaps with another owner.
    Retry,
    /// The owner has worked on the request, and could not confirm the result.
    Redirected,
    /// The request may have been executed.
    Unknown,
}

impl ShardRouter {
    pub fn new(cluster_access: ClusterAccess) -> Self {
        let delay_seed = AtomicU64::new(cluster_access.ownership.node().0 << 32);
        Self(Arc::new(ShardRouterInner {
            cluster_access,
            delay_seed,
        }))
    }

    pub fn ownership(&self) -> &Ownership {
        &self.0.cluster_access.ownership
    }

    /// Executes a request on the owner of a shard. If this node is the owner, `owner` executes it.
    ///
    /// After a [redirect](OwnerRequest::REDIRECT), the request follows the shard to its next owner.
    /// If this node still redirects at the time limit, that is the response.
    ///
    /// # Errors
    /// The same as for [`Self::call`].
    pub async fn execute<Q: OwnerRequest>(
        &self,
        shard: Shard,
        mut request: Q,
        owner: &Q::Owner,
    ) -> Result<Q::Response, OwnerError> {
        let (until, mut redirects) = (Instant::now() + Q::TIMEOUT, 0);
        loop {
            request = match self.call_until(shard, request, until).await? {
                Routed::Local(request) => request,
                Routed::Remote(response) => return Ok(response),
            };
            if Q::REDIRECT.is_none() || self.ownership().is_alone() {
                // No second attempt can follow, so the request need not be copied.
                return Ok(request.execute(owner).await);
            }
            let location = self.ownership().locate(shard);
            let response = request.clone().execute(owner).await;
            redirects += 1;
            if !Q::is_redirect(&response) || !self.pause(shard, location, redirects, until).await {
                return Ok(response);
            }
        }
    }

    /// Sends a request to the owner of a shard. If this node is the owner, returns the request, and
    /// the caller must execute it.
    ///
    /// # Errors
    /// No owner executed the request in time, or its outcome is unknown.
    pub async fn call<Q: OwnerRequest>(
        &self,
        shard: Shard,
        request: Q,
    ) -> Result<Routed<Q>, OwnerError> {
        self.call_until(shard, request, Instant::now() + Q::TIMEOUT)
            .await
    }

    async fn call_until<Q: OwnerRequest>(
        &self,
        shard: Shard,
        request: Q,
        until: Instant,
    ) -> Result<Routed<Q>, OwnerError> {
        if matches!(self.ownership().locate(shard), ShardLocation::Local(_)) {
            return Ok(Routed::Local(request));
        }
        let mut exchange = TypedExchange::of(&request);
        self.deliver(shard, &mut exchange, until).await?;
        Ok(match exchange.response {
            Some(response) => Routed::Remote(response),
            None => Routed::Local(request),
        })
    }

    /// Returns when the exchange has a response, or when this node has become the owner.
    #[boxed]
    async fn deliver(
        &self,
        shard: Shard,
        exchange: &mut dyn Exchange,
        until: Instant,
    ) -> Result<(), OwnerError> {
        let (rules, mut encoded, mut lost_at) = (exchange.rules(), None, None);
        let mut redirects = 0;
        loop {
            let location = self.ownership().locate(shard);
            if lost_at.is_some_and(|lost| lost != location) {
                return Err(OwnerError::Unknown);
            }
            let outcome = match location {
                ShardLocation::Local(_) => return Ok(()),
                ShardLocation::Remote(node, epoch) => {
                    let body = encoded.get_or_insert_with(|| exchange.encode()).clone();
                    let header = Header {
                        shard: Some(shard),
                        epoch,
                    };
                    let timeout = until.saturating_duration_since(Instant::now());
                    let call = rules.call(header, body, timeout);
                    self.try_call(shard, node, call, exchange).await
                }
                ShardLocation::Moving | ShardLocation::Unowned => {
                    // Only the shard rows name the next owner.
                    self.ownership().report_unreachable();
                    CallOutcome::Retry
                }
            };
            redirects = match outcome {
                CallOutcome::Redirected => redirects + 1,
                _ => 0,
            };
            match outcome {
                CallOutcome::Answered => return Ok(()),
                CallOutcome::Retry | CallOutcome::Redirected => {}
                CallOutcome::Unknown => match rules.retry {
                    RetryPolicy::Never => return Err(OwnerError::Unknown),
                    RetryPolicy::SameOwner => lost_at = Some(location),
                    RetryPolicy::Always => {}
                },
            }
            if !self.pause(shard, location, redirects, until).await {
                return Err(match lost_at {
                    Some(_) => OwnerError::Unknown,
                    None => OwnerError::Unreachable,
                });
            }
        }
    }

    /// Waits until the known location of the shard differs from `before`.
    #[boxed]
    pub async fn wait_moved(&self, shard: Shard, before: ShardLocation) {
        let mut changed = self.ownership().changed();
        while self.ownership().locate(shard) == before {
            changed.changed().await;
        }
    }

    /// Waits before a retry, at most until the owner changes. Returns whether there is time for it.
    /// `redirects` is the number of redirects in a row that the request has got.
    #[boxed]
    async fn pause(
        &self,
        shard: Shard,
        before: ShardLocation,
        redirects: u32,
        until: Instant,
    ) -> bool {
        let turn = self.0.delay_seed.fetch_add(1, Ordering::Relaxed);
        let wait = CALL_RETRY_DELAY.mul_f64(SmallRng::seed_from_u64(turn).random_range(1.0..4.0));
        let left = until.saturating_duration_since(Instant::now());
        let has_time = wait < left;
        if has_time {
            let doublings = (redirects + 1).saturating_sub(FIRST_SLOW_REDIRECT);
            let longer = wait * 2u32.pow(doublings.min(MAX_DOUBLINGS));
            let wait = longer.min(left / 2).max(wait);
            drop(tokio::time::timeout(wait, self.wait_moved(shard, before)).await);
        }
        has_time
    }

    /// Calls a node, and updates the known owner of the shard if the node refuses.
    async fn try_call(
        &self,
        shard: Shard,
        node: NodeId,
        call: Call,
        exchange: &mut dyn Exchange,
    ) -> CallOutcome {
        let Some(link) = &self.0.cluster_access.link else {
            return CallOutcome::Retry;
        };
        let method = call.method;
        match link.call(node, call).await {
            Ok(reply) => match exchange.receive(&reply) {
                Ok(true) => CallOutcome::Answered,
                Ok(false) => CallOutcome::Redirected,
                Err(error) => {
                    tracing::error!(node = node.0, %method, %error, "cannot decode the response of a node");
                    CallOutcome::Unknown
                }
            },
            Err(LinkError::NotOwner { owner, epoch }) => {
                self.ownership().on_redirect(shard, owner, epoch);
                CallOutcome::Retry
            }
            Err(error) if error.outcome() == RequestOutcome::NotExecuted => {
                if matches!(error, LinkError::Unreachable { .. }) {
                    self.ownership().report_unreachable();
                }
                CallOutcome::Retry
            }
            Err(error) => {
                tracing::debug!(node = node.0, %method, %error, "the response of a node was lost");
                CallOutcome::Unknown
            }
        }
    }

    /// Sends a request to a given node, without retries.
    ///
    /// # Errors
    /// `Unreachable` if nothing was done, `Unknown` if the request may have been executed.
    pub async fn call_node<Q: OwnerRequest>(
        &self,
        node: NodeId,
        request: &Q,
        timeout: Duration,
    ) -> Result<Q::Response, OwnerError> {
        let sent = self.send(node, request, timeout).await;
        let reply = sent.map_err(|error| match error.outcome() {
            RequestOutcome::NotExecuted => OwnerError::Unreachable,
            RequestOutcome::Unknown => OwnerError::Unknown,
        })?;
        zajil_msgpack::from_slice(&reply).map_err(|_| OwnerError::Unknown)
    }

    /// Like [`Self::call_node`], but returns the encoded response, or the exact error.
    pub fn send<Q: OwnerRequest>(
        &self,
        node: NodeId,
        request: &Q,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Bytes, LinkError>> {
        let call = Rules::of::<Q>().call(Header::default(), encode(request), timeout);
        self.send_call(node, call)
    }

    #[boxed]
    async fn send_call(&self, node: NodeId, call: Call) -> Result<Bytes, LinkError> {
        let Some(link) = &self.0.cluster_access.link else {
            return Err(LinkError::Unreachable {
                node,
                reason: "this node is not part of a cluster".to_owned(),
                outcome: RequestOutcome::NotExecuted,
            });
        };
        link.call(node, call).await
    }
}

/// Encodes a request or response for another node, with field names, so that fields can be added.
pub fn encode<T: Serialize>(value: &T) -> Bytes {
    let bytes = rmp_serde::to_vec_named(value);
    Bytes::from(bytes.expect("plain data can be encoded as MessagePack"))
}
