//! Tests of the webhooks of an account. A local server receives the events.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use http::{HeaderMap, StatusCode};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use zajil_actors::directory::Permission;

use crate::support::{TestResponse, TestServer, request, text};

/// Interval between checks whether an event has arrived. Each check may be a request, and an API
/// key has only 1,000 requests per hour.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A server that records every post, and answers all with one status.
pub(crate) struct Receiver {
    url: String,
    posts: Posts,
    _server: JoinSet<()>,
}

#[derive(Clone)]
struct Posts {
    status: Arc<AtomicU16>,
    all: Arc<Mutex<Vec<(HeaderMap, Value)>>>,
}

async fn receive(
    State(posts): State<Posts>,
    headers: HeaderMap,
    body: String,
) -> impl axum::response::IntoResponse {
    let body = serde_json::from_str(&body).unwrap();
    posts.all.lock().push((headers, body));
    let status = StatusCode::from_u16(posts.status.load(Ordering::Relaxed)).unwrap();
    (
        status,
        [("location", "/echo")],
        format!("It is {}.", status.as_u16()),
    )
}

impl Receiver {
    pub(crate) async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/hook", listener.local_addr().unwrap());
        let posts = Posts {
            status: Arc::new(AtomicU16::new(200)),
            all: Arc::default(),
        };
        let router = Router::new().fallback(receive).with_state(posts.clone());
        let mut server = JoinSet::new();
        server.spawn(async move { axum::serve(listener, router).await.unwrap() });
        Self {
            url,
            posts,
            _server: server,
        }
    }

    /// Creates a webhook with these fields and the URL of the receiver. Returns it.
    pub(crate) async fn register(&self, server: &TestServer, mut fields: Value) -> Value {
        fields["url"] = json!(self.url);
        let made = server.post("/webhooks", fields).await;
        assert_eq!(made.status, 201, "{}", made.text);
        made.data()
    }

    /// Waits for the first post.
    async fn post(&self) -> (HeaderMap, Value) {
        loop {
            if let Some(post) = self.posts.all.lock().first() {
                return post.clone();
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

async fn start() -> (TestServer, Receiver) {
    let server = TestServer::new().await;
    server.start_posting();
    (server, Receiver::start().await)
}

/// Waits until the log of a webhook has an entry.
async fn delivery(server: &TestServer, webhook: &str) -> Value {
    loop {
        let log = server.get(&format!("{webhook}/deliveries")).await.data();
        if log["total"] == 1 {
            return log["data"][0].clone();
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn event_has_the_data_of_the_message_and_is_logged() {
    let (server, receiver) = start().await;
    let fields = json!({"events": ["message.sent"], "headers": {"X-Key": "hush"}});
    let webhook = receiver.register(&server, fields).await;
    let path = format!("/webhooks/{}", webhook["id"]);

    let mut message = text("Hello");
    message["client_ref"] = json!("order-7");
    let id = server.post("/messages/send", message).await.data()["message_id"].clone();
    let (headers, body) = receiver.post().await;
    let delivery = delivery(&server, &path).await;
    let status = server.get(&format!("/messages/{id}/status")).await.data();

    let webhook_id = format!("message-{id}-sent");
    assert_eq!(headers["webhook-id"], webhook_id);
    assert_eq!(headers["x-key"], "hush");
    let data = &body["data"];
    assert_eq!(
        (&body["type"], &data["status"]),
        (&json!("message.sent"), &json!("sent"))
    );
    for field in [
        "message_id",
        "recipient",
        "message_key",
        "client_ref",
        "sent_at",
    ] {
        assert_eq!(data[field], status[field], "{field}");
    }
    assert!(data["seq"].is_u64() && data["batch_id"].is_null(), "{body}");
    let cursor = data["cursor"].as_str().unwrap();
    let later = server
        .get(&format!("/messages/changes?after={cursor}"))
        .await;
    assert_eq!(later.status, 200, "{}", later.text);

    assert_eq!(
        (&delivery["webhook_id"], &delivery["message_id"]),
        (&json!(webhook_id), &id)
    );
    assert_eq!(delivery["result"], "delivered");
    assert_eq!(delivery["attempts"][0]["status"], 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn webhook_with_many_events_per_post_gets_lists() {
    let (server, receiver) = start().await;
    let webhook = receiver
        .register(&server, json!({"events": ["message.sent"]}))
        .await;
    let path = format!("/webhooks/{}", webhook["id"]);
    let changed = server
        .call("PATCH", &path, json!({"events_per_post": 50}))
        .await;

    let id = server.post("/messages/send", text("Hello")).await.data()["message_id"].clone();
    let (headers, body) = receiver.post().await;
    server.post(&format!("{path}/test"), Value::Null).await;

    assert_eq!(webhook["events_per_post"], 1);
    assert_eq!(changed.data()["events_per_post"], 50);
    assert!(headers["webhook-id"].as_bytes().starts_with(b"events-"));
    assert_eq!(
        body["data"]["events"][0]["id"],
        format!("message-{id}-sent")
    );
    assert_eq!(body["data"]["events"][0]["data"]["message_id"], id);
    let (_, test) = receiver.posts.all.lock()[1].clone();
    assert_eq!(test["data"]["events"][0]["type"], "endpoint.test");
}

#[tokio::test(flavor = "multi_thread")]
async fn test_shows_what_the_receiver_answered() {
    let (server, receiver) = start().await;
    let webhook = receiver.register(&server, json!({"enabled": false})).await;
    let path = format!("/webhooks/{}/test", webhook["id"]);

    let accepted = server.post(&path, Value::Null).await.data();
    receiver.posts.status.store(500, Ordering::Relaxed);
    let refused = server.post(&path, json!({"event": "message.failed"})).await;

    assert_eq!(
        (&accepted["status"], &accepted["response"]),
        (&json!(200), &json!("It is 200."))
    );
    assert_eq!(refused.data()["status"], 500);
    assert!(refused.text.contains("did not accept"), "{}", refused.text);
    let posts = receiver.posts.all.lock();
    let types: Vec<_> = posts.iter().map(|(_, body)| &body["type"]).collect();
    assert_eq!(types, ["endpoint.test", "message.failed"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn failing_webhook_shows_its_backlog_and_the_last_answer() {
    let (server, receiver) = start().await;
    receiver.posts.status.store(500, Ordering::Relaxed);
    let fields = json!({"events": ["message.sent"]});
    let webhook = receiver.register(&server, fields).await;
    let path = format!("/webhooks/{}", webhook["id"]);
    // Waits until `count` events have failed and are not delivered yet.
    let with_backlog = async |count: u64| loop {
        let webhook = server.get(&path).await.data();
        if webhook["undelivered"] == count && webhook["waiting"] == count {
            break webhook;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };

    server.post("/messages/send", text("Hello")).await;
    let failing = with_backlog(1).await;
    receiver.posts.status.store(200, Ordering::Relaxed);
    let failed = delivery(&server, &path).await;
    let again = json!({"delivery_id": failed["id"]});
    server.post(&format!("{path}/resend"), again).await;
    let repaired = with_backlog(0).await;

    assert_eq!(webhook["undelivered"], 0);
    assert_eq!(failing["concurrency"], 2);
    assert_eq!(failing["last_failure"]["status"], 500);
    assert_eq!(failing["last_failure"]["response"], "It is 500.");
    for time in ["failing_since", "oldest_undelivered_at", "next_attempt_at"] {
        assert!(failing[time].is_string(), "{time}: {failing}");
        assert!(repaired[time].is_null(), "{time}: {repaired}");
    }
    assert!(repaired["last_failure"].is_null(), "{repaired}");
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_is_shown_once_and_to_repeated_requests() {
    let (server, receiver) = start().await;
    let body = json!({"url": receiver.url}).to_string();
    let create = async || {
        let request = request("POST", "/integration/v1/webhooks")
            .header("x-api-key", &server.key)
            .header("idempotency-key", "crm");
        server
            .send(request.body(Body::from(body.clone())).unwrap())
            .await
    };

    let made = create().await;
    let again = create().await;
    let path = format!("/webhooks/{}", made.data()["id"]);
    let webhook = server.get(&path).await.data();
    let rotated = server
        .post(&format!("{path}/rotate-secret"), Value::Null)
        .await;

    assert_eq!(made.status, 201, "{}", made.text);
    let secret = made.data()["secret"].clone();
    assert!(secret.as_str().unwrap().starts_with("whsec_"));
    assert_eq!((again.status, again.json()), (made.status, made.json()));
    assert_eq!(again.headers["idempotency-replayed"], "true");
    assert!(webhook["secret"].is_null(), "{webhook}");
    assert_ne!(rotated.data()["secret"], secret);
    assert_eq!(server.get("/webhooks").await.data()["total"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn webhook_can_be_changed_disabled_and_deleted() {
    let (server, receiver) = start().await;
    let fields = json!({
        "events": ["message.read"], "instances": ["my-instance"], "headers": {"X-Key": "hush"},
    });
    let webhook = receiver.register(&server, fields).await;
    let path = format!("/webhooks/{}", webhook["id"]);
    let change = async |body: Value| server.call("PATCH", &path, body).await;

    let asterisks = change(json!({"headers": webhook["headers"]})).await;
    let changed = json!({"enabled": false, "events": [], "instances": [], "statuses": "final"});
    let changed = change(changed).await.data();
    let resent = server
        .post(
            &format!("{path}/resend"),
            json!({"since": "2027-01-15T07:00:00Z"}),
        )
        .await;
    let deleted = server.delete(&path).await;

    assert_eq!(webhook["instances"].as_array().unwrap().len(), 1);
    assert_eq!(webhook["headers"], json!({"x-key": "********"}));
    assert_eq!(asterisks.invalid_fields(), ["headers"]);
    assert_eq!(
        (
            &changed["events"],
            &changed["instances"],
            &changed["headers"]
        ),
        (&json!([]), &json!([]), &webhook["headers"])
    );
    assert_eq!(changed["disabled_reason"], "requested");
    assert_eq!(
        (resent.status.as_u16(), &*resent.code()),
        (409, "wrong_state")
    );
    assert_eq!(deleted.status, 200, "{}", deleted.text);
    assert_eq!(server.get(&path).await.status, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn all_errors_of_a_webhook_are_reported() {
    let server = TestServer::new().await;
    let body = json!({
        "url": "ftp://example.com", "events": ["message.seen"], "instances": ["nobody"],
        "headers": {"Host": "example.com"}, "statuses": "some", "events_per_post": 101,
    });

    let answer = server.post("/webhooks", body).await;

    let expected = [
        "events.0",
        "events_per_post",
        "headers",
        "instances.0",
        "statuses",
        "url",
    ];
    assert_eq!(answer.invalid_fields(), expected, "{}", answer.text);
    assert_eq!(
        server.post("/webhooks", json!({})).await.invalid_fields(),
        ["url"]
    );
}

fn message(answer: &TestResponse) -> String {
    assert_eq!(answer.status, 422, "{}", answer.text);
    answer.json()["message"].as_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn reserved_headers_are_refused_by_name() {
    let (server, receiver) = start().await;

    for name in [
        "Host",
        "Content-Length",
        "Transfer-Encoding",
        "Webhook-Signature",
    ] {
        let body = json!({"url": receiver.url, "headers": {name: "1"}});
        let refused = server.post("/webhooks", body).await;

        let message = message(&refused);
        assert!(message.contains(&name.to_ascii_lowercase()), "{message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_address_is_reported_with_the_other_errors() {
    let (server, receiver) = start().await;
    let webhook = receiver.register(&server, json!({})).await;
    // The server may post only to 127.0.0.1, not to this address.
    let listener = TcpListener::bind("127.0.0.2:0").await.unwrap();
    let url = format!("http://{}/hook", listener.local_addr().unwrap());
    let body = json!({"url": url, "statuses": "some"});

    let made = server.post("/webhooks", body.clone()).await;
    let path = format!("/webhooks/{}", webhook["id"]);
    let changed = server.call("PATCH", &path, body).await;

    for refused in [made, changed] {
        assert_eq!(
            refused.invalid_fields(),
            ["statuses", "url"],
            "{}",
            refused.text
        );
        let advice = refused.json()["errors"]["url"].to_string();
        assert!(advice.contains("webhooks.allow_networks"), "{advice}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn url_has_one_webhook_for_the_same_events() {
    let (server, receiver) = start().await;
    let webhook = receiver.register(&server, json!({})).await;
    let other = json!({"events": ["message.failed"]});
    let other = receiver.register(&server, other).await;
    let existing = format!("Webhook {} already has this URL", webhook["id"]);

    let repeated = server.post("/webhooks", json!({"url": receiver.url})).await;
    let path = format!("/webhooks/{}", other["id"]);
    let changed = server.call("PATCH", &path, json!({"events": []})).await;
    let disabled = server.call("PATCH", &path, json!({"enabled": false})).await;

    for refused in [repeated, changed] {
        assert!(message(&refused).starts_with(&existing), "{}", refused.text);
        assert_eq!(refused.invalid_fields(), ["url"]);
    }
    assert_eq!(disabled.status, 200, "{}", disabled.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn resend_needs_a_delivery_or_a_past_time() {
    let (server, receiver) = start().await;
    let webhook = receiver.register(&server, json!({})).await;
    let path = format!("/webhooks/{}/resend", webhook["id"]);

    for (body, field) in [
        (json!({}), "since"),
        (json!({"since": "2999-01-01T00:00:00Z"}), "since"),
        (
            json!({"since": "2027-01-01T00:00:00Z", "delivery_id": "1-1-1"}),
            "since",
        ),
        (json!({"delivery_id": "x"}), "delivery_id"),
        (json!({"delivery_id": "1-1-1"}), "delivery_id"),
    ] {
        let refused = server.post(&path, body.clone()).await;
        assert_eq!(
            refused.invalid_fields(),
            [field],
            "{body}: {}",
            refused.text
        );
    }
    let since = json!({"since": "2027-01-01T00:00:00Z"});
    assert_eq!(server.post(&path, since).await.status, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn webhooks_need_their_permission() {
    let server = TestServer::new().await;
    let others = [Permission::ReadMessages, Permission::ManageInstances];
    let key = server.new_key(server.account, &others).await;

    let refused = server.get_as(&key, "/webhooks").await;

    assert_eq!(
        (refused.status.as_u16(), &*refused.code()),
        (403, "missing_permission")
    );
    assert!(refused.text.contains("manage_webhooks"), "{}", refused.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn redirect_is_explained_and_accepted_on_request() {
    let (server, receiver) = start().await;
    receiver.posts.status.store(302, Ordering::Relaxed);
    let fields = json!({"events": ["message.sent"]});
    let path = format!(
        "/webhooks/{}",
        receiver.register(&server, fields).await["id"]
    );
    let test = async || {
        server
            .post(&format!("{path}/test"), Value::Null)
            .await
            .data()
    };

    let refused = test().await;
    server
        .call("PATCH", &path, json!({"accept_redirects": true}))
        .await;
    server.post("/messages/send", text("Hello")).await;

    let advice = refused["response"].as_str().unwrap();
    assert!(
        advice.contains("accept_redirects") && advice.ends_with("to /echo"),
        "{advice}"
    );
    assert_eq!(delivery(&server, &path).await["result"], "delivered");
    receiver.posts.status.store(301, Ordering::Relaxed);
    assert_eq!(test().await["accepted"], false);
}
