//! Upgrades from the real previous version, for which all nodes are stopped once.
//!
//! | file | what it shows |
//! |---|---|
//! | [`campaign`] | A campaign survives the upgrade, and kills during the migration. |
//! | [`old_nodes`] | A new node waits for the old ones, and no old node sends after the migration. |
//! | this one | The previous version refuses everything that this one has written. |
//!
//! The long form of the journey checks the marketing cap and the daily limit across an upgrade.

mod campaign;
mod contacts;
mod old_nodes;

use anyhow::{Result, ensure};
use serde_json::json;
use zajil_tests::cluster::Cluster;
use zajil_tests::customer::TextMessage;
use zajil_tests::load::{Load, phone_number};
use zajil_tests::node::NodeOptions;
use zajil_tests::previous_version;
use zajil_tests::program::Program;
use zajil_tests::scenario::{Scenario, ScenarioBuilder};
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::seconds;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has to build the previous version"]
async fn killed_node_of_the_previous_version_continues_with_this_one() -> Result<()> {
    let mut scenario = start_previous_node().await?;
    let mut rng = seeded_rng("upgrade after a kill");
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

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has to build the previous version"]
async fn previous_version_refuses_new_folders_backups_and_exports() -> Result<()> {
    let mut scenario = start_previous_node().await?;
    let message = TextMessage::to(&phone_number(1), "waits");
    scenario.customer.pause(scenario.instance()).await;
    let waiting = scenario.customer.must_send(scenario.instance(), &message);
    let waiting = waiting.await;
    scenario.node.stop(seconds(60)).await?;
    scenario.node.run_next(Program::UnderTest);
    scenario.node.start_again().await?;
    let home = scenario.folder.path();
    let backup = json!({ "file": home.join("backup") });
    let stored = scenario.operator.operations("/backup", backup).await;
    stored.expect_status(200);
    scenario.node.stop(seconds(60)).await?;
    let export = ["export", "--out", "export", "--data-dir", "data"];
    Program::UnderTest.run(&export, home).await?;

    let restore = ["restore", "backup", "--data-dir", "restored"];
    let restored = Program::Previous.run(&restore, home).await;
    ensure_refused(restored, "the backup has format version 9")?;
    let import = ["import", "export", "--data-dir", "imported"];
    let imported = Program::Previous.run(&import, home).await;
    ensure_refused(imported, "the export has version 9")?;
    scenario.node.run_next(Program::Previous);
    let started = scenario.node.start_again().await;
    ensure_refused(started, "position of the projection")?;

    scenario.node.run_next(Program::UnderTest);
    scenario.node.start_again().await?;
    scenario.customer.resume(scenario.instance()).await;
    scenario.customer.await_read(waiting, seconds(30)).await;
    Ok(())
}

async fn start_previous_node() -> Result<Scenario> {
    previous_version::provide().await?;
    let options = NodeOptions::new().run_as(Program::Previous);
    ScenarioBuilder::new().node_options(options).start().await
}

fn ensure_refused<T>(result: Result<T>, cause: &str) -> Result<()> {
    let error = result.err().map(|error| error.to_string());
    let names_the_cause = error.as_ref().is_some_and(|error| error.contains(cause));
    ensure!(names_the_cause, "the previous version ends with {error:?}");
    Ok(())
}

/// Stops nodes one after the other, as a service manager does.
async fn stop(cluster: &mut Cluster, nodes: &[u8]) -> Result<()> {
    for node in nodes {
        let ended = cluster.stop(*node).await?;
        ensure!(ended.success(), "node {node} ended with {ended}");
    }
    Ok(())
}

/// Starts nodes with this version, all at the same time, and waits until they are ready.
async fn start_upgraded(cluster: &mut Cluster, nodes: &[u8]) -> Result<()> {
    for node in nodes {
        cluster.run_next(*node, Program::UnderTest);
        cluster.node_mut(*node).launch()?;
    }
    for node in nodes {
        cluster.node_mut(*node).await_ready().await?;
    }
    Ok(())
}
