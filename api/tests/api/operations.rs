//! Tests of the operations API: health, metrics and operator commands.

use std::time::Duration;

use axum::body::Body;
use serde_json::{Value, json};

use crate::support::{OPERATOR, TestResponse, TestServer, json as body, request, send_request};

pub(crate) async fn ask(
    server: &TestServer,
    method: &str,
    path: &str,
    token: &str,
    with: Value,
) -> TestResponse {
    let request = request(method, path).header("authorization", format!("Bearer {token}"));
    send_request(&server.operations, request.body(body(&with)).unwrap()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn draining_node_closes_connections() {
    let server = TestServer::new().await;

    let before = ask(&server, "GET", "/livez", "", Value::Null).await;
    server.engine.drain(Duration::ZERO).await;
    let after = ask(&server, "GET", "/livez", "", Value::Null).await;

    assert_eq!(before.headers.get("connection"), None);
    assert_eq!(after.headers["connection"], "close");
}

#[tokio::test(flavor = "multi_thread")]
async fn node_is_ready_until_it_drains() {
    let server = TestServer::new().await;

    let alive = ask(&server, "GET", "/livez", "", Value::Null).await;
    let ready = ask(&server, "GET", "/readyz", "", Value::Null).await;
    let drain = ask(&server, "POST", "/drain", OPERATOR, Value::Null).await;
    let draining = ask(&server, "GET", "/readyz", "", Value::Null).await;

    assert_eq!(
        (alive.status.as_u16(), ready.status.as_u16()),
        (200, 200),
        "{}",
        ready.text
    );
    assert_eq!(ready.data()["checks"]["store"]["ok"], true);
    assert_eq!(drain.status, 202);
    assert!(server.drain.is_cancelled());
    assert_eq!(draining.status, 503);
    assert_eq!(draining.data()["checks"]["draining"]["ok"], false);
}

#[tokio::test(flavor = "multi_thread")]
async fn node_takes_callbacks_from_its_join_until_its_drain() {
    let (server, not_joined) = (TestServer::new().await, TestServer::without_owners().await);
    let status = async |server| {
        ask(server, "GET", "/callbackz", "", Value::Null)
            .await
            .status
    };

    let before = [status(&not_joined).await, status(&server).await];
    ask(&server, "POST", "/drain", OPERATOR, Value::Null).await;

    assert_eq!(before, [503, 200]);
    assert_eq!(status(&server).await, 503);
}

#[tokio::test(flavor = "multi_thread")]
async fn instance_metrics_are_separate_and_limited() {
    let server = TestServer::new().await;
    server
        .post("/messages/send", crate::support::text("Hello"))
        .await;

    let metrics = ask(&server, "GET", "/metrics", "", Value::Null).await;
    let instances = ask(
        &server,
        "GET",
        "/metrics/instances?limit=10",
        "",
        Value::Null,
    )
    .await;
    let too_many = ask(
        &server,
        "GET",
        "/metrics/instances?limit=1001",
        "",
        Value::Null,
    )
    .await;

    assert_eq!(
        (metrics.status.as_u16(), instances.status.as_u16()),
        (200, 200)
    );
    let line = "zajil_instance_messages_total{id=";
    assert!(instances.text.contains(line), "{}", instances.text);
    for flaw in ["instance=", "_sent_total", "_failed_total"] {
        assert!(!instances.text.contains(flaw), "{}", instances.text);
    }
    let mut with_state = instances
        .text
        .lines()
        .filter(|line| line.contains("state="));
    assert!(with_state.all(|line| line.starts_with("zajil_instance_state{")));
    assert_eq!(too_many.status, 422);
}

#[tokio::test(flavor = "multi_thread")]
async fn oldest_message_of_an_instance_has_an_age_unless_it_is_a_draft() {
    let server = TestServer::new().await;
    server
        .post("/instances/my-instance/pause", Value::Null)
        .await;
    let path = format!("{}/recipients", crate::batches::draft(&server).await);
    let rows = "phone,name\n+966501234567,Sara\n";
    crate::batches::upload(&server, &path, "text/csv", rows).await;
    let ages = async || {
        let page = ask(&server, "GET", "/metrics/instances", "", Value::Null).await;
        let ages = page.text.matches("zajil_instance_oldest_age_seconds{id=");
        ages.count()
    };

    let drafts = ages().await;
    server
        .post("/messages/send", crate::support::text("Hello"))
        .await;
    let waiting = ages().await;

    assert_eq!((drafts, waiting), (0, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn progress_of_batches_has_its_own_page() {
    let server = TestServer::new().await;
    let batch = crate::batches::draft(&server).await;
    let path = format!("{batch}/recipients");
    let rows = "phone;name\n+966501234567;Sara\n";
    crate::batches::upload(&server, &path, "text/csv", rows).await;

    let page = ask(&server, "GET", "/metrics/batches", "", Value::Null).await;

    let id = batch.trim_start_matches("/batches/");
    let labels = format!("id=\"{id}\",name=\"Eid\"");
    let account = format!("account=\"{}\"", server.account);
    for line in [
        format!("zajil_batch_state{{{labels},state=\"draft\",{account}}} 1"),
        format!("zajil_batch_messages{{{labels},status=\"pending\",{account}}} 1"),
        format!("zajil_batch_unconfirmed{{{labels},{account}}} 0"),
        format!("zajil_batch_rate{{{labels},{account}}} 0"),
        format!("zajil_batch_expiring_messages{{{labels},{account}}} 0"),
    ] {
        assert!(page.text.contains(&line), "{line}: {}", page.text);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_are_counted_by_key() {
    let server = TestServer::new().await;
    let small = json!({"name": "small", "permissions": ["read_messages"], "rate_limit": 1});
    let small = server.dashboard("POST", "/api-keys", small).await.data();
    let key = small["key"].as_str().unwrap();

    for _ in 0..3 {
        server.get_as(key, "/ping").await;
    }
    let page = ask(&server, "GET", "/metrics/keys", "", Value::Null).await;

    let labels = format!("id=\"{}\",name=\"small\"", small["id"]);
    let line = |outcome: &str| {
        let end = format!(",outcome=\"{outcome}\",account=\"{}\"}} ", server.account);
        let mut lines = page.text.lines().filter(|line| line.contains(&labels));
        let found = lines.find_map(|line| line.split_once(&end));
        found.map(|(_, count)| count.to_owned())
    };
    assert_eq!(line("allowed").as_deref(), Some("1"), "{}", page.text);
    assert_eq!(line("rate_limited").as_deref(), Some("2"), "{}", page.text);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_operators_create_accounts_and_users() {
    let server = TestServer::new().await;
    let new = json!({"name": "second"});

    let nobody = send_request(
        &server.operations,
        request("POST", "/accounts").body(body(&new)).unwrap(),
    );
    let nobody = nobody.await;
    let wrong = ask(&server, "POST", "/accounts", "wrong", new.clone()).await;
    let made = ask(&server, "POST", "/accounts", OPERATOR, new).await;
    let user = json!({"email": "a@b.example", "name": "A", "password": "long enough"});
    let unnamed = ask(&server, "POST", "/users", OPERATOR, user.clone()).await;
    let mut named = user;
    named["account_id"] = json!("second");
    let named = ask(&server, "POST", "/users", OPERATOR, named).await;
    let dashboard = server.dashboard("GET", "/auth/me", Value::Null).await;

    assert_eq!((nobody.status.as_u16(), wrong.status.as_u16()), (401, 401));
    assert_eq!(made.status, 201, "{}", made.text);
    assert_eq!(unnamed.invalid_fields(), ["account_id"]);
    assert_eq!(named.status, 201, "{}", named.text);
    assert_eq!(named.data()["account_id"], made.data()["id"]);
    assert_eq!(
        dashboard.invalid_fields(),
        ["X-Account"],
        "there are two accounts now"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn unknown_routes_get_an_error_response() {
    let server = TestServer::new().await;
    let unknown = request("GET", "/nothing").body(Body::empty()).unwrap();

    let unknown = send_request(&server.operations, unknown).await;
    let wrong_method = ask(&server, "GET", "/drain", OPERATOR, Value::Null).await;

    assert_eq!(
        (unknown.status.as_u16(), unknown.code().as_str()),
        (404, "not_found")
    );
    assert_eq!(wrong_method.headers["allow"], "POST");
}

#[tokio::test(flavor = "multi_thread")]
async fn account_sets_the_default_for_unknown_outcomes() {
    let server = TestServer::new().await;
    let batch = json!({"name": "autumn", "instance": "my-instance", "content": "Hello"});
    let stored = async |own: Option<&str>| {
        let mut message = crate::support::text("Hello");
        let mut bulk = json!({"instance": "my-instance", "messages": [message]});
        bulk["messages"][0]["instance"].take();
        let mut batch = batch.clone();
        message["on_ambiguous"] = json!(own);
        bulk["on_ambiguous"] = json!(own);
        batch["on_ambiguous"] = json!(own);
        let single = server.post("/messages/send", message).await.data();
        let bulk = server.post("/messages/send-bulk", bulk).await.data();
        let batch = server.post("/batches", batch).await.data();
        let mut values = vec![batch["on_ambiguous"].clone()];
        for id in [&single["message_id"], &bulk["message_ids"][0]] {
            let found = server.get(&format!("/messages/{id}")).await.data();
            values.push(found["on_ambiguous"].clone());
        }
        values
    };

    let before = stored(None).await;
    let wish = json!({"on_ambiguous": "resend"});
    let changed = ask(&server, "PATCH", "/accounts", OPERATOR, wish).await;
    let after = stored(None).await;
    let own = stored(Some("unknown")).await;

    assert_eq!(changed.status, 200, "{}", changed.text);
    assert_eq!(changed.data()["on_ambiguous"], "resend");
    assert_eq!(before, ["unknown"; 3]);
    assert_eq!(after, ["resend"; 3]);
    assert_eq!(own, ["unknown"; 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_account_settings_are_refused() {
    let server = TestServer::new().await;
    let wish = json!({"name": "second", "on_ambiguous": "resend"});
    let bad = json!({"name": "third", "on_ambiguous": "perhaps"});

    let made = ask(&server, "POST", "/accounts", OPERATOR, wish).await;
    let refused = ask(&server, "POST", "/accounts", OPERATOR, bad.clone()).await;
    let nothing = ask(&server, "PATCH", "/accounts", OPERATOR, json!({})).await;
    let unknown = json!({"account_id": "nobody", "on_ambiguous": "resend"});
    let unknown = ask(&server, "PATCH", "/accounts", OPERATOR, unknown).await;
    let foreign = ask(&server, "PATCH", "/accounts", "wrong", bad).await;

    assert_eq!(made.data()["on_ambiguous"], "resend");
    assert_eq!(refused.invalid_fields(), ["on_ambiguous"]);
    assert_eq!(nothing.invalid_fields(), ["on_ambiguous"]);
    assert_eq!(unknown.invalid_fields(), ["account_id"]);
    assert_eq!(foreign.status, 401);
}

#[tokio::test(flavor = "multi_thread")]
async fn all_errors_of_a_user_are_reported() {
    let server = TestServer::new().await;
    let user = json!({"email": "nobody", "password": "short"});

    let refused = ask(&server, "POST", "/users", OPERATOR, user).await;

    assert_eq!(
        refused.invalid_fields(),
        ["email", "password"],
        "{}",
        refused.text
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn operators_list_accounts_and_their_users() {
    let server = TestServer::new().await;
    let second = json!({"name": "second"});
    ask(&server, "POST", "/accounts", OPERATOR, second).await;
    let user = json!({
        "email": "a@b.example", "name": "A", "password": "long enough", "account_id": "second",
    });
    let made = ask(&server, "POST", "/users", OPERATOR, user).await;

    let accounts = ask(&server, "GET", "/accounts", OPERATOR, Value::Null).await;
    let users = ask(&server, "GET", "/users", OPERATOR, Value::Null).await;
    let of_second = "/users?account_id=second";
    let of_second = ask(&server, "GET", of_second, OPERATOR, Value::Null).await;
    let unknown = "/users?account_id=third";
    let unknown = ask(&server, "GET", unknown, OPERATOR, Value::Null).await;

    assert_eq!(accounts.data()[1]["name"], "second", "{}", accounts.text);
    let users = users.data();
    assert!(users.as_array().unwrap().contains(&made.data()), "{users}");
    assert_eq!(of_second.data(), json!([made.data()]));
    assert!(!of_second.text.contains("password"), "{}", of_second.text);
    assert_eq!(unknown.invalid_fields(), ["account_id"]);
    for path in ["/accounts", "/users"] {
        let foreign = ask(&server, "GET", path, "wrong", Value::Null).await;
        assert_eq!(foreign.status, 401, "{path}");
    }
}
