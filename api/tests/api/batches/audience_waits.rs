//! Tests of changes after the start: who is skipped at their turn, and when a batch waits or pauses.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;
use zajil_model::id::BatchId;
use zajil_model::message::lifecycle::MessageEvent::{Delivered, Read};

use crate::batches::audience_checks::{
    BUYERS, CLUB, SOON, change_group, fates, fates_after_brake, number, post, shown, to_club,
    with_club,
};
use crate::batches::audiences::{batch, create, filled, report_events, rows_of, take};
use crate::contacts::import;
use crate::support::TestServer;

const ALL_PENDING: [&str; 3] = ["01 pending", "02 pending", "03 pending"];

/// Returns sending hours that begin [`SOON`].
pub(crate) fn opens_soon() -> Value {
    json!({ "time_zone": "UTC", "windows": [{ "days": ["fri"], "from": "08:05", "to": "20:00" }] })
}

/// Returns a batch to three people that has passed its check, and waits for its sending hours. The
/// newest contact comes first.
async fn checked_batch() -> (TestServer, BatchId) {
    let server = with_club(3).await;
    set_cities(&server, ["Abha"; 3]).await;
    let fields = json!({ "sending_hours": opens_soon(), "content": "Hi {{City}}" });
    let id = to_club(&server, fields).await;
    post(&server, id, "start", json!({})).await;
    (server, id)
}

async fn set_cities(server: &TestServer, cities: [&str; 3]) {
    let rows = (1..)
        .zip(cities)
        .map(|(person, city)| format!("{},{city}\n", number(person)));
    let imported = import(
        server,
        "",
        &format!("phone,City\n{}", String::from_iter(rows)),
    )
    .await;
    assert_eq!(imported.status, 201, "{}", imported.text);
}

async fn leave_club(server: &TestServer, people: &[u8]) {
    for person in people {
        change_group(server, CLUB, "remove", *person).await;
    }
}

async fn wait_cause(server: &TestServer, id: BatchId) -> Value {
    shown(server, id).await["waiting"][0]["cause"].take()
}

#[tokio::test(start_paused = true)]
async fn rows_are_judged_when_the_sending_hours_begin() {
    let (server, id) = checked_batch().await;
    sleep(Duration::from_secs(290)).await;

    change_group(&server, BUYERS, "add", 3).await;
    change_group(&server, CLUB, "remove", 2).await;

    assert_eq!(
        fates(&server, id).await,
        ["01 sent", "02 left_group", "03 excluded"]
    );
}

