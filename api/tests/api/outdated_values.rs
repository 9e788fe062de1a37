//! Tests of a campaign whose contacts change in the columns that its message uses.

use serde_json::{Value, json};
use zajil_model::id::BatchId;

use crate::audience_checks::{CLUB, SOON, fates, post, shown};
use crate::audiences::{create, messages};
use crate::contacts::import;
use crate::support::{TestResponse, TestServer};
use crate::whole_campaigns::to_club;

/// Imports what the people 1 to 3 owe, and where the third one lives.
async fn owe(server: &TestServer, [one, two, three]: [u32; 3], city: &str) -> TestResponse {
    let list = format!(
        "phone,Due,City\n+966501110101,{one},Abha\n+966501110102,{two},Abha\n\
         +966501110103,{three},{city}\n"
    );
    import(server, &format!("?group_id={CLUB}"), &list).await
}

async fn with_reminder(mode: &str) -> (TestServer, BatchId) {
    let server = TestServer::new().await;
    owe(&server, [900, 700, 300], "Abha").await;
    let fields = json!({ "content": "{{Due}} due", "only": ["Due>0"], "start_at": SOON, "audience_mode": mode });
    let id = create(&server, to_club(&fields)).await;
    (server, id)
}

async fn renew(server: &TestServer, id: BatchId) -> BatchId {
    let renewed = post(server, id, "renew", Value::Null).await;
    BatchId::new(renewed.data()["id"].as_u64().expect(&renewed.text)).unwrap()
}

async fn texts(server: &TestServer, id: BatchId) -> Vec<String> {
    let mut texts = messages(server, id).await.1;
    texts.sort();
    texts
}

#[tokio::test(start_paused = true)]
async fn old_amount_pauses_the_start_until_it_is_renewed() {
    let (server, id) = with_reminder("checked").await;

    let imported = owe(&server, [0, 50, 300], "Abha").await;

    assert_eq!(
        imported.cause("draft_values_changed")["values"]["columns"],
        "`Due`"
    );
    assert_eq!(
        fates(&server, id).await,
        ["01 pending", "02 pending", "03 pending"]
    );
    let pause = shown(&server, id).await["pause"].take();
    assert_eq!(pause["rule"], "values_changed");
    assert_eq!(pause["cause"]["values"]["rows"], "1");
    let new = renew(&server, id).await;
    assert_eq!(fates(&server, new).await, ["02 sent", "03 sent"]);
    assert_eq!(texts(&server, new).await, ["300 due", "50 due"]);
    let old = shown(&server, id).await;
    assert_eq!(
        (&old["replaced_by"], &old["started_at"]),
        (&json!(new), &Value::Null)
    );
}

#[tokio::test(start_paused = true)]
async fn resume_sends_the_old_values() {
    let (server, id) = with_reminder("checked").await;
    owe(&server, [0, 50, 300], "Abha").await;
    fates(&server, id).await;

    post(&server, id, "resume", json!({})).await;

    assert_eq!(
        fates(&server, id).await,
        ["01 not_in_filter", "02 sent", "03 sent"]
    );
    assert_eq!(post(&server, id, "renew", Value::Null).await.status, 409);
}

#[tokio::test(start_paused = true)]
async fn renewed_draft_starts_at_its_time() {
    let (server, id) = with_reminder("checked").await;
    owe(&server, [900, 50, 300], "Abha").await;

    let new = renew(&server, id).await;

    assert_eq!(shown(&server, new).await["state"], "draft");
    assert_eq!(fates(&server, new).await, ["01 sent", "02 sent", "03 sent"]);
    assert_eq!(texts(&server, new).await, ["300 due", "50 due", "900 due"]);
}

#[tokio::test(start_paused = true)]
async fn change_that_no_message_shows_causes_no_pause() {
    let (server, id) = with_reminder("checked").await;

    let moved = owe(&server, [900, 700, 300], "Jeddah").await;
    owe(&server, [0, 700, 300], "Jeddah").await;

    assert!(!moved.has_cause("draft_values_changed"), "{}", moved.text);
    assert_eq!(
        fates(&server, id).await,
        ["01 not_in_filter", "02 sent", "03 sent"]
    );
}

#[tokio::test(start_paused = true)]
async fn import_names_a_follow_up_that_keeps_its_values() {
    let (server, first) = with_reminder("checked").await;
    fates(&server, first).await;
    let audience = json!({ "batches": [{ "batch_id": first, "outcome": "all" }] });
    let fields = json!({ "content": "Still {{Due}} due", "audience": audience });
    let second = create(&server, to_club(&fields)).await;

    let imported = owe(&server, [900, 50, 300], "Abha").await;

    let warning = imported.cause("waiting_values_changed");
    assert_eq!(warning["values"]["batch"], second.to_string());
}

#[tokio::test(start_paused = true)]
async fn fixed_and_started_campaigns_keep_their_values() {
    for (mode, has_started) in [("fixed", false), ("checked", true)] {
        let (server, id) = with_reminder(mode).await;
        if has_started {
            server.post("/instances/my-instance/pause", json!({})).await;
            fates(&server, id).await;
        }

        let imported = owe(&server, [900, 50, 300], "Abha").await;

        assert!(
            imported.has_cause("waiting_values_changed"),
            "{}",
            imported.text
        );
        server
            .post("/instances/my-instance/resume", json!({}))
            .await;
        assert_eq!(fates(&server, id).await, ["01 sent", "02 sent", "03 sent"]);
        assert_eq!(texts(&server, id).await, ["300 due", "700 due", "900 due"]);
    }
}
