//! The webhook receiver in `docs/WEBHOOKS.md` runs as printed, and verifies the signatures.

use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, Result};
use http::Method;
use serde_json::{Value, json};
use zajil_tests::customer::{TextMessage, ids};
use zajil_tests::http::RequestOptions;
use zajil_tests::load::phone_number;
use zajil_tests::node::NodeOptions;
use zajil_tests::packages::python_with;
use zajil_tests::program::RunningProcess;
use zajil_tests::scenario::{Scenario, ScenarioBuilder};
use zajil_tests::until;
use zajil_tests::wait::seconds;

/// Library that verifies the signatures, by its name in PyPI.
const LIBRARY: &str = "standardwebhooks";

fn target() -> &'static Path {
    Path::new(env!("CARGO_TARGET_TMPDIR"))
}

/// Writes the first sample of a language to a file, as printed.
fn sample(language: &str, folder: &Path) -> Result<PathBuf> {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/WEBHOOKS.md");
    let page = fs::read_to_string(page)?;
    let begin = format!("```{language}\n");
    let (_, rest) = page.split_once(&begin).context("the page has a sample")?;
    let (code, _) = rest.split_once("```").context("the sample ends")?;
    let file = folder.join(format!("receiver.{language}"));
    fs::write(&file, code)?;
    Ok(file)
}

/// Makes the node send an example event to the webhook. Returns the status of the receiver's
/// response.
async fn test(scenario: &Scenario, webhook: &str) -> Value {
    let response = scenario
        .customer
        .post(&format!("{webhook}/test"), &json!({}))
        .await;
    response.expect_status(200).data()["status"].take()
}

/// Runs the sample of a language with `program`, and sends events to it.
async fn check_sample(language: &str, program: &Path) -> Result<()> {
    let options = NodeOptions::new().with("webhooks.allow_networks", "127.0.0.1");
    let scenario = ScenarioBuilder::new().node_options(options).start().await?;
    let port = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
    let webhook = json!({
        "url": format!("http://127.0.0.1:{port}/hook"), "events": ["message.sent"],
    });
    let made = scenario.customer.post("/webhooks", &webhook).await;
    let made = made.expect_status(201).data();
    let secret = made["secret"].as_str().context("it is shown once")?;
    let mut command = tokio::process::Command::new(program);
    command
        .arg(sample(language, scenario.folder.path())?)
        .env("PORT", port.to_string())
        .env("WEBHOOK_SECRET", secret)
        .stdin(Stdio::null())
        .kill_on_drop(true);
    let receiver = RunningProcess::start(command, &scenario.folder.path().join("receiver.log"))?;
    let webhook = format!("/webhooks/{}", made["id"]);
    until("the receiver accepts an example", seconds(60), async || {
        (test(&scenario, &webhook).await == 204).then_some(())
    })
    .await;

    let message = TextMessage::to(&phone_number(1), "hello");
    let sent = scenario
        .customer
        .send(scenario.instance(), &message)
        .await?;
    let id = ids(&sent.expect_status(201))[0].to_string();
    until("the receiver prints the event", seconds(60), async || {
        receiver.log().contains(&id).then_some(())
    })
    .await;

    let lists = RequestOptions::json(&json!({"events_per_post": 100}));
    let changed = scenario.customer.call(Method::PATCH, &webhook, lists);
    changed.await?.expect_status(200);
    assert_eq!(test(&scenario, &webhook).await, 204);
    until("the receiver prints the list", seconds(60), async || {
        (receiver.log().matches("endpoint.test").count() >= 2).then_some(())
    })
    .await;

    // After a rotation, the node signs events with the new and the previous secret. So the receiver
    // still accepts them after the first rotation, but not after the second one.
    for expected in [204, 401] {
        let rotate = format!("{webhook}/rotate-secret");
        let rotated = scenario.customer.post(&rotate, &json!({})).await;
        rotated.expect_status(200);
        assert_eq!(test(&scenario, &webhook).await, expected);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn python_receiver_verifies_events() -> Result<()> {
    let python = python_with(target(), LIBRARY, "1.*").await?;
    check_sample("python", &python).await
}
