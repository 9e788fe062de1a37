//! Tests of a batch that keeps its audience: who is skipped or added, and the limit of a start.

use std::time::Duration;

use serde_json::{Value, json};
use zajil_model::batch::turn::brake::BRAKE_PATIENCE;
use zajil_model::id::{BatchId, Epoch};
use zajil_model::message::lifecycle::{MessageEvent, Outcome, Status};
use zajil_storage::{Append, Entry, MessageLog};
use zajil_transport::TransportEvent;

use crate::batches::audiences::{
    batch, campaign, cancel_and_retry, create, filled, join_group, messages, rows_of, take,
};
use crate::support::{TestResponse, TestServer};

pub(crate) const CLUB: i64 = 5;
pub(crate) const BUYERS: i64 = 6;

/// Five minutes after the start of the test's clock.
pub(crate) const SOON: &str = "2027-01-15T08:05:00Z";

pub(crate) fn number(person: u8) -> String {
    format!("+9665011101{person:02}")
}

/// Creates the contacts 1 to `count` in the club, and an empty group of buyers.
pub(crate) async fn with_club(count: u8) -> TestServer {
    let server = TestServer::new().await;
    for person in 1..=count {
        join_group(&server, &number(person), &format!("P{person}"), CLUB).await;
    }
    let path = format!("/contact-groups/{BUYERS}");
    server.call("PUT", &path, json!({ "name": "Buyers" })).await;
    server
}

/// Returns a sealed draft to the club without the buyers, with further fields.
pub(crate) async fn to_club(server: &TestServer, fields: Value) -> BatchId {
    let mut new = batch("Hi {{name}}");
    new["exclude"] = json!({ "group_id": BUYERS });
    for (name, value) in fields.as_object().unwrap() {
        new[name] = value.clone();
    }
    let id = create(server, new).await;
    assert_eq!(
        take(server, id, json!({ "group_id": CLUB })).await.status,
        200
    );
    post(server, id, "seal", json!({})).await;
    id
}

pub(crate) async fn post(
    server: &TestServer,
    id: BatchId,
    step: &str,
    body: Value,
) -> TestResponse {
    server.post(&format!("/batches/{id}/{step}"), body).await
}

pub(crate) async fn shown(server: &TestServer, id: BatchId) -> Value {
    server.get(&format!("/batches/{id}")).await.data()
}

/// `change` is `add` or `remove`.
pub(crate) async fn change_group(server: &TestServer, group: i64, change: &str, person: u8) {
    let path = format!("/contact-groups/{group}/{change}");
    let changed = server
        .post(&path, json!({ "phone_numbers": [number(person)] }))
        .await;
    assert_eq!(changed.status, 200, "{}", changed.text);
}

pub(crate) async fn contact_path(server: &TestServer, person: u8) -> String {
    let phones = vec![number(person).parse().unwrap()];
    let contacts = server.engine.contacts();
    let found = contacts.by_phone(server.account, phones).await.unwrap();
    format!("/contacts/{}", found[0].as_ref().unwrap().id)
}

/// Waits until a batch has ended, or until after [`SOON`]. Returns the last two digits of each
/// recipient, with `sent` or with the reason or status of their row.
pub(crate) async fn fates(server: &TestServer, id: BatchId) -> Vec<String> {
    for seconds in [3, 7, 20, 60, 240, 90] {
        tokio::time::sleep(Duration::from_secs(seconds)).await;
        let batch = server.engine.batches().record(server.account, id).await;
        if batch.unwrap().life().state.is_ended() {
            break;
        }
    }
    let page = server
        .engine
        .batches()
        .messages(server.account, id, None, None, 100);
    let mut fates = Vec::new();
    for row in page.await.unwrap().messages {
        let fate = match (row.state.status, row.state.final_failure()) {
            (Status::Sent | Status::Delivered | Status::Read, _) => "sent",
            (_, Some(failure)) => failure.reason.label(),
            (status, None) => status.label(),
        };
        let recipient = row.message().recipient.to_string();
        fates.push(format!("{} {fate}", &recipient[recipient.len() - 2..]));
    }
    fates.sort();
    fates
}

/// The same for a batch that first waits a quarter of an hour for its contacts.
pub(crate) async fn fates_after_brake(server: &TestServer, id: BatchId) -> Vec<String> {
    tokio::time::sleep(BRAKE_PATIENCE).await;
    fates(server, id).await
}

