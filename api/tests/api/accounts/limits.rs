//! Tests of the operator's limits for an account, and of changes of its API keys.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::{Instant, sleep};
use zajil_actors::directory::Directory;
use zajil_actors::directory::access::keys::KeyChange;
use zajil_actors::runtime::ids::{IdGenerator, OpenMode, ShardClocks};
use zajil_actors::runtime::shard_router::{ClusterAccess, ShardRouter};
use zajil_model::instance::Instance;
use zajil_tasks::{Tasks, join_all};

use crate::support::{TestClock, TestResponse, TestServer, text};

const PACING: &str = "/instances/my-instance/pacing";

async fn limit(server: &TestServer, limits: Value) -> TestResponse {
    server.dashboard("PATCH", "/accounts/default", limits).await
}

async fn create(server: &TestServer, name: &str) -> TestResponse {
    server
        .dashboard("POST", "/instances", json!({ "instance_name": name }))
        .await
}

async fn first_key(server: &TestServer) -> String {
    let keys = server.dashboard("GET", "/api-keys", Value::Null).await;
    format!("/api-keys/{}", keys.data()[0]["id"])
}

/// Returns a directory that shares only the store with the server, like that of another node.
fn other_directory(server: &TestServer) -> Directory {
    let (store, clock, tasks) = (
        server.store.clone(),
        Arc::new(TestClock(Instant::now())),
        Tasks::new(),
    );
    let clocks = ShardClocks::new(
        store.clone(),
        clock.clone(),
        tasks.clone(),
        OpenMode::OnDemand,
    );
    let ids = IdGenerator::new(clocks, ShardRouter::new(ClusterAccess::alone()));
    let channels = server.engine.directory().channels().clone();
    Directory::new(store, clock, ids, tasks, channels, None)
}

#[tokio::test(flavor = "multi_thread")]
async fn one_of_many_requests_gets_the_last_number() {
    let server = TestServer::new().await;
    limit(&server, json!({ "max_instances": 2 })).await;

    let mut responses = join_all(["a", "b", "c", "d"].map(|name| create(&server, name))).await;

    responses.sort_by_key(|response| response.status);
    assert_eq!(responses[0].status, 201);
    assert!(responses[1].has_cause("number_limit_reached"));
    server
        .dashboard("DELETE", "/instances/my-instance", Value::Null)
        .await;
    assert_eq!(create(&server, "e").await.status, 201);
    let lowered = limit(&server, json!({ "max_instances": 1 })).await;
    assert!(lowered.has_cause("numbers_above_limit"));
    limit(&server, json!({ "max_instances": 0 })).await;
    assert_eq!(create(&server, "f").await.status, 201);
}

#[tokio::test(start_paused = true)]
async fn maximum_caps_a_number_that_is_already_running() {
    let server = TestServer::new().await;
    server.post("/messages/send", text("before")).await;
    sleep(Duration::from_secs(10)).await;

    limit(&server, json!({ "max_daily_cap": 2 })).await;
    for _ in 0..5 {
        server.post("/messages/send", text("after")).await;
    }
    sleep(Duration::from_secs(60)).await;

    assert_eq!(server.get("/stats").await.data()["by_status"]["pending"], 3);
    let raised = limit(&server, json!({ "max_daily_cap": 9 })).await;
    assert!(raised.has_cause("daily_caps_stay"));
    let pacing = server.dashboard("GET", PACING, Value::Null).await;
    assert_eq!(pacing.data()["daily_cap"], 2);
}

#[tokio::test(start_paused = true)]
async fn client_sees_the_maximum_but_cannot_lift_it() {
    let server = TestServer::new().await;
    let (_, admin) = server.user("admin").await;
    let call = async |method, path, body| server.call_as(&admin, method, path, body).await;
    let rate = json!({ "count": 5, "per": "second" });
    limit(&server, json!({ "max_daily_cap": 100 })).await;

    for (cap, is_refused) in [(json!(101), true), (Value::Null, true), (json!(100), false)] {
        let pacing = json!({ "rate": rate, "daily_cap": cap });
        let new = json!({ "instance_name": "new", "pacing": pacing });
        for response in [
            call("POST", "/instances", new).await,
            call(
                "PATCH",
                "/instances/my-instance",
                json!({ "pacing": pacing }),
            )
            .await,
        ] {
            assert_eq!(
                response.has_cause("above_max_daily_cap"),
                is_refused,
                "{cap}: {}",
                response.text
            );
        }
    }

    let changed = call(
        "PATCH",
        "/instances/my-instance",
        json!({ "pacing": { "rate": rate } }),
    )
    .await;
    assert_eq!(changed.data()["pacing"]["daily_cap"], 100);
    assert_eq!(
        create(&server, "plain").await.data()["pacing"]["daily_cap"],
        100
    );
    let lifted = call("PATCH", "/account", json!({ "max_daily_cap": 0 })).await;
    assert_eq!(lifted.data()["max_daily_cap"], 100);
}

