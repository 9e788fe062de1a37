//! A start with a wrong clock: the node warns, and deletes nothing.

use anyhow::Result;
use zajil_model::lifecycle::Status;
use zajil_tests::customer::TextMessage;
use zajil_tests::load::phone_number;
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::program::Program;
use zajil_tests::scenario::Scenario;
use zajil_tests::wait::seconds;

const AHEAD: Program = Program::Shifted {
    of: &Program::UnderTest,
    seconds: 400 * 86_400,
};

#[tokio::test(flavor = "multi_thread")]
async fn start_400_days_ahead_deletes_nothing() -> Result<()> {
    let mut scenario = Scenario::start_default().await?;
    let message = TextMessage::to(&phone_number(1), "kept");
    let id = scenario
        .customer
        .must_send(scenario.instance(), &message)
        .await;
    scenario.customer.await_read(id, seconds(20)).await;
    scenario.node.stop(seconds(30)).await?;
    let (folder, ahead) = (scenario.node.folder(), NodeOptions::new().run_as(AHEAD));

    let mut node = Node::start(folder, ahead.clone()).await?;
    // Both tasks of retention run at the start.
    let waits = async || {
        let log = node.log();
        let after_jump = log.split_once("the clock jumped");
        after_jump.map(|(_, rest)| rest.matches("retention waits").count())
    };
    zajil_tests::eventually(seconds(20), Some(2), waits).await;
    let customer = scenario.customer.pinned_to(node.addresses());
    assert_eq!(customer.status(id).await, Status::Read);
    node.stop(seconds(30)).await?;

    // The operator confirms the clock.
    let node = Node::start(folder, ahead.with("storage.retention_pause", "0s")).await?;
    let customer = scenario.customer.pinned_to(node.addresses());
    let status = async || customer.get(&format!("/messages/{id}")).await.status;
    zajil_tests::eventually(seconds(20), 404, status).await;
    Ok(())
}
