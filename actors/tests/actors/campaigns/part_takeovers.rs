//! Batch parts when owners change or crash, and commands arrive late or twice.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors::batch::definition::store;
use zajil_actors::batch::{BatchError, BatchRecord, PartPhase, PartState, part_state};
use zajil_actors::engine::dispatch::{RunBatchCommand, SetPartState};
use zajil_model::batch::Progress;
use zajil_model::batch::machine::{Command, Event};
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::cluster::lease::{NodeId, SEND_DURATION};
use zajil_model::id::{BatchId, Epoch};
use zajil_model::message::lifecycle::{MessageEvent, Status};
use zajil_storage::{Condition, RowKey, RowWrite, Table, WriteResult};

use crate::campaigns::parts::{count, create_batch, first_frame, run_command, upload};
use crate::support::batches::{create_batch_on, rows, send_request};
use crate::support::faulty_store::FaultyStore;
use crate::support::test_cluster::TestCluster;
use crate::support::{World, per_second, text};

/// Changes the stored row of a batch, as another node would.
async fn rewrite(world: &World, id: BatchId, kind: BatchCommand) {
    let write = rewritten(world, id, kind).await;
    let written = world.store.write(vec![write]).await.unwrap();
    assert!(matches!(written, WriteResult::Applied));
}

/// Returns the write with which another node would execute a command.
async fn rewritten(world: &World, id: BatchId, kind: BatchCommand) -> RowWrite {
    let [account, batch] = [world.account.get(), id.get()].map(u64::to_be_bytes);
    let key = RowKey::new(Table::Batches, account, batch);
    let row = world.store.row(&key).await.unwrap().unwrap();
    let record: BatchRecord = zajil_msgpack::from_slice(&row.value).unwrap();
    let command = Event::Command(Command {
        kind,
        after: record.life().commands,
        max_people: None,
    });
    let effects = record.on(&command, Progress::default(), world.clock.now());
    let bytes = rmp_serde::to_vec_named(&effects.unwrap().unwrap().record).unwrap();
    RowWrite::put(key, bytes).when(Condition::Is(row.value))
}

/// Creates a batch that was paused after its first message.
async fn paused(world: &World) -> BatchId {
    let id = create_batch(world).await;
    upload(world, id, 0, 10).await;
    assert!(run_command(world, id, BatchCommand::Start).await.is_empty());
    first_frame(world).await;
    assert!(run_command(world, id, BatchCommand::Pause).await.is_empty());
    assert_eq!(world.whatsapp.frames().len(), 1);
    id
}

/// Returns the request that started the batch, so that a test can deliver it after the pause.
async fn late_start(world: &World, id: BatchId) -> SetPartState {
    let now = part_state(world.store.as_ref(), id, world.instance.id)
        .await
        .unwrap()
        .unwrap();
    SetPartState {
        account: world.account,
        instance: world.instance.id,
        batch: id,
        state: PartState {
            phase: PartPhase::Running,
            revision: now.revision - 1,
            ..now
        },
    }
}

#[tokio::test(start_paused = true)]
async fn batch_whose_creation_was_interrupted_is_sent() {
    let world = World::new(per_second(10.0)).await;
    let whole = store::BATCHES.row(world.account, create_batch(&world).await);
    let mut record = whole.get(world.store.as_ref()).await.unwrap().unwrap();
    let id = BatchId::new(record.id.get() + 1_000_000).unwrap();
    record.id = id;
    let first_row = store::BATCHES.row(world.account, id).put(&record);
    world.store.write(vec![first_row]).await.unwrap();
    world.migrate().await;

    upload(&world, id, 0, 3).await;
    run_command(&world, id, BatchCommand::Start).await;

    tokio::time::sleep(Duration::from_secs(30)).await;
    assert_eq!(world.whatsapp.frames().len(), 3);
}

