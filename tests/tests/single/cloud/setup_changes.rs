//! The setup of a Cloud API number that is new, has moved, or has a new token: what it reports, and
//! what remains as a warning.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::{
    ACCESS_TOKEN, APP_ID, APP_SECRET, WABA_ID, phone_number_id,
};
use zajil_model::problem::{self, code};
use zajil_tests::cloud_api::{
    CloudScenario, appointment_template, instance_request, post_signed_webhook,
};
use zajil_tests::customer::{Customer, ids};
use zajil_tests::eventually;
use zajil_tests::load::phone_number;
use zajil_tests::wait::seconds;

const FIRST: &str = "/instances/cloud-0";

/// Returns the text of the response.
async fn manage(scenario: &CloudScenario, method: Method, path: &str, body: Value) -> String {
    let (operator, account) = (&scenario.operator, scenario.account.id);
    let response = operator.dashboard(account, method, path, Some(body)).await;
    assert!(response.is_success(), "{}", response.text());
    response.text()
}

fn has_cause(response: &str, code: &str) -> bool {
    response.contains(&format!(r#""code":"{code}""#))
}

/// Returns the kinds of warnings that the list shows for a number.
async fn warning_kinds(scenario: &CloudScenario, name: &str) -> Value {
    let listed = scenario.customer.must_get("/instances").await;
    let mut listed = listed.as_array().into_iter().flatten();
    let number = listed.find(|number| number["instance_name"] == name);
    number.expect("the number is listed")["warning_kinds"].clone()
}

async fn set_up_meta(scenario: &CloudScenario, setup: Value) {
    let cloud_api = &scenario.cloud_api;
    cloud_api.command(Method::PUT, "setup", &setup).await;
}

fn new_ids(number: u32, business: &str, app: &str) -> Value {
    json!({ "transport_settings": {
        "phone_number_id": phone_number_id(number), "waba_id": business, "app_id": app,
    } })
}

fn offer() -> Value {
    json!({ "name": "autumn_offer", "parameters": { "1": "Sara", "2": "20 %" } })
}

/// Posts a change with the first ids, and with the first secret.
async fn post_under_old_ids(scenario: &CloudScenario, value: Value) {
    let change = json!({ "field": "messages", "value": value });
    let post = json!({ "entry": [{ "id": WABA_ID, "changes": [change] }] }).to_string();
    let response = post_signed_webhook(&scenario.node, APP_SECRET, &post).await;
    response.expect_status(200);
}

async fn post_late_stop(scenario: &CloudScenario) {
    let stop = json!({
        "id": "wamid.late", "from": &phone_number(1)[1..], "type": "text", "text": { "body": "STOP" },
    });
    let metadata = json!({ "phone_number_id": phone_number_id(0) });
    post_under_old_ids(
        scenario,
        json!({ "metadata": metadata, "messages": [stop] }),
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn number_without_an_app_says_so_everywhere() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let mut request = instance_request("deaf", &phone_number_id(1));
    request["transport_settings"]["app_id"] = Value::Null;

    let created = manage(&scenario, Method::POST, "/instances", request).await;

    assert!(has_cause(&created, code::CALLBACKS_NOT_SET_UP), "{created}");
    for command in ["status", "number show deaf"] {
        let output = scenario.run_command(command, &[]).await?;
        assert!(output.contains("cannot arrive"), "{output}");
    }
    let customer = &scenario.customer;
    for (template, is_warned) in [(offer(), true), (appointment_template(), false)] {
        let batch = json!({ "name": "b", "instance": "deaf", "channel_template": template });
        let batch = customer.create_batch(&batch).await;
        let rows = format!("phone\n{}\n", phone_number(2));
        customer.upload(&batch, rows).await;
        let started = customer.post(&format!("{batch}/start"), &json!({})).await;
        assert_eq!(has_cause(&started.text(), code::STOPS_UNHEARD), is_warned);
    }
    let repair = new_ids(1, WABA_ID, APP_ID);
    manage(&scenario, Method::PATCH, "/instances/deaf", repair).await;
    assert_eq!(warning_kinds(&scenario, "deaf").await, json!([]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_message_ends_the_warning_of_a_check() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let kinds = async || warning_kinds(&scenario, "cloud-0").await;
    set_up_meta(&scenario, json!({ "webhook_fields": ["account_update"] })).await;
    manage(
        &scenario,
        Method::POST,
        &format!("{FIRST}/check"),
        json!({}),
    )
    .await;
    let cloud_api = &scenario.cloud_api;
    let news = json!({ "field": "account_update", "value": { "event": "ACCOUNT_VIOLATION" } });
    cloud_api.command(Method::POST, "event", &news).await;
    let both = json!(["callbacks_missing", "policy_violation"]);
    eventually(seconds(20), both, kinds).await;

    set_up_meta(&scenario, json!({})).await;
    cloud_api.receive_text(&phone_number(1), "Hello").await;

    eventually(seconds(20), json!(["policy_violation"]), kinds).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn old_id_goes_to_another_account_only_with_access() -> Result<()> {
    for (token, has_access) in [("wrong", false), (ACCESS_TOKEN, true)] {
        let scenario = CloudScenario::start_default().await?;
        manage(&scenario, Method::PATCH, FIRST, new_ids(1, WABA_ID, APP_ID)).await;
        let other = scenario.operator.create_account("other").await;
        let mut request = instance_request("heir", &phone_number_id(0));
        request["secrets"]["access_token"] = json!(token);
        let created = scenario.operator.create_instance(other.id, &request).await;
        created.expect_status(201);
        // The routes of callbacks are cached for five seconds.
        tokio::time::sleep(seconds(5)).await;

        post_late_stop(&scenario).await;

        let has_stop = async |customer: &Customer| {
            customer
                .must_get("/suppressions")
                .await
                .to_string()
                .contains(&phone_number(1))
        };
        assert!(has_stop(&scenario.customer).await);
        assert_eq!(
            has_stop(&scenario.operator.customer(&other.key)).await,
            has_access
        );
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn scheduled_marketing_warns_of_missing_callbacks() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let mut request = instance_request("deaf", &phone_number_id(1));
    request["transport_settings"]["app_id"] = Value::Null;
    manage(&scenario, Method::POST, "/instances", request).await;
    let start_at = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(1);
    let batch = json!({ "name": "b", "instance": "deaf", "channel_template": offer(),
        "start_at": start_at.to_string() });

    let created = scenario.customer.post("/batches", &batch).await.text();

    assert!(has_cause(&created, code::STOPS_UNHEARD), "{created}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn new_id_is_subscribed_and_the_old_one_heard() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let (cloud_api, apps) = (&scenario.cloud_api, format!("{WABA_ID}/subscribed_apps"));
    cloud_api.call(Method::DELETE, &apps, &json!({})).await;

    manage(&scenario, Method::PATCH, FIRST, new_ids(1, WABA_ID, APP_ID)).await;
    post_late_stop(&scenario).await;

    let subscribed = cloud_api.call(Method::GET, &apps, &json!({})).await;
    assert_eq!(subscribed["data"].as_array().map(Vec::len), Some(1));
    let refused = scenario.send_template(&phone_number(1), &offer()).await;
    assert_eq!(refused.error_code(), "recipient_suppressed");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn move_keeps_stops_but_no_templates_or_bans() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let mut change = new_ids(1, "77", "88");
    change["secrets"] = json!({ "app_secret": "secret-of-the-new-app" });

    let changed = manage(&scenario, Method::PATCH, FIRST, change).await;
    post_late_stop(&scenario).await;
    let ban = json!({ "event": "DISABLED_UPDATE", "ban_info": { "waba_ban_state": "DISABLE" } });
    post_under_old_ids(&scenario, ban).await;

    assert!(has_cause(&changed, code::TEMPLATES_UNREAD), "{changed}");
    let templates = scenario.customer.must_get("/channel-templates").await;
    assert!(!templates.to_string().contains(r#""status":"approved""#));
    assert_eq!(
        scenario.customer.must_get("/suppressions").await["total"],
        1
    );
    assert_eq!(scenario.holds().await, Vec::<Value>::new());
    let kinds = warning_kinds(&scenario, "cloud-0").await;
    assert_eq!(kinds, json!(["callbacks_missing"]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn move_names_the_templates_that_stay_behind() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let resize = async |count: u32| {
        let size = json!({ "count": count });
        let cloud_api = &scenario.cloud_api;
        cloud_api.command(Method::PUT, "templates", &size).await;
    };
    resize(40).await;
    let sync = json!({ "instance": "cloud-0" });
    let synced = scenario
        .customer
        .post("/channel-templates/sync", &sync)
        .await;
    synced.expect_status(200);
    resize(39).await;
    // The simulator has one business account, so the stored templates stand for those of another.
    let mut away = new_ids(0, WABA_ID, APP_ID);
    away["transport_settings"]["app_id"] = Value::Null;
    away["transport_settings"]["limit_waba_id"] = json!("77");

    let changed = manage(&scenario, Method::PATCH, FIRST, away).await;

    assert!(
        has_cause(&changed, code::TEMPLATES_LEFT_BEHIND),
        "{changed}"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn ending_token_is_a_warning_until_it_is_replaced() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let started = scenario.node.metric("zajil_start_time_seconds").await;
    let end = started.expect("the node has started") as i64 + 48 * 3_600;
    let token = json!({ "secrets": { "access_token": ACCESS_TOKEN } });
    set_up_meta(&scenario, json!({ "token_expires_at": end })).await;

    manage(&scenario, Method::PATCH, FIRST, token.clone()).await;
    manage(
        &scenario,
        Method::POST,
        &format!("{FIRST}/check"),
        json!({}),
    )
    .await;

    for command in ["status", "number show cloud-0"] {
        let output = scenario.run_command(command, &[]).await?;
        assert!(output.contains("access token ends"), "{output}");
    }
    eventually(seconds(20), Some(1), async || {
        let path = "/messages/changes?types=instance.warned";
        let feed = scenario.customer.must_get(path).await;
        feed["changes"].as_array().map(Vec::len)
    })
    .await;
    set_up_meta(&scenario, json!({})).await;
    manage(&scenario, Method::PATCH, FIRST, token).await;
    assert_eq!(warning_kinds(&scenario, "cloud-0").await, json!([]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn number_sends_although_meta_has_retired_fields() -> Result<()> {
    let mut scenario = CloudScenario::start_default().await?;
    set_up_meta(&scenario, json!({ "retired_fields": ["is_on_biz_app"] })).await;
    scenario.node.stop(seconds(30)).await?;
    scenario.node.start_again().await?;

    let sent = scenario
        .send_template(&phone_number(1), &appointment_template())
        .await;

    let id = ids(&sent.expect_status(201))[0];
    scenario.customer.await_read(id, seconds(20)).await;
    let checks = scenario.run_command("number check cloud-0", &[]).await?;
    assert!(checks.contains("warning  lookup"), "{checks}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn number_is_created_while_meta_is_down() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let (cloud_api, outage) = (&scenario.cloud_api, json!({ "outage": "all" }));
    cloud_api.command(Method::PUT, "script", &outage).await;

    let request = instance_request("late", &phone_number_id(1));
    let created = manage(&scenario, Method::POST, "/instances", request).await;

    assert!(has_cause(&created, code::CHECK_NEEDED), "{created}");
    let kinds = warning_kinds(&scenario, "late").await;
    assert_eq!(kinds, json!(["callbacks_missing"]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn many_new_numbers_are_not_all_checked() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let mut unchecked = 0;

    for number in 1..=30 {
        let request = instance_request(&format!("shop-{number}"), &phone_number_id(number));
        let created = manage(&scenario, Method::POST, "/instances", request).await;
        unchecked += u64::from(created.contains(&problem::setup_unchecked().to_string()));
    }

    let reads = scenario.cloud_api.counter("template_reads").await;
    assert!(
        unchecked > 0 && reads + unchecked == 31,
        "{reads}, {unchecked}"
    );
    Ok(())
}
