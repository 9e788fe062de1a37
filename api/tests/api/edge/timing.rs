//! Tests that a request which cannot mean "send now" does not send now.

use axum::body::Body;
use serde_json::{Value, json};
use zajil_contract::route::{DASHBOARD, INTEGRATION};

use crate::access::roles::with_id;
use crate::batches::{draft, upload as post};
use crate::support::{OPERATOR, TestServer, request, text};

const JSON: &str = "application/json";
const FORM: &str = "application/x-www-form-urlencoded";
const LATER: &str = "2999-01-20T09:00:00Z";

async fn state(server: &TestServer, batch: &str) -> Value {
    server.get(batch).await.data()["state"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn start_refuses_broken_bodies_and_unknown_fields() {
    let server = TestServer::new().await;
    let batch = draft(&server).await;

    for (query, kind, body, status) in [
        ("", JSON, r#"{"start_at": "2999-01-20T09:00:00Z"}"#, 422),
        ("", JSON, r#"{"maxPeople": 1}"#, 422),
        ("", JSON, r#"{"dry_run": true}"#, 422),
        ("", JSON, r#"{"start_at": "2999"#, 400),
        ("", JSON, "7", 422),
        ("", FORM, r#"{"colour": "red"}"#, 422),
        ("", FORM, "send_at=2999-01-20", 422),
        ("", "text/plain", "tomorrow", 400),
        ("?max_people=1", JSON, "", 422),
    ] {
        let refused = post(&server, &format!("{batch}/start{query}"), kind, body).await;

        assert_eq!(refused.status, status, "{body}: {}", refused.text);
        assert_eq!(state(&server, &batch).await, "draft", "{body}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn start_takes_every_empty_body() {
    let server = TestServer::new().await;

    for (kind, body) in [
        (JSON, ""),
        (JSON, "null"),
        (JSON, "{}"),
        (JSON, "[]"),
        (FORM, ""),
        (FORM, "{}"),
        (FORM, "max_people=40"),
    ] {
        let batch = draft(&server).await;

        let started = post(&server, &format!("{batch}/start"), kind, body).await;

        assert_eq!(started.status, 200, "{body}: {}", started.text);
        assert_eq!(state(&server, &batch).await, "running", "{body}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn resume_with_a_time_leaves_the_campaign_paused() {
    let server = TestServer::new().await;
    let batch = draft(&server).await;
    for command in ["start", "pause"] {
        server
            .post(&format!("{batch}/{command}"), Value::Null)
            .await
            .data();
    }
    let resume = format!("{batch}/resume");

    let timed = server.post(&resume, json!({ "resume_at": LATER })).await;
    let as_form = post(&server, &resume, FORM, "start_at=2999-01-20").await;
    let broken = post(&server, &resume, JSON, r#"{"start_at": "#).await;

    assert_eq!(timed.field_causes(), ["resume_at: unknown_field"]);
    assert_eq!(as_form.field_causes(), ["start_at: unknown_field"]);
    assert_eq!(broken.status, 400);
    assert_eq!(state(&server, &batch).await, "paused");
    let plain = server.post(&resume, json!({ "colour": "red" })).await;
    assert_eq!(plain.data()["state"], "running");
}

#[tokio::test(flavor = "multi_thread")]
async fn campaign_ignores_a_delay_of_zero() {
    let server = TestServer::new().await;
    let with_delay = |delay: u64| json!({ "name": "Autumn", "instance": "my-instance", "content": "Hello", "delay": delay });

    let refused = server.post("/batches", with_delay(60)).await;
    let created = server.post("/batches", with_delay(0)).await;

    assert_eq!(refused.invalid_fields(), ["delay"]);
    assert_eq!(created.status, 201, "{}", created.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn draft_that_should_not_start_now_needs_a_time() {
    let server = TestServer::new().await;
    let created = server.dashboard("POST", "/drafts", json!({})).await;
    let start = format!("/drafts/{}/start", created.data()["id"]);
    let batch = json!({
        "name": "Autumn", "instance": "my-instance", "content": "Hello", "start_now": false,
    });

    let refused = server.dashboard("POST", &start, json!({ "campaign": { "batch": batch } }));

    assert_eq!(refused.await.invalid_fields(), ["campaign.batch.start_now"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn message_refuses_the_rules_of_campaigns() {
    let server = TestServer::new().await;

    for (name, remedy) in [
        ("sending_hours", "only a campaign has sending_hours"),
        ("timezone", "only a campaign has sending_hours"),
        ("expires_at", "the field for this is ttl"),
        ("not_before", "the time of sending is send_at"),
        ("dry_run", "use a simulated number"),
    ] {
        let mut message = text("Hello");
        message[name] = json!("1");

        let refused = server.post("/messages/send", message).await;

        assert_eq!(refused.invalid_fields(), [name]);
        assert!(refused.text.contains(remedy), "{}", refused.text);
    }
    assert_eq!(server.get("/stats").await.data()["total"], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn bulk_skips_only_the_message_with_sending_hours() {
    let server = TestServer::new().await;
    let bulk = json!({ "instance": "my-instance", "content": "Hello", "messages": [
        { "recipient": "+966501234567", "sending_hours": {} },
        { "recipient": "+966501234568" },
    ]});

    let sent = server.post("/messages/send-bulk", bulk).await.data();

    assert_eq!(sent["queued_count"], 1);
    assert!(sent["results"][0]["errors"]["sending_hours"].is_array());
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_of_a_menu_may_have_times_of_their_own() {
    let server = TestServer::new().await;
    let row = json!({ "title": "Monday", "rowId": "monday", "start_at": LATER });
    let menu = json!({
        "instance": "my-instance", "recipient": "+966501234567", "title": "Visits",
        "description": "Choose one", "button_text": "Show",
        "sections": [{ "title": "Free", "rows": [row] }],
    });

    let sent = server.post("/messages/send-list", menu).await;

    assert_eq!(sent.status, 201, "{}", sent.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn draft_refuses_a_time_beside_its_campaign() {
    let server = TestServer::new().await;
    let id = server.dashboard("POST", "/drafts", json!({})).await.data()["id"].take();
    let batch = json!({ "name": "Eid", "instance": "my-instance", "content": "Hello" });
    let body = json!({ "campaign": { "batch": batch, "start_at": LATER } });

    let refused = server
        .dashboard("POST", &format!("/drafts/{id}/start"), body)
        .await;

    assert_eq!(refused.field_causes(), ["campaign.start_at: unknown_field"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn every_route_that_sends_refuses_a_time_in_its_query() {
    let server = TestServer::new().await;
    let routes = zajil_contract::ROUTES.concat();

    for route in routes.iter().filter(|route| route.timing.is_some()) {
        for root in route.access.roots() {
            let path = with_id(route.path, &json!(1));
            let asked = request(route.method.as_str(), &format!("{root}{path}?sendAt=2999"));
            let asked = match *root {
                INTEGRATION => asked.header("x-api-key", &server.key),
                DASHBOARD => asked.header("authorization", format!("Bearer {OPERATOR}")),
                // The operations API has a listener of its own.
                _ => continue,
            };

            let refused = server.send(asked.body(Body::from("{}")).unwrap()).await;

            assert_eq!(refused.field_causes(), ["sendAt: unknown_field"], "{path}");
        }
    }
}
