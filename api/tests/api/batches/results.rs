//! Tests of the result that people see: a campaign with its retries, and without its follow-ups.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::json;
use zajil_actors::directory::{NewKey, Permission};
use zajil_model::id::BatchId;
use zajil_model::message::lifecycle::MessageEvent::Rejected;
use zajil_model::message::refusal::{Failure, Reason};

use crate::batches::audience_checks::post;
use crate::batches::audiences::{GUESTS, batch, create, filled, report_events, rows_of, take};
use crate::support::TestServer;

async fn send(server: &TestServer, id: BatchId) {
    post(server, id, "seal", json!({})).await;
    post(server, id, "start", json!({})).await.data();
    tokio::time::sleep(Duration::from_secs(60)).await;
}

/// Returns a batch and its retry of two rows. A follow-up has sent the other five.
async fn mended(server: &TestServer) -> [BatchId; 2] {
    let first = filled(server, batch("Hi"), GUESTS).await;
    let dropped = || vec![Rejected(Failure::of(Reason::Dropped))];
    report_events(server, first, [dropped(), dropped()]).await;
    post(server, first, "cancel", json!({})).await;
    let retry = post(server, first, "retry", json!({})).await.data();
    let retry = BatchId::new(retry["id"].as_u64().unwrap()).unwrap();
    send(server, retry).await;
    let follow_up = create(server, batch("Hello")).await;
    take(server, follow_up, rows_of(first, "cancelled")).await;
    send(server, follow_up).await;
    [first, retry]
}

#[tokio::test(start_paused = true)]
async fn report_with_retries_agrees_with_the_campaign() {
    let server = TestServer::new().await;
    let [first, retry] = mended(&server).await;
    let unsent = async |id: BatchId, query: &str| {
        let report = server
            .get(&format!("/batches/{id}/report.csv?{query}"))
            .await;
        [",failed,", ",cancelled,"].map(|status| report.text.matches(status).count())
    };

    for id in [first, retry] {
        let campaign = server.get(&format!("/overview/batches/{id}")).await.data();
        let counts = &campaign["batch"]["by_status"];

        assert_eq!([&counts["failed"], &counts["cancelled"]], [0, 5]);
        assert_eq!(unsent(id, "with_retries=true").await, [0, 5]);
    }
    assert_eq!(unsent(first, "").await, [2, 5]);
    assert_eq!(unsent(first, "with_attempts=true").await, [0, 0]);
}

#[tokio::test(start_paused = true)]
async fn limited_key_sees_no_retry_of_another_number() {
    let server = TestServer::new().await;
    let first = filled(&server, batch("Hi"), GUESTS).await;
    let own = post(&server, first, "cancel", json!({})).await.data();
    let second = json!({ "instance_name": "second", "transport": "simulator" });
    server.dashboard("POST", "/instances", second).await.data();
    let retry = json!({ "reasons": ["cancelled"], "instances": ["second"] });
    let retry = post(&server, first, "retry", retry).await.data()["id"].take();
    send(&server, BatchId::new(retry.as_u64().unwrap()).unwrap()).await;
    let own = own["instances"][0]["id"].to_string().parse().unwrap();
    let new = NewKey {
        user: None,
        name: "limited".to_owned(),
        permissions: BTreeSet::from([Permission::SendMessage]),
        rate_limit: 100,
        expires_at: None,
        allowed_ips: Vec::new(),
        allowed_instances: BTreeSet::from([own]),
    };
    let key = server
        .engine
        .directory()
        .create_key(server.account, new)
        .await;
    let key = key.unwrap().1.reveal().to_owned();
    let get = async |path: String| server.get_as(&key, &path).await;

    assert_eq!(get(format!("/overview/batches/{first}")).await.status, 404);
    for query in ["", "as_campaigns=true"] {
        let listed = get(format!("/overview/batches?{query}")).await.data();
        assert_eq!(listed["data"].as_array().unwrap().len(), 1);
        assert_eq!(listed["data"][0]["by_status"]["cancelled"], 7);
    }
    let report = get(format!("/batches/{first}/report.csv?with_retries=true")).await;
    assert_eq!(report.text.matches(",cancelled,").count(), 7);
}
