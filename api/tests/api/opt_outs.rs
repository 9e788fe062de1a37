//! Tests of stop buttons and possible opt-outs.

use std::time::Duration;

use serde_json::{Value, json};
use zajil_actors::opt_outs::OptOutList;
use zajil_model::message::Purpose;
use zajil_transport::TransportEvent;

use crate::lists::preview;
use crate::support::{TestResponse, TestServer, text};

mod by_person;
mod bystanders;
mod choices;
mod keywords;
mod lifts;

pub(crate) const SARA: &str = "+966501234567";
pub(crate) const OMAR: &str = "+966501234568";

/// Reports a message of a person, whose user id is `SA.` and their last digit.
pub(crate) async fn receive(
    server: &TestServer,
    phone: &str,
    seconds_ago: u64,
    mut message: Value,
) {
    let instances = server.engine.directory().instances(server.account, None, 1);
    let instance = instances.await.unwrap().remove(0);
    message["at"] = json!(server.engine.clock().now() - Duration::from_secs(seconds_ago));
    let digits: u64 = phone.parse().unwrap();
    message["sender"] = json!({ "phone": digits, "user": format!("SA.{}", digits % 10) });
    let origin = message["origin"].as_str().unwrap_or_default();
    message["channel_id"] = json!(format!("{phone} {seconds_ago}{origin}"));
    let events = vec![TransportEvent::Inbound(
        serde_json::from_value(message).unwrap(),
    )];
    server
        .engine
        .callbacks()
        .store(&instance, events)
        .await
        .unwrap();
}

/// Whether a node that starts now would hold back marketing, and service messages.
async fn stored_as_stopped(server: &TestServer, phone: &str) -> [bool; 2] {
    let list = OptOutList::new(server.store.clone());
    let set = list.suppressions(server.account).await.unwrap();
    [Purpose::Marketing, Purpose::Service]
        .map(|purpose| set.suppresses(&phone.parse().unwrap(), purpose))
}

pub(crate) async fn write(server: &TestServer, phone: &str, text: &str, seconds_ago: u64) {
    receive(
        server,
        phone,
        seconds_ago,
        json!({ "kind": "text", "text": text }),
    )
    .await;
}

/// Taps a button of a message that is no longer known.
async fn tap(server: &TestServer, phone: &str, label: &str) {
    let tap = json!({ "kind": "button", "selected": { "id": "1", "title": label } });
    receive(server, phone, 0, tap).await;
}

pub(crate) async fn send(server: &TestServer, phone: &str, purpose: &str) -> TestResponse {
    let mut message = text("Hello");
    (message["recipient"], message["purpose"]) = (json!(phone), json!(purpose));
    server.post("/messages/send", message).await
}

/// Returns the statuses of a marketing and a service message.
async fn statuses(server: &TestServer, phone: &str) -> [u16; 2] {
    [
        send(server, phone, "marketing").await,
        send(server, phone, "service").await,
    ]
    .map(|sent| sent.status.as_u16())
}

pub(crate) async fn decide(server: &TestServer, decision: &str) -> u16 {
    let path = format!("/possible-opt-outs/{decision}");
    server
        .post(&path, json!({ "phone_number": SARA }))
        .await
        .status
        .as_u16()
}

async fn listed(server: &TestServer) -> Value {
    let page = server.get("/possible-opt-outs").await.data();
    let entries = page["data"].as_array().unwrap().iter();
    entries
        .map(|entry| json!([entry["phone_number"], entry["text"]]))
        .collect()
}

async fn changes(server: &TestServer, kind: &str) -> Vec<Value> {
    let page = server
        .get(&format!("/messages/changes?types=recipient.{kind}"))
        .await;
    serde_json::from_value(page.data()["changes"].take()).unwrap()
}

fn template(name: &str, label: &str) -> Value {
    let buttons =
        json!({ "type": "BUTTONS", "buttons": [{ "type": "QUICK_REPLY", "text": label }] });
    json!({
        "instance": "my-instance", "name": name, "language": "en", "category": "marketing",
        "components": [{ "type": "BODY", "text": "Hello" }, buttons],
    })
}

