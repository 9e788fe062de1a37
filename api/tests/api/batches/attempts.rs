//! Tests of a campaign with its retries and follow-ups: who gets it, its results, and the advice.

use std::time::Duration;

use serde_json::{Value, json};
use zajil_actors::batch::{KeptPeople, Provenance, Revision};
use zajil_model::id::BatchId;
use zajil_model::message::lifecycle::MessageEvent::{self, Delivered, Read, Rejected};
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::reports::results::MessageResult;

use crate::batches::audiences::{
    GUESTS, batch, cancel_and_retry, create, filled, messages, preview, report_events, rows_of,
    take,
};
use crate::support::{TestResponse, TestServer};

const DROPPED: MessageEvent = Rejected(Failure::of(Reason::Dropped));

async fn command(server: &TestServer, id: BatchId, verb: &str) -> TestResponse {
    let path = format!("/batches/{id}/{verb}");
    server.post(&path, json!({})).await
}

async fn show(server: &TestServer, id: BatchId) -> Value {
    server.get(&format!("/batches/{id}")).await.data()
}

async fn cancelled(server: &TestServer, list: &str) -> BatchId {
    let id = filled(server, batch("Hi"), list).await;
    command(server, id, "cancel").await;
    id
}

/// Sends a batch, and returns the number of its rows that have left.
async fn send(server: &TestServer, id: BatchId) -> u64 {
    command(server, id, "seal").await;
    command(server, id, "start").await.data();
    tokio::time::sleep(Duration::from_secs(60)).await;
    let counts = show(server, id).await["by_status"].take();
    let statuses = ["sent", "delivered", "read"].iter();
    statuses
        .map(|status| counts[status].as_u64().unwrap())
        .sum()
}

/// Starts a batch of three rows on a paused number, and gives each row its events.
async fn finish_with(server: &TestServer, id: BatchId, events: [Vec<MessageEvent>; 3]) {
    server.post("/instances/my-instance/pause", json!({})).await;
    command(server, id, "start").await.data();
    report_events(server, id, events).await;
    tokio::time::sleep(Duration::from_secs(3)).await;
}

async fn retry(server: &TestServer, id: BatchId, body: Value) -> Option<BatchId> {
    let made = server.post(&format!("/batches/{id}/retry"), body).await;
    BatchId::new(made.json()["data"]["id"].as_u64()?)
}

/// Returns a batch of `GUESTS` whose first row was read, and its retry of the next three, which
/// Meta has dropped. The last three are cancelled.
async fn retried(server: &TestServer) -> (BatchId, BatchId) {
    let first = filled(server, batch("Hi"), GUESTS).await;
    let events = [Read, DROPPED, DROPPED, DROPPED].map(|event| vec![event]);
    report_events(server, first, events).await;
    command(server, first, "cancel").await;
    (first, retry(server, first, json!({})).await.unwrap())
}

#[tokio::test(start_paused = true)]
async fn retries_of_a_batch_and_its_cancelled_follow_up_send_once() {
    let server = TestServer::new().await;
    for (outcome, is_first_retried_first) in
        [("cancelled", true), ("cancelled", false), ("all", true)]
    {
        let first = cancelled(&server, GUESTS).await;
        let follow_up = create(&server, batch("Hi")).await;
        take(&server, follow_up, rows_of(first, outcome)).await;
        command(&server, follow_up, "cancel").await;
        let mut order = [first, follow_up];
        order.rotate_left(usize::from(!is_first_retried_first));
        let reasons = json!({ "reasons": ["cancelled"] });

        let made = retry(&server, order[0], reasons.clone()).await.unwrap();

        assert_eq!(show(&server, order[1]).await["retry_options"], json!([]));
        assert_eq!(retry(&server, order[1], reasons).await, None);
        assert_eq!(send(&server, made).await, 7);
        assert_eq!(show(&server, made).await["first_batch"], first.get());
        let attempts = show(&server, first).await["attempts"].take();
        assert_eq!(attempts.as_array().unwrap().last().unwrap(), made.get());
    }
}

