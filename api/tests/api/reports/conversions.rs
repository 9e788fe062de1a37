//! Tests of how the clicks and purchases that a site reports are counted.

use std::sync::atomic::Ordering;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_actors::directory::Permission;
use zajil_actors::runtime::context::NodeContext;
use zajil_contract::time::ApiTime;
use zajil_model::id::BatchId;
use zajil_model::message::lifecycle::MessageEvent;
use zajil_model::reports::link_token::STAND_IN;

use crate::batches::audience_checks::post;
use crate::batches::audiences::{batch, create, filled, messages, report_events, rows_of, take};
use crate::support::TestServer;

mod files;
mod tokens;

const SARA: &str = "+966501234560";
const OMAR: &str = "+966501234561";
const LIST: &str = "phone\n+966501234560\n+966501234561\n";
const OFFER: &str = "https://shop.example/?t={{zajil_token}}";

async fn start(server: &TestServer, id: BatchId) {
    post(server, id, "seal", json!({})).await;
    post(server, id, "start", json!({})).await;
    sleep(Duration::from_secs(60)).await;
}

/// Sends a campaign to Sara and Omar.
async fn send(server: &TestServer) -> BatchId {
    let id = filled(server, batch(OFFER), LIST).await;
    start(server, id).await;
    id
}

async fn message_of(server: &TestServer, id: BatchId, row: usize) -> Value {
    let message = messages(server, id).await.0[row];
    server.get(&format!("/messages/{message}")).await.data()
}

async fn token_of(server: &TestServer, id: BatchId, row: usize) -> Value {
    message_of(server, id, row).await["token"].take()
}

fn click(id: &str, token: &Value) -> Value {
    json!({ "id": id, "type": "clicked", "token": token })
}

/// `whose` is a token or a phone number.
fn order(id: &str, whose: &Value, value: &str) -> Value {
    let is_person = whose.as_str().unwrap().starts_with('+');
    let (value, currency) = value.split_once(' ').unwrap();
    let mut event = json!({ "id": id, "type": "converted", "value": value, "currency": currency });
    event[if is_person { "recipient" } else { "token" }] = whose.clone();
    event
}

/// Returns the status of each event, or the code of its cause.
async fn report_as(server: &TestServer, key: &str, events: &[Value]) -> Vec<String> {
    let body = json!({ "events": events });
    let response = server.call_with("POST", "/conversions", key, body).await;
    let data = response.data();
    let said = |event: &Value| {
        let word = event["cause"]["code"].as_str().or(event["status"].as_str());
        word.unwrap().to_owned()
    };
    let outcomes = data["events"].as_array().expect(&response.text);
    outcomes.iter().map(said).collect()
}

async fn report(server: &TestServer, events: &[Value]) -> Vec<String> {
    report_as(server, &server.key, events).await
}

async fn figures(server: &TestServer, id: BatchId) -> Value {
    server.get(&format!("/batches/{id}")).await.data()["conversions"].take()
}

fn riyals(amount: &str) -> Value {
    json!([{ "amount": amount, "currency": "SAR" }])
}

#[tokio::test(start_paused = true)]
async fn second_purchase_adds_revenue_but_no_person() {
    let server = TestServer::new().await;
    let id = send(&server).await;
    let token = token_of(&server, id, 0).await;
    let events = [
        click("1", &token),
        order("1", &token, "100 SAR"),
        order("2", &json!(SARA), "49.5 SAR"),
        order("3", &json!(OMAR), "25000000 IDR"),
    ];

    assert_eq!(report(&server, &events).await, ["counted"; 4]);
    assert_eq!(report(&server, &events).await, ["repeated"; 4]);

    let expected = json!({ "clicked": 1, "converted": 2, "converted_by_token": 1, "revenue": [
        { "amount": "25000000.00", "currency": "IDR" }, { "amount": "149.50", "currency": "SAR" },
    ] });
    assert_eq!(figures(&server, id).await, expected);
    let shown = server.get(&format!("/batches/{id}")).await.data();
    assert_eq!(shown["replies"], 0);
}

