//! Requests and faults while shards move: after a drain, a crash or the end of a lease.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use serde_json::json;
use tokio::time::{Instant, sleep};
use zajil_actors::directory::{NewKey, Permission};
use zajil_actors::engine::dispatch::{ReadOwnedTotals, ReportEvents};
use zajil_actors::key_quota::QuotaError;
use zajil_actors::webhooks::NewEndpoint;
use zajil_model::cluster::lease::NodeId;
use zajil_model::id::MessageId;
use zajil_model::instance::Instance;
use zajil_model::message::lifecycle::Status;
use zajil_model::webhooks::{Selection, WebhookFormat};
use zajil_storage::TotalsFilter;
use zajil_transport::{Secrets, TransportEvent};

use crate::support::batches::{create_batch_on, rows};
use crate::support::faulty_store::{FaultyStore, store_with_faults};
use crate::support::simulated_receiver::SimulatedReceiver;
use crate::support::test_cluster::TestCluster;
use crate::support::{per_second, text};

const SECOND: Duration = Duration::from_secs(1);

/// Returns two nodes, and an instance that sends one message in 100 s.
async fn two_nodes() -> (TestCluster, Arc<FaultyStore>, Arc<Instance>) {
    let (faults, store) = store_with_faults();
    let cluster = TestCluster::on(store, 2).await;
    let instance = cluster
        .instance(cluster.account().await, "shop", per_second(0.01))
        .await;
    (cluster, faults, instance)
}

/// The node goes on serving requests.
async fn hand_over(cluster: &TestCluster, node: u64) {
    let report = cluster.nodes[&node].cluster.drain(SECOND * 20).await;
    assert_eq!(report.dropped, 0);
}

/// Returns when the channel has acked the message.
async fn send_one(cluster: &mut TestCluster, instance: &Arc<Instance>) -> MessageId {
    let sent = cluster.send(1, instance, vec![text("+966501234567", "hello")]);
    let id = sent.await.unwrap().first;
    cluster.wait_for_status(id, Status::Sent).await;
    id
}

/// Lets each receipt take twenty seconds.
fn delay_receipts(cluster: &TestCluster) {
    let late = json!({ "probability": 1, "min_ms": 20_000, "max_ms": 20_000 });
    let script = json!({ "receipts": { "received": late, "read": late } });
    cluster.whatsapp.set_script(script);
}

#[tokio::test(start_paused = true)]
async fn handover_stores_a_receipt_that_is_on_its_way() {
    let (mut cluster, _, instance) = two_nodes().await;
    let id = send_one(&mut cluster, &instance).await;
    let (wa_id, at) = (cluster.whatsapp.frames()[0].wa_id, cluster.clock.now());
    let read = TransportEvent::Read { wa_id, at };
    cluster.whatsapp.report_during_stop(read);

    hand_over(&cluster, cluster.owner(&instance)).await;

    cluster.wait_for_status(id, Status::Read).await;
}

#[tokio::test(start_paused = true)]
async fn receipts_are_fetched_after_two_handovers() {
    let mut cluster = TestCluster::new(3).await;
    delay_receipts(&cluster);
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let id = send_one(&mut cluster, &instance).await;

    for _ in 0..2 {
        hand_over(&cluster, cluster.owner(&instance)).await;
        sleep(SECOND * 2).await;
    }
    cluster.wait_for_status(id, Status::Sent).await;
    sleep(SECOND * 40).await;

    cluster.wait_for_status(id, Status::Read).await;
}

#[tokio::test(start_paused = true)]
async fn next_owner_does_not_connect_an_idle_number() {
    let (mut cluster, _, instance) = two_nodes().await;
    delay_receipts(&cluster);
    send_one(&mut cluster, &instance).await;
    sleep(SECOND * 70).await;
    let (owner, next) = (cluster.owner(&instance), cluster.other(&instance));
    assert_eq!(cluster.engine(owner).instances().running(), 1);

    hand_over(&cluster, owner).await;
    sleep(SECOND * 5).await;

    assert_eq!(cluster.engine(next).instances().running(), 0);
}

