//! Cloud API in a cluster: ten phone numbers send a batch of templates, people reply and opt out,
//! and a slow receiver gets the events. One node is killed, and another is drained.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use anyhow::Result;
use http::Method;
use serde_json::json;
use tokio::task::JoinSet;
use zajil_model::lease::shard::MIN_CLAIMS;
use zajil_model::lifecycle::Status;
use zajil_tests::batches::{RecipientFile, with_batch_messages};
use zajil_tests::checker::{self, Evidence};
use zajil_tests::clock::wall_micros;
use zajil_tests::cloud_api::{CloudApi, CloudCluster};
use zajil_tests::cluster::{Cluster, ClusterBuilder};
use zajil_tests::load::phone_number;
use zajil_tests::operator::Pace;
use zajil_tests::test_run::skip_in_short_run;
use zajil_tests::wait::{await_with_progress, millis, seconds};
use zajil_tests::webhook_receiver::{Reaction, WebhookReceiver};

const NUMBERS: u32 = 10;

const MESSAGES: u32 = 100_000;

const PACE: Pace = Pace::new(70.0, 10);

/// A STOP comes from up to this many rows ahead of the batch, so that it races with its message.
const STOP_AHEAD: u32 = 2_000;

/// Longest time from the submission of a message to its arrival at the Graph API, in microseconds.
/// The ledger has only the latter.
const ARRIVAL_LAG: i64 = 1_000_000;

/// Time within which other numbers learn of an opt-out, in microseconds.
const SPREADING: i64 = 1_000_000;

#[derive(Debug)]
struct Stop {
    recipient: String,
    /// Index of the number to which they wrote.
    place: u32,
    confirmed_at: i64,
}

async fn await_sent(cloud_api: &CloudApi, count: u32) {
    await_with_progress("messages are sent", seconds(180), async || {
        let sent = cloud_api.request_count();
        (sent >= count as usize).then_some(()).ok_or(sent)
    })
    .await;
}

/// Follows the batch through most of its rows. Of each 100, five people reply and one writes STOP.
/// Returns the number of all their messages, and the opt-outs.
async fn let_people_write(cloud_api: &CloudApi) -> (usize, Vec<Stop>) {
    let (people, mut writing) = (cloud_api.people(), JoinSet::new());
    for first in (0..MESSAGES - 2 * STOP_AHEAD).step_by(100) {
        await_sent(cloud_api, first).await;
        let turn = first / 100;
        let stopping = first + 100 * (turn * 7 % (STOP_AHEAD / 100)) + 50 + turn % 50;
        for (person, text) in (first..first + 5)
            .map(|n| (n, "Hello"))
            .chain([(stopping, "STOP")])
        {
            let (people, place) = (people.clone(), (person / 3 + turn) % NUMBERS);
            writing.spawn(async move {
                let confirmed_at = people.write(&[person], text, place).await;
                (text == "STOP").then(|| Stop {
                    recipient: phone_number(person),
                    place,
                    confirmed_at,
                })
            });
        }
    }
    let written = writing.join_all().await;
    (written.len(), written.into_iter().flatten().collect())
}

/// Kills a node, and later drains another. Returns the time in which a node was dead.
async fn kill_and_drain(cluster: &mut Cluster, cloud_api: &CloudApi) -> Result<Range<i64>> {
    await_sent(cloud_api, MESSAGES / 3).await;
    let killed = cluster.owner(cluster.instances[0]).await;
    let before = wall_micros() - SPREADING;
    cluster.kill(killed).await;
    cluster.await_owned(seconds(60)).await;
    let dead = before..wall_micros();
    cluster.start(killed).await?;

    await_sent(cloud_api, 2 * MESSAGES / 3).await;
    let drained = cluster.stop_within(killed % 3 + 1, seconds(55)).await?;
    assert!(drained.success(), "{drained}");
    Ok(dead)
}

fn assert_stops_hold(evidence: &Evidence, instances: &[u64], stops: &[Stop], dead: &Range<i64>) {
    let stops: BTreeMap<_, _> = stops.iter().map(|stop| (&stop.recipient, stop)).collect();
    // How long after the 200 for a STOP a message arrived from the same number, and from others.
    let mut latest = [i64::MIN; 2];
    for frame in &evidence.frames {
        let Some(stop) = stops.get(&frame.recipient) else {
            continue;
        };
        let is_other = frame.instance != instances[stop.place as usize];
        if !(is_other && dead.contains(&stop.confirmed_at)) {
            let latest = &mut latest[usize::from(is_other)];
            *latest = (frame.received_at - stop.confirmed_at).max(*latest);
        }
    }
    let [own, other] = latest;
    println!("latest arrival after a STOP: {own} µs from its number, {other} µs from others");
    assert!(own <= ARRIVAL_LAG && other <= SPREADING + ARRIVAL_LAG);
}

