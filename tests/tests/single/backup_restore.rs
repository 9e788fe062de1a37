//! Backup and restore: backups of a running node are consistent, and a restored node sends nothing.
//!
//! A message that waited at the time of the backup may have been sent later. So an operator decides
//! whether a restored node sends such messages.

use std::path::Path;

use anyhow::Result;
use serde_json::{Value, json};
use zajil_model::lifecycle::Status;
use zajil_tests::Scenario;
use zajil_tests::clock::wall_micros;
use zajil_tests::cloud_api::CloudScenario;
use zajil_tests::customer::{TextMessage, ids};
use zajil_tests::http::Response;
use zajil_tests::load::{Load, phone_number};
use zajil_tests::node::{Node, NodeOptions};
use zajil_tests::program;
use zajil_tests::scenario::ScenarioBuilder;
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::seconds;

/// Scenario whose node was backed up under load, and then killed.
struct KilledNode {
    scenario: Scenario,
    /// Messages that waited at the time of the backup.
    waiting: Vec<u64>,
    /// Messages that were read before the backup.
    read_before: Vec<u64>,
}

impl KilledNode {
    async fn new() -> Result<Self> {
        let mut rng = seeded_rng("backup_restore");
        // The second instance is so slow that its messages wait.
        let mut scenario = ScenarioBuilder::new()
            .paces(&[(200.0, 20), (0.1, 1)])
            .start()
            .await?;
        let read_before = {
            let messages = TextMessage::many("early", 30, 30);
            let all = scenario
                .customer
                .must_send_bulk(scenario.instances[0], &messages)
                .await;
            for id in &all {
                scenario.customer.await_read(*id, seconds(20)).await;
            }
            all
        };
        scenario.customer.pause(scenario.instances[1]).await;
        let messages = TextMessage::many("waits", 20, 20);
        let waiting = scenario
            .customer
            .must_send_bulk(scenario.instances[1], &messages)
            .await;

        let load = Load::new(&scenario.instances[..1]).start(&scenario.customer, &mut rng);
        load.await_successes(20, seconds(60)).await;
        let file = scenario.folder.path().join("backup");
        let response = scenario
            .operator
            .operations("/backup", json!({ "file": file }))
            .await;
        response.expect_status(200);
        load.stop_after(20, seconds(60)).await;
        scenario.node.kill().await;
        Ok(Self {
            scenario,
            waiting,
            read_before,
        })
    }

    /// Restores the backup and starts a node with it.
    async fn restore(&self) -> Result<Node> {
        let folder = self.scenario.folder.path();
        let data = folder.join("restored");
        let backup = folder.join("backup");
        program::run(
            &["restore", text(&backup), "--data-dir", text(&data)],
            folder,
        )
        .await?;
        Node::start(&data, NodeOptions::new().with("node.first_run", "never")).await
    }
}

fn text(path: &Path) -> &str {
    path.to_str()
        .expect("the path of a temporary folder is text")
}

