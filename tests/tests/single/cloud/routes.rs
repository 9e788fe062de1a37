//! Marketing templates take the route that Meta allows, without anybody's help.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::WABA_ID;
use zajil_model::message::lifecycle::Status;
use zajil_model::problem;
use zajil_tests::cloud_api::{CloudScenario, CloudScenarioBuilder, appointment_template};
use zajil_tests::customer::ids;
use zajil_tests::load::phone_number;
use zajil_tests::operator::Pace;
use zajil_tests::wait::seconds;
use zajil_tests::{eventually, until};

use crate::cloud::templates::{await_stored, change, send};

const USE_OPTION: &str = "number update cloud-0 --option marketing_messages=true";

pub(crate) async fn set_up(scenario: &CloudScenario, setup: Value) {
    let cloud_api = &scenario.cloud_api;
    cloud_api.command(Method::PUT, "setup", &setup).await;
}

async fn start(setup: Value) -> Result<CloudScenario> {
    let script = json!({ "record_bodies": true });
    let scenario = CloudScenarioBuilder::new().script(script).start().await?;
    set_up(&scenario, setup).await;
    Ok(scenario)
}

fn offer() -> Value {
    json!({ "name": "autumn_offer", "parameters": { "1": "Sara", "2": "20 %" } })
}

/// Returns the billed category of each request, or its error code.
fn answers(scenario: &CloudScenario) -> Vec<String> {
    let lines = scenario.cloud_api.ledger().into_iter();
    Vec::from_iter(lines.map(|line| line.billed.unwrap_or_else(|| line.code.to_string())))
}

