//! A campaign meets a dropped list, a wrong token and an outage. The batch says what to do, and in
//! the end each person has the message once.

use std::collections::BTreeSet;

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::ACCESS_TOKEN;
use zajil_tests::cloud_api::{CloudScenario, CloudScenarioBuilder, appointment_template};
use zajil_tests::load::phone_number;
use zajil_tests::operator::Pace;
use zajil_tests::program;
use zajil_tests::wait::{seconds, until};

async fn sealed(scenario: &CloudScenario, rows: u32) -> String {
    let (customer, template) = (&scenario.customer, appointment_template());
    let new =
        json!({ "name": "autumn", "instance": scenario.instance, "channel_template": template });
    let batch = customer.create_batch(&new).await;
    let list: String = (0..rows).map(|n| phone_number(n) + "\n").collect();
    customer.upload(&batch, format!("phone\n{list}")).await;
    customer.must_post(&format!("{batch}/seal")).await;
    batch
}

async fn start(scenario: &CloudScenario, rows: u32) -> String {
    let batch = sealed(scenario, rows).await;
    scenario.customer.must_post(&format!("{batch}/start")).await;
    batch
}

async fn await_value(scenario: &CloudScenario, path: &str, at: &str, value: Value) -> Value {
    until(&format!("{at} is {value}"), seconds(60), async || {
        let found = scenario.customer.get(path).await.data();
        (found.pointer(at) == Some(&value)).then_some(found)
    })
    .await
}

/// Returns the exit code and the output of `zajil campaign`.
async fn zajil_batch(scenario: &CloudScenario, words: &[&str]) -> Result<(Option<i32>, String)> {
    let url = format!(
        "http://{}",
        scenario.node.addresses().api().expect("the node runs")
    );
    let mut command = program::command(&[&["batch"], words].concat(), scenario.folder.path());
    command.args(["--url", &url, "--key", &scenario.account.key]);
    let output = command.output().await?;
    Ok((output.status.code(), String::from_utf8(output.stdout)?))
}

