//! Tests of the handover of shards between running nodes: no request fails, the pace is kept, and
//! no message is sent twice.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::support::faulty_store::FaultyStore;
use crate::support::test_cluster::TestCluster;
use crate::support::{per_second, text};
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::Instant;
use zajil_actors::accept::AcceptRequest;
use zajil_actors::engine::Engine;
use zajil_model::cluster::lease::NodeId;
use zajil_model::id::RequestId;
use zajil_model::instance::Instance;
use zajil_model::message::Lane;
use zajil_model::message::lifecycle::Status;

/// Maximum time that a handover may add to the delay of a message or to the duration of a request.
const PAUSE: Duration = Duration::from_millis(300);

/// Returns the times between consecutive messages of all instances.
fn gaps(cluster: &TestCluster) -> Vec<Duration> {
    let frames = cluster.whatsapp.frames();
    let gaps = frames.windows(2).map(|pair| pair[1].at.since(pair[0].at));
    gaps.collect()
}

#[tokio::test(start_paused = true)]
async fn drained_node_hands_over_without_duplicates_or_pause() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(10.0)).await;
    let (owner, other) = (cluster.owner(&instance), cluster.other(&instance));
    let mut sent = Vec::new();
    for n in 0..60 {
        let to = format!("+96650123{n:04}");
        let taken = cluster
            .send(other, &instance, vec![text(&to, "hello")])
            .await;
        sent.push(taken.unwrap().first);
    }

    let report = cluster.drain(owner).await;
    for id in &sent {
        cluster.wait_for_status(*id, Status::Sent).await;
    }

    assert_eq!(report.dropped, 0);
    assert_eq!(cluster.whatsapp.frames().len(), 60);
    let longest = gaps(&cluster).into_iter().max().unwrap();
    assert!(longest < PAUSE, "a pause of {longest:?}");
}

#[tokio::test(start_paused = true)]
async fn next_owner_continues_the_pacing() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(0.5)).await;
    let (owner, other) = (cluster.owner(&instance), cluster.other(&instance));
    let mut last = None;
    for n in 0..5 {
        let to = format!("+96650123{n:04}");
        let taken = cluster
            .send(other, &instance, vec![text(&to, "hello")])
            .await;
        last = Some(taken.unwrap().first);
    }
    // Messages are 2 s apart. Move the shard between two of them. If the new owner did not know
    // when the last message was sent, it would send the next one too early or too late.
    tokio::time::sleep(Duration::from_millis(3_400)).await;

    cluster.drain(owner).await;
    cluster.wait_for_status(last.unwrap(), Status::Sent).await;

    let interval = Duration::from_secs(2);
    for gap in gaps(&cluster) {
        assert!(
            gap + Duration::from_millis(1) >= interval,
            "{gap:?} is too fast"
        );
        assert!(gap < interval + PAUSE, "{gap:?} is a pause");
    }
}

#[tokio::test(start_paused = true)]
async fn unanswered_message_delays_a_drain_for_five_seconds_at_most() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(0.1)).await;
    let (owner, other) = (cluster.owner(&instance), cluster.other(&instance));
    let silent = json!({ "probability": 1, "recipients": ["1230000"], "first_attempts": 1 });
    cluster
        .whatsapp
        .set_script(json!({ "missing_acks": silent }));
    let mut last = None;
    for n in 0..2 {
        let to = format!("+96650123{n:04}");
        let taken = cluster
            .send(other, &instance, vec![text(&to, "hello")])
            .await;
        last = Some(taken.unwrap().first);
    }
    while cluster.whatsapp.frames().is_empty() {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }

    let began = Instant::now();
    cluster.drain(owner).await;
    let took = began.elapsed();
    cluster.wait_for_status(last.unwrap(), Status::Sent).await;

    // A drain waits at most five seconds for missing acks.
    let limit = Duration::from_secs(5);
    assert!(took < limit + PAUSE, "the drain took {took:?}");
    let interval = Duration::from_secs(10);
    for gap in gaps(&cluster) {
        assert!(gap + Duration::from_millis(1) >= interval, "{gap:?}");
        assert!(gap < interval + PAUSE, "{gap:?} is a pause");
    }
}

