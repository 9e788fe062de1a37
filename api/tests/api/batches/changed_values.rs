//! Tests of a campaign whose contacts change in the columns that its message uses.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_model::id::BatchId;

use crate::batches::audience_checks::{
    BUYERS, CLUB, SOON, change_group, contact_path, fates, fates_after_brake, number, post, shown,
};
use crate::batches::audience_waits::opens_soon;
use crate::batches::audiences::{cancel_and_retry, create, messages, rows_of};
use crate::batches::whole_campaigns::to_club;
use crate::contacts::import;
use crate::support::{TestResponse, TestServer};

const ALL_SENT: [&str; 3] = ["01 sent", "02 sent", "03 sent"];

/// Imports what the people 1 to 3 owe, and where the third one lives.
async fn owe_in(server: &TestServer, [one, two, three]: [&str; 3], city: &str) -> TestResponse {
    let list = format!(
        "phone,Due,City\n+966501110101,{one},Abha\n+966501110102,{two},Abha\n\
         +966501110103,{three},{city}\n"
    );
    import(server, &format!("?group_id={CLUB}"), &list).await
}

async fn owe(server: &TestServer, amounts: [&str; 3]) -> TestResponse {
    owe_in(server, amounts, "Abha").await
}

/// Returns a reminder that starts [`SOON`], unless `more` has other fields.
async fn with_reminder(more: Value) -> (TestServer, BatchId) {
    let server = TestServer::new().await;
    owe(&server, ["900", "700", "300"]).await;
    let mut fields = json!({ "content": "{{Due}} due", "only": ["Due!=0"], "start_at": SOON });
    fields
        .as_object_mut()
        .unwrap()
        .extend(more.as_object().unwrap().clone());
    let id = create(&server, to_club(&fields)).await;
    (server, id)
}

async fn texts(server: &TestServer, id: BatchId) -> Vec<String> {
    let mut texts = messages(server, id).await.1;
    texts.sort();
    texts
}

/// `step` is `pause` or `resume`.
async fn switch_number(server: &TestServer, step: &str) {
    let path = format!("/instances/my-instance/{step}");
    assert_eq!(server.post(&path, json!({})).await.status, 200);
}

async fn row_of(server: &TestServer, id: BatchId, person: u8) -> u64 {
    let query = format!(
        "batch_id={id}&recipient={}",
        number(person).replace('+', "%2B")
    );
    let rows = server.get(&format!("/messages?{query}")).await.data();
    assert_eq!(rows["data"].as_array().unwrap().len(), 1, "{rows}");
    rows["data"][0]["id"].as_u64().unwrap()
}

#[tokio::test(start_paused = true)]
async fn nobody_is_told_what_they_owed_at_the_start() {
    let server = TestServer::new().await;
    let import_amounts = async |amounts: [u32; 4]| {
        let rows = (1..)
            .zip(amounts)
            .map(|(person, due)| format!("{},{due}\n", number(person)));
        let list = format!("phone,Due\n{}", String::from_iter(rows));
        import(&server, &format!("?group_id={CLUB}"), &list).await
    };
    import_amounts([900; 4]).await;
    let blocked = format!("/contact-groups/{BUYERS}");
    server
        .call("PUT", &blocked, json!({ "name": "Blocked" }))
        .await;
    let fields = json!({
        "content": "{{Due}} due", "only": ["Due>0"], "exclude": { "group_id": BUYERS },
        "sending_hours": opens_soon(), "start_now": true,
    });
    let id = create(&server, to_club(&fields)).await;
    sleep(Duration::from_secs(10)).await;
    assert_eq!(shown(&server, id).await["phase"], "sending");

    import_amounts([0, 900, 900, 50]).await;
    change_group(&server, BUYERS, "add", 2).await;
    server.delete(&contact_path(&server, 3).await).await;

    let expected = "01 not_in_filter, 02 excluded, 03 contact_deleted, 04 sent";
    assert_eq!(fates(&server, id).await.join(", "), expected);
    assert_eq!(messages(&server, id).await.1[0], "50 due");
}