#[tokio::test(start_paused = true)]
async fn rows_are_judged_when_their_number_sends_again() {
    for (stop, go_on, seconds) in [("pause", "resume", 1), ("disconnect", "connect", 20)] {
        let server = with_club(2).await;
        let id = to_club(&server, json!({})).await;
        let number = server
            .engine
            .directory()
            .instance_ids(server.account)
            .await
            .unwrap()[0];
        let [stop, go_on] = [stop, go_on].map(|step| format!("/instances/{number}/{step}"));
        server.dashboard("POST", &stop, json!({})).await;
        post(&server, id, "start", json!({})).await;
        sleep(Duration::from_secs(seconds)).await;

        change_group(&server, BUYERS, "add", 2).await;
        server.dashboard("POST", &go_on, json!({})).await;

        assert_eq!(
            fates(&server, id).await,
            ["01 sent", "02 excluded"],
            "{stop}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn emptied_group_pauses_its_batch_once() {
    for (mode, returns, first) in [
        ("checked", true, "01 sent"),
        ("checked", false, "01 left_group"),
        ("growing", true, "01 sent"),
    ] {
        let server = with_club(2).await;
        let id = to_club(&server, json!({ "start_at": SOON, "audience_mode": mode })).await;
        for person in [1, 2] {
            change_group(&server, CLUB, "remove", person).await;
        }
        assert_eq!(
            fates_after_brake(&server, id).await,
            ["01 pending", "02 pending"]
        );
        assert_eq!(shown(&server, id).await["pause"]["rule"], "audience_gone");

        if returns {
            change_group(&server, CLUB, "add", 1).await;
        }
        post(&server, id, "resume", json!({})).await;

        assert_eq!(fates(&server, id).await, [first, "02 left_group"]);
        assert_eq!(shown(&server, id).await["state"], "finished");
    }
}

#[tokio::test(start_paused = true)]
async fn list_obeys_an_excluded_group_at_its_turn() {
    let (server, mut new) = (with_club(2).await, batch("Hi"));
    (new["exclude"], new["sending_hours"]) = (json!({ "group_id": BUYERS }), opens_soon());
    let id = filled(
        &server,
        new,
        &format!("phone\n{}\n{}", number(1), number(2)),
    )
    .await;
    post(&server, id, "start", json!({})).await;

    change_group(&server, BUYERS, "add", 2).await;

    assert_eq!(fates(&server, id).await, ["01 sent", "02 excluded"]);
}

#[tokio::test(start_paused = true)]
async fn somebody_who_reads_after_the_start_is_skipped() {
    for (is_exclusion, reason) in [(true, "02 excluded"), (false, "02 outcome_changed")] {
        let server = TestServer::new().await;
        let list = format!("phone\n{}\n{}", number(1), number(2));
        let earlier = filled(&server, batch("Hi"), &list).await;
        report_events(&server, earlier, [vec![Delivered], vec![Delivered]]).await;
        let mut new = batch("Reminder");
        new["sending_hours"] = opens_soon();
        let id = if is_exclusion {
            new["exclude"] = rows_of(earlier, "read");
            filled(&server, new, &list).await
        } else {
            let id = create(&server, new).await;
            take(&server, id, rows_of(earlier, "not_read")).await;
            id
        };
        post(&server, id, "start", json!({})).await;

        report_events(&server, earlier, [vec![], vec![Read]]).await;

        assert_eq!(fates(&server, id).await, ["01 sent", reason]);
    }
}

#[tokio::test(start_paused = true)]
async fn last_row_of_a_former_member_is_skipped_at_once() {
    let (server, id) = checked_batch().await;

    leave_club(&server, &[1]).await;

    assert_eq!(
        fates(&server, id).await,
        ["01 left_group", "02 sent", "03 sent"]
    );
}

#[tokio::test(start_paused = true)]
async fn erased_people_do_not_make_a_batch_wait() {
    let server = with_club(5).await;
    let id = to_club(&server, json!({ "sending_hours": opens_soon() })).await;
    post(&server, id, "start", json!({})).await;

    for person in [1, 2, 3] {
        server.delete(&format!("/people/{}", number(person))).await;
    }

    assert_eq!(fates(&server, id).await, ["04 sent", "05 sent"]);
    assert_eq!(shown(&server, id).await["state"], "finished");
}

#[tokio::test(start_paused = true)]
async fn batch_waits_for_a_repair_and_continues_by_itself() {
    for cause in ["recipients_missing", "values_invalid"] {
        let (server, id) = checked_batch().await;
        if cause == "values_invalid" {
            set_cities(&server, [""; 3]).await;
        } else {
            leave_club(&server, &[1, 2, 3]).await;
        }
        assert_eq!(fates(&server, id).await, ALL_PENDING);
        assert_eq!(wait_cause(&server, id).await, cause);

        set_cities(&server, ["Taif"; 3]).await;
        for person in 1..=3 {
            change_group(&server, CLUB, "add", person).await;
        }
        sleep(Duration::from_secs(10)).await;

        assert_eq!(shown(&server, id).await["state"], "finished");
        assert_eq!(fates(&server, id).await, ["01 sent", "02 sent", "03 sent"]);
    }
}

#[tokio::test(start_paused = true)]
async fn scheduled_start_waits_for_a_refill() {
    let server = with_club(3).await;
    let id = to_club(&server, json!({ "start_at": SOON })).await;
    leave_club(&server, &[1, 2, 3]).await;
    assert_eq!(fates(&server, id).await, ALL_PENDING);
    assert_eq!(wait_cause(&server, id).await, "recipients_missing");

    for person in 1..=3 {
        change_group(&server, CLUB, "add", person).await;
    }

    assert_eq!(fates(&server, id).await, ["01 sent", "02 sent", "03 sent"]);
}

#[tokio::test(start_paused = true)]
async fn former_members_are_skipped_after_a_quarter_of_an_hour() {
    let (server, id) = checked_batch().await;
    leave_club(&server, &[2, 3]).await;

    sleep(Duration::from_mins(5 + 14)).await;
    assert_eq!(shown(&server, id).await["by_status"]["pending"], 3);
    sleep(Duration::from_secs(75)).await;

    assert_eq!(shown(&server, id).await["state"], "finished");
    assert_eq!(
        fates(&server, id).await,
        ["01 sent", "02 left_group", "03 left_group"]
    );
}

#[tokio::test(start_paused = true)]
async fn wait_ends_in_a_pause_and_a_resume_skips() {
    for (rule, expected) in [
        (
            "audience_gone",
            "01 left_group, 02 left_group, 03 left_group",
        ),
        (
            "invalid_values",
            "01 sent, 02 invalid_values, 03 invalid_values",
        ),
    ] {
        let (server, id) = checked_batch().await;
        if rule == "invalid_values" {
            set_cities(&server, ["Abha", "", ""]).await;
        } else {
            leave_club(&server, &[1, 2, 3]).await;
        }

        assert_eq!(fates_after_brake(&server, id).await, ALL_PENDING);

        let paused = shown(&server, id).await;
        assert_eq!(
            [&paused["phase"], &paused["pause"]["rule"]],
            ["paused_itself", rule]
        );
        post(&server, id, "resume", json!({})).await;
        assert_eq!(fates(&server, id).await.join(", "), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn start_during_a_refill_waits_unless_its_limit_forbids() {
    for (max_people, expected) in [
        (3, "01 sent, 02 sent, 03 sent"),
        (2, "01 sent, 02 left_group, 03 left_group"),
    ] {
        let server = with_club(3).await;
        let id = to_club(&server, json!({})).await;
        leave_club(&server, &[2, 3]).await;

        post(&server, id, "start", json!({ "max_people": max_people })).await;
        sleep(Duration::from_secs(30)).await;
        for person in [2, 3] {
            change_group(&server, CLUB, "add", person).await;
        }

        assert_eq!(fates(&server, id).await.join(", "), expected);
    }
}
