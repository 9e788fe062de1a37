//! Tests of row uploads to batches. A batch has a part for each instance that sends its rows, and
//! the parts have different owners. The owner of the batch sends the rows to the parts in blocks. A
//! block may be repeated after a change of owner, but no row may be lost or stored twice.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::support::batches::{create_batch_on, new_batch, rows, send_request};
use crate::support::faulty_store::store_with_faults;
use crate::support::test_cluster::TestCluster;
use crate::support::{per_second, text};
use zajil_actors::batch::{BatchError, Progress, RetryRequest, Upload};
use zajil_actors::engine::Engine;
use zajil_actors::engine::dispatch::AppendPartRows;
use zajil_model::batch::audience::{Audience, EarlierRows, RowOutcome};
use zajil_model::batch::retry::Ending;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::instance::Instance;
use zajil_model::lease::{NodeId, SEND_DURATION};
use zajil_model::lifecycle::Status;
use zajil_storage::{RowKey, RowWrite, Table};

#[tokio::test(start_paused = true)]
async fn rows_are_not_confirmed_by_a_part_without_a_lease() {
    let cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let owner = cluster.owner(&instance);
    let (_, mut upload) = create_batch_with_100_rows(&cluster, account, &instance, owner).await;

    cluster.stop_lease_renewal(owner);
    tokio::time::sleep(SEND_DURATION).await;

    upload.append_rows(rows(100, 200)).await.unwrap_err();
    assert_eq!(upload.progress().progress.rows_received, 100);
}

#[tokio::test(start_paused = true)]
async fn rows_are_not_confirmed_by_an_expired_batch_owner() {
    let cluster = TestCluster::new(2).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    // The batch and its only part have different owners. Only the lease of the batch's owner
    // expires.
    let owner = cluster.other(&instance);
    let (_, mut upload) = create_batch_with_100_rows(&cluster, account, &instance, owner).await;

    cluster.stop_lease_renewal(owner);
    tokio::time::sleep(SEND_DURATION).await;

    let late = upload.append_rows(rows(100, 200)).await;
    assert_eq!(late.map(drop), Err(BatchError::Moved));
}

fn block(
    account: AccountId,
    batch: BatchId,
    instance: &Arc<Instance>,
    rows: std::ops::Range<u64>,
) -> AppendPartRows {
    let row = |n| (n, text(&format!("+96650{n:07}"), "hello"));
    AppendPartRows {
        zones: Default::default(),
        account,
        batch,
        instance: instance.id,
        upto: rows.end,
        from: rows.start,
        rows: rows.map(row).collect(),
    }
}

/// Creates a batch that the node `owner` owns, and uploads a hundred rows.
async fn create_batch_with_100_rows(
    cluster: &TestCluster,
    account: AccountId,
    instance: &Arc<Instance>,
    owner: u64,
) -> (BatchId, Upload) {
    let id = create_batch_on(cluster, account, instance, owner).await;
    let batches = cluster.engine(owner).batches();
    let mut upload = batches.upload(account, id, 0).await.unwrap();
    upload.append_rows(rows(0, 100)).await.unwrap();
    (id, upload)
}

/// Returns the number of messages of a batch.
async fn message_count(engine: &Engine, account: AccountId, batch: BatchId) -> u64 {
    let view = engine.batches().get(account, batch).await.unwrap();
    view.counts.iter().sum()
}

/// Stored record of a block of rows that was appended to a batch part.
#[derive(serde::Serialize)]
struct StoredBlock {
    upto: u64,
    rows: Vec<(u64, u64)>,
}

#[tokio::test(start_paused = true)]
async fn rows_of_an_ignored_append_are_stored_again_once() {
    let cluster = TestCluster::new(2).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let engine = cluster.engine(cluster.owner(&instance));
    let new = new_batch(std::slice::from_ref(&instance));
    let made = engine.batches().create(account, new).await.unwrap();
    let batch = made.record.id;

    // Simulate an append by a node that had already lost the shard: the record of the block was
    // written, but the messages of its rows were ignored.
    let ignored = engine
        .acceptor()
        .reserve(&instance, 100, false)
        .await
        .unwrap();
    let first = (0, ignored.first.tick().0);
    let stored = StoredBlock {
        upto: 100,
        rows: std::iter::once(first)
            .chain((1..100).map(|_| (1, 1)))
            .collect(),
    };
    let partition = [
        b"filled".as_slice(),
        &batch.get().to_be_bytes(),
        &instance.id.get().to_be_bytes(),
    ];
    let key = RowKey::new(
        Table::Batches,
        partition.concat(),
        ignored.first.plus(99).get().to_be_bytes(),
    );
    let filled = RowWrite::put(key, rmp_serde::to_vec_named(&stored).unwrap());
    cluster.store.write(vec![filled]).await.unwrap();
    for _ in 0..2 {
        let appended = send_request(
            engine,
            instance.id.shard(),
            block(account, batch, &instance, 0..100),
        )
        .await;
        assert_eq!(appended, Ok(()));
    }

    assert_eq!(message_count(engine, account, batch).await, 100);
}

