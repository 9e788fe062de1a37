//! Login codes expire as they do at Meta, and a program learns at once that a hold would keep one
//! back.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_model::problem;
use zajil_tests::cloud_api::CloudScenario;
use zajil_tests::customer::ids;
use zajil_tests::load::phone_number;
use zajil_tests::wait::{seconds, until};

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

fn code() -> Value {
    json!({ "name": "login_code", "parameters": { "1": "4711" } })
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
async fn expired_token_refuses_codes_warns_senders_and_shows() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let (customer, number, to) = (&scenario.customer, scenario.instance, phone_number(1));
    let refused = json!([{ "fault": { "error": { "code": 190 } }, "probability": 1 }]);
    scenario.cloud_api.set_faults(refused).await;
    customer.must_send_graph(number, &to, graph_code()).await;
    let is_held = async || scenario.holds().await.pop();
    until("the number is held", seconds(30), is_held).await;

    let path = format!("{number}/messages");
    let refused = customer
        .call_graph(Method::POST, &path, &graph_code())
        .await;
    assert_eq!(refused.expect_status(401).json()["error"]["code"], 190);

    let text = json!({ "text": { "body": "Your order is ready" } });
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
