//! A no under a name such as `Want offers?` is obeyed until the sender says otherwise.

use serde_json::json;

use super::by_contact_id::reached_by_id;
use super::contacts::Gets::*;
use super::contacts::{check, club_reached, gets, import, say};
use super::preview_cell;
use super::stored::reached;
use crate::batches::audience_checks::{SOON, contact_path, fates, number, to_club, with_club};
use crate::batches::audiences::{batch, create, filled, rows_of, take};
use crate::lists::send;
use crate::support::TestServer;

fn form(cells: &[&str]) -> String {
    let rows = (1..).zip(cells);
    let rows = rows.map(|(person, cell)| format!("{},{cell}\n", number(person)));
    format!("phone,Want offers?\n{}", String::from_iter(rows))
}

/// Gives a contact the cell but no stored answer, as the imports of version 0.8 did.
async fn store_only_the_cell(server: &TestServer, person: u8) {
    say(server, person, "Want offers?=No ?? only=Want+offers%3DNo").await;
    let contact = server.get(&contact_path(server, person).await).await.data();
    assert!(contact["consent"][0].is_null(), "{contact}");
}

async fn set_by_hand(server: &TestServer, person: u8, text: &str) {
    let change = json!({ "columns": { "Want offers?": text } });
    let path = contact_path(server, person).await;
    assert_eq!(server.call("PATCH", &path, change).await.status, 200);
}

#[tokio::test(start_paused = true)]
async fn no_to_a_question_about_messages_stops_only_marketing() {
    let server = TestServer::new().await;
    for (column, cell) in [
        ("Want offers?", "No"),
        ("May we contact you on WhatsApp?", "No"),
        ("Can we message you?", "\"No, thanks\""),
        ("Can we contact you?", "N"),
        ("Receive promotions", "FALSE"),
        ("Newsletter", "0"),
        ("Newsletter consent", "no"),
        ("WhatsApp subscription", "no"),
        ("هل ترغب في استلام العروض؟", "لا"),
        ("هل تسمح لنا بالتواصل معك؟", "لا"),
        ("¿Quieres recibir ofertas?", "No"),
        ("Deseja receber ofertas no WhatsApp?", "Não"),
        ("Pouvons-nous vous contacter ?", "Non"),
        ("Dürfen wir Ihnen Nachrichten senden?", "Nein"),
        ("Получать рассылку", "Нет"),
    ] {
        let offer = preview_cell(&server, "marketing", column, cell).await;
        let notice = preview_cell(&server, "service", column, cell).await;

        assert_eq!(offer.data()["left_out"], 1, "{column}");
        let assumed = &offer.cause("consent_assumed")["values"]["columns"];
        assert_eq!(*assumed, format!("`{column}`"));
        assert!(!offer.has_cause("consent_doubted"), "{column}");
        assert_eq!(notice.data()["counts"]["taken"], 1, "{column}");
        assert!(!notice.has_cause("consent_assumed"), "{column}");
    }
}

