//! Tests of the list of all accounts, of their usage, and of renamed and deleted accounts.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_model::id::AccountId;

use crate::access::roles::{concerns_all_accounts, with_id};
use crate::access::users::PASSWORD;
use crate::operations::ask;
use crate::support::{OPERATOR, TestServer, text};

async fn read(server: &TestServer, path: &str) -> Value {
    server.dashboard("GET", path, Value::Null).await.data()
}

fn names(page: &Value) -> Vec<&str> {
    let rows = page["data"].as_array().unwrap().iter();
    rows.filter_map(|row| row["account"]["name"].as_str())
        .collect()
}

/// Creates the account `other`, which has sent two messages. Returns its key.
async fn client(server: &TestServer) -> (AccountId, String) {
    let (other, key) = server.other_account().await;
    let message = json!({ "instance": "theirs", "recipient": "+966501234567", "content": "Hi" });
    for _ in 0..2 {
        server
            .call_with("POST", "/messages/send", &key, message.clone())
            .await;
    }
    sleep(Duration::from_secs(60)).await;
    (other, key)
}

async fn delete_client(server: &TestServer) {
    let delete = async |name| {
        server
            .dashboard("POST", "/accounts/other/deletion", json!({ "name": name }))
            .await
    };
    assert!(delete("other").await.has_cause("account_not_suspended"));
    server
        .dashboard(
            "POST",
            "/accounts/other/suspension",
            json!({ "suspended": true }),
        )
        .await;
    assert!(delete("default").await.has_cause("account_name_differs"));
    assert_eq!(delete("other").await.status, 200);
}

#[tokio::test(start_paused = true)]
async fn list_and_usage_equal_each_accounts_report() {
    let server = TestServer::new().await;
    server.post("/messages/send", text("Hi")).await;
    client(&server).await;
    server
        .dashboard("POST", "/accounts", json!({ "name": "=idle" }))
        .await;

    let list = read(&server, "/accounts").await;
    let usage = read(&server, "/usage").await;
    let file = server
        .dashboard("GET", "/usage.csv", Value::Null)
        .await
        .text
        .replace('"', "");

    let lines = Vec::from_iter(file.lines());
    for (index, (name, total)) in [("default", 1), ("other", 2), ("=idle", 0)]
        .into_iter()
        .enumerate()
    {
        let report = server
            .call_in(OPERATOR, name, "GET /stats/report", Value::Null)
            .await
            .data();
        assert_eq!(report["totals"]["total"], total);
        assert_eq!(list["data"][index]["figures"], report["totals"]);
        assert_eq!(usage["accounts"][index]["figures"], report["totals"]);
    }
    assert!(
        lines[0].contains(",state,active_numbers,messages,sent,"),
        "{file}"
    );
    assert!(lines[2].contains(",active,1,2,2,"), "{file}");
    assert!(lines[3].starts_with("'=idle,"), "{file}");
    for query in ["period=last_month", "real_only=true"] {
        let usage = read(&server, &format!("/usage?{query}")).await;
        assert_eq!(usage["accounts"][1]["figures"]["total"], 0, "{query}");
    }
}

#[tokio::test(start_paused = true)]
async fn thousand_accounts_are_paged_and_searched_in_few_reads() {
    let server = TestServer::new().await;
    for index in 2..1_000 {
        let name = format!("Café {index}");
        server
            .engine
            .directory()
            .create_account(&name)
            .await
            .unwrap();
    }
    let (other, _) = server.other_account().await;
    server
        .call_in(
            OPERATOR,
            other,
            "POST /instances/theirs/disconnect",
            Value::Null,
        )
        .await;
    sleep(Duration::from_millis(1_234)).await;
    let list = async |query: &str, max_reads: usize| {
        let before = server.store.row_reads();
        let page = read(&server, &format!("/accounts?{query}")).await;
        let reads = server.store.row_reads() - before;
        assert!(reads <= max_reads, "{query}: {reads}");
        page
    };

    let first = list("per_page=50", 270).await;
    let cursor = first["next_cursor"].as_str().unwrap();
    let second = list(&format!("per_page=2&cursor={cursor}"), 20).await;
    let found = list("search=cafe%20777", 20).await;
    let troubled = list("attention=true", 1_020).await;
    let again = list("attention=true", 20).await;

    assert_eq!(first["total"], 1_000);
    assert_eq!(names(&second), ["Café 51", "Café 52"]);
    assert_eq!(names(&found), ["Café 777"]);
    assert_eq!(names(&troubled), ["other"]);
    assert_eq!(
        again["data"][0]["troubled"][0]["instance"]["name"],
        "theirs"
    );
}

