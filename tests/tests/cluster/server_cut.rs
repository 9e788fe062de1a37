//! Disconnected database server, one of three: nodes continue to send, and no lease is lost.
//!
//! The server is disconnected under load. Its connections stay open, but it does not respond.

use std::time::Duration;

use anyhow::Result;
use zajil_tests::clock::{Stopwatch, wall_micros};
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::cql::{CqlServer, Plan as Servers};
use zajil_tests::load::Load;
use zajil_tests::network::ServerNetwork;
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::seconds;

/// Number of requests that must succeed while a server is disconnected.
const REQUESTS: u64 = 100;

/// Duration of a disconnection. It is longer than a lease. It is also longer than the time after
/// which a node closes a connection without responses.
const CUT_FOR: Duration = seconds(20);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it starts three database servers"]
async fn one_of_three_database_servers_may_be_cut_off() -> Result<()> {
    let mut rng = seeded_rng("cluster_server_cut");
    let test = "cluster server cut";
    let network = ServerNetwork::start().await?;
    let (servers, machines) = (Servers::three_nodes(), network.machines());
    let server = CqlServer::start_on(test, servers, &machines).await;
    let mut cluster = ClusterBuilder::new()
        .start_on(server.cql().clone(), test)
        .await?;
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);
    load.await_successes(REQUESTS, seconds(60)).await;
    let before = cluster.lost_leases().await;

    for away in 1..=3 {
        cluster.rules.kills.push(wall_micros());
        let took = Stopwatch::start();
        network.cut_off(away).await?;
        load.await_successes(REQUESTS, seconds(60)).await;
        println!("{REQUESTS} requests succeeded within {:?}", took.elapsed());
        tokio::time::sleep(CUT_FOR).await;
        load.await_successes(REQUESTS, seconds(60)).await;

        network.reconnect(away).await?;
        cluster.rules.kills.push(wall_micros());
        server.await_together().await?;
        load.await_successes(REQUESTS, seconds(60)).await;
    }
    load.stop().await;

    assert_eq!(
        cluster.lost_leases().await - before,
        0.0,
        "leases were lost"
    );
    cluster.check_guarantees().await.assert_clean();
    Ok(())
}
