//! Failed database server, one of three: nodes continue to send, and no lease is lost.
//!
//! The server freezes or is killed under load. Each server has a copy of all data.

use anyhow::Result;
use zajil_tests::clock::wall_micros;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::cql::{CqlServer, Plan as Servers};
use zajil_tests::load::Load;
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::seconds;

/// Number of requests that must succeed while a server is frozen or down.
const REQUESTS: u64 = 100;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it starts three database servers"]
async fn one_of_three_database_servers_may_freeze_or_die() -> Result<()> {
    let mut rng = seeded_rng("cluster_server_lost");
    let server = CqlServer::start("cluster server lost", Servers::three_nodes()).await;
    let mut cluster = ClusterBuilder::new()
        .start_on(server.cql().clone(), "cluster server lost")
        .await?;
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);
    load.await_successes(REQUESTS, seconds(60)).await;
    let before = cluster.lost_leases().await;

    for away in 1..=3 {
        cluster.rules.kills.push(wall_micros());
        server.freeze(away).await?;
        load.await_successes(REQUESTS, seconds(60)).await;
        server.thaw(away).await?;
        cluster.rules.kills.push(wall_micros());
        load.await_successes(REQUESTS, seconds(60)).await;

        server.kill(away).await?;
        load.await_successes(REQUESTS, seconds(60)).await;
        server.start_again(away).await?;
        cluster.rules.kills.push(wall_micros());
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