#[tokio::test(start_paused = true)]
async fn change_that_was_checked_before_the_maximum_obeys_it() {
    let server = TestServer::new().await;
    let (engine, account) = (&server.engine, server.account);
    let id = engine.directory().instance_ids(account).await.unwrap()[0];
    limit(&server, json!({ "max_daily_cap": 100 })).await;

    let remove = |instance: &mut Instance| instance.pace.daily_cap = None;
    let changed = engine
        .instances()
        .change_instance(account, id, remove)
        .await;

    assert_eq!(changed.unwrap().instance.pace.daily_cap, Some(100));
}

#[tokio::test(start_paused = true)]
async fn changed_key_keeps_its_secret_and_its_count() {
    let server = TestServer::new().await;
    let key = first_key(&server).await;
    server.get("/ping").await;

    server
        .dashboard("PATCH", &key, json!({ "rate_limit": 1 }))
        .await;
    let used_up = server.get("/ping").await;
    let change = json!({ "name": "Reader", "rate_limit": 10, "permissions": ["read_messages"] });
    server.dashboard("PATCH", &key, change).await;

    assert_eq!(used_up.status, 429);
    let me = server.get("/me").await.data()["api_key"].take();
    assert_eq!(me["name"], "Reader");
    assert_eq!(me["rate_limit"]["remaining"], 8);
    assert_eq!(server.post("/messages/send", text("Hi")).await.status, 403);
}

#[tokio::test(start_paused = true)]
async fn changed_key_gets_no_more_than_a_new_one() {
    let server = TestServer::new().await;
    let key = first_key(&server).await;
    let change = async |body| server.dashboard("PATCH", &key, body).await;
    limit(&server, json!({ "max_rate_limit": 50 })).await;

    for (field, value) in [
        ("rate_limit", json!(51)),
        ("permissions", json!([])),
        ("allowed_ips", json!(["127.0.0.1"])),
    ] {
        assert_eq!(
            change(json!({ field: value })).await.invalid_fields(),
            [field]
        );
    }
    assert_eq!(
        change(json!({ "name": "Shop" })).await.data()["rate_limit"],
        50
    );
    server.dashboard("DELETE", &key, Value::Null).await;
    assert_eq!(change(json!({ "name": "Back" })).await.status, 404);
}

#[tokio::test(start_paused = true)]
async fn quota_changed_on_another_node_binds_after_five_seconds() {
    let server = TestServer::new().await;
    let other = other_directory(&server);
    let id = other.keys(server.account).await.unwrap()[0].id;
    assert_eq!(server.get("/ping").await.status, 200);

    let change = KeyChange {
        rate_limit: Some(1),
        ..KeyChange::default()
    };
    other.update_key(server.account, id, change).await.unwrap();
    sleep(Duration::from_secs(5)).await;

    assert_eq!(server.get("/ping").await.status, 429);
}

#[tokio::test(start_paused = true)]
async fn settings_warn_of_a_limit_that_they_cannot_change() {
    let server = TestServer::new().await;
    for field in ["max_rate_limit", "max_instances", "max_daily_cap"] {
        limit(&server, json!({ field: 4 })).await;
        for (sent, warns) in [(Some(4), false), (Some(9), true), (None, true)] {
            let response = server
                .dashboard("PATCH", "/account", json!({ field: sent }))
                .await;

            assert_eq!(
                response.has_cause("limit_not_changed"),
                warns,
                "{field} {sent:?}"
            );
            assert_eq!(response.data()[field], 4);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn audit_log_omits_limits_that_were_ignored() {
    let server = TestServer::new().await;
    for body in [
        json!({ "max_daily_cap": 9, "max_instances": 9 }),
        json!({ "max_daily_cap": 9, "country": "SA" }),
    ] {
        let response = server.dashboard("PATCH", "/account", body).await;
        assert!(response.has_cause("limit_not_changed"), "{}", response.text);
    }

    let log = server
        .dashboard("GET", "/audit?action=account.updated", Value::Null)
        .await
        .data();

    assert_eq!(log["lines"].as_array().map(Vec::len), Some(1), "{log}");
    assert_eq!(log["lines"][0]["detail"], "country");
}
