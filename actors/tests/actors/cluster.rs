//! Tests of several nodes with a shared store: every node accepts requests, and the owner of the
//! shard executes them.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::support::batches::new_batch;
use crate::support::test_cluster::TestCluster;
use crate::support::{per_second, text};
use zajil_actors::accept::AcceptError;
use zajil_actors::directory::{NewKey, Permission};
use zajil_actors::idempotency::{IdempotencyStatus, Scope};
use zajil_model::cluster::lease::SEND_DURATION;
use zajil_model::message::Purpose;
use zajil_model::message::lifecycle::Status;
use zajil_storage::{ListFilter, ListRequest, TotalsFilter};

pub(crate) mod barrier_log;
pub(crate) mod database_cost;
mod deleted_numbers;
pub(crate) mod forwarded_statuses;
pub(crate) mod hand_over;
pub(crate) mod interrupted_writes;
pub(crate) mod lost;
pub(crate) mod moves;
mod takeovers;

const ANNA: &str = "+966501234567";

#[tokio::test(start_paused = true)]
async fn any_node_accepts_a_message_and_its_owner_sends_it() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(10.0)).await;
    let (owner, other) = (cluster.owner(&instance), cluster.other(&instance));

    let sent = cluster
        .send(other, &instance, vec![text(ANNA, "hello")])
        .await
        .unwrap();

    cluster.wait_for_status(sent.first, Status::Sent).await;
    let frames = cluster.whatsapp.frames();
    assert_eq!(frames.len(), 1);
    assert_eq!(frames[0].node, owner);
}

#[tokio::test(start_paused = true)]
async fn all_nodes_return_the_same_lists_and_totals() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instances = cluster.instances(account, 12, per_second(100.0)).await;
    let owners: BTreeSet<u64> = instances
        .iter()
        .map(|instance| cluster.owner(instance))
        .collect();
    assert_eq!(owners.len(), 3, "the instances are spread");
    let mut sent = Vec::new();
    for instance in &instances {
        for _ in 0..3 {
            let taken = cluster.send(1, instance, vec![text(ANNA, "hello")]).await;
            sent.push(taken.unwrap().first);
        }
    }
    for id in &sent {
        cluster.wait_for_status(*id, Status::Sent).await;
    }

    let all: Vec<_> = instances.iter().map(|instance| instance.id).collect();
    sent.sort_unstable();
    sent.reverse();
    for node in [1, 2, 3] {
        let store = cluster.engine(node).queries();
        let filter = ListFilter {
            instances: all.clone(),
            ..ListFilter::default()
        };
        let request = ListRequest {
            filter,
            before: None,
            skip: 5,
            limit: 20,
        };
        let page = store.list(request).await.unwrap();
        let listed: Vec<_> = page.messages.iter().map(|found| found.id()).collect();
        let totals = store.totals(TotalsFilter {
            instances: all.clone(),
            ..TotalsFilter::default()
        });
        assert_eq!(listed, sent[5..25], "on node {node}");
        assert_eq!(page.next, Some(sent[24]));
        assert_eq!(totals.await.unwrap().of(Status::Sent), 36);
    }
}

#[tokio::test(start_paused = true)]
async fn next_owner_sends_what_a_dead_node_accepted() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let (owner, other) = (cluster.owner(&instance), cluster.other(&instance));
    let mut sent = Vec::new();
    for n in 0..10 {
        let to = format!("+96650123{n:04}");
        let taken = cluster
            .send(other, &instance, vec![text(&to, "hello")])
            .await;
        sent.push(taken.unwrap().first);
    }
    tokio::time::sleep(Duration::from_millis(3_500)).await;
    let before = cluster.whatsapp.frames().len();
    assert!((1..10).contains(&before));

    cluster.kill(owner);
    for id in &sent {
        cluster.wait_for_status(*id, Status::Sent).await;
    }

    let frames = cluster.whatsapp.frames();
    let shown: BTreeSet<_> = frames.iter().map(|frame| frame.wa_id).collect();
    assert_eq!(shown.len(), 10, "no message is lost or has two ids");
    assert!(frames.len() <= 12, "only messages in flight are resent");
    assert_ne!(cluster.owner(&instance), owner);
}

