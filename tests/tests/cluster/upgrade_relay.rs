//! A node of the previous version would misread echoes and relayed changes, so a cluster stores
//! them only after its upgrade.

use anyhow::Result;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::{APP_SECRET, WABA_ID, phone_number_id};
use zajil_tests::clock::wall_micros;
use zajil_tests::cloud_api::{CloudCluster, post_signed_webhook};
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::operator::Pace;
use zajil_tests::program::Program;
use zajil_tests::wait::seconds;
use zajil_tests::webhook_receiver::WebhookReceiver;
use zajil_tests::{eventually, previous_version, until};

const SARA: &str = "966501234567";

async fn upgrade(cluster: &mut Cluster, node: u8) -> Result<()> {
    cluster.stop_within(node, seconds(55)).await?;
    cluster.run_next(node, Program::UnderTest);
    cluster.start(node).await?;
    cluster.await_balanced(seconds(60)).await;
    Ok(())
}

/// Posts an item of a list to node 1 until it is confirmed. Only a relayed body has the field
/// `new`.
async fn post(cluster: &Cluster, list: &str, text: &str, at: i64) {
    let item = json!({ "id": format!("wamid.{text}"), "from": SARA, "to": SARA, "timestamp": at,
        "type": "text", "text": { "body": text } });
    let metadata = json!({ "phone_number_id": phone_number_id(0) });
    let change = json!({ "value": { "metadata": metadata, list: [item], "new": true } });
    let body = json!({ "entry": [{ "id": WABA_ID, "changes": [change] }] }).to_string();
    eventually(seconds(60), 200, async || {
        post_signed_webhook(cluster.node(1), APP_SECRET, &body)
            .await
            .status
    })
    .await;
}

/// Waits until the webhook has a text, and returns the `value` of its change.
async fn posted(receiver: &WebhookReceiver, text: &str) -> Value {
    until("the webhook has the text", seconds(60), async || {
        let posts = receiver.requests().into_iter();
        let mut values = posts.map(|mut post| post.body["entry"][0]["changes"][0]["value"].take());
        values.find(|value| value["messages"][0]["text"]["body"] == text)
    })
    .await
}

async fn conversation(cluster: &Cluster, node: u8) -> Vec<Value> {
    let person = cluster
        .customer_at(node)
        .must_get(&format!("/people/{SARA}"))
        .await;
    let messages = person["messages"].as_array().into_iter().flatten();
    messages.map(|message| message["content"].clone()).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has to build the previous version"]
async fn relaying_begins_when_the_last_old_node_has_left() -> Result<()> {
    previous_version::provide().await?;
    let builder = ClusterBuilder::new().nodes(2).run_as(Program::Previous);
    let paces = [Pace::new(10.0, 1)];
    let mut cloud = CloudCluster::start(builder, &paces, "upgrade of relays").await?;
    let (cluster, at) = (&mut cloud.cluster, wall_micros() / 1_000_000);
    let receiver = WebhookReceiver::start().await?;
    let webhook = json!({ "url": receiver.webhook()["url"], "format": "meta" });
    cluster
        .customer
        .post("/webhooks", &webhook)
        .await
        .expect_status(201);

    upgrade(cluster, 1).await?;
    post(cluster, "message_echoes", "Unseen", at).await;
    post(cluster, "messages", "During", at).await;
    assert_eq!(posted(&receiver, "During").await["new"], Value::Null);
    assert_eq!(conversation(cluster, 2).await, ["During"]);

    upgrade(cluster, 2).await?;
    eventually(
        seconds(60),
        vec![json!("Echo"), json!("During")],
        async || {
            post(cluster, "message_echoes", "Echo", at).await;
            conversation(cluster, 1).await
        },
    )
    .await;
    post(cluster, "messages", "After", at).await;
    assert_eq!(posted(&receiver, "After").await["new"], true);
    Ok(())
}
