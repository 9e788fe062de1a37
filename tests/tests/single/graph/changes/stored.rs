//! Which of Meta's changes are stored, and what the export and the erasure of a person do with them.

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};
use zajil_graph_simulator::credentials::APP_SECRET;
use zajil_tests::cloud_api::{CloudScenario, post_signed_webhook};
use zajil_tests::http::RequestOptions;
use zajil_tests::until;
use zajil_tests::wait::seconds;

use super::{Bot, all_changes, meta, start, stored_about};
use crate::meta_posts::{OMAR, SARA, call, callback, inbound, post_twice, text};

/// Repeats a post until it is confirmed. How often that takes depends on the machine.
async fn post_until_stored(scenario: &CloudScenario, body: &Value) {
    let body = body.to_string();
    until("the post is confirmed", seconds(180), async || {
        let response = post_signed_webhook(&scenario.node, APP_SECRET, &body).await;
        response.is_success().then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn thousand_long_messages_and_a_history_are_stored() -> Result<()> {
    let scenario = start().await?;
    let customer = &scenario.customer;
    let _bot = Bot::register(customer, all_changes()).await?;
    let story = "The parcel came on Monday and the colour was lovely. ".repeat(52);
    let of_others = |n| text(&format!("wamid.{n}"), &format!("9665{n:08}"), &story);
    let mut messages = Vec::from_iter((1..1_000).map(of_others));
    messages.push(text("wamid.last", SARA, "STOP"));
    let of_omar = |n| text(&format!("wamid.earlier.{n}"), OMAR, "Hello");
    let chat = json!({ "id": OMAR, "messages": Vec::from_iter((0..250).map(of_omar)) });
    let history = json!({ "history": [{ "threads": [chat] }] });

    post_until_stored(
        &scenario,
        &callback("messages", json!({ "messages": messages })),
    )
    .await;
    post_until_stored(&scenario, &callback("history", history)).await;

    assert_eq!(customer.inbound().await.len(), 1_000);
    let sara = customer.must_get(&format!("/people/{SARA}")).await;
    assert_eq!(sara["opt_outs"][0]["scope"], "all");
    let relayed = stored_about(customer, OMAR).await;
    assert_eq!(relayed.as_array().map(Vec::len), Some(250));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_are_stored_only_for_a_webhook_that_wants_them() -> Result<()> {
    let scenario = start().await?;
    let customer = &scenario.customer;
    let bodies = ["wamid.1", "wamid.2", "wamid.3"].map(|id| inbound(&text(id, SARA, "Hello")));
    let _native = Bot::register(customer, json!({})).await?;

    post_twice(&scenario, &bodies[0]).await;
    let bot = Bot::register(customer, meta()).await?;
    post_twice(&scenario, &bodies[1]).await;
    post_twice(&scenario, &call("connect")).await;
    let deleted = customer
        .call(Method::DELETE, &bot.path, RequestOptions::empty())
        .await?;
    assert!(deleted.is_success(), "{}", deleted.text());
    post_twice(&scenario, &bodies[2]).await;

    assert_eq!(stored_about(customer, SARA).await, json!([bodies[1]]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn erasure_deletes_one_person_from_a_shared_callback() -> Result<()> {
    let scenario = start().await?;
    let customer = &scenario.customer;
    let bot = Bot::register(customer, all_changes()).await?;
    let created_at = customer.must_get(&bot.path).await["created_at"].take();
    let (of_sara, of_omar) = (
        text("wamid.1", SARA, "Size?"),
        text("wamid.2", OMAR, "Price?"),
    );
    let both = callback("messages", json!({ "messages": [of_sara, of_omar] }));
    let call = call("connect");
    post_twice(&scenario, &both).await;
    post_twice(&scenario, &call).await;
    bot.posts(3).await;
    assert_eq!(
        stored_about(customer, SARA).await,
        json!([inbound(&of_sara), call])
    );

    let sara = format!("/people/{SARA}");
    customer
        .call(Method::DELETE, &sara, RequestOptions::empty())
        .await?
        .expect_status(200);
    post_twice(&scenario, &both).await;
    let since = json!({ "since": created_at });
    let resent = customer.post(&format!("{}/resend", bot.path), &since).await;

    assert!(resent.is_success(), "{}", resent.text());
    assert_eq!(stored_about(customer, SARA).await, json!([]));
    assert_eq!(
        stored_about(customer, OMAR).await,
        json!([inbound(&of_omar)])
    );
    let again = json!(bot.posts(6).await[3..]).to_string();
    assert!(again.contains("Price?") && !again.contains(SARA), "{again}");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn export_withholds_callbacks_that_name_other_people() -> Result<()> {
    let scenario = start().await?;
    let _bot = Bot::register(&scenario.customer, all_changes()).await?;
    let sara = json!({ "wa_id": SARA, "user_id": "SA.1", "parent_user_id": "SA.ENT.1" });
    let field = "group_participants_update";
    let bodies = [
        json!([sara]),
        json!([sara, { "wa_id": OMAR, "username": "omar" }]),
        json!([sara, { "user_id": "SA.2", "username": "omar" }]),
        json!([sara, { "input": OMAR }]),
    ]
    .map(|people| {
        callback(
            field,
            json!({ "groups": [{ "added_participants": people }] }),
        )
    });
    for body in &bodies {
        post_twice(&scenario, body).await;
    }

    let exported = stored_about(&scenario.customer, SARA).await;

    assert_eq!(exported[0], bodies[0]);
    for place in 1..bodies.len() {
        let change = &exported[place]["entry"][0]["changes"][0];
        assert_eq!(change["field"], field);
        assert!(change["value"]["withheld"].is_string(), "{change}");
    }
    for of_omar in [OMAR, "SA.2", "omar"] {
        assert!(!exported.to_string().contains(of_omar), "{exported}");
    }
    Ok(())
}