#[tokio::test(start_paused = true)]
async fn scheduled_batch_follows_the_changes_as_its_mode_says() {
    let checked = "01 sent, 02 contact_deleted, 03 left_group, 04 excluded, 05 contact_deleted";
    for (mode, expected) in [
        (None, checked.to_owned()),
        (Some("growing"), format!("{checked}, 06 sent, 15 sent")),
        (
            Some("fixed"),
            "01 sent, 02 sent, 03 sent, 04 sent, 05 sent".to_owned(),
        ),
    ] {
        let server = with_club(5).await;
        let id = to_club(&server, json!({ "start_at": SOON, "audience_mode": mode })).await;

        server.delete(&contact_path(&server, 2).await).await;
        change_group(&server, CLUB, "remove", 3).await;
        change_group(&server, BUYERS, "add", 4).await;
        let corrected = json!({ "phone_number": number(15) });
        server
            .call("PATCH", &contact_path(&server, 5).await, corrected)
            .await;
        join_group(&server, &number(6), "P6", CLUB).await;
        join_group(&server, &number(7), "P7", CLUB).await;
        change_group(&server, BUYERS, "add", 7).await;

        assert_eq!(fates_after_brake(&server, id).await.join(", "), expected);
        assert_eq!(shown(&server, id).await["state"], "finished");
        let report = server.get(&format!("/batches/{id}/report.csv")).await.text;
        assert_eq!(
            report.contains("left_group"),
            mode != Some("fixed"),
            "{report}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn reminder_skips_somebody_who_has_read_in_between() {
    let server = TestServer::new().await;
    let earlier = campaign(&server).await;
    let id = create(&server, batch("Reminder")).await;
    take(&server, id, rows_of(earlier, "not_read")).await;
    let first = messages(&server, earlier).await.0[0];
    let read = Outcome {
        id: first,
        at: server.engine.clock().now(),
        event: MessageEvent::Read,
    };
    let append = Append {
        shard: first.issuing_shard(),
        epoch: Epoch::default().next(),
        entries: vec![Entry::Outcomes(vec![read])],
    };
    server.store.append(append, Box::new(Result::unwrap));
    tokio::time::sleep(Duration::from_secs(1)).await;

    let started = post(&server, id, "start", json!({})).await.data();

    assert_eq!(started["audience"]["batches"][0]["outcome"], "not_read");
    assert_eq!(started["failures"][0]["reason"], "outcome_changed");
    assert_eq!(fates(&server, id).await, ["60 outcome_changed", "61 sent"]);
}

#[tokio::test(start_paused = true)]
async fn other_sources_and_lists_keep_their_people() {
    let server = with_club(3).await;
    join_group(&server, &number(4), "P4", 7).await;
    join_group(&server, &number(9), "P9", 8).await;
    let mut new = batch("Hi");
    new["exclude"] = json!({ "group_id": BUYERS });
    let id = filled(
        &server,
        new,
        &format!("phone\n{}\n{}\n", number(8), number(9)),
    )
    .await;
    take(&server, id, json!({ "group_id": CLUB })).await;
    take(&server, id, json!({ "group_id": 7 })).await;

    server
        .post(&format!("/contact-groups/{CLUB}/clear"), json!({}))
        .await;
    change_group(&server, CLUB, "add", 1).await;
    change_group(&server, 7, "add", 2).await;
    change_group(&server, BUYERS, "add", 9).await;
    post(&server, id, "start", Value::Null).await;

    let expected = "01 sent, 02 sent, 03 left_group, 04 sent, 08 sent, 09 excluded";
    assert_eq!(fates(&server, id).await.join(", "), expected);
    assert_eq!(
        shown(&server, id).await["audience"]["group_ids"],
        json!([CLUB, 7])
    );
}

#[tokio::test(start_paused = true)]
async fn exclusion_covers_a_linked_number() {
    let server = with_club(1).await;
    let (engine, both) = (&server.engine, [number(1), number(77)]);
    let link = TransportEvent::SamePerson(both.map(|number| number.parse().unwrap()).into());
    let instances = engine.directory().instances(server.account, None, 1);
    let instance = instances.await.unwrap().remove(0);
    let stored = engine.callbacks().store(&instance, vec![link]);
    stored.await.unwrap();
    let mut new = batch("Hi");
    new["exclude"] = json!({ "group_id": BUYERS });
    let id = filled(&server, new, "phone\n+966501110177\n").await;

    change_group(&server, BUYERS, "add", 1).await;
    post(&server, id, "start", json!({})).await;

    assert_eq!(fates(&server, id).await, ["77 excluded"]);
}

#[tokio::test(start_paused = true)]
async fn exclusion_covers_another_address_of_the_person() {
    let server = with_club(0).await;
    let mut new = batch("Hi");
    new["exclude"] = json!({ "group_id": BUYERS });
    let id = filled(&server, new, "phone\n+22997123456\n").await;

    // Benin has put 01 in front of its numbers.
    join_group(&server, "+2290197123456", "Buyer", BUYERS).await;
    post(&server, id, "start", json!({})).await;

    assert_eq!(fates(&server, id).await, ["56 excluded"]);
}

#[tokio::test(start_paused = true)]
async fn retry_skips_those_who_have_left_and_adds_nobody() {
    let server = with_club(3).await;
    let first = to_club(&server, json!({ "audience_mode": "growing" })).await;
    let retry = cancel_and_retry(&server, first).await;

    server.delete(&contact_path(&server, 2).await).await;
    change_group(&server, BUYERS, "add", 3).await;
    join_group(&server, &number(4), "P4", CLUB).await;
    post(&server, retry, "start", json!({})).await;

    let expected = ["01 sent", "02 contact_deleted", "03 excluded"];
    assert_eq!(fates(&server, retry).await, expected);
}

#[tokio::test(start_paused = true)]
async fn follow_up_skips_those_who_have_left_its_campaign() {
    let server = with_club(4).await;
    let first = to_club(&server, json!({})).await;
    post(&server, first, "cancel", json!({})).await;
    let draft = create(&server, batch("Helo")).await;
    take(&server, draft, rows_of(first, "cancelled")).await;
    let changed = post(&server, draft, "replace", json!({ "content": "Hello" })).await;
    let rest = BatchId::new(changed.data()["id"].as_u64().unwrap()).unwrap();

    server.delete(&contact_path(&server, 2).await).await;
    change_group(&server, BUYERS, "add", 3).await;
    change_group(&server, CLUB, "remove", 4).await;
    post(&server, rest, "start", json!({})).await;

    let expected = [
        "01 sent",
        "02 contact_deleted",
        "03 excluded",
        "04 left_group",
    ];
    assert_eq!(fates(&server, rest).await, expected);
}

#[tokio::test(start_paused = true)]
async fn start_above_its_limit_is_refused_and_changes_no_row() {
    let server = with_club(3).await;
    let id = to_club(&server, json!({ "audience_mode": "growing" })).await;
    change_group(&server, CLUB, "remove", 1).await;
    for person in [4, 5] {
        join_group(&server, &number(person), "New", CLUB).await;
    }
    // This contact has opted out, and so gets no row and is not counted.
    join_group(&server, &number(6), "New", CLUB).await;
    let opt_out = json!({ "phone_number": number(6) });
    server.post("/suppressions", opt_out).await;
    let start = async |max: Value| post(&server, id, "start", json!({ "max_people": max })).await;

    assert_eq!(start(json!("few")).await.invalid_fields(), ["max_people"]);
    let refused = start(json!(3)).await;

    assert_eq!(refused.status, 409);
    let values = refused.cause("too_many_people")["values"].take();
    assert_eq!(values, json!({ "people": "4", "max": "3" }));
    assert_eq!(
        fates(&server, id).await,
        ["01 pending", "02 pending", "03 pending"]
    );
    let started = start(json!(4)).await.data();
    assert_eq!(
        [&started["state"], &started["start_refusal"]],
        [&json!("running"), &Value::Null]
    );
    assert_eq!(started["taken"], 5);
}

#[tokio::test(start_paused = true)]
async fn scheduled_start_above_its_limit_says_why() {
    let server = TestServer::new().await;
    let mut new = batch("Hi");
    (new["start_at"], new["max_people"]) = (json!(SOON), json!(1));
    let id = filled(
        &server,
        new,
        &format!("phone\n{}\n{}\n", number(1), number(2)),
    )
    .await;
    let renamed = json!({ "name": "Feast" });
    let changed = server
        .call("PATCH", &format!("/batches/{id}"), renamed)
        .await;
    assert!(changed.has_cause("above_max_people"), "{}", changed.text);

    assert_eq!(fates(&server, id).await, ["01 pending", "02 pending"]);

    let draft = shown(&server, id).await;
    assert_eq!(
        [&draft["state"], &draft["start_at"]],
        [&json!("draft"), &Value::Null]
    );
    assert_eq!(draft["start_refusal"]["values"]["people"], "2");
    let events = server
        .get("/messages/changes?types=batch.status")
        .await
        .data();
    let events = events["changes"].as_array().unwrap();
    assert_eq!(events.len(), 1);
    assert_eq!(events[0]["reason"], "too_many_people");
}

#[tokio::test]
async fn audience_that_does_not_fit_the_text_is_not_kept() {
    let server = with_club(1).await;
    let id = create(&server, batch("Hi {{city}}")).await;

    assert_eq!(
        take(&server, id, json!({ "group_id": CLUB })).await.status,
        422
    );

    assert_eq!(shown(&server, id).await["audience"], Value::Null);
}