#[tokio::test(start_paused = true)]
async fn order_counts_once_by_token_and_by_person() {
    let server = TestServer::new().await;
    let (first, second) = (send(&server).await, send(&server).await);
    let token = token_of(&server, first, 0).await;
    report(&server, &[order("A", &token, "10 SAR")]).await;

    let both = [
        order("A", &json!(SARA), "10 SAR"),
        order("B", &json!(SARA), "7 SAR"),
    ];

    assert_eq!(report(&server, &both).await, ["repeated", "counted"]);
    assert_eq!(figures(&server, first).await["revenue"], riyals("10.00"));
    assert_eq!(figures(&server, second).await["revenue"], riyals("7.00"));
}

#[tokio::test(flavor = "multi_thread")]
async fn simultaneous_reports_count_each_order_once() {
    let server = TestServer::new().await;
    let id = filled(&server, batch(OFFER), LIST).await;
    report_events(&server, id, [vec![MessageEvent::Delivered]]).await;
    let token = token_of(&server, id, 0).await;
    let orders = Vec::from_iter((0..40).map(|n| order(&n.to_string(), &token, "1 SAR")));

    let (one, other) = tokio::join!(report(&server, &orders), report(&server, &orders));

    let counted = one.iter().chain(&other).filter(|said| *said == "counted");
    assert_eq!(counted.count(), 40);
    assert_eq!(figures(&server, id).await["revenue"], riyals("40.00"));
}

#[tokio::test(start_paused = true)]
async fn event_counts_by_its_own_time() {
    let server = TestServer::new().await;
    let first = send(&server).await;
    let between = server.engine.clock().now();
    sleep(Duration::from_secs(60)).await;
    let (second, hour) = (send(&server).await, Duration::from_secs(3_600));

    let events = [between, between - hour, between + hour].map(|at| {
        let mut event = order(&at.to_string(), &json!(SARA), "5 SAR");
        event["occurred_at"] = json!(ApiTime(at));
        event
    });

    let expected = ["counted", "no_recent_campaign", "event_in_future"];
    assert_eq!(report(&server, &events).await, expected);
    assert_eq!(figures(&server, first).await["converted"], 1);
    assert_eq!(figures(&server, second).await["converted"], 0);
}

#[tokio::test(start_paused = true)]
async fn each_event_that_is_not_counted_says_why() {
    let server = TestServer::new().await;
    let id = filled(&server, batch(OFFER), LIST).await;
    let test = post(
        &server,
        id,
        "test",
        json!({ "recipients": ["+966501234599"] }),
    )
    .await;
    start(&server, id).await;
    let test = format!("/messages/{}", test.data()[0]["message_id"]);
    let of_test = server.get(&test).await.data()["token"].take();
    let token = token_of(&server, id, 0).await;
    report(&server, &[order("1", &token, "10 SAR")]).await;

    let events = [
        click("2", &json!(STAND_IN)),
        click("3", &of_test),
        order("4", &json!("+966501234599"), "10 SAR"),
        order("5", &token, "10 USD"),
    ];

    let expected = [
        "token_unknown",
        "token_of_test",
        "no_recent_campaign",
        "revenue_in_other_currency",
    ];
    assert_eq!(report(&server, &events).await, expected);
    assert_eq!(figures(&server, id).await["revenue"], riyals("10.00"));
}

#[tokio::test(start_paused = true)]
async fn key_of_a_site_reports_only_for_its_account() {
    let server = TestServer::new().await;
    let id = send(&server).await;
    let events = [click("1", &token_of(&server, id, 0).await)];
    let only = [Permission::ReportConversions];
    let own = server.new_key(server.account, &only).await;
    let (_, theirs) = server.other_account().await;

    assert_eq!(
        report_as(&server, &theirs, &events).await,
        ["token_unknown"]
    );
    assert_eq!(report_as(&server, &own, &events).await, ["counted"]);
    let read = server.get_as(&own, &format!("/batches/{id}")).await;
    assert_eq!(read.code(), "missing_permission");
}