#[tokio::test(start_paused = true)]
async fn ignored_append_does_not_hide_earlier_rows() {
    let (faults, store) = store_with_faults();
    let cluster = TestCluster::on(store, 2).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let engine = cluster.engine(cluster.owner(&instance));
    let new = new_batch(std::slice::from_ref(&instance));
    let made = engine.batches().create(account, new).await.unwrap();
    let batch = made.record.id;
    let append = async |rows| {
        let block = block(account, batch, &instance, rows);
        let appended = send_request(engine, instance.id.shard(), block).await;
        assert_eq!(appended, Ok(()));
    };
    append(0..100).await;

    faults.discard_accepts(true);
    append(100..150).await;
    append(100..200).await;
    faults.discard_accepts(false);
    // The faulty store confirmed the appends although it discarded them. A real store would return
    // an error, and the client would upload the rows again, as here.
    append(0..200).await;

    assert_eq!(message_count(engine, account, batch).await, 200);
}

#[tokio::test(start_paused = true)]
async fn old_upload_does_not_overwrite_newer_progress() {
    let cluster = TestCluster::new(2).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let owner = cluster.owner(&instance);
    let (id, mut upload) = create_batch_with_100_rows(&cluster, account, &instance, owner).await;
    let key = [b"progress".as_slice(), &id.get().to_be_bytes()].concat();
    let key = RowKey::new(Table::Batches, key, []);
    let stored = async || cluster.store.row(&key).await.unwrap().unwrap().value;
    let mut progress: Progress = rmp_serde::from_slice(&stored().await).unwrap();
    progress.rows_received = 300;
    let newer = rmp_serde::to_vec_named(&progress).unwrap();
    let write = RowWrite::put(key.clone(), newer.clone());
    cluster.store.write(vec![write]).await.unwrap();

    let late = upload.append_rows(rows(100, 200)).await;

    assert_eq!(late.map(drop), Err(BatchError::Moved));
    assert_eq!(stored().await, newer);
    // The next upload gets the newer progress, which tells the client where to continue.
    drop(upload);
    let batches = cluster.engine(owner).batches();
    let upload = batches.upload(account, id, 200).await.unwrap();
    assert_eq!(upload.progress().progress.rows_received, 300);
}

#[tokio::test(start_paused = true)]
async fn rows_appended_while_recipients_load_are_no_duplicates() {
    for begun in [0, 100] {
        let (faults, store) = store_with_faults();
        let cluster = TestCluster::on(store, 2).await;
        let account = cluster.account().await;
        let instance = cluster.instance(account, "shop", per_second(1.0)).await;
        let owner = cluster.owner(&instance);
        let id = create_batch_on(&cluster, account, &instance, owner).await;
        let batches = cluster.engine(owner).batches();
        if begun > 0 {
            let mut upload = batches.upload(account, id, 0).await.unwrap();
            upload.append_rows(rows(0, 100)).await.unwrap();
        } else {
            // Simulate that the first 100 rows went to another instance. So this part is still
            // empty.
            let progress = Progress {
                rows_received: 100,
                accepted: 100,
                ..Progress::default()
            };
            let key = [b"progress".as_slice(), &id.get().to_be_bytes()].concat();
            let value = rmp_serde::to_vec_named(&progress).unwrap();
            let write = RowWrite::put(RowKey::new(Table::Batches, key, []), value);
            cluster.store.write(vec![write]).await.unwrap();
        }
        // Long enough for the cached recipients to be dropped.
        tokio::time::sleep(Duration::from_secs(200)).await;
        faults.delay_reads(Duration::from_millis(500));

        let late = async {
            tokio::time::sleep(Duration::from_millis(100)).await;
            let block = block(account, id, &instance, 100..200);
            send_request(cluster.engine(owner), instance.id.shard(), block).await
        };
        let (upload, appended) = tokio::join!(batches.upload(account, id, 100), late);

        assert_eq!(appended, Ok(()));
        let added = upload.unwrap().append_rows(rows(100, 200)).await.unwrap();
        let progress = added.progress;
        assert_eq!((progress.rows_received, progress.duplicates), (200, 0));
        assert_eq!(
            message_count(cluster.engine(owner), account, id).await,
            begun + 100
        );
    }
}

