//! Of all copies of a row, one is sent. That is decided when they are sent, so the tests make
//! attempts that cannot have seen each other's rows.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use zajil_actors::batch::Batches;
use zajil_actors::engine::dispatch::{AppendPartRows, HoldRows};
use zajil_actors::runtime::shard_router::OwnerRequest as _;
use zajil_model::batch::BatchState;
use zajil_model::batch::audience::{Audience, EarlierRows, RowOutcome};
use zajil_model::batch::retry::{Ending, Selection};
use zajil_model::id::AccountId;
use zajil_model::instance::wait::WaitDetail;
use zajil_model::instance::{Instance, TransportKind};
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::Failure;
use zajil_storage::{RowKey, RowWrite, Table};

use super::retries::finished;
use super::*;
use crate::support::batches::{copy_audience, finish_retry};
use crate::support::test_cluster::{CallFault, TestCluster};

/// Returns a batch that was cancelled before its start.
async fn cancelled(
    batches: &Batches,
    account: AccountId,
    instance: &Arc<Instance>,
    count: u64,
) -> BatchId {
    let new = new_batch(std::slice::from_ref(instance));
    let id = batches.create(account, new).await.unwrap().record.id;
    let mut upload = batches.upload(account, id, 0).await.unwrap();
    upload.append_rows(rows(0, count)).await.unwrap();
    drop(upload);
    let cancel = batches.command(account, id, BatchCommand::Cancel);
    cancel.await.unwrap();
    id
}

/// Makes a sealed follow-up for the cancelled rows of a batch on each instance. All of them read the
/// rows before any stores them, as requests at the same moment do.
async fn follow_ups(
    batches: &Batches,
    (account, source): (AccountId, BatchId),
    instances: &[Arc<Instance>],
) -> Vec<BatchId> {
    let audience = Audience {
        batches: vec![EarlierRows::of(source, RowOutcome::Cancelled)],
        ..Audience::default()
    };
    let (mut read, mut ids) = (Vec::new(), Vec::new());
    for instance in instances {
        let new = new_batch(std::slice::from_ref(instance));
        let record = batches.create(account, new).await.unwrap().record;
        let mut reader = batches.read_audience(account, &audience).for_batch(&record);
        read.push((record, reader.next_block().await.unwrap().unwrap()));
    }
    for (record, block) in read {
        batches.begin_copy(&record, &audience).await.unwrap();
        let mut upload = batches.upload(account, record.id, 0).await.unwrap();
        upload.append_rows(block).await.unwrap();
        drop(upload);
        copy_audience(batches, account, record.id, &audience).await;
        let seal = batches.command(account, record.id, BatchCommand::Seal);
        seal.await.unwrap();
        ids.push(record.id);
    }
    ids
}

/// Returns how many different messages each person has got.
fn messages_per_person(frames: Vec<Frame>) -> Vec<usize> {
    let mut people = BTreeMap::<_, BTreeSet<_>>::new();
    for frame in frames {
        people.entry(frame.recipient).or_default().insert(frame.id);
    }
    people.values().map(BTreeSet::len).collect()
}

fn skipped(view: &BatchView) -> u64 {
    let failures = view.failures.iter();
    let skipped = failures.filter(|rows| rows.failure == Failure::ALREADY_SENT);
    skipped.map(|rows| rows.count).sum()
}

fn key(prefix: &str, id: BatchId, sort: &[u8]) -> RowKey {
    let partition = [prefix.as_bytes(), &id.get().to_be_bytes()].concat();
    RowKey::new(Table::Batches, partition, sort)
}

impl World {
    /// Returns a cancelled batch, and two follow-ups that have all its rows, on different numbers.
    async fn rivals(&self, count: u64) -> (BatchId, Vec<BatchId>) {
        let (batches, account) = (self.engine.batches(), self.account);
        let first = cancelled(batches, account, &self.instance, count).await;
        let instances = [self.add_instance("a").await, self.add_instance("b").await];
        (
            first,
            follow_ups(self.engine.batches(), (account, first), &instances).await,
        )
    }

    async fn start_all(&self, ids: &[BatchId]) {
        for id in ids {
            self.command(*id, BatchCommand::Start).await;
        }
    }

    async fn deliver_late(&self, row: usize) {
        let (wa_id, at) = (self.whatsapp.frames()[row].wa_id, self.clock.now());
        self.callback(vec![TransportEvent::Received { wa_id, at }])
            .await;
    }
}

