//! Tests of the delivery of callbacks: retries, subscription and receiver addresses.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use zajil_graph_simulator::GraphConfig;
use zajil_graph_simulator::credentials::WABA_ID;

use crate::common::{Graph, eventually, quick, text};

#[tokio::test]
async fn refused_callback_is_repeated_unchanged() {
    let mut graph = Graph::start().await;
    graph
        .refusals
        .lock()
        .push_back(StatusCode::SERVICE_UNAVAILABLE);
    let inbound = json!({"from": "+966500000001", "text": "Hello"});

    graph.control(Method::POST, "inbound", inbound).await;

    let (first, second) = (graph.webhook().await, graph.webhook().await);
    assert_eq!(first.body, second.body);
    graph.stop().await;
}

#[tokio::test]
async fn callbacks_require_a_subscription() {
    let mut graph = Graph::with_config(GraphConfig {
        script: quick(),
        subscribed: false,
        ..GraphConfig::default()
    })
    .await;
    let apps = format!("/v25.0/{WABA_ID}/subscribed_apps");
    let inbound = |text: &str| json!({"from": "+966500000001", "text": text});

    graph
        .control(Method::POST, "inbound", inbound("Early"))
        .await;
    eventually(async || {
        let counts = graph.control(Method::GET, "counts", Value::Null).await;
        counts["updates_without_receiver"] == 1
    })
    .await;
    graph.call(Method::POST, &apps, Value::Null).await;
    graph
        .control(Method::POST, "inbound", inbound("Late"))
        .await;

    let (_, value) = graph.change().await;
    assert_eq!(value["messages"][0]["text"]["body"], "Late");
    graph.stop().await;
}

#[tokio::test]
async fn subscription_can_redirect_messages_only() {
    let mut graph = Graph::start().await;
    let mut other = Graph::start().await;
    let apps = format!("/v25.0/{WABA_ID}/subscribed_apps");
    let address = json!({
        "override_callback_uri": other.receiver,
        "verify_token": "simulated-verify-token",
    });

    let (status, answer) = graph.call(Method::POST, &apps, address).await;
    graph.send(text("+966500000001")).await;
    let pause = json!({"name": "appointment", "status": "PAUSED"});
    graph.control(Method::POST, "template", pause).await;

    assert_eq!(status, StatusCode::OK, "{answer}");
    assert_eq!(graph.change().await.0, "message_template_status_update");
    assert_eq!(other.statuses(3).await.len(), 3);
    graph.stop().await;
    other.stop().await;
}

#[tokio::test]
async fn unverified_address_is_rejected() {
    let graph = Graph::start().await;
    let apps = format!("/v25.0/{WABA_ID}/subscribed_apps");
    let address = json!({"override_callback_uri": graph.receiver, "verify_token": "other"});

    let (status, answer) = graph.call(Method::POST, &apps, address).await;

    assert_eq!(status, StatusCode::BAD_REQUEST);
    assert_eq!(answer["error"]["code"], 2200);
    graph.stop().await;
}
