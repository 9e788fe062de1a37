//! The steps of a new campaign, from the first input to the start.

use anyhow::Result;
use serde_json::{Value, json};
use zajil_tests::http::{RequestOptions, Response};
use zajil_tests::scenario::{Scenario, ScenarioBuilder};

use super::browser::{Browser, api};
use super::settings::assert_has;

const MESSAGE: &str = "name=Autumn&instance=number-0&content=Hi";
pub(super) const TWO_PEOPLE: &str = "step=recipients\nphone\n+966501110001\n+966501110002\n";

/// The path to which a form leads.
pub(super) fn target(response: Response) -> String {
    let response = response.expect_status(303);
    let location = response.header("location").expect("a redirect");
    location.split('?').next().unwrap_or_default().to_owned()
}

/// Returns the path of a new draft.
pub(super) async fn prepare(user: &Browser, recipients: &str) -> String {
    let draft = target(
        user.post("/console/campaigns/new", &format!("{MESSAGE}&next=on"))
            .await,
    );
    user.post(&draft, recipients).await.expect_status(200);
    draft
}

pub(super) async fn start(user: &Browser, draft: &str, revision: u64) -> String {
    target(
        user.post(&format!("{draft}/start"), &format!("revision={revision}"))
            .await,
    )
}

pub(super) async fn batch(scenario: &Scenario, campaign: &str) -> Value {
    api(
        scenario,
        "GET",
        &campaign.replace("/console/campaigns", "/batches"),
        Value::Null,
    )
    .await
}

