//! A database that dies: nodes refuse new messages, lose no accepted ones, and recover.
//!
//! The journey covers a database that hangs.

use std::time::Duration;

use anyhow::Result;
use zajil_tests::Cluster;
use zajil_tests::clock::{Stopwatch, wall_micros};
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::cql::{CqlServer, Plan as Servers};
use zajil_tests::customer::TextMessage;
use zajil_tests::load::{Load, phone_number};
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::{seconds, until};

/// Time limit for a stop, as in a service manager.
const STOP_TIMEOUT: Duration = seconds(20);

/// Number of times that the database dies.
const ROUNDS: usize = 5;

/// Waits during an outage. Without the database, nodes cannot store the outcomes of messages in
/// flight, and repeat these messages. So this function records a kill each second, which makes the
/// checker accept the repetitions.
async fn wait_without_database(cluster: &mut Cluster, time: Duration) {
    for _ in 0..time.as_secs() {
        cluster.rules.kills.push(wall_micros());
        tokio::time::sleep(seconds(1)).await;
    }
    cluster.rules.kills.push(wall_micros());
}

/// Sends messages until one gets the status 503.
///
/// Each request has a message of its own. So the checker allows a message to arrive if its request
/// got `outcome_unknown`, and reports it if its request got `unavailable`.
async fn await_refusal(cluster: &Cluster) {
    until("an accept is refused", seconds(60), async || {
        let client_ref = format!("sent without a database at {}", wall_micros());
        let message = TextMessage::to(&phone_number(900), client_ref);
        let response = cluster
            .customer
            .send(cluster.instances[0], &message)
            .await
            .ok()?;
        (response.status == 503).then_some(())
    })
    .await;
}

/// Waits until every node can read from the database. Each node reconnects independently.
async fn await_reads(cluster: &Cluster) {
    let took = Stopwatch::start();
    for number in cluster.running() {
        let customer = cluster.customer_at(number);
        until("a node reads again", seconds(60), async || {
            let read = customer.get("/stats").await;
            read.is_success().then_some(())
        })
        .await;
        println!("node {number} reads again within {:?}", took.elapsed());
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes several minutes"]
async fn dead_database_loses_nothing() -> Result<()> {
    let mut rng = seeded_rng("cluster_database");
    let server = CqlServer::start("cluster database", Servers::one_node()).await;
    let mut cluster = ClusterBuilder::new()
        .start_on(server.cql().clone(), "cluster database")
        .await?;
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);

    for _ in 0..ROUNDS {
        load.await_successes(30, seconds(60)).await;
        server.kill(1).await?;
        wait_without_database(&mut cluster, seconds(3)).await;
        await_refusal(&cluster).await;
        server.start_again(1).await?;
        cluster.rules.kills.push(wall_micros());
        await_reads(&cluster).await;
        load.await_successes(30, seconds(120)).await;
        cluster.await_balanced(seconds(90)).await;
    }
    load.stop().await;

    cluster.check_guarantees().await.assert_clean();
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it takes about a minute"]
async fn stop_without_a_database_ends_in_time_and_logs_why() -> Result<()> {
    let mut rng = seeded_rng("cluster_database");
    let server = CqlServer::start("cluster stop", Servers::one_node()).await;
    let mut cluster = ClusterBuilder::new()
        .nodes(1)
        .start_on(server.cql().clone(), "cluster stop")
        .await?;
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);
    load.stop_after(30, seconds(60)).await;

    server.kill(1).await?;
    let took = Stopwatch::start();
    let ended = cluster.stop(1).await?;
    let took = took.elapsed();

    println!("stopped within {took:?}");
    assert!(took < STOP_TIMEOUT, "it took {took:?}");
    assert!(ended.code().is_some(), "nothing had to end it by force");
    let log = cluster.node(1).log();
    assert!(log.contains("not all shards were handed over"), "{log}");
    Ok(())
}