async fn declare(server: &TestServer, label: &str) -> TestResponse {
    let body = json!({ "instance": "my-instance", "name": "sale", "label": label, "scope": "all" });
    server.post("/channel-templates/stop-buttons", body).await
}

#[tokio::test(flavor = "multi_thread")]
async fn possible_opt_out_stops_marketing_until_it_is_dismissed() {
    let server = TestServer::new().await;
    write(&server, SARA, "wrong number", 9).await;

    assert_eq!(statuses(&server, SARA).await, [403, 201]);
    assert!(
        send(&server, SARA, "marketing")
            .await
            .has_cause("possibly_opted_out")
    );
    assert_eq!(listed(&server).await, json!([[SARA, "wrong number"]]));
    let person = server.get(&format!("/people/{SARA}")).await.data();
    let removal = server.delete("/suppressions/SA.7").await;
    assert_eq!(removal.status, 409);
    assert!(removal.has_cause("possibly_opted_out"));
    let events = changes(&server, "possibly_opted_out").await;
    assert_eq!(events.len(), 1);
    let event = &events[0];
    assert_eq!(event["recipient"], SARA);
    assert_eq!(
        event["message_id"].as_u64().unwrap(),
        person["possible_opt_out"]["message_id"]
    );

    assert_eq!(
        [
            decide(&server, "dismiss").await,
            decide(&server, "confirm").await
        ],
        [200, 409]
    );
    assert_eq!(stored_as_stopped(&server, SARA).await, [false, false]);
    assert_eq!(listed(&server).await, json!([]));
    assert_eq!(statuses(&server, SARA).await, [201, 201]);

    // Written before the dismissal, but not seen by it.
    write(&server, SARA, "this is spam", 5).await;
    assert_eq!(statuses(&server, SARA).await, [403, 201]);
}

#[tokio::test(flavor = "multi_thread")]
async fn confirmed_opt_out_is_lifted_only_by_the_person() {
    let server = TestServer::new().await;
    write(&server, SARA, "not interested", 9).await;
    let misspelt = json!({ "phone_number": SARA, "scop": "marketing" });
    assert_eq!(
        server
            .post("/possible-opt-outs/confirm", misspelt)
            .await
            .invalid_fields(),
        ["scop"]
    );

    assert_eq!(decide(&server, "confirm").await, 200);

    assert_eq!(listed(&server).await, json!([]));
    assert_eq!(server.delete("/suppressions/SA.7").await.status, 409);
    assert_eq!(statuses(&server, SARA).await, [403, 403]);
    let audit = server.dashboard("GET", "/audit", Value::Null).await;
    assert!(
        audit.text.contains("suppression.confirmed"),
        "{}",
        audit.text
    );
    let events = async {
        while changes(&server, "opted_out").await.len() < 2 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), events)
        .await
        .unwrap();
    write(&server, SARA, "START", 5).await;
    assert_eq!(statuses(&server, SARA).await, [201, 201]);
}

