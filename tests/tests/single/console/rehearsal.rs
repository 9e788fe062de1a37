//! Messages of a simulated number take nothing away from the real numbers of their account.

use anyhow::Result;
use http::Method;
use serde_json::json;
use zajil_tests::cloud_api::CloudScenario;
use zajil_tests::http::RequestOptions;
use zajil_tests::operator::Pace;
use zajil_tests::wait::{eventually, seconds};

use super::browser::{Browser, PERSON};

/// Sends marketing, and returns its status, or the reason of its failure.
async fn offer(scenario: &CloudScenario, instance: u64) -> String {
    let message = json!({
        "instance": instance, "recipient": PERSON, "content": "Offer", "purpose": "marketing",
    });
    let sent = scenario.customer.post("/messages/send", &message).await;
    let id = zajil_tests::customer::ids(&sent.expect_status(201))[0];
    let path = format!("/messages/{id}/status");
    let status = async || scenario.customer.must_get(&path).await;
    let has_ended = async || matches!(status().await["status"].as_str(), Some("read" | "failed"));
    eventually(seconds(30), true, has_ended).await;
    let status = status().await;
    let reason = status["error"]["code"].as_str();
    reason.unwrap_or("read").to_owned()
}

async fn start() -> Result<(CloudScenario, u64)> {
    let scenario = CloudScenario::start_default().await?;
    let (operator, account) = (&scenario.operator, scenario.account.id);
    let simulated = operator
        .create_simulator_instance(account, "rehearsal", Pace::new(10.0, 10), json!({}))
        .await;
    let cap = json!({ "marketing_cap": { "messages": 1, "days": 7 } });
    let changed = operator.dashboard(account, Method::PATCH, "/account", Some(cap));
    changed.await.expect_status(200);
    Ok((scenario, simulated))
}

#[tokio::test(flavor = "multi_thread")]
async fn rehearsal_uses_no_place_in_the_cap_and_no_total() -> Result<()> {
    let (scenario, simulated) = start().await?;
    scenario.cloud_api.receive_text(PERSON, "Hello").await;
    let received = async || {
        scenario
            .customer
            .must_get("/messages/inbound")
            .await
            .to_string()
    };
    eventually(seconds(30), true, async || {
        received().await.contains("Hello")
    })
    .await;

    let mut endings = Vec::new();
    for instance in [simulated, simulated, scenario.instance, scenario.instance] {
        endings.push(offer(&scenario, instance).await);
    }

    assert_eq!(endings, ["read", "marketing_cap", "read", "marketing_cap"]);
    for (query, total) in [("", 4), ("?real_only=true", 2)] {
        let stats = scenario.customer.must_get(&format!("/stats{query}")).await;
        let (account, path) = (scenario.account.id, format!("/overview{query}"));
        let overview = scenario
            .operator
            .dashboard(account, Method::GET, &path, None);
        let overview = overview.await.expect_status(200).data();
        assert_eq!([&stats["total"], &overview["total"]], [total; 2]);
        assert_eq!(stats["skipped"], total / 2);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn person_is_not_answered_through_a_simulated_number() -> Result<()> {
    let (scenario, simulated) = start().await?;
    let user = Browser::at_node(&scenario.node)
        .sign_in(&scenario.operator, scenario.account.id, "sender")
        .await;
    offer(&scenario, simulated).await;

    let page = user.get(&format!("/console/people/{PERSON}")).await.text();

    assert!(
        !page.contains("Offer") && !page.contains("/answer\""),
        "{page}"
    );
    let asked = user
        .get(&format!("/console/people/{PERSON}?simulated=on"))
        .await
        .text();
    assert!(
        asked.contains("Offer") && asked.contains("(simulated)"),
        "{asked}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn simulated_number_is_not_proposed_or_listed_beside_a_real_one() -> Result<()> {
    let (scenario, simulated) = start().await?;
    let user = Browser::at_node(&scenario.node)
        .sign_in(&scenario.operator, scenario.account.id, "sender")
        .await;
    offer(&scenario, simulated).await;
    let remembering = RequestOptions::empty().with("cookie", "zajil_last_instance=rehearsal");

    let form = user
        .call("GET", "/console/campaigns/new", remembering)
        .await
        .text();

    assert!(form.contains(r#"<option value="rehearsal">"#), "{form}");
    assert!(!user.get("/console/messages").await.text().contains("Offer"));
    let filtered = user
        .get("/console/messages?instance=rehearsal")
        .await
        .text();
    assert!(filtered.contains("Offer"), "{filtered}");
    Ok(())
}
