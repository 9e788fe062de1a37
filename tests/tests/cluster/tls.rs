//! Cluster with mutual TLS: nodes with keys from `zajil cluster init` work as one cluster.

use anyhow::Result;
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::load::Load;
use zajil_tests::program;
use zajil_tests::test_run::{seeded_rng, temp_folder};
use zajil_tests::wait::seconds;

#[tokio::test(flavor = "multi_thread")]
async fn nodes_with_keys_work_as_one_cluster() -> Result<()> {
    let mut rng = seeded_rng("cluster_tls");
    let home = temp_folder()?;
    let keys = program::create_keys(home.path()).await?;
    let Some(cluster) = ClusterBuilder::new()
        .keys(keys)
        .start("cluster tls")
        .await?
    else {
        return Ok(());
    };

    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);
    load.stop_after(80, seconds(60)).await;

    let report = cluster.check_guarantees().await;
    report.assert_clean();
    assert_eq!(report.refused, 0, "requests were refused");
    Ok(())
}
