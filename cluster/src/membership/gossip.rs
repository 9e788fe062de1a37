//! Membership by gossip. Every 250 ms, each node sends its knowledge about all nodes to a few
//! others.
//!
//! [`Gossip::start`] opens the socket and starts a task, which publishes changes of this node,
//! turns the state of the gossip library into views, and reports metrics. [`Gossip::stop`] ends the
//! task. There is no message for leaving: the peers notice the silence of a stopped node.
//!
//! Gossip has a thread of its own. On a busy runtime its heartbeats would be late, and a node that
//! seems silent is handed no shards.
//!
//! A node that was declared dead stops gossip and starts it again for its next incarnation.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use chitchat::transport::Socket;
use chitchat::{
    ChitchatConfig, ChitchatId, FailureDetectorConfig, ProtocolVersion, spawn_chitchat,
};
use rand::rngs::StdRng;
use tokio::sync::{oneshot, watch};
use tokio_util::sync::CancellationToken;
use tracing::instrument::WithSubscriber as _;
use zajil_model::cluster::replay_filter::DatagramSender;
use zajil_model::time::Clock;
use zajil_tasks::Tasks;

use super::keys::KeyRing;
use super::socket::{
    EncryptedSocket, EncryptionConfig, PlainSocket, PreboundSocket, SocketContext,
};
use super::{Membership, MembershipView, Peer, PeerUpdate, peer_state};
use crate::config::gossip::{GossipConfig, GossipConfigError};
use crate::lease::on_its_own_thread;
use crate::metrics::gossip::{DropReason, GossipMetrics, MemberCounts};

mod snapshot;
mod task;

use task::GossipTask;

/// Interval between gossip rounds. With the values below, a silent node is detected after 1.5 to 5
/// seconds, before its lease of 6 seconds expires. With smaller values, nodes that started on
/// overloaded machines were reported as dead again and again.
const INTERVAL: Duration = Duration::from_millis(250);

/// A peer counts as dead if it is silent for this many times the usual interval of its heartbeats.
const PHI: f64 = 8.0;

/// Assumed heartbeat interval of a new peer, before there are measurements.
const FIRST_INTERVAL: Duration = Duration::from_millis(1_500);

/// Longest silence that counts as a heartbeat interval. A longer one is an outage and is not part
/// of the measurement.
const MAX_INTERVAL: Duration = Duration::from_secs(5);

/// Number of measured heartbeat intervals to store for each peer: about one minute.
const INTERVAL_CACHE_CAPACITY: usize = 200;

/// How long dead nodes and deleted values are remembered: longer than any restart takes.
const GRACE: Duration = Duration::from_mins(15);

#[derive(Debug)]
pub struct GossipPorts {
    pub clock: Arc<dyn Clock>,
    /// Generates the nonces of encrypted datagrams. Must be seeded by the operating system, except
    /// in tests.
    pub random: StdRng,
    /// Tracks the gossip task.
    pub tasks: Tasks,
}