#[tokio::test(start_paused = true)]
async fn ids_of_a_former_owner_are_used_at_most_once() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let (owner, other) = (cluster.owner(&instance), cluster.other(&instance));
    let engine = cluster.engine(other).clone();
    let mut reserved = Vec::new();
    for _ in 0..2 {
        reserved.push(
            engine
                .acceptor()
                .reserve(&instance, 1, false)
                .await
                .unwrap(),
        );
    }
    let message = cluster.submission(&instance, vec![text(ANNA, "hello")]);
    let accepted = engine
        .acceptor()
        .send_reserved(reserved[0], message.clone())
        .await;
    assert_eq!(accepted, Ok(reserved[0]));

    cluster.kill(owner);
    cluster.wait_until_balanced().await;

    let again = engine
        .acceptor()
        .send_reserved(reserved[0], message.clone())
        .await;
    assert_eq!(again, Ok(reserved[0]), "it is in the log");
    let message = cluster.submission(&instance, vec![text(ANNA, "late")]);
    let late = engine.acceptor().send_reserved(reserved[1], message).await;
    assert_eq!(late, Err(AcceptError::Sealed));
    cluster
        .wait_for_status(reserved[0].first, Status::Sent)
        .await;
    assert_eq!(cluster.whatsapp.texts(), ["hello"]);
}

#[tokio::test(start_paused = true)]
async fn request_with_a_key_is_repeated_after_its_owner_died() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let (owner, other) = (cluster.owner(&instance), cluster.other(&instance));
    let engine = cluster.engine(other).clone();
    let scope = Scope {
        account,
        method: "POST",
        path: "/integration/v1/messages/send",
        key: "order-1",
    };
    let first = engine.idempotency().begin(scope, b"{}").await.unwrap();
    let IdempotencyStatus::Fresh(mut ticket) = first else {
        panic!("not the first: {first:?}")
    };
    let reserved = engine
        .acceptor()
        .reserve(&instance, 1, false)
        .await
        .unwrap();
    ticket.store_pending(&reserved, 201, b"{}").await.unwrap();
    drop(ticket);
    let duplicate = engine.idempotency().begin(scope, b"{}").await.unwrap();
    assert!(
        matches!(duplicate, IdempotencyStatus::InFlight),
        "it may still come"
    );

    cluster.kill(owner);

    let again = engine.idempotency().begin(scope, b"{}").await.unwrap();
    assert!(matches!(again, IdempotencyStatus::Fresh(_)), "{again:?}");
}

#[tokio::test(start_paused = true)]
async fn owner_without_a_lease_reserves_no_ids() {
    let cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let owner = cluster.owner(&instance);

    cluster.stop_lease_renewal(owner);
    tokio::time::sleep(SEND_DURATION).await;

    let reserved = cluster
        .engine(owner)
        .acceptor()
        .reserve(&instance, 1, false)
        .await;
    assert_eq!(reserved, Err(AcceptError::Moved));
}

#[tokio::test(start_paused = true)]
async fn rejoined_node_applies_missed_opt_outs() {
    let cluster = TestCluster::new(2).await;
    let account = cluster.account().await;
    let [away, other] = [1, 2].map(|node| cluster.engine(node).opt_outs().list().clone());
    let before = away.suppressions(account).await.unwrap();
    let opt_out = crate::support::opt_out(ANNA, cluster.clock.now());
    other
        .store_requests(account, &[opt_out.request()])
        .await
        .unwrap();
    assert!(!before.suppresses(&crate::support::phone(ANNA).into(), Purpose::Service));

    cluster.engine(1).shards().shared().on_joined();

    let now = away.suppressions(account).await.unwrap();
    assert!(now.suppresses(&crate::support::phone(ANNA).into(), Purpose::Service));
}

