//! Upgrades from the previous version: no message is lost or shown twice.
//!
//! The nodes of a cluster are upgraded one by one under load. Repeated requests with an old
//! `Idempotency-Key` get their stored response. While one old and two new nodes run, each of them
//! creates, pauses and resumes batches. A node that is still old can be started again.
//! Messages of both versions stay findable by their recipient. A new and an old node are each cut
//! off from the others during the upgrade, and one node right after it. Every node changes [contacts]
//! in each step, and the last old node is killed during an import. The long form of the journey
//! upgrades a cluster that uses the Cloud API.

mod contacts;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use http::Method;
use serde_json::json;
use zajil_tests::batches::{RecipientFile, with_batch_messages};
use zajil_tests::checker::{self, Barrier, BarrierScope};
use zajil_tests::clock::wall_micros;
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::cql::Cql;
use zajil_tests::customer::{TextMessage, ids};
use zajil_tests::http::RequestOptions;
use zajil_tests::ledger::Frame;
use zajil_tests::load::{Load, RunningLoad, phone_number};
use zajil_tests::network::{Cut, Network};
use zajil_tests::node::NodeOptions;
use zajil_tests::operator::Pace;
use zajil_tests::previous_version;
use zajil_tests::program::Program;
use zajil_tests::scenario::ScenarioBuilder;
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::seconds;

use contacts::Contacts;

/// Time limit for a stop, as a service manager should set it. A busy machine needs more than 20 s
/// to hand over all shards.
const STOP_TIMEOUT: Duration = seconds(55);

/// Number of batches. Each is owned by a random node, whichever node created it. With nine batches,
/// nodes of both versions own some in 97 of 100 runs.
const BATCHES: u32 = 9;

/// Rows of a batch.
const ROWS: u32 = 100;

/// Rate of each instance that sends the batches. At this rate, all batches together take 100
/// seconds, so that none ends before its pause.
const SLOW: Pace = Pace::new(3.0, 1);

/// Rate of the instances that send the batches, after the pauses.
const FAST: Pace = Pace::new(200.0, 20);

/// Repeats the request for a message, with its client reference as the idempotency key. Returns the
/// ids in the response.
async fn again(cluster: &Cluster, message: &TextMessage) -> Result<Vec<u64>> {
    let body = RequestOptions::json(&message.body(cluster.instances[0]));
    let options = body.with("idempotency-key", &message.client_ref);
    let sent = cluster
        .customer
        .call(Method::POST, "/messages/send", options);
    Ok(ids(&sent.await?.expect_status(201)))
}

/// Asserts that every node finds exactly these messages, each of which has its own recipient.
async fn assert_findable(cluster: &Cluster, messages: &[TextMessage], sent: &[Vec<u64>]) {
    for node in cluster.running() {
        let customer = cluster.customer_at(node);
        for (message, ids) in messages.iter().zip(sent) {
            let number = &message.recipient[1..];
            for (path, list) in [
                (format!("/messages?recipient={number}"), "data"),
                (
                    format!("/messages?client_ref={}", message.client_ref),
                    "data",
                ),
                (format!("/people/{number}/export"), "outbound"),
            ] {
                let found = customer.must_get(&path).await;
                let found = found[list].as_array().into_iter().flatten();
                let found: Vec<_> = found.filter_map(|message| message["id"].as_u64()).collect();
                assert_eq!(&found, ids, "node {node}: {path}");
            }
        }
    }
}

const fn next_node(node: u8) -> u8 {
    node % 3 + 1
}

struct Batch {
    path: String,
    recipients: BTreeSet<String>,
    /// Node that created the batch. The next node pauses the batch, and the third node resumes it.
    creator: u8,
}

impl Batch {
    /// Creates and starts a batch. Each `number` stands for other recipients.
    async fn start(cluster: &Cluster, creator: u8, number: u32, instances: &[u64]) -> Self {
        let customer = cluster.customer_at(creator);
        let instances: Vec<_> = instances.iter().map(u64::to_string).collect();
        let name = format!("batch {number}");
        let body = json!({ "name": name, "instances": instances, "content": "Dear {{name}}" });
        let path = customer.create_batch(&body).await;
        let first = 10_000 + number * ROWS;
        let file = RecipientFile::valid(first..first + ROWS);
        customer.upload(&path, file.text).await;
        for verb in ["start", "seal"] {
            customer.must_post(&format!("{path}/{verb}")).await;
        }
        Self {
            path,
            recipients: file.recipients,
            creator,
        }
    }

