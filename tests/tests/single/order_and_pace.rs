//! Order and pacing: messages arrive in the order of acceptance, within the rate limit.
//!
//! Busy instances also reach their rate limit.

use anyhow::Result;
use serde_json::json;
use zajil_tests::customer::TextMessage;
use zajil_tests::operator::Pace;
use zajil_tests::scenario::ScenarioBuilder;
use zajil_tests::test_run::{is_long, short_or_long};
use zajil_tests::wait::{millis, seconds};

/// Returns the share of its rate that a busy instance must reach. The guarantee is 99 %. A short
/// run is less strict, because the machine may do other work.
fn least_share() -> f64 {
    if is_long() { 0.99 } else { 0.9 }
}

#[tokio::test(flavor = "multi_thread")]
async fn busy_instance_reaches_its_rate_and_never_exceeds_it() -> Result<()> {
    let rate = 50.0;
    let scenario = ScenarioBuilder::new().paces(&[(rate, 5)]).start().await?;
    let count = short_or_long(600, 3_000);
    for some in TextMessage::many("message", count, 60).chunks(100) {
        scenario
            .customer
            .must_send_bulk(scenario.instance(), some)
            .await;
    }

    scenario.check_guarantees().await.assert_clean();

    let frames = scenario.whatsapp.frames();
    let took = frames[frames.len() - 1].handed_over_at - frames[0].handed_over_at;
    let reached = (frames.len() - 1) as f64 / (took as f64 / 1e6);
    println!("reached {reached:.2} of {rate} a second");
    assert!(
        reached >= least_share() * rate,
        "only {reached:.2} of {rate} a second"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn pacing_and_order_survive_kills() -> Result<()> {
    let mut scenario = ScenarioBuilder::new()
        .script(json!({ "latency": { "min_ms": 10, "max_ms": 80 } }))
        .paces(&[(40.0, 4)])
        .start()
        .await?;
    // Each kill has a backlog of its own, however long the start before it took.
    for some in TextMessage::many("message", short_or_long(200, 1_000), 9).chunks(50) {
        let seen = scenario.whatsapp.frames().len();
        scenario
            .customer
            .must_send_bulk(scenario.instance(), some)
            .await;
        let more = async || (scenario.whatsapp.frames().len() > seen + 5).then_some(());
        zajil_tests::until("some frames more", seconds(30), more).await;
        scenario.kill_and_start_again().await?;
    }

    scenario.check_guarantees().await.assert_clean();
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn new_rate_applies_immediately() -> Result<()> {
    let scenario = ScenarioBuilder::new().paces(&[(5.0, 1)]).start().await?;
    let instance = scenario.instance();
    let some = TextMessage::many("message", 100, 20);
    scenario.customer.must_send_bulk(instance, &some).await;

    scenario
        .operator
        .set_pace(scenario.account.id, instance, Pace::new(400.0, 5))
        .await;

    // At the old rate of five messages per second, the messages would take 20 seconds.
    scenario.customer.await_settled(seconds(5)).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn resumed_node_sends_no_more_than_its_burst() -> Result<()> {
    let scenario = ScenarioBuilder::new().paces(&[(40.0, 6)]).start().await?;
    for some in TextMessage::many("message", 200, 30).chunks(100) {
        scenario
            .customer
            .must_send_bulk(scenario.instance(), some)
            .await;
    }

    for _ in 0..short_or_long(2, 10) {
        let process = scenario.node.process().expect("the node runs");
        process.suspend_for(millis(700)).await?;
        tokio::time::sleep(millis(300)).await;
    }

    scenario.check_guarantees().await.assert_clean();
    Ok(())
}