#[tokio::test(start_paused = true)]
async fn other_columns_and_cells_stop_nobody() {
    let server = TestServer::new().await;
    for (column, cell) in [
        ("Want offers?", ""),
        ("Want offers?", "Yes"),
        ("Want offers?,WhatsApp opt-in", "No,yes"),
        ("Tax Exempt", "no"),
        ("Paid?", "No"),
        ("هل ترغب في التوصيل؟", "لا"),
        ("Contacted", "No"),
        ("Email newsletter", "No"),
        ("Stop offers?", "No"),
        ("Unsubscribe from our newsletter?", "No"),
        ("No newsletter", "0"),
        ("Do not send me offers", "No"),
        ("هل تريد إيقاف العروض؟", "لا"),
        ("Messages sent", "0"),
        ("Campaigns", "0"),
        ("Message", "No rush"),
        ("Last message", "No thanks"),
    ] {
        let shown = preview_cell(&server, "marketing", column, cell).await;

        assert_eq!(shown.data()["counts"]["taken"], 1, "{column} {cell}");
        assert!(!shown.has_cause("consent_assumed"), "{column} {cell}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_covers_all_rows_of_its_person_also_in_json() {
    let server = TestServer::new().await;
    let id = create(&server, batch("Hi")).await;
    let rows = json!([
        { "phone": number(1), "newsletter": true },
        { "phone": number(1), "newsletter": false },
        { "phone": number(2), "variables": { "Want offers?": "No" } },
        { "phone": number(3), "newsletter": null },
    ]);

    let path = format!("/batches/{id}/recipients");
    send(&server, &path, "application/x-ndjson", rows.to_string()).await;

    assert_eq!(reached(&server, id).await, [3]);
}

#[tokio::test(start_paused = true)]
async fn follow_up_obeys_the_no_that_its_campaign_ignored() {
    let (server, mut new) = (TestServer::new().await, batch("Hi"));
    new["only"] = json!(["Want offers?=*"]);
    let first = filled(&server, new, &form(&["Yes", "No", ""])).await;
    assert_eq!(reached(&server, first).await, [1, 2, 3]);

    let second = create(&server, batch("Again")).await;
    take(&server, second, rows_of(first, "all")).await;

    assert_eq!(reached(&server, second).await, [1, 3]);
}

#[tokio::test(start_paused = true)]
async fn imported_no_stays_with_the_contact_like_a_no_to_sms() {
    check(&[
        ("Want offers?=No", ServiceWithoutOptOut),
        ("Want offers?=No; Want offers?=", ServiceWithoutOptOut),
        ("Want offers?=No; Newsletter=Yes", ServiceWithoutOptOut),
        ("Want offers?=No; Opt-in=yes", ServiceWithoutOptOut),
        ("Contact me on WhatsApp=No", ServiceWithoutOptOut),
        (
            "SMS opt-in=yes; Offers=No ?? skip_columns=Offers",
            ServiceWithoutOptOut,
        ),
        (
            "City=Abha; Offers=No ?? only=Offers%3DYes",
            ServiceWithoutOptOut,
        ),
        (
            "Offers=No ?? import_id=a; Offers=Yes ?? import_id=a",
            ServiceWithoutOptOut,
        ),
        (
            "Accepts SMS Marketing=no; Has WhatsApp=Yes",
            ServiceWithoutOptOut,
        ),
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn imported_no_ends_with_a_yes_or_a_decision() {
    check(&[
        ("Want offers?=No; Want offers?=Yes", Everything),
        ("Want offers?=No; WhatsApp opt-in=yes", Everything),
        ("WhatsApp opt-in=yes; Want offers?=No", Everything),
        ("Offers=No; Offers=Yes ?? skip_columns=Offers", Everything),
        ("Offers=No; Offers=Yes ?? consent=Offers%3DYes", Everything),
        (
            "SMS offers=No; SMS offers=Yes ?? consent=SMS+offers%3DYes",
            Everything,
        ),
        ("Offers=No ?? only=Offers%3D*; Offers=No", Everything),
    ])
    .await;
}

#[tokio::test(start_paused = true)]
async fn stored_no_is_obeyed_until_a_campaign_or_an_import_decides() {
    let server = with_club(3).await;
    let scheduled = to_club(&server, json!({ "start_at": SOON })).await;
    let imported = import(&server, "", &form(&["No"])).await;
    store_only_the_cell(&server, 2).await;
    let offer = json!({ "content": "Hi", "purpose": "marketing" });
    let by_id = || reached_by_id(&server, "/messages/send", offer.clone(), 3);

    assert!(imported.has_cause("consent_assumed") && !imported.has_cause("consent_doubted"));
    assert_eq!(imported.data()["contacts"]["said_no"], 1);
    let expected = ["01 no_consent", "02 no_consent", "03 sent"];
    assert_eq!(fates(&server, scheduled).await, expected);
    assert_eq!(by_id().await, [3]);
    let ignoring = to_club(&server, json!({ "only": ["want offers=*"] })).await;
    assert_eq!(reached(&server, ignoring).await, [1, 2, 3]);

    say(&server, 3, "Want offers?=No ?? only=Want+offers%3D*").await;

    assert_eq!(club_reached(&server, "marketing").await, [1, 2, 3]);
    assert_eq!(by_id().await, [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn preview_of_an_import_offers_the_column_and_follows_the_choice() {
    let server = TestServer::new().await;
    for (query, reached) in [("", 1), ("?only=Want+offers%3D*", 2)] {
        let path = format!("/contacts/import/preview{query}");

        let shown = send(&server, &path, "text/csv", form(&["Yes", "No"])).await;

        let contacts = &shown.data()["contacts"];
        assert_eq!(contacts["can_get_marketing"], reached, "{query}");
        assert_eq!(contacts["answer_columns"][0]["column"], "Want offers?");
        assert_eq!(shown.has_cause("consent_assumed"), query.is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn no_outlives_its_cell_and_ends_with_a_yes_by_hand() {
    let server = with_club(1).await;
    store_only_the_cell(&server, 1).await;

    say(&server, 1, "Want offers?=").await;

    let contact = server.get(&contact_path(&server, 1).await).await.data();
    let no = json!([{ "question": "assumed:wantoffers", "answer": "no" }]);
    assert_eq!(contact["consent"], no);
    assert_eq!(gets(&server, 1).await, ServiceWithoutOptOut);
    set_by_hand(&server, 1, "Yes").await;
    assert_eq!(gets(&server, 1).await, Everything);
}

#[tokio::test(start_paused = true)]
async fn no_by_hand_holds_against_an_import_that_began_earlier() {
    let server = with_club(2).await;
    say(&server, 2, "Want offers?=Yes ?? import_id=a").await;
    set_by_hand(&server, 1, "No").await;

    say(&server, 1, "Want offers?=Yes ?? import_id=a").await;

    assert_eq!(club_reached(&server, "marketing").await, [2]);
    say(&server, 1, "Want offers?=Yes ?? import_id=b").await;
    assert_eq!(club_reached(&server, "marketing").await, [1, 2]);
}

#[tokio::test(start_paused = true)]
async fn yes_in_an_old_export_does_not_end_the_no() {
    let server = with_club(2).await;
    say(&server, 1, "Want offers?=Yes").await;
    let export = server.get("/contacts/export").await.text;
    say(&server, 1, "Want offers?=No").await;

    import(&server, "", &export).await;

    assert_eq!(club_reached(&server, "marketing").await, [2]);
}
