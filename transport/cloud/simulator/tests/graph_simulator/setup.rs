//! Tests of the setup at Meta: proofs, subscribed fields, shared numbers and PINs.

use std::time::Duration;

use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::{APP_ID, APP_SECRET, phone_number_id};

use crate::common::{Graph, text};

#[tokio::test]
async fn app_can_require_a_proof() {
    let graph = Graph::start().await;
    let setup = json!({"requires_proof": true});
    graph.control(Method::PUT, "setup", setup).await;
    let mut errors = Vec::new();

    for query in [
        "",
        "?appsecret_proof=00",
        "?appsecret_proof=5574ac2215babd0ab25a4f7ebea9b4d5f5b73fa4792b713874834ec2e3d2d76c",
    ] {
        let path = format!("/v25.0/{}{query}", phone_number_id(0));
        let (_, body) = graph.call(Method::GET, &path, Value::Null).await;
        errors.push(
            body["error"]["message"]
                .to_string()
                .contains("appsecret_proof"),
        );
    }

    assert_eq!(errors, [true, true, false]);
    graph.stop().await;
}

#[tokio::test]
async fn app_gets_only_the_fields_that_it_lists() {
    let mut graph = Graph::start().await;
    let setup = json!({"webhook_fields": ["account_update"]});
    graph.control(Method::PUT, "setup", setup).await;

    for field in ["user_preferences", "account_update"] {
        let event = json!({"field": field, "value": {}});
        graph.control(Method::POST, "event", event).await;
    }

    assert_eq!(graph.change().await.0, "account_update");
    let (token, path) = (
        format!("{APP_ID}|{APP_SECRET}"),
        format!("/v25.0/{APP_ID}/subscriptions"),
    );
    let listed = graph.call_as(&token, Method::GET, &path, Value::Null).await;
    assert_eq!(
        listed.unwrap().2["data"][0]["fields"],
        json!([{"name": "account_update"}])
    );
    graph.stop().await;
}

#[tokio::test]
async fn shared_number_is_throttled_above_twenty() {
    let graph = Graph::start().await;
    let setup = json!({"is_on_biz_app": true});
    graph.control(Method::PUT, "setup", setup).await;

    let mut accepted = 0;
    while graph.send(text("+966501234567")).await.1["error"]["code"] != 130_429 {
        accepted += 1;
        assert!(accepted < 500, "never throttled");
    }

    assert!(accepted >= 20, "{accepted}");
    graph.stop().await;
}

#[tokio::test]
async fn registration_keeps_its_pin_and_allows_ten_attempts() {
    let graph = Graph::start().await;
    let path = format!("/v25.0/{}/register", phone_number_id(0));
    let register = async |pin: &str| {
        let (_, body) = graph.call(Method::POST, &path, json!({"pin": pin})).await;
        body["error"]["code"].as_u64()
    };

    assert_eq!(register("123456").await, None);
    for _ in 0..9 {
        assert_eq!(register("000000").await, Some(133_005));
    }
    assert_eq!(register("123456").await, Some(133_016));
    graph.clock.advance(Duration::from_secs(72 * 3_600));
    assert_eq!(register("123456").await, None);
    graph.stop().await;
}