#[tokio::test(start_paused = true)]
async fn erasure_keeps_the_revenue_and_ends_the_token() {
    let server = TestServer::new().await;
    let id = send(&server).await;
    let token = token_of(&server, id, 0).await;
    report(&server, &[order("1", &token, "10 SAR")]).await;
    let export = server.get("/people/966501234560/export").await.text;
    assert!(export.contains(r#""amount":"10.00""#), "{export}");

    server.delete("/people/966501234560").await;

    let events = [
        order("2", &token, "5 SAR"),
        order("3", &json!(SARA), "5 SAR"),
    ];
    let expected = ["token_unknown", "no_recent_campaign"];
    assert_eq!(report(&server, &events).await, expected);
    assert_eq!(figures(&server, id).await["revenue"], riyals("10.00"));
}

#[tokio::test(start_paused = true)]
async fn purchase_counts_after_the_number_is_deleted() {
    let server = TestServer::new().await;
    let id = send(&server).await;
    let token = token_of(&server, id, 0).await;
    let deleted = server.dashboard("DELETE", "/instances/my-instance", Value::Null);
    assert!(deleted.await.status.is_success());

    let events = [
        order("1", &token, "5 SAR"),
        order("2", &json!(OMAR), "5 SAR"),
    ];

    assert_eq!(report(&server, &events).await, ["counted"; 2]);
    assert_eq!(figures(&server, id).await["revenue"], riyals("10.00"));
}

#[tokio::test(start_paused = true)]
async fn clicks_and_purchases_select_people() {
    let server = TestServer::new().await;
    let id = send(&server).await;
    let events = [
        click("1", &token_of(&server, id, 0).await),
        order("1", &json!(OMAR), "5 SAR"),
    ];
    report(&server, &events).await;

    for (outcome, person) in [("clicked", SARA), ("converted", OMAR)] {
        let follow_up = create(&server, batch("Hello")).await;
        take(&server, follow_up, rows_of(id, outcome)).await;
        let path = format!("/overview/messages?batch_id={id}&status={outcome}");
        let listed = server.dashboard("GET", &path, Value::Null).await.data();

        assert_eq!(messages(&server, follow_up).await.0.len(), 1);
        let taken = message_of(&server, follow_up, 0).await;
        assert_eq!(taken["recipient_number"], person);
        assert_eq!(listed["total"], 1);
        assert_eq!(listed["data"][0]["recipient_number"], person);
    }
}

#[tokio::test(start_paused = true)]
async fn row_that_is_sent_twice_keeps_both_purchases() {
    let server = TestServer::new().await;
    let first = filled(&server, batch(OFFER), LIST).await;
    report_events(&server, first, [vec![MessageEvent::Unknown]]).await;
    post(&server, first, "cancel", json!({})).await;
    let retry = post(&server, first, "retry", json!({ "reasons": ["unknown"] })).await;
    let retry = BatchId::new(retry.data()["id"].as_u64().unwrap()).unwrap();
    start(&server, retry).await;
    let earlier = token_of(&server, first, 0).await;
    let events = [
        click("1", &earlier),
        order("1", &earlier, "100 SAR"),
        order("2", &token_of(&server, retry, 0).await, "20 SAR"),
    ];

    assert_eq!(report(&server, &events).await, ["counted"; 3]);

    let expected = json!({
        "clicked": 1, "converted": 1, "converted_by_token": 1, "revenue": riyals("120.00"),
    });
    let merged = server.get(&format!("/overview/batches/{first}")).await;
    assert_eq!(merged.data()["batch"]["conversions"], expected);
    let path = format!("/batches/{retry}/report.csv?with_attempts=true&conversions=true");
    let csv = server.get(&path).await.text;
    assert!(csv.contains(",true,true,token,120.00,SAR"), "{csv}");
}

#[tokio::test(start_paused = true)]
async fn bad_orders_do_not_lose_the_others() {
    let server = TestServer::new().await;
    let id = send(&server).await;
    let of_guest = |recipient| json!({ "id": "2", "type": "converted", "recipient": recipient });
    let events = [
        order("1", &json!(SARA), "120 SAR"),
        of_guest(Value::Null),
        of_guest(json!("")),
        order("1", &json!(SARA), "-20.50 SAR"),
        order("3", &json!(OMAR), "80.50 SAR"),
    ];

    let said = report(&server, &events).await;

    let nobody = "event_names_nobody";
    assert_eq!(
        said,
        ["counted", nobody, nobody, "value_negative", "counted"]
    );
    assert_eq!(figures(&server, id).await["revenue"], riyals("200.50"));
}

#[tokio::test(start_paused = true)]
async fn repeated_id_says_how_it_differs() {
    let server = TestServer::new().await;
    let id = send(&server).await;
    report(&server, &[order("1", &json!(SARA), "0 SAR")]).await;
    let events = [
        order("1", &json!(SARA), "250 SAR"),
        order("1", &json!(OMAR), "0 SAR"),
        order("1", &token_of(&server, id, 1).await, "0 SAR"),
        order("1", &token_of(&server, id, 0).await, "0.00 SAR"),
    ];

    let said = report(&server, &events).await;

    let other = "repeated_for_other_person";
    assert_eq!(
        said,
        ["repeated_with_other_value", other, other, "repeated"]
    );
}

#[tokio::test(start_paused = true)]
async fn restored_node_asks_for_unmatched_events_again() {
    let server = TestServer::new().await;
    let id = send(&server).await;
    let node: &NodeContext = server.engine.as_ref();
    node.sending_held.store(true, Ordering::Release);
    let events = [
        order("1", &json!(SARA), "5 SAR"),
        order("2", &json!("+966501234569"), "7 SAR"),
    ];

    let held = server
        .post("/conversions", json!({ "events": events }))
        .await;

    assert_eq!(held.status, 503, "{}", held.text);
    assert_eq!(figures(&server, id).await["revenue"], riyals("5.00"));
    node.sending_held.store(false, Ordering::Release);
    assert_eq!(
        report(&server, &events).await,
        ["repeated", "no_recent_campaign"]
    );
}

#[tokio::test]
async fn fields_that_do_not_fit_are_named() {
    let server = TestServer::new().await;
    let events = json!({ "events": [
        { "id": 1, "type": "clicked" },
        { "id": 2, "type": "clicked", "token": "x", "value": 5 },
        { "id": 3, "type": "converted", "token": "x", "value": 5.5 },
    ] });

    let refused = server.post("/conversions", events).await;

    let expected = ["events.1.value", "events.2.currency"];
    assert_eq!(refused.invalid_fields(), expected);
}

#[tokio::test(start_paused = true)]
async fn purchase_that_is_not_counted_changes_nothing() {
    let server = TestServer::new().await;
    let id = send(&server).await;
    report(&server, &[order("1", &json!(SARA), "80 SAR")]).await;
    let (before, token) = (figures(&server, id).await, token_of(&server, id, 0).await);

    let said = report(&server, &[order("2", &token, "10 USD")]).await;

    assert_eq!(said, ["revenue_in_other_currency"]);
    assert_eq!(figures(&server, id).await, before);
}

#[tokio::test(start_paused = true)]
async fn exclusion_of_buyers_warns_until_it_names_later_campaigns() {
    let server = TestServer::new().await;
    let (offer, reminder) = (send(&server).await, send(&server).await);
    report(&server, &[order("1", &json!(SARA), "5 SAR")]).await;
    let buyers = |id: &BatchId| json!({ "batch_id": id.get(), "outcome": "converted" });

    for (excluded, warns, people) in [(vec![offer], true, 2), (vec![offer, reminder], false, 1)] {
        let mut new = batch("Last day");
        new["exclude"] = json!({ "batches": Vec::from_iter(excluded.iter().map(buyers)) });
        let made = server.post("/batches", new).await;
        let id = BatchId::new(made.data()["id"].as_u64().unwrap()).unwrap();
        take(&server, id, rows_of(offer, "all")).await;

        let has_warned = made.has_cause("later_purchases_not_excluded");
        assert_eq!(has_warned, warns, "{}", made.text);
        assert_eq!(messages(&server, id).await.0.len(), people);
    }
}
