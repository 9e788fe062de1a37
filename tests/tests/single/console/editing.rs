//! A campaign that is copied, edited before its start, or changed in two tabs.

use anyhow::Result;
use serde_json::{Value, json};
use zajil_tests::scenario::Scenario;
use zajil_tests::wait::{eventually, seconds};

use super::browser::{Browser, api};
use super::drafts::{batch, prepare, start, target};
use super::settings::{assert_has, value_of};

const APPOINTMENTS: &str = "step=recipients&filename=monday.csv&duplicates=keep\nphone,child\n\
    +966501110001,Sara\n+966501110001,Omar\n+966501110001,Sara\n";

pub(super) async fn sender() -> Result<(Scenario, Browser)> {
    let scenario = Scenario::start_default().await?;
    let user = Browser::signed_in(&scenario, scenario.account.id, "sender").await;
    Ok((scenario, user))
}

async fn join(scenario: &Scenario, person: u8) -> Value {
    let contact = json!({ "phone_number": format!("+96650111000{person}"), "group_id": 1 });
    api(scenario, "POST", "/contacts", contact).await["id"].take()
}

/// Starts a draft with the revision that its review shows.
pub(super) async fn review_and_start(user: &Browser, draft: &str) -> String {
    let review = user.get(&format!("{draft}?step=review")).await.text();
    let revision = value_of(&review, "revision").parse().expect("a revision");
    start(user, draft, revision).await
}

async fn schedule_for_tomorrow(user: &Browser, draft: &str) -> String {
    let tomorrow = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(24);
    let form = format!(
        "step=schedule&start_at={}",
        tomorrow.strftime("%Y-%m-%dT%H:%M")
    );
    user.post(draft, &form).await.expect_status(200);
    review_and_start(user, draft).await
}

async fn copy(user: &Browser, campaign: &str) -> String {
    let id = campaign.rsplit('/').next().unwrap_or_default();
    let form = format!("origin=copy%3D{id}&name=Copy&instance=number-0&content=Hi&next=on");
    target(user.post("/console/campaigns/new", &form).await)
}

