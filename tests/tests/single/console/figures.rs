//! A campaign has the same figures in its review, on its page, after an edit and in `zajil status`.

use anyhow::Result;
use serde_json::json;
use zajil_tests::http::RequestOptions;
use zajil_tests::program;

use super::browser::Browser;
use super::drafts::{prepare, target};
use super::editing::{review_and_start, sender};
use super::settings::{Shop, assert_has};

/// Returns the values under a label, without their markup.
fn values(page: &str, label: &str) -> Vec<String> {
    let value = |rest: &str| {
        let markup = rest.split("</dd>").next().unwrap_or_default();
        let texts = markup.split('<').filter_map(|tag| tag.split_once('>'));
        texts.map(|(_, text)| text.trim()).collect()
    };
    let term = format!("<dt>{label}</dt>");
    page.split(&term).skip(1).map(value).collect()
}

async fn review(user: &Browser, draft: &str) -> String {
    let path = format!("{draft}?step=review");
    poll(user, &path).await
}

async fn poll(user: &Browser, path: &str) -> String {
    let options = RequestOptions::empty().with("x-console", "poll");
    let page = user.call("GET", path, options).await;
    page.expect_status(200).text()
}

#[tokio::test(flavor = "multi_thread")]
async fn forecast_begins_at_the_start_time_everywhere() -> Result<()> {
    let (scenario, user) = sender().await?;
    let people = String::from_iter((10..70).map(|n| format!("+9665011100{n}\n")));
    let draft = prepare(&user, &format!("step=recipients\nphone\n{people}")).await;
    let day = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(18 * 24);
    let day = day.strftime("%Y-%m-%d");
    let form = format!("step=schedule&start_at={day}T09:00&end_at={day}T10:00&rate=4&per=hour");
    user.post(&draft, &form).await.expect_status(200);
    let forecast = |page: &str| {
        let labels = [
            "Expected to expire",
            "Estimated finish",
            "Reaching everyone would take until",
        ];
        labels.map(|label| values(page, label))
    };

    let reviewed = forecast(&review(&user, &draft).await);
    let campaign = review_and_start(&user, &draft).await;
    let page = user.get(&campaign).await.text();
    let status = program::run(&["status", "--data-dir", "data"], scenario.folder.path()).await?;
    let draft = target(user.post(&format!("{campaign}/edit"), "").await);
    let edited = review(&user, &draft).await;

    assert_eq!(reviewed[0], ["57"]);
    assert_eq!(forecast(&page), reviewed);
    assert_eq!(forecast(&edited), reviewed);
    assert!(!edited.contains("other campaigns and drafts"), "{edited}");
    assert_has(&status, "about 57 messages will expire unsent");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn review_and_page_count_the_same_skipped_rows() -> Result<()> {
    let (scenario, user) = sender().await?;
    let opt_out = json!({ "phone_number": "+966501110002" });
    let added = scenario.customer.post("/suppressions", &opt_out).await;
    assert!(added.is_success(), "{}", added.text());
    let list = "step=recipients\nphone,Opt-in\n+966501110001,yes\n+966501110002,yes\n\
        +966501110003,no\n+966501110004,no\n+966501110005,yes\n+966501110005,no\n";
    let draft = prepare(&user, list).await;

    let reviewed = review(&user, &draft).await;
    let campaign = review_and_start(&user, &draft).await;
    let page = user.get(&campaign).await.text();

    for page in [reviewed, page] {
        let labels = ["No consent", "Already opted out", "Filtered out"];
        assert_eq!(
            labels.map(|label| values(&page, label).concat()),
            ["4", "1", ""]
        );
    }
    let opted_out = format!("{campaign}/left-out?reason=opted_out");
    assert_has(&user.get(&campaign).await.text(), &opted_out);
    let listed = user.get(&opted_out).await.text();
    assert_eq!(listed.matches("?batch_id=").count(), 1);
    let id = campaign.rsplit('/').next().unwrap_or_default();
    let person = format!("/console/people/%2B966501110002?batch_id={id}");
    assert_has(&listed, &person);
    assert_has(&user.get(&person).await.text(), "Line 3: Already opted out");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn open_page_loses_the_expected_cost_at_the_start() -> Result<()> {
    let shop = Shop::open().await?;
    let id = shop.draft().await;
    let path = format!("/console/campaigns/{id}");
    let with_version = |page: &str| {
        let version = page.split("data-version=\"").nth(1).unwrap_or_default();
        format!(
            "{path}?about={}",
            version.split('"').next().unwrap_or_default()
        )
    };
    let before = shop.admin.get(&path).await.text();
    let unchanged = poll(&shop.admin, &with_version(&before)).await;

    shop.save(&format!("/campaigns/{id}/start"), "").await;
    shop.await_value(&format!("/batches/{id}"), "/cost/billable", json!(3))
        .await;
    let started = poll(&shop.admin, &with_version(&before)).await;
    let later = poll(&shop.admin, &with_version(&started)).await;

    let pages = [&before, &unchanged, &started, &later];
    let has_about = pages.map(|page| page.contains("id=\"about\""));
    assert_eq!(has_about, [true, false, true, false]);
    let costs = pages.map(|page| values(page, "Estimated cost").len());
    assert_eq!(costs, [1, 0, 1, 1]);
    Ok(())
}
