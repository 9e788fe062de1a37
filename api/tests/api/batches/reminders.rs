//! Tests of reminders: who is skipped as a repetition, and how a campaign lists them.

use std::time::Duration;

use serde_json::{Value, json};
use zajil_actors::batch::attempts::{RELATIVES, earlier};
use zajil_model::id::BatchId;
use zajil_model::message::lifecycle::MessageEvent::{Expired, Read};
use zajil_storage::RowStore;

use crate::batches::audience_checks::{fates, post, shown, to_club, with_club};
use crate::batches::audiences::{
    batch, cancel_and_retry, create, preview, report_events, rows_of, take,
};
use crate::support::TestServer;

const BOTH_SENT: [&str; 2] = ["01 sent", "02 sent"];
const BOTH_SKIPPED: [&str; 2] = ["01 already_sent", "02 already_sent"];

/// Returns a campaign that two people have read.
async fn read_by_two() -> (TestServer, BatchId) {
    let server = with_club(2).await;
    let first = to_club(&server, json!({})).await;
    report_events(&server, first, [vec![Read], vec![Read]]).await;
    assert_eq!(send(&server, first).await, BOTH_SENT);
    (server, first)
}

async fn draft(server: &TestServer, text: &str, audience: Value) -> BatchId {
    let id = create(server, batch(text)).await;
    assert_eq!(take(server, id, audience).await.status, 200);
    id
}

async fn reminder(server: &TestServer, of: BatchId) -> BatchId {
    draft(server, "Last day", rows_of(of, "read")).await
}

async fn start(server: &TestServer, id: BatchId) {
    for step in ["seal", "start"] {
        assert_eq!(post(server, id, step, json!({})).await.status, 200);
    }
}

async fn send(server: &TestServer, id: BatchId) -> Vec<String> {
    start(server, id).await;
    fates(server, id).await
}

async fn campaign(server: &TestServer, id: BatchId) -> Value {
    server.get(&format!("/overview/batches/{id}")).await.data()
}

#[tokio::test(start_paused = true)]
async fn second_reminder_skips_whom_the_first_has_reached() {
    for outcome in ["read", "delivered", "all"] {
        let (server, first) = read_by_two().await;
        let before = shown(&server, first).await;
        let later = draft(&server, "Last day", rows_of(first, outcome)).await;
        let earlier = reminder(&server, first).await;
        report_events(&server, earlier, [vec![Expired]]).await;

        let (earlier, repeated) = (send(&server, earlier).await, send(&server, later).await);

        let mut pairs = Vec::from_iter(
            earlier
                .iter()
                .zip(&repeated)
                .map(|(one, other)| [&one[3..], &other[3..]]),
        );
        pairs.sort_unstable();
        assert_eq!(pairs, [["expired", "sent"], ["sent", "already_sent"]]);

        let after = shown(&server, first).await;
        for field in ["by_status", "attempts", "retry_options"] {
            assert_eq!(after[field], before[field], "{field}");
        }
        assert_eq!(shown(&server, later).await["first_batch"], Value::Null);
    }
}

#[tokio::test(start_paused = true)]
async fn simultaneous_reminders_reach_each_person_once() {
    let (server, first) = read_by_two().await;
    server.post("/instances/my-instance/pause", json!({})).await;
    let (mut ids, mut all) = (Vec::new(), Vec::new());
    for _ in 0..3 {
        let id = reminder(&server, first).await;
        start(&server, id).await;
        ids.push(id);
    }

    server
        .post("/instances/my-instance/resume", json!({}))
        .await;

    for id in ids {
        all.extend(fates(&server, id).await);
    }
    all.retain(|fate| !fate.ends_with("already_sent"));
    all.sort();
    assert_eq!(all, BOTH_SENT);
}

#[tokio::test(start_paused = true)]
async fn preview_warns_unless_the_repetition_is_sent() {
    let (server, first) = read_by_two().await;
    send(&server, reminder(&server, first).await).await;
    let mut again = rows_of(first, "read");
    again["batches"][0]["again"] = true.into();

    for (text, audience, expected) in [
        ("Last day", rows_of(first, "read"), BOTH_SKIPPED),
        ("Last hour", rows_of(first, "read"), BOTH_SENT),
        ("Last day", again, BOTH_SENT),
    ] {
        let previewed = preview(&server, batch(text), audience.clone()).await;
        let id = draft(&server, text, audience).await;

        assert_eq!(
            previewed.has_cause("reminder_repeated"),
            expected == BOTH_SKIPPED
        );
        assert_eq!(send(&server, id).await, expected);
    }
}