#[tokio::test(start_paused = true)]
async fn nodes_without_shards_issue_distinct_ids() {
    let mut cluster = TestCluster::new(2).await;
    hand_over(&cluster, 1).await;
    cluster.start(3).await;

    assert_eq!(cluster.engine(3).ownership().owned(), 0);

    let mut ids = BTreeSet::new();
    for node in [3, 1, 2, 3, 1, 2] {
        ids.insert(
            cluster
                .engine(node)
                .directory()
                .create_account(&format!("Acme {}", ids.len()))
                .await
                .unwrap()
                .id,
        );
    }

    assert_eq!((ids.len(), cluster.engine(1).ownership().owned()), (6, 0));
}

#[tokio::test(start_paused = true)]
async fn uploads_follow_batches_that_leave_or_arrive() {
    let (cluster, _, instance) = two_nodes().await;
    let mut uploads = Vec::new();
    for through in [1, 2] {
        let id = create_batch_on(&cluster, instance.account, &instance, 1).await;
        let mut upload = cluster
            .engine(through)
            .batches()
            .upload(instance.account, id, 0)
            .await
            .unwrap();
        upload.append_rows(rows(0, 10)).await.unwrap();
        uploads.push((id, upload));
    }

    hand_over(&cluster, 1).await;

    for (id, mut upload) in uploads {
        let progress = upload.append_rows(rows(5, 20)).await.unwrap().progress;
        assert_eq!((progress.rows_received, progress.duplicates), (25, 5));
        let view = cluster
            .engine(1)
            .batches()
            .get(instance.account, id)
            .await
            .unwrap();
        assert_eq!(view.counts.iter().sum::<u64>(), 20);
    }
}

#[tokio::test(start_paused = true)]
async fn waiting_block_does_not_hold_up_a_handover() {
    let (cluster, faults, instance) = two_nodes().await;
    let node = cluster.other(&instance);
    let id = create_batch_on(&cluster, instance.account, &instance, node).await;
    let batches = cluster.engine(node).batches();
    let mut upload = batches.upload(instance.account, id, 0).await.unwrap();
    faults.delay_appends_of(instance.id.shard(), SECOND * 8);
    let leaving = async {
        sleep(SECOND).await;
        let begun = Instant::now();
        hand_over(&cluster, node).await;
        begun.elapsed()
    };

    let (added, took) = tokio::join!(upload.append_rows(rows(0, 10)), leaving);

    assert!(took < SECOND * 5, "{took:?}");
    assert_eq!(added.unwrap().progress.accepted, 10);
    let view = batches.get(instance.account, id).await.unwrap();
    assert_eq!(view.counts.iter().sum::<u64>(), 10);
}

#[tokio::test(start_paused = true)]
async fn cancel_and_callback_follow_a_shard_that_leaves_midway() {
    let (mut cluster, faults, instance) = two_nodes().await;
    let (owner, messages) = (
        cluster.owner(&instance),
        vec![text("+966501234567", "hello"); 3],
    );
    let first = cluster
        .send(owner, &instance, messages)
        .await
        .unwrap()
        .first;
    cluster.wait_for_status(first, Status::Sent).await;
    let engine = cluster.engine(owner);
    let report = ReportEvents {
        instance: instance.clone(),
        events: vec![TransportEvent::Read {
            wa_id: engine.wa_id(first),
            at: cluster.clock.now(),
        }],
    };
    // Both requests stop at the read of their instance.
    engine.directory().forget_all();
    faults.delay_row_reads(SECOND / 100);
    let mut cancel = Box::pin(engine.instances().cancel(instance.account, first.plus(2)));
    let mut callback = engine.callbacks().send_to_owner(report);
    assert!((&mut cancel).now_or_never().is_none() && (&mut callback).now_or_never().is_none());
    faults.delay_row_reads(Duration::ZERO);

    hand_over(&cluster, owner).await;

    assert_eq!(callback.await, Ok(()));
    assert_eq!(cancel.await.unwrap().state.status, Status::Cancelled);
    cluster.wait_for_status(first, Status::Read).await;
}

