//! "Never asked" gives no permission and takes none away, and a sender can say that a no means it.

use std::time::Duration;

use serde_json::{Value, json};
use zajil_actors::opt_outs::{CONTACT_IMPORT, Suppression};
use zajil_model::opt_outs::suppression::OptOutScope;

use super::contacts::Gets::*;
use super::contacts::{check, club_reached, gets, import, say};
use crate::access::audit;
use crate::batches::audience_checks::{contact_path, number, with_club};
use crate::lists::send;
use crate::opt_outs;
use crate::support::{TestResponse, TestServer};

const SIGN_UP: &str = "WhatsApp opt-in=yes";
const SHOP_NO: &str = "Accepts WhatsApp Marketing=no";
const DECISION: &str = "no_means=Accepts+WhatsApp+Marketing%3Dnever+asked";

fn decided(row: &str) -> String {
    format!("{row} ?? {DECISION}")
}

/// Four people have signed up. The shop's export has a yes only for the fourth, and two more people.
async fn with_sign_ups() -> (TestServer, String) {
    let server = with_club(0).await;
    let list = |header: &str, cells: &[&str]| {
        let rows = (1..).zip(cells);
        let rows = rows.map(|(person, cells)| format!("'{},{cells}\n", number(person)));
        format!("Phone,{header}\n{}", String::from_iter(rows))
    };
    import(&server, "", &list("WhatsApp opt-in", &["yes"; 4])).await;
    let header = "Accepts SMS Marketing,Accepts WhatsApp Marketing";
    let cells = ["no,no", "no,no", "no,no", "no,yes", "no,no", "no,no"];
    (server, list(header, &cells))
}

async fn preview(server: &TestServer, query: &str, list: &str) -> TestResponse {
    tokio::time::sleep(Duration::from_secs(1)).await;
    let path = format!("/contacts/import/preview?{query}");
    send(server, &path, "text/csv", list.to_owned()).await
}

fn counts<const N: usize>(imported: &TestResponse, names: [&str; N]) -> [Value; N] {
    names.map(|name| imported.data()["contacts"][name].take())
}

