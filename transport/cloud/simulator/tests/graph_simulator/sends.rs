//! Tests of sending messages: responses, statuses and the ledger.

use http::{Method, StatusCode};
use ring::hmac;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::{APP_SECRET, phone_number_id};

use crate::common::{Graph, text};

fn names(statuses: &[Value]) -> Vec<&str> {
    statuses
        .iter()
        .map(|status| status["status"].as_str().unwrap())
        .collect()
}

#[tokio::test]
async fn statuses_contain_the_callback_data() {
    let mut graph = Graph::start().await;

    let (status, answer) = graph.send(text("+966501234567")).await;

    let statuses = graph.statuses(3).await;
    assert_eq!(status, StatusCode::OK);
    assert_eq!(names(&statuses), ["sent", "delivered", "read"]);
    for status in &statuses {
        assert_eq!(status["id"], answer["messages"][0]["id"]);
        assert_eq!(status["biz_opaque_callback_data"], "order-17");
        assert_eq!(status["recipient_id"], "966501234567");
        assert_eq!(
            status["recipient_user_id"],
            answer["contacts"][0]["user_id"]
        );
    }
    graph.stop().await;
}

#[tokio::test]
async fn callback_signature_covers_escaped_bytes() {
    let mut graph = Graph::start().await;
    let mut message = text("+966501234567");
    message["biz_opaque_callback_data"] = json!("طلب 🎁");

    graph.send(message).await;

    let webhook = graph.webhook().await;
    let signature = webhook.headers["x-hub-signature-256"].to_str().unwrap();
    let key = hmac::Key::new(hmac::HMAC_SHA256, APP_SECRET.as_bytes());
    let expected = hmac::sign(&key, &webhook.body);
    let hex: String = expected
        .as_ref()
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    let body = std::str::from_utf8(&webhook.body).unwrap();
    assert_eq!(signature, format!("sha256={hex}"));
    assert!(body.is_ascii());
    assert!(body.contains(r"\u0637\u0644\u0628 \ud83c\udf81"), "{body}");
    graph.stop().await;
}

#[tokio::test]
async fn equal_messages_get_different_ids() {
    let graph = Graph::start().await;

    let (_, first) = graph.send(text("+966501234567")).await;
    let (_, second) = graph.send(text("+966501234567")).await;

    let id = |answer: &Value| answer["messages"][0]["id"].as_str().unwrap().to_owned();
    assert!(id(&first).starts_with("wamid."));
    assert_ne!(id(&first), id(&second));
    graph.stop().await;
}

#[tokio::test]
async fn message_with_lost_response_is_in_the_ledger() {
    let mut graph = Graph::start().await;
    graph
        .set_faults(json!([{"fault": "answer_lost", "recipients": ["0001"]}]))
        .await;
    let path = format!("/v25.0/{}/messages", phone_number_id(0));
    let token = zajil_graph_simulator::credentials::ACCESS_TOKEN;

    let answer = graph
        .call_as(token, Method::POST, &path, text("+966500000001"))
        .await;

    assert!(answer.is_none());
    let ledger = graph.ledger();
    assert_eq!(ledger.len(), 1);
    assert_eq!(ledger[0].id.as_deref(), Some("order-17"));
    assert!(ledger[0].accepted && ledger[0].shown);
    let statuses = graph.statuses(3).await;
    assert_eq!(statuses[0]["id"], ledger[0].wamid.as_deref().unwrap());
    graph.stop().await;
}

#[tokio::test]
async fn refused_message_is_in_the_ledger() {
    let graph = Graph::start().await;
    let path = format!("/v25.0/{}/messages", phone_number_id(3));

    let answer = graph
        .call_as("other", Method::POST, &path, text("+966500000001"))
        .await;

    let (status, _, body) = answer.unwrap();
    let ledger = graph.ledger();
    assert_eq!(
        (status, &body["error"]["code"]),
        (StatusCode::UNAUTHORIZED, &json!(190))
    );
    assert_eq!(
        (ledger[0].code, ledger[0].accepted, ledger[0].shown),
        (190, false, false)
    );
    assert_eq!(ledger[0].phone_number_id, phone_number_id(3));
    assert_eq!(ledger[0].recipient, "+966500000001");
    graph.stop().await;
}
