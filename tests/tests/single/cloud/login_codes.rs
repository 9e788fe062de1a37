//! Login codes expire as they do at Meta, and a program learns at once that one cannot leave.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::WABA_ID;
use zajil_model::problem;
use zajil_tests::cloud_api::{CloudScenario, CloudScenarioBuilder};
use zajil_tests::customer::ids;
use zajil_tests::load::phone_number;
use zajil_tests::wait::{eventually, seconds, until};

mod hidden;

fn graph_code() -> Value {
    let code = json!([{ "type": "text", "text": "4711" }]);
    json!({
        "messaging_product": "whatsapp", "to": phone_number(1), "type": "template",
        "template": {
            "name": "login_code", "language": { "code": "en_US" },
            "components": [
                { "type": "body", "parameters": code },
                { "type": "button", "sub_type": "url", "index": "0", "parameters": code },
            ],
        },
    })
}

/// A login code without a template, for Meta's Direct Send.
fn direct_code() -> Value {
    json!({ "messaging_product": "whatsapp", "to": phone_number(1),
        "text": { "body": "4711 is your code" }, "category": "authentication" })
}

fn code() -> Value {
    json!({ "name": "login_code", "parameters": { "1": "4711" } })
}

/// Sends a code through `/graph`, and returns the code of its error.
async fn refusal(scenario: &CloudScenario, person: u32) -> Option<u64> {
    let (path, mut body) = (format!("{}/messages", scenario.instance), graph_code());
    body["to"] = json!(phone_number(person));
    let response = scenario
        .customer
        .call_graph(Method::POST, &path, &body)
        .await;
    response.json()["error"]["code"].as_u64()
}

async fn is_warned(scenario: &CloudScenario, person: u32) -> bool {
    let queued = scenario.send_template(&phone_number(person), &code()).await;
    queued.expect_status(201).json()["causes"][0]["code"] == problem::code::QUEUED_BEHIND_HOLD
}

async fn health(scenario: &CloudScenario) -> Value {
    let path = format!("{}?fields=health_status", scenario.instance);
    let shown = scenario
        .customer
        .call_graph(Method::GET, &path, &json!({}))
        .await;
    shown.json()["health_status"]["can_send_message"].take()
}

async fn ttl_of(scenario: &CloudScenario, id: u64) -> Value {
    let path = format!("/messages/{id}");
    scenario.customer.must_get(&path).await["ttl"].take()
}

