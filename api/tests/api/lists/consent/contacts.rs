//! A contact is judged as if the answers of all its imports stood in one row.

use std::time::Duration;

use serde_json::{Value, json};
use zajil_actors::opt_outs::{CONTACT_IMPORT, Suppression};
use zajil_model::opt_outs::suppression::OptOutScope;

use super::stored::reached;
use crate::batches::audience_checks::{
    CLUB, SOON, contact_path, fates, number, to_club, with_club,
};
use crate::batches::audiences::{batch, create, filled, messages, rows_of, take};
use crate::lists::send;
use crate::opt_outs;
use crate::support::{TestResponse, TestServer};

/// What reaches a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Gets {
    Everything,
    /// No marketing as a contact, but still by the phone number.
    ServiceWithoutOptOut,
    /// No marketing by any route, although the person has no opt-out.
    ServiceByMark,
    Service,
    /// No campaign at all, but login codes still arrive.
    SingleServiceMessages,
}

use Gets::*;

/// Imports a list into the club, a second after the import before it.
pub(super) async fn import(server: &TestServer, query: &str, list: &str) -> TestResponse {
    tokio::time::sleep(Duration::from_secs(1)).await;
    let path = format!("/contacts/import?group_id={CLUB}&{query}");
    let imported = send(server, &path, "text/csv", list.to_owned()).await;
    assert_eq!(imported.data()["refused"], 0, "{}", imported.text);
    imported
}

/// Imports one row, such as `Opt-in=yes & City=Abha`. Parameters of the import can follow `??`.
pub(super) async fn say(server: &TestServer, person: u8, row: &str) -> TestResponse {
    let (cells, query) = row.split_once(" ?? ").unwrap_or((row, ""));
    let cells = cells.split(" & ").map(|cell| cell.split_once('=').unwrap());
    let (names, texts): (Vec<_>, Vec<_>) = cells.unzip();
    let (names, texts) = (names.join(","), texts.join(","));
    let list = format!("phone,{names}\n{},{texts}\n", number(person));
    import(server, query, &list).await
}

pub(super) async fn club_reached(server: &TestServer, purpose: &str) -> Vec<u8> {
    let fields = json!({ "purpose": purpose, "content": "Hi" });
    reached(server, to_club(server, fields).await).await
}

pub(super) async fn gets(server: &TestServer, person: u8) -> Gets {
    let marketing = club_reached(server, "marketing").await.contains(&person);
    let service = club_reached(server, "service").await.contains(&person);
    let single = async |purpose| {
        opt_outs::send(server, &number(person), purpose)
            .await
            .status
    };
    assert_eq!(single("service").await, 201);
    let listed = server.get("/suppressions").await.text;
    match (marketing, service, single("marketing").await == 403) {
        (true, true, false) => Everything,
        (false, true, false) => ServiceWithoutOptOut,
        (false, true, true) if !listed.contains(&number(person)) => ServiceByMark,
        (false, true, true) => Service,
        (false, false, true) => SingleServiceMessages,
        other => panic!("marketing, service and opt-out: {other:?}"),
    }
}

/// The imports of each case are separated by semicolons.
pub(super) async fn check(cases: &[(&str, Gets)]) {
    for (imports, expected) in cases {
        let server = with_club(0).await;
        say(&server, 9, "name=Somebody").await;
        for row in imports.split("; ") {
            say(&server, 1, row).await;
        }

        assert_eq!(gets(&server, 1).await, *expected, "{imports}");
    }
}

async fn remove_opt_out(server: &TestServer, person: u8) {
    let path = format!("/suppressions/{}", number(person));
    assert_eq!(server.delete(&path).await.status, 200);
}

