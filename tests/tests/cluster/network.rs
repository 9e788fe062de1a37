//! Network failures in a cluster: partitions, packet loss, and late or repeated gossip.
//!
//! A node keeps its shards as long as it reaches the database, and the other nodes over the link.
//! All nodes get requests during the failures. `node_cut.rs` has the barriers during a cut.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use zajil_tests::Cluster;
use zajil_tests::clock::wall_micros;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::cql::Cql;
use zajil_tests::load::{self, Load};
use zajil_tests::network::{Cut, Network};
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::{millis, seconds, until};

const NODES: [u8; 3] = [1, 2, 3];

/// Time limit for gossip to notice a change, and for nodes to join again.
const DETECTION_TIMEOUT: Duration = seconds(60);

/// Time limit for a node to return after a cut. After several cuts, it waits for up to 4 minutes.
const RETURN_TIMEOUT: Duration = seconds(300);

/// Starts nodes in a simulated network.
async fn on_a_network(test: &str) -> Result<(Arc<Network>, Cluster)> {
    let cql = Cql::shared(test).await;
    let network = Arc::new(Network::start(&cql).await?);
    let builder = ClusterBuilder::new().on_network(&network);
    Ok((network, builder.start_on(cql, test).await?))
}

/// Running load for each node.
struct Customers(BTreeMap<u8, load::RunningLoad>);

impl Customers {
    fn start(cluster: &Cluster, rng: &mut StdRng) -> Self {
        let load = |number: u8| {
            let load = Load {
                senders: 2,
                interval: millis(80),
                ..Load::new(&cluster.instances)
            };
            (number, load.start(&cluster.customer_at(number), rng))
        };
        Self(NODES.map(load).into())
    }

    /// Waits until each of these nodes has responded with 2xx to `count` more requests.
    async fn await_successes(&self, nodes: &[u8], count: u64) {
        for number in nodes {
            self.0[number]
                .await_successes(count, DETECTION_TIMEOUT)
                .await;
        }
    }

    async fn stop(self) {
        for (_, running) in self.0 {
            running.stop().await;
        }
    }
}

fn others(number: u8) -> Vec<u8> {
    NODES.into_iter().filter(|it| *it != number).collect()
}

async fn count(cluster: &Cluster, number: u8, metric: &str) -> u64 {
    let counted = cluster.node(number).metric(metric).await;
    counted.unwrap_or_else(|| panic!("node {number} has no {metric}")) as u64
}

/// For each node, returns the counters that change when shards move.
async fn moves(cluster: &Cluster) -> BTreeMap<u8, [u64; 4]> {
    let mut moves = BTreeMap::new();
    for number in NODES {
        let counted = [
            count(cluster, number, "zajil_lease_lost_total").await,
            count(cluster, number, "zajil_shard_takes_total").await,
            count(cluster, number, "zajil_shard_releases_total").await,
            count(cluster, number, "zajil_shards_lost_total").await,
        ];
        moves.insert(number, counted);
    }
    moves
}

/// Records that messages in flight since `from` may be repeated, because no node could store their
/// outcomes.
fn allow_repeats_since(cluster: &mut Cluster, from: i64) {
    let outage = (from..=wall_micros()).step_by(500_000);
    cluster.rules.kills.extend(outage);
}

/// Waits until the gossip of a node reports this number of dead nodes.
async fn await_dead(cluster: &Cluster, number: u8, dead: u64) {
    let silent = "zajil_gossip_members{state=\"dead\"}";
    until("gossip finds out", DETECTION_TIMEOUT, async || {
        (count(cluster, number, silent).await == dead).then_some(())
    })
    .await;
}

