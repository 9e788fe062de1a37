//! Cluster membership of this node: joining, accepting shards, draining and status.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use zajil_model::cluster::lease::{LeaseRow, NodeId};
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, SHARDS};
use zajil_model::time::Clock;
use zajil_tasks::Tasks;

use crate::drain::{self, DrainReport, RELEASE_TIME};
use crate::incarnation;
use crate::incarnation_store::IncarnationStore;
use crate::lease::ClusterError;
use crate::lease_monitor::MAX_CONCURRENT_READS;
use crate::membership::Membership;
use crate::ownership::Ownership;
use crate::ownership_store::{Member, OwnershipStore, OwnershipStoreError};
use crate::reach::awaited_owners;
use crate::reconcile::{AcquireError, MAX_PENDING_OFFERS, ShardOffer};
use crate::shard_host::{Handover, ShardHost};
use crate::state::ClusterState;
use crate::status::ClusterStatus;

/// Interfaces to the store and to the rest of the node. Simulations replace them.
#[derive(Clone, Debug)]
pub struct ClusterPorts {
    pub ownership_store: Arc<dyn OwnershipStore>,
    pub shards: Arc<dyn ShardHost>,
    pub membership: Arc<dyn Membership>,
    pub clock: Arc<dyn Clock>,
    pub incarnation_store: Arc<dyn IncarnationStore>,
    /// Created by [`Ownership::shared`] with the id of this node. This crate updates it, and the
    /// rest of the node reads it.
    pub ownership: Ownership,
}

#[derive(Clone, Copy, Debug)]
pub struct Config {
    pub node: NodeId,
    /// Address at which other nodes reach the link of this node.
    pub link: SocketAddr,
    /// Address of the API. `None` if it is not published to other nodes.
    pub api: Option<SocketAddr>,
    /// Number of shards: [`SHARDS`], or those of fewer groups in a simulation.
    pub shards: u16,
    pub renewals: RenewalMode,
}

impl Config {
    pub const fn new(node: NodeId, link: SocketAddr, api: Option<SocketAddr>) -> Self {
        Self {
            node,
            link,
            api,
            shards: SHARDS,
            renewals: RenewalMode::OwnThread,
        }
    }
}

/// Where the lease is renewed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RenewalMode {
    /// On a dedicated thread, so that a busy runtime cannot delay renewals. That thread also calls
    /// the store.
    OwnThread,
    /// On the runtime of the caller, for simulations that control the time of a single runtime.
    CallerRuntime,
}

/// This node as a member of the cluster. Clones share one state.
#[derive(Clone, Debug)]
pub struct Cluster {
    shared: Arc<ClusterState>,
    offers: mpsc::Sender<ShardOffer>,
    offer_receiver: Arc<Mutex<Option<mpsc::Receiver<ShardOffer>>>>,
}

impl Cluster {
    /// Joins the cluster, and starts a task that runs until the node leaves. Returns when the node
    /// has joined, however long the store takes to respond.
    ///
    /// # Errors
    /// Another process runs with this node's id.
    pub async fn start(
        ports: ClusterPorts,
        config: Config,
        tasks: &Tasks,
    ) -> Result<Self, ClusterError> {
        let cluster = Self::new(ports, config);
        let running = cluster.clone();
        tasks.spawn(async move { running.run().await });
        let mut end_result = cluster.shared.end_result.subscribe();
        let mut holder = cluster.shared.holder.subscribe();
        tokio::select! {
            biased;
            result = end_result.wait_for(Option::is_some) => {
                let result = result.ok().and_then(|result| result.clone());
                result.unwrap_or(Ok(())).map(|()| cluster.clone())
            }
            _ = holder.wait_for(Option::is_some) => Ok(cluster.clone()),
        }
    }

    /// Creates a member that is inactive until [`Self::run`] is called.
    pub fn new(ports: ClusterPorts, config: Config) -> Self {
        let (offers, offer_receiver) = mpsc::channel(MAX_PENDING_OFFERS);
        Self {
            shared: ClusterState::new(ports, config),
            offers,
            offer_receiver: Arc::new(Mutex::new(Some(offer_receiver))),
        }
    }

    /// Joins the cluster and runs until the node leaves or has to stop. Dropping the future has the
    /// same effect as a crash.
    pub async fn run(&self) {
        let Some(offer_receiver) = self.offer_receiver.lock().take() else {
            return;
        };
        let result = incarnation::run(&self.shared, offer_receiver).await;
        if let Err(error) = &result {
            self.shared.report_problem(error.to_string());
        }
        self.shared.end_result.send_replace(Some(result));
    }

    /// Waits until this node has left the cluster.
    ///
    /// # Errors
    /// The node had to leave the cluster without a drain. The process must then exit.
    pub async fn wait_ended(&self) -> Result<(), ClusterError> {
        let mut end_result = self.shared.end_result.subscribe();
        let result = end_result.wait_for(Option::is_some).await;
        result
            .ok()
            .and_then(|result| result.clone())
            .unwrap_or(Ok(()))
    }

    /// Hands over all shards and releases the lease. Drops the shards that this node still has at
    /// the deadline.
    pub async fn drain(&self, deadline: Duration) -> DrainReport {
        let report = drain::hand_over_all(&self.shared, deadline).await;
        self.shared.stop.cancel();
        if timeout(RELEASE_TIME, self.wait_ended()).await.is_err() {
            tracing::warn!("the lease was not released before the drain deadline");
        }
        report
    }

    /// Acquires a group that another node released to this one.
    ///
    /// # Errors
    /// The group was not acquired.
    pub async fn accept_group(
        &self,
        group: ShardGroup,
        handover: Handover,
    ) -> Result<Epoch, AcquireError> {
        let (reply, answer) = oneshot::channel();
        let offer = ShardOffer {
            group,
            handover,
            reply,
        };
        self.offers
            .try_send(offer)
            .map_err(|_| AcquireError::Busy)?;
        answer.await.unwrap_or(Err(AcquireError::NoLease))
    }

    pub fn ownership(&self) -> &Ownership {
        &self.shared.ports.ownership
    }

    pub fn is_leaving(&self) -> bool {
        self.shared.is_leaving()
    }

    /// Whether this node has just joined, and has not reached all owners of shards yet. False
    /// without a valid lease, because the node then cannot know whether they still run.
    pub fn awaits_owners(&self) -> bool {
        !awaited_owners(&self.shared).is_empty()
    }

    pub fn status(&self) -> ClusterStatus {
        ClusterStatus::of(&self.shared)
    }

    /// Reads the lease rows of all nodes. These nodes have to confirm a barrier (a pause, cancel or
    /// opt-out) that was stored before this call. A node that joins after this call need not
    /// confirm the barrier, because every node reads the stored barriers before it sends.
    ///
    /// # Errors
    /// The store did not respond.
    pub async fn lease_rows(&self) -> Result<BTreeMap<NodeId, LeaseRow>, OwnershipStoreError> {
        let store = &self.shared.ports.ownership_store;
        let members = store.members().await?;
        let read = |member: Member| async move {
            let lease = store.read_lease(member.node).await?;
            Ok(lease.map(|row| (member.node, row)))
        };
        let leases = stream::iter(members)
            .map(read)
            .buffer_unordered(MAX_CONCURRENT_READS);
        leases
            .try_filter_map(|lease| async move { Ok(lease) })
            .try_collect()
            .await
    }
}
