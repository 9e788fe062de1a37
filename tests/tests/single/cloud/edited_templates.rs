//! A campaign sends only the text that was reviewed, and a translation disturbs nothing.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::WABA_ID;
use zajil_model::message::lifecycle::Status;
use zajil_model::problem::{self, code};
use zajil_tests::cloud_api::{CloudScenario, appointment_template};
use zajil_tests::customer::ids;
use zajil_tests::load::phone_number;
use zajil_tests::wait::seconds;
use zajil_tests::{eventually, until};

use crate::cloud::routes::set_up;
use crate::cloud::templates::{await_stored, change, send};
use crate::graph::changes;
use crate::graph::changes::Bot;

const REWORDED: &str = "Come on {{1}}, dear {{2}}.";
const WITH_THIRD_VARIABLE: &str = "Hello {{1}}, come on {{2}} at {{3}}.";

/// Creates a sealed draft with the template `appointment`, and returns its path.
async fn draft(scenario: &CloudScenario, rows: u32, fields: Value) -> String {
    let mut batch = fields;
    (batch["name"], batch["instance"]) = (json!("visits"), json!(scenario.instance));
    batch["channel_template"] = appointment_template();
    let customer = &scenario.customer;
    let batch = customer.create_batch(&batch).await;
    let rows = String::from_iter((0..rows).map(|row| phone_number(row) + "\n"));
    customer.upload(&batch, format!("phone\n{rows}")).await;
    customer.must_post(&format!("{batch}/seal")).await;
    batch
}

async fn edit(scenario: &CloudScenario, text: &str, status: &str) {
    let components = json!([{ "type": "BODY", "text": text }]);
    let edit = json!({ "name": "appointment", "components": components, "status": status });
    change(scenario, edit).await;
}

/// Waits until a field of a batch is set, and returns the batch.
async fn await_field(scenario: &CloudScenario, batch: &str, field: &str) -> Value {
    until(field, seconds(30), async || {
        Some(scenario.customer.must_get(batch).await).filter(|shown| !shown[field].is_null())
    })
    .await
}

async fn accept(scenario: &CloudScenario, shown: &Value) -> Result<String> {
    let version = shown["template_change"]["version"]
        .as_str()
        .unwrap_or_default();
    let command = format!("campaign accept-template {} {version}", shown["id"]);
    scenario.run_command(&command, &[]).await
}

async fn await_all_read(scenario: &CloudScenario, rows: u64) {
    let read = async || scenario.customer.count(Status::Read).await;
    eventually(seconds(60), rows, read).await;
}

fn shown_count(scenario: &CloudScenario) -> usize {
    let lines = scenario.cloud_api.ledger();
    lines.iter().filter(|line| line.shown).count()
}

fn in_seconds(count: i64) -> String {
    (jiff::Timestamp::now() + jiff::SignedDuration::from_secs(count)).to_string()
}

#[tokio::test(flavor = "multi_thread")]
async fn running_campaign_waits_until_the_edit_is_accepted() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    // Without callbacks about templates, only Meta's refusal during the review reveals the edit.
    set_up(&scenario, json!({ "webhook_fields": ["messages"] })).await;
    let rate = json!({ "rate": { "count": 300, "per": "minute" } });
    let (batch, customer) = (draft(&scenario, 40, rate).await, &scenario.customer);
    customer.must_post(&format!("{batch}/start")).await;
    until("a row leaves", seconds(20), async || {
        (shown_count(&scenario) > 0).then_some(())
    })
    .await;

    edit(&scenario, REWORDED, "PENDING").await;
    let paused = await_field(&scenario, &batch, "pause").await;
    let sent_before = shown_count(&scenario);
    edit(&scenario, REWORDED, "APPROVED").await;
    scenario
        .run_command("template sync --number cloud-0", &[])
        .await?;

    assert_eq!(paused["pause"]["rule"], "template_edited");
    let screen = scenario.run_command("campaign show visits", &[]).await?;
    assert!(
        screen.contains("مرحبا {{1}}") && screen.contains(REWORDED),
        "{screen}"
    );
    let resumed = customer.post(&format!("{batch}/resume"), &json!({})).await;
    assert_eq!((resumed.status, shown_count(&scenario)), (409, sent_before));
    accept(&scenario, &paused).await?;
    await_all_read(&scenario, 40).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn start_finds_an_edit_that_was_not_announced() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    set_up(&scenario, json!({ "webhook_fields": ["messages"] })).await;
    let (batch, customer) = (draft(&scenario, 3, json!({})).await, &scenario.customer);
    edit(&scenario, REWORDED, "APPROVED").await;

    let refused = customer.post(&format!("{batch}/start"), &json!({})).await;

    let cause = &refused.expect_status(409).json()["causes"][0];
    assert_eq!(cause["code"], code::TEMPLATE_EDITED_SINCE);
    let (path, unseen) = (
        format!("{batch}/accept-template"),
        json!({ "version": "1" }),
    );
    customer.post(&path, &unseen).await.expect_status(409);
    assert_eq!(shown_count(&scenario), 0);
    accept(&scenario, &customer.must_get(&batch).await).await?;
    await_all_read(&scenario, 3).await;
    Ok(())
}

