//! Routes of the Dashboard API that give the console its figures.

use anyhow::Result;
use serde_json::{Value, json};
use zajil_tests::http::RequestOptions;
use zajil_tests::scenario::{Scenario, ScenarioBuilder};
use zajil_tests::wait::{eventually, seconds};

use super::browser::{Browser, PERSON, api};

/// Reads one field of all entries, one entry to a page.
async fn listed(scenario: &Scenario, path: &str, field: &str) -> Vec<Value> {
    let (mut values, mut cursor) = (Vec::new(), Some(String::new()));
    while let Some(at) = cursor {
        let mut page = api(
            scenario,
            "GET",
            &format!("/overview/{path}&per_page=1&cursor={at}"),
            json!({}),
        )
        .await;
        values.push(page["data"][0][field].take());
        cursor = page["next_cursor"].as_str().map(str::to_owned);
    }
    values
}

#[tokio::test(flavor = "multi_thread")]
async fn overview_counts_outcomes_and_names_problems() -> Result<()> {
    let script = json!({ "refusals": [{ "class": "no_such_recipient", "recipients": ["0000"] }] });
    let scenario = ScenarioBuilder::new()
        .script(script)
        .paces(&[(100.0, 10); 3])
        .start()
        .await?;
    api(&scenario, "POST", "/instances/number-1/pause", json!({})).await;
    for (number, to) in [(0, PERSON), (2, PERSON), (0, "+966501110000"), (1, PERSON)] {
        let message =
            json!({ "instance": scenario.instances[number], "recipient": to, "content": "Hi" });
        api(&scenario, "POST", "/messages/send", message).await;
    }

    eventually(seconds(60), json!([2, 1, 1, "paused"]), async || {
        let it = api(&scenario, "GET", "/overview", json!({})).await;
        let sum = |name| {
            it["minutes"]
                .as_array()
                .unwrap()
                .iter()
                .filter_map(|minute| minute[name].as_u64())
                .sum::<u64>()
        };
        json!([
            sum("sent"),
            sum("failed"),
            it["waiting"],
            it["troubled"][0]["problem"]
        ])
    })
    .await;
    assert_eq!(
        listed(&scenario, "instances?search=", "waiting").await,
        [0, 1, 0]
    );
    assert_eq!(
        listed(&scenario, "instances?attention=true", "instance_name").await,
        ["number-1"]
    );
    assert_eq!(
        listed(&scenario, "instances?search=ER-2", "instance_name").await,
        ["number-2"]
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn batches_are_paged_by_state() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    for (name, command) in [("a", "start"), ("b", "cancel"), ("c", "start")] {
        let batch = api(
            &scenario,
            "POST",
            "/batches",
            json!({ "name": name, "instance": "number-0", "content": "Hi" }),
        )
        .await;
        api(
            &scenario,
            "POST",
            &format!("/batches/{}/{command}", batch["id"]),
            json!({}),
        )
        .await;
    }

    assert_eq!(
        listed(&scenario, "batches?state=", "name").await,
        ["c", "b", "a"]
    );
    assert_eq!(
        listed(&scenario, "batches?state=running", "name").await,
        ["c", "a"]
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn admin_cannot_become_an_operator() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let viewer = Browser::signed_in(&scenario, scenario.account.id, "viewer").await;
    let path = format!(
        "/users/{}",
        api(&scenario, "GET", "/users", json!({})).await[0]["id"]
    );
    let admin = Browser::signed_in(&scenario, scenario.account.id, "admin").await;
    let as_admin = async |body| {
        let token = admin.cookie.split(['=', ';']).nth(1).unwrap();
        let options = RequestOptions::json(&body).with("authorization", format!("Bearer {token}"));
        admin
            .call("PATCH", &format!("/api/v1/dashboard{path}"), options)
            .await
    };

    as_admin(json!({ "operator": true }))
        .await
        .expect_status(403);
    api(&scenario, "PATCH", &path, json!({ "operator": true })).await;
    viewer.get("/console/cluster").await.expect_status(200);
    assert_eq!(
        as_admin(json!({ "password": "known to me" })).await.data()["operator"],
        false
    );
    Ok(())
}
