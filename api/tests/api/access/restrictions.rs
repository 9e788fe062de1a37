//! Tests of what an operator imposes on an account: a suspension, and a cap on its rate limits.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;

use crate::access::users::PASSWORD;
use crate::support::{TestServer, text};

#[tokio::test(start_paused = true)]
async fn suspended_account_is_refused_and_sends_after_its_return() {
    let server = TestServer::new().await;
    let (_, token) = server.user("admin").await;
    let mut later = text("Hi");
    later["send_at"] = json!((server.engine.clock().now() + Duration::from_secs(60)).to_string());
    let message = format!(
        "/messages/{}",
        server.post("/messages/send", later).await.data()["message_id"]
    );
    let attempts_after = async |suspended: bool| {
        server
            .operate(
                "POST",
                "/accounts/suspension",
                json!({ "account_id": "default", "suspended": suspended }),
            )
            .await;
        assert_eq!(server.get("/ping").await.status == 403, suspended);
        assert_eq!(server.session_status(&token).await == 403, suspended);
        assert_eq!(
            server.sign_in("admin@x", PASSWORD).await.is_none(),
            suspended
        );
        sleep(Duration::from_secs(600)).await;
        server.dashboard("GET", &message, Value::Null).await.data()["attempts"].take()
    };

    assert_eq!(attempts_after(true).await, 0);
    assert_eq!(attempts_after(false).await, 1);
}

#[tokio::test(start_paused = true)]
async fn new_instance_of_a_suspended_account_waits_too() {
    let server = TestServer::new().await;
    let suspend = async |suspended: bool| {
        let body = json!({ "account_id": "default", "suspended": suspended });
        server.operate("POST", "/accounts/suspension", body).await;
    };
    suspend(true).await;
    let new = json!({ "instance_name": "late", "transport": "simulator" });
    let mut body = text("Hi");
    body["instance"] = json!("late");
    assert_eq!(
        server.dashboard("POST", "/instances", new).await.status,
        201
    );
    let sent = server.dashboard("POST", "/messages/send", body).await;
    let message = format!("/messages/{}", sent.data()["message_id"]);

    for attempts in [0, 1] {
        sleep(Duration::from_secs(60)).await;
        let shown = server.dashboard("GET", &message, Value::Null).await;
        assert_eq!(shown.data()["attempts"], attempts);
        suspend(false).await;
    }
}

#[tokio::test(start_paused = true)]
async fn cap_binds_existing_and_new_keys() {
    let server = TestServer::new().await;
    server.get("/ping").await;

    server
        .operate("PATCH", "/accounts", json!({ "max_rate_limit": 2 }))
        .await;

    assert_eq!(server.get("/ping").await.headers["x-ratelimit-limit"], "2");
    assert_eq!(server.get("/ping").await.status, 429);
    let key = json!({ "name": "more", "permissions": ["send_message"], "rate_limit": 3 });
    assert_eq!(
        server
            .dashboard("POST", "/api-keys", key)
            .await
            .invalid_fields(),
        ["rate_limit"]
    );
    server
        .operate("PATCH", "/accounts", json!({ "max_rate_limit": 0 }))
        .await;
    assert_eq!(server.get("/ping").await.status, 200);
}