    async fn control(&self, cluster: &Cluster, node: u8, verb: &str) {
        let path = format!("{}/{verb}", self.path);
        cluster.customer_at(node).must_post(&path).await;
    }
}

/// Waits until a message of each batch was submitted after the time `at`.
async fn await_sends(cluster: &Cluster, batches: &[Batch], at: i64) {
    let all_send = async || {
        let mut frames = cluster.whatsapp.frames();
        frames.retain(|frame| frame.handed_over_at > at);
        let sends = |batch: &Batch| {
            let mut recipients = frames.iter().map(|frame| &frame.recipient);
            recipients.any(|recipient| batch.recipients.contains(recipient))
        };
        batches.iter().all(sends).then_some(())
    };
    zajil_tests::until("each batch is sent", seconds(60), all_send).await;
}

/// Pauses batches under load, resumes them and waits until they have finished. Records their pauses
/// as barriers for the checker. Returns their recipients.
async fn pause_and_finish_batches(cluster: &mut Cluster, load: &RunningLoad) -> BTreeSet<String> {
    let instances = Vec::from_iter(cluster.instance_of_each_node(SLOW).await.into_values());
    let started_at = wall_micros();
    let mut batches = Vec::new();
    for (number, creator) in (0..BATCHES).zip([1, 2, 3].into_iter().cycle()) {
        batches.push(Batch::start(cluster, creator, number, &instances).await);
    }
    await_sends(cluster, &batches, started_at).await;

    for batch in &batches {
        batch
            .control(cluster, next_node(batch.creator), "pause")
            .await;
        let from = wall_micros();
        let held = |recipient: &String| Barrier {
            scope: BarrierScope::Recipient(recipient.clone()),
            from,
            until: None,
        };
        let barriers = batch.recipients.iter().map(held);
        cluster.rules.barriers.extend(barriers);
    }
    // These requests take at least two seconds. In this time, an instance that ignored a pause
    // would send six messages.
    load.await_successes(200, seconds(120)).await;

    let resumed_at = wall_micros();
    for barrier in &mut cluster.rules.barriers {
        barrier.until = Some(resumed_at);
    }
    for batch in &batches {
        let node = next_node(next_node(batch.creator));
        batch.control(cluster, node, "resume").await;
    }
    let operator = cluster.node(1).operator();
    for instance in instances {
        operator.set_pace(cluster.account.id, instance, FAST).await;
    }
    // Each batch must still have unsent messages now. Otherwise its pause would prove nothing.
    await_sends(cluster, &batches, resumed_at).await;
    for batch in &batches {
        let state = async || cluster.customer.must_get(&batch.path).await["state"].take();
        zajil_tests::eventually(seconds(60), json!("finished"), state).await;
    }
    let recipients = batches.into_iter().map(|batch| batch.recipients);
    recipients.flatten().collect()
}

/// Cuts a node off from the others, which must serve without it, with no restart.
async fn cut_off(network: &Network, cluster: &Cluster, load: &RunningLoad, node: u8) -> Result<()> {
    network.cut(Cut::Peers(node)).await?;
    cluster.await_aside(node, seconds(60)).await;
    load.await_successes(30, seconds(120)).await;
    network.heal(Cut::Peers(node)).await?;
    cluster.await_whole(seconds(90)).await;
    load.await_successes(30, seconds(60)).await;
    Ok(())
}

async fn stop(cluster: &mut Cluster, node: u8) -> Result<()> {
    let ended = cluster.stop_within(node, STOP_TIMEOUT).await?;
    ensure!(ended.success(), "node {node} ended with {ended}");
    Ok(())
}

/// Waits until node 1 names these nodes as the ones for which the upgrade waits.
async fn await_upgrade(cluster: &Cluster, expected: serde_json::Value) {
    let awaited = async || cluster.node(1).get("/cluster").await.data()["upgrade_awaits"].take();
    zajil_tests::eventually(seconds(30), expected, awaited).await;
}

