//! The engine of a node: creates its features, hands them out, and stops them.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use zajil_cluster::{Cluster, Ownership};
pub use zajil_cluster::{ClusterStatus, CutStatus, PeerStatus, Problem, ShardsStatus};
use zajil_model::id::Shard;
use zajil_model::time::Clock;
pub use zajil_storage::query::{Breakdown, Figures, Origin};
pub use zajil_storage::{
    Cursor, DayFilter, Health, ListFilter, ListPage, ListRequest, MessageRecord, RowWrite,
    StatusChange, StatusCounts, StoreError, Totals, TotalsFilter,
};
use zajil_storage::{MessageQueries, RowStore, Store};
use zajil_tasks::boxed;
use zajil_transport::TransportFactory;
use zajil_transport::secrets::SecretKeys;

use crate::channel::Channels;
use crate::directory::apps;
use crate::instance::restore_hold;
use crate::runtime::duties::{self, Duties, DutyError, Round};
use crate::runtime::read_cache::{Lifetime, ReadCache};
use crate::runtime::shard_router::ClusterAccess;
use features::Features;

mod barriers;
mod carry_over;
pub mod dispatch;
mod features;
mod retention;
mod server;
pub(crate) mod shards;
mod start;
pub mod tables;

pub use server::OwnerRequestServer;

#[derive(Debug)]
pub struct EnginePorts {
    pub store: Arc<dyn Store>,
    pub clock: Arc<dyn Clock>,
    pub transports: Vec<Arc<dyn TransportFactory>>,
    pub secrets: SecretKeys,
    pub cluster_access: ClusterAccess,
    /// Engines with the same seed make the same random choices, such as jitter.
    pub seed: u64,
}