#[tokio::test(start_paused = true)]
async fn simultaneous_attempts_reach_each_person_once_across_a_crash() {
    let mut world = World::new(per_second(RATE)).await;
    let (_, rivals) = world.rivals(800).await;

    world.start_all(&rivals).await;
    seconds(2).await;
    world.crash_and_restart().await;
    seconds(60).await;

    assert_eq!(messages_per_person(world.whatsapp.frames()), [1; 800]);
    let views = [world.batch(rivals[0]).await, world.batch(rivals[1]).await];
    assert_eq!(views.iter().map(skipped).sum::<u64>(), 800);
    for view in views {
        assert_eq!(view.record.life().state, BatchState::Finished);
    }
}

#[tokio::test(start_paused = true)]
async fn copy_that_loses_takes_no_place_in_the_cap() {
    let world = like_meta().await.with_cap("1/7d").await;
    let (_, rivals) = world.rivals(800).await;

    world.start_all(&rivals).await;
    seconds(30).await;

    assert_eq!(world.received(), [(1, 800)]);
    let views = [world.batch(rivals[0]).await, world.batch(rivals[1]).await];
    assert_eq!(views.iter().map(skipped).sum::<u64>(), 800);
}

#[tokio::test(start_paused = true)]
async fn rows_wait_for_the_next_owner_of_their_originals() {
    let mut cluster = TestCluster::new(3).await;
    let account = cluster.account().await;
    let mut instances = cluster.instances(account, 24, per_second(RATE)).await;
    let source = instances.remove(0);
    let (dying, node) = (cluster.owner(&source), cluster.other(&source));
    instances.retain(|instance| cluster.owner(instance) != dying);
    let engine = cluster.engine(node).clone();
    let batches = engine.batches();
    let first = cancelled(batches, account, &source, 600).await;
    let rivals = follow_ups(batches, (account, first), &instances[..2]).await;
    for id in &rivals {
        let start = batches.command(account, *id, BatchCommand::Start);
        start.await.unwrap();
    }
    seconds(1).await;

    cluster.set_fault::<HoldRows>(dying, CallFault::Delay(Duration::from_secs(3_600)));
    seconds(8).await;
    let waiting = batches.get(account, rivals[0]).await.unwrap().waiting;
    cluster.kill(dying);
    seconds(90).await;

    assert_eq!(waiting[0].wait.detail, Some(WaitDetail::CapUnread));
    assert_eq!(messages_per_person(cluster.whatsapp.frames()), [1; 600]);
}

#[tokio::test(start_paused = true)]
async fn row_whose_winner_fails_can_be_tried_again() {
    let world = like_meta().await;
    let (batches, account) = (world.engine.batches(), world.account);
    let first = cancelled(batches, account, &world.instance, 3).await;
    let instances = [world.instance.clone(), world.instance.clone()];
    let rivals = follow_ups(batches, (account, first), &instances).await;
    for id in &rivals {
        world.command(*id, BatchCommand::Start).await;
        seconds(3).await;
    }
    assert_eq!(skipped(&world.batch(rivals[1]).await), 3);

    world.fail(1, Reason::Dropped, 35).await;

    assert_eq!(world.resent(rivals[0], &[]).await, [1]);
    assert_eq!(world.batch(first).await.attempts.len(), 3);
}

#[tokio::test(start_paused = true)]
async fn draft_skips_a_row_that_was_delivered_after_its_failure() {
    let (world, id) = finished(3).await;
    for row in 0..3 {
        world.fail(row, Reason::Dropped, 35).await;
    }
    let retry = world.retry(id, &[]).await.unwrap();

    world.deliver_late(1).await;

    assert_eq!(world.recipients_of(&retry).await, [0, 2]);
    assert_eq!(skipped(&world.batch(retry.record.id).await), 1);
}