/// Asserts that WhatsApp showed one message to each of these recipients.
fn assert_each_got_one(frames: &[Frame], recipients: &BTreeSet<String>) {
    let shown = frames.iter().filter(|frame| frame.shown);
    let mut reached: Vec<_> = shown.map(|frame| &frame.recipient).collect();
    reached.retain(|recipient| recipients.contains(*recipient));
    reached.sort_unstable();
    assert!(
        reached.iter().copied().eq(recipients),
        "{} messages for {} recipients",
        reached.len(),
        recipients.len()
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has to build the previous version"]
async fn cluster_of_the_previous_version_is_upgraded_under_load() -> Result<()> {
    previous_version::provide().await?;
    let mut rng = seeded_rng("cluster_upgrade");
    let test = "cluster upgrade";
    let cql = Cql::shared(test).await;
    let network = Arc::new(Network::start(&cql).await?);
    let builder = ClusterBuilder::new().run_as(Program::Previous);
    let mut cluster = builder.on_network(&network).start_on(cql, test).await?;
    let mut messages: Vec<_> = (0..20)
        .map(|n| TextMessage::to(&phone_number(900 + n), format!("before-{n}")))
        .collect();
    let mut sent = Vec::new();
    for message in &messages {
        sent.push(ids(&cluster
            .customer
            .send_idempotently(cluster.instances[0], message)
            .await));
    }
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);
    load.await_successes(30, seconds(60)).await;
    let mut contacts = Contacts::with_wrong_counts(&cluster).await?;

    let (mut recipients, mut interrupted) = (BTreeSet::new(), None);
    // An old node starts again beside a new one, and a new node drains beside an old one.
    let (old, new) = (Program::Previous, Program::UnderTest);
    let restarts = [(1, new), (3, old), (2, new), (1, new), (3, new)];
    for (step, (node, program)) in restarts.into_iter().enumerate() {
        if step + 1 == restarts.len() {
            interrupted = Some(contacts.kill_during_import(&mut cluster, node).await?);
        } else {
            stop(&mut cluster, node).await?;
        }
        cluster.run_next(node, program);
        cluster.start(node).await?;
        cluster.await_balanced(seconds(60)).await;
        // In these steps, the node that is cut off is the only one of its version.
        match step {
            0 => cut_off(&network, &cluster, &load, 1).await?,
            3 => cut_off(&network, &cluster, &load, 3).await?,
            _ => {}
        }
        load.await_successes(30, seconds(60)).await;
        let message = TextMessage::to(&phone_number(950 + step as u32), format!("step-{step}"));
        sent.push(ids(&cluster
            .customer
            .send_idempotently(cluster.instances[0], &message)
            .await));
        messages.push(message);
        assert_findable(&cluster, &messages, &sent).await;
        for (message, ids) in messages.iter().zip(&sent) {
            let repeated = again(&cluster, message).await?;
            assert_eq!(
                &repeated, ids,
                "step {step}, node {node}: {}",
                message.client_ref
            );
        }
        if interrupted.is_none() {
            contacts.change_through_each_node(&cluster).await?;
        }
        if step == 2 {
            let awaited = json!([{ "node": 3, "reason": "older_version", "until": null }]);
            await_upgrade(&cluster, awaited).await;
            recipients = pause_and_finish_batches(&mut cluster, &load).await;
        }
    }
    await_upgrade(&cluster, json!([])).await;
    let interrupted = interrupted.expect("the last step kills a node");
    contacts.repeat_import(&cluster, &interrupted).await?;
    load.stop().await;

    let evidence = with_batch_messages(cluster.evidence().await, &recipients, cluster.instances[0]);
    checker::check(&evidence, &cluster.rules).assert_clean();
    assert_each_got_one(&evidence.frames, &recipients);
    contacts.check_later(&cluster, &interrupted).await
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has to build the previous version"]
async fn killed_node_of_the_previous_version_continues_with_this_one() -> Result<()> {
    previous_version::provide().await?;
    let mut rng = seeded_rng("upgrade after a kill");
    let options = NodeOptions::new().run_as(Program::Previous);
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
