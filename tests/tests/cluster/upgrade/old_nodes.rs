//! Nodes of the previous version and of this one meet in one database, but never both work.

use std::time::Duration;

use anyhow::{Result, ensure};
use http::Method;
use tokio::time::sleep;
use zajil_model::cluster::lease::LEASE_DURATION;
use zajil_tests::clock::wall_micros;
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::customer::{TextMessage, ids};
use zajil_tests::http::RequestOptions;
use zajil_tests::load::{Load, phone_number};
use zajil_tests::operator::Pace;
use zajil_tests::previous_version;
use zajil_tests::program::Program;
use zajil_tests::test_run::seeded_rng;
use zajil_tests::wait::{seconds, until};

use super::contacts::Contacts;
use super::{ensure_refused, start_upgraded, stop};

/// What a new node asks its operator to do while old nodes run.
const ADVICE: &str = "Stop them all, and this node continues by itself";

const SUBMITTED: &str = "zajil_transport_frames_total";

/// Long enough for a node to lose its lease, get a new one and take over the shards of others.
const TEMPTATION_TIME: Duration = LEASE_DURATION.saturating_mul(4);

/// Rate of the numbers with a backlog, which then lasts for minutes.
const SLOW: Pace = Pace::new(2.0, 1);

const BACKLOG: u32 = 400;

/// Time without progress after which a wait fails. It is generous, because the machine may be busy.
const PATIENCE: Duration = seconds(90);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has to build the previous version"]
async fn new_node_waits_until_the_old_ones_have_stopped() -> Result<()> {
    let mut cluster = start_previous_cluster("upgrade waits").await?;
    let mut contacts = Contacts::default();
    let earlier = EarlierMessages::send(&cluster).await;
    let mut rng = seeded_rng("upgrade waits");
    let load = Load::new(&cluster.instances).start(&cluster.customer, &mut rng);

    stop(&mut cluster, &[3]).await?;
    cluster.run_next(3, Program::UnderTest);
    cluster.node_mut(3).launch()?;
    let has_advised = async || cluster.node(3).log().find(ADVICE);
    until("the new node says what to do", PATIENCE, has_advised).await;
    sleep(TEMPTATION_TIME).await;

    // The old nodes notice nothing: they own all shards, work, and can even be restarted.
    cluster.await_owned(PATIENCE).await;
    stop(&mut cluster, &[2]).await?;
    cluster.start(2).await?;
    cluster.await_whole(PATIENCE).await;
    contacts.change_through_each_node(&cluster).await?;
    load.await_successes(30, PATIENCE).await;

    stop(&mut cluster, &[1, 2]).await?;
    cluster.node_mut(3).await_ready().await?;
    load.await_successes(30, PATIENCE).await;
    start_upgraded(&mut cluster, &[1, 2]).await?;
    cluster.await_whole(PATIENCE).await;
    load.stop_after(30, PATIENCE).await;

    contacts.change_through_each_node(&cluster).await?;
    earlier.assert_known(&cluster).await?;
    cluster.check_guarantees().await.assert_clean();
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long form: it has to build the previous version"]
async fn old_node_that_wakes_or_starts_afterwards_never_sends() -> Result<()> {
    let mut cluster = start_previous_cluster("upgrade fence").await?;
    let instances = Vec::from_iter(cluster.instance_of_each_node(SLOW).await.into_values());
    for instance in &instances {
        let messages = TextMessage::many(&format!("backlog-{instance}"), BACKLOG, BACKLOG);
        for bulk in messages.chunks(100) {
            cluster.customer.must_send_bulk(*instance, bulk).await;
        }
    }
    for node in [2, 3] {
        cluster.freeze(node).await?;
    }
    stop(&mut cluster, &[1]).await?;
    start_upgraded(&mut cluster, &[1]).await?;
    await_sends(&cluster, &instances).await;

    // Node 2 wakes beside a new node, and node 3 when nobody else could send the backlog.
    cluster.thaw(2).await?;
    let submitted = cluster.node(2).metric(SUBMITTED).await;
    sleep(TEMPTATION_TIME).await;
    await_sends(&cluster, &instances).await;
    assert!(submitted.is_some());
    assert_eq!(cluster.node(2).metric(SUBMITTED).await, submitted);
    assert_eq!(cluster.node(2).get("/readyz").await.status, 503);
    stop(&mut cluster, &[1]).await?;
    let abandoned_at = wall_micros();
    cluster.thaw(3).await?;
    cluster.run_next(1, Program::Previous);
    ensure_refused(cluster.start(1).await, "the schema has version 9")?;
    sleep(TEMPTATION_TIME).await;

    let mut frames = cluster.whatsapp.frames();
    frames.retain(|frame| frame.handed_over_at > abandoned_at);
    ensure!(frames.is_empty(), "old nodes have sent {frames:?}");
    for node in [2, 3] {
        cluster.kill(node).await;
    }
    start_upgraded(&mut cluster, &[1, 2, 3]).await?;
    cluster.await_whole(PATIENCE).await;
    let operator = cluster.node(1).operator();
    for instance in instances {
        let fast = Pace::new(200.0, 20);
        operator.set_pace(cluster.account.id, instance, fast).await;
    }
    cluster.check_guarantees().await.assert_clean();
    Ok(())
}

/// Messages that the previous version has accepted, each with its own recipient, and their ids.
struct EarlierMessages(Vec<(TextMessage, Vec<u64>)>);

impl EarlierMessages {
    async fn send(cluster: &Cluster) -> Self {
        let mut sent = Vec::new();
        for number in 0..20 {
            let message = TextMessage::to(&phone_number(900 + number), format!("before-{number}"));
            let (customer, instance) = (&cluster.customer, cluster.instances[0]);
            let accepted = ids(&customer.send_idempotently(instance, &message).await);
            sent.push((message, accepted));
        }
        Self(sent)
    }

    /// Asserts that a repeated request gets its stored response, and that searches find the message.
    async fn assert_known(&self, cluster: &Cluster) -> Result<()> {
        let customer = &cluster.customer;
        for (message, accepted) in &self.0 {
            let (number, reference) = (&message.recipient[1..], &message.client_ref);
            let body = RequestOptions::json(&message.body(cluster.instances[0]));
            let options = body.with("idempotency-key", reference);
            let repeated = customer.call(Method::POST, "/messages/send", options);
            assert_eq!(&ids(&repeated.await?.expect_status(201)), accepted);
            for (path, list) in [
                (format!("/messages?recipient={number}"), "data"),
                (format!("/messages?client_ref={reference}"), "data"),
                (format!("/people/{number}/export"), "outbound"),
            ] {
                let found = customer.must_get(&path).await;
                let found = found[list].as_array().into_iter().flatten();
                let found = Vec::from_iter(found.filter_map(|message| message["id"].as_u64()));
                assert_eq!(&found, accepted, "{path}");
            }
        }
        Ok(())
    }
}

async fn start_previous_cluster(test: &str) -> Result<Cluster> {
    previous_version::provide().await?;
    let builder = ClusterBuilder::new().run_as(Program::Previous);
    builder.start(test).await
}

/// Waits until each of these numbers has sent another message.
async fn await_sends(cluster: &Cluster, instances: &[u64]) {
    let since = wall_micros();
    until("every number sends", PATIENCE, async || {
        let mut frames = cluster.whatsapp.frames();
        frames.retain(|frame| frame.handed_over_at > since);
        let sends = |instance: &u64| frames.iter().any(|frame| frame.instance == *instance);
        instances.iter().all(sends).then_some(())
    })
    .await;
}
