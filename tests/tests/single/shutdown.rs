//! Graceful shutdown under load, by SIGTERM or drain: the node ends in time and loses nothing.

use anyhow::Result;
use serde_json::json;
use zajil_tests::load::Load;
use zajil_tests::scenario::ScenarioBuilder;
use zajil_tests::test_run::{seeded_rng, short_or_long};
use zajil_tests::wait::seconds;

#[tokio::test(flavor = "multi_thread")]
async fn stop_under_load_ends_in_time_and_loses_nothing() -> Result<()> {
    let mut rng = seeded_rng("shutdown");
    let slow_acks = json!({ "latency": { "min_ms": 50, "max_ms": 400 } });
    let mut scenario = ScenarioBuilder::new()
        .script(slow_acks)
        .paces(&[(150.0, 10)])
        .start()
        .await?;
    let load = Load::new(&scenario.instances).start(&scenario.customer, &mut rng);

    for _ in 0..short_or_long(2, 10) {
        load.await_successes(40, seconds(60)).await;
        let ended = scenario.node.stop(seconds(20)).await?;
        assert_eq!(ended.code(), Some(0), "{}", scenario.node.log());
        scenario.node.start_again().await?;
    }
    load.stop_after(10, seconds(60)).await;

    // No kill is recorded. So the checker accepts no repeated message.
    scenario.check_guarantees().await.assert_clean();
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn drain_by_an_operator_stops_the_node_gracefully() -> Result<()> {
    let mut rng = seeded_rng("shutdown");
    let mut scenario = ScenarioBuilder::new().start().await?;
    let load = Load::new(&scenario.instances).start(&scenario.customer, &mut rng);
    load.await_successes(20, seconds(60)).await;

    scenario
        .operator
        .operations("/drain", json!({}))
        .await
        .expect_status(202);

    let (ended, _) = scenario.node.await_end(seconds(20)).await;
    assert_eq!(ended.code(), Some(0), "{}", scenario.node.log());
    scenario.node.start_again().await?;
    load.stop_after(10, seconds(60)).await;
    scenario.check_guarantees().await.assert_clean();
    Ok(())
}
