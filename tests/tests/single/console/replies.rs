//! The pages of replies, and the answer in a conversation.

use anyhow::Result;
use http::Method;
use serde_json::json;
use zajil_tests::cloud_api::{CloudScenario, instance_request};
use zajil_tests::wait::{eventually, seconds};

use super::browser::{Browser, PERSON};
use super::settings::value_of;
use crate::meta_posts::{echo, post_twice};

const SUPPORT: &str = "200000000000002";

async fn start() -> Result<(CloudScenario, Browser)> {
    let scenario = CloudScenario::start_default().await?;
    let user = Browser::at_node(&scenario.node)
        .sign_in(&scenario.operator, scenario.account.id, "sender")
        .await;
    Ok((scenario, user))
}

async fn sees(user: &Browser, path: &str, text: &str) {
    eventually(seconds(30), None, async || {
        Some(user.get(path).await.text()).filter(|page| !page.contains(text))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn answer_leaves_through_the_number_last_written_to() -> Result<()> {
    let ((scenario, user), path) = (start().await?, format!("/console/people/{PERSON}"));
    let support = Some(instance_request("support", SUPPORT));
    scenario
        .operator
        .dashboard(scenario.account.id, Method::POST, "/instances", support)
        .await
        .expect_status(201);
    scenario.cloud_api.receive_text(PERSON, "Hello").await;
    sees(&user, "/console/", "1 person is waiting for a reply").await;
    let question = json!({ "from": PERSON, "to": SUPPORT, "text": "My parcel?" });
    scenario
        .cloud_api
        .command(Method::POST, "inbound", &question)
        .await;
    sees(&user, "/console/replies", "My parcel?").await;

    let page = user.get(&path).await.text();
    let options = page.split("<option value=\"").skip(1);
    let numbers = Vec::from_iter(options.filter_map(|rest| rest.split('"').next()));
    assert_eq!(numbers[1..], [scenario.instance.to_string()]);
    let form = format!(
        "instance={}&recipient=%2B{}&content=Today",
        numbers[0],
        &PERSON[1..]
    );
    user.post(&format!("{path}/answer"), &form)
        .await
        .expect_status(303);
    sees(&user, &path, "Replied").await;
    assert_eq!(scenario.cloud_api.ledger()[0].phone_number_id, SUPPORT);
    assert!(
        !user
            .get("/console/")
            .await
            .text()
            .contains("waiting for a reply")
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn answer_in_the_business_app_ends_the_wait() -> Result<()> {
    let ((scenario, user), path) = (start().await?, format!("/console/people/{PERSON}"));
    scenario.cloud_api.receive_text(PERSON, "Size 42?").await;
    sees(&user, "/console/", "1 person is waiting for a reply").await;

    post_twice(&scenario, &echo("It is in stock")).await;

    for text in ["It is in stock", "Sent outside Zajil", "Replied"] {
        sees(&user, &path, text).await;
    }
    assert!(
        !user
            .get("/console/")
            .await
            .text()
            .contains("waiting for a reply")
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn possible_opt_out_is_decided_with_one_post() -> Result<()> {
    let ((scenario, user), path) = (start().await?, "/console/replies/opt-outs");
    for (digits, decision, scope) in [
        ("966501110001", "all", json!("all")),
        ("966501110002", "marketing", json!("marketing")),
        ("966501110003", "dismiss", json!(null)),
    ] {
        scenario
            .cloud_api
            .receive_text(&format!("+{digits}"), "Wrong number")
            .await;
        sees(&user, path, digits).await;
        let form = format!("phone_number=%2B{digits}");
        assert_ne!(user.post(path, &form).await.status, 303);
        user.post(path, &format!("{form}&decision={decision}"))
            .await
            .expect_status(303);

        let person = scenario
            .customer
            .get(&format!("/people/+{digits}"))
            .await
            .data();
        assert_eq!(person["opt_outs"][0]["scope"], scope);
        assert!(!user.get(path).await.text().contains(digits));
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn answer_asks_again_after_a_colleague_has_answered() -> Result<()> {
    let ((scenario, user), path) = (start().await?, format!("/console/people/{PERSON}"));
    scenario
        .cloud_api
        .receive_text(PERSON, "Do you ship?")
        .await;
    sees(&user, &path, "Do you ship?").await;
    let opened = user.get(&path).await.text();
    assert!(opened.contains("Mark as done"));
    let answer = async |page: &str, text: &str| {
        let (instance, seen) = (scenario.instance, value_of(page, "last_seen_id"));
        let fields = format!("instance={instance}&last_seen_id={seen}&content={text}&key={text}");
        let form = format!("{fields}&recipient=%2B{}", &PERSON[1..]);
        user.post(&format!("{path}/answer"), &form).await
    };
    // A repeated request does not stumble over its own message.
    for _ in 0..2 {
        answer(&opened, "Certainly").await.expect_status(303);
    }

    let asked = answer(&opened, "Never").await.expect_status(409).text();

    assert!(asked.contains("Your team wrote:") && asked.contains("Certainly"));
    answer(&asked, "Never").await.expect_status(303);
    eventually(seconds(30), 2, async || scenario.cloud_api.ledger().len()).await;
    Ok(())
}
