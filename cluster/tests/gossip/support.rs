//! Helpers for gossip tests: nodes on loopback, a clock that can be wrong, and polling.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use tokio::net::UdpSocket;
use tokio::time::{Instant, sleep};
use zajil_cluster::config::gossip::GossipConfig;
use zajil_cluster::membership::gossip::{Gossip, GossipError, GossipPorts};
use zajil_cluster::membership::keys::KeyRing;
use zajil_cluster::membership::{Membership, Peer};
use zajil_model::cluster::lease::{Incarnation, NodeId};
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_tasks::Tasks;

/// Time limit of [`until`]. No step takes so long, even on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The system clock with an offset in seconds, and a monotonic clock that tests advance.
#[derive(Debug, Default)]
pub(crate) struct TestClock {
    pub(crate) wrong_by: AtomicI64,
    pub(crate) seconds: AtomicU64,
}

impl Clock for TestClock {
    #[expect(clippy::disallowed_methods, reason = "the real clock of this test")]
    fn now(&self) -> Timestamp {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let wrong_by = self.wrong_by.load(Ordering::Relaxed) * 1_000_000;
        Timestamp::from_micros(since.as_micros() as i64 + wrong_by)
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(self.seconds.load(Ordering::Relaxed) * 1_000_000_000)
    }
}

/// Settings of a node.
#[derive(Clone)]
pub(crate) struct Start {
    pub(crate) node: u64,
    pub(crate) incarnation: u64,
    pub(crate) listen: SocketAddr,
    pub(crate) seeds: Vec<String>,
    pub(crate) cluster: &'static str,
    pub(crate) keys: Vec<u8>,
    pub(crate) clock: Arc<TestClock>,
}

/// Returns the settings of an encrypted node of the cluster `home` on a free port.
pub(crate) fn node(node: u64, seeds: &[SocketAddr]) -> Start {
    Start {
        node,
        incarnation: 1,
        listen: SocketAddr::from(([127, 0, 0, 1], 0)),
        seeds: seeds.iter().map(ToString::to_string).collect(),
        cluster: "home",
        keys: vec![1],
        clock: Arc::default(),
    }
}

impl Start {
    pub(crate) fn peer(&self) -> Peer {
        Peer {
            node: NodeId(self.node),
            incarnation: Incarnation(self.incarnation),
            link: SocketAddr::from(([127, 0, 0, 1], 7_000 + self.node as u16)),
            api: None,
            lease_sequence: 0,
            draining: false,
            shards_version: 0,
            version: "0.1.0".to_owned(),
        }
    }

    pub(crate) async fn try_go(&self) -> Result<Arc<Gossip>, GossipError> {
        let config = GossipConfig {
            listen: self.listen,
            advertise: self.listen,
            seeds: self.seeds.clone(),
            cluster: self.cluster.to_owned(),
            keys: (!self.keys.is_empty()).then(|| ring(&self.keys)),
        };
        let ports = GossipPorts {
            clock: self.clock.clone(),
            random: rand::make_rng(),
            tasks: Tasks::new(),
        };
        Gossip::start(&config, self.peer(), ports).await
    }

    pub(crate) async fn go(&self) -> Arc<Gossip> {
        self.try_go().await.unwrap()
    }
}

/// Creates a key ring with a test key for each number.
pub(crate) fn ring(fills: &[u8]) -> KeyRing {
    let keys: Vec<String> = fills
        .iter()
        .map(|fill| STANDARD.encode([*fill; 32]))
        .collect();
    KeyRing::parse(keys.iter().map(String::as_str)).unwrap()
}

/// Starts three encrypted nodes and waits until they see each other.
pub(crate) async fn three() -> [Arc<Gossip>; 3] {
    let one = node(1, &[]).go().await;
    let two = node(2, &[one.address()]).go().await;
    let three = node(3, &[one.address()]).go().await;
    let nodes = [one, two, three];
    until("three nodes find each other", || {
        nodes.iter().all(|node| node.peers().len() == 2)
    })
    .await;
    nodes
}

/// Opens a socket that captures datagrams. A node sends its gossip to the socket if the socket is
/// one of its seeds.
pub(crate) async fn tap() -> (UdpSocket, SocketAddr) {
    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let address = socket.local_addr().unwrap();
    (socket, address)
}

pub(crate) async fn hear(tap: &UdpSocket) -> Vec<u8> {
    let mut datagram = vec![0; 65_507];
    let length = tap.recv(&mut datagram).await.unwrap();
    datagram.truncate(length);
    datagram
}

/// Polls a condition and fails after a timeout.
pub(crate) async fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    let end = Instant::now() + TIMEOUT;
    while !is_so() {
        assert!(Instant::now() < end, "not true after {TIMEOUT:?}: {what}");
        sleep(Duration::from_millis(20)).await;
    }
}

/// Waits for some rounds of gossip.
pub(crate) async fn rounds(count: u32) {
    sleep(Duration::from_millis(250) * count).await;
}

pub(crate) fn sees(gossip: &Gossip, node: u64) -> bool {
    gossip.peers().get(NodeId(node)).is_some()
}