#[tokio::test(flavor = "multi_thread")]
async fn campaign_with_replies_survives_a_kill_and_a_drain() -> Result<()> {
    let test = "campaign_with_replies_survives_a_kill_and_a_drain";
    if skip_in_short_run(test, "it takes many minutes") {
        return Ok(());
    }
    let paces = [PACE; NUMBERS as usize];
    let Some(mut cloud) = CloudCluster::start(ClusterBuilder::new(), &paces, test).await? else {
        return Ok(());
    };
    cloud.post_callbacks_to_all();
    let (cluster, cloud_api) = (&mut cloud.cluster, &cloud.cloud_api);
    // The ledger contains arrival times instead of submission times. On a busy machine, many
    // requests may arrive at the same time, although they were submitted at the right pace.
    cluster.rules.stamp_lag = seconds(5);
    let receiver = WebhookReceiver::start().await?;
    receiver.set_reaction(Reaction::AcceptAfter(millis(100)));
    let (operator, webhook) = (cluster.node(1).operator(), Some(receiver.webhook()));
    let created = operator.dashboard(cluster.account.id, Method::POST, "/webhooks", webhook);
    created.await.expect_status(201);

    let (file, customer) = (RecipientFile::valid(0..MESSAGES), cluster.customer.clone());
    let template =
        json!({ "name": "appointment", "parameters": { "1": "{{name}}", "2": "Monday" } });
    let instances: Vec<_> = cluster.instances.iter().map(u64::to_string).collect();
    let batch = json!({ "name": "invited", "channel_template": template, "instances": instances });
    let path = customer.create_batch(&batch).await;
    customer.upload(&path, file.text.clone()).await;
    for action in ["start", "seal"] {
        customer.must_post(&format!("{path}/{action}")).await;
    }
    let (dead, (written, stops)) = tokio::join!(
        kill_and_drain(cluster, cloud_api),
        let_people_write(cloud_api)
    );
    // The killed node did not store Meta's responses to its last messages. The next owners wait two
    // minutes for callbacks about these messages, and there is no progress in this time.
    await_with_progress("finished", seconds(180), async || {
        let batch = customer.must_get(&path).await;
        let is_finished = batch["state"] == "finished";
        is_finished.then_some(()).ok_or(batch["by_status"].clone())
    })
    .await;

    let mut evidence = cluster.evidence().await;
    evidence.frames = cloud_api.frames();
    let evidence = with_batch_messages(evidence, &file.recipients, cluster.instances[0]);
    checker::check(&evidence, &cluster.rules).assert_clean();
    assert_stops_hold(&evidence, &cluster.instances, &stops, &dead?);
    let with_status = |status| {
        let all = evidence.final_messages.iter();
        let found = all.filter(|message| message.status == status);
        found.map(|one| &one.recipient).collect::<BTreeSet<_>>()
    };
    // The next owners cannot know whether Meta received the last messages of the killed node.
    let (unknown, suppressed) = (
        with_status(Status::Unknown),
        with_status(Status::Suppressed),
    );
    println!("{} unknown, {} suppressed", unknown.len(), suppressed.len());
    assert!(unknown.len() <= 2 * NUMBERS as usize * MIN_CLAIMS);
    assert!(!suppressed.is_empty());
    assert!(suppressed.is_subset(&stops.iter().map(|stop| &stop.recipient).collect()));
    let shown = evidence.frames.iter().filter(|frame| frame.shown);
    let settled = shown
        .map(|frame| &frame.recipient)
        .chain(unknown)
        .chain(suppressed);
    assert!(
        settled
            .collect::<BTreeSet<_>>()
            .into_iter()
            .eq(&file.recipients)
    );

    let inbound = customer.inbound().await;
    let senders = inbound.iter().map(|one| one["sender"]["user_id"].as_str());
    assert_eq!(
        [inbound.len(), senders.collect::<BTreeSet<_>>().len()],
        [written; 2]
    );
    let received = inbound
        .iter()
        .map(|one| format!("message-{}-received", one["id"]));
    receiver.await_events(received.collect()).await;
    receiver.await_all_events(&customer).await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn proof_gets_the_callbacks_of_other_nodes() -> Result<()> {
    let test = "proof_gets_the_callbacks_of_other_nodes";
    if skip_in_short_run(test, "it needs a cluster of its own") {
        return Ok(());
    }
    let Some(cloud) = CloudCluster::start(ClusterBuilder::new(), &[PACE], test).await? else {
        return Ok(());
    };
    let (cluster, phone) = (&cloud.cluster, phone_number(1));
    let [asked, other] = [0, 1].map(|place| cluster.node(cluster.running()[place]));
    cloud.cloud_api.send_webhooks_to(other.addresses());
    let (operator, path) = (asked.operator(), "/instances/cloud-0/proof/answers");

    zajil_tests::until("a reply is recorded", seconds(60), async || {
        cloud.cloud_api.receive_text(&phone, "Hello").await;
        let body = Some(json!({ "recipient": phone }));
        let answers = operator.dashboard(cluster.account.id, Method::POST, path, body);
        let answers = answers.await.json().to_string();
        answers.contains("messages[].from: the phone").then_some(())
    })
    .await;
    Ok(())
}