#[tokio::test(start_paused = true)]
async fn duplicates_are_found_after_blocks_with_other_boundaries() {
    let cluster = TestCluster::new(2).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let owner = cluster.other(&instance);
    let (id, mut upload) = create_batch_with_100_rows(&cluster, account, &instance, owner).await;
    // A former owner of the batch appended this block, and crashed before it counted the rows.
    let engine = cluster.engine(cluster.owner(&instance));
    let request = block(account, id, &instance, 100..200);
    assert_eq!(
        send_request(engine, instance.id.shard(), request).await,
        Ok(())
    );
    upload.append_rows(rows(100, 150)).await.unwrap();
    drop(upload);
    // Long enough for the cached recipients to be dropped.
    tokio::time::sleep(Duration::from_secs(200)).await;

    let batches = cluster.engine(owner).batches();
    let mut upload = batches.upload(account, id, 150).await.unwrap();
    upload.append_rows(rows(150, 180)).await.unwrap();
    upload.append_rows(rows(180, 250)).await.unwrap();
    let again = upload.append_rows(rows(90, 200)).await.unwrap();

    let progress = again.progress;
    assert_eq!((progress.rows_received, progress.duplicates), (360, 110));
    assert_eq!(message_count(engine, account, id).await, 250);
}

/// Completes an upload that was interrupted after 500 rows. Repeats the last 200 of them, in blocks
/// with other boundaries.
async fn upload_the_rest(
    cluster: &TestCluster,
    node: u64,
    account: AccountId,
    id: BatchId,
) -> Result<Progress, BatchError> {
    let batches = cluster.engine(node).batches();
    let mut upload = batches.upload(account, id, 300).await?;
    upload.append_rows(rows(300, 900)).await?;
    Ok(upload.append_rows(rows(900, 1_000)).await?.progress)
}