#[tokio::test(start_paused = true)]
async fn handover_waits_only_until_attempts_are_durable() {
    let faults = Arc::new(FaultyStore::default());
    let mut cluster = TestCluster::on(faults.clone(), 2).await;
    // On this channel, a message is submitted only after its claim was stored. When the session
    // opens, the store reports that claims take 2 s. So the instance writes the claim more than 2 s
    // before the message is due. By then, a claim takes only 400 ms.
    cluster.whatsapp.set_script(json!({ "idempotent": false }));
    faults.delay_claims(Duration::from_secs(2));
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(0.2)).await;
    let owner = cluster.owner(&instance);
    let taken = cluster.send(owner, &instance, vec![text("+966501230000", "hello")]);
    let sent = taken.await.unwrap().first;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let recording = Duration::from_millis(400);
    faults.delay_claims(recording);
    while faults.claims() == 0 {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }

    let began = Instant::now();
    cluster.drain(owner).await;
    let took = began.elapsed();

    assert!(took > recording / 2, "the attempt is waited for");
    assert!(took < recording + PAUSE, "the drain took {took:?}");
    cluster.wait_for_status(sent, Status::Sent).await;
}

/// Sends through one node until `stop` is set. Returns the longest time that an accept took.
async fn keep_sending(
    engine: Engine,
    instance: Arc<Instance>,
    sender: u128,
    stop: Arc<AtomicBool>,
) -> Duration {
    let mut longest = Duration::ZERO;
    for n in 0.. {
        if stop.load(Ordering::Relaxed) {
            break;
        }
        let submission = AcceptRequest {
            instance: instance.clone(),
            lane: Lane::Normal,
            bytes: 100,
            messages: vec![text(&format!("+9665012{sender:01}{n:04}"), "hello")],
            request: RequestId((sender + 1) << 64 | n),
        };
        let began = Instant::now();
        let taken = engine.acceptor().send(submission, false).await;
        taken.unwrap_or_else(|error| panic!("sender {sender} got an error: {error}"));
        longest = longest.max(began.elapsed());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    longest
}

#[tokio::test(start_paused = true)]
async fn no_request_fails_while_a_node_restarts() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let mut senders = JoinSet::new();
    let stop = Arc::new(AtomicBool::new(false));
    let drained = 1;
    for number in 0..6 {
        let name = format!("shop-{number}");
        let instance = cluster.instance(account, &name, per_second(100.0)).await;
        // The senders use nodes 2 and 3, because node 1 restarts.
        let engine = cluster.engine(2 + number % 2).clone();
        senders.spawn(keep_sending(
            engine,
            instance,
            u128::from(number),
            stop.clone(),
        ));
    }
    tokio::time::sleep(Duration::from_secs(1)).await;

    let report = cluster.drain(drained).await;
    cluster.start(drained).await;
    cluster.wait_until_balanced().await;
    stop.store(true, Ordering::Relaxed);

    assert_eq!(report.dropped, 0);
    for longest in senders.join_all().await {
        assert!(longest < PAUSE, "an accept took {longest:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn restarted_node_gets_its_share_of_shards_within_seconds() {
    let mut cluster = TestCluster::new(3).await;
    cluster.drain(2).await;

    let started = Instant::now();
    cluster.start(2).await;
    cluster.wait_until_balanced().await;

    // Shards move only after the set of nodes has been unchanged for ten seconds. Then a twentieth
    // of all shards moves per second.
    let took = started.elapsed();
    assert!(took < Duration::from_secs(25), "balanced after {took:?}");
}

#[tokio::test(start_paused = true)]
async fn unreachable_next_owner_does_not_block_a_drain() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instances = cluster.instances(account, 12, per_second(10.0)).await;
    let (drained, unreachable) = (1, 3);
    let theirs = |instance: &&Arc<Instance>| cluster.owner(instance) == drained;
    let theirs: Vec<_> = instances.iter().filter(theirs).cloned().collect();
    assert!(!theirs.is_empty(), "the instances are spread");
    let mut sent = Vec::new();
    for instance in &theirs {
        let many = (0..200).map(|n| text(&format!("+96650123{n:04}"), "hello"));
        let taken = cluster.send(drained, instance, many.collect()).await;
        sent.push(taken.unwrap().first.plus(199));
    }

    cluster.network.cut(NodeId(drained), NodeId(unreachable));
    let report = cluster.drain(drained).await;
    for last in sent {
        cluster.wait_for_status(last, Status::Sent).await;
    }

    assert_eq!(report.dropped, 0);
    assert_eq!(cluster.whatsapp.frames().len(), theirs.len() * 200);
}
