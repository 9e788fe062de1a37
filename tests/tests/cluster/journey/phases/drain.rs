//! A node gets SIGTERM while it sends. It hands over its work, and clients that retry do not fail.
//!
//! These phases record no outage, so the checks accept no message with an uncertain outcome.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use zajil_tests::clock::{Stopwatch, wall_micros};
use zajil_tests::customer::{Customer, TextMessage};
use zajil_tests::load::phone_number;
use zajil_tests::wait::{millis, seconds};

use crate::journey::setup::{Journey, PATIENCE, STEADY_NUMBERS};
use crate::journey::traffic::CUSTOMERS;
use crate::journey::work::Work;

/// Longest time until a client that retries has its message accepted. Requests wait while their
/// shard moves, which takes a moment, or some seconds on a busy machine.
const MAX_ACCEPT_TIME: Duration = seconds(10);

/// Interval between the requests of that client. A handover lasts for many such intervals.
const CLIENT_INTERVAL: Duration = millis(200);

pub(super) async fn run(journey: &mut Journey) -> Result<()> {
    let node = journey.next_victim();
    let work = Work::start(journey, node).await;
    let cluster = &mut journey.cloud.cluster;
    let (customer, instances) = (cluster.customer.clone(), cluster.instances.clone());
    let lost_before = customer.request_log().indeterminate.len();

    let (stopped_at, handed_over) = (wall_micros(), CancellationToken::new());
    let drain = async {
        let _ends_the_client = handed_over.drop_guard_ref();
        let (took, logged) = (Stopwatch::start(), cluster.node(node).log().len());
        let ended = cluster.stop(node).await?;
        ensure!(ended.code() == Some(0), "node {node} ended with {ended}");
        let log = cluster.node(node).log().split_off(logged);
        ensure!(log.contains("handed over all shards"), "{log}");
        println!(
            "node {node} handed over all shards in {:.1?}",
            took.elapsed()
        );
        cluster.await_owned(PATIENCE).await;
        Ok(())
    };
    let client = send_until(&customer, &instances[..STEADY_NUMBERS], &handed_over);
    tokio::try_join!(drain, client)?;

    work.ensure_unfinished_at(journey, stopped_at)?;
    let lost = customer.request_log().indeterminate.len() - lost_before;
    ensure!(lost == 0, "{lost} messages got no clear response");
    work.await_resumed(journey).await?;
    journey.start_again(node).await
}

async fn send_until(
    customer: &Customer,
    instances: &[u64],
    stop: &CancellationToken,
) -> Result<()> {
    let turns = (0..).zip(instances.iter().cycle());
    for (turn, instance) in turns.take_while(|_| !stop.is_cancelled()) {
        let text = format!("during a drain at {}", wall_micros());
        let message = TextMessage::to(&phone_number(turn % CUSTOMERS), text);
        send_with_retries(customer, *instance, &message).await?;
        sleep(CLIENT_INTERVAL).await;
    }
    Ok(())
}

/// Sends a message until it is accepted. Waits between the attempts as `Retry-After` says.
async fn send_with_retries(
    customer: &Customer,
    instance: u64,
    message: &TextMessage,
) -> Result<()> {
    let took = Stopwatch::start();
    loop {
        let result = customer.send(instance, message).await;
        let waited = took.elapsed();
        ensure!(
            waited < MAX_ACCEPT_TIME,
            "a client has waited for {waited:?}"
        );
        // Without a response, the node has closed its listener. The next attempt uses another node.
        let Ok(response) = result else { continue };
        if response.is_success() {
            return Ok(());
        }
        ensure!(response.status == 503, "a client got {}", response.text());
        let wait = response.numeric_header("retry-after");
        sleep(seconds(
            wait.context("a 503 has no Retry-After")?.try_into()?,
        ))
        .await;
    }
}