#[tokio::test(start_paused = true)]
async fn batch_works_through_any_node_during_a_takeover() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instances = cluster.instances(account, 6, per_second(100.0)).await;
    let new = new_batch(&instances);
    let made = cluster
        .engine(1)
        .batches()
        .create(account, new)
        .await
        .unwrap();
    let id = made.record.id;

    let batches = cluster.engine(2).batches();
    let mut upload = batches.upload(account, id, 0).await.unwrap();
    upload.append_rows(rows(0, 500)).await.unwrap();
    drop(upload);
    let batches = cluster.engine(3).batches();
    let started = batches.command(account, id, BatchCommand::Start).await;
    assert!(started.unwrap().barrier.is_confirmed());
    cluster.kill(cluster.owner(&instances[0]));
    let any = *cluster.nodes.keys().next().unwrap();
    let mut progress = upload_the_rest(&cluster, any, account, id).await;
    if matches!(progress, Err(BatchError::Moved)) {
        // The batch has moved to this node meanwhile: upload again.
        progress = upload_the_rest(&cluster, any, account, id).await;
    }
    let progress = progress.unwrap();
    let batches = cluster.engine(any).batches();
    let sealed = batches.command(account, id, BatchCommand::Seal).await;
    assert!(sealed.unwrap().barrier.is_confirmed());

    assert_eq!((progress.rows_received, progress.accepted), (1_000, 1_000));
    for _ in 0..600 {
        let view = batches.get(account, id).await.unwrap();
        if view.record.life.state == BatchState::Finished {
            break;
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    let shown: BTreeSet<_> = cluster
        .whatsapp
        .frames()
        .iter()
        .map(|frame| frame.wa_id)
        .collect();
    assert_eq!(shown.len(), 1_000);
    for node in cluster.nodes.values() {
        let view = node.engine.batches().get(account, id).await.unwrap();
        assert_eq!(view.record.life.state, BatchState::Finished);
        assert_eq!(view.counts[Status::Sent as usize], 1_000);
    }
}

#[tokio::test(start_paused = true)]
async fn repeated_block_is_counted_once_after_a_partial_upload() {
    let cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instances = cluster.instances(account, 6, per_second(100.0)).await;
    let new = new_batch(&instances);
    let made = cluster
        .engine(1)
        .batches()
        .create(account, new)
        .await
        .unwrap();
    let id = made.record.id;
    let parent = cluster.owner_of(id.shard());
    let mut owners = instances.iter().map(|instance| cluster.owner(instance));
    let cut = owners.find(|node| *node != parent).unwrap();
    let batches = cluster.engine(parent).batches();
    let mut upload = batches.upload(account, id, 0).await.unwrap();
    upload.append_rows(rows(0, 100)).await.unwrap();

    cluster.network.cut(NodeId(parent), NodeId(cut));
    upload.append_rows(rows(100, 400)).await.unwrap_err();
    drop(upload);
    cluster.network.heal(NodeId(parent), NodeId(cut));
    let mut upload = batches.upload(account, id, 100).await.unwrap();
    let progress = upload.append_rows(rows(100, 400)).await.unwrap().progress;

    assert_eq!((progress.accepted, progress.duplicates), (400, 0));
    let view = batches.get(account, id).await.unwrap();
    assert_eq!(view.counts.iter().sum::<u64>(), 400);
}

#[tokio::test(start_paused = true)]
async fn changed_rows_of_a_repeated_block_get_messages() {
    let cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instances = cluster.instances(account, 6, per_second(100.0)).await;
    let new = new_batch(&instances);
    let made = cluster
        .engine(1)
        .batches()
        .create(account, new)
        .await
        .unwrap();
    let id = made.record.id;
    let parent = cluster.owner_of(id.shard());
    let mut owners = instances.iter().map(|instance| cluster.owner(instance));
    let cut = owners.find(|node| *node != parent).unwrap();
    let batches = cluster.engine(parent).batches();
    let mut upload = batches.upload(account, id, 0).await.unwrap();

    // The requests to one node are lost. So only some parts get their rows, and the progress of the
    // upload is not stored.
    cluster.network.cut(NodeId(parent), NodeId(cut));
    upload.append_rows(rows(0, 300)).await.unwrap_err();
    drop(upload);
    cluster.network.heal(NodeId(parent), NodeId(cut));
    let mut upload = batches.upload(account, id, 0).await.unwrap();
    upload.append_rows(rows(500, 800)).await.unwrap();
    let progress = upload.append_rows(rows(800, 900)).await.unwrap().progress;

    assert_eq!((progress.accepted, progress.duplicates), (400, 0));
    let page = batches.messages(account, id, None, None, 1_000).await;
    let messages = page.unwrap().messages;
    let recipients = messages.iter().map(|record| &record.message().recipient);
    let recipients: Vec<_> = recipients.map(ToString::to_string).collect();
    for n in 500..900 {
        let person = format!("+96650{n:07}");
        let count = recipients
            .iter()
            .filter(|recipient| **recipient == person)
            .count();
        assert_eq!(count, 1, "{person}");
    }
}

#[tokio::test(start_paused = true)]
async fn exclusions_and_cells_pass_through_other_nodes() {
    let cluster = TestCluster::new(2).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let (earlier, _) =
        create_batch_with_100_rows(&cluster, account, &instance, cluster.owner(&instance)).await;
    let all_of = |batch| Audience {
        groups: Vec::new(),
        batches: vec![EarlierRows {
            batch,
            outcome: RowOutcome::All,
            button: None,
        }],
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
        batches: Vec::new(),
    };
    let record = batches.record(account, id).await.unwrap();
    batches.begin_copy(&record, &audience).await.unwrap();
    let uncounted = block(account, id, &instance, 100..200);
    send_request(engine, instance.id.shard(), uncounted)
        .await
        .unwrap();
    // Long enough for the cached recipients to be dropped.
    tokio::time::sleep(Duration::from_secs(200)).await;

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
    let copying = owner.batches().fill_retry(&plan, &retry);
    tokio::time::timeout(Duration::from_millis(500), copying)
        .await
        .unwrap_err();
    faults.resume_appends();
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(message_count(owner, account, retry.id).await, 100);

    plan.rows.remove(0);
    let other = cluster.engine(3 - cluster.owner_of(retry.id.shard()));
    let view = other.batches().fill_retry(&plan, &retry).await.unwrap();

    assert_eq!(
        (view.counts.iter().sum::<u64>(), view.record.life.sealed),
        (100, true)
    );
}