#[tokio::test(start_paused = true)]
async fn quota_names_its_absent_node_and_awaits_a_takeover() {
    let (mut cluster, _, instance) = two_nodes().await;
    let new = NewKey {
        user: None,
        name: "shop".to_owned(),
        permissions: BTreeSet::from(Permission::ALL),
        rate_limit: 100,
        expires_at: None,
        allowed_ips: Vec::new(),
        allowed_instances: BTreeSet::new(),
    };
    let (key, _) = cluster
        .engine(1)
        .directory()
        .create_key(instance.account, new)
        .await
        .unwrap();
    let owner = cluster.owner_of(key.id.shard());
    let quotas = cluster.engine(3 - owner).key_quotas().clone();

    assert_eq!(quotas.take_to_stop(&key).await.unwrap().remaining, 99);
    cluster.network.cut(NodeId(3 - owner), NodeId(owner));
    let uncounted = quotas.take_to_stop(&key).await.unwrap();
    assert_eq!((uncounted.allowed, uncounted.remaining), (true, 0));
    assert_eq!(
        quotas.take(&key).await.unwrap_err(),
        QuotaError::Absent(owner)
    );

    cluster.network.heal(NodeId(3 - owner), NodeId(owner));
    cluster.kill(owner);
    assert!(quotas.take(&key).await.unwrap().allowed);
}

#[tokio::test(start_paused = true)]
async fn resend_waits_until_the_next_owner_runs_the_webhook() {
    let (cluster, _, instance) = two_nodes().await;
    SimulatedReceiver::serve(cluster.engine(1), 1);
    let new = NewEndpoint {
        url: "http://receiver.test/".parse().unwrap(),
        selection: Selection::default(),
        events_per_post: 1,
        accept_redirects: false,
        format: WebhookFormat::Zajil,
        verify_token: None,
        headers: Secrets::default(),
        enabled: true,
    };
    let (record, _) = cluster
        .engine(1)
        .webhooks()
        .create(instance.account, new)
        .await
        .unwrap();
    hand_over(&cluster, 1).await;

    let resend = |node| {
        cluster.engine(node).webhooks().resend_since(
            instance.account,
            record.id,
            cluster.clock.now(),
        )
    };
    let starting = sleep(SECOND).map(|()| SimulatedReceiver::serve(cluster.engine(2), 1));
    let (remote, local, _) = tokio::join!(resend(1), resend(2), starting);

    assert!(remote.is_ok() && local.is_ok(), "{remote:?}, {local:?}");
}

#[tokio::test(start_paused = true)]
async fn end_of_the_feed_awaits_a_takeover() {
    let (mut cluster, _, instance) = two_nodes().await;
    let feed = cluster.engine(cluster.other(&instance)).feed().clone();
    let before = feed.end(instance.account).await.unwrap();

    cluster.kill(cluster.owner(&instance));

    assert!(feed.end(instance.account).await.unwrap().statuses >= before.statuses);
}

#[tokio::test(start_paused = true)]
async fn many_absent_shards_are_read_by_their_next_owners() {
    let mut cluster = TestCluster::new(3).await;
    let instances = cluster
        .instances(cluster.account().await, 100, per_second(1.0))
        .await;
    for instance in &instances {
        cluster
            .send(1, instance, vec![text("+966501234567", "hello")])
            .await
            .unwrap();
    }
    let filter = TotalsFilter {
        instances: instances.iter().map(|instance| instance.id).collect(),
        ..TotalsFilter::default()
    };
    let engine = cluster.engine(1).clone();
    let total = async || engine.queries().totals(filter.clone()).await.unwrap().sum();
    sleep(SECOND * 5).await;

    cluster.kill(3);
    let begun = Instant::now();
    assert_eq!(total().await, 100);
    assert!(begun.elapsed() < SECOND * 11);
    assert!(
        cluster.take_calls::<ReadOwnedTotals>().len() > 1,
        "node 2 is asked again"
    );

    // This node keeps its lease, so only the database is left.
    cluster.network.crash(NodeId(2));
    assert_eq!(total().await, 100);
}

#[tokio::test(start_paused = true)]
async fn node_that_may_not_send_reports_no_outage() {
    let (mut cluster, _, instance) = two_nodes().await;
    let (owner, messages) = (
        cluster.owner(&instance),
        vec![text("+966501234567", "hello"); 5],
    );
    let first = cluster
        .send(owner, &instance, messages)
        .await
        .unwrap()
        .first;
    cluster.wait_for_status(first, Status::Sent).await;
    cluster.kill(cluster.other(&instance));

    cluster.stop_lease_renewal(owner);
    sleep(SECOND * 200).await;

    let status = cluster
        .engine(owner)
        .instances()
        .session_status(&instance)
        .await;
    assert_eq!(
        (status.faults, cluster.whatsapp.frames().len()),
        (vec![], 1)
    );
}