#[tokio::test(start_paused = true)]
async fn yes_to_whatsapp_overrides_sms_and_nothing_else() {
    check(&[
        ("WhatsApp opt-in=yes; Accepts SMS Marketing=no", Everything),
        ("Accepts SMS Marketing=no; WhatsApp opt-in=yes", Everything),
        ("WhatsApp opt-in=2026-03-01; SMS opt-in=no", Everything),
        ("Accepts SMS Marketing=no", ServiceWithoutOptOut),
        ("Accepts SMS Marketing=no; Opt-in=yes", ServiceWithoutOptOut),
        ("Accepts SMS Marketing=no; SMS opt-in=yes", Everything),
        ("Accepts Marketing=no; WhatsApp opt-in=yes", Service),
        ("WhatsApp opt-in=yes; Accepts Marketing=no", Service),
        (
            "WhatsApp opt-in=yes & Accepts SMS Marketing=no ?? only=WhatsApp+opt-in%3Dyes",
            Everything,
        ),
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn only_a_clear_yes_to_the_same_question_lifts_a_no() {
    let no = |later: &str| format!("WhatsApp opt-in=no; {later}");
    for later in [
        "Accepts SMS Marketing=yes",
        "Accepts Email Marketing=yes",
        "Accepts Marketing=yes",
        "Status=subscribed",
        "Subscribed=TRUE",
        "City=Abha",
        "WhatsApp opt-in=",
        "WhatsApp opt-in=maybe",
        "WhatsApp opt-in=2019-05-01",
        "WhatsApp opt-out=no",
        "WhatsApp opt-in=yes ?? only=WhatsApp+opt-in%3D*",
    ] {
        check(&[(&no(later), SingleServiceMessages)]).await;
    }
    check(&[
        (&no("WhatsApp consent=TRUE"), Everything),
        (&no("Accepts Marketing=no; WhatsApp opt-in=yes"), Service),
        ("Accepts Marketing=no; Accepts Marketing=yes", Everything),
        (
            "Do not contact=x; Accepts Marketing=yes",
            SingleServiceMessages,
        ),
        ("Status=unsubscribed; Status=Active", SingleServiceMessages),
        (
            "Status=unsubscribed; Status=; Status=subscribed",
            Everything,
        ),
        (
            "WhatsApp status=unsubscribed; WhatsApp opt-in=yes",
            Everything,
        ),
        (
            "Accepts SMS Marketing=no ?? import_id=a; Accepts SMS Marketing=yes ?? import_id=a",
            ServiceWithoutOptOut,
        ),
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn guess_is_no_opt_out_and_ends_with_another_value() {
    check(&[
        ("Status=Blocked", ServiceByMark),
        ("Status=Blocked; Status=Active", Everything),
        ("Tags=STOP; Tags=vip", Everything),
        (
            "Marketing contact status=Non-marketing contact",
            ServiceWithoutOptOut,
        ),
        ("Status=Blocked; Status=", ServiceByMark),
        ("Status=Blocked; Status=; Status=Active", Everything),
        ("Status=Blocked ?? skip_columns=Status", ServiceByMark),
        (
            "Status=Blocked ?? skip_columns=Status; Status=Active ?? skip_columns=Status",
            Everything,
        ),
        (
            "Status=Active; Status=Blocked ?? only=Status%3DActive",
            ServiceByMark,
        ),
        ("label=Blocked; label=Regular", Everything),
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn unclear_answer_stops_only_the_marketing_of_a_new_contact() {
    check(&[
        ("Opt-in=", ServiceWithoutOptOut),
        ("Opt-in=maybe; City=Abha", ServiceWithoutOptOut),
        ("Opt-in=; Opt-in=yes", Everything),
        ("Opt-in=; Opt-in=2027-01-05", Everything),
        ("Opt-in=yes; Opt-in=", Everything),
        ("City=Abha; Opt-in=", Everything),
        ("Opt-in=x ?? consent=Opt-in%3Dx", Everything),
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn shop_export_after_a_form_changes_no_answer_about_whatsapp() {
    let server = with_club(0).await;
    let list = |header: &str, cells: [&str; 4]| {
        let rows = (1..)
            .zip(cells)
            .map(|(n, cell)| format!("'{},{cell}\n", number(n)));
        format!("Phone,{header}\n{}", String::from_iter(rows))
    };
    import(
        &server,
        "",
        &list("WhatsApp opt-in", ["yes", "yes", "no", "yes"]),
    )
    .await;

    let header = "Accepts Email Marketing,Accepts SMS Marketing";
    let shop = list(header, ["yes,no", "yes,no", "yes,yes", "yes,yes"]);
    let shop = import(&server, "", &shop).await;

    assert_eq!(club_reached(&server, "marketing").await, [1, 2, 4]);
    let counts = shop.data()["contacts"].take();
    let names = [
        "declined",
        "declined_other_channel",
        "agreed_again",
        "still_declined",
    ];
    assert_eq!(names.map(|name| counts[name].clone()), [0, 0, 0, 1]);
}

#[tokio::test(start_paused = true)]
async fn row_with_a_no_or_an_unclear_answer_updates_its_columns() {
    let server = with_club(0).await;
    say(&server, 1, "Accepts Marketing=no & Due=900").await;
    say(&server, 2, "Accepts Marketing=yes & Due=900").await;

    say(&server, 1, "Accepts Marketing=no & Due=50").await;
    say(&server, 2, "Accepts Marketing= & Due=0").await;
    say(&server, 3, "Accepts Marketing= & Due=400").await;

    let reminder = json!({ "purpose": "service", "content": "{{Due}}", "only": ["Due>0"] });
    let mut texts = messages(&server, to_club(&server, reminder).await).await.1;
    texts.sort();
    assert_eq!(texts, ["400", "50"]);
}

#[tokio::test(start_paused = true)]
async fn ending_the_opt_out_clears_the_stored_no() {
    let server = with_club(0).await;
    let row = "WhatsApp opt-in=no & SMS opt-in=no & Status=unsubscribed";
    say(&server, 1, row).await;

    remove_opt_out(&server, 1).await;

    assert_eq!(gets(&server, 1).await, Everything);
}

#[tokio::test(start_paused = true)]
async fn no_outlives_its_contact() {
    let server = with_club(0).await;
    say(&server, 9, "name=Somebody").await;
    say(&server, 1, "WhatsApp opt-in=no").await;
    server.delete(&contact_path(&server, 1).await).await;

    say(&server, 1, "Accepts Marketing=yes").await;

    assert_eq!(gets(&server, 1).await, SingleServiceMessages);
    let listed = server.get("/suppressions").await.data();
    assert_eq!(listed["data"][0]["reason"], "whatsapp=no");
}

#[tokio::test(start_paused = true)]
async fn cell_that_is_emptied_by_hand_keeps_its_mark() {
    let server = with_club(0).await;
    say(&server, 9, "name=Somebody").await;
    say(&server, 1, "Status=Blocked").await;
    let path = contact_path(&server, 1).await;
    let set = |text: Value| server.call("PATCH", &path, json!({ "columns": { "status": text } }));

    let emptied = set(Value::Null).await.data();

    let mark = json!([{ "question": "column:status", "answer": "no" }]);
    assert_eq!(emptied["consent"], mark);
    assert_eq!(gets(&server, 1).await, ServiceByMark);
    set(json!("Active")).await;
    assert_eq!(gets(&server, 1).await, Everything);
}

#[tokio::test(start_paused = true)]
async fn opt_out_of_an_earlier_version_needs_a_yes_to_whatsapp_or_marketing() {
    for (later, expected) in [
        ("Accepts SMS Marketing=yes", Service),
        ("Status=subscribed", Service),
        ("WhatsApp opt-in=2026-01-01", Service),
        ("WhatsApp opt-in=yes", Everything),
        ("City=Abha; Accepts Marketing=yes", Everything),
    ] {
        let server = with_club(2).await;
        let entry = Suppression {
            recipient: number(1).parse().unwrap(),
            scope: OptOutScope::Marketing,
            reason: Some("2027-01-02T08:11:59.989558Z".to_owned()),
            source: CONTACT_IMPORT.to_owned(),
            created_at: server.engine.clock().now(),
        };
        let opt_outs = server.engine.opt_outs();
        opt_outs.suppress(server.account, entry).await.unwrap();

        for row in later.split("; ") {
            say(&server, 1, row).await;
        }

        assert_eq!(gets(&server, 1).await, expected, "{later}");
    }
}

#[tokio::test(start_paused = true)]
async fn opt_outs_of_imports_can_be_listed_alone() {
    let server = with_club(0).await;
    for person in [1, 3, 4] {
        say(&server, person, "Opt-in=no").await;
    }
    opt_outs::write(&server, &number(2), "STOP", 0).await;
    let page = async |query: &str| {
        let path = format!("/suppressions?source=contact_import&per_page=2{query}");
        let page = server.get(&path).await.data();
        let entries = page["data"].as_array().unwrap().iter();
        let people = Vec::from_iter(entries.map(|entry| entry["phone_number"].clone()));
        (people, page["next_cursor"].as_str().map(str::to_owned))
    };

    let (first, cursor) = page("").await;
    let (second, end) = page(&format!("&cursor={}", cursor.unwrap())).await;

    assert_eq!([first, second].concat(), [4, 3, 1].map(number));
    assert_eq!(end, None);
}

#[tokio::test(start_paused = true)]
async fn later_no_reaches_scheduled_campaigns_follow_ups_and_exports() {
    let server = with_club(3).await;
    let scheduled = json!({ "start_at": SOON, "purpose": "service" });
    let scheduled = to_club(&server, scheduled).await;
    say(&server, 1, "WhatsApp opt-in=no").await;
    say(&server, 2, "Accepts SMS Marketing=no").await;
    let notice = to_club(&server, json!({ "purpose": "service" })).await;
    let offer = create(&server, batch("Sale")).await;
    take(&server, offer, rows_of(notice, "all")).await;
    let (export, other) = (
        server.get("/contacts/export").await.text,
        with_club(0).await,
    );

    import(&other, "", &export).await;

    let expected = ["01 no_consent", "02 sent", "03 sent"];
    assert_eq!(fates(&server, scheduled).await, expected);
    assert_eq!(reached(&server, offer).await, [3]);
    let of_export = filled(&server, batch("News"), &export).await;
    assert_eq!(reached(&server, of_export).await, [3]);
    assert_eq!(gets(&other, 1).await, SingleServiceMessages);
    assert_eq!(gets(&other, 2).await, ServiceWithoutOptOut);
}

#[tokio::test(start_paused = true)]
async fn yes_in_an_old_export_lifts_nothing() {
    let server = with_club(2).await;
    say(&server, 1, "WhatsApp opt-in=yes").await;
    let export = server.get("/contacts/export").await.text;
    say(&server, 1, "WhatsApp opt-in=no").await;

    import(&server, "", &export).await;

    assert_eq!(gets(&server, 1).await, SingleServiceMessages);
}

#[tokio::test(start_paused = true)]
async fn follow_up_obeys_what_its_contacts_have_said_since() {
    let server = with_club(6).await;
    let first = to_club(&server, json!({})).await;
    reached(&server, first).await;
    say(&server, 1, "Accepts SMS Marketing=no").await;
    say(&server, 2, "Status=Blocked").await;

    let second = create(&server, batch("Again")).await;
    take(&server, second, rows_of(first, "not_read")).await;
    take(&server, second, rows_of(first, "read")).await;
    say(&server, 3, "Tags=STOP").await;

    assert_eq!(reached(&server, second).await, [4, 5, 6]);
    say(&server, 4, "WhatsApp opt-in=no").await;
    let mut notice = batch("We have moved");
    notice["purpose"] = json!("service");
    let third = create(&server, notice).await;
    take(&server, third, rows_of(second, "delivered")).await;
    assert_eq!(reached(&server, third).await, [5, 6]);
}

#[tokio::test(start_paused = true)]
async fn mark_holds_against_a_later_row_and_an_emptied_label() {
    let server = with_club(0).await;
    let [one, two, three] = [1, 2, 3].map(number);
    let list = format!("phone,Tags,label\n{one},STOP,\n{one},VIP,\n{two},,Blocked\n{three},VIP,");
    import(&server, "", &list).await;

    let path = contact_path(&server, 2).await;
    server.call("PATCH", &path, json!({ "label": null })).await;

    assert_eq!(club_reached(&server, "marketing").await, [3]);
    say(&server, 1, "Tags=VIP").await;
    assert_eq!(club_reached(&server, "marketing").await, [1, 3]);
}

#[tokio::test(start_paused = true)]
async fn ending_another_opt_out_keeps_a_no_to_sms() {
    let server = with_club(2).await;
    say(&server, 1, "Accepts SMS Marketing=no").await;
    let entry = json!({ "phone_number": number(1) });
    server.post("/suppressions", entry).await;

    remove_opt_out(&server, 1).await;

    assert_eq!(gets(&server, 1).await, ServiceWithoutOptOut);
}
