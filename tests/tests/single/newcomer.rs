//! First start of a node in an empty folder: the printed login works.
//!
//! An interrupted first start loses no secret.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use anyhow::{Context, Result};
use http::Method;
use serde_json::json;
use zajil_storage_engines::embedded::log::Failpoints;
use zajil_tests::fault_injection::{self, FaultEffect, InjectedFault, InstrumentedNode};
use zajil_tests::http::{Http, RequestOptions};
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::wait::seconds;

/// Plausible numbers of first starts in `interrupted_first_start_loses_no_secret`. The test lets
/// the node crash after its first log group, then after its second, and so on, until a first start
/// is complete before the crash. A group is one write to the log. A first start writes at least one
/// group, and far fewer than 20.
const GROUPS_OF_A_START: std::ops::Range<u32> = 2..20;

#[test]
#[ignore = "runs the node for the other tests, which start it as a separate process"]
fn subprocess_node() -> Result<()> {
    fault_injection::run_node()
}

/// Returns the value behind a label in the report of the first start.
fn value_of<'t>(text: &'t str, label: &str) -> &'t str {
    let line = text
        .lines()
        .find_map(|line| line.trim().strip_prefix(label));
    line.unwrap_or_else(|| panic!("no {label} in {text}"))
        .trim()
}

#[tokio::test(flavor = "multi_thread")]
async fn first_start_keeps_its_secrets_in_a_private_file() -> Result<()> {
    let home = tempfile::tempdir()?;
    let data = home.path().join("zajil-data");

    let node = Node::start(&data, NodeOptions::new()).await?;

    let file = data.join("first-run.txt");
    let text = node.first_run();
    assert_eq!(fs::metadata(&file)?.permissions().mode() & 0o777, 0o600);
    let key = value_of(&text, "API key");
    assert!(!node.log().contains(key), "the secret is in the log");
    let logged = async || node.log().contains("first-run.txt").then_some(());
    zajil_tests::until("the log says where it is", seconds(10), logged).await;

    Ok(())
}

/// Starts a new node, and returns the number of MiB that it has written when it is ready.
async fn written_by_first_start(options: NodeOptions) -> Result<u64> {
    let home = tempfile::tempdir()?;
    let node = Node::start(&home.path().join("zajil-data"), options).await?;
    let pid = node.process().context("the node runs")?.pid();
    let counters = fs::read_to_string(format!("/proc/{pid}/io"))?;
    Ok(value_of(&counters, "wchar:").parse::<u64>()? >> 20)
}

#[tokio::test(flavor = "multi_thread")]
async fn first_start_writes_little_without_zero_fill() -> Result<()> {
    let filled = written_by_first_start(NodeOptions::new().with_zero_fill()).await?;
    let reserved = written_by_first_start(NodeOptions::new()).await?;

    assert!(filled >= 64, "{filled} MiB is less than one segment");
    assert!(reserved < 4, "{reserved} MiB");
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn first_user_can_sign_in_and_restart_reports_nothing() -> Result<()> {
    let home = tempfile::tempdir()?;
    let data = home.path().join("zajil-data");
    let mut node = Node::start(&data, NodeOptions::new()).await?;
    let text = node.first_run();
    let (email, password) = (value_of(&text, "login"), value_of(&text, "password"));

    let url = format!(
        "http://{}/api/v1/dashboard/auth/login",
        node.addresses().api().context("the node runs")?
    );
    let body = RequestOptions::json(&json!({ "email": email, "password": password }));
    let response = Http::new()
        .call(Method::POST, &url, body)
        .await?
        .expect_status(200);
    assert!(response.data()["token"].is_string(), "{}", response.text());

    fs::remove_file(data.join("first-run.txt"))?;
    assert!(node.stop(seconds(20)).await?.success());
    node.start_again().await?;
    assert!(
        !data.join("first-run.txt").exists(),
        "a store that is not empty got a first start"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn node_logs_commands_until_it_has_an_account() -> Result<()> {
    let home = tempfile::tempdir()?;
    let options = NodeOptions::new().with("node.first_run", "never");
    let mut node = Node::start(&home.path().join("zajil-data"), options).await?;
    let hints = |node: &Node| node.log().matches("zajil account create").count();
    assert_eq!(hints(&node), 1);

    node.operator().create_account("Me").await;
    assert!(node.stop(seconds(20)).await?.success());
    node.start_again().await?;

    assert_eq!(hints(&node), 1);
    Ok(())
}

/// Returns options for a node that aborts as soon as `groups` log groups are durable. With `None`,
/// it never aborts.
fn aborts_after(groups: Option<u32>) -> NodeOptions {
    NodeOptions::new().run_instrumented(InstrumentedNode {
        test: "newcomer::subprocess_node".to_owned(),
        // Segments are small, so that the many starts are quick.
        segment_bytes: 1 << 20,
        direct: true,
        fault: groups.map(|groups| InjectedFault {
            step: Failpoints::AFTER_WRITE.to_owned(),
            hit: groups,
            effect: FaultEffect::Abort,
            armed_by: None,
        }),
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn interrupted_first_start_loses_no_secret() -> Result<()> {
    let mut groups = 0;
    loop {
        groups += 1;
        let home = tempfile::tempdir()?;
        let data = home.path().join("zajil-data");
        if Node::start(&data, aborts_after(Some(groups))).await.is_ok() {
            break;
        }

        let node = Node::start(&data, aborts_after(None)).await?;

        let text = fs::read_to_string(data.join("first-run.txt"));
        let text = text.with_context(|| format!("it ended after {groups} groups"))?;
        let customer = node.operator().customer(value_of(&text, "API key"));
        customer.get("/ping").await.expect_status(200);
    }
    println!("a first start was ended {} times", groups - 1);
    assert!(GROUPS_OF_A_START.contains(&groups), "{groups}");
    Ok(())
}
