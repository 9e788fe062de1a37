//! Compatibility of stored data: backups, exports and data folders of the first release still work.
//!
//! The release with stored format 1 wrote `tests/data/format-1.*`. These files contain six read
//! messages, a waiting one, a scheduled one, a suppression, a contact, a template, and the draft of
//! a batch with two rows.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde_json::json;
use zajil_model::lifecycle::Status;
use zajil_tests::customer::Customer;
use zajil_tests::first_release;
use zajil_tests::load::Load;
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::program::{self, Program};
use zajil_tests::scenario::ScenarioBuilder;
use zajil_tests::test_run::{is_long, report_skipped, seeded_rng, temp_folder};
use zajil_tests::wait::seconds;

/// First and last of the read messages.
const READ: [u64; 2] = [124_489_952_448_900, 124_489_952_784_772];

const BATCH: u64 = 124_489_953_087_488;

fn stored(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("data")
        .join(name)
}

/// Fills an empty data folder with a command, and starts a node with it.
async fn opened(home: &Path, command: &[&str]) -> Result<(Node, Customer)> {
    let data = home.join("data");
    let folder = data.to_str().context("the path is no text")?;
    program::run(&[command, &["--data-dir", folder]].concat(), home).await?;
    let options = NodeOptions::new()
        .with("node.first_run", "never")
        // The messages in the files become older each day, but must not be deleted.
        .with("storage.retention", "3650d");
    let node = Node::start(&data, options).await?;
    let key = std::fs::read_to_string(stored("format-1.key"))?;
    let customer = node.operator().customer(&key);
    Ok((node, customer))
}

async fn check(customer: &Customer) {
    for id in READ {
        assert_eq!(customer.status(id).await, Status::Read, "message {id}");
    }
    let list = async |path: &str| {
        let mut listed = customer.must_get(path).await;
        (listed["total"].take(), listed["data"][0].take())
    };
    let (messages, _) = list("/messages").await;
    assert_eq!(messages, 10);
    let (_, suppression) = list("/suppressions").await;
    assert_eq!(suppression["phone_number"], "+966500000031");
    assert_eq!(suppression["scope"], "all");
    let (_, contact) = list("/contacts").await;
    assert_eq!(contact["name"], "Noura");
    let (_, template) = list("/templates").await;
    assert_eq!(template["content"], "Hello {{name}}");
    let path = format!("/batches/{BATCH}");
    let batch = customer.must_get(&path).await;
    assert_eq!(
        (&batch["state"], &batch["taken"]),
        (&json!("draft"), &json!(2))
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_of_the_first_format_is_restored_and_sends() -> Result<()> {
    let home = temp_folder()?;
    let backup = stored("format-1.backup");
    let command = ["restore", backup.to_str().context("the path is no text")?];
    let (node, customer) = opened(home.path(), &command).await?;
    check(&customer).await;

    let operator = node.operator();
    let release = operator.operations("/restore/release", json!({}));
    release.await.expect_status(200);
    for action in ["start", "seal"] {
        let path = format!("/batches/{BATCH}/{action}");
        customer.must_post(&path).await;
    }
    let state = async || {
        let path = format!("/batches/{BATCH}");
        customer.get(&path).await.data()["state"].take()
    };
    zajil_tests::eventually(seconds(20), json!("running"), state).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn export_of_the_first_format_is_imported() -> Result<()> {
    let home = temp_folder()?;
    let export = stored("format-1.export");
    let command = ["import", export.to_str().context("the path is no text")?];
    let (_engine, customer) = opened(home.path(), &command).await?;
    check(&customer).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn killed_node_of_the_first_release_continues_with_this_one() -> Result<()> {
    if !is_long() && !first_release::path().exists() {
        report_skipped(
            "killed_node_of_the_first_release_continues_with_this_one",
            "only `./test long` builds the first release",
        );
        return Ok(());
    }
    first_release::build().await?;
    let mut rng = seeded_rng("released_data");
    let options = NodeOptions::new().run_as(Program::FirstRelease);
    let mut scenario = ScenarioBuilder::new().node_options(options).start().await?;
    let load = Load::new(&scenario.instances).start(&scenario.customer, &mut rng);
    load.await_successes(100, seconds(60)).await;

    scenario.node.run_next(Program::UnderTest);
    for _ in 0..3 {
        scenario.kill_and_start_again().await?;
        load.await_successes(100, seconds(60)).await;
    }
    load.stop().await;

    scenario.check_guarantees().await.assert_clean();
    Ok(())
}