async fn check_guarantees(cluster: &Cluster) {
    cluster.check_guarantees().await.assert_clean();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes minutes"]
async fn lost_gossip_and_lost_packets_move_no_shard() -> Result<()> {
    let mut rng = seeded_rng("cluster_network, between nodes");
    let (network, cluster) = on_a_network("network between nodes").await?;
    let customers = Customers::start(&cluster, &mut rng);
    let mut order = NODES;

    for _ in 0..2 {
        order.shuffle(&mut rng);
        let [one, other, third] = order;
        customers.await_successes(&NODES, 20).await;
        let before = moves(&cluster).await;

        network.cut(Cut::Gossip(one)).await?;
        await_dead(&cluster, one, 2).await;
        await_dead(&cluster, other, 1).await;
        await_dead(&cluster, third, 1).await;
        tokio::time::sleep(seconds(30)).await;
        customers.await_successes(&NODES, 20).await;
        assert_eq!(moves(&cluster).await, before, "shards moved without gossip");
        network.heal(Cut::Gossip(one)).await?;

        for node in NODES {
            network.cut(packet_loss(node)).await?;
        }
        tokio::time::sleep(seconds(60)).await;
        customers.await_successes(&NODES, 20).await;
        println!("{} packets were lost", network.dropped().await?);
        assert!(network.dropped().await? > 0, "nothing was lost");
        assert_eq!(moves(&cluster).await, before, "shards moved with losses");
        for node in NODES {
            network.heal(packet_loss(node)).await?;
            await_dead(&cluster, node, 0).await;
        }
    }
    customers.await_successes(&NODES, 10).await;
    customers.stop().await;
    // No kill is recorded. So the checker accepts no repeated message.
    check_guarantees(&cluster).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes minutes"]
async fn one_of_two_separated_nodes_gives_up_its_shards() -> Result<()> {
    let mut rng = seeded_rng("cluster_network, two nodes");
    let (network, cluster) = on_a_network("network two nodes").await?;
    let customers = Customers::start(&cluster, &mut rng);
    let mut order = NODES;

    for directions in [1, 2] {
        order.shuffle(&mut rng);
        let [one, other, _] = order;
        let cuts = &[Cut::OneWay(one, other), Cut::OneWay(other, one)][..directions];
        customers.await_successes(&NODES, 20).await;

        for cut in cuts {
            network.cut(*cut).await?;
        }
        let aside = until("a node has no shards", DETECTION_TIMEOUT, async || {
            let owned = cluster.owned_shards().await;
            [one, other].into_iter().find(|node| owned[node] == 0)
        })
        .await;
        cluster.await_aside(aside, DETECTION_TIMEOUT).await;
        customers.await_successes(&others(aside), 20).await;

        for cut in cuts {
            network.heal(*cut).await?;
        }
        cluster.await_whole(RETURN_TIMEOUT).await;
    }
    customers.await_successes(&NODES, 10).await;
    customers.stop().await;
    // No kill is recorded. So the checker accepts no repeated message.
    check_guarantees(&cluster).await;
    Ok(())
}

const fn packet_loss(node: u8) -> Cut {
    Cut::Loss {
        node,
        gossip: 30,
        link: 3,
    }
}

/// Returns how many gossip datagrams the nodes dropped because they were repeated or too old.
async fn rejected_datagrams(cluster: &Cluster) -> u64 {
    let mut dropped = 0;
    for number in NODES {
        for why in ["repeated", "untimely"] {
            let metric = format!("zajil_gossip_packets_dropped_total{{reason=\"{why}\"}}");
            dropped += count(cluster, number, &metric).await;
        }
    }
    dropped
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes minutes"]
async fn late_and_repeated_gossip_changes_nothing() -> Result<()> {
    let mut rng = seeded_rng("cluster_network, disturbed gossip");
    let (network, cluster) = on_a_network("network gossip").await?;
    let customers = Customers::start(&cluster, &mut rng);
    customers.await_successes(&NODES, 20).await;
    let (before, dropped) = (moves(&cluster).await, rejected_datagrams(&cluster).await);

    // Some datagrams are repeated so late that no node remembers the first copy.
    let latest = seconds(35);
    let disturbance = network.disturb_gossip(latest, &mut rng).await?;
    tokio::time::sleep(seconds(120)).await;
    customers.await_successes(&NODES, 20).await;
    let stats = network.restore_gossip(disturbance).await?;

    println!("{stats:?}");
    assert!(stats.reordered > 0 && stats.repeated > 0, "{stats:?}");
    until(
        "what came again is dropped",
        DETECTION_TIMEOUT,
        async || (rejected_datagrams(&cluster).await - dropped >= stats.repeated).then_some(()),
    )
    .await;
    let dropped = rejected_datagrams(&cluster).await - dropped;
    assert_eq!(
        dropped, stats.repeated,
        "something that came late was dropped, too"
    );
    assert_eq!(moves(&cluster).await, before, "shards moved");
    for node in NODES {
        await_dead(&cluster, node, 0).await;
    }
    customers.await_successes(&NODES, 10).await;
    customers.stop().await;
    // No kill is recorded. So the checker accepts no repeated message.
    check_guarantees(&cluster).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes minutes"]
async fn cuts_in_random_order_lose_nothing() -> Result<()> {
    let mut rng = seeded_rng("cluster_network, random cuts");
    let (network, mut cluster) = on_a_network("network random cuts").await?;
    let customers = Customers::start(&cluster, &mut rng);

    for _ in 0..4 {
        customers.await_successes(&NODES, 20).await;
        cut_and_restore_all(&network, &mut cluster, &mut rng).await?;
        cluster.await_whole(RETURN_TIMEOUT).await;
    }
    customers.await_successes(&NODES, 20).await;
    customers.stop().await;
    check_guarantees(&cluster).await;
    Ok(())
}

/// Cuts the connections between all nodes, and the connection of one node to the database. Does
/// this one by one in random order, and then restores them one by one in another order.
async fn cut_and_restore_all(
    network: &Network,
    cluster: &mut Cluster,
    rng: &mut StdRng,
) -> Result<()> {
    let from = wall_micros();
    let cuts_from = |from: u8| {
        others(from)
            .into_iter()
            .map(move |to| Cut::OneWay(from, to))
    };
    let mut cuts: Vec<_> = NODES.into_iter().flat_map(cuts_from).collect();
    cuts.push(Cut::Database(NODES[0]));
    cuts.shuffle(rng);
    for cut in &cuts {
        network.cut(*cut).await?;
        tokio::time::sleep(seconds(2)).await;
    }
    cuts.shuffle(rng);
    for cut in &cuts {
        network.heal(*cut).await?;
        tokio::time::sleep(seconds(2)).await;
    }
    allow_repeats_since(cluster, from);
    Ok(())
}