/// Starts a slow campaign on an account that does not announce its edits.
async fn unannounced_campaign(scenario: &CloudScenario) -> String {
    set_up(scenario, json!({ "webhook_fields": ["messages"] })).await;
    let rate = json!({ "rate": { "count": 60, "per": "minute" } });
    let batch = draft(scenario, 200, rate).await;
    scenario.customer.must_post(&format!("{batch}/start")).await;
    batch
}

#[tokio::test(flavor = "multi_thread")]
async fn resume_finds_an_edit_right_after_the_start() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let (batch, customer) = (unannounced_campaign(&scenario).await, &scenario.customer);
    customer.must_post(&format!("{batch}/pause")).await;
    edit(&scenario, REWORDED, "APPROVED").await;

    let refused = customer.post(&format!("{batch}/resume"), &json!({})).await;

    let cause = &refused.expect_status(409).json()["causes"][0];
    assert_eq!(cause["code"], code::TEMPLATE_EDITED_SINCE);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn own_edit_pauses_a_campaign_unless_meta_refuses_it() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let (batch, customer) = (unannounced_campaign(&scenario).await, &scenario.customer);
    let state_after_edit = async |text: &str| {
        let edit = json!({
            "instance": scenario.instance, "name": "appointment",
            "components": [{ "type": "BODY", "text": text }],
            "examples": { "1": "Monday", "2": "Sara" },
        });
        let edited = customer.post("/channel-templates/edit", &edit).await;
        (
            edited.status == 200,
            customer.must_get(&batch).await["state"].take(),
        )
    };

    assert_eq!(state_after_edit(REWORDED).await, (true, json!("paused")));
    accept(
        &scenario,
        &await_field(&scenario, &batch, "template_change").await,
    )
    .await?;

    // Meta allows one edit a day.
    let second = state_after_edit("See you on {{1}}, dear {{2}}.").await;
    assert_eq!(second, (false, json!("running")));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn scheduled_campaign_with_other_variables_stays_a_draft() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let (batch, customer) = (draft(&scenario, 3, json!({})).await, &scenario.customer);
    let before = customer.must_get("/channel-templates").await;
    let mut listed = before.as_array().into_iter().flatten();
    let before = listed
        .find(|it| it["name"] == "appointment")
        .map(|it| &it["components"]);
    edit(&scenario, WITH_THIRD_VARIABLE, "APPROVED").await;
    let schedule = format!("campaign update visits --start-at {}", in_seconds(2));
    scenario.run_command(&schedule, &[]).await?;

    let shown = await_field(&scenario, &batch, "start_refusal").await;

    assert_eq!(
        shown["start_refusal"]["code"],
        code::TEMPLATE_VARIABLES_EDITED
    );
    assert!(accept(&scenario, &shown).await.is_err());
    assert_eq!(scenario.cloud_api.request_count(), 0);
    change(
        &scenario,
        json!({ "name": "appointment", "components": before }),
    )
    .await;
    await_stored(&scenario, "appointment", "parameters", json!(["1", "2"])).await;
    customer.must_post(&format!("{batch}/start")).await;
    await_all_read(&scenario, 3).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_and_deletion_name_their_campaigns() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let (batch, customer) = (draft(&scenario, 1, json!({})).await, &scenario.customer);
    let named = format!("visits ({})", batch.trim_start_matches("/batches/"));
    let template = json!({ "instance": scenario.instance, "name": "appointment" });
    let mut edit = template.clone();
    edit["components"] = json!([{ "type": "BODY", "text": REWORDED }]);
    edit["examples"] = json!({ "1": "Monday", "2": "Sara" });

    let edited = customer.post("/channel-templates/edit", &edit).await;
    let shown = await_field(&scenario, &batch, "template_change").await;
    accept(&scenario, &shown).await?;
    let deleted = customer.post("/channel-templates/delete", &template).await;

    let warning = |problem: problem::Problem| json!([problem.to_string()]);
    assert_eq!(
        edited.json()["warnings"],
        warning(problem::edit_affects_batches(&named))
    );
    assert_eq!(
        deleted.json()["warnings"],
        warning(problem::deletion_affects_batches(&named))
    );
    assert_eq!(customer.must_get(&batch).await["state"], "draft");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_message_fails_because_its_template_was_edited() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let customer = &scenario.customer;
    customer.pause(scenario.instance).await;
    let id = ids(&scenario
        .send_template(&phone_number(1), &appointment_template())
        .await)[0];
    edit(&scenario, WITH_THIRD_VARIABLE, "APPROVED").await;

    customer
        .must_post(&format!("/instances/{}/resume", scenario.instance))
        .await;

    customer.await_status(id, Status::Failed, seconds(20)).await;
    let message = customer.must_get(&format!("/messages/{id}")).await;
    assert_eq!(message["error"]["code"], "template_edited");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn request_without_language_keeps_its_language() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    set_up(&scenario, json!({ "approves_templates": false })).await;
    let login = json!({ "name": "login_code", "parameters": { "1": "4711" } });
    send(&scenario, &login, Status::Read).await;
    let body = json!({ "type": "BODY" });
    let arabic = json!({ "name": "login_code", "language": "ar", "category": "AUTHENTICATION",
        "components": [body] });
    let path = format!("{WABA_ID}/message_templates");
    scenario.cloud_api.call(Method::POST, &path, &arabic).await;

    let mut found = Vec::new();
    for status in ["PENDING", "REJECTED", "APPROVED"] {
        let review = json!({ "name": "login_code", "language": "ar", "status": status });
        change(&scenario, review).await;
        await_stored(
            &scenario,
            "login_code",
            "status",
            json!(status.to_lowercase()),
        )
        .await;
        let (response, message) = send(&scenario, &login, Status::Read).await;
        assert_eq!(message["payload"]["language"], "en_US");
        found.push(response["warnings"].clone());
    }

    let warning = problem::language_assumed("en_US", "ar, en_US").to_string();
    assert_eq!(found, [Value::Null, Value::Null, json!([warning])]);

    let review = json!({ "name": "login_code", "language": "en_US", "status": "PENDING" });
    change(&scenario, review).await;
    let sync = "template sync --number cloud-0";
    scenario.run_command(sync, &[]).await?;
    let refused = scenario.send_template(&phone_number(1), &login).await;
    let text = refused.expect_status(422).text();
    assert!(text.contains("in en_US"), "{text}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn campaign_that_cannot_start_is_posted_and_in_the_status() -> Result<()> {
    let scenario = changes::start().await?;
    let customer = &scenario.customer;
    let events = json!({ "events": ["batch.not_started", "batch.progress"] });
    let alarm = Bot::register(customer, events).await?;
    draft(&scenario, 1, json!({})).await;
    edit(&scenario, REWORDED, "APPROVED").await;

    let schedule = format!("campaign update visits --start-at {}", in_seconds(2));
    scenario.run_command(&schedule, &[]).await?;

    let post = alarm.posts(1).await.remove(0);
    assert_eq!(post["type"], "batch.not_started");
    assert_eq!(
        post["data"]["start_refusal"]["code"],
        code::TEMPLATE_EDITED_SINCE
    );
    let deliveries = alarm.deliveries(customer, 1).await;
    let kinds = Vec::from_iter(
        deliveries
            .as_array()
            .into_iter()
            .flatten()
            .map(|delivery| &delivery["event"]),
    );
    assert_eq!(kinds, ["batch.not_started"]);
    let status = scenario.run_command("status", &[]).await?;
    assert!(status.contains("campaign visits ("), "{status}");
    Ok(())
}
