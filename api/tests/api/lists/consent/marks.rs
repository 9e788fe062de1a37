//! A status or tag such as `Blocked` holds beside the opt-outs, and only a later import ends it.

use std::time::Duration;

use serde_json::{Value, json};

use super::contacts::{club_reached, say};
use super::stored::reached;
use crate::batches::audience_checks::{contact_path, number, to_club, with_club};
use crate::opt_outs;
use crate::support::{TestServer, text};

/// Whether marketing to the person's phone number is refused.
async fn is_marked(server: &TestServer, person: u8) -> bool {
    let phone = number(person);
    assert_eq!(opt_outs::send(server, &phone, "service").await.status, 201);
    let offer = opt_outs::send(server, &phone, "marketing").await;
    assert!(
        offer.status == 201 || offer.has_cause("marked"),
        "{}",
        offer.text
    );
    offer.status == 403
}

async fn change(server: &TestServer, person: u8, fields: Value) {
    let path = contact_path(server, person).await;
    let changed = server.call("PATCH", &path, fields).await;
    assert_eq!(changed.status, 200, "{}", changed.text);
}

/// The steps of each case are imported rows or the word `delete`, separated by semicolons.
async fn check(cases: &[(&str, bool)]) {
    let server = with_club(0).await;
    for (person, (steps, expected)) in (1..).zip(cases) {
        for step in steps.split("; ") {
            if step == "delete" {
                server.delete(&contact_path(&server, person).await).await;
            } else {
                let own_ids = step.replace("import_id=", &format!("import_id={person}"));
                say(&server, person, &own_ids).await;
            }
        }
        assert_eq!(is_marked(&server, person).await, *expected, "{steps}");
    }
    assert_eq!(server.get("/suppressions").await.data()["total"], 0);
}

#[tokio::test(start_paused = true)]
async fn mark_lasts_until_each_column_has_another_value() {
    check(&[
        ("Status=Blocked", true),
        ("label=STOP", true),
        ("Status=Blocked; Status=", true),
        ("Status=Blocked; Status=Active", false),
        ("Status=Blocked ?? only=Status%3D*", true),
        ("Status=Blocked & City=Abha ?? only=City%3DJeddah", true),
        ("Status=Blocked ?? skip_columns=Status", true),
        ("Status=Blocked & Tags=STOP; Status=Active", true),
        ("Status=Blocked & Tags=STOP; Status=Active; Tags=VIP", false),
        ("Status=Blocked; delete", true),
        ("Status=Blocked; delete; City=Abha", true),
        ("Status=Blocked; delete; City=Abha; Status=Active", false),
        (
            "Status=Blocked; delete; Status=Active ?? skip_columns=Status",
            false,
        ),
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn tag_that_refuses_no_whatsapp_stays_with_its_contact() {
    check(&[
        ("Tags=No SMS", false),
        ("Tags=No SMS; Tags=", false),
        ("Tags=Non-marketing contact", false),
        ("Tags=NEVER_SUBSCRIBED", false),
        ("Status=Non-marketing contact", false),
        ("Block SMS=yes", false),
        ("Tags=No SMS|Blocked", true),
        ("Tags=Blocked; Tags=No SMS", false),
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn import_that_began_earlier_ends_no_mark() {
    check(&[
        (
            "Status=Blocked ?? import_id=a; Status=Active ?? import_id=a",
            true,
        ),
        (
            "City=Abha ?? import_id=a; Status=Blocked; Status=Active ?? import_id=a",
            true,
        ),
        (
            "City=Abha ?? import_id=a; Status=Blocked; delete; Status=Active ?? import_id=a",
            true,
        ),
        (
            "Status=Blocked ?? import_id=a; City=Abha ?? import_id=b; \
             Status=Blocked ?? import_id=a; Status=Active ?? import_id=b",
            true,
        ),
        (
            "Status=Blocked ?? import_id=a; City=Abha; Status=Active ?? import_id=b",
            false,
        ),
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn oldest_of_many_imports_lifts_no_newer_no() {
    let server = with_club(1).await;
    say(&server, 1, "Opt-in=no ?? import_id=first").await;
    for answer in ["yes", "no", "no", "no", "no", "no"] {
        say(&server, 1, &format!("Opt-in={answer}")).await;
    }

    say(&server, 1, "Opt-in=yes ?? import_id=first").await;

    let offer = opt_outs::send(&server, &number(1), "marketing").await;
    assert_eq!(offer.status, 403);
    assert_eq!(club_reached(&server, "marketing").await, [0_u8; 0]);
}

#[tokio::test(start_paused = true)]
async fn change_stops_a_queued_offer_and_outranks_a_running_import() {
    let server = with_club(1).await;
    say(&server, 1, "Status=Active ?? import_id=nightly").await;
    let (mut offer, soon) = (
        text("Sale"),
        server.engine.clock().now() + Duration::from_secs(30),
    );
    (offer["recipient"], offer["purpose"]) = (json!(number(1)), json!("marketing"));
    offer["send_at"] = json!(soon.to_string());
    let id = server.post("/messages/send", offer).await.data()["message_id"].clone();

    change(&server, 1, json!({ "columns": { "Status": "Blocked" } })).await;
    say(&server, 1, "Status=Active ?? import_id=nightly").await;
    tokio::time::sleep(Duration::from_secs(60)).await;

    let shown = server.get(&format!("/messages/{id}")).await;
    assert_eq!(shown.data()["status"], "failed", "{}", shown.text);
    assert!(shown.text.contains("no_consent"), "{}", shown.text);
    change(&server, 1, json!({ "columns": { "Status": "Regular" } })).await;
    assert!(!is_marked(&server, 1).await);
}

#[tokio::test(start_paused = true)]
async fn saving_an_unchanged_cell_ends_no_mark() {
    let server = with_club(0).await;
    say(&server, 1, "label=Blocked ?? import_id=a").await;
    say(&server, 1, "label=VIP ?? import_id=a").await;

    change(&server, 1, json!({ "name": "Sara", "label": "VIP" })).await;

    assert!(is_marked(&server, 1).await);
}

#[tokio::test(start_paused = true)]
async fn corrected_phone_number_leaves_both_numbers_marked() {
    let server = with_club(0).await;
    say(&server, 1, "Status=Blocked").await;

    change(&server, 1, json!({ "phone_number": number(2) })).await;

    assert!(is_marked(&server, 1).await && is_marked(&server, 2).await);
}

#[tokio::test(start_paused = true)]
async fn filter_overrides_only_the_columns_that_it_names() {
    let server = with_club(0).await;
    say(&server, 1, "Status=Blocked").await;
    say(&server, 2, "Tags=STOP").await;
    say(&server, 3, "Status=Blocked & Tags=STOP").await;
    say(&server, 4, "Status=Active").await;

    for (only, expected) in [
        (json!(["status=*"]), &[1, 4][..]),
        (json!(["Status=Blocked"]), &[1]),
        (json!(["Status=*", "Tags=*"]), &[1, 2, 3, 4]),
    ] {
        let id = to_club(&server, json!({ "content": "Hi", "only": only })).await;
        assert_eq!(reached(&server, id).await, expected, "{only}");
    }
    let fields = json!({ "content": "Hi", "only": ["Status=*"], "audience_mode": "fixed" });
    let fixed = to_club(&server, fields).await;
    say(&server, 1, "Tags=STOP").await;
    say(&server, 4, "Status=Blocked").await;
    assert_eq!(reached(&server, fixed).await, [4]);
}
