//! Three database servers with a login, set up as the manual says: any one of them may hang.

use anyhow::Result;
use zajil_tests::clock::wall_micros;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::cql::{CqlServer, Plan as Servers};
use zajil_tests::load::Load;
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::seconds;

/// The statement of docs/CLUSTER.md, for the datacenter of the test servers.
const ADVICE: &str = "ALTER KEYSPACE system_auth WITH replication = \
                      {'class': 'NetworkTopologyStrategy', 'datacenter1': 3}";

/// Number of requests that must succeed in each step.
const REQUESTS: u64 = 30;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it starts three database servers"]
async fn login_survives_each_server_after_the_advice() -> Result<()> {
    let mut rng = seeded_rng("cluster_database_login");
    let server = CqlServer::start("cluster login", Servers::three_nodes().login()).await;
    let cql = server.cql();
    cql.run(1, "GRANT ALL ON ALL KEYSPACES TO zajil").await?;
    let builder = ClusterBuilder::new().nodes(1);
    let mut cluster = builder.start_on(cql.clone(), "cluster login").await?;
    let warnings = |log: String| {
        log.matches("give the keyspace system_auth 3 copies")
            .count()
    };
    assert_eq!(warnings(cluster.node(1).log()), 1);

    cluster.stop(1).await?;
    cql.run(1, ADVICE).await?;
    server.await_together().await?;
    for table in ["system_auth.roles", "system_auth.role_permissions"] {
        cql.repair(table).await?;
    }
    cluster.start(1).await?;
    cluster.await_owned(seconds(60)).await;
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);
    load.await_successes(REQUESTS, seconds(60)).await;

    for away in 1..=3 {
        cluster.rules.kills.push(wall_micros());
        server.freeze(away).await?;
        // Longer than a lease, and than the default caches followed by a read that times out.
        tokio::time::sleep(seconds(12)).await;
        load.await_successes(REQUESTS, seconds(60)).await;
        server.thaw(away).await?;
        server.await_together().await?;
        cluster.rules.kills.push(wall_micros());
        load.await_successes(REQUESTS, seconds(60)).await;
    }
    load.stop().await;

    let log = cluster.node(1).log();
    assert!(!log.contains("_validity"), "{log}");
    assert_eq!(warnings(log), 1, "only the first start warns");
    assert_eq!(cluster.lost_leases().await, 0.0, "leases were lost");
    cluster.check_guarantees().await.assert_clean();
    Ok(())
}
