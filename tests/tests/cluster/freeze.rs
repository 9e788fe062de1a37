//! Frozen node in a cluster: others take over, and it sends nothing with its expired lease.

use anyhow::Result;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::load::Load;
use zajil_tests::test_run::{seeded_rng, short_or_long, skip_in_short_run};
use zajil_tests::wait::seconds;

#[tokio::test(flavor = "multi_thread")]
async fn node_frozen_past_its_lease_sends_nothing_and_rejoins() -> Result<()> {
    if skip_in_short_run(
        "node_frozen_past_its_lease_sends_nothing_and_rejoins",
        "it takes about a minute",
    ) {
        return Ok(());
    }
    let mut rng = seeded_rng("cluster_freeze");
    let Some(mut cluster) = ClusterBuilder::new().start("cluster freeze").await? else {
        return Ok(());
    };
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);

    for round in 0..short_or_long(1, 10) {
        load.await_successes(30, seconds(60)).await;
        let instance = cluster.instances[round % cluster.instances.len()];
        let owner = cluster.owner(instance).await;
        let frozen = cluster.freeze(owner).await?;
        // This is twice the duration of a lease.
        tokio::time::sleep(seconds(12)).await;
        let paused = cluster.await_sends(instance, frozen, seconds(20)).await;
        println!("node {owner}, frozen: instance {instance} paused {paused:?}");

        cluster.thaw(owner).await?;

        cluster.await_balanced(seconds(90)).await;
        let log = cluster.node(owner).log();
        assert!(
            cluster.node(owner).get("/readyz").await.is_success(),
            "{log}"
        );
    }
    load.stop_after(30, seconds(60)).await;

    cluster.check_guarantees().await.assert_clean();
    Ok(())
}
