//! The `curl` command that a first start prints works as it is.

use anyhow::{Context, Result};
use serde_json::Value;
use tokio::process::Command;
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::wait::seconds;

#[tokio::test(flavor = "multi_thread")]
async fn example_request_of_the_first_start_sends_a_message() -> Result<()> {
    let home = tempfile::tempdir()?;
    let node = Node::start(&home.path().join("zajil-data"), NodeOptions::new()).await?;
    let text = node.first_run();
    let mut lines = text.lines();
    let key = lines.find_map(|line| line.trim().strip_prefix("API key"));
    let key = key.context("no API key")?.trim();

    let (_, curl) = text
        .split_once("Send a first message:\n\n")
        .context("no line to paste")?;
    let pasted = Command::new("sh")
        .args(["-c", curl])
        .current_dir(home.path())
        .output()
        .await?;
    let response: Value = serde_json::from_slice(&pasted.stdout).context("curl got no JSON")?;
    assert_eq!(response["success"], true, "{response}");
    let id = response["data"]["message_id"]
        .as_u64()
        .context("no message id")?;
    let customer = node.operator().customer(key);
    customer.await_read(id, seconds(20)).await;
    Ok(())
}