#[tokio::test(start_paused = true)]
async fn changed_row_keeps_its_id_and_its_line() {
    let (server, id) = with_reminder(json!({})).await;
    let row = row_of(&server, id, 2).await;
    let line = async || {
        let report = format!("/batches/{id}/report.csv?columns=list");
        let report = server.get(&report).await.text;
        let [names, _, cells, _] = Vec::from_iter(report.lines())[..] else {
            panic!("{report}");
        };
        let cells = Vec::from_iter(names.split(',').zip(cells.split(',')));
        let cell = |name| cells.iter().find(|cell| cell.0 == name).expect(&report).1;
        [cell("line"), cell("Due")].join(" ")
    };
    assert_eq!(line().await, "2 700");

    owe(&server, ["900", "50", "300"]).await;

    assert_eq!(fates(&server, id).await, ALL_SENT);
    assert_eq!(row_of(&server, id, 2).await, row);
    assert_eq!(line().await, "2 50");
    let message = server.get(&format!("/messages/{row}")).await.data();
    assert_eq!(message["payload"]["content"], "50 due");
    let listed = server.get("/messages").await.data();
    assert_eq!(
        (&listed["total"], &listed["data"][1]["content"]),
        (&json!(3), &json!("50 due"))
    );
    assert_eq!(shown(&server, id).await["rows_received"], 3);
}