#[tokio::test(flavor = "multi_thread")]
async fn campaign_follows_an_account_that_closes_the_old_route() -> Result<()> {
    const ROWS: u32 = 1_000;
    let script = json!({ "limits": { "per_second": 1_000 } });
    let builder = CloudScenarioBuilder::new().pace(Pace::new(150.0, 15));
    let scenario = builder.script(script).start().await?;
    let (customer, cloud_api) = (&scenario.customer, &scenario.cloud_api);
    let batch = json!({ "name": "b", "instance": scenario.instance, "channel_template": offer() });
    let batch = customer.create_batch(&batch).await;
    let rows = String::from_iter((0..ROWS).map(|row| phone_number(row) + "\n"));
    customer.upload(&batch, format!("phone\n{rows}")).await;
    customer.must_post(&format!("{batch}/start")).await;
    until("rows leave", seconds(60), async || {
        (cloud_api.request_count() > 100).then_some(())
    })
    .await;

    set_up(&scenario, json!({ "requires_marketing_api": true })).await;

    let read = async || customer.count(Status::Read).await;
    eventually(seconds(120), u64::from(ROWS), read).await;
    let shown = cloud_api.ledger().into_iter().filter(|line| line.shown);
    assert_eq!(shown.count(), ROWS as usize);
    let mut answers = answers(&scenario);
    assert_eq!(answers.last().unwrap(), "marketing_lite");
    answers.retain(|answer| answer == "131063");
    assert!((1..200).contains(&answers.len()), "{answers:?}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn category_decides_and_not_the_purpose() -> Result<()> {
    let scenario = start(json!({})).await?;
    send(&scenario, &offer(), Status::Read).await;
    scenario.run_command(USE_OPTION, &[]).await?;
    let mut reminder = appointment_template();
    reminder["purpose"] = json!("marketing");

    send(&scenario, &reminder, Status::Read).await;
    send(&scenario, &offer(), Status::Read).await;

    assert_eq!(
        answers(&scenario),
        ["marketing", "utility", "marketing_lite"]
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn unannounced_move_to_utility_changes_the_route() -> Result<()> {
    let scenario = start(json!({ "webhook_fields": ["messages"] })).await?;
    scenario.run_command(USE_OPTION, &[]).await?;
    send(&scenario, &offer(), Status::Read).await;
    let moved = json!({ "name": "autumn_offer", "category": "UTILITY" });
    change(&scenario, moved).await;

    send(&scenario, &offer(), Status::Read).await;

    assert_eq!(answers(&scenario), ["marketing_lite", "134100", "utility"]);
    await_stored(&scenario, "autumn_offer", "category", json!("utility")).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn other_route_respects_an_opt_out_of_marketing() -> Result<()> {
    let closed = json!({ "webhook_fields": ["messages"], "requires_marketing_api": true });
    let scenario = start(closed.clone()).await?;
    send(&scenario, &appointment_template(), Status::Read).await;
    let opt_out = json!({ "phone_number": phone_number(1), "scope": "marketing" });
    let added = scenario.customer.post("/suppressions", &opt_out).await;
    added.expect_status(201);
    let moved = json!({ "name": "appointment", "category": "MARKETING" });
    change(&scenario, moved).await;
    // So only the refusal says that the template is marketing.
    let mut unreadable = closed;
    unreadable["is_call_limit_reached"] = json!(true);
    set_up(&scenario, unreadable).await;

    send(&scenario, &appointment_template(), Status::Suppressed).await;
    let other = scenario
        .send_template(&phone_number(2), &appointment_template())
        .await;
    scenario
        .customer
        .await_read(ids(&other)[0], seconds(20))
        .await;

    assert_eq!(answers(&scenario), ["utility", "131063", "marketing_lite"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn message_waits_until_the_account_has_joined() -> Result<()> {
    let closed =
        |joined| json!({ "requires_marketing_api": true, "has_joined_marketing_api": joined });
    let scenario = start(closed(false)).await?;
    let id = ids(&scenario.send_template(&phone_number(1), &offer()).await)[0];
    eventually(seconds(20), 1, async || scenario.holds().await.len()).await;
    assert_eq!(answers(&scenario), ["131063", "134102"]);

    set_up(&scenario, closed(true)).await;
    let advised = "template sync --number cloud-0";
    scenario.run_command(advised, &[]).await?;

    scenario.customer.await_read(id, seconds(20)).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn maximum_price_reaches_meta_and_chooses_the_route() -> Result<()> {
    let scenario = start(json!({})).await?;
    let create = "template create capped --number cloud-0 --language en_US \
                  --category marketing --max-price 2500 --body";
    scenario.run_command(create, &["Our sale begins."]).await?;
    await_stored(&scenario, "capped", "max_price", json!(2_500)).await;
    let edit = "template edit capped --number cloud-0 --max-price 3000";
    scenario.run_command(edit, &[]).await?;

    let (template, customer) = (json!({ "name": "capped" }), &scenario.customer);
    let batch = json!({ "name": "b", "instance": scenario.instance, "channel_template": template });
    let created = customer.post("/batches", &batch).await.json();
    send(&scenario, &template, Status::Read).await;

    let warning = problem::max_price(3_000).to_string();
    assert_eq!(created["warnings"], json!([warning]));
    assert_eq!(answers(&scenario), ["marketing_lite_dynamic"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn campaign_warns_of_a_raised_price_and_broken_link() -> Result<()> {
    const LINK: &str = "https://shop.example/o/%7B%7B1%7D%7D";
    let scenario = start(json!({})).await?;
    let buttons = json!([{ "type": "URL", "text": "Open", "url": LINK }]);
    let multipliers = json!([{ "key": "SA", "value": 5 }]);
    let template = json!({
        "name": "capped", "language": "en_US", "category": "MARKETING",
        "components": [
            { "type": "BODY", "text": "Our sale begins." },
            { "type": "BUTTONS", "buttons": buttons },
        ],
        "optimization_spec": {
            "bid_amount": 1_000, "bid_country_multiplier_overrides": multipliers,
        },
    });
    let (path, customer) = (format!("{WABA_ID}/message_templates"), &scenario.customer);
    scenario
        .cloud_api
        .call(Method::POST, &path, &template)
        .await;
    let number = json!({ "instance": scenario.instance });
    customer
        .post("/channel-templates/sync", &number)
        .await
        .expect_status(200);
    await_stored(&scenario, "capped", "status", json!("approved")).await;

    let template = json!({ "name": "capped" });
    let batch = json!({ "name": "b", "instance": scenario.instance, "channel_template": template });
    let created = customer.post("/batches", &batch).await.json();

    let warnings = [
        problem::max_price_raised(1_000, 5_000).to_string(),
        problem::link_has_encoded_variable(LINK).to_string(),
    ];
    assert_eq!(created["warnings"], json!(warnings));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn gif_needs_no_option() -> Result<()> {
    let scenario = start(json!({})).await?;
    let header = json!([{ "type": "HEADER", "format": "GIF" }]);
    let edit = json!({ "name": "shop_opening", "components": header });
    change(&scenario, edit).await;
    send(&scenario, &appointment_template(), Status::Read).await;
    await_stored(&scenario, "shop_opening", "components", header).await;

    let gif = json!({ "type": "gif", "gif": { "link": "https://shop.example/door.mp4" } });
    let components = json!([{ "type": "header", "parameters": [gif] }]);
    let opening = json!({ "name": "shop_opening", "components": components });
    send(&scenario, &opening, Status::Read).await;

    assert_eq!(answers(&scenario), ["utility", "marketing_lite"]);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn messaging_account_of_a_number_is_in_every_message() -> Result<()> {
    let scenario = start(json!({ "messaging_accounts": ["71", "72"] })).await?;
    let option = "number update cloud-0 --option messaging_account_id=72";
    scenario.run_command(option, &[]).await?;

    send(&scenario, &offer(), Status::Read).await;

    let line = scenario.cloud_api.ledger().remove(0);
    assert_eq!(line.body["messaging_account_id"], "72");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn marketing_path_keeps_its_route_and_checks_opt_outs() -> Result<()> {
    let scenario = start(json!({})).await?;
    let (customer, path) = (
        &scenario.customer,
        format!("{}/marketing_messages", scenario.instance),
    );
    let body = json!({ "messaging_product": "whatsapp", "to": phone_number(1), "type": "template",
        "template": crate::graph::relay::offer(), "product_policy": "STRICT" });

    customer
        .call_graph(Method::POST, &path, &body)
        .await
        .expect_status(200);
    eventually(seconds(20), 1, async || customer.count(Status::Read).await).await;
    let opt_out = json!({ "phone_number": phone_number(1), "scope": "marketing" });
    customer
        .post("/suppressions", &opt_out)
        .await
        .expect_status(201);
    let refused = customer.call_graph(Method::POST, &path, &body).await;

    assert_eq!(refused.json()["error"]["code"], 131_050);
    assert_eq!(answers(&scenario), ["marketing_lite"]);
    assert_eq!(
        scenario.cloud_api.ledger()[0].body["product_policy"],
        "STRICT"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn strict_message_fails_without_holding_its_template() -> Result<()> {
    let scenario = start(json!({ "has_joined_marketing_api": false })).await?;
    let customer = &scenario.customer;
    let path = format!("{}/marketing_messages", scenario.instance);
    let body = json!({ "messaging_product": "whatsapp", "to": phone_number(2), "type": "template",
        "template": crate::graph::relay::offer(), "product_policy": "STRICT" });

    customer.call_graph(Method::POST, &path, &body).await;

    eventually(seconds(20), 1, async || {
        customer.count(Status::Failed).await
    })
    .await;
    send(&scenario, &offer(), Status::Read).await;
    assert_eq!(answers(&scenario), ["134102", "marketing"]);
    Ok(())
}