#[tokio::test(start_paused = true)]
async fn late_start_does_not_undo_a_pause() {
    let world = World::new(per_second(1.0)).await;
    let id = paused(&world).await;

    let late = late_start(&world, id).await;
    assert!(send_request(&world.engine, world.instance.id.shard(), late).await);

    tokio::time::sleep(Duration::from_secs(30)).await;
    assert_eq!(world.whatsapp.frames().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn late_start_does_not_undo_a_pause_after_a_crash() {
    let mut world = World::new(per_second(1.0)).await;
    let id = paused(&world).await;
    world.crash_and_restart().await;
    // Long enough for the actor of the instance to stop. It is idle, because it may not send the
    // messages of a paused batch.
    tokio::time::sleep(Duration::from_secs(400)).await;

    let late = late_start(&world, id).await;
    assert!(send_request(&world.engine, world.instance.id.shard(), late).await);

    tokio::time::sleep(Duration::from_secs(30)).await;
    assert_eq!(world.whatsapp.frames().len(), 1);
    assert!(
        run_command(&world, id, BatchCommand::Resume)
            .await
            .is_empty()
    );
    tokio::time::sleep(Duration::from_secs(30)).await;
    assert_eq!(count(&world, id, Status::Sent).await, 10);
}

#[tokio::test(start_paused = true)]
async fn pause_is_stored_after_a_resume_by_another_node() {
    let world = World::new(per_second(1.0)).await;
    let id = paused(&world).await;
    rewrite(&world, id, BatchCommand::Resume).await;

    assert!(
        run_command(&world, id, BatchCommand::Pause)
            .await
            .is_empty()
    );

    let stored = part_state(world.store.as_ref(), id, world.instance.id)
        .await
        .unwrap()
        .unwrap();
    assert_eq!(stored.phase, PartPhase::Paused);
}

#[tokio::test(start_paused = true)]
async fn late_write_of_a_former_owner_is_rejected() {
    let world = World::new(per_second(1.0)).await;
    let id = create_batch(&world).await;
    upload(&world, id, 0, 10).await;
    assert!(
        run_command(&world, id, BatchCommand::Start)
            .await
            .is_empty()
    );
    let late = rewritten(&world, id, BatchCommand::Pause).await;

    // The late pause is not written yet, so the batch is still running. The resume must write the
    // row of the batch although the state stays the same. Otherwise the late pause could still be
    // written.
    assert!(
        run_command(&world, id, BatchCommand::Resume)
            .await
            .is_empty()
    );
    let written = world.store.write(vec![late]).await.unwrap();

    assert!(
        matches!(written, WriteResult::Conflict { .. }),
        "{written:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn takeover_sends_rows_of_an_instance_that_already_runs() {
    let faults = Arc::new(FaultyStore::default());
    let mut cluster = TestCluster::on(faults.clone(), 2).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let (owner, other) = (cluster.owner(&instance), cluster.other(&instance));
    let id = create_batch_on(&cluster, account, &instance, other).await;
    let batches = cluster.engine(other).batches().clone();
    let mut upload = batches.upload(account, id, 0).await.unwrap();
    upload.append_rows(rows(0, 5)).await.unwrap();
    batches
        .command(account, id, BatchCommand::Start)
        .await
        .unwrap();
    faults.delay_backlog_reads(Duration::from_secs(5));

    cluster.kill(owner);
    let woke = loop {
        let sent = cluster.send(other, &instance, vec![text("+966501230000", "hello")]);
        if let Ok(woke) = sent.await {
            break woke.first;
        }
    };
    cluster.wait_for_status(woke, Status::Sent).await;

    tokio::time::sleep(Duration::from_secs(15)).await;
    let view = batches.get(account, id).await.unwrap();
    assert_eq!(view.counts[Status::Sent as usize], 5);
}

#[tokio::test(start_paused = true)]
async fn waiting_command_is_executed_by_the_next_owner() {
    let cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let (owner, other) = (cluster.owner(&instance), cluster.other(&instance));
    let id = create_batch_on(&cluster, account, &instance, other).await;
    let batches = cluster.engine(other).batches();
    // The confirmation of the instance gets lost. The batch actor waits three seconds for it, and
    // executes no other command meanwhile.
    cluster.network.cut(NodeId(owner), NodeId(other));
    let starting = batches.command(account, id, BatchCommand::Start);
    let leaving = async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        let leaving = &cluster.nodes[&other];
        leaving.cluster.drain(Duration::from_secs(20)).await;
        cluster.network.heal(NodeId(owner), NodeId(other));
    };
    let (started, ()) = tokio::join!(starting, leaving);

    let state = started.map(|changed| changed.view.record.life().state);
    assert_eq!(state, Ok(BatchState::Running));
    let open = format!("{batches:?}");
    assert!(open.contains("open: 0"), "{open}");
}

#[tokio::test(start_paused = true)]
async fn command_is_not_confirmed_after_the_lease_expired() {
    let cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let other = cluster.other(&instance);
    let id = create_batch_on(&cluster, account, &instance, other).await;
    cluster.stop_lease_renewal(other);
    tokio::time::sleep(SEND_DURATION).await;

    let start = RunBatchCommand {
        account,
        id,
        command: BatchCommand::Start,
        after: 0,
        max_people: None,
    };
    let started = send_request(cluster.engine(other), id.shard(), start).await;

    assert_eq!(started.map(|_| ()), Err(BatchError::Moved));
}

#[tokio::test(start_paused = true)]
async fn repeated_resume_does_not_undo_a_later_pause() {
    let cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(1.0)).await;
    let owner = cluster.other(&instance);
    let id = create_batch_on(&cluster, account, &instance, owner).await;
    let batches = cluster.engine(1).batches();
    for command in [BatchCommand::Start, BatchCommand::Pause] {
        batches.command(account, id, command).await.unwrap();
    }
    let seen = batches.get(account, id).await.unwrap().record;
    let resume = RunBatchCommand {
        account,
        id,
        command: BatchCommand::Resume,
        after: seen.life().commands,
        max_people: None,
    };
    let first = send_request(cluster.engine(owner), id.shard(), resume.clone()).await;
    assert_eq!(first.unwrap().view.record.life().state, BatchState::Running);
    batches
        .command(account, id, BatchCommand::Pause)
        .await
        .unwrap();

    let late = send_request(cluster.engine(owner), id.shard(), resume).await;

    assert_eq!(late.map(|_| ()), Err(BatchError::Outdated));
    let now = batches.get(account, id).await.unwrap().record;
    assert_eq!(now.life().state, BatchState::Paused);
}

#[tokio::test(start_paused = true)]
async fn next_owner_settles_in_flight_messages_of_a_cancelled_batch() {
    let mut world = World::new(per_second(1.0)).await;
    let id = create_batch(&world).await;
    upload(&world, id, 0, 10).await;
    let batches = world.engine.batches();
    let page = batches.messages(world.account, id, None, None, 1).await;
    let in_flight = page.unwrap().messages[0].id();
    world
        .write(Epoch(1), in_flight, MessageEvent::Attempt(1))
        .await;
    rewrite(&world, id, BatchCommand::Cancel).await;

    world.crash_and_restart().await;

    world.wait_for_status(in_flight, Status::Unknown).await;
    assert_eq!(count(&world, id, Status::Cancelled).await, 9);
}
