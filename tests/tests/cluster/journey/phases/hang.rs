//! The database hangs for longer than a lease. All nodes stop, confirm nothing, and then recover.

use anyhow::{Result, ensure};
use tokio::task::JoinSet;
use zajil_tests::clock::wall_micros;
use zajil_tests::customer::TextMessage;
use zajil_tests::load::phone_number;

use super::{await_lease_end, ensure_silent};
use crate::journey::setup::{Journey, NODES};
use crate::journey::work::Work;

pub(super) async fn run(journey: &mut Journey) -> Result<()> {
    let node = journey.next_victim();
    let work = Work::start(journey, node).await;

    for node in NODES {
        journey.proxy(node).hold();
    }
    let hung_at = wall_micros();

    work.ensure_unfinished_at(journey, hung_at)?;
    let mut requests = JoinSet::new();
    for node in NODES {
        let (customer, instance) = (
            journey.cluster().customer_at(node),
            journey.cluster().instances[0],
        );
        let text = format!("through node {node} during the hang at {hung_at}");
        let message = TextMessage::to(&phone_number(node.into()), text);
        requests.spawn(async move { customer.send(instance, &message).await });
    }
    let submitted = await_lease_end(journey.cluster(), &NODES).await?;
    for response in requests.join_all().await {
        let response = response?;
        let text = response.text();
        ensure!(
            response.status == 503,
            "a request without a database got {text}"
        );
    }
    ensure_silent(journey.cluster(), &NODES, submitted).await?;

    for node in NODES {
        journey.proxy(node).release();
    }
    journey.await_whole().await;
    journey.ledger.end_outage(hung_at);
    work.await_resumed(journey).await
}