#[tokio::test(start_paused = true)]
async fn changed_text_is_exported_until_its_erasure() {
    let (server, id) = with_reminder(json!({})).await;
    owe_in(&server, ["900", "700", "31.25"], "Jeddah").await;
    fates(&server, id).await;
    owe(&server, ["900", "700", "0"]).await;
    let (person, row) = (
        format!("/people/{}", number(3)),
        row_of(&server, id, 3).await,
    );
    let mentions = async |path: &str| {
        let text = server.get(path).await.text;
        ["31.25 due", "Jeddah"].map(|words| text.contains(words))
    };
    let export = format!("{person}/export");
    assert_eq!(mentions(&export).await, [true, true]);

    assert_eq!(server.delete(&person).await.status, 200);

    let report = format!("/batches/{id}/report.csv?columns=list");
    for path in [&export, &report, "/messages", &format!("/messages/{row}")] {
        assert_eq!(mentions(path).await, [false, false], "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn row_without_its_value_is_skipped_with_a_reason() {
    let (server, id) = with_reminder(json!({})).await;

    owe(&server, ["", "50", "300"]).await;

    assert_eq!(
        fates(&server, id).await,
        ["01 invalid_values", "02 sent", "03 sent"]
    );
    assert_eq!(shown(&server, id).await["skipped"], 1);
}

#[tokio::test(start_paused = true)]
async fn gap_that_the_sender_has_reviewed_skips_nobody() {
    let server = TestServer::new().await;
    owe_in(&server, ["900", "700", "300"], "").await;
    let fields = json!({ "content": "{{Due}} due{{City}}", "start_at": SOON });
    let id = create(&server, to_club(&fields)).await;

    owe_in(&server, ["900", "700", "30"], "").await;

    assert_eq!(fates(&server, id).await, ALL_SENT);
    assert_eq!(texts(&server, id).await[0], "30 due");
}

#[tokio::test(start_paused = true)]
async fn mostly_invalid_rows_pause_the_campaign_once() {
    for (corrected, first) in [("80", "01 sent"), ("", "01 invalid_values")] {
        let (server, id) = with_reminder(json!({})).await;
        owe(&server, ["", "", "300"]).await;

        let started = post(&server, id, "start", json!({})).await;

        assert_eq!(
            started.json()["message"],
            "Campaign is paused, and sends nothing"
        );
        assert_eq!(
            started.cause("paused_by_invalid_values")["values"]["rows"],
            "2"
        );
        let batch = started.data();
        assert_eq!(
            [&batch["phase"], &batch["pause"]["rule"]],
            ["paused_itself", "invalid_values"]
        );
        owe(&server, [corrected, "", "30"]).await;
        post(&server, id, "resume", json!({})).await;
        assert_eq!(
            fates(&server, id).await,
            [first, "02 invalid_values", "03 sent"]
        );
        assert!(texts(&server, id).await.contains(&"30 due".to_owned()));
    }
}

#[tokio::test(start_paused = true)]
async fn campaign_that_paused_itself_says_what_is_at_stake() {
    let (server, id) = with_reminder(json!({ "end_at": "2027-01-15T12:00:00Z" })).await;
    owe(&server, ["", "", ""]).await;
    fates_after_brake(&server, id).await;

    let batch = shown(&server, id).await;
    assert_eq!(
        (&batch["phase"], &batch["expiring"]),
        (&json!("paused_itself"), &json!(3))
    );
}

#[tokio::test(start_paused = true)]
async fn values_also_change_after_the_first_message_unless_fixed() {
    for (mode, expected) in [
        ("checked", ["300 due", "50 due", "90 due"]),
        ("fixed", ["300 due", "700 due", "900 due"]),
    ] {
        let (server, id) = with_reminder(json!({
            "rate": { "count": 1, "per": "minute" }, "start_at": null, "start_now": true,
            "audience_mode": mode,
        }))
        .await;
        sleep(Duration::from_secs(10)).await;

        owe(&server, ["90", "50", "30"]).await;

        assert_eq!(fates(&server, id).await, ALL_SENT);
        assert_eq!(messages(&server, id).await.1, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn retry_sends_the_current_values() {
    let (server, first) = with_reminder(json!({})).await;
    let retry = cancel_and_retry(&server, first).await;

    owe(&server, ["0", "50", "300"]).await;
    post(&server, retry, "start", json!({})).await;

    assert_eq!(
        fates(&server, retry).await,
        ["01 not_in_filter", "02 sent", "03 sent"]
    );
    assert_eq!(messages(&server, retry).await.1[..2], ["300 due", "50 due"]);
    assert_eq!(messages(&server, first).await.1[1], "700 due");
}

#[tokio::test(start_paused = true)]
async fn test_message_has_the_current_values() {
    let (server, id) = with_reminder(json!({})).await;
    owe(&server, ["900", "", "50"]).await;
    let test = async |row: u32| {
        post(
            &server,
            id,
            "test",
            json!({ "recipients": [number(9)], "row": row }),
        )
        .await
    };

    let (sent, refused) = (test(0).await.data(), test(1).await);

    let message = format!("/messages/{}", sent[0]["message_id"]);
    assert_eq!(
        server.get(&message).await.data()["payload"]["content"],
        "50 due"
    );
    assert_eq!(refused.field_causes(), ["row: test_values_invalid"]);
}

#[tokio::test(start_paused = true)]
async fn cancelled_and_erased_rows_never_return() {
    let (server, id) = with_reminder(json!({})).await;
    let cancel = format!("/messages/{}/cancel", row_of(&server, id, 1).await);
    assert_eq!(server.post(&cancel, json!({})).await.status, 200);
    let (people, person) = (server.engine.people(), number(2).parse().unwrap());
    people
        .erase(server.account, &person, "api", None)
        .await
        .unwrap();
    sleep(Duration::from_secs(1)).await;

    owe(&server, ["90", "50", "30"]).await;

    assert_eq!(fates(&server, id).await, ["01 cancelled", "03 sent"]);
    assert_eq!(shown(&server, id).await["by_status"]["cancelled"], 2);
}

#[tokio::test(start_paused = true)]
async fn row_waits_for_the_new_time_zone_of_its_contact() {
    let server = TestServer::new().await;
    let live = async |zone: &str| {
        let list = format!("phone,time_zone\n+966501110101,UTC\n+966501110102,{zone}\n");
        import(&server, &format!("?group_id={CLUB}"), &list).await
    };
    live("UTC").await;
    let hours = json!({ "fallback_time_zone": "UTC", "windows": [{ "days": ["fri"], "from": "08:00", "to": "20:00" }] });
    let id = create(
        &server,
        to_club(&json!({ "content": "Hi", "sending_hours": hours, "start_at": SOON })),
    )
    .await;

    // It is an hour earlier there.
    live("Atlantic/Azores").await;

    assert_eq!(fates(&server, id).await, ["01 sent", "02 pending"]);
    tokio::time::advance(Duration::from_mins(50)).await;
    sleep(Duration::from_mins(2)).await;
    assert_eq!(shown(&server, id).await["by_status"]["pending"], 1);
    assert_eq!(fates(&server, id).await, ["01 sent", "02 sent"]);
}

#[tokio::test(start_paused = true)]
async fn row_leaves_in_a_new_zone_that_never_overlaps() {
    let server = TestServer::new().await;
    let live = async |zone: &str| {
        let list = format!("phone,time_zone\n+966501110101,UTC\n+966501110102,{zone}\n");
        import(&server, &format!("?group_id={CLUB}"), &list).await
    };
    live("UTC").await;
    let hours = json!({ "fallback_time_zone": "UTC", "windows": [{ "days": ["fri"], "from": "08:00", "to": "08:30" }] });
    let fields = json!({ "content": "Hi", "sending_hours": hours, "start_at": SOON });
    let id = create(&server, to_club(&fields)).await;

    live("Atlantic/Azores").await;

    assert_eq!(fates(&server, id).await, ["01 sent", "02 pending"]);
    assert_eq!(
        shown(&server, id).await["waiting"][0]["reason"],
        "sending_hours"
    );
    tokio::time::advance(Duration::from_mins(50)).await;
    sleep(Duration::from_mins(2)).await;
    assert_eq!(shown(&server, id).await["by_status"]["pending"], 1);
    assert_eq!(fates(&server, id).await, ["01 sent", "02 sent"]);
}

#[tokio::test(start_paused = true)]
async fn changed_row_takes_one_place_in_the_marketing_cap() {
    let (server, id) = with_reminder(json!({})).await;
    let caps = server.engine.marketing_caps();
    caps.set(server.account, "1/7d".parse().ok()).await.unwrap();
    assert!(caps.of(server.account).is_some());
    switch_number(&server, "pause").await;
    fates(&server, id).await;

    owe(&server, ["90", "50", "30"]).await;
    switch_number(&server, "resume").await;

    assert_eq!(fates(&server, id).await, ALL_SENT);
    assert_eq!(texts(&server, id).await, ["30 due", "50 due", "90 due"]);
}

#[tokio::test(start_paused = true)]
async fn first_value_of_a_contact_replaces_the_default() {
    let (server, id) = with_reminder(json!({ "content": "Hi {{Title|there}}" })).await;

    import(&server, "", "phone,Title\n+966501110102,Doctor\n").await;

    fates(&server, id).await;
    assert_eq!(
        texts(&server, id).await,
        ["Hi Doctor", "Hi there", "Hi there"]
    );
}

#[tokio::test(start_paused = true)]
async fn follow_up_obeys_the_contacts_unless_it_is_fixed() {
    let as_sent = (ALL_SENT, ["Still 700", "Still 90"]);
    let current = (
        ["01 sent", "02 sent", "03 contact_deleted"],
        ["Still 50", "Still 90"],
    );
    for (modes, (expected, texts)) in [
        (["checked", "checked"], current),
        (["checked", "fixed"], as_sent),
        (["fixed", "checked"], current),
    ] {
        let (server, first) = with_reminder(json!({ "audience_mode": modes[0] })).await;
        owe(&server, ["90", "700", "300"]).await;
        post(&server, first, "start", json!({})).await;
        fates(&server, first).await;
        let fields = json!({
            "content": "Still {{Due}}", "audience": rows_of(first, "all"), "audience_mode": modes[1],
        });
        let second = create(&server, to_club(&fields)).await;
        sleep(Duration::from_secs(1)).await;

        owe(&server, ["90", "50", "300"]).await;
        server.delete(&contact_path(&server, 3).await).await;
        post(&server, second, "start", json!({})).await;

        assert_eq!(fates(&server, second).await, expected, "{modes:?}");
        assert_eq!(messages(&server, second).await.1[1..], texts, "{modes:?}");
    }
}