#[tokio::test(start_paused = true)]
async fn confirmed_opt_out_applies_on_every_node() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let other = cluster.other(&instance);
    for n in 0..5 {
        let to = format!("+96650123{n:04}");
        cluster
            .send(other, &instance, vec![text(&to, "before")])
            .await
            .unwrap();
    }
    let last = cluster
        .send(other, &instance, vec![text(ANNA, "late")])
        .await
        .unwrap();

    let engine = cluster.engine(other);
    let out = engine
        .opt_outs()
        .suppress(account, crate::support::opt_out(ANNA, cluster.clock.now()))
        .await;
    assert!(out.unwrap().is_confirmed());

    cluster
        .wait_for_status(last.first, Status::Suppressed)
        .await;
    assert!(!cluster.whatsapp.texts().contains(&"late".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn confirmed_pause_applies_to_the_next_owner() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let (owner, other) = (cluster.owner(&instance), cluster.other(&instance));
    // Make every node cache the instance before it is paused.
    for node in cluster.nodes.values() {
        let known = node.engine.directory().instance_by_id(instance.id).await;
        assert!(!known.unwrap().unwrap().paused);
    }
    let sent = cluster
        .send(other, &instance, vec![text(ANNA, "held")])
        .await
        .unwrap();
    cluster.wait_for_status(sent.first, Status::Sent).await;

    let engine = cluster.engine(other);
    let directory = engine.directory();
    let paused = directory
        .update_instance(account, instance.id, |instance| instance.paused = true)
        .await
        .unwrap();
    assert!(
        engine
            .instances()
            .apply_instance(paused.clone())
            .await
            .unwrap()
            .is_confirmed()
    );
    let held = cluster
        .send(other, &paused, vec![text(ANNA, "held")])
        .await
        .unwrap();
    cluster.kill(owner);
    cluster.wait_until_balanced().await;
    tokio::time::sleep(Duration::from_secs(30)).await;

    assert_eq!(cluster.whatsapp.frames().len(), 1);
    cluster.wait_for_status(held.first, Status::Pending).await;
}

#[tokio::test(start_paused = true)]
async fn quota_of_a_key_is_shared_by_all_nodes() {
    let cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let new = NewKey {
        user: None,
        name: "shop".to_owned(),
        permissions: BTreeSet::from(Permission::ALL),
        rate_limit: 30,
        expires_at: None,
        allowed_ips: Vec::new(),
        allowed_instances: BTreeSet::new(),
    };
    let made = cluster.engine(1).directory().create_key(account, new).await;
    let (key, _) = made.unwrap();

    let mut left = Vec::new();
    for turn in 0..40_u64 {
        let quota = cluster
            .engine(1 + turn % 3)
            .key_quotas()
            .take(&key)
            .await
            .unwrap();
        left.push((quota.allowed, quota.remaining));
    }

    let expected = (0..40).map(|turn: u64| (turn < 30, 29_u64.saturating_sub(turn)));
    assert_eq!(left, expected.collect::<Vec<_>>());
}

#[tokio::test(start_paused = true)]
async fn change_feed_is_complete_on_any_node_after_a_takeover() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instances = cluster.instances(account, 6, per_second(5.0)).await;
    let mut sent = BTreeSet::new();
    for instance in &instances {
        for n in 0..10 {
            let to = format!("+96650{n:07}");
            let taken = cluster.send(1, instance, vec![text(&to, "hello")]).await;
            sent.insert(taken.unwrap().first);
        }
    }

    let (mut after, mut acked) = (None, BTreeSet::new());
    for turn in 0..400_usize {
        let nodes: Vec<u64> = cluster.nodes.keys().copied().collect();
        let engine = cluster.engine(nodes[turn % nodes.len()]);
        let page = engine.feed().statuses(account, after, 7).await.unwrap();
        let acks = page
            .changes
            .iter()
            .filter(|(_, change)| change.status == Status::Sent);
        acked.extend(acks.map(|(_, change)| change.id));
        after = page.next;
        if turn == 8 {
            cluster.kill(cluster.owner(&instances[0]));
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }

    assert_eq!(acked, sent);
}

#[tokio::test(start_paused = true)]
async fn batch_is_divided_by_rates_that_another_node_just_changed() {
    let cluster = TestCluster::new(2).await;
    let account = cluster.account().await;
    let cached = cluster.instances(account, 2, per_second(80.0)).await;
    let directory = cluster.engine(2).directory();
    let lowered = directory.update_instance(account, cached[1].id, |instance| {
        instance.pace = per_second(2.0);
    });
    lowered.await.unwrap();

    let batches = cluster.engine(1).batches();
    let created = batches.create(account, new_batch(&cached)).await.unwrap();

    let weights = created.record.senders.iter().map(|sender| sender.weight);
    assert_eq!(Vec::from_iter(weights), [80.0, 2.0]);
}
