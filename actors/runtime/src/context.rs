//! Dependencies and state that all features of a node share.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{Rng, RngExt, SeedableRng};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use zajil_cluster::{Cluster, Ownership};
use zajil_model::cluster::barrier::Confirmations;
use zajil_model::cluster::lease::{LeaseRow, NodeId};
use zajil_model::id::{InstanceId, Shard};
use zajil_model::message::wa_id::WaIdKey;
use zajil_model::problem;
use zajil_model::time::Clock;
use zajil_storage::{MessageQueries, Store, StoreError};
use zajil_tasks::{Tasks, boxed};

use super::EngineError;
use super::barrier_log::BarrierLog;
use super::duties::Duties;
use super::ids::{IdGenerator, OpenMode, ShardClocks};
use super::shard_router::{CALL_RETRY_DELAY, ClusterAccess, RoutedStore, ShardRouter};
use crate::metrics::Metrics;

/// How long a failed read of the leases is repeated. A database refuses one of two such reads that
/// meet, or one that meets a renewal.
const LEASE_READ_PATIENCE: Duration = Duration::from_secs(2);

/// Maximum number of changes that run [to their end](NodeContext::run_to_end) at a time: twice the
/// default of `api.max_in_flight`. So only changes whose clients have left can reach it.
pub(crate) const MAX_CHANGES: usize = 8_192;

/// Tokio runtimes of a node.
#[derive(Clone, Debug)]
pub struct Runtimes {
    /// Runs the instance actors and their timers, on few threads. So the state of an actor mostly
    /// stays in the caches of one processor, and a wake-up seldom involves another thread.
    pub sending: Handle,
    /// Runs everything else but the storing of replies, also the tasks that instance actors start.
    pub main: Handle,
}

#[derive(derive_more::Debug)]
#[debug("NodeContext")]
pub struct NodeContext {
    pub runtimes: Runtimes,
    /// Its queries see the newest state only of the shards that this node owns.
    pub store: Arc<dyn Store>,
    /// Reads from the owner of a shard, which may be another node.
    pub queries: Arc<dyn MessageQueries>,
    pub clock: Arc<dyn Clock>,
    pub ownership: Ownership,
    pub shard_router: ShardRouter,
    /// Set when this node joins a cluster.
    pub cluster: OnceLock<Cluster>,
    pub clocks: Arc<ShardClocks>,
    pub wa_key: WaIdKey,
    /// Background tasks, for which a drain waits.
    pub tasks: Tasks,
    /// Has a permit for each of [`MAX_CHANGES`].
    pub changes: Arc<Semaphore>,
    /// Cancelled when the node stops, to end its background tasks.
    pub stop: CancellationToken,
    /// Whether sending is on hold after a restore or import.
    pub sending_held: AtomicBool,
    pub barriers: BarrierLog,
    pub duties: Duties,
    pub metrics: Metrics,
    /// Seed of the next random choice.
    pub seed: AtomicU64,
}

/// What a [`NodeContext`] is made from.
#[derive(derive_more::Debug)]
#[debug("NodePorts")]
pub struct NodePorts {
    pub store: Arc<dyn Store>,
    pub clock: Arc<dyn Clock>,
    pub cluster_access: ClusterAccess,
    /// See [`Runtimes::sending`]. The main runtime is the current one.
    pub sending: Handle,
    pub wa_key: WaIdKey,
    pub is_sending_held: bool,
    pub seed: u64,
}

impl NodeContext {
    pub fn new(ports: NodePorts) -> Self {
        let (store, clock) = (ports.store, ports.clock);
        let (tasks, opening) = (Tasks::new(), ports.cluster_access.opening());
        let shard_router = ShardRouter::new(ports.cluster_access);
        let queries: Arc<dyn MessageQueries> = match opening {
            OpenMode::OnDemand => store.clone(),
            OpenMode::ByOwner => Arc::new(RoutedStore::new(store.clone(), shard_router.clone())),
        };
        let (ownership, stop) = (shard_router.ownership().clone(), CancellationToken::new());
        Self {
            barriers: BarrierLog::new(
                store.clone(),
                clock.clone(),
                ownership.clone(),
                tasks.clone(),
            ),
            duties: Duties::new(
                store.clone(),
                clock.clone(),
                ownership.clone(),
                tasks.clone(),
                stop.clone(),
            ),
            runtimes: Runtimes {
                sending: ports.sending,
                main: Handle::current(),
            },
            clocks: ShardClocks::new(store.clone(), clock.clone(), tasks.clone(), opening),
            wa_key: ports.wa_key,
            sending_held: AtomicBool::new(ports.is_sending_held),
            cluster: OnceLock::new(),
            changes: Arc::new(Semaphore::new(MAX_CHANGES)),
            metrics: Metrics::new(),
            seed: AtomicU64::new(ports.seed),
            store,
            queries,
            clock,
            ownership,
            shard_router,
            tasks,
            stop,
        }
    }