#[tokio::test(flavor = "multi_thread")]
async fn start_ends_a_possible_opt_out_and_erasure_only_its_text() {
    let server = TestServer::new().await;
    write(&server, SARA, "wrong number", 9).await;
    write(&server, OMAR, "wrong number", 9).await;
    let first = server.get("/possible-opt-outs?per_page=1").await.data();
    let cursor = first["next_cursor"].as_str().unwrap();
    let rest = server
        .get(&format!("/possible-opt-outs?cursor={cursor}"))
        .await
        .data();
    assert_eq!(
        json!([first["total"], rest["data"][0]["phone_number"]]),
        json!([2, SARA])
    );

    write(&server, OMAR, "START", 5).await;
    assert_eq!(server.delete(&format!("/people/{SARA}")).await.status, 200);

    assert_eq!(listed(&server).await, json!([[SARA, null]]));
    assert_eq!(statuses(&server, SARA).await, [403, 201]);
    assert_eq!(
        changes(&server, "possibly_opted_out").await[0]["recipient"],
        Value::Null
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn cancel_stops_only_marketing_until_it_is_dismissed() {
    let server = TestServer::new().await;
    write(&server, SARA, "Cancel", 9).await;

    assert_eq!(statuses(&server, SARA).await, [403, 201]);
    assert_eq!(decide(&server, "dismiss").await, 200);
    assert_eq!(statuses(&server, SARA).await, [201, 201]);
}

#[tokio::test(flavor = "multi_thread")]
async fn stop_from_an_older_notation_refuses_marketing_to_the_new_one() {
    let server = TestServer::new().await;
    write(&server, "+22507123457", "STOP", 9).await;

    assert_eq!(statuses(&server, "+2250707123457").await, [403, 403]);
}

async fn change_account(server: &TestServer, change: Value) -> TestResponse {
    server.dashboard("PATCH", "/account", change).await
}

async fn lift(server: &TestServer, phone: &str) -> u16 {
    let person = json!({ "phone_number": phone });
    let lifted = server.post("/doubtful-opt-outs/lift", person).await;
    lifted.status.as_u16()
}

/// Returns the number and the reply of each doubtful opt-out.
async fn doubtful(server: &TestServer) -> Value {
    let page = server.get("/doubtful-opt-outs").await.data();
    let entries = page["data"].as_array().unwrap().iter();
    entries
        .map(|entry| json!([entry["phone_number"], entry["text"]]))
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_opt_out_of_a_doubtful_word_can_be_lifted() {
    let server = TestServer::new().await;
    change_account(&server, json!({ "ambiguous_words_stop": "all" })).await;
    for (phone, clear) in [(SARA, "Stop promotions"), (OMAR, "STOP")] {
        write(&server, phone, clear, 9).await;
        write(&server, phone, "Sair", 7).await;
        write(&server, phone, "Cancel", 5).await;
    }
    assert_eq!(statuses(&server, SARA).await, [403, 403]);
    assert_eq!(doubtful(&server).await, json!([[SARA, "Cancel"]]));
    let removal = server.delete("/suppressions/SA.7").await;
    assert!(removal.has_cause("doubtful_opt_out"));

    assert_eq!(
        [lift(&server, SARA).await, lift(&server, OMAR).await],
        [200, 409]
    );

    assert_eq!(stored_as_stopped(&server, SARA).await, [true, false]);
    assert_eq!(stored_as_stopped(&server, OMAR).await, [true, true]);
    assert_eq!(statuses(&server, SARA).await, [403, 201]);
    assert_eq!(statuses(&server, OMAR).await, [403, 403]);
    assert_eq!(doubtful(&server).await, json!([]));
    write(&server, OMAR, "START please", 1).await;
    assert_eq!(statuses(&server, OMAR).await, [201, 201]);
}

#[tokio::test(flavor = "multi_thread")]
async fn declared_button_applies_to_earlier_taps() {
    let server = TestServer::new().await;
    server
        .post("/channel-templates", template("sale", "Blue"))
        .await;
    let tap = json!({ "kind": "button", "selected": { "id": "1", "title": "Blue" } });
    for phone in [SARA, OMAR] {
        receive(&server, phone, 9, tap.clone()).await;
    }
    write(&server, OMAR, "START", 5).await;

    let declared = declare(&server, "Blue").await;

    assert_eq!(
        declared.cause("earlier_replies_applied")["values"]["people"],
        "1"
    );
    assert_eq!(statuses(&server, SARA).await, [403, 403]);
    assert_eq!(statuses(&server, OMAR).await, [201, 201]);
    assert!(
        !declare(&server, "Blue")
            .await
            .has_cause("earlier_replies_applied")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn mistaken_stop_word_can_be_undone_for_earlier_replies() {
    let server = TestServer::new().await;
    write(&server, SARA, "Blue, please", 9).await;
    let words = json!({ "stop_words": ["blue"], "opt_out_confirmation": "Done." });

    assert!(
        change_account(&server, words)
            .await
            .has_cause("earlier_replies_applied")
    );

    assert_eq!(server.get("/messages").await.data()["total"], 0);
    assert_eq!(statuses(&server, SARA).await, [403, 403]);
    assert_eq!(lift(&server, SARA).await, 409);
    change_account(&server, json!({ "stop_words": null })).await;
    assert_eq!(doubtful(&server).await, json!([[SARA, "Blue, please"]]));
    assert_eq!(lift(&server, SARA).await, 200);
    assert_eq!(statuses(&server, SARA).await, [201, 201]);
}

#[tokio::test(flavor = "multi_thread")]
async fn doubtful_opt_out_is_lifted_under_the_new_notation() {
    let server = TestServer::new().await;
    change_account(&server, json!({ "ambiguous_words_stop": "all" })).await;
    write(&server, "+22507123457", "Cancel", 9).await;

    assert_eq!(lift(&server, "+2250707123457").await, 200);

    assert_eq!(statuses(&server, "+2250707123457").await, [201, 201]);
}

#[tokio::test(flavor = "multi_thread")]
async fn declaration_outlasts_its_template_until_it_is_removed() {
    let server = TestServer::new().await;
    server
        .post("/channel-templates", template("sale", "Not for me"))
        .await;
    assert_eq!(
        declare(&server, "Not for you").await.invalid_fields(),
        ["label"]
    );
    assert_eq!(
        declare(&server, "not for me").await.data()["label"],
        "Not for me"
    );
    let without_scope = json!({ "instance": "my-instance", "name": "sale", "label": "Not for me" });
    let again = server
        .post("/channel-templates/stop-buttons", without_scope)
        .await;
    assert_eq!(again.data()["scope"], "all");
    for change in ["sync", "edit", "delete"] {
        let path = format!("/channel-templates/{change}");
        assert_eq!(
            server.post(&path, template("sale", "Yes")).await.status,
            200
        );
    }

    tap(&server, SARA, "Not for me").await;
    let button = json!({ "name": "sale", "label": "Not for me" });
    server
        .post("/channel-templates/stop-buttons/remove", button)
        .await;
    tap(&server, OMAR, "Not for me").await;

    assert_eq!(statuses(&server, SARA).await, [403, 403]);
    assert_eq!(statuses(&server, OMAR).await, [201, 201]);
}

#[tokio::test(flavor = "multi_thread")]
async fn untraced_tap_with_two_meanings_is_a_possible_opt_out() {
    let server = TestServer::new().await;
    for name in ["sale", "visit"] {
        server
            .post("/channel-templates", template(name, "No"))
            .await;
    }
    declare(&server, "No").await;

    tap(&server, SARA, "No").await;

    assert_eq!(listed(&server).await[0][0], SARA);
    assert_eq!(statuses(&server, SARA).await, [403, 201]);
}

#[tokio::test(flavor = "multi_thread")]
async fn creation_and_preview_name_the_stop_button_or_warn() {
    let server = TestServer::new().await;
    let mut declared = template("declared", "No");
    declared["stop_buttons"] = json!([{ "label": "No" }]);
    let button =
        |label, declared| json!([{ "label": label, "scope": "marketing", "declared": declared }]);
    for (template, buttons) in [
        (declared, button("No", true)),
        (template("known", "Sair"), button("Sair", false)),
        (template("without", "No"), json!([])),
    ] {
        let chosen = json!({ "name": template["name"] });
        let batch = json!({ "name": "b", "instance": "my-instance", "channel_template": chosen });
        let created = server.post("/channel-templates", template).await;
        for answer in [
            created,
            preview(&server, &batch, b"phone\n+966501234567\n").await,
        ] {
            assert_eq!(answer.data()["stop_buttons"], buttons, "{}", answer.text);
            assert_eq!(
                answer.has_cause("stop_button_missing"),
                buttons == json!([])
            );
        }
    }
}
