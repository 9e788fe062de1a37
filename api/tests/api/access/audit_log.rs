//! Tests of what the audit log lists, and of its filters.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;

use crate::batches::draft;
use crate::support::TestServer;

impl TestServer {
    async fn audited(&self, query: &str) -> Vec<String> {
        let page = self
            .dashboard("GET", &format!("/audit?{query}"), Value::Null)
            .await
            .data();
        let lines = page["lines"].as_array().unwrap().iter().rev();
        lines
            .map(|line| line["action"].as_str().unwrap().to_owned())
            .collect()
    }
}

#[tokio::test(start_paused = true)]
async fn audit_log_has_what_auditors_ask_for_and_filters_it() {
    let server = TestServer::new().await;
    let (user, token) = server.user("admin").await;
    server.sign_in("Admin@x", "a guess").await;
    sleep(Duration::from_secs(3_600)).await;
    let (now, report) = (
        server.engine.clock().now(),
        draft(&server).await + "/report.csv",
    );
    for (method, path) in [
        ("GET", &*report),
        ("GET", "/people/966501234567/export"),
        ("DELETE", "/people/966501234567"),
    ] {
        server.call_as(&token, method, path, Value::Null).await;
    }
    server
        .post("/templates", json!({ "name": "t", "content": "Hi" }))
        .await;
    server
        .operate("PATCH", "/accounts", json!({ "country": "SA" }))
        .await;
    server.dashboard("DELETE", &user, Value::Null).await;

    assert_eq!(
        server.audited("actor=admin@x").await,
        [
            "user.login",
            "batch.downloaded",
            "person.exported",
            "person.erased"
        ]
    );
    assert_eq!(
        server.audited(&format!("to={now}")).await,
        ["user.created", "user.login", "user.login_failed"]
    );
    assert_eq!(
        server.audited(&format!("action=user&from={now}")).await,
        ["user.removed"]
    );
    assert_eq!(
        server
            .audited("action=user.login&subject=admin@x&per_page=1")
            .await,
        ["user.login"]
    );
    let all = BTreeSet::from_iter(server.audited("").await);
    assert!(all.contains("template.created") && all.contains("account.updated"));
}
