//! Lost requests and responses between a node and its database: no shard gets two owners.
//!
//! Some responses to conditional writes are lost, although the database applied the writes. After
//! each such unknown outcome, the node reads the row to find out whether its write was applied. The
//! node also keeps its lease.

use std::net::{SocketAddr, TcpListener};

use anyhow::Result;
use scylla_proxy::{
    Condition as When, Node, Proxy, Reaction as _, RequestOpcode, RequestReaction, RequestRule,
    ResponseOpcode, ResponseReaction, ResponseRule, RunningProxy, ShardAwareness,
};
use zajil_tests::clock::Stopwatch;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::cql::Cql;
use zajil_tests::load::Load;
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::seconds;

/// Share of lost responses to conditional writes. It is low, because the node waits some seconds
/// for each lost response.
const LOST_RESPONSES: f64 = 0.1;

/// Number of times that a node is killed.
const ROUNDS: usize = 3;

/// Share of requests that never reach the database.
const LOST_REQUESTS: f64 = 0.005;

/// Node whose requests and responses are lost.
const LOSSY_NODE: u8 = 2;

/// Node that is killed, so that others acquire its shards.
const KILLED_NODE: u8 = 3;

/// Name of a column that only responses to conditional writes have.
const APPLIED: &[u8] = b"[applied]";

/// Proxy between a node and its database.
struct LossyProxy {
    proxy: RunningProxy,
    at: SocketAddr,
}

impl LossyProxy {
    async fn open(cql: &Cql) -> Result<Self> {
        let free = TcpListener::bind("127.0.0.1:0")?;
        let at = free.local_addr()?;
        drop(free);
        let database = cql.contact_points()[0].parse()?;
        let node = Node::new(
            database,
            at,
            ShardAwareness::Unaware,
            Some(Vec::new()),
            Some(Vec::new()),
        );
        let proxy = Proxy::new([node]).run().await?;
        Ok(Self { proxy, at })
    }

    /// Starts to drop some requests, and some responses to conditional writes.
    fn lose(&mut self) {
        let asks = When::any([
            When::RequestOpcode(RequestOpcode::Execute),
            When::RequestOpcode(RequestOpcode::Batch),
        ]);
        let applied = When::all([
            When::ResponseOpcode(ResponseOpcode::Result),
            When::BodyContainsCaseSensitive(APPLIED.into()),
        ]);
        let some = When::RandomWithProbability;
        let node = &mut self.proxy.running_nodes[0];
        node.change_request_rules(Some(vec![RequestRule(
            When::all([asks, some(LOST_REQUESTS)]),
            RequestReaction::drop_frame(),
        )]));
        node.change_response_rules(Some(vec![ResponseRule(
            When::all([applied, some(LOST_RESPONSES)]),
            ResponseReaction::drop_frame(),
        )]));
    }

    fn lose_nothing(&mut self) {
        let node = &mut self.proxy.running_nodes[0];
        node.change_request_rules(None);
        node.change_response_rules(None);
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes several minutes"]
async fn lost_write_responses_create_no_second_owner() -> Result<()> {
    let mut rng = seeded_rng("cluster_lost_answers");
    let cql = Cql::shared("cluster lost answers").await;
    let mut lossy_proxy = LossyProxy::open(&cql).await?;
    let builder = ClusterBuilder::new().database_address(LOSSY_NODE, lossy_proxy.at);
    let mut cluster = builder.start_on(cql, "cluster lost answers").await?;
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);
    load.await_successes(30, seconds(60)).await;

    lossy_proxy.lose();
    for _ in 0..ROUNDS {
        let took = Stopwatch::start();
        cluster.kill(KILLED_NODE).await;
        cluster.await_owned(seconds(120)).await;
        println!("all shards have owners again after {:?}", took.elapsed());
        load.await_successes(30, seconds(60)).await;
        cluster.start(KILLED_NODE).await?;
        cluster.await_balanced(seconds(240)).await;
        load.await_successes(30, seconds(60)).await;
        println!("the node is back after {:?}", took.elapsed());
    }
    load.stop().await;
    lossy_proxy.lose_nothing();

    let lossy_node = cluster.node(LOSSY_NODE);
    let checked_writes = lossy_node.metric("zajil_cql_unknown_outcomes_total").await;
    let lost_leases = lossy_node.metric("zajil_lease_lost_total").await;
    println!("{checked_writes:?} writes were checked, {lost_leases:?} leases were lost");
    assert!(
        checked_writes > Some(3.0),
        "{checked_writes:?} responses were lost"
    );
    assert_eq!(lost_leases, Some(0.0));
    cluster.check_guarantees().await.assert_clean();
    Ok(())
}