#[derive(Debug, thiserror::Error)]
pub enum GossipError {
    #[error(transparent)]
    Config(#[from] GossipConfigError),
    #[error("cannot open the gossip socket on {listen}")]
    Open {
        listen: SocketAddr,
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    #[error("cannot start gossip")]
    Start(#[source] Box<dyn std::error::Error + Send + Sync>),
}

/// Gossip of one incarnation of a node.
#[derive(Debug)]
pub struct Gossip {
    address: SocketAddr,
    own: watch::Sender<Peer>,
    view: watch::Receiver<MembershipView>,
    members: watch::Receiver<MemberCounts>,
    keys: Option<watch::Sender<KeyRing>>,
    metrics: GossipMetrics,
    stop: CancellationToken,
}

impl Gossip {
    /// Starts gossip. `own` is what this node publishes about itself.
    ///
    /// # Errors
    /// A setting is invalid, or a socket cannot be opened.
    pub async fn start(
        config: &GossipConfig,
        own: Peer,
        ports: GossipPorts,
    ) -> Result<Arc<Self>, GossipError> {
        config.check()?;
        let (config, tasks) = (config.clone(), ports.tasks.clone());
        let (reply, opened) = oneshot::channel();
        let work = async move {
            match Self::open(&config, own, ports).await {
                Ok((gossip, task)) => {
                    let stop = gossip.stop.clone();
                    drop(reply.send(Ok(Arc::new(gossip))));
                    task.run(stop).await;
                }
                Err(error) => drop(reply.send(Err(error))),
            }
        };
        let thread = on_its_own_thread("zajil-gossip", Box::pin(work).with_current_subscriber());
        tasks.spawn(async move {
            if let Err(error) = thread.await {
                tracing::error!(%error, "the thread of gossip failed");
            }
        });
        opened
            .await
            .map_err(|source| GossipError::Start(source.into()))?
    }

    async fn open(
        config: &GossipConfig,
        own: Peer,
        ports: GossipPorts,
    ) -> Result<(Self, GossipTask), GossipError> {
        let metrics = GossipMetrics::new();
        let context = SocketContext {
            listen: config.listen,
            advertise: config.advertise,
            cluster: config.cluster.clone(),
            sender: DatagramSender {
                node: own.node,
                incarnation: own.incarnation,
            },
            metrics: metrics.clone(),
            clock: ports.clock.clone(),
        };
        let socket = open(context, config.keys.clone(), ports.random).await?;
        let id = ChitchatId::new(
            peer_state::encode_name(own.node),
            own.incarnation.0,
            advertised(config.advertise, socket.address),
        );
        let address = id.gossip_advertise_addr;
        let (fixed_seeds, seed_names): (Vec<String>, Vec<String>) = config
            .seeds
            .iter()
            .cloned()
            .partition(|seed| seed.parse::<SocketAddr>().is_ok());
        let library = spawn_chitchat(
            settings(config, id, fixed_seeds),
            peer_state::encode_peer(&own),
            &socket.transport,
        )
        .await
        .map_err(|source| GossipError::Start(source.into()))?;
        let (own, own_changes) = watch::channel(own);
        let (task, view, members) = GossipTask::new(
            library,
            seed_names,
            own_changes,
            metrics.clone(),
            ports.clock,
        )
        .await;
        let stop = CancellationToken::new();
        let gossip = Self {
            address,
            own,
            view,
            members,
            keys: socket.keys,
            metrics,
            stop,
        };
        Ok((gossip, task))
    }

    /// Address at which peers reach the gossip of this node.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Replaces the keys for all further datagrams. Has no effect if gossip is not encrypted.
    pub fn change_keys(&self, keys: KeyRing) {
        if let Some(current) = &self.keys {
            current.send_replace(keys);
        }
    }

    /// Number of other nodes by state. Up to one second old.
    pub fn members(&self) -> MemberCounts {
        *self.members.borrow()
    }

    pub fn drops(&self, why: DropReason) -> u64 {
        self.metrics.drops(why)
    }

    /// Stops gossip and waits until the socket is closed.
    pub async fn stop(&self) {
        self.stop.cancel();
        self.wait_ended().await;
    }

    /// Waits until gossip has ended, by a stop or by an error, which is logged.
    pub async fn wait_ended(&self) {
        let mut view = self.view.clone();
        while view.changed().await.is_ok() {}
    }
}

impl Membership for Gossip {
    fn peers(&self) -> MembershipView {
        self.view.borrow().clone()
    }

    fn changed(&self) -> watch::Receiver<MembershipView> {
        self.view.clone()
    }

    fn publish(&self, update: PeerUpdate) {
        self.own.send_modify(|own| own.apply(update));
    }
}

struct BoundSocket {
    address: SocketAddr,
    transport: PreboundSocket,
    keys: Option<watch::Sender<KeyRing>>,
}

impl BoundSocket {
    fn new(socket: impl Socket, keys: Option<watch::Sender<KeyRing>>) -> anyhow::Result<Self> {
        Ok(Self {
            address: socket.local_addr()?,
            transport: PreboundSocket::new(socket),
            keys,
        })
    }
}

async fn open(
    context: SocketContext,
    ring: Option<KeyRing>,
    random: StdRng,
) -> Result<BoundSocket, GossipError> {
    let listen = context.listen;
    let opened = match ring {
        Some(ring) => {
            let (sender, keys) = watch::channel(ring);
            let socket = EncryptedSocket::open(context, EncryptionConfig { keys, random }).await;
            socket.and_then(|socket| BoundSocket::new(socket, Some(sender)))
        }
        None => {
            let socket = PlainSocket::open(context).await;
            socket.and_then(|socket| BoundSocket::new(socket, None))
        }
    };
    opened.map_err(|source| GossipError::Open {
        listen,
        source: source.into(),
    })
}

pub(super) fn advertised(mut advertise: SocketAddr, listening: SocketAddr) -> SocketAddr {
    if advertise.port() == 0 {
        advertise.set_port(listening.port());
    }
    advertise
}

fn settings(config: &GossipConfig, id: ChitchatId, seed_nodes: Vec<String>) -> ChitchatConfig {
    ChitchatConfig {
        chitchat_id: id,
        cluster_id: config.cluster.clone(),
        gossip_interval: INTERVAL,
        listen_addr: config.listen,
        seed_nodes,
        failure_detector_config: FailureDetectorConfig {
            phi_threshold: PHI,
            sampling_window_size: INTERVAL_CACHE_CAPACITY,
            max_interval: MAX_INTERVAL,
            initial_interval: FIRST_INTERVAL,
            dead_node_grace_period: GRACE,
        },
        marked_for_deletion_grace_period: GRACE,
        catchup_callback: None,
        extra_liveness_predicate: Some(Box::new(|state| snapshot::read(state).is_ok())),
        // Version 1 compresses the list of known nodes. Uncompressed, a node takes about 60 bytes.
        protocol_version: ProtocolVersion::V1,
    }
}
