//! Overload: excess requests get 429 or 503 with `Retry-After`, and no accepted message is lost.
//!
//! A large backlog needs little additional memory.

use anyhow::{Context, Result};
use tokio::task::JoinSet;
use zajil_tests::Scenario;
use zajil_tests::checker::BarrierScope;
use zajil_tests::customer::TextMessage;
use zajil_tests::http::RequestError;
use zajil_tests::node::NodeOptions;
use zajil_tests::scenario::ScenarioBuilder;
use zajil_tests::test_run::short_or_long;

/// Maximum memory of the node. It is far above what the node needs.
const MEMORY: u64 = 512 << 20;

/// Maximum additional memory for a backlog of tens of thousands of messages.
const BACKLOG_MEMORY: u64 = 96 << 20;

fn memory(scenario: &Scenario) -> Result<u64> {
    scenario
        .node
        .process()
        .and_then(|process| process.memory())
        .context("the node runs")
}

/// Sends `rounds` bulks of 100 messages from each of `senders` concurrent clients. Returns how many
/// bulks were accepted and how many refused.
async fn flood(scenario: &Scenario, name: &str, senders: u32, rounds: u32) -> Result<(u32, u32)> {
    let mut tasks = JoinSet::new();
    for sender in 0..senders {
        let (customer, instance, name) = (
            scenario.customer.clone(),
            scenario.instance(),
            name.to_owned(),
        );
        tasks.spawn(async move {
            let (mut accepted, mut refused) = (0, 0);
            for round in 0..rounds {
                let messages = TextMessage::many(&format!("{name}-{sender}-{round}"), 100, 100);
                match customer.send_bulk(instance, &messages).await {
                    Ok(response) if response.status == 200 => accepted += 1,
                    Ok(response) => {
                        let refusal = (
                            response.status,
                            response.numeric_header("retry-after").is_some(),
                        );
                        assert!(
                            matches!(refusal, (429 | 503, true)),
                            "{refusal:?} {}",
                            response.text()
                        );
                        refused += 1;
                    }
                    Err(RequestError::NotSent(_)) => refused += 1,
                    Err(RequestError::ResponseLost(why)) => {
                        panic!("a request got no response: {why}")
                    }
                }
            }
            (accepted, refused)
        });
    }
    let responses = tasks.join_all().await;
    Ok(responses
        .into_iter()
        .fold((0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1)))
}

#[tokio::test(flavor = "multi_thread")]
async fn flood_is_refused_and_accepted_messages_are_kept() -> Result<()> {
    let options = NodeOptions::new().with("api.max_in_flight", "8");
    let mut scenario = ScenarioBuilder::new()
        .node_options(options)
        .paces(&[(1_000.0, 50)])
        .start()
        .await?;
    scenario.customer.pause(scenario.instance()).await;
    scenario.record_barrier(BarrierScope::Instance(scenario.instance()));

    let (accepted, refused) = flood(&scenario, "flood", 64, short_or_long(6, 60)).await?;

    println!("{accepted} bulks accepted, {refused} refused");
    assert!(
        accepted > 0 && refused > 0,
        "{accepted} accepted, {refused} refused"
    );
    assert!(memory(&scenario)? < MEMORY, "{} bytes", memory(&scenario)?);
    let page = scenario.customer.must_get("/messages?per_page=1").await;
    assert_eq!(
        page["total"],
        u64::from(accepted) * 100,
        "exactly what was accepted is there"
    );

    scenario.kill_and_start_again().await?;
    let page = scenario.customer.must_get("/messages?per_page=1").await;
    assert_eq!(page["total"], u64::from(accepted) * 100);
    assert_eq!(scenario.whatsapp.frames(), []);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn backlog_needs_no_memory() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    scenario.customer.pause(scenario.instance()).await;
    let rounds = short_or_long(25, 500);
    flood(&scenario, "warm", 4, rounds / 5).await?;

    let before = memory(&scenario)?;
    let (accepted, _) = flood(&scenario, "backlog", 4, rounds).await?;
    let after = memory(&scenario)?;

    let more = after.saturating_sub(before);
    println!(
        "{} messages more, {} KiB more",
        accepted * 100,
        more / 1_024
    );
    assert!(
        more < BACKLOG_MEMORY,
        "{} messages took {more} bytes",
        accepted * 100
    );
    Ok(())
}