    /// Returns a random number generator for one actor.
    pub fn random(&self, instance: InstanceId) -> SmallRng {
        let turn = self.seed.fetch_add(1, Ordering::Relaxed);
        let mut seed = SmallRng::seed_from_u64(turn ^ instance.get().rotate_left(17));
        SmallRng::seed_from_u64(seed.next_u64())
    }

    /// Returns a random number in 0..1.
    pub fn chance(&self) -> f64 {
        let turn = self.seed.fetch_add(1, Ordering::Relaxed);
        SmallRng::seed_from_u64(turn).random()
    }

    pub fn ids(&self) -> IdGenerator {
        IdGenerator::new(self.clocks.clone(), self.shard_router.clone())
    }

    pub fn ensure_owned(&self, shard: Shard) -> Result<(), EngineError> {
        if self.ownership.owns(shard) {
            Ok(())
        } else {
            Err(StoreError::NotOpen(shard).into())
        }
    }

    /// Whether this node may confirm an append to a shard. This requires a valid lease: until the
    /// lease ends, no other node can take over the shard, so the next owner finds the append in the
    /// log.
    pub fn may_answer(&self, shard: Shard) -> bool {
        let (ownership, now) = (&self.ownership, self.clock.mono());
        let is_owner = |epoch| ownership.may_answer_for(shard, epoch, now);
        ownership.is_alone() || self.clocks.epoch(shard).is_some_and(is_owner)
    }

    pub fn is_sending_held(&self) -> bool {
        self.sending_held.load(Ordering::Acquire)
    }

    /// Runs a change in a separate task, which continues if the caller disconnects. Otherwise the
    /// change could be stored and never applied: an instance that is shown as paused would continue
    /// to send.
    ///
    /// # Errors
    /// Too many changes are running, so this one was not begun. Or the task panicked.
    pub fn run_to_end<T: Send + 'static>(
        &self,
        change: impl Future<Output = T> + Send + 'static,
    ) -> impl Future<Output = Result<T, EngineError>> + Send {
        let task = Arc::clone(&self.changes).try_acquire_owned().map(|permit| {
            self.tasks.spawn(async move {
                let _running = permit;
                change.await
            })
        });
        async move {
            let busy = |_| EngineError::Unavailable(problem::changes_in_progress());
            let ended = task.map_err(busy)?.await;
            ended.map_err(|_| EngineError::OutcomeUnknown)
        }
    }

    /// Runs work for which many requests wait, on the threads of the instance actors. Among
    /// thousands of connections, each of its steps would wait for a turn of all others, and
    /// refusing them would take all the time. Tasks that it starts run on the main runtime.
    pub fn spawn_ahead_of_requests(&self, work: impl Future<Output = ()> + Send + 'static) {
        let (main, mut work) = (self.runtimes.main.clone(), Box::pin(work));
        let polled = std::future::poll_fn(move |context| {
            let _main = main.enter();
            work.as_mut().poll(context)
        });
        self.tasks.spawn_on(polled, &self.runtimes.sending);
    }

    /// Returns the other nodes that may send, by their leases.
    #[boxed]
    pub async fn other_live_nodes(&self) -> Result<Vec<NodeId>, EngineError> {
        let required = Confirmations::required(&self.lease_rows().await?);
        let nodes = required.missing().map(|(node, _)| node);
        Ok(nodes
            .filter(|node| *node != self.ownership.node())
            .collect())
    }

    /// Reads the lease rows of all nodes, also of one that has just joined. Returns none if this
    /// node is not part of a cluster.
    #[boxed]
    pub async fn lease_rows(&self) -> Result<BTreeMap<NodeId, LeaseRow>, EngineError> {
        let Some(cluster) = self.cluster.get() else {
            return Ok(BTreeMap::new());
        };
        let until = Instant::now() + LEASE_READ_PATIENCE;
        loop {
            match cluster.lease_rows().await {
                Ok(rows) => return Ok(rows),
                Err(error) if Instant::now() >= until => {
                    tracing::debug!(%error, "cannot read the leases");
                    return Err(EngineError::Unavailable(problem::leases_unreadable()));
                }
                Err(_) => sleep(CALL_RETRY_DELAY.mul_f64(1.0 + 3.0 * self.chance())).await,
            }
        }
    }
}