#[tokio::test(start_paused = true)]
async fn unfinished_change_of_a_follow_up_blocks_no_retry() {
    let server = TestServer::new().await;
    let (batches, first) = (server.engine.batches(), cancelled(&server, GUESTS).await);
    let follow_up = create(&server, batch("Hi")).await;
    take(&server, follow_up, rows_of(first, "cancelled")).await;
    let old = batches.get(server.account, follow_up).await.unwrap();
    let revision = Revision {
        text: old.record.text.clone(),
        audience: old.record.audience.clone(),
        exclude: old.record.exclude.clone(),
        deleted_groups: old.record.deleted_groups(),
        people: KeptPeople::All,
    };
    let planned = batches
        .plan_replacement(&old, None, revision)
        .await
        .unwrap();
    let (new, provenance) = (planned.record.id, Provenance::default());
    batches
        .create_planned(planned, &provenance, Vec::new())
        .await
        .unwrap();
    command(&server, follow_up, "cancel").await;

    let made = retry(&server, first, json!({ "reasons": ["cancelled"] })).await;

    assert_eq!(send(&server, made.unwrap()).await, 7);
    assert_eq!(show(&server, new).await["state"], "cancelled");
}

#[tokio::test(start_paused = true)]
async fn second_follow_up_takes_the_rows_only_on_request() {
    let server = TestServer::new().await;
    let first = cancelled(&server, GUESTS).await;
    let mut audience = rows_of(first, "cancelled");
    let own = create(&server, batch("Hello")).await;
    take(&server, own, audience.clone()).await;
    assert_eq!(send(&server, own).await, 7);

    let colleagues = create(&server, batch("Hello")).await;
    let left_out = take(&server, colleagues, audience.clone()).await;
    audience["batches"][0]["again"] = json!(true);
    let repeated = take(&server, colleagues, audience).await;

    assert_eq!(left_out.data()["taken"], 0);
    assert_eq!(
        left_out.cause("rows_in_other_attempt")["values"]["rows"],
        "7"
    );
    assert_eq!(repeated.cause("rows_repeated")["values"]["rows"], "7");
    assert_eq!(send(&server, colleagues).await, 7);
}

#[tokio::test(start_paused = true)]
async fn all_rows_are_sent_again_with_a_warning() {
    let server = TestServer::new().await;
    let (first, retry) = retried(&server).await;
    assert_eq!(send(&server, retry).await, 3);
    let copy = create(&server, batch("Hi")).await;

    let taken = take(&server, copy, rows_of(first, "all")).await;

    assert_eq!(taken.cause("rows_repeated")["values"]["rows"], "4");
    assert_eq!(send(&server, copy).await, 7);
    assert_eq!(show(&server, first).await["retry_options"], json!([]));
}

#[tokio::test(start_paused = true)]
async fn follow_up_has_no_warning_of_a_second_message() {
    let server = TestServer::new().await;
    let (first, _) = retried(&server).await;
    let follow_up = create(&server, batch("Hi")).await;

    let taken = take(&server, follow_up, rows_of(first, "delivered")).await;

    assert_ne!(taken.data()["taken"], 0);
    assert!(!taken.has_cause("rows_repeated"));
}

#[tokio::test(start_paused = true)]
async fn rest_that_was_sent_by_an_exclusion_is_not_advised() {
    let server = TestServer::new().await;
    let first = cancelled(&server, GUESTS).await;
    let mut others = batch("Hi");
    others["exclude"] = rows_of(first, "delivered");
    let same_list = filled(&server, others, GUESTS).await;

    assert_eq!(send(&server, same_list).await, 7);

    assert_eq!(show(&server, first).await["retry_options"], json!([]));
}

#[tokio::test(start_paused = true)]
async fn kept_duplicate_that_a_follow_up_skips_stays_unsent() {
    let server = TestServer::new().await;
    let mut keeping = batch("For {{name}}");
    keeping["duplicates"] = json!("keep");
    let children = "phone,name\n+966501234561,Ali\n+966501234561,Sara\n";
    let first = filled(&server, keeping, children).await;
    command(&server, first, "cancel").await;
    let follow_up = create(&server, batch("For {{name}}")).await;
    take(&server, follow_up, rows_of(first, "cancelled")).await;
    assert_eq!(send(&server, follow_up).await, 1);

    let rest = retry(&server, first, json!({ "reasons": ["cancelled"] })).await;

    assert_eq!(send(&server, rest.unwrap()).await, 1);
}

