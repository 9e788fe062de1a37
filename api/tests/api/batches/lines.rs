//! Every row of a list has one line in the downloads, and one reason.

use std::collections::BTreeMap;

use proptest::prelude::*;
use serde_json::{Value, json};
use zajil_model::id::BatchId;

use crate::batches::audience_checks::{
    BUYERS, CLUB, change_group, contact_path, fates, number, post, shown, to_club, with_club,
};
use crate::batches::audiences::{batch, cancel_and_retry, create, filled, join_group, messages};
use crate::batches::replacements::replace;
use crate::batches::upload;
use crate::support::{TestServer, run_case};

const HEADER: &str = "phone,opt_in,City\n";

/// Stands for a phone number that is not valid.
const NOBODY: u8 = 9;

/// A person, their answer and their city.
type Row = (u8, &'static str, &'static str);

/// The person and the reason of each line. A message has no reason unless it was skipped.
type Lines = BTreeMap<usize, (String, String)>;

const EVERY_REASON: [Row; 9] = [
    (3, "yes", "Abha"),
    (3, "yes", "Abha"),
    (1, "yes", "Abha"),
    (2, "yes", "Abha"),
    (4, "", "Abha"),
    (5, "yes", "Baha"),
    (NOBODY, "yes", "Abha"),
    (6, "yes", "Abha"),
    (6, "no", "Abha"),
];

fn csv(rows: &[Row]) -> String {
    let line = |&(person, answer, city): &Row| match person {
        NOBODY => format!("12,{answer},{city}\n"),
        _ => format!("{},{answer},{city}\n", number(person)),
    };
    HEADER.to_owned() + &String::from_iter(rows.iter().map(line))
}

async fn opt_out(server: &TestServer, person: u8) {
    let entry = json!({ "phone_number": number(person) });
    assert_eq!(server.post("/suppressions", entry).await.status, 201);
}

/// Returns a batch to Abha that excludes person 1. Person 2 has opted out.
async fn to_abha() -> (TestServer, Value) {
    let (server, mut new) = (with_club(1).await, batch("Hi"));
    change_group(&server, BUYERS, "add", 1).await;
    opt_out(&server, 2).await;
    (new["exclude"], new["only"]) = (json!({ "group_id": BUYERS }), json!(["City=Abha"]));
    (server, new)
}

/// Fails if a line is there twice.
async fn lines(server: &TestServer, id: BatchId) -> Lines {
    let download = async |name| server.get(&format!("/batches/{id}/{name}")).await.text;
    let mut lines = Lines::new();
    let mut add = |line: &str, person: &str, reason: &str| {
        let earlier = lines.insert(line.parse().unwrap(), (person.into(), reason.into()));
        assert_eq!(earlier, None, "line {line}");
    };
    for row in download("report.csv?left_out=true").await.lines().skip(1) {
        let cells = Vec::from_iter(row.split(','));
        add(cells[12], cells[1], cells[9]);
    }
    // This format has one line for all errors of a row. Those have commas, so count from the end.
    for row in download("refused.csv?format=excel").await.lines().skip(1) {
        let line = row.rsplit(',').nth(2).unwrap();
        add(line.trim_matches('"'), "", "refused");
    }
    lines
}

fn reasons(lines: &Lines) -> String {
    let reason = |(line, (_, reason)): (&usize, &(String, String))| format!("{line}:{reason}");
    Vec::from_iter(lines.iter().map(reason)).join(" ")
}

async fn listed(server: &TestServer, id: BatchId, query: &str) -> Value {
    let path = format!("/batches/{id}/left-out?{query}");
    server.dashboard("GET", &path, Value::Null).await.data()
}

async fn person_in(server: &TestServer, id: BatchId, person: u8) -> Value {
    let path = format!("/people/{}?batch_id={id}", number(person));
    server.get(&path).await.data()["batch"].take()
}

