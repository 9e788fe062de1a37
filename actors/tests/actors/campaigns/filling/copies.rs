//! Batches that get their rows from an audience or a retry, on several nodes.

use std::time::Duration;

use zajil_actors::batch::RetryRequest;
use zajil_model::batch::audience::{Audience, EarlierRows, RowOutcome};
use zajil_model::batch::retry::Ending;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::webhooks::EventKind;

use super::{block, create_batch_with_100_rows, message_count};
use crate::support::batches::{club, copy_audience, finish_retry, new_batch, rows, send_request};
use crate::support::faulty_store::store_with_faults;
use crate::support::per_second;
use crate::support::simulated_receiver::SimulatedReceiver;
use crate::support::test_cluster::TestCluster;

#[tokio::test(start_paused = true)]
async fn exclusions_and_cells_pass_through_other_nodes() {
    let cluster = TestCluster::new(2).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let (earlier, _) =
        create_batch_with_100_rows(&cluster, account, &instance, cluster.owner(&instance)).await;
    let all_of = |batch| Audience {
        batches: vec![EarlierRows::of(batch, RowOutcome::All)],
        ..Audience::default()
    };
    let engine = cluster.engine(cluster.other(&instance));
    let mut new = new_batch(std::slice::from_ref(&instance));
    new.exclude = all_of(earlier);
    let id = loop {
        let id = engine
            .batches()
            .create(account, new.clone())
            .await
            .unwrap()
            .record
            .id;
        if !engine.ownership().owns(id.shard()) {
            break id;
        }
    };
    let (mut list, cells) = (rows(98, 101), [("city".to_owned(), "Abha".to_owned())]);
    list[2].as_mut().unwrap().variables = cells.to_vec();

    let mut upload = engine.batches().upload(account, id, 0).await.unwrap();
    let added = upload.append_rows(list).await.unwrap().progress;

    assert_eq!((added.excluded, added.accepted), (2, 1));
    let audience = all_of(id);
    let mut reader = engine.batches().read_audience(account, &audience);
    let copy = reader.next_block().await.unwrap().unwrap().remove(0);
    assert_eq!(copy.row.unwrap().variables, cells);
}

#[tokio::test(start_paused = true)]
async fn repeated_audience_does_not_double_an_uncounted_block() {
    let cluster = TestCluster::new(2).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let owner = cluster.owner(&instance);
    let (id, _) = create_batch_with_100_rows(&cluster, account, &instance, owner).await;
    let (engine, batches) = (cluster.engine(owner), cluster.engine(owner).batches());
    let audience = Audience {
        groups: vec![1],
        ..Audience::default()
    };
    let record = batches.record(account, id).await.unwrap();
    batches.begin_copy(&record, &audience).await.unwrap();
    let uncounted = block(account, id, &instance, 100..200);
    send_request(engine, instance.id.shard(), uncounted)
        .await
        .unwrap();
    // The next actor of the batch reads its recipients from the store.
    cluster
        .engine(cluster.owner_of(id.shard()))
        .batches()
        .close_shard(id.shard())
        .await;

    let mut upload = batches.upload(account, id, 100).await.unwrap();
    upload.append_rows(rows(0, 100)).await.unwrap();
    let added = upload.append_rows(rows(100, 250)).await.unwrap();

    assert_eq!(
        (
            added.progress.accepted,
            message_count(engine, account, id).await
        ),
        (250, 250)
    );
}

#[tokio::test(start_paused = true)]
async fn retry_that_continues_with_other_rows_doubles_none() {
    let (faults, store) = store_with_faults();
    let cluster = TestCluster::on(store, 2).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let (id, _) = create_batch_with_100_rows(&cluster, account, &instance, 1).await;
    let batches = cluster.engine(1).batches();
    batches
        .command(account, id, BatchCommand::Cancel)
        .await
        .unwrap();
    let request = RetryRequest {
        endings: vec![Ending::Cancelled],
        ..RetryRequest::default()
    };
    let mut plan = batches.plan_retry((account, id), request).await.unwrap();
    let retry = batches.begin_retry(&plan).await.unwrap();
    let owner = cluster.engine(cluster.owner_of(retry.id.shard()));
    // The block reaches its part, and is not counted.
    faults.pause_appends();
    let retries = owner.batches();
    let copying = retries.copy_retry(&plan, &retry);
    tokio::time::timeout(Duration::from_millis(500), copying)
        .await
        .unwrap_err();
    faults.resume_appends();
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(message_count(owner, account, retry.id).await, 100);

    plan.rows.remove(0);
    let other = cluster.engine(3 - cluster.owner_of(retry.id.shard()));
    other.batches().copy_retry(&plan, &retry).await.unwrap();
    let view = finish_retry(owner.batches(), &retry).await;

    assert_eq!(
        (view.counts.iter().sum::<u64>(), view.record.life().sealed),
        (100, true)
    );
}

#[tokio::test(start_paused = true)]
async fn start_that_a_copy_prevents_is_reported_once() {
    let cluster = TestCluster::new(1).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let (engine, batches) = (cluster.engine(1), cluster.engine(1).batches());
    let receiver = SimulatedReceiver::serve(engine, 3);
    let mut endpoint = SimulatedReceiver::endpoint(&[EventKind::BatchNotStarted], 1);
    endpoint.enabled = true;
    engine.webhooks().create(account, endpoint).await.unwrap();
    let mut new = new_batch(std::slice::from_ref(&instance));
    new.start_at = Some(engine.clock().now() + Duration::from_secs(10));
    let draft = batches.create(account, new).await.unwrap().record;
    let (_, audience) = club(engine.contacts(), account, 100).await;
    batches.begin_copy(&draft, &audience).await.unwrap();
    let slow_copy = batches.upload(account, draft.id, 0).await.unwrap();

    tokio::time::sleep(Duration::from_secs(205)).await;

    let overdue = batches.record(account, draft.id).await.unwrap();
    assert_eq!(
        overdue.why_not_started().unwrap().code(),
        "batch_incomplete"
    );
    assert_eq!(receiver.posts(), 1);
    drop(slow_copy);
    copy_audience(batches, account, draft.id, &audience).await;
    tokio::time::sleep(Duration::from_secs(10)).await;
    let started = batches.record(account, draft.id).await.unwrap();
    assert_eq!(
        (started.life().state, started.why_not_started()),
        (BatchState::Running, None)
    );
}
