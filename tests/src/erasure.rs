//! Stores data about one person in every way, erases them, and searches all responses for it.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};

use crate::cloud_api::CloudApi;
use crate::customer::Customer;
use crate::http::RequestOptions;
use crate::until;
use crate::wait::seconds;
use crate::webhook_receiver::WebhookReceiver;

const NUMBER: &str = "+966577712345";

/// Part of every text about the person.
const MARK: &str = "Qamar";

/// `nodes` has a customer at each node. The first one erases.
///
/// # Panics
/// Something of the person is left, or something of others is gone.
pub async fn assert_leaves_nothing(
    nodes: &[Customer],
    cloud_api: &CloudApi,
    instance: u64,
) -> Result<()> {
    let customer = &nodes[0];
    let mut receiver = WebhookReceiver::start().await?;
    customer
        .post("/webhooks", &receiver.webhook())
        .await
        .expect_status(201);
    receiver.stop().await;
    let batch = fill(customer, cloud_api, instance).await?;
    let export = customer.must_get(&format!("/people/{NUMBER}/export")).await;
    let count = |name: &str| export[name].as_array().map(Vec::len);
    assert_eq!(
        ["contacts", "refused_rows", "inbound", "outbound"].map(count),
        [1, 3, 3, 2].map(Some),
        "{export}"
    );
    let (paths, total) = (
        paths(&export, &batch),
        customer.must_get("/stats").await["total"].take(),
    );
    for path in &paths {
        assert!(
            is_personal(&customer.get(path).await.text()),
            "before: {path}"
        );
    }

    let erased = customer
        .call(
            Method::DELETE,
            &format!("/people/{NUMBER}"),
            RequestOptions::empty(),
        )
        .await?
        .expect_status(200)
        .data();

    assert_eq!(
        ["outbound", "cancelled", "inbound", "contacts"].map(|name| &erased[name]),
        [2, 1, 3, 1]
    );
    for node in nodes {
        for path in &paths {
            let response = node.get(path).await;
            assert!(
                matches!(response.status, 200 | 404) && !is_personal(&response.text()),
                "{path}: {}",
                response.text()
            );
        }
        assert!(!is_personal(&send(node, instance).await?.to_string()));
        let left = node
            .must_get(&format!("/people/{NUMBER}/export"))
            .await
            .to_string();
        assert!(!left.contains(MARK) && left.contains("opt_out"), "{left}");
        assert_eq!(
            node.must_get(&format!("/people/{NUMBER}")).await["opt_outs"][0]["source"],
            "reply"
        );
        assert_eq!(node.must_get("/stats").await["total"], total);
        assert!(
            node.get(&format!("{batch}/report.csv"))
                .await
                .text()
                .contains("966577700000")
        );
    }
    receiver.start_again().await?;
    let posts = until("the waiting events are posted", seconds(120), async || {
        // Events that have failed before arrive in any order.
        Some(format!("{:?}", receiver.requests()))
            .filter(|all| all.contains("recipient.opted_out") && all.contains("message.received"))
    })
    .await;
    assert!(!is_personal(&posts), "{posts}");
    Ok(())
}

fn is_personal(text: &str) -> bool {
    text.contains(&NUMBER[4..]) || text.contains(MARK)
}

/// Returns the path of a draft with a row and refused rows of the person.
async fn fill(customer: &Customer, cloud_api: &CloudApi, instance: u64) -> Result<String> {
    customer
        .post(
            "/contacts",
            &json!({ "phone_number": NUMBER, "name": MARK }),
        )
        .await
        .expect_status(201);
    cloud_api.receive_text(NUMBER, MARK).await;
    let file = json!({ "type": "document", "mime_type": "text/plain", "filename": "a.txt", "content": "UWFtYXI=" });
    cloud_api
        .command(
            Method::POST,
            "inbound",
            &json!({ "from": NUMBER, "media": file }),
        )
        .await;
    await_text(customer, "/messages/inbound", "available").await;
    await_text(customer, "/messages/inbound", MARK).await;
    let id = send(customer, instance).await?["message_id"].as_u64();
    customer
        .await_read(id.unwrap_or_default(), seconds(30))
        .await;
    let batch = customer
        .create_batch(&json!({ "name": "b", "instance": instance, "content": "{{name}}" }))
        .await;
    let rows = [
        json!({ "recipient": NUMBER, "variables": { "name": "", "other": MARK } }),
        json!({ "recipient": NUMBER, "content": MARK }),
        json!({ "recipient": "+966577700000", "content": "Hi" }),
    ];
    let rows = RequestOptions::bytes(
        "application/x-ndjson",
        rows.map(|row| row.to_string()).join("\n"),
    );
    customer
        .call(Method::POST, &format!("{batch}/recipients"), rows)
        .await?
        .expect_status(200);
    let broken = format!("phone,name\n{NUMBER},{MARK}, jr\n{NUMBER} / +966577700001,{MARK}\n");
    customer
        .call(
            Method::POST,
            &format!("{batch}/recipients?from_row=3"),
            RequestOptions::bytes("text/csv", broken),
        )
        .await?
        .expect_status(200);
    cloud_api.receive_text(NUMBER, "STOP").await;
    await_text(
        customer,
        "/messages/changes?types=recipient.opted_out",
        NUMBER,
    )
    .await;
    Ok(batch)
}

/// Later calls get the stored response.
async fn send(customer: &Customer, instance: u64) -> Result<Value> {
    let body =
        json!({ "instance": instance, "recipient": NUMBER, "content": MARK, "client_ref": MARK });
    let options = RequestOptions::json(&body).with("idempotency-key", "erased");
    Ok(customer
        .call(Method::POST, "/messages/send", options)
        .await?
        .expect_status(201)
        .data())
}

async fn await_text(customer: &Customer, path: &str, text: &str) {
    until(text, seconds(60), async || {
        customer.get(path).await.text().contains(text).then_some(())
    })
    .await;
}

fn paths(export: &Value, batch: &str) -> Vec<String> {
    let lists = [
        "/contacts",
        "/messages",
        "/messages/inbound",
        "/messages/changes?types=recipient.opted_out",
    ];
    let mut paths = Vec::from(lists.map(str::to_owned));
    paths.extend(["messages", "report.csv", "refused.csv"].map(|name| format!("{batch}/{name}")));
    let items = |name: &str| export[name].as_array().into_iter().flatten();
    for id in items("outbound").map(|it| &it["id"]) {
        paths.extend([
            format!("/messages/{id}"),
            format!("/messages/{id}/status"),
            format!("/messages/status?ids={id}"),
        ]);
    }
    for message in items("inbound") {
        paths.push(format!("/messages/inbound/{}", message["id"]));
        paths.extend(
            message["media"]["id"]
                .as_u64()
                .map(|id| format!("/media/{id}/content")),
        );
    }
    paths
}