#[tokio::test(start_paused = true)]
async fn draft_of_0_4_finds_the_originals_of_its_rows() {
    let (world, id) = finished(3).await;
    for row in 0..3 {
        world.fail(row, Reason::Dropped, 35).await;
    }
    let (batches, account) = (world.engine.batches(), world.account);
    let plan = world.plan(id, &[], None).await.unwrap();
    let retry = batches.begin_retry(&plan).await.unwrap();
    let originals = batches.messages(account, id, None, None, 9).await.unwrap();
    // As in 0.4, the copies are the same messages, and name no original.
    let copies = originals.messages.iter().rev();
    let append = AppendPartRows {
        account,
        batch: retry.id,
        instance: world.instance.id,
        upto: 3,
        from: 0,
        rows: (0..).zip(copies.map(|row| row.message().clone())).collect(),
        cohorts: Default::default(),
    };
    append.execute(batches).await.unwrap();
    let retry = finish_retry(batches, &retry).await;

    world.deliver_late(1).await;

    assert_eq!(world.recipients_of(&retry).await, [0, 2]);
    assert_eq!(world.plan(id, &[], None).await.unwrap().rows, []);
}

#[tokio::test(start_paused = true)]
async fn tables_of_0_4_are_converted() {
    #[derive(Serialize)]
    struct RetryOf04 {
        batch: BatchId,
        selection: Selection,
    }
    let world = like_meta().await;
    let (batches, account) = (world.engine.batches(), world.account);
    let first = cancelled(batches, account, &world.instance, 3).await;
    let instances = std::slice::from_ref(&world.instance);
    seconds(1).await;
    let follow_up = follow_ups(batches, (account, first), instances).await[0];
    seconds(1).await;
    world.command(follow_up, BatchCommand::Cancel).await;
    let retry = world.retry(follow_up, &[Ending::Cancelled]).await.unwrap();
    let retry = retry.record.id;
    let list = key("retries", follow_up, &[]);
    let note = key("follow-ups", first, &follow_up.get().to_be_bytes());
    // This leaves what a node of 0.4 would have stored.
    let selection = Selection {
        endings: vec![Ending::Cancelled],
        ended_by: world.engine.clock().now(),
        generation: 1,
        is_automatic: false,
    };
    let listed = [RetryOf04 {
        batch: retry,
        selection,
    }];
    for row in [
        RowWrite::put(list.clone(), rmp_serde::to_vec_named(&listed).unwrap()),
        RowWrite::put(note.clone(), follow_up.get().to_be_bytes().to_vec()),
    ] {
        world.store.write(vec![row]).await.unwrap();
    }
    for id in [first, follow_up, retry] {
        let link = RowWrite::delete(key("attempts", id, &[]));
        world.store.write(vec![link]).await.unwrap();
    }

    world.migrate().await;

    assert_eq!(world.batch(first).await.attempts, [follow_up, retry]);
    assert_eq!(world.batch(follow_up).await.retries, [retry]);
    assert_eq!(world.batch(retry).await.first_batch, Some(first));
    let plan = world.plan(first, &[Ending::Cancelled], None).await.unwrap();
    assert_eq!(plan.rows, []);
    world.command(retry, BatchCommand::Cancel).await;
    world.retry(follow_up, &[Ending::Cancelled]).await.unwrap();
    for earlier in [list, note] {
        assert_eq!(world.store.row(&earlier).await, Ok(None));
    }
}

#[tokio::test(start_paused = true)]
async fn rehearsal_on_the_simulated_number_takes_no_row() {
    let world = like_meta().await;
    let (batches, account) = (world.engine.batches(), world.account);
    let real = Arc::new(Instance {
        transport: TransportKind::new("real"),
        ..Instance::clone(&world.instance)
    });
    let first = cancelled(batches, account, &real, 3).await;
    let simulated = std::slice::from_ref(&world.instance);

    let rehearsal = follow_ups(batches, (account, first), simulated).await;
    world.start_all(&rehearsal).await;
    seconds(3).await;

    let sent = world.batch(rehearsal[0]).await.counts[Status::Sent as usize];
    assert_eq!(sent, 3);
    assert_eq!(world.resent(first, &[Ending::Cancelled]).await, [0, 1, 2]);
}

#[tokio::test(start_paused = true)]
async fn holders_outlive_their_original_and_are_then_deleted() {
    const DAY: Duration = Duration::from_secs(86_400);
    let world = like_meta().await;
    let (_, rivals) = world.rivals(1).await;
    world.start_all(&rivals).await;
    seconds(3).await;

    for (days, periods) in [(89, 1), (121, 0)] {
        let now = world.clock.now() + days * DAY;
        let sweep = world.engine.run_retention_sweep(now, 45 * DAY);
        Box::pin(sweep).await.unwrap();

        let stored = world.store.rows(Table::People, b"holders", None, 9, false);
        assert_eq!(stored.await.unwrap().len(), periods);
    }
}