#[tokio::test(flavor = "multi_thread")]
async fn copy_takes_the_group_as_it_is_now() -> Result<()> {
    let (scenario, user) = sender().await?;
    let leaving = join(&scenario, 1).await;
    let draft = prepare(&user, "step=recipients&source=groups&group_ids=1").await;
    let first = review_and_start(&user, &draft).await;
    api(
        &scenario,
        "DELETE",
        &format!("/contacts/{leaving}"),
        Value::Null,
    )
    .await;
    join(&scenario, 2).await;
    join(&scenario, 3).await;

    let second = review_and_start(&user, &copy(&user, &first).await).await;

    let people = user.get(&format!("{second}/people")).await.text();
    let has = |person| people.contains(&format!("+96650111000{person}"));
    assert_eq!([1, 2, 3].map(has), [false, true, true]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn all_contacts_are_chosen_without_a_group_and_copied() -> Result<()> {
    let (scenario, user) = sender().await?;
    let create = async |person: u8| {
        let contact = json!({ "phone_number": format!("+96650111000{person}") });
        api(&scenario, "POST", "/contacts", contact).await;
    };
    create(1).await;
    let draft = prepare(&user, "step=recipients&source=groups").await;
    let page = user.get(&format!("{draft}?step=recipients")).await.text();
    assert_has(&page, r#"<option value="all_contacts""#);
    let unticked = user.post(&format!("{draft}/start"), "revision=1").await;
    assert_eq!(unticked.status, 422);

    user.post(&draft, "step=recipients&source=all_contacts")
        .await;
    let review = user.get(&format!("{draft}?step=review")).await.text();
    let first = schedule_for_tomorrow(&user, &draft).await;
    create(2).await;
    let second = review_and_start(&user, &copy(&user, &first).await).await;

    assert_has(&review, "All contacts");
    let page = user.get(&first).await.text();
    assert_has(&page, "<bdi>All contacts</bdi>");
    assert_has(&page, "To include new contacts");
    assert_eq!(batch(&scenario, &first).await["taken"], 1);
    assert_eq!(batch(&scenario, &second).await["taken"], 2);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_keeps_the_list_and_sends_only_the_new_text() -> Result<()> {
    let (scenario, user) = sender().await?;
    let draft = prepare(&user, APPOINTMENTS).await;
    user.post(&draft, "name=Monday&instance=number-0&content=Hi+{{child}}")
        .await;
    let scheduled = schedule_for_tomorrow(&user, &draft).await;
    let page = user.get(&scheduled).await.text();
    for fact in ["monday.csv", "sender@", "Scheduled for"] {
        assert_has(&page, fact);
    }

    let draft = target(user.post(&format!("{scheduled}/edit"), "").await);
    assert!(batch(&scenario, &scheduled).await["start_at"].is_null());
    let again = user.post(&format!("{scheduled}/edit"), "").await;
    assert_eq!(target(again), draft);
    for (action, form) in [("start", "people=2"), ("change", "seen=1&name=Lost")] {
        let refused = user.post(&format!("{scheduled}/{action}"), form).await;
        assert_has(&refused.expect_status(409).text(), "is being edited");
    }
    let page = user.get(&scheduled).await.text();
    assert_has(&page, &format!(r#"href="{draft}">Open the edit"#));
    assert!(!page.contains("ready to send"), "{page}");
    user.post(
        &draft,
        "name=Monday&instance=number-0&content=Bye+{{child}}",
    )
    .await;
    user.post(&draft, "step=schedule").await;
    let edited = review_and_start(&user, &draft).await;

    let sent = async || {
        let page = api(&scenario, "GET", "/messages?status=read", Value::Null).await;
        let rows = page["data"].as_array().into_iter().flatten();
        Vec::from_iter(rows.map(|row| row["content"].clone()))
    };
    eventually(
        seconds(30),
        vec![json!("Bye Omar"), json!("Bye Sara")],
        sent,
    )
    .await;
    assert_eq!(batch(&scenario, &scheduled).await["state"], "cancelled");
    assert_eq!(
        user.get("/console/campaigns")
            .await
            .text()
            .matches("Monday")
            .count(),
        1
    );
    assert_has(&user.get(&edited).await.text(), "monday.csv");
    user.post(&format!("{edited}/edit"), "")
        .await
        .expect_status(409);
    let next_week = user.get(&copy(&user, &edited).await).await.text();
    assert_has(&next_week, r#"<option value="file" selected>"#);
    overtaken_edit_becomes_a_new_draft(&scenario, &user).await;
    Ok(())
}

async fn overtaken_edit_becomes_a_new_draft(scenario: &Scenario, user: &Browser) {
    let scheduled = schedule_for_tomorrow(user, &prepare(user, APPOINTMENTS).await).await;
    let draft = target(user.post(&format!("{scheduled}/edit"), "").await);
    user.post(&draft, "name=Late&instance=number-0&content=Corrected")
        .await;
    let id = &batch(scenario, &scheduled).await["id"];
    api(scenario, "POST", &format!("/batches/{id}/start"), json!({})).await;

    assert_eq!(
        target(user.post(&format!("{draft}/start"), "").await),
        draft
    );
    assert_has(&user.get(&draft).await.text(), "can no longer replace it");
    let copy = target(user.post(&format!("{draft}/copy"), "").await);
    assert_has(&user.get(&copy).await.text(), "Corrected");
}

#[tokio::test(flavor = "multi_thread")]
async fn older_tab_overwrites_only_when_its_user_says_so() -> Result<()> {
    let (_scenario, user) = sender().await?;
    let draft = prepare(&user, "step=recipients&source=groups").await;
    let open = async || {
        let page = user.get(&format!("{draft}?step=message")).await.text();
        let [tab, seen] = ["tab", "seen"].map(|name| value_of(&page, name).to_owned());
        format!("instance=number-0&name=Autumn&tab={tab}&seen={seen}")
    };
    let text = async || user.get(&format!("{draft}?step=message")).await.text();
    let (older, newer) = (open().await, open().await);
    for content in ["Newer", "Newest"] {
        user.post(&draft, &format!("{newer}&content={content}"))
            .await
            .expect_status(200);
    }

    let refused = user
        .post(&draft, &format!("{older}&content=Older&next=on"))
        .await;

    assert_has(&refused.expect_status(409).text(), "name=\"overwrite\"");
    assert_has(&text().await, "Newest");
    user.post(&draft, &format!("{older}&content=Older&overwrite=on"))
        .await
        .expect_status(200);
    assert_has(&text().await, "Older");
    user.post(&draft, &format!("{newer}&content=Again"))
        .await
        .expect_status(409);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_scheduled_start_needs_attention() -> Result<()> {
    let (scenario, user) = sender().await?;
    join(&scenario, 1).await;
    let draft = prepare(&user, "step=recipients&source=groups&group_ids=1").await;
    let route = schedule_for_tomorrow(&user, &draft)
        .await
        .replace("/console/campaigns", "/batches");
    let soon = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(2);

    api(
        &scenario,
        "PATCH",
        &route,
        json!({ "start_at": soon.to_string(), "max_people": 0 }),
    )
    .await;

    let is_shown = async || user.get("/console/").await.text().contains("did not start");
    eventually(seconds(30), true, is_shown).await;
    assert_has(
        &user.get("/console/campaigns").await.text(),
        "Did not start",
    );
    Ok(())
}