#[tokio::test(start_paused = true)]
async fn attempts_of_reminders_obey_the_rule_in_both_directions() {
    for (is_retry, position) in [(true, 0), (true, 1), (false, 0), (false, 1)] {
        let (server, first) = read_by_two().await;
        let cancelled = reminder(&server, first).await;
        let attempt = if is_retry {
            cancel_and_retry(&server, cancelled).await
        } else {
            post(&server, cancelled, "cancel", json!({})).await;
            draft(&server, "Last day", rows_of(cancelled, "cancelled")).await
        };
        let mut order = [attempt, reminder(&server, first).await];
        order.rotate_left(position);

        assert_eq!(send(&server, order[0]).await, BOTH_SENT);
        assert_eq!(send(&server, order[1]).await, BOTH_SKIPPED);
    }
}

#[tokio::test(start_paused = true)]
async fn reminder_and_its_retry_are_sent_after_24_hours() {
    let (server, first) = read_by_two().await;
    let (too_early, cancelled) = (
        reminder(&server, first).await,
        reminder(&server, first).await,
    );
    assert_eq!(
        send(&server, reminder(&server, first).await).await,
        BOTH_SENT
    );
    let retry = cancel_and_retry(&server, cancelled).await;

    tokio::time::advance(Duration::from_mins(24 * 60 - 10)).await;
    assert_eq!(send(&server, too_early).await, BOTH_SKIPPED);
    tokio::time::advance(Duration::from_mins(10)).await;
    assert_eq!(send(&server, retry).await, BOTH_SENT);

    // The reminder of yesterday and the cancelled one are no longer read.
    let latest = reminder(&server, first).await;
    let stored = RELATIVES.row(first, ()).get(&*server.store).await;
    assert_eq!(
        stored.unwrap().unwrap().recent_reminders,
        [too_early, retry, latest].into()
    );
}

#[tokio::test(start_paused = true)]
async fn campaign_lists_reminders_and_follow_ups_also_of_0_8() {
    let server = with_club(2).await;
    let first = to_club(&server, json!({})).await;
    report_events(&server, first, [vec![Read]]).await;
    let retry = cancel_and_retry(&server, first).await;
    post(&server, retry, "cancel", json!({})).await;
    let rest = draft(&server, "Sorry", rows_of(first, "cancelled")).await;
    let row = || RELATIVES.row(first, ());
    let without_reminders = row().get(&*server.store).await.unwrap().unwrap();
    let reminder = reminder(&server, first).await;
    cancel_and_retry(&server, reminder).await;
    let listed = async || {
        let mut found = campaign(&server, first).await;
        let all = found["follow_ups"].as_array().unwrap().iter();
        let ids = Vec::from_iter(all.map(|one| one["id"].clone()));
        json!([ids, found["batch"]["reminders"].take()])
    };
    let expected = json!([[rest.get(), reminder.get()], [reminder.get()]]);
    assert_eq!(listed().await, expected);

    server
        .store
        .write(vec![row().put(&without_reminders)])
        .await
        .unwrap();
    earlier::list_reminders(&*server.store, server.account, server.engine.clock().now())
        .await
        .unwrap();

    assert_eq!(listed().await, expected);
}

#[tokio::test(start_paused = true)]
async fn campaign_names_its_edit_until_deletion_or_start() {
    let server = with_club(1).await;
    let id = to_club(&server, json!({})).await;
    let reopen = async || {
        let made = server.dashboard("POST", "/drafts", json!({ "reopens": id.get() }));
        made.await.data()["id"].take()
    };
    let edited_in = async || campaign(&server, id).await["edited_in"].take();

    let edit = reopen().await;
    assert_eq!(edited_in().await, edit);
    server
        .dashboard("DELETE", &format!("/drafts/{edit}"), Value::Null)
        .await;
    assert_eq!(edited_in().await, Value::Null);

    assert_eq!(reopen().await, edited_in().await);
    send(&server, id).await;
    assert_eq!(edited_in().await, Value::Null);
}

#[tokio::test(start_paused = true)]
async fn preview_warns_if_a_shown_column_loses_its_filter() {
    let server = with_club(1).await;
    let first = to_club(&server, json!({ "only": ["name=P1"] })).await;
    report_events(&server, first, [vec![Read]]).await;

    for (text, only, warns) in [
        ("Hi {{name}}", json!([]), true),
        ("Hi {{name}}", json!(["name=P1"]), false),
        ("Hi", json!([]), false),
    ] {
        let mut new = batch(text);
        new["only"] = only;

        let previewed = preview(&server, new, rows_of(first, "read")).await;

        assert_eq!(previewed.status, 200, "{}", previewed.text);
        assert_eq!(previewed.has_cause("filter_not_inherited"), warns, "{text}");
    }
}