#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("cannot read the stored state")]
    Store(#[from] StoreError),
    #[error("a previous import into this store did not finish; drop the store and import again")]
    Unfinished,
    #[error("the operating system returned no random numbers")]
    Random,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DrainReport {
    /// Instances that stopped gracefully.
    pub stopped: usize,
    /// Instances that were still running at the deadline.
    pub interrupted: usize,
}

#[derive(Clone, Debug)]
pub struct Engine(Arc<Features>);

/// Part of a drain's deadline that is reserved for batches, quotas and background tasks, which stop
/// after the instances.
const DRAIN_REST: Duration = Duration::from_secs(3);

impl Engine {
    /// Starts the engine. All instances that have work are then started in the background.
    ///
    /// # Errors
    /// The store cannot be read or holds an unfinished import.
    #[boxed]
    pub async fn start(ports: EnginePorts) -> Result<Self, StartError> {
        Self::start_on(ports, Handle::current()).await
    }

    /// Like [`start`](Self::start), with a separate runtime for the instance actors.
    ///
    /// # Errors
    /// See [`start`](Self::start).
    #[boxed]
    pub async fn start_on(ports: EnginePorts, sending: Handle) -> Result<Self, StartError> {
        if restore_hold::is_unfinished(ports.store.as_ref()).await? {
            return Err(StartError::Unfinished);
        }
        let engine = Self(Arc::new(Features::start(ports, sending).await?));
        if engine.ownership().is_alone() {
            let opt_outs = engine.opt_outs().clone();
            Box::pin(opt_outs.load_all(engine.directory().clone())).await;
            let resume = duties::resume_all(engine.opt_outs().clone(), Shard::all().collect());
            engine.duties().spawn(resume);
        } else {
            let reader = engine.0.node.barriers.reader().await?;
            let follow = engine.clone().follow_barrier_logs(reader);
            engine.duties().spawn(follow);
            let interval = Lifetime::SETTINGS.usable;
            engine.duties().every(
                "shared_settings",
                interval,
                &engine,
                Self::read_shared_settings,
            );
            let read_apps = async |engine: Self| {
                engine.directory().read_all_apps().await?;
                Ok(Round::Done)
            };
            let duties = engine.duties();
            duties.every("callback_apps", apps::SEARCH_INTERVAL, &engine, read_apps);
        }
        engine.instances().record_uptime();
        Ok(engine)
    }

    pub(crate) fn store(&self) -> &Arc<dyn Store> {
        &self.0.node.store
    }

    pub fn rows(&self) -> &dyn RowStore {
        &*self.0.node.store
    }

    /// Returns the queries about messages, which read from all nodes and leave out erased people.
    pub fn queries(&self) -> &dyn MessageQueries {
        &self.0.queries
    }

    /// Writes a consistent copy of the store to a new file.
    #[boxed]
    pub async fn backup(&self, file: &Path) -> Result<(), StoreError> {
        self.0.node.store.backup(file).await
    }

    /// Flushes and closes the store. Call this last, after the drain.
    #[boxed]
    pub async fn close_store(&self) -> Result<(), StoreError> {
        self.0.node.store.close().await
    }

    pub fn ownership(&self) -> &Ownership {
        &self.0.node.ownership
    }

    pub fn clock(&self) -> &Arc<dyn Clock> {
        &self.0.node.clock
    }

    /// Tasks for which a drain waits.
    pub fn tasks(&self) -> &zajil_tasks::Tasks {
        &self.0.node.tasks
    }

    /// The background work of this node.
    pub fn duties(&self) -> &Duties {
        &self.0.node.duties
    }

    pub fn channels(&self) -> &Channels {
        self.directory().channels()
    }

    pub fn wa_id(&self, id: zajil_model::id::MessageId) -> zajil_model::message::wa_id::WaId {
        self.0.node.wa_key.wa_id(id)
    }

    pub fn link_token(&self, id: zajil_model::id::MessageId) -> String {
        zajil_model::reports::link_token::token_of(&self.0.node.wa_key, id)
    }

    pub fn health(&self) -> Health {
        self.0.node.store.health()
    }

    /// Operations of the store that keep failing and are retried, one sentence each.
    pub fn stalled(&self) -> Vec<String> {
        self.0.node.store.stalled()
    }

    /// Whether sending is on hold after a restore or import.
    pub fn is_held(&self) -> bool {
        self.0.node.is_sending_held()
    }

    /// Creates a cache for whose reads a drain waits.
    pub fn read_cache<K, V, E>(&self, capacity: usize, lifetime: Lifetime) -> ReadCache<K, V, E>
    where
        K: std::hash::Hash + Eq + Clone + Send + Sync + 'static,
        V: Clone + Send + Sync + 'static,
        E: Clone + Send + Sync + 'static,
    {
        ReadCache::new(capacity, lifetime, &self.0.node.clock, &self.0.node.tasks)
    }

    pub fn is_draining(&self) -> bool {
        self.0.acceptor.is_closed()
    }

    /// Whether this node is stopping, so that clients should use another one.
    pub fn is_stopping(&self) -> bool {
        self.is_draining() || self.cluster().is_some_and(Cluster::is_leaving)
    }

    /// Updates the gauges. Call this before each scrape.
    #[boxed]
    pub async fn observe_gauges(&self) {
        self.duties().observe_gauges();
        self.webhooks().observe_gauges();
        self.opt_outs().observe_gauges();
        self.instances().observe_gauges().await;
    }

    pub fn on_joined(&self, cluster: Cluster) {
        self.0.node.cluster.get_or_init(|| cluster);
    }

    /// `None` on a single node, and until this node has joined its cluster.
    pub fn cluster(&self) -> Option<&Cluster> {
        self.0.node.cluster.get()
    }

    /// Reads the settings that other nodes may have changed: the hold after a restore, the
    /// marketing caps, what possible opt-outs stop, and whether marketing waits for the migration.
    async fn read_shared_settings(self) -> Result<Round, DutyError> {
        self.instances().check_hold().await;
        let caps = self.marketing_caps().read_settings().await;
        self.opt_outs().read_choices(self.directory()).await;
        self.opt_outs().follow_migration().await?;
        caps?;
        Ok(Round::Done)
    }

    /// Stops the timers and background duties of an engine that a test treats as crashed.
    #[cfg(feature = "test-util")]
    pub fn halt(&self) {
        self.0.node.stop.cancel();
    }

    /// Refuses new work, finishes what is in flight and stops all actors.
    #[boxed]
    pub async fn drain(&self, deadline: Duration) -> DrainReport {
        let inner = &self.0;
        inner.acceptor.close();
        let (began, count) = (self.clock().mono(), inner.instances.running());
        let interrupted = inner
            .instances
            .drain(deadline.saturating_sub(DRAIN_REST))
            .await;
        inner.batches.stop().await;
        tokio::join!(inner.key_quotas.stop(), inner.webhooks.stop());
        inner.instances.stop().await;
        let replies = inner.callbacks.count_held();
        if replies > 0 {
            tracing::warn!(
                replies,
                "this node ends before it could store the opt-outs in some replies: they hold through \
                 the other nodes of a cluster, and when the channel repeats them"
            );
        }
        inner.node.stop.cancel();
        inner.node.tasks.close();
        let rest = deadline.saturating_sub(self.clock().mono().since(began));
        if tokio::time::timeout(rest, inner.node.tasks.wait())
            .await
            .is_err()
        {
            tracing::warn!("some background tasks did not end before the drain deadline");
        }
        DrainReport {
            stopped: count.saturating_sub(interrupted),
            interrupted,
        }
    }
}
