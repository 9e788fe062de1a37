//! Cluster membership by gossip: nodes that join, restart, stop, or have wrong settings.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use chitchat::transport::UdpTransport;
use chitchat::{ChitchatConfig, ChitchatId, ProtocolVersion, spawn_chitchat};
use parking_lot::Mutex;
use tracing_subscriber::fmt::MakeWriter;
use zajil_cluster::config::gossip::GossipConfigError;
use zajil_cluster::membership::gossip::GossipError;
use zajil_cluster::membership::{Membership, PeerUpdate};
use zajil_cluster::metrics::gossip::{DropReason, MemberCounts};
use zajil_model::cluster::lease::{Incarnation, NodeId};

use crate::support::{node, rounds, sees, tap, three, until};

#[tokio::test]
async fn nodes_receive_changes_and_notice_a_stopped_peer() {
    let [one, two, three] = three().await;
    let mut changed = two.changed();
    changed.mark_unchanged();

    one.publish(PeerUpdate::LeaseSequence(41));
    one.publish(PeerUpdate::Draining(true));
    one.publish(PeerUpdate::ShardsVersion(7));
    for node in [&two, &three] {
        until("the changes reach all nodes", || {
            node.peers().get(NodeId(1)).is_some_and(|peer| {
                (peer.lease_sequence, peer.draining, peer.shards_version) == (41, true, 7)
            })
        })
        .await;
    }
    assert!(changed.has_changed().unwrap());
    one.stop().await;

    until("its peers notice it", || !sees(&two, 1) && !sees(&three, 1)).await;
    assert!(sees(&two, 3) && sees(&three, 2));
    assert!(one.peers().is_empty());
    until("the stopped node counts as dead", || {
        let MemberCounts { live, dead, .. } = two.members();
        (live, dead) == (1, 1)
    })
    .await;
}

#[tokio::test]
async fn seed_is_found_by_its_name() {
    let one = node(1, &[]).go().await;
    let mut start = node(2, &[]);
    start.seeds = vec![format!("localhost:{}", one.address().port())];

    let two = start.go().await;

    until("nodes see each other", || sees(&one, 2) && sees(&two, 1)).await;
}

#[tokio::test]
async fn restarted_node_is_seen_with_its_new_incarnation() {
    let mut start = node(1, &[]);
    let one = start.go().await;
    let two = node(2, &[one.address()]).go().await;
    until("two sees one", || sees(&two, 1)).await;

    one.stop().await;
    start.listen = one.address();
    start.incarnation = 2;
    let again = start.go().await;

    until("the new incarnation is seen", || {
        let seen = two.peers().get(NodeId(1)).map(|peer| peer.incarnation);
        seen == Some(Incarnation(2))
    })
    .await;
    until("the new incarnation sees its peer", || sees(&again, 2)).await;
}

/// Captured log output.
#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl Log {
    fn count(&self, text: &str) -> usize {
        String::from_utf8_lossy(&self.0.lock())
            .matches(text)
            .count()
    }
}

impl Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().extend(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

impl<'a> MakeWriter<'a> for Log {
    type Writer = Self;

    fn make_writer(&'a self) -> Self {
        self.clone()
    }
}

#[tokio::test]
async fn silent_seed_is_logged_again_after_a_minute_and_joined_later() {
    let log = Log::default();
    let subscriber = tracing_subscriber::fmt()
        .with_ansi(false)
        .with_writer(log.clone());
    let _this_thread = tracing::subscriber::set_default(subscriber.finish());
    let (silent, seed) = tap().await;
    let start = node(2, &[seed]);
    let two = start.go().await;

    rounds(5).await;
    let after_a_second = log.count("seed node does not respond");
    for seconds in [6, 40, 67, 100] {
        start.clock.seconds.store(seconds, Ordering::Relaxed);
        rounds(5).await;
    }
    let after_a_minute = log.count("seed node does not respond");
    drop(silent);
    let mut one = node(1, &[]);
    one.listen = seed;
    let one = one.go().await;

    assert_eq!((after_a_second, after_a_minute), (0, 2));
    until("nodes see each other", || sees(&one, 2) && sees(&two, 1)).await;
    assert_eq!(
        log.count("WARN"),
        2,
        "{}",
        String::from_utf8_lossy(&log.0.lock())
    );
}

#[tokio::test]
async fn plain_gossip_is_limited_to_loopback_and_one_cluster() {
    let plain = |number, seeds: &[_]| {
        let mut start = node(number, seeds);
        start.keys.clear();
        start
    };
    let one = plain(1, &[]).go().await;
    let two = plain(2, &[one.address()]).go().await;
    let mut foreign = plain(3, &[one.address()]);
    foreign.cluster = "away";
    let foreign = foreign.go().await;
    let mut open = plain(4, &[]);
    open.listen = "0.0.0.0:0".parse().unwrap();

    until("the two see each other", || sees(&one, 2) && sees(&two, 1)).await;
    until("its data is counted", || one.drops(DropReason::Cluster) > 0).await;

    assert!(!sees(&one, 3) && foreign.peers().is_empty());
    open.listen = "192.0.2.1:0".parse().unwrap();
    let refused = open.try_go().await.unwrap_err();
    assert!(
        matches!(
            refused,
            GossipError::Config(GossipConfigError::NeedsKeys(_))
        ),
        "{refused}"
    );
}

#[tokio::test]
async fn peer_with_invalid_values_is_counted_but_not_live() {
    let mut start = node(1, &[]);
    start.keys.clear();
    let one = start.go().await;
    let (socket, address) = tap().await;
    drop(socket);
    let invalid = ChitchatConfig {
        chitchat_id: ChitchatId::new("9", 1, address),
        cluster_id: "home".to_owned(),
        gossip_interval: std::time::Duration::from_millis(250),
        listen_addr: address,
        seed_nodes: vec![one.address().to_string()],
        failure_detector_config: Default::default(),
        marked_for_deletion_grace_period: std::time::Duration::from_secs(900),
        catchup_callback: None,
        extra_liveness_predicate: None,
        protocol_version: ProtocolVersion::V1,
    };
    let values = [("link", "nowhere")];
    let values = values.map(|(key, text)| (key.to_owned(), text.to_owned()));

    let invalid = spawn_chitchat(invalid, values.into(), &UdpTransport)
        .await
        .unwrap();

    until("the peer is counted", || one.members().unreadable == 1).await;
    assert!(one.peers().is_empty());
    invalid.shutdown().await.unwrap();
}

#[tokio::test]
async fn gossip_continues_while_the_runtime_is_blocked() {
    let one = node(1, &[]).go().await;
    let two = node(2, &[one.address()]).go().await;

    assert!((0..1_500).any(|_| {
        std::thread::sleep(std::time::Duration::from_millis(20));
        sees(&one, 2) && sees(&two, 1)
    }));
}