async fn opt_out(server: &TestServer, person: u8, source: &str, reason: &str) {
    let entry = Suppression {
        recipient: number(person).parse().unwrap(),
        scope: OptOutScope::Marketing,
        reason: Some(reason.to_owned()),
        source: source.to_owned(),
        created_at: server.engine.clock().now(),
    };
    let opt_outs = server.engine.opt_outs();
    opt_outs.suppress(server.account, entry).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn yes_ends_a_missing_answer_in_either_order() {
    for missing in [
        "WhatsApp Marketing Consent=NEVER_SUBSCRIBED",
        "WhatsApp status=Non-subscribed",
        "Marketing consent=",
        "Marketing consent=UNKNOWN",
    ] {
        check(&[
            (missing, ServiceWithoutOptOut),
            (&format!("{missing}; {SIGN_UP}"), Everything),
            (&format!("{SIGN_UP}; {missing}"), Everything),
            (&format!("{SIGN_UP} & {missing}"), Everything),
            (&format!("{missing}; SMS opt-in=yes"), ServiceWithoutOptOut),
            (
                &format!("{missing}; WhatsApp opt-out=no"),
                ServiceWithoutOptOut,
            ),
        ])
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn missing_answer_weakens_no_other() {
    check(&[
        ("City=Abha; Opt-in=NEVER_SUBSCRIBED", ServiceWithoutOptOut),
        ("City=Abha; Opt-in=UNKNOWN", Everything),
        (
            "WhatsApp opt-out=no; WhatsApp opt-in=never subscribed",
            ServiceWithoutOptOut,
        ),
        (
            "Marketing consent=UNSUBSCRIBED; Marketing consent=NEVER_SUBSCRIBED",
            Service,
        ),
        ("Opt-out=Non-subscribed", SingleServiceMessages),
        (
            "Do not contact=asked by phone; WhatsApp opt-in=yes",
            ServiceWithoutOptOut,
        ),
        (
            "City=Abha; Opt-in=NEVER_SUBSCRIBED & City=Abha ?? only=City%3DTaif",
            ServiceWithoutOptOut,
        ),
        (
            "Offers?=Later ?? consent=Offers%3F%3DYes; WhatsApp opt-in=yes",
            ServiceWithoutOptOut,
        ),
        (
            "WhatsApp offers?=Later ?? consent=WhatsApp+offers%3F%3DYes; WhatsApp opt-in=yes",
            ServiceWithoutOptOut,
        ),
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn preview_names_the_column_that_overrules_a_yes() {
    let (server, export) = with_sign_ups().await;

    let previewed = preview(&server, "", &export).await;

    let column = json!({
        "column": "Accepts WhatsApp Marketing", "answer": "no", "people": 3, "undecided": 3,
        "examples": ([1, 2, 3].map(number)),
    });
    let names = ["overruling_columns", "said_yes", "said_no"];
    assert_eq!(
        counts(&previewed, names),
        [json!([column]), json!(1), json!(5)]
    );
    assert_eq!(counts(&previewed, ["can_get_marketing"]), [1]);
    assert!(previewed.text.contains("no_overrules_yes"));
    let decided = preview(&server, DECISION, &export).await;
    assert_eq!(counts(&decided, ["can_get_marketing"]), [4]);
    assert!(!decided.text.contains("no_overrules_yes"));
    let meant = preview(&server, &DECISION.replace("never+asked", "no"), &export).await;
    assert_eq!(counts(&meant, ["can_get_marketing"]), [1]);
    assert!(!meant.text.contains("no_overrules_yes"));
}

#[tokio::test(start_paused = true)]
async fn preview_names_the_column_that_lifts_a_no() {
    let server = with_club(0).await;
    say(&server, 1, "WhatsApp opt-in=no").await;
    let list = format!("phone,SMS opt-in,WhatsApp consent\n{},yes,yes\n", number(1));

    let previewed = preview(&server, "", &list).await;

    let column = json!({
        "column": "WhatsApp consent", "answer": "yes", "people": 1, "undecided": 0,
        "examples": [number(1)],
    });
    let found = counts(&previewed, ["overruling_columns", "can_get_marketing"]);
    assert_eq!(found, [json!([column]), json!(1)]);
}

#[tokio::test(start_paused = true)]
async fn decision_takes_back_an_import_and_is_remembered() {
    let (server, export) = with_sign_ups().await;
    import(&server, "", &export).await;
    assert_eq!(club_reached(&server, "marketing").await, [4]);
    let previewed = preview(&server, "", &export).await;
    assert!(previewed.text.contains("had said yes: 3."));

    let again = import(&server, DECISION, &export).await;
    let next_week = import(&server, "", &export).await;

    assert_eq!(counts(&again, ["taken_back"]), [5]);
    assert_eq!(counts(&next_week, ["declined", "taken_back"]), [0, 0]);
    assert_eq!(club_reached(&server, "marketing").await, [1, 2, 3, 4]);
    assert_eq!(server.get("/suppressions").await.data()["total"], 0);
    let audited = audit::entries(&server, "").await.join("\n");
    assert!(
        audited.contains("no_means Accepts WhatsApp Marketing=never asked"),
        "{audited}"
    );
    import(&server, &DECISION.replace("never+asked", "no"), &export).await;
    assert_eq!(club_reached(&server, "marketing").await, [4]);
}

#[tokio::test(start_paused = true)]
async fn decision_takes_back_only_the_plain_no_of_its_column() {
    let (no, yes) = (decided(SHOP_NO), "Accepts WhatsApp Marketing=yes");
    let other = "WhatsApp marketing opt-in";
    let word = decided("Accepts WhatsApp Marketing=unsubscribed");
    let later = "WhatsApp offers?=Later ?? consent=WhatsApp+offers%3F%3DYes";
    let filtered = format!("{SHOP_NO} ?? only=Accepts+WhatsApp+Marketing%3Dyes");
    check(&[
        (&no, ServiceWithoutOptOut),
        (
            &decided("Accepts WhatsApp Marketing=NOT_SUBSCRIBED"),
            ServiceWithoutOptOut,
        ),
        (&format!("{other}=yes; {SHOP_NO}; {later}; {no}"), Service),
        (&format!("{SIGN_UP}; {filtered}; {no}"), Everything),
        (&format!("{SIGN_UP}; {no}; {SHOP_NO}"), Everything),
        (&format!("{no}; {SIGN_UP}"), Everything),
        (&format!("{other}=yes; {SHOP_NO}; {no}"), Everything),
        (&format!("{SIGN_UP}; {yes}; {no}; {no}"), Service),
        (&format!("{SIGN_UP}; {yes}; {SHOP_NO}; {no}"), Service),
        (&format!("{yes}; {no}; {other}=yes; {no}"), Service),
        (&format!("{yes}; {no}; {yes}"), Everything),
        (&format!("{SIGN_UP}; {other}=no; {SHOP_NO}; {no}"), Service),
        (&format!("{SIGN_UP}; {word}; {no}"), Service),
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn no_after_a_yes_outlives_its_contact() {
    let server = with_club(0).await;
    say(&server, 9, "name=Somebody").await;
    say(&server, 1, "Accepts WhatsApp Marketing=yes").await;
    say(&server, 1, SHOP_NO).await;
    server.delete(&contact_path(&server, 1).await).await;

    say(&server, 1, &decided(SHOP_NO)).await;
    say(&server, 1, SIGN_UP).await;

    assert_eq!(gets(&server, 1).await, Service);
}

#[tokio::test(start_paused = true)]
async fn decision_lifts_no_other_opt_out() {
    let (server, export) = with_sign_ups().await;
    opt_out(&server, 1, "api", "by phone").await;
    import(&server, "", &export).await;
    opt_outs::write(&server, &number(2), "STOP", 0).await;
    let list = format!("phone\n{}\n", number(3));
    let path = "/suppressions/import?scope=marketing";
    send(&server, path, "text/csv", list).await;

    import(&server, &format!("{DECISION}&unrecorded_noes=9"), &export).await;

    assert_eq!(club_reached(&server, "marketing").await, [4]);
}

#[tokio::test(start_paused = true)]
async fn no_of_an_earlier_version_needs_its_count() {
    let (server, export) = with_sign_ups().await;
    for person in [1, 2] {
        opt_out(&server, person, CONTACT_IMPORT, "whatsapp_marketing=no#5f").await;
    }
    import(&server, "", &export).await;

    let unconfirmed = import(&server, DECISION, &export).await;
    let path = "/contacts/import?unrecorded_noes=1";
    let too_few = send(&server, path, "text/csv", export.clone()).await;

    let names = ["taken_back", "unrecorded_noes", "unrecorded_taken_back"];
    assert_eq!(counts(&unconfirmed, names), [3, 2, 0]);
    assert_eq!(
        too_few.field_causes(),
        ["unrecorded_noes: more_unrecorded_noes"]
    );
    assert_eq!(club_reached(&server, "marketing").await, [3, 4]);
    let confirmed = import(&server, "unrecorded_noes=2", &export).await;
    assert_eq!(counts(&confirmed, names), [2, 0, 2]);
    assert_eq!(club_reached(&server, "marketing").await, [1, 2, 3, 4]);
}

#[tokio::test(start_paused = true)]
async fn no_after_an_unrecorded_yes_needs_one_confirmation() {
    let server = with_club(0).await;
    say(&server, 9, "name=Somebody").await;
    say(&server, 1, "zajil_consent=whatsapp_marketing=yes").await;

    let unconfirmed = say(&server, 1, &decided(SHOP_NO)).await;

    assert_eq!(counts(&unconfirmed, ["unrecorded_noes"]), [1]);
    assert_eq!(gets(&server, 1).await, Service);
    say(&server, 1, &format!("{SHOP_NO} ?? unrecorded_noes=1")).await;
    say(&server, 1, SHOP_NO).await;
    assert_eq!(gets(&server, 1).await, Everything);
}

#[tokio::test(start_paused = true)]
async fn import_warns_of_a_lost_yes_and_of_a_reversed_column() {
    let server = with_club(0).await;
    say(&server, 1, "Opt-in=yes").await;

    let lost = say(&server, 1, "WhatsApp consent=NEVER_SUBSCRIBED").await;
    let reversed = say(&server, 2, "Opt-in=no ?? consent=Opt-in%3Dno").await;

    assert_eq!(counts(&lost, ["lost_yes"]), [1]);
    assert!(lost.text.contains("yes_is_not_enough"));
    assert!(reversed.text.contains("no_declared_as_yes"));
}

#[tokio::test(start_paused = true)]
async fn only_an_undeclared_opt_in_column_allows_a_decision() {
    let server = with_club(0).await;
    let list = format!("phone,Unsubscribed,Opt-in\n{},yes,no\n", number(1));

    for (query, cause) in [
        ("no_means=Unsubscribed%3Dnever+asked", "no_always_counts"),
        (
            "no_means=Opt-in%3Dno&consent=Opt-in%3Dx",
            "no_always_counts",
        ),
        ("no_means=Opt-in%3Dyes", "no_means_needs_meaning"),
        ("no_means=Consent%3Dnever_asked", "consent_column_unknown"),
    ] {
        let refused = preview(&server, query, &list).await;
        assert_eq!(refused.field_causes(), [format!("no_means: {cause}")]);
    }
}

#[tokio::test(start_paused = true)]
async fn deletion_counts_the_stops_that_it_forgets() {
    let server = with_club(0).await;
    let rows = [
        "SMS opt-in=no",
        "Status=Blocked & Opt-in=no",
        "Tags=No SMS",
        "Opt-in=",
        "Status=unsubscribed",
        SIGN_UP,
    ];
    for (person, row) in (1..).zip(rows) {
        say(&server, person, row).await;
    }

    let counted = server.get("/contacts/scan?count_stops=true").await;
    let one = server.delete(&contact_path(&server, 1).await).await;
    let body = json!({ "all": true, "expected": 5 });
    let rest = server.post("/contacts/delete-matching", body).await;

    assert_eq!(counted.data()["stops"], 3);
    assert!(one.text.contains("asked\\\": 1."), "{}", one.text);
    assert!(rest.text.contains("asked\\\": 2."), "{}", rest.text);
}
