//! Runs the gossip of a node, and restarts it for each incarnation (run of the node in the
//! cluster).

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use zajil_cluster::Cluster;
use zajil_cluster::config::gossip::GossipConfig;
use zajil_cluster::membership::gossip::{Gossip, GossipPorts};
use zajil_cluster::membership::{Membership, MembershipView, Peer, PeerUpdate};
use zajil_model::cluster::lease::{Incarnation, NodeId};
use zajil_model::time::Clock;
use zajil_tasks::Tasks;

/// Interval between checks for a new incarnation. Also the delay before a failed start is retried.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Number and addresses of a node. They are the same in every incarnation.
#[derive(Clone, Copy, Debug)]
pub struct NodeIdentity {
    pub node: NodeId,
    /// Address at which other nodes reach the link.
    pub link: SocketAddr,
    /// Address at which clients reach the API.
    pub api: SocketAddr,
}

/// Membership of a node from its start to its end, across all incarnations.
#[derive(Debug)]
pub struct GossipService {
    view: watch::Sender<MembershipView>,
    current: Mutex<CurrentGossip>,
}

#[derive(Debug, Default)]
struct CurrentGossip {
    gossip: Option<Arc<Gossip>>,
    /// Last published update of each kind. The next incarnation starts with these values.
    sequence: Option<PeerUpdate>,
    draining: Option<PeerUpdate>,
    shards: Option<PeerUpdate>,
}

impl GossipService {
    pub fn new() -> Arc<Self> {
        Arc::new(Self {
            view: watch::Sender::new(MembershipView::default()),
            current: Mutex::default(),
        })
    }

    /// Runs gossip for each incarnation until the node stops.
    pub async fn run(
        self: Arc<Self>,
        identity: NodeIdentity,
        config: GossipConfig,
        cluster: Cluster,
        clock: Arc<dyn Clock>,
        stopping: CancellationToken,
    ) {
        let mut started: Option<Incarnation> = None;
        while stopping
            .run_until_cancelled(tokio::time::sleep(POLL_INTERVAL))
            .await
            .is_some()
        {
            if let Some(incarnation) = cluster.status().incarnation
                && started != Some(incarnation)
                && self
                    .begin(identity, incarnation, &config, &clock, &stopping)
                    .await
            {
                started = Some(incarnation);
            }
        }
        let last = self.current.lock().gossip.take();
        if let Some(last) = last {
            last.stop().await;
        }
    }

    /// Starts gossip for an incarnation. Returns false if that fails.
    async fn begin(
        self: &Arc<Self>,
        identity: NodeIdentity,
        incarnation: Incarnation,
        config: &GossipConfig,
        clock: &Arc<dyn Clock>,
        stopping: &CancellationToken,
    ) -> bool {
        let previous = self.current.lock().gossip.take();
        if let Some(previous) = previous {
            previous.stop().await;
        }
        let tasks = Tasks::new();
        let ports = GossipPorts {
            clock: clock.clone(),
            random: rand::make_rng(),
            tasks: tasks.clone(),
        };
        let gossip =
            match Gossip::start(config, self.local_peer(identity, incarnation), ports).await {
                Ok(gossip) => gossip,
                Err(error) => {
                    tracing::error!(
                        error = &error as &dyn std::error::Error,
                        "cannot start gossip"
                    );
                    return false;
                }
            };
        let (mut changed, service) = (gossip.changed(), Arc::clone(self));
        let stopping = stopping.clone();
        tasks.spawn(async move {
            // The channel closes when this gossip stops.
            while stopping
                .run_until_cancelled(changed.changed())
                .await
                .is_some_and(|it| it.is_ok())
            {
                service
                    .view
                    .send_replace(changed.borrow_and_update().clone());
            }
        });
        self.current.lock().gossip = Some(gossip);
        true
    }

    fn local_peer(&self, identity: NodeIdentity, incarnation: Incarnation) -> Peer {
        let mut peer = Peer {
            node: identity.node,
            incarnation,
            link: identity.link,
            api: Some(identity.api),
            lease_sequence: 0,
            draining: false,
            shards_version: 0,
            version: env!("CARGO_PKG_VERSION").to_owned(),
        };
        let current = self.current.lock();
        for update in [current.sequence, current.draining, current.shards]
            .into_iter()
            .flatten()
        {
            peer.apply(update);
        }
        peer
    }
}

impl Membership for GossipService {
    fn peers(&self) -> MembershipView {
        self.view.borrow().clone()
    }

    fn changed(&self) -> watch::Receiver<MembershipView> {
        self.view.subscribe()
    }

    fn publish(&self, update: PeerUpdate) {
        let mut current = self.current.lock();
        match update {
            PeerUpdate::LeaseSequence(_) => current.sequence = Some(update),
            PeerUpdate::Draining(_) => current.draining = Some(update),
            PeerUpdate::ShardsVersion(_) => current.shards = Some(update),
        }
        if let Some(gossip) = &current.gossip {
            gossip.publish(update);
        }
    }
}