#[tokio::test(start_paused = true)]
async fn results_with_attempts_count_each_row_once() {
    let server = TestServer::new().await;
    let (first, retry) = retried(&server).await;
    let replied = MessageEvent::Result(MessageResult::Replied);
    let gone = Rejected(Failure::of(Reason::NoSuchRecipient));
    let events = [vec![Read, replied], vec![Delivered], vec![gone]];
    finish_with(&server, retry, events).await;
    report_events(&server, first, [vec![], vec![Delivered]]).await;

    let plain = show(&server, first).await;
    let path = format!("/batches/{first}?with_attempts=true");
    let all = server.get(&path).await;
    // The second row was delivered twice.
    assert_eq!(all.cause("attempts_sent_more")["values"]["rows"], "1");
    let all = all.data();
    let path = format!("/batches/{first}/report.csv?with_attempts=true&status=delivered");
    let report = server.get(&format!("{path}&columns=list")).await.text;

    let counts = |shown: &Value| {
        ["read", "delivered", "failed", "cancelled"]
            .map(|status| shown["by_status"][status].clone())
    };
    assert_eq!(counts(&plain), [1, 1, 2, 3]);
    assert_eq!(counts(&all), [2, 1, 1, 3]);
    assert_eq!([&plain["replies"], &all["replies"]], [0, 1]);
    assert_eq!(all["failures"][0]["reason"], "no_such_recipient");
    let copy = messages(&server, retry).await.0[1];
    let lines = Vec::from_iter(report.lines().skip(1));
    assert_eq!(lines.len(), 1, "{report}");
    assert!(lines[0].starts_with(&copy.to_string()), "{report}");
    assert!(lines[0].ends_with(",Cairo,"), "{report}");
}

#[tokio::test(start_paused = true)]
async fn outcomes_cover_the_attempts_by_default() {
    let server = TestServer::new().await;
    let (first, retry) = retried(&server).await;
    finish_with(&server, retry, [vec![Read], vec![Delivered], vec![DROPPED]]).await;

    for (outcome, with_attempts, rows) in [
        ("not_read", Some(false), 0),
        ("not_read", None, 1),
        ("read", None, 2),
        ("failed", None, 1),
        ("failed", Some(true), 1),
    ] {
        let mut audience = rows_of(first, outcome);
        audience["batches"][0]["with_attempts"] = json!(with_attempts);

        let shown = preview(&server, batch("Remember"), audience).await;

        assert_eq!(shown.data()["counts"]["taken"], rows, "{outcome}");
        let is_partial = with_attempts == Some(false);
        assert_eq!(shown.has_cause("source_retried"), is_partial);
    }
}

#[tokio::test(start_paused = true)]
async fn exclusion_covers_a_reply_to_either_attempt() {
    let server = TestServer::new().await;
    let (first, retry) = retried(&server).await;
    let replied = MessageEvent::Result(MessageResult::Replied);
    finish_with(
        &server,
        retry,
        [vec![Read], vec![Read, replied], vec![Read]],
    )
    .await;
    report_events(&server, first, [vec![], vec![Delivered, replied]]).await;
    let mut new = batch("{{name}}");
    new["exclude"] = rows_of(first, "replied");

    let id = filled(&server, new, GUESTS).await;

    assert_eq!(messages(&server, id).await.1.concat(), "ADEFG");
}

#[tokio::test(start_paused = true)]
async fn advice_counts_only_rows_that_a_retry_would_take() {
    let server = TestServer::new().await;
    let (first, retry) = retried(&server).await;
    let options = async || show(&server, first).await["retry_options"].take();
    assert_eq!(options().await, json!([]), "the draft blocks other retries");
    send(&server, retry).await;

    server.delete("/people/+966501234566").await;
    let opt_out = json!({ "phone_number": "+966501234565" });
    server.post("/suppressions", opt_out).await;

    let left = json!([{ "reason": "cancelled", "rows": 1, "estimated": false }]);
    assert_eq!(options().await, left);
    server.delete("/people/+966501234564").await;
    assert_eq!(options().await, json!([]));
}

#[tokio::test]
async fn advice_for_a_large_batch_comes_from_its_totals() {
    let server = TestServer::new().await;
    let rows: String = (0..10_001).map(|n| format!("+96650{n:07}\n")).collect();
    let first = cancelled(&server, &format!("phone\n{rows}")).await;
    let before = show(&server, first).await["retry_options"].take();

    let retry = cancel_and_retry(&server, first).await;
    command(&server, retry, "start").await;

    let all = json!([{ "reason": "cancelled", "rows": 10_001, "estimated": true }]);
    assert_eq!(before, all);
    assert_eq!(show(&server, first).await["retry_options"], json!([]));
}
