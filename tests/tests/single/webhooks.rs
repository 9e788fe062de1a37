//! Webhook delivery: every event arrives, even if the receiver fails or the node is killed.
//!
//! The receiver is down, or closes the connection. The tests of the engine have its other faults.

use std::collections::{BTreeMap, HashMap};

use anyhow::{Context, Result};
use serde_json::Value;
use zajil_tests::Scenario;
use zajil_tests::customer::TextMessage;
use zajil_tests::load::Load;
use zajil_tests::node::NodeOptions;
use zajil_tests::scenario::ScenarioBuilder;
use zajil_tests::test_run::{seeded_rng, short_or_long};
use zajil_tests::until;
use zajil_tests::wait::{millis, seconds};
use zajil_tests::webhook_receiver::{Reaction, WebhookReceiver, WebhookRequest};

/// Number of waiting events after which the node certainly knows that the receiver is down. During
/// an outage, a failed post does not count as a failure of its event.
const OUTAGE: u64 = 10;

/// Starts a scenario with a webhook for all events.
async fn start() -> Result<(Scenario, WebhookReceiver)> {
    let receiver = WebhookReceiver::start().await?;
    let options = NodeOptions::new().with("webhooks.allow_networks", "127.0.0.0/8");
    let scenario = ScenarioBuilder::new().node_options(options).start().await?;
    let made = scenario
        .customer
        .post("/webhooks", &receiver.webhook())
        .await;
    made.expect_status(201);
    Ok((scenario, receiver))
}

/// Sends a message to each of 20 people, which causes 60 events.
async fn send(scenario: &Scenario, name: &str) {
    let (customer, messages) = (&scenario.customer, TextMessage::many(name, 20, 20));
    customer
        .must_send_bulk(scenario.instance(), &messages)
        .await;
}

/// Waits until the node knows that the receiver is down.
async fn await_outage(scenario: &Scenario) {
    until("the outage is known", seconds(60), async || {
        let webhooks = scenario.customer.get("/webhooks").await.expect_status(200);
        let waiting = webhooks.data()["data"][0]["waiting"].as_u64()?;
        (waiting >= OUTAGE).then_some(())
    })
    .await;
}

/// Returns the chat that an event belongs to, and the id of its message.
fn chat(request: &WebhookRequest) -> Option<(String, u64)> {
    let data = &request.body["data"];
    Some((
        data["recipient"].as_str()?.to_owned(),
        data["message_id"].as_u64()?,
    ))
}

#[tokio::test(flavor = "multi_thread")]
async fn events_of_a_chat_arrive_in_order_across_kills() -> Result<()> {
    let mut rng = seeded_rng("webhooks");
    let (mut scenario, receiver) = start().await?;
    let load = Load {
        recipients: 10,
        senders: 2,
        interval: millis(200),
        ..Load::new(&scenario.instances)
    };
    let load = load.start(&scenario.customer, &mut rng);
    for _ in 0..short_or_long(2, 10) {
        load.await_successes(10, seconds(60)).await;
        scenario.kill_and_start_again().await?;
    }
    load.stop_after(10, seconds(60)).await;
    receiver.await_all_events(&scenario.customer).await;

    let requests = receiver.requests();
    let chats: HashMap<u64, String> = requests
        .iter()
        .filter_map(chat)
        .map(|(chat, message)| (message, chat))
        .collect();
    let mut expected: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (id, status) in scenario.customer.changes().await {
        if status.is_settled() {
            let chat = chats.get(&id).context("a message has a chat")?;
            let event = format!("message-{id}-{}", status.label());
            expected.entry(chat).or_default().push(event);
        }
    }
    let mut arrived: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for request in &requests {
        let message = request.body["data"]["message_id"].as_u64();
        if let Some(chat) = message.and_then(|id| chats.get(&id)) {
            let events = arrived.entry(chat).or_default();
            // Ignore repeated events. A kill repeats some, but must not change the order of the
            // others.
            if !events.contains(&request.id) {
                events.push(request.id.clone());
            }
        }
    }
    assert_eq!(arrived, expected);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn receiver_that_was_down_gets_every_event() -> Result<()> {
    let (mut scenario, mut receiver) = start().await?;
    receiver.stop().await;
    send(&scenario, "down").await;
    await_outage(&scenario).await;

    scenario.kill_and_start_again().await?;
    send(&scenario, "after the kill").await;
    receiver.start_again().await?;

    receiver.await_all_events(&scenario.customer).await;
    Ok(())
}

/// Returns the bodies of all requests with the same `webhook-id` as the first request.
fn repeated(receiver: &WebhookReceiver) -> Vec<Value> {
    let requests = receiver.requests();
    let same = requests
        .iter()
        .filter(|request| request.id == requests[0].id);
    same.map(|request| request.body.clone()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn event_without_a_response_is_sent_again_under_its_id() -> Result<()> {
    let (scenario, receiver) = start().await?;
    receiver.set_reaction(Reaction::Disconnect);
    send(&scenario, "no response").await;
    until("a request arrives", seconds(60), async || {
        (!receiver.requests().is_empty()).then_some(())
    })
    .await;
    receiver.set_reaction(Reaction::Respond(200));

    receiver.await_all_events(&scenario.customer).await;

    let repeated = repeated(&receiver);
    assert!(repeated.len() > 1, "{repeated:?}");
    for body in &repeated {
        assert_eq!(body["type"], repeated[0]["type"]);
        assert_eq!(body["timestamp"], repeated[0]["timestamp"]);
    }
    Ok(())
}
