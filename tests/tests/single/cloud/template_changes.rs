//! Templates that users create, edit, unpause and delete at Meta, from the command line.

use std::fs;

use anyhow::Result;
use http::Method;
use serde_json::json;
use zajil_model::message::lifecycle::Status;
use zajil_model::problem;
use zajil_tests::cloud_api::CloudScenario;
use zajil_tests::customer::ids;
use zajil_tests::eventually;
use zajil_tests::load::phone_number;
use zajil_tests::wait::seconds;

use crate::cloud::templates::{PNG, await_stored, change, send, upload};

const CREATE: &str = "create sale --language en_US --category marketing";

/// Runs a subcommand of `zajil template`, whose output or error must contain `expected`.
async fn run(scenario: &CloudScenario, words: &str, texts: &[&str], expected: &str) {
    let words = format!("template {words} --instance cloud-0");
    let output = scenario.run_command(&words, texts).await;
    let output = output.unwrap_or_else(|error| error.to_string());
    assert!(output.contains(expected), "{output}");
}

#[tokio::test(flavor = "multi_thread")]
async fn created_template_with_a_picture_is_sent() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    fs::write(scenario.folder.path().join("cover.png"), PNG)?;
    let words = [
        CREATE,
        "--media cover.png --footer Shop --example name=Sara --example button.0=7",
        "--button Open=https://shop.example/{{1}} --button Call=+966501234567 --button Stop",
    ];

    let body = ["--body", "Hi {{name}}, welcome."];
    run(&scenario, &words.join(" "), &body, "header, name, button.0").await;

    let values = json!({ "header": "https://shop.example/a.png", "name": "Omar", "button.0": "8" });
    send(
        &scenario,
        &json!({ "name": "sale", "parameters": values }),
        Status::Read,
    )
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_template_shows_its_reason_and_can_be_edited() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let setup = json!({ "approves_templates": false });
    scenario
        .cloud_api
        .command(Method::PUT, "setup", &setup)
        .await;
    run(&scenario, CREATE, &["--body", "Hello"], "pending").await;
    run(
        &scenario,
        "edit sale --body Hi",
        &[],
        &problem::template_in_review().to_string(),
    )
    .await;

    let verdict = json!({ "name": "sale", "status": "REJECTED", "reason": "INCORRECT_CATEGORY" });
    change(&scenario, verdict).await;

    await_stored(
        &scenario,
        "sale",
        "rejection_reason",
        json!("incorrect_category"),
    )
    .await;
    run(
        &scenario,
        "show sale",
        &[],
        &problem::rejected_category().to_string(),
    )
    .await;
    run(
        &scenario,
        "edit sale --body Hi --category utility",
        &[],
        "pending",
    )
    .await;
    await_stored(&scenario, "sale", "category", json!("utility")).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn limits_of_meta_are_explained_and_other_languages_stay() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    run(&scenario, CREATE, &["--body", "Hello"], "approved").await;
    run(&scenario, "edit sale --body Hi", &[], "en_US").await;
    run(
        &scenario,
        "edit sale --body Hey",
        &[],
        "one edit in 24 hours",
    )
    .await;
    run(
        &scenario,
        &CREATE.replace("en_US", "de"),
        &["--body", "Hallo"],
        "approved",
    )
    .await;

    run(
        &scenario,
        "delete sale --language en_US",
        &[],
        "deleted sale",
    )
    .await;

    run(&scenario, "show sale", &[], "Hallo").await;
    run(
        &scenario,
        CREATE,
        &["--body", "Hello"],
        "blocked for 30 days",
    )
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn unpause_sends_what_waited_without_a_callback() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let setup = json!({ "webhook_fields": ["messages"] });
    scenario
        .cloud_api
        .command(Method::PUT, "setup", &setup)
        .await;
    let message = json!({ "name": "flash_sale", "parameters": { "1": "Tea" } });
    let id = ids(&scenario.send_template(&phone_number(1), &message).await)[0];
    eventually(seconds(20), 1, async || scenario.holds().await.len()).await;

    run(&scenario, "unpause flash_sale", &[], "approved").await;

    scenario.customer.await_read(id, seconds(20)).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn batch_sends_a_limited_time_offer_with_a_stored_file() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    let file = upload(&scenario, "cover.png", PNG).await?;
    let write = |name: &str, text: String| fs::write(scenario.folder.path().join(name), text);
    let offer = |content| json!({ "type": "limited_time_offer", "limited_time_offer": content });
    let parts = json!([
        { "type": "header", "format": "image", "media_id": file },
        offer(json!({ "text": "Only today", "has_expiration": true })),
        { "type": "body", "text": "Hi {{1}}, tea is free." },
    ]);
    let end = offer(json!({ "expiration_time_ms": "{{end}}" }));
    let values = json!([
        { "type": "limited_time_offer", "parameters": [end] },
        { "type": "body", "parameters": [{ "type": "text", "text": "{{name}}" }] },
    ]);
    write("parts.json", parts.to_string())?;
    write("values.json", values.to_string())?;
    write(
        "list.csv",
        format!("phone,name,end\n{},Sara,1998761600000\n", phone_number(1)),
    )?;
    let options = ["--components", "parts.json", "--example", "1=Sara"];
    run(&scenario, CREATE, &options, "approved").await;

    let send = "batch send list.csv --instance cloud-0 --template sale --no-follow";
    let options = ["--components", "values.json", "--media", &file.to_string()];
    scenario.run_command(send, &options).await?;

    eventually(seconds(20), 1, async || {
        scenario.cloud_api.counter("shown").await
    })
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn edit_keeps_the_parts_that_it_does_not_name() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    fs::write(scenario.folder.path().join("cover.png"), PNG)?;
    let words = [
        CREATE,
        "--media cover.png --footer Shop --example name=Sara",
        "--button Yes --button Call=+966501234567 --stop-button No=all",
    ];
    run(
        &scenario,
        &words.join(" "),
        &["--body", "Helo {{name}}."],
        "Shop",
    )
    .await;
    run(
        &scenario,
        "edit sale --stop-button Yes",
        &[],
        "changes no part",
    )
    .await;

    let shown = "header           (image)\n\
                 text             Hello {{name}}.\n\
                 buttons          Yes | No | Call=+966501234567\n\
                 opt-out buttons  \"No\" stops all (declared)\n";
    run(
        &scenario,
        "edit sale --no-footer",
        &["--body", "Hello {{name}}."],
        shown,
    )
    .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn tap_opts_out_only_in_the_template_that_declares_it() -> Result<()> {
    let scenario = CloudScenario::start_default().await?;
    for name in ["visit", "sale"] {
        run(
            &scenario,
            &CREATE.replace("sale", name),
            &["--body", name, "--button", "No"],
            "opt-out buttons  none",
        )
        .await;
    }
    run(&scenario, "stop-button add sale No", &[], "marketing").await;
    let show = format!("person show {}", phone_number(1));

    for (taps, name, expected) in [
        (1, "visit", "opted out  no"),
        (2, "sale", "opted out  marketing"),
    ] {
        let (_, sent) = send(&scenario, &json!({ "name": name }), Status::Read).await;
        let tap = json!({
            "from": phone_number(1), "reply_to": sent["channel_message_id"],
            "button": { "payload": "1", "text": "No" },
        });
        scenario
            .cloud_api
            .command(Method::POST, "inbound", &tap)
            .await;
        eventually(seconds(20), json!(taps), async || {
            scenario.customer.get("/messages/inbound").await.data()["total"].take()
        })
        .await;
        let shown = scenario.run_command(&show, &[]).await?;
        assert!(shown.contains(expected), "{shown}");
    }
    Ok(())
}
