//! Crash tests of cluster nodes: others take over, and no message is lost or shown twice.
//!
//! Instances also keep their rate limit during a takeover.

use anyhow::Result;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::load::Load;
use zajil_tests::test_run::{seeded_rng, short_or_long, skip_in_short_run};
use zajil_tests::wait::seconds;

#[tokio::test(flavor = "multi_thread")]
async fn killed_owners_lose_and_repeat_nothing() -> Result<()> {
    if skip_in_short_run(
        "killed_owners_lose_and_repeat_nothing",
        "it takes about a minute",
    ) {
        return Ok(());
    }
    let mut rng = seeded_rng("cluster_kills");
    let Some(mut cluster) = ClusterBuilder::new().start("cluster kills").await? else {
        return Ok(());
    };
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);

    for round in 0..short_or_long(5, 20) {
        load.await_successes(30, seconds(60)).await;
        cluster.fail_over(round).await?;
    }
    load.stop_after(30, seconds(60)).await;

    cluster.check_guarantees().await.assert_clean();
    Ok(())
}
