//! Takeovers with a channel that cannot detect repeated ids: no message is lost or sent twice.

use std::time::Duration;

use anyhow::Result;
use zajil_model::pace::MAX_PREPARE_LEAD;
use zajil_tests::claims::{assert_each_sent_once, script_without_deduplication};
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::load::Load;
use zajil_tests::test_run::{seeded_rng, short_or_long};
use zajil_tests::wait::seconds;

/// How much longer a claim takes than an append in the CQL store. This is `CLAIM_DELAY` in
/// `storage/src/cql/store.rs`.
const CLAIM_LAG: Duration = Duration::from_millis(200);

#[tokio::test(flavor = "multi_thread")]
async fn next_owner_loses_and_repeats_no_claimed_message() -> Result<()> {
    let mut rng = seeded_rng("claims");
    let builder = ClusterBuilder::new().script(script_without_deduplication());
    let Some(mut cluster) = builder.start("claims").await? else {
        return Ok(());
    };
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);

    let kills = short_or_long(1, 10);
    for round in 0..kills {
        load.await_successes(30, seconds(60)).await;
        cluster.fail_over(round).await?;
    }
    load.stop_after(30, seconds(60)).await;

    let evidence = cluster.evidence().await;
    assert_each_sent_once(&evidence, &cluster.rules, MAX_PREPARE_LEAD + 2 * CLAIM_LAG);
    Ok(())
}