/// Resumes the paused instance and raises its rate. After that, only the restore hold prevents
/// sending.
async fn resume(node: &Node, killed: &KilledNode) {
    let customer = node.operator().customer(&killed.scenario.customer.key());
    customer.resume(killed.scenario.instances[1]).await;
    let pace = zajil_tests::operator::Pace::new(200.0, 20);
    let account = killed.scenario.account.id;
    node.operator()
        .set_pace(account, killed.scenario.instances[1], pace)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn restored_node_holds_waiting_messages_and_settles_them_as_unknown() -> Result<()> {
    let killed = KilledNode::new().await?;
    let killed_at = wall_micros();

    let node = killed.restore().await?;
    let customer = node.operator().customer(&killed.scenario.customer.key());
    for id in &killed.read_before {
        assert_eq!(customer.status(*id).await, Status::Read);
    }
    resume(&node, &killed).await;
    for id in &killed.waiting {
        assert!(!customer.status(*id).await.is_settled());
    }

    let released = node
        .operator()
        .operations("/restore/release", json!({}))
        .await;
    let settled = released.expect_status(200).data()["settled"].as_u64();
    assert!(settled >= Some(killed.waiting.len() as u64), "{settled:?}");
    customer.await_settled(seconds(20)).await;
    for id in &killed.waiting {
        assert_eq!(customer.status(*id).await, Status::Unknown);
    }
    let frames = killed.scenario.whatsapp.frames();
    assert!(
        frames.iter().all(|it| it.handed_over_at <= killed_at),
        "a restored node sent something"
    );

    let message = TextMessage::to(&phone_number(1), "new");
    let new = customer
        .send(killed.scenario.instances[1], &message)
        .await?
        .expect_status(201);
    customer.await_read(ids(&new)[0], seconds(20)).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn waiting_messages_are_sent_after_a_release_with_resend() -> Result<()> {
    let killed = KilledNode::new().await?;
    let mut node = killed.restore().await?;
    let customer = node.operator().customer(&killed.scenario.customer.key());
    resume(&node, &killed).await;

    // The restore hold survives a kill.
    node.kill().await;
    node.start_again().await?;
    for id in &killed.waiting {
        assert!(!customer.status(*id).await.is_settled());
    }
    let data = text(node.folder());
    program::run(
        &["restore", "release", "--resend", "--data-dir", data],
        node.folder(),
    )
    .await?;

    for id in &killed.waiting {
        customer.await_read(*id, seconds(20)).await;
    }
    let frames = killed.scenario.whatsapp.frames();
    let shown: std::collections::BTreeSet<_> = frames
        .iter()
        .filter(|frame| frame.shown)
        .map(|frame| &frame.id)
        .collect();
    assert_eq!(
        shown.len(),
        frames.iter().filter(|frame| frame.shown).count(),
        "shown twice"
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_and_restore_overwrite_nothing() -> Result<()> {
    let scenario = Scenario::start_default().await?;
    let folder = scenario.folder.path();
    let file = folder.join("backup");
    let again = async || {
        scenario
            .operator
            .operations("/backup", json!({ "file": file }))
            .await
    };

    again().await.expect_status(200);
    again().await.expect_status(409);

    let full = text(scenario.node.folder());
    let refused = program::run(&["restore", text(&file), "--data-dir", full], folder).await;
    assert!(
        refused.is_err(),
        "a restore went over a folder that is in use"
    );
    Ok(())
}

async fn run_json(scenario: &CloudScenario, words: &str) -> Result<Value> {
    Ok(serde_json::from_str(
        &scenario.run_command(words, &["--json"]).await?,
    )?)
}

/// Runs a command on a batch of two rows, and waits until both are read.
async fn deliver(scenario: &CloudScenario, words: &str, batch: &Value) -> Result<()> {
    scenario.run_command(words, &[]).await?;
    let path = format!("/batches/{batch}");
    let read = async || scenario.customer.must_get(&path).await["by_status"]["read"].take();
    zajil_tests::eventually(seconds(30), json!(2), read).await;
    Ok(())
}

/// The backup has four drafts. The first is then sent, the second cancelled, the third cancelled and
/// retried, and the last one stays. Returns their ids on the restored node.
async fn day_of_campaigns() -> Result<(CloudScenario, [Value; 4])> {
    let mut scenario = CloudScenario::start_default().await?;
    let (folder, mut ids) = (scenario.folder.path().to_owned(), <[Value; 4]>::default());
    for (n, id) in ids.iter_mut().enumerate() {
        std::fs::write(
            folder.join("list.csv"),
            format!("phone\n+9665000001{n}1\n+9665000001{n}2\n"),
        )?;
        let draft = "batch send list.csv --draft --instance cloud-0 --channel-template appointment \
                     --parameter=1=Noura --parameter=2=Monday";
        *id = run_json(&scenario, draft).await?["id"].take();
    }
    scenario.run_command("backup saved", &[]).await?;
    deliver(&scenario, &format!("batch start {}", ids[0]), &ids[0]).await?;
    for id in &ids[1..3] {
        scenario
            .customer
            .must_post(&format!("/batches/{id}/cancel"))
            .await;
    }
    let retry = retry(&scenario, &ids[2]).await.expect_status(201).data()["id"].take();
    deliver(&scenario, &format!("batch start {retry}"), &retry).await?;
    scenario.node.kill().await;

    std::fs::rename(folder.join("data"), folder.join("old"))?;
    scenario.run_command("restore saved", &[]).await?;
    std::fs::copy(
        folder.join("old/secrets.key"),
        folder.join("data/secrets.key"),
    )?;
    scenario.node.start_again().await?;
    Ok((scenario, ids))
}

async fn retry(scenario: &CloudScenario, batch: &Value) -> Response {
    let body = json!({ "reasons": ["cancelled"] });
    scenario
        .customer
        .post(&format!("/batches/{batch}/retry"), &body)
        .await
}

/// Returns the ids of the unconfirmed batches.
async fn release(scenario: &CloudScenario) -> Result<Vec<Value>> {
    let dry = run_json(scenario, "restore release --dry-run").await?["plan"].take();
    assert_eq!(run_json(scenario, "restore release").await?["plan"], dry);
    let batches = dry["batches"].as_array().into_iter().flatten();
    Ok(batches.map(|batch| batch["id"].clone()).collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn old_folder_tells_what_was_sent_cancelled_and_retried() -> Result<()> {
    let (scenario, [sent, cancelled, retried, stays]) = day_of_campaigns().await?;

    for outcomes in [6, 0] {
        assert_eq!(
            run_json(&scenario, "restore carry-over old").await?["outcomes"],
            outcomes
        );
    }

    assert_eq!(release(&scenario).await?, std::slice::from_ref(&retried));
    let shown = async |id: &Value| scenario.customer.must_get(&format!("/batches/{id}")).await;
    assert_eq!(shown(&sent).await["by_status"]["read"], 2);
    assert_eq!(shown(&cancelled).await["state"], "cancelled");
    retry(&scenario, &retried).await.expect_status(409);
    let audience = json!({ "batches": [{ "batch_id": retried, "outcome": "cancelled" }] });
    let new = json!({ "name": "again", "instances": ["cloud-0"], "content": "Hello" });
    let path = format!("{}/audience", scenario.customer.create_batch(&new).await);
    scenario
        .customer
        .post(&path, &audience)
        .await
        .expect_status(409);
    retry(&scenario, &cancelled).await.expect_status(201);
    deliver(&scenario, &format!("batch start {stays}"), &stays).await?;
    assert_eq!(scenario.cloud_api.frames().len(), 6);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_folder_only_confirmed_batches_start() -> Result<()> {
    let (scenario, ids) = day_of_campaigns().await?;
    let [sent, .., stays] = &ids;

    assert_eq!(release(&scenario).await?, ids);

    let refused = scenario
        .run_command(&format!("batch start {sent}"), &[])
        .await
        .unwrap_err();
    assert!(format!("{refused:#}").contains(&format!("zajil restore confirm {sent}")));
    assert_eq!(
        run_json(&scenario, &format!("batch cancel {sent}")).await?["by_status"]["unknown"],
        2
    );
    scenario
        .run_command(&format!("restore confirm {stays}"), &[])
        .await?;
    deliver(&scenario, &format!("batch start {stays}"), stays).await?;
    assert_eq!(scenario.cloud_api.frames().len(), 6);
    Ok(())
}