#[tokio::test(start_paused = true)]
async fn edit_keeps_lines_reasons_and_counts() {
    let (server, new) = to_abha().await;
    let old = filled(&server, new, &csv(&EVERY_REASON)).await;
    let (before, counted) = (lines(&server, old).await, shown(&server, old).await);

    let id = replace(&server, old, json!({ "content": "Hello" })).await;

    assert_eq!(
        reasons(&before),
        "2: 3:duplicate 4:excluded 5:opted_out 6:never_asked 7:not_in_filter 8:refused \
         9:no_consent 10:no_consent"
    );
    assert_eq!(lines(&server, id).await, before);
    let again = post(&server, id, "replace", json!({ "content": "Hey" })).await;
    assert!(again.has_cause("refused_rows_stay_out"), "{}", again.text);
    let after = again.data();
    let counts = "rows_received taken duplicate_rows excluded not_in_filter no_consent refused";
    for name in counts.split(' ') {
        assert_eq!(after[name].as_u64(), counted[name].as_u64(), "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn edit_keeps_the_lines_of_several_blocks() {
    let (server, new) = to_abha().await;
    let filtered = [(5, "yes", "Baha")].repeat(990);
    let last = [(7, "yes", "Abha")];
    let rows = [&EVERY_REASON[..], &filtered, &EVERY_REASON, &last].concat();
    let old = filled(&server, new, &csv(&rows)).await;
    let before = lines(&server, old).await;

    let id = replace(&server, old, json!({ "content": "Hello" })).await;

    assert_eq!(before.len(), rows.len());
    assert_eq!(lines(&server, id).await, before);
}

#[tokio::test(start_paused = true)]
async fn cancelled_message_keeps_its_line_through_an_edit() {
    let server = TestServer::new().await;
    let rows = [(1, "yes", "Abha"), (2, "yes", "Abha")];
    let old = filled(&server, batch("Hi"), &csv(&rows)).await;
    let second = messages(&server, old).await.0[0];
    let path = format!("/messages/{second}/cancel");
    assert_eq!(server.post(&path, json!({})).await.status, 200);
    let cancelled = server.get(&format!("/messages/{second}")).await.data();

    let id = replace(&server, old, json!({ "content": "Hello" })).await;

    let lines = lines(&server, id).await;
    assert_eq!(lines.len(), 2);
    let mut excluded = lines.values().filter(|(_, reason)| reason == "excluded");
    assert_eq!(cancelled["recipient_number"], excluded.next().unwrap().0);
}

#[tokio::test(start_paused = true)]
async fn only_a_refusal_has_the_status_suppressed() {
    let (server, new) = to_abha().await;
    let rows = [(3, "yes"), (4, ""), (5, "no")].map(|(person, answer)| (person, answer, "Abha"));
    let rows = [&rows[..], &[(6, "yes", "Baha"), (7, "no", "Baha")]].concat();
    let old = filled(&server, new, &csv(&rows)).await;
    let export = server.get(&format!("/people/{}/export", number(5))).await;
    let id = replace(&server, old, json!({ "content": "Hello" })).await;
    let statuses = async |query: &str| {
        let path = format!("/batches/{id}/report.csv?left_out=true{query}");
        let text = server.get(&path).await.text;
        let lines = text.lines().filter(|line| line.starts_with(','));
        Vec::from_iter(lines.map(|line| line.split(',').nth(3).unwrap().to_owned()))
    };

    assert_eq!(
        statuses("").await,
        ["never asked", "suppressed", "", "suppressed"]
    );
    assert_eq!(statuses("&status=suppressed").await, ["suppressed"; 2]);
    assert_eq!(export.text.matches("no_consent").count(), 1);
}

#[tokio::test(start_paused = true)]
async fn new_text_keeps_the_count_of_filtered_contacts() {
    let server = with_club(3).await;
    let old = to_club(&server, json!({ "only": ["name=P2"] })).await;

    let id = replace(&server, old, json!({ "content": "Hello" })).await;

    assert_eq!(shown(&server, id).await["not_in_filter"], 2);
    assert_eq!(listed(&server, id, "").await["data"], json!([]));
}

#[tokio::test(start_paused = true)]
async fn new_member_gets_a_line_of_its_own() {
    let server = with_club(2).await;
    let id = to_club(&server, json!({ "audience_mode": "growing" })).await;
    join_group(&server, &number(3), "P3", CLUB).await;

    post(&server, id, "start", json!({})).await;

    assert_eq!(fates(&server, id).await.len(), 3);
    assert_eq!(lines(&server, id).await[&3].0, number(3));
}

#[tokio::test(start_paused = true)]
async fn list_has_pages_and_the_rows_of_a_count() {
    let (server, new) = to_abha().await;
    let id = filled(&server, new, &csv(&EVERY_REASON)).await;

    let first = listed(&server, id, "reason=no_consent&per_page=2").await;
    let cursor = first["next_cursor"].as_str().unwrap();
    let second = listed(&server, id, &format!("reason=no_consent&cursor={cursor}")).await;

    let row =
        |person, line, why| json!({ "recipient": number(person), "line": line, "reason": why });
    assert_eq!(
        first["data"],
        json!([row(4, 6, "never_asked"), row(6, 9, "no_consent")])
    );
    assert_eq!(second["data"], json!([row(6, 10, "no_consent")]));
    assert_eq!(second["next_cursor"], Value::Null);
    let excluded = listed(&server, id, "reason=excluded").await;
    assert_eq!(excluded["names"], json!({ number(1): "P1" }));
}

#[tokio::test(start_paused = true)]
async fn filtered_row_is_exported_without_cells_until_its_erasure() {
    let (server, new) = to_abha().await;
    let old = filled(&server, new, &csv(&EVERY_REASON)).await;
    let id = replace(&server, old, json!({ "content": "Hello" })).await;
    let person = format!("/people/{}", number(5));
    let export = async || server.get(&format!("{person}/export")).await.text;
    let before = export().await;

    server.delete(&person).await;

    assert!(before.contains("not_in_filter"), "{before}");
    assert!(!before.contains("Baha"), "{before}");
    assert!(!export().await.contains("not_in_filter"));
    assert!(!lines(&server, id).await.contains_key(&7));
}

#[tokio::test(start_paused = true)]
async fn retry_lists_those_who_have_opted_out_since() {
    let server = TestServer::new().await;
    let rows = [(1, "yes", "Abha"), (2, "yes", "Abha")];
    let first = filled(&server, batch("Hi"), &csv(&rows)).await;
    post(&server, first, "cancel", json!({})).await;
    tokio::time::sleep(std::time::Duration::from_secs(5)).await;
    opt_out(&server, 2).await;

    let retry = cancel_and_retry(&server, first).await;

    assert_eq!(reasons(&lines(&server, retry).await), "2: 3:opted_out");
}

#[tokio::test(start_paused = true)]
async fn person_shows_the_condition_that_their_contact_fails_now() {
    let server = with_club(4).await;
    let set = async |person, city: &str, due: &str| {
        let columns = json!({ "columns": { "City": city, "Due": due } });
        let path = contact_path(&server, person).await;
        assert_eq!(server.call("PATCH", &path, columns).await.status, 200);
    };
    for (person, due) in [(1, "900"), (2, "0"), (3, "50"), (4, "50")] {
        set(person, "Abha", due).await;
    }
    change_group(&server, BUYERS, "add", 3).await;
    change_group(&server, CLUB, "remove", 4).await;
    let only = json!({ "only": ["City=Abha", "City=Baha", "Due>0"] });
    let id = to_club(&server, only).await;
    let verdict = async |person| {
        let found = person_in(&server, id, person).await;
        format!("{} {}", found["reason"], found["unmet_conditions"]).replace('"', "")
    };

    assert_eq!(verdict(1).await, "null []");
    assert_eq!(verdict(2).await, "not_in_filter [Due>0]");
    assert_eq!(verdict(3).await, "excluded []");
    assert_eq!(verdict(4).await, "left_group []");
    assert_eq!(verdict(5).await, "contact_deleted []");
    assert_eq!(person_in(&server, id, 2).await["left_out"], json!([]));
    let stored = person_in(&server, id, 3).await["left_out"].take();
    assert_eq!(stored[0]["reason"], "excluded");
    set(2, "Abha", "70").await;
    assert_eq!(verdict(2).await, "null []");
    assert_eq!(person_in(&server, id, 1).await["has_message"], true);
    assert_eq!(person_in(&server, id, 2).await["has_message"], false);
    set(2, "Doha", "70").await;
    assert_eq!(verdict(2).await, "not_in_filter [City=Abha,City=Baha]");
}

#[tokio::test(start_paused = true)]
async fn person_shows_the_line_of_their_refused_row() {
    let server = TestServer::new().await;
    let rows = [(1, "yes", "Abha"), (2, "perhaps", "Abha")];
    let id = filled(&server, batch("Hi"), &csv(&rows)).await;

    assert_eq!(person_in(&server, id, 1).await["refused"], json!([]));
    assert_eq!(person_in(&server, id, 2).await["refused"][0]["line"], 3);
}

/// The list is uploaded in two parts, so that a no can come after its person has a message.
async fn check(rows: &[Row], cut: usize, duplicates: &str, edits: &[Value]) {
    let (server, mut new) = to_abha().await;
    new["duplicates"] = json!(duplicates);
    let mut id = create(&server, new).await;
    let mut rows = rows.to_vec();
    // An edit that leaves nobody is refused.
    rows.push((7, "yes", "Abha"));
    for end in [cut.min(rows.len()), rows.len()] {
        let path = format!("/batches/{id}/recipients");
        let added = upload(&server, &path, "text/csv", &csv(&rows[..end])).await;
        assert_eq!(added.status, 200, "{}", added.text);
    }

    let mut before = lines(&server, id).await;
    assert!(before.keys().copied().eq(2..rows.len() + 2), "{before:?}");
    for ((person, ..), (shown, reason)) in rows.iter().zip(before.values()) {
        let is_named = *person != NOBODY && reason != "refused";
        assert_eq!(*shown, if is_named { number(*person) } else { "".into() });
    }
    for edit in edits {
        id = replace(&server, id, edit.clone()).await;

        let after = lines(&server, id).await;
        assert!(after.keys().eq(before.keys()), "{after:?}");
        for (old, new) in before.values().zip(after.values()) {
            assert_eq!(old.0, new.0);
            assert!(old.1.is_empty() || old.1 == new.1, "{old:?} {new:?}");
        }
        let is_taken = |(_, reason): &&(String, String)| reason.is_empty();
        let taken = after.values().filter(is_taken).count();
        assert_eq!(shown(&server, id).await["taken"], taken);
        before = after;
    }
}

fn row() -> impl Strategy<Value = Row> {
    (
        prop::sample::select(&[1, 2, 3, 4, 5, 6, NOBODY][..]),
        prop::sample::select(&["yes", "yes", "yes", "no", "", "perhaps"][..]),
        prop::sample::select(&["Abha", "Abha", "Baha"][..]),
    )
}

fn edit() -> impl Strategy<Value = Value> {
    prop::sample::select(vec![
        json!({ "content": "Hello {{City}}" }),
        json!({ "only": [] }),
        json!({ "exclude": null }),
        json!({ "exclude": { "group_id": CLUB } }),
    ])
}

fn cases() -> u32 {
    let is_long = std::env::var_os("ZAJIL_TEST_LONG").is_some_and(|value| value != "0");
    if is_long { 500 } else { 10 }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(cases()))]

    #[test]
    fn each_line_is_in_one_download_before_and_after_edits(
        rows in prop::collection::vec(row(), 1..25),
        cut in 1..25_usize,
        duplicates in prop::sample::select(&["skip", "keep"][..]),
        edits in prop::collection::vec(edit(), 1..3),
    ) {
        run_case(check(&rows, cut, duplicates, &edits));
    }
}