fn assert_each_has_it_once(scenario: &CloudScenario, people: usize) {
    let shown = scenario
        .cloud_api
        .frames()
        .into_iter()
        .filter(|it| it.shown);
    let shown: Vec<_> = shown.map(|it| it.recipient).collect();
    assert_eq!(
        (shown.len(), BTreeSet::from_iter(&shown).len()),
        (people, people)
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn dropped_list_pauses_and_is_retried() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let dropped = json!([{ "fault": { "failed": { "code": 135_000 } }, "probability": 1 }]);
    scenario.cloud_api.set_faults(dropped).await;
    let batch = start(&scenario, 700).await;
    let id = batch.trim_start_matches("/batches/");

    let (code, shown) = zajil_batch(&scenario, &["show", id, "--follow"]).await?;

    assert_eq!(code, Some(1), "{shown}");
    for words in [
        "Paused automatically",
        "failed as dropped",
        "WhatsApp says",
        "zajil campaign resume",
    ] {
        assert!(shown.contains(words), "{shown}");
    }
    let early = scenario
        .customer
        .post(&format!("{batch}/retry"), &json!({}))
        .await;
    early.expect_status(409);
    scenario.cloud_api.set_faults(json!([])).await;
    scenario
        .customer
        .must_post(&format!("{batch}/resume"))
        .await;
    await_value(&scenario, &batch, "/state", json!("finished")).await;
    let (_, retry) = zajil_batch(&scenario, &["retry", id, "--json"]).await?;
    let retry = serde_json::from_str::<Value>(&retry)?["id"].to_string();
    zajil_batch(&scenario, &["start", &retry]).await?;
    assert_eq!(
        zajil_batch(&scenario, &["show", &retry, "--follow"])
            .await?
            .0,
        Some(0)
    );
    assert_each_has_it_once(&scenario, 700);
    let (_, report) = zajil_batch(&scenario, &["report", id, "--with-attempts=false"]).await?;
    // The report ends with the first row, which is on line 2 of the list.
    assert!(
        report.trim_end().ends_with(",dropped,135000,0,2,,,,,,,"),
        "{report}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn undeliverable_row_is_retried_only_on_request() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let refused = json!([{ "fault": { "error": { "code": 131_026 } }, "probability": 1 }]);
    scenario.cloud_api.set_faults(refused).await;
    let batch = start(&scenario, 1).await;
    let shown = await_value(&scenario, &batch, "/state", json!("finished")).await;
    let (customer, path) = (&scenario.customer, format!("{batch}/retry"));

    let by_default = customer.post(&path, &json!({})).await;
    let named = json!({ "reasons": ["131026"] });
    let on_request = customer.post(&path, &named).await;

    assert_eq!(shown["failures"][0]["reason"], "no_such_recipient");
    by_default.expect_status(409);
    on_request.expect_status(201);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_token_is_named_and_repaired() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let refused = json!([{ "fault": { "error": { "code": 190 } }, "probability": 1 }]);
    scenario.cloud_api.set_faults(refused).await;

    let batch = start(&scenario, 50).await;

    let shown = await_value(
        &scenario,
        &batch,
        "/waiting/0/hold/reason",
        json!("invalid_token"),
    )
    .await;
    let wait = &shown["waiting"][0];
    assert!(
        shown["eta"].is_null() && wait["hold"]["trace_id"].is_string(),
        "{shown}"
    );
    assert!(
        wait["remedy"].to_string().contains("zajil number update"),
        "{wait}"
    );
    let blocked = r#"zajil_instances_blocked{reason="invalid_token"}"#;
    assert_eq!(scenario.node.metric(blocked).await, Some(1.0));
    scenario.cloud_api.set_faults(json!([])).await;
    let (path, secrets) = (
        format!("/instances/{}", scenario.instance),
        json!({ "secrets": { "access_token": ACCESS_TOKEN } }),
    );
    let changed =
        scenario
            .operator
            .dashboard(scenario.account.id, Method::PATCH, &path, Some(secrets));
    changed.await.expect_status(200);
    await_value(&scenario, &batch, "/state", json!("finished")).await;
    assert_each_has_it_once(&scenario, 50);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn outage_stops_the_number_until_a_probe_succeeds() -> Result<()> {
    // Until the first ack, two seconds of this rate can be in flight, however slow the machine is.
    let pace = Pace::new(25.0, 10);
    let scenario = CloudScenarioBuilder::new().pace(pace).start().await?;
    let set = async |script| {
        scenario
            .cloud_api
            .command(Method::PUT, "script", &script)
            .await
    };
    let batch = sealed(&scenario, 120).await;

    set(json!({ "outage": "all" })).await;
    scenario.customer.must_post(&format!("{batch}/start")).await;
    await_value(&scenario, &batch, "/waiting/0/cause", json!("outage")).await;
    tokio::time::sleep(seconds(4)).await;
    set(json!({})).await;

    await_value(&scenario, &batch, "/by_status/pending", json!(0)).await;
    until("at most 55 messages are lost", seconds(20), async || {
        (scenario.cloud_api.request_count() >= 120 - 55).then_some(())
    })
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_message_shows_the_words_and_ids_of_meta() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let held = json!([{ "fault": "held_then_dropped", "probability": 1 }]);
    let late = json!({ "sent": { "min_ms": 5_000, "max_ms": 5_000 } });
    let script = json!({ "faults": held, "statuses": late });
    scenario
        .cloud_api
        .command(Method::PUT, "script", &script)
        .await;

    let batch = start(&scenario, 1).await;

    await_value(&scenario, &batch, "/held_back", json!(1)).await;
    let id = &scenario.customer.list().await[0]["id"];
    let message = await_value(
        &scenario,
        &format!("/messages/{id}"),
        "/status",
        json!("failed"),
    )
    .await;
    assert!(
        message["channel_message_id"]
            .to_string()
            .starts_with("\"wamid."),
        "{message}"
    );
    assert!(
        message["error"]["detail"].is_string() && message["held_back"].is_null(),
        "{message}"
    );
    let instance = format!("/instances/{}", scenario.instance);
    await_value(
        &scenario,
        &instance,
        "/holds/0/channel_code",
        json!(132_015),
    )
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn free_text_to_people_without_a_window_gets_a_warning() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let customer = &scenario.customer;
    scenario
        .cloud_api
        .receive_text(&phone_number(0), "hello")
        .await;
    until("the reply is stored", seconds(30), async || {
        customer.inbound().await.pop()
    })
    .await;
    let mut new = json!({ "name": "autumn", "instance": scenario.instance, "content": "Hello" });
    let batch = customer.create_batch(&new).await;
    let list: String = (0..3).map(|n| phone_number(n) + "\n").collect();
    customer.upload(&batch, format!("phone\n{list}")).await;

    let started = customer
        .post(&format!("{batch}/start"), &json!({}))
        .await
        .json();

    assert!(
        started["warnings"][0]
            .to_string()
            .starts_with("\"2 of 3 recipients"),
        "{started}"
    );
    new["auto_pause"] = json!({ "faild_percent": 25 });
    let refused = customer
        .post("/batches", &new)
        .await
        .expect_status(422)
        .json();
    assert!(
        refused["errors"]["auto_pause.faild_percent"].is_array(),
        "{refused}"
    );
    Ok(())
}
