//! Statuses that Meta posts to a node which does not own their number.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::{Value, json};
use zajil_graph_simulator::LedgerLine;
use zajil_graph_simulator::credentials::{APP_SECRET, WABA_ID};
use zajil_model::message::lifecycle::Status;
use zajil_tasks::join_all;
use zajil_tests::clock::wall_micros;
use zajil_tests::cloud_api::{CloudCluster, many, post_signed_webhook};
use zajil_tests::cluster::ClusterBuilder;
use zajil_tests::operator::Pace;
use zajil_tests::wait::{eventually, seconds};
use zajil_tests::webhook_receiver::WebhookReceiver;

const PEOPLE: u32 = 60;

/// Returns the body of a callback. Only Meta's own body has its `mark`, and no translation does.
fn status(line: &LedgerLine, word: &str) -> String {
    let to = line.recipient.trim_start_matches('+');
    let status = json!({
        "id": line.wamid, "status": word, "timestamp": (wall_micros() / 1_000_000).to_string(),
        "recipient_id": to, "biz_opaque_callback_data": line.id, "mark": format!("{word} {to}"),
    });
    let value = json!({
        "messaging_product": "whatsapp", "statuses": [status],
        "metadata": { "phone_number_id": line.phone_number_id },
    });
    let entry = json!({ "id": WABA_ID, "changes": [{ "field": "messages", "value": value }] });
    json!({ "object": "whatsapp_business_account", "entry": [entry] }).to_string()
}

fn mark(body: &Value) -> Option<String> {
    let status = &body["entry"][0]["changes"][0]["value"]["statuses"][0];
    status["mark"].as_str().map(str::to_owned)
}

#[tokio::test(flavor = "multi_thread")]
async fn webhook_gets_metas_own_bodies_of_forwarded_statuses() -> Result<()> {
    let script = json!({ "faults": [{ "fault": "statuses_lost", "probability": 1 }] });
    let (builder, paces) = (ClusterBuilder::new().nodes(2), [Pace::new(80.0, 8)]);
    let cloud = CloudCluster::start_with_script(builder, &paces, &script, "forwarded").await?;
    let (cluster, receiver) = (&cloud.cluster, WebhookReceiver::start().await?);
    let mut webhook = receiver.webhook();
    webhook["format"] = json!("meta");
    let created = cluster.customer.post("/webhooks", &webhook).await;
    created.expect_status(201);
    many::start_campaign(cluster, "autumn_offer", 0..PEOPLE, 80.0).await;
    let sent = async || cluster.customer.count(Status::Sent).await;
    eventually(seconds(60), u64::from(PEOPLE), sent).await;
    let edge = cluster.node(3 - cluster.owner(cluster.instances[0]).await);

    // A node forwards statuses one by one until it has read the routes of the app, and then in
    // groups. The tests of the engine count the calls, because that needs virtual time.
    let mut expected = BTreeSet::new();
    for word in ["delivered", "read"] {
        let lines = cloud.cloud_api.ledger();
        let bodies = Vec::from_iter(lines.iter().map(|line| status(line, word)));
        // Like Meta, repeat the posts if some were not stored in time.
        let post_all = async || {
            let posts = bodies
                .iter()
                .map(|body| post_signed_webhook(edge, APP_SECRET, body));
            let responses = join_all(posts).await;
            BTreeSet::from_iter(responses.iter().map(|response| response.status))
        };
        eventually(seconds(60), [200].into(), post_all).await;
        for body in &bodies {
            expected.extend(mark(&serde_json::from_str(body)?));
        }
    }

    assert_eq!(
        cluster.customer.count(Status::Read).await,
        u64::from(PEOPLE)
    );
    assert_eq!(expected.len(), 2 * PEOPLE as usize);
    let marks = async || {
        receiver
            .requests()
            .iter()
            .filter_map(|post| mark(&post.body))
            .collect()
    };
    eventually(seconds(60), expected, marks).await;
    Ok(())
}