#[tokio::test(flavor = "multi_thread")]
async fn login_code_lives_ten_minutes_unless_the_request_differs() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let (to, mut longer) = (phone_number(1), code());
    longer["ttl"] = json!(3_600);

    let customer = &scenario.customer;
    let by_graph = customer
        .must_send_graph(scenario.instance, &to, graph_code())
        .await;
    let plain = scenario.send_template(&to, &code()).await;
    let longer = scenario.send_template(&to, &longer).await;

    assert_eq!(ttl_of(&scenario, by_graph).await, 600);
    let queued = customer.must_get(&format!("/messages/{by_graph}")).await;
    assert_eq!(queued["priority"], "high");
    assert_eq!(
        ttl_of(&scenario, ids(&plain.expect_status(201))[0]).await,
        600
    );
    assert_eq!(
        ttl_of(&scenario, ids(&longer.expect_status(201))[0]).await,
        3_600
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn direct_send_lives_as_long_as_at_meta() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let (customer, number, to) = (&scenario.customer, scenario.instance, phone_number(1));

    for (category, asked, expected) in [
        ("authentication", Value::Null, 600),
        ("AUTHENTICATION", json!("30"), 30),
        ("utility", json!(3_600), 3_600),
        ("utility", Value::Null, 86_400),
    ] {
        let mut body = direct_code();
        (body["category"], body["ttl_seconds"]) = (json!(category), asked);
        let id = customer.must_send_graph(number, &to, body).await;

        assert_eq!(ttl_of(&scenario, id).await, expected);
        // The person has never written, so only Direct Send reaches them.
        customer.await_read(id, seconds(30)).await;
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_changes_only_the_time_to_live_of_codes() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let edit = "template edit login_code --instance cloud-0 --delivery-ttl";

    let too_long = scenario.run_command(edit, &["901"]).await.unwrap_err();
    scenario.run_command(edit, &["300"]).await?;

    let range = problem::ttl_out_of_range(30, 900).to_string();
    assert!(too_long.to_string().contains(&range), "{too_long}");
    let path = format!("{WABA_ID}/message_templates");
    let listed = scenario
        .cloud_api
        .call(Method::GET, &path, &json!({}))
        .await;
    let mut all = listed["data"].as_array().unwrap().iter();
    let edited = all
        .find(|template| template["name"] == "login_code")
        .unwrap();
    assert_eq!(edited["message_send_ttl_seconds"], 300);
    let sync = "template sync --number cloud-0";
    scenario.run_command(sync, &[]).await?;
    let sent = scenario.send_template(&phone_number(1), &code()).await;
    assert_eq!(
        ttl_of(&scenario, ids(&sent.expect_status(201))[0]).await,
        300
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_token_refuses_codes_warns_senders_and_shows() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let (customer, number, to) = (&scenario.customer, scenario.instance, phone_number(1));
    let refused = json!([{ "fault": { "error": { "code": 190 } }, "probability": 1 }]);
    scenario.cloud_api.set_faults(refused).await;
    customer.must_send_graph(number, &to, graph_code()).await;
    let is_held = async || scenario.holds().await.pop();
    until("the number is held", seconds(30), is_held).await;

    let path = format!("{number}/messages");
    for code in [graph_code(), direct_code()] {
        let refused = customer.call_graph(Method::POST, &path, &code).await;
        assert_eq!(refused.expect_status(401).json()["error"]["code"], 190);
    }

    let mut text = json!({ "text": { "body": "Your order is ready" } });
    customer.must_send_graph(number, &to, text.clone()).await;
    text["category"] = json!("utility");
    customer.must_send_graph(number, &to, text).await;
    let queued = scenario.send_template(&to, &code()).await;
    let queued = queued.expect_status(201).json();
    assert_eq!(
        queued["causes"][0]["code"],
        problem::code::QUEUED_BEHIND_HOLD,
        "{queued}"
    );

    let path = number.to_string();
    let shown = customer.call_graph(Method::GET, &path, &json!({})).await;
    let shown = shown.expect_status(200).json();
    let health = &shown["health_status"];
    assert_eq!(shown["status"], "RESTRICTED");
    assert_eq!(health["can_send_message"], "BLOCKED");
    assert_eq!(health["entities"][0]["errors"][0]["error_code"], 190);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn code_is_refused_while_a_person_has_to_act() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    for (stop, repair, error) in [
        ("pause", "resume", 131_016),
        ("disconnect", "connect", 133_010),
    ] {
        scenario.run_command("number", &[stop, "cloud-0"]).await?;

        assert_eq!(refusal(&scenario, 1).await, Some(error));
        assert!(is_warned(&scenario, 2).await, "{stop}");
        assert_eq!(health(&scenario).await, "BLOCKED");

        scenario.run_command("number", &[repair, "cloud-0"]).await?;
        assert_eq!(refusal(&scenario, 1).await, None);
        assert!(!is_warned(&scenario, 2).await, "{repair}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn daily_limit_refuses_only_codes_that_need_a_place() -> Result<()> {
    let script = json!({ "limits": { "people_a_day": 50 } });
    let scenario = CloudScenarioBuilder::new().script(script).start().await?;
    scenario
        .cloud_api
        .receive_text(&phone_number(60), "Hello")
        .await;
    for person in 0..50 {
        assert_eq!(refusal(&scenario, person).await, None);
    }
    eventually(seconds(30), json!("LIMITED"), async || {
        health(&scenario).await
    })
    .await;

    // On a busy machine, a verdict can come too late.
    eventually(seconds(30), Some(130_429), async || {
        refusal(&scenario, 50).await
    })
    .await;
    eventually(seconds(30), true, async || is_warned(&scenario, 50).await).await;
    for counted_or_writing in [1, 60] {
        assert_eq!(refusal(&scenario, counted_or_writing).await, None);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn new_code_does_not_wait_behind_an_unconfirmed_one() -> Result<()> {
    let slow = json!({ "answer_slow": { "min_ms": 60_000, "max_ms": 60_000 } });
    for (fault, cause) in [(json!("answer_lost"), "answer_lost"), (slow, "unanswered")] {
        let scenario = CloudScenario::start_default().await?;
        let (customer, number, to) = (&scenario.customer, scenario.instance, phone_number(1));
        let faults = [fault, json!("statuses_lost")]
            .map(|fault| json!({ "fault": fault, "probability": 1 }));
        scenario.cloud_api.set_faults(json!(faults)).await;
        let first = customer.must_send_graph(number, &to, graph_code()).await;
        let path = format!("/messages/{first}");
        let waits_for = async || customer.must_get(&path).await["waiting"]["cause"].take();
        eventually(seconds(20), json!(cause), waits_for).await;
        scenario.cloud_api.set_faults(json!([])).await;

        let second = customer.must_send_graph(number, &to, graph_code()).await;

        customer.await_read(second, seconds(15)).await;
    }
    Ok(())
}
