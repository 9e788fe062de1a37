//! Tests of requests about the simulated account: ids, API versions, tokens, templates and numbers.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use zajil_graph_simulator::GraphConfig;
use zajil_graph_simulator::credentials::{
    ACCESS_TOKEN, APP_ID, APP_SECRET, WABA_ID, phone_number_id,
};

use crate::common::{Graph, eventually, quick, text};

async fn get(graph: &Graph, path: &str) -> (StatusCode, Value) {
    graph.call(Method::GET, path, Value::Null).await
}

#[tokio::test]
async fn any_api_version_is_accepted() {
    let graph = Graph::start().await;
    let number = phone_number_id(0);

    let (newest, _) = get(&graph, &format!("/v27.0/{number}")).await;
    let (none, error) = get(&graph, &format!("/latest/{number}")).await;

    assert_eq!((newest, none), (StatusCode::OK, StatusCode::BAD_REQUEST));
    assert_eq!(error["error"]["code"], 2500);
    graph.stop().await;
}

#[tokio::test]
async fn unknown_id_returns_400() {
    let graph = Graph::start().await;

    let (status, body) = get(&graph, &format!("/v25.0/{}", phone_number_id(10))).await;

    assert_eq!(status, StatusCode::BAD_REQUEST);
    assert_eq!(body["error"]["code"], 100);
    assert_eq!(body["error"]["error_subcode"], 33);
    graph.stop().await;
}

#[tokio::test]
async fn wrong_token_is_refused_on_all_routes() {
    let graph = Graph::start().await;

    for edge in ["phone_numbers", "message_templates", "subscribed_apps"] {
        let path = format!("/v25.0/{WABA_ID}/{edge}");
        let answer = graph
            .call_as("other", Method::GET, &path, Value::Null)
            .await;
        let (status, _, body) = answer.unwrap();
        assert_eq!(status, StatusCode::UNAUTHORIZED, "{edge}");
        assert_eq!(body["error"]["code"], 190, "{edge}");
    }
    graph.stop().await;
}

#[tokio::test]
async fn app_token_requires_the_app_secret() {
    let graph = Graph::start().await;

    for (secret, expected) in [
        (APP_SECRET, StatusCode::OK),
        ("other", StatusCode::UNAUTHORIZED),
    ] {
        let (token, path) = (format!("{APP_ID}|{secret}"), format!("/v25.0/{APP_ID}"));
        let answer = graph.call_as(&token, Method::GET, &path, Value::Null).await;
        assert_eq!(answer.unwrap().0, expected, "{secret}");
    }
    graph.stop().await;
}

#[tokio::test]
async fn token_can_be_inspected() {
    let graph = Graph::start().await;

    let (_, good) = get(
        &graph,
        &format!("/v25.0/debug_token?input_token={ACCESS_TOKEN}"),
    )
    .await;
    let (_, bad) = get(&graph, "/v25.0/debug_token?input_token=other").await;
    let (_, permissions) = get(&graph, "/v25.0/me/permissions").await;

    assert_eq!(good["data"]["app_id"], APP_ID);
    assert_eq!(good["data"]["is_valid"], true);
    assert_eq!(bad["data"]["is_valid"], false);
    assert_eq!(permissions["data"][0]["status"], "granted");
    graph.stop().await;
}

#[tokio::test]
async fn last_template_page_has_no_next_link() {
    let graph = Graph::start().await;
    let mut path = format!("/v25.0/{WABA_ID}/message_templates?limit=3");
    let mut pages = Vec::new();

    loop {
        let (status, page) = get(&graph, &path).await;
        assert_eq!(status, StatusCode::OK);
        pages.push(page["data"].as_array().unwrap().len());
        let Some(next) = page["paging"]["next"].as_str() else {
            break;
        };
        path = next.strip_prefix(&graph.url).unwrap().to_owned();
    }

    assert_eq!(pages, [3, 3, 3, 2]);
    graph.stop().await;
}

#[tokio::test]
async fn phone_numbers_are_listed_in_pages() {
    let graph = Graph::with_config(GraphConfig {
        numbers: 100_000,
        ..GraphConfig::default()
    })
    .await;

    let path = format!("/v25.0/{WABA_ID}/phone_numbers?limit=1000&after=c99999");
    let (_, page) = get(&graph, &path).await;

    assert_eq!(page["data"][0]["id"], phone_number_id(99_999));
    assert_eq!(page["data"][0]["display_phone_number"], "+15550199999");
    assert!(page["paging"].get("next").is_none());
    graph.stop().await;
}

#[tokio::test]
async fn deregistered_number_refuses_sends() {
    let graph = Graph::start().await;
    let number = format!("/v25.0/{}", phone_number_id(0));

    graph
        .call(Method::POST, &format!("{number}/deregister"), Value::Null)
        .await;
    let (_, refused) = graph.send(text("+966501234567")).await;
    let pin = json!({"messaging_product": "whatsapp", "pin": "123456"});
    graph
        .call(Method::POST, &format!("{number}/register"), pin)
        .await;
    let (accepted, _) = graph.send(text("+966501234567")).await;

    assert_eq!(refused["error"]["code"], 133_010);
    assert_eq!(accepted, StatusCode::OK);
    graph.stop().await;
}

#[tokio::test]
async fn message_history_shows_delivered_callbacks() {
    let mut graph = Graph::with_script(quick()).await;
    graph
        .refusals
        .lock()
        .extend([StatusCode::SERVICE_UNAVAILABLE; 3]);
    let (_, answer) = graph.send(text("+966501234567")).await;
    let id = answer["messages"][0]["id"].as_str().unwrap();
    let path = format!(
        "/v25.0/{}/message_history?message_id={id}",
        phone_number_id(0)
    );

    graph.webhook().await;
    let (_, before) = get(&graph, &path).await;
    let states = |history: &Value| {
        let events = history["data"][0]["events"]["data"]
            .as_array()
            .unwrap()
            .clone();
        let state = |event: &Value| event["webhook_update_state"].as_str().unwrap().to_owned();
        events.iter().map(state).collect::<Vec<_>>()
    };
    assert!(states(&before).iter().all(|state| state == "PENDING"));

    eventually(async || states(&get(&graph, &path).await.1) == ["DELIVERED"; 3]).await;
    graph.stop().await;
}
