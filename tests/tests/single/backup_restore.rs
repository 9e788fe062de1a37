//! Backup and restore: backups of a running node are consistent, and a restored node sends nothing.
//!
//! A message that waited at the time of the backup may have been sent later. So an operator decides
//! whether a restored node sends such messages.

use std::path::Path;

use anyhow::Result;
use serde_json::{Value, json};
use zajil_model::message::lifecycle::Status;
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

const DRAFT: &str = "--draft --instance cloud-0 --template appointment \
                     --parameter=1=Noura --parameter=2=Monday";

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
        let draft = format!("batch send list.csv {DRAFT}");
        *id = run_json(&scenario, &draft).await?["id"].take();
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
    restore_saved(&mut scenario).await?;
    Ok((scenario, ids))
}

/// Kills the node, keeps its folder as `old`, and starts it on the backup `saved`.
async fn restore_saved(scenario: &mut CloudScenario) -> Result<()> {
    let folder = scenario.folder.path().to_owned();
    scenario.node.kill().await;
    std::fs::rename(folder.join("data"), folder.join("old"))?;
    scenario.run_command("restore saved", &[]).await?;
    std::fs::copy(
        folder.join("old/secrets.key"),
        folder.join("data/secrets.key"),
    )?;
    scenario.node.start_again().await?;
    Ok(())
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

    assert!(release(&scenario).await?.is_empty());
    let shown = async |id: &Value| scenario.customer.must_get(&format!("/batches/{id}")).await;
    assert_eq!(shown(&sent).await["by_status"]["read"], 2);
    assert_eq!(shown(&cancelled).await["state"], "cancelled");
    retry(&scenario, &retried).await.expect_status(409);
    retry(&scenario, &cancelled).await.expect_status(201);
    deliver(&scenario, &format!("batch start {stays}"), &stays).await?;
    assert_eq!(scenario.cloud_api.frames().len(), 6);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn without_the_folder_only_confirmed_batches_start() -> Result<()> {
    let (scenario, ids) = day_of_campaigns().await?;
    let [sent, _, retried, stays] = &ids;

    assert_eq!(release(&scenario).await?, ids);

    let audience = json!({ "batches": [{ "batch_id": retried, "outcome": "cancelled" }] });
    let new = json!({ "name": "again", "instances": ["cloud-0"], "content": "Hello" });
    let path = format!("{}/audience", scenario.customer.create_batch(&new).await);
    scenario
        .customer
        .post(&path, &audience)
        .await
        .expect_status(409);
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

#[tokio::test(flavor = "multi_thread")]
async fn old_folder_has_follow_ups_replies_and_idempotency_keys() -> Result<()> {
    const PERSON: &str = "+966500000101";
    let mut scenario = CloudScenario::start_default().await?;
    let list = format!("phone\n{PERSON}\n+966500000102\n");
    std::fs::write(scenario.folder.path().join("list.csv"), list)?;
    let first = run_json(&scenario, &format!("batch send list.csv {DRAFT}")).await?["id"].take();
    scenario.run_command("backup saved", &[]).await?;
    scenario
        .customer
        .must_post(&format!("/batches/{first}/cancel"))
        .await;
    let rest = format!("batch send --from-batch {first}:cancelled {DRAFT}");
    let rest = run_json(&scenario, &rest).await?["id"].take();
    deliver(&scenario, &format!("batch start {rest}"), &rest).await?;
    scenario
        .cloud_api
        .receive_text(PERSON, "Monday suits me")
        .await;
    let replies = async || scenario.customer.inbound().await.len();
    zajil_tests::eventually(seconds(30), 1, replies).await;
    let (instance, answer) = (scenario.instance, TextMessage::to(PERSON, "answer"));
    let accepted = ids(&scenario.customer.send_idempotently(instance, &answer).await);
    scenario.customer.await_read(accepted[0], seconds(30)).await;
    restore_saved(&mut scenario).await?;

    let carried = run_json(&scenario, "restore carry-over old").await?;

    assert_eq!(carried["messages"], 3);
    assert!(release(&scenario).await?.is_empty());
    let advice = scenario
        .run_command(&format!("batch show {first}"), &[])
        .await?;
    assert!(!advice.contains("zajil campaign retry"), "{advice}");
    retry(&scenario, &first).await.expect_status(409);
    let replies = scenario.run_command("message replies", &[]).await?;
    assert!(replies.contains("Monday suits me"), "{replies}");
    let repeated = scenario.customer.send_idempotently(instance, &answer).await;
    assert_eq!(ids(&repeated), accepted);
    assert_eq!(scenario.cloud_api.frames().len(), 3);
    Ok(())
}

/// Returns the replies and the statuses `read` behind a cursor, and advances the cursor.
async fn read_feed(scenario: &CloudScenario, after: &mut String) -> [usize; 2] {
    let path = format!("/messages/changes?limit=1000&types=message.received,message.status{after}");
    let page = scenario.customer.must_get(&path).await;
    *after = format!("&after={}", page["next_cursor"].as_str().expect("a text"));
    let changes = page["changes"].as_array().expect("a list");
    [("type", "message.received"), ("status", "read")].map(|(field, value)| {
        changes
            .iter()
            .filter(|change| change[field] == value)
            .count()
    })
}

/// Lets a person write, and waits until they have read the answer.
async fn converse(scenario: &CloudScenario) -> Result<()> {
    const PERSON: &str = "+966500000101";
    let replies = async || scenario.customer.inbound().await.len();
    let before = replies().await;
    scenario.cloud_api.receive_text(PERSON, "Hello").await;
    zajil_tests::eventually(seconds(30), before + 1, replies).await;
    let answer = TextMessage::to(PERSON, "answer");
    let sent = scenario.customer.send(scenario.instance, &answer).await?;
    scenario
        .customer
        .await_read(ids(&sent)[0], seconds(30))
        .await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn reader_of_the_feed_keeps_its_cursor_across_restores() -> Result<()> {
    let (mut scenario, mut after) = (CloudScenario::start_default().await?, String::new());
    converse(&scenario).await?;
    scenario.run_command("backup saved", &[]).await?;
    for _ in 0..2 {
        // This takes the cursor beyond the positions that the restored node uses next.
        for _ in 0..10 {
            converse(&scenario).await?;
        }
        read_feed(&scenario, &mut after).await;
        restore_saved(&mut scenario).await?;
        std::fs::remove_dir_all(scenario.folder.path().join("old"))?;
        release(&scenario).await?;

        converse(&scenario).await?;

        assert_eq!(read_feed(&scenario, &mut after).await, [1, 1]);
        assert_eq!(read_feed(&scenario, &mut after).await, [0, 0]);
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn release_names_the_limits_that_it_cannot_know() -> Result<()> {
    let mut scenario = CloudScenario::start_default().await?;
    scenario
        .run_command("account set --marketing-cap 1/7d", &[])
        .await?;
    scenario.run_command("backup saved", &[]).await?;
    restore_saved(&mut scenario).await?;
    let unknown = async || {
        let mut shown = run_json(&scenario, "restore release --dry-run").await?;
        anyhow::Ok(shown["plan"]["unknown_limits"].take())
    };

    let cap = unknown().await?[0].take();
    scenario.run_command("restore carry-over old", &[]).await?;

    let (message, until) = (
        cap["message"].as_str().unwrap(),
        cap["until"].as_str().unwrap(),
    );
    assert_eq!(cap["kind"], "marketing_cap");
    assert!(
        message.contains("scenario") && message.contains(until),
        "{message}"
    );
    assert_eq!(unknown().await?, json!([]));
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn foreign_or_earlier_folder_confirms_no_batch() -> Result<()> {
    let (scenario, ids) = day_of_campaigns().await?;
    let mut foreign = CloudScenario::start_default().await?;
    foreign.node.kill().await;
    // This is how a copy from before the backup looks.
    std::fs::write(scenario.folder.path().join("old/last-backup"), "1700000000")?;

    let refused = scenario
        .run_command("restore carry-over", &[text(foreign.node.folder())])
        .await;
    let earlier = run_json(&scenario, "restore carry-over old").await?;

    assert!(format!("{:#}", refused.unwrap_err()).contains("none of this node's accounts"));
    assert_eq!(
        (&earlier["messages"], &earlier["outcomes"]),
        (&json!(0), &json!(0))
    );
    assert_eq!(release(&scenario).await?, ids);
    Ok(())
}
