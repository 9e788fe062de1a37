//! Replies and opt-outs in a cluster: their cost in the database, and a node that is killed.

use std::collections::BTreeSet;
use std::ops::Range;

use anyhow::Result;
use futures_util::future::join_all;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::{APP_SECRET, WABA_ID, phone_number_id};
use zajil_tests::cloud_api::{CloudApi, post_signed_webhook};
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::eventually;
use zajil_tests::load::phone_number;
use zajil_tests::node::Node;
use zajil_tests::operator::Pace;
use zajil_tests::test_run::temp_folder;
use zajil_tests::wait::{seconds, until};
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

/// Number of people in each step.
const PEOPLE: u32 = 400;

/// Number of messages in a callback.
const TOGETHER: usize = 50;

/// Returns a callback in which people write a text, each with a phone number and a user id.
fn callback(people: &[u32], text: &str, seconds: i64) -> String {
    let ids = |n: &u32| (phone_number(*n)[1..].to_owned(), format!("SA.{n}"));
    let message = |(number, user): (String, String)| {
        json!({ "id": format!("wamid.{user}"), "from": number, "from_user_id": user,
            "timestamp": seconds.to_string(), "type": "text", "text": { "body": text } })
    };
    let messages: Vec<Value> = people.iter().map(ids).map(message).collect();
    let metadata = json!({ "phone_number_id": phone_number_id(0) });
    let value =
        json!({ "messaging_product": "whatsapp", "metadata": metadata, "messages": messages });
    let entry = json!({ "id": WABA_ID, "changes": [{ "field": "messages", "value": value }] });
    json!({ "object": "whatsapp_business_account", "entry": [entry] }).to_string()
}

/// Posts what people write, and repeats each callback until it gets 200, as Meta does.
async fn post_all(node: &Node, people: Range<u32>, text: &str, at: i64) {
    let people: Vec<u32> = people.collect();
    let post = async |some: &[u32]| {
        let body = callback(some, text, at);
        until("a callback is stored", seconds(90), async || {
            let response = post_signed_webhook(node, APP_SECRET, &body).await;
            (response.status == 200).then_some(())
        })
        .await;
    };
    join_all(people.chunks(TOGETHER).map(post)).await;
}

/// Returns the number of requests that all nodes have sent to the database.
async fn database_requests(cluster: &Cluster) -> f64 {
    let mut sum = 0.0;
    for number in cluster.running() {
        let requests = cluster.node(number).metric("zajil_cql_requests_total");
        sum += requests.await.unwrap_or_default();
    }
    sum
}

async fn assert_opted_out_everywhere(cluster: &Cluster, people: u32) {
    for number in cluster.running() {
        let customer = cluster.customer_at(number);
        let total = async || customer.must_get("/suppressions").await["total"].as_u64();
        eventually(seconds(30), Some(2 * u64::from(people)), total).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn replies_are_stored_once_and_opt_outs_reach_every_node() -> Result<()> {
    let home = temp_folder()?;
    let key_file = home.path().join("secrets.key");
    std::fs::write(&key_file, SecretKeys::file_text([7; KEY_BYTES]))?;
    let mut cloud_api = CloudApi::start(home.path(), &json!({})).await?;
    let builder = ClusterBuilder::new()
        .paces(Vec::new())
        .with("cloud.base_url", cloud_api.base_url())
        .with("secrets.keys", key_file.to_string_lossy());
    let Some(mut cluster) = builder.start("replies").await? else {
        return Ok(());
    };
    let (operator, pace) = (cluster.node(1).operator(), Pace::new(80.0, 8));
    let instance = cloud_api
        .create_instance(&operator, cluster.account.id, pace)
        .await;
    let owner = cluster.owner(instance).await;
    let other = if owner == 1 { 2 } else { 1 };
    let at = zajil_tests::clock::wall_micros() / 1_000_000;

    for (step, text, limit) in [(0, "Hello", 3.0), (1, "STOP", 6.0)] {
        let before = database_requests(&cluster).await;
        post_all(
            cluster.node(other),
            step * PEOPLE..(step + 1) * PEOPLE,
            text,
            at,
        )
        .await;
        let each = (database_requests(&cluster).await - before) / f64::from(PEOPLE);
        println!("{text}: {each:.1} database requests each");
        assert!(each <= limit, "{text}: {each}");
    }
    assert_opted_out_everywhere(&cluster, PEOPLE).await;

    let last = 2 * PEOPLE..3 * PEOPLE;
    let half = last.start..last.start + PEOPLE / 2;
    post_all(cluster.node(other), half, "STOP", at).await;
    cluster.kill(owner).await;
    post_all(cluster.node(other), last, "STOP", at).await;

    assert_opted_out_everywhere(&cluster, 2 * PEOPLE).await;
    let (customer, mut senders) = (cluster.customer_at(other), Vec::new());
    let mut cursor = Some(String::new());
    while let Some(query) = cursor {
        let page = customer
            .must_get(&format!("/messages/inbound?per_page=200{query}"))
            .await;
        assert_eq!(page["total"], 3 * PEOPLE);
        let messages = page["data"].as_array().into_iter().flatten();
        senders.extend(messages.map(|one| one["sender"]["user_id"].to_string()));
        cursor = page["next_cursor"]
            .as_str()
            .map(|next| format!("&cursor={next}"));
    }
    let distinct: BTreeSet<_> = senders.iter().collect();
    assert_eq!([senders.len(), distinct.len()], [3 * PEOPLE as usize; 2]);
    Ok(())
}