#[tokio::test(start_paused = true)]
async fn renaming_frees_one_name_and_takes_another() {
    let server = TestServer::new().await;
    server.other_account().await;
    let rename = async |name| {
        server
            .dashboard("PATCH", "/accounts/other", json!({ "name": name }))
            .await
    };
    let create = async |name| {
        server
            .dashboard("POST", "/accounts", json!({ "name": name }))
            .await
    };

    assert_eq!(rename("default").await.invalid_fields(), ["name"]);
    assert_eq!(rename("  ").await.invalid_fields(), ["name"]);
    assert_eq!(rename(" cafe ").await.data()["name"], "cafe");
    assert_eq!(create("cafe").await.invalid_fields(), ["name"]);
    assert_eq!(create("other").await.status, 201);
}

#[tokio::test(start_paused = true)]
async fn no_route_reaches_a_deleted_account() {
    let server = TestServer::new().await;
    let (_, manager) = server.manager("admin").await;
    let (other, key) = client(&server).await;

    delete_client(&server).await;

    for (method, path) in server.dashboard_routes().await {
        if path == "/audit" || (concerns_all_accounts(&path) && !path.contains('{')) {
            continue;
        }
        let route = format!("{method} {}", with_id(&path, &json!(other.get())));
        let by_manager = server.call_in(&manager, other, &route, json!({})).await;
        let by_token = server.call_in(OPERATOR, other, &route, json!({})).await;
        assert_eq!(by_manager.status, 404, "{route}");
        if concerns_all_accounts(&path) {
            assert_eq!(by_token.status, 404, "{route}");
        } else {
            assert_eq!(by_token.invalid_fields(), ["X-Account"], "{route}");
        }
    }
    let body = json!({
        "account_id": other.get(), "suspended": false, "name": "back",
        "email": "back@x", "password": PASSWORD,
    });
    let users = format!("/users?account_id={other}");
    for (method, path) in [
        ("PATCH", "/accounts"),
        ("POST", "/accounts/suspension"),
        ("POST", "/users"),
        ("GET", &users),
    ] {
        let response = ask(&server, method, path, OPERATOR, body.clone()).await;
        assert_eq!(response.invalid_fields(), ["account_id"], "{path}");
    }
    let listed = ask(&server, "GET", "/accounts", OPERATOR, Value::Null).await;
    assert_eq!(listed.data().as_array().map(Vec::len), Some(1));
    assert_eq!(names(&read(&server, "/accounts").await), ["default"]);
    assert_eq!(read(&server, "/auth/me").await["account_name"], "default");
    assert_eq!(server.get_as(&key, "/messages").await.status, 401);
}

#[tokio::test(start_paused = true)]
async fn deleted_account_keeps_its_usage_and_audit_log() {
    let server = TestServer::new().await;
    let (other, _) = client(&server).await;
    let before = read(&server, "/usage").await["accounts"][1].take();

    delete_client(&server).await;
    let during = read(&server, "/usage").await["accounts"][1].take();
    for _ in 0..2 {
        server
            .engine
            .account_deletion()
            .advance(Duration::from_secs(60))
            .await
            .unwrap();
    }
    let successor = server
        .dashboard("POST", "/accounts", json!({ "name": "other" }))
        .await
        .data();

    let after = read(&server, "/usage").await["accounts"][1].take();
    assert_eq!(during["is_being_deleted"], true);
    assert_eq!(after["is_being_deleted"], false);
    assert_eq!(after["figures"], before["figures"]);
    assert!(after["deleted_at"].is_string());
    let log = server
        .call_in(
            OPERATOR,
            other,
            "GET /audit?action=account.deleted",
            Value::Null,
        )
        .await;
    assert_eq!(log.data()["lines"][0]["detail"], "other");
    assert_eq!(read(&server, "/accounts/other").await, successor);
    let later = read(&server, "/usage?to=2027-03-01").await;
    assert_eq!(later["accounts"][1]["id"], successor["id"]);
}