#[tokio::test(flavor = "multi_thread")]
async fn draft_survives_a_crash_and_starts_once_as_reviewed() -> Result<()> {
    let mut scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let draft = prepare(&user, TWO_PEOPLE).await;
    user.post(&draft, "step=schedule&rate=7&per=second").await;
    scenario.kill_and_start_again().await?;
    let colleague = Browser::signed_in(&scenario, scenario.account.id, "admin").await;
    let total = async |path| api(&scenario, "GET", path, Value::Null).await["total"].take();

    assert!(colleague.get(&draft).await.text().contains("value=\"7\""));
    assert_eq!(start(&colleague, &draft, 2).await, draft);
    assert_eq!(total("/batches").await, 0);

    let path = format!("{draft}/start");
    let press = || colleague.post(&path, "revision=3");
    tokio::join!(press(), press(), press());
    let campaign = start(&colleague, &draft, 3).await;

    assert_eq!([total("/batches").await, total("/stats").await], [1, 2]);
    let started = batch(&scenario, &campaign).await;
    assert!(started["started_at"].is_string() && started["rate"]["count"] == 7.0);
    assert_eq!(target(colleague.get(&draft).await), campaign);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn equal_errors_are_one_line_and_typing_counts_nothing() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let rows = String::from_iter((0..1_201).map(|row| format!("050111{row:04}\n")));
    let draft = prepare(&user, &format!("step=recipients\nphone\n{rows}")).await;

    let page = user.get(&draft).await.text();
    assert!(page.contains("1,201 rows") && page.contains("data-leads-to=\"country\""));
    let page = user.post(&draft, "step=recipients&country=SA").await.text();
    assert!(page.contains("1,201") && !page.contains("data-leads-to"));
    let page = user
        .post(&draft, "step=recipients&country=SA&typing=on")
        .await
        .text();
    assert!(page.contains("+966501110000") && page.contains("data-counts"));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn names_in_the_phone_column_hide_no_refused_rows() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let good = (0..100).map(|row| format!("+96650222{row:04}\n"));
    // The error of a name quotes its first letter, so each of these has another sentence.
    let names = ('A'..='X').map(|initial| format!("{initial}ara\n"));
    let local = (0..300).map(|row| format!("050111{row:04}\n"));
    let rows = String::from_iter(good.chain(names).chain(local));
    let draft = prepare(&user, &format!("step=recipients\nphone\n{rows}")).await;

    let english = user.get(&draft).await.text();
    let arabic = RequestOptions::empty().with("accept-language", "ar");
    let arabic = user.call("GET", &draft, arabic).await.text();

    for words in [
        "<b>300 rows:</b>",
        "<b>24 rows:</b>",
        "The country code is missing",
        "Choose country",
    ] {
        assert!(english.contains(words), "{words}: {english}");
    }
    assert!(arabic.contains("رمز الدولة ناقص"), "{arabic}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn start_with_more_people_than_its_button_asks_again() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let join = async |person: u8| {
        let contact = json!({ "phone_number": format!("+96650111000{person}"), "group_id": 1 });
        api(&scenario, "POST", "/contacts", contact).await;
    };
    join(1).await;
    let draft = prepare(&user, "step=recipients&source=groups&group_ids=1").await;
    let review = async || user.get(&format!("{draft}?step=review")).await.text();
    let press = async |people: u8| {
        let form = format!("revision=1&people={people}");
        target(user.post(&format!("{draft}/start"), &form).await)
    };
    assert!(review().await.contains(r#"name="people" value="1""#));
    join(2).await;

    let campaign = press(1).await;

    assert!(batch(&scenario, &campaign).await["started_at"].is_null());
    let page = user.get(&campaign).await.text();
    assert_has(&page, r#"name="people" value="2""#);
    target(user.post(&format!("{campaign}/start"), "people=2").await);
    let started = batch(&scenario, &campaign).await;
    assert!(started["started_at"].is_string() && started["taken"] == 2);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn groups_exclusions_and_copies_choose_the_people() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    for group in 1..=3 {
        let contact = json!({ "phone_number": format!("+96650111000{group}"), "group_id": group });
        api(&scenario, "POST", "/contacts", contact).await;
    }
    let original = prepare(&user, TWO_PEOPLE).await;
    let copy = target(user.post(&format!("{original}/copy"), "").await);
    user.post(&format!("{original}/delete"), "").await;
    user.get(&original).await.expect_status(404);
    let first = batch(&scenario, &start(&user, &copy, 1).await).await;
    assert_eq!(first["name"], "Autumn (copy)");
    let id = &first["id"];

    for (people, expected) in [
        (
            format!("source=groups&group_ids=1&group_ids=2&group_ids=3&exclude_batch_id={id}"),
            [1, 2],
        ),
        (
            format!("source=campaign&batch_id={id}&exclude_group_ids=2"),
            [1, 1],
        ),
    ] {
        let draft = prepare(&user, &format!("step=recipients&{people}")).await;
        let sent = batch(&scenario, &start(&user, &draft, 1).await).await;
        assert_eq!([&sent["taken"], &sent["excluded"]], expected);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn picture_is_shown_in_campaign_conversation_and_copy() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let draft = prepare(&user, TWO_PEOPLE).await;
    let form = [
        MESSAGE.as_bytes(),
        b"&filename=a.png\n\x89PNG\r\n\x1a\n\0\0\0\rIHDR",
    ]
    .concat();
    let form = RequestOptions::bytes("text/plain", form).with("sec-fetch-site", "same-origin");
    user.call("POST", &draft, form).await.expect_status(200);

    let campaign = start(&user, &draft, 3).await;

    let copy = campaign.replace("campaigns/", "campaigns/new?copy=");
    for path in ["/console/people/+966501110001", &campaign, &copy] {
        let page = user.get(path).await.text();
        assert!(page.contains("<img src=\"/console/media/"), "{path}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn people_of_one_number_get_no_follow_up_to_all() -> Result<()> {
    let scenario = ScenarioBuilder::new()
        .paces(&[(50.0, 5); 2])
        .start()
        .await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let draft = prepare(&user, TWO_PEOPLE).await;
    user.post(&draft, &format!("{MESSAGE}&instances=number-1"))
        .await;
    let people = format!("{}/people", start(&user, &draft, 3).await);

    for number in &scenario.instances {
        let page = user
            .get(&format!("{people}?instance={number}"))
            .await
            .text();
        assert_has(&page, "href=\"?\">Show for all numbers");
        assert!(!page.contains("outcome=all"));
    }
    assert_has(&user.get(&people).await.text(), "outcome=all");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn review_names_a_column_of_answers_and_the_sender_chooses() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let list = "phone,Offers\n+966501110001,\"Yes, please\"\n+966501110002,No\n";
    let draft = prepare(&user, &format!("step=recipients\n{list}")).await;
    let review = async || user.get(&format!("{draft}?step=review")).await.text();
    assert_has(&review().await, "seems to contain yes/no answers");

    let choice = "step=recipients&only=Offers%3DYes%2C+please";
    let page = user.post(&draft, choice).await.text();

    assert_has(&page, "value=\"Yes, please\" checked");
    assert_has(&review().await, "sending to 1 recipient");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn sender_is_offered_the_values_of_a_chosen_column() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let contact = json!({ "phone_number": "+966501110001", "columns": { "City": "Abha" } });
    api(&scenario, "POST", "/contacts", contact).await;
    let draft = prepare(&user, "step=recipients&source=all_contacts").await;

    let choice = "step=recipients&source=all_contacts&filter.0.column=City";
    let page = user.post(&draft, choice).await.text();

    assert_has(&page, "value=\"Abha\"");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn filter_without_a_value_does_not_select_everybody() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    let form = "step=recipients&filter.0.column=City\nphone,City\n+966501110001,Abha\n";
    let draft = prepare(&user, form).await;

    let review = user.get(&format!("{draft}?step=review")).await.text();

    assert_has(&review, "or remove this filter");
    assert!(!review.contains("/start"));
    Ok(())
}
