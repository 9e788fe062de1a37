//! A batch retries its declined rows by itself, a day after it has finished.

use std::time::Duration;

use zajil_actors::batch::NewBatch;
use zajil_actors::batch::definition::store;
use zajil_actors::batch::retry::cancel::CANCELS;
use zajil_actors::engine::dispatch::RunBatchCommand;
use zajil_model::batch::machine::NewRetry;
use zajil_model::batch::retry::Ending;
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::id::BatchId;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::Reason;
use zajil_model::problem::code;
use zajil_storage::transfer::restore_marks;

use super::{like_meta, seconds};
use crate::support::faulty_store::store_with_faults;
use crate::support::people::{nth_person, report, written};
use crate::support::whatsapp::DECLINED;
use crate::support::{World, fast_forward, per_second};

const HOUR: u64 = 3_600;
const DAY: u64 = 24 * HOUR;

impl World {
    fn retrying_batch(&self) -> NewBatch {
        let mut new = self.offer_batch();
        new.rules.retry_declined = true;
        new
    }

    /// Declines the message at this position among all messages, with either code.
    async fn decline(&self, position: usize) {
        self.fail(position, Reason::NotAllowed, DECLINED[position % 2])
            .await;
    }

    /// Returns the numbers of the people who got a message after the first `count` messages.
    fn people_after(&self, count: usize) -> Vec<u64> {
        let frames = self.whatsapp.frames().split_off(count);
        Vec::from_iter(frames.iter().map(|frame| frame.recipient.digits() % 1_000))
    }

    async fn retry_obstacle(&self, id: BatchId) -> Option<String> {
        let (batches, record) = (self.engine.batches(), self.batch(id).await.record);
        let all = batches.auto_retries(&record).await.unwrap();
        let obstacle = all.holder()?.auto_retry()?.obstacle()?;
        Some(obstacle.code().to_owned())
    }

    async fn stop_for(&self, downtime: u64) {
        self.engine.drain(Duration::from_secs(10)).await;
        fast_forward(downtime).await;
    }
}

/// Returns a finished batch of four rows, whose first row was declined.
async fn planning_a_retry() -> (World, BatchId) {
    let world = like_meta().await;
    let id = world.start_batch(world.retrying_batch(), 4).await;
    seconds(3).await;
    world.decline(0).await;
    (world, id)
}

#[tokio::test(start_paused = true)]
async fn declined_rows_leave_once_after_a_day_except_after_stop() {
    let world = like_meta().await;
    let id = world.start_batch(world.retrying_batch(), 200).await;
    // A fifth is declined: half of it before the batch finishes, and half after that.
    for (from, wait) in [(0, 2), (100, 4)] {
        seconds(wait).await;
        for row in (from..from + 100).step_by(5) {
            world.decline(row).await;
        }
    }
    world.fail(1, Reason::Dropped, 35).await;
    fast_forward(DAY - 60).await;
    let stop = written(&nth_person(5), "STOP", world.clock.now());
    report(&world.engine, &world.instance, [stop])
        .await
        .unwrap();
    assert_eq!(world.batch(id).await.retries, []);

    seconds(90).await;

    let expected = Vec::from_iter((0..200_u64).step_by(5).filter(|person| *person != 5));
    assert_eq!(world.people_after(200), expected);
    let first = world.batch(id).await;
    assert_eq!(
        (first.retries.len(), &first.record.auto_retry()),
        (1, &None)
    );
    let campaign = world.engine.batches().retried(&first.record).await.unwrap();
    assert_eq!(campaign.retries[0].life().state, BatchState::Finished);
    assert_eq!(campaign.merged.unwrap().all[Status::Failed as usize], 2);
}

#[tokio::test(start_paused = true)]
async fn newer_marketing_ends_the_retries_of_an_older_offer() {
    let (world, id) = planning_a_retry().await;
    world.decline(1).await;
    fast_forward(DAY - HOUR).await;
    let newer = world.start_batch(world.retrying_batch(), 1).await;
    seconds(3).await;
    world.decline(4).await;

    fast_forward(HOUR + 60).await;

    assert_eq!(world.people_after(5), [1]);
    let first = world.batch(id).await.record;
    let campaign = world.engine.batches().retried(&first).await.unwrap();
    let failures = &campaign.merged.as_ref().unwrap().failures;
    let reasons = failures
        .iter()
        .map(|kind| (kind.failure.reason, kind.count));
    assert_eq!(Vec::from_iter(reasons), [(Reason::NewerMarketing, 1)]);
    // A skipped row is no attempt, so the newer offer still gets its retry.
    fast_forward(DAY).await;
    assert_eq!(world.people_after(5), [1, 0]);
    assert_eq!(world.batch(newer).await.retries.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn declined_row_gets_two_automatic_retries() {
    let (world, mut id) = planning_a_retry().await;

    for position in [4, 5] {
        fast_forward(DAY + 60).await;
        world.decline(position).await;
        id = world.batch(id).await.retries[0];
    }

    assert_eq!(world.people_after(4), [0, 0]);
    let last = world.batch(id).await.record;
    assert_eq!(
        (last.life().state, &last.auto_retry()),
        (BatchState::Finished, &None)
    );
}

#[tokio::test(start_paused = true)]
async fn much_later_decline_gets_a_retry_of_its_own() {
    let (world, id) = planning_a_retry().await;
    fast_forward(2 * HOUR).await;
    world.decline(1).await;

    fast_forward(DAY - HOUR + 300).await;
    assert_eq!(world.people_after(4), [0]);
    fast_forward(HOUR).await;

    assert_eq!(world.people_after(4), [0, 1]);
    assert_eq!(world.batch(id).await.record.auto_retry(), None);
}

#[tokio::test(start_paused = true)]
async fn planned_retry_survives_restarts_and_is_made_once() {
    let (mut world, id) = planning_a_retry().await;

    for downtime in [DAY, 1] {
        world.stop_for(downtime).await;
        world.crash_and_restart().await;
        seconds(60).await;
        assert_eq!(world.people_after(4), [0]);
    }

    assert_eq!(world.batch(id).await.retries.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn nothing_is_retried_after_a_cancel() {
    let (world, finished) = planning_a_retry().await;
    let running = world.start_batch(world.retrying_batch(), 500).await;
    seconds(1).await;
    world.decline(4).await;

    // A client may repeat its cancel.
    for id in [running, finished, finished] {
        world.command(id, BatchCommand::Cancel).await;
    }
    fast_forward(DAY + 120).await;

    assert_eq!(world.batch(running).await.retries, []);
    let view = world.batch(finished).await;
    assert_eq!(
        (view.record.life().state, view.retries.len()),
        (BatchState::Finished, 0)
    );
}

#[tokio::test(start_paused = true)]
async fn first_batch_shows_and_cancels_the_second_retry() {
    let (world, id) = planning_a_retry().await;
    fast_forward(DAY + 60).await;
    world.decline(4).await;
    let (batches, first) = (world.engine.batches(), world.batch(id).await);
    let all = batches.auto_retries(&first.record).await.unwrap();
    let holder = all.holder().unwrap();
    assert_eq!(first.retries, [holder.id]);
    assert!(holder.retry_planned_at().is_some());

    for _ in 0..2 {
        world.command(id, BatchCommand::Cancel).await;
    }

    assert_eq!(world.batch(holder.id).await.record.retry_planned_at(), None);
    let obstacle = world.retry_obstacle(id).await;
    assert_eq!(obstacle.as_deref(), Some(code::AUTO_RETRY_CANCELLED));
}

#[tokio::test(start_paused = true)]
async fn cancel_of_an_automatic_retry_ends_the_other_plans() {
    let (world, id) = planning_a_retry().await;
    fast_forward(2 * HOUR).await;
    world.decline(1).await;
    fast_forward(DAY - HOUR + 300).await;
    let first = world.batch(id).await;
    assert!(first.record.retry_planned_at().is_some());

    world.command(first.retries[0], BatchCommand::Cancel).await;
    fast_forward(HOUR).await;

    assert_eq!(world.people_after(4), [0]);
}

impl World {
    /// Declines these messages, and returns the retry of their batch while it waits for its number.
    async fn running_retry(&mut self, id: BatchId, declined: &[usize]) -> BatchId {
        for position in declined {
            self.decline(*position).await;
        }
        self.change(|instance| instance.paused = true).await;
        fast_forward(DAY + 2 * HOUR).await;
        let retry = self.batch(id).await.retries[0];
        assert_eq!(
            self.batch(retry).await.record.life().state,
            BatchState::Running
        );
        retry
    }

    async fn resume_number(&mut self) {
        self.change(|instance| instance.paused = false).await;
        seconds(10).await;
    }
}

#[tokio::test(start_paused = true)]
async fn cancel_of_the_first_batch_stops_its_running_retry() {
    for generation in [1, 2] {
        let (mut world, id) = planning_a_retry().await;
        let mut retry = world.running_retry(id, &[]).await;
        if generation == 2 {
            world.resume_number().await;
            retry = world.running_retry(retry, &[4]).await;
        }

        for _ in 0..2 {
            world.command(id, BatchCommand::Cancel).await;
        }
        world.resume_number().await;

        assert_eq!(world.whatsapp.frames().len(), 3 + generation);
        assert_eq!(
            world.batch(retry).await.counts[Status::Cancelled as usize],
            1
        );
        let obstacle = world.retry_obstacle(id).await;
        assert_eq!(obstacle.as_deref(), Some(code::AUTO_RETRY_CANCELLED));
    }
}

#[tokio::test(start_paused = true)]
async fn cancel_of_a_retry_by_hand_spares_the_running_automatic_one() {
    let (mut world, id) = planning_a_retry().await;
    world.fail(1, Reason::Dropped, 35).await;
    let automatic = world.running_retry(id, &[]).await;
    let draft = world.retry(id, &[]).await.unwrap().record;
    let mut settings = draft.settings();
    settings.rules.retry_declined = true;
    world
        .engine
        .batches()
        .change(&draft, settings)
        .await
        .unwrap();

    world.command(draft.id, BatchCommand::Cancel).await;

    let state = world.batch(automatic).await.record.life().state;
    assert_eq!(state, BatchState::Running);
}

#[tokio::test(start_paused = true)]
async fn interrupted_cancel_of_a_lost_batch_is_given_up() {
    let world = like_meta().await;
    let row = CANCELS.row((), BatchId::new(7).unwrap());
    row.set(&*world.store, &world.account).await.unwrap();

    seconds(35).await;

    assert_eq!(row.get(&*world.store).await.unwrap(), None);
}

#[tokio::test(start_paused = true)]
async fn interrupted_cancel_is_finished_after_a_restart() {
    for writes in 1..4 {
        let (faults, store) = store_with_faults();
        let mut world = World::on(store, per_second(80.0)).await;
        world.whatsapp.has_windows();
        let id = world.start_batch(world.retrying_batch(), 4).await;
        seconds(3).await;
        world.decline(0).await;
        fast_forward(6 * HOUR).await;
        // The late decline leaves a plan beside the running retry.
        world.decline(1).await;
        world.change(|instance| instance.paused = true).await;
        fast_forward(DAY - 4 * HOUR).await;
        let first = world.batch(id).await;
        assert!(first.record.retry_planned_at().is_some());

        faults.refuse_writes_after(Some(writes));
        let cancel = world
            .engine
            .batches()
            .command(world.account, id, BatchCommand::Cancel);
        assert!(cancel.await.is_err(), "after {writes} writes");
        faults.refuse_writes_after(None);
        world.crash_and_restart().await;
        seconds(35).await;

        let retry = world.batch(first.retries[0]).await.record;
        assert_eq!(retry.life().state, BatchState::Cancelled);
        assert!(world.batch(id).await.record.has_cancelled_retry());
        assert_eq!(CANCELS.row((), id).get(&*world.store).await.unwrap(), None);
    }
}

#[tokio::test(start_paused = true)]
async fn retry_by_hand_retries_by_itself_only_on_request() {
    let (world, id) = planning_a_retry().await;
    world.fail(1, Reason::Dropped, 35).await;
    let draft = world.retry(id, &[]).await.unwrap().record;
    assert!(!draft.rules.retry_declined);
    let (batches, mut settings) = (world.engine.batches(), draft.settings());
    settings.rules.retry_declined = true;
    batches.change(&draft, settings).await.unwrap();

    // The cancel ends only the rule of the draft, which can still be sent.
    world.command(id, BatchCommand::Cancel).await;
    world.command(draft.id, BatchCommand::Start).await;
    seconds(5).await;

    let sent = world.batch(draft.id).await.record;
    assert_eq!(world.people_after(4), [1]);
    assert_eq!(
        (sent.life().state, sent.retry_planned_at()),
        (BatchState::Finished, None)
    );
}

#[tokio::test(start_paused = true)]
async fn cancel_from_the_barrier_log_ends_the_plan() {
    let (world, id) = planning_a_retry().await;

    world.engine.batches().follow_command(RunBatchCommand {
        account: world.account,
        id,
        command: BatchCommand::Cancel,
        after: world.batch(id).await.record.life().commands,
        max_people: None,
    });
    seconds(1).await;

    let obstacle = world.retry_obstacle(id).await;
    assert_eq!(obstacle.as_deref(), Some(code::AUTO_RETRY_CANCELLED));
}

#[tokio::test(start_paused = true)]
async fn campaign_says_why_its_automatic_retry_could_not_start() {
    let (world, id) = planning_a_retry().await;
    world.command(id, BatchCommand::Cancel).await;
    // This retry is a day early, so its start is refused after the copy.
    let plan = world.plan(id, &[], None).await.unwrap();
    let manual = world.engine.batches().begin_retry(&plan).await.unwrap();
    let automatic = NewRetry {
        id: manual.id,
        of: manual.retry_of.unwrap(),
        senders: manual.senders.clone(),
        start_at: None,
        end_at: None,
        is_automatic: true,
    };
    let retry = manual.retry(automatic, manual.life().created_at);
    let write = store::BATCHES.row(world.account, retry.id).put(&retry);
    world.store.write(vec![write]).await.unwrap();

    world.batch(retry.id).await;
    seconds(5).await;

    let obstacle = world.retry_obstacle(id).await;
    assert_eq!(obstacle.as_deref(), Some(code::RETRY_WAITS));
}

#[tokio::test(start_paused = true)]
async fn scheduled_retry_by_hand_does_not_delay_the_plan() {
    let (world, id) = planning_a_retry().await;
    world.fail(1, Reason::Dropped, 35).await;
    let start_at = Some(world.clock.now() + Duration::from_secs(2 * DAY));
    let plan = world.plan(id, &[Ending::Code(35)], start_at).await.unwrap();
    world.engine.batches().retry(&plan).await.unwrap();

    fast_forward(DAY + 60).await;

    assert_eq!(world.people_after(4), [0]);
}

#[tokio::test(start_paused = true)]
async fn rows_of_a_retry_by_hand_are_not_taken_again() {
    let (world, id) = planning_a_retry().await;
    let start_at = Some(world.clock.now() + Duration::from_secs(DAY + 60));
    let plan = world.plan(id, &[], start_at).await.unwrap();
    let by_hand = world.engine.batches().retry(&plan).await.unwrap().record.id;

    fast_forward(DAY + 900).await;

    assert_eq!(world.people_after(4), [0]);
    let view = world.batch(id).await;
    assert_eq!(view.retries, [by_hand]);
    assert_eq!(view.record.auto_retry(), None);
}

#[tokio::test(start_paused = true)]
async fn planned_retry_names_the_draft_that_it_waits_for() {
    let (world, id) = planning_a_retry().await;
    world.fail(1, Reason::Dropped, 35).await;
    let draft = world.retry(id, &[]).await.unwrap().record.id;
    fast_forward(DAY + 60).await;
    let obstacle = world.retry_obstacle(id).await;
    assert_eq!(obstacle.as_deref(), Some(code::RETRY_EXISTS));

    world.command(draft, BatchCommand::Cancel).await;
    fast_forward(600).await;

    assert_eq!(world.people_after(4), [0]);
}

#[tokio::test(start_paused = true)]
async fn rows_of_a_deleted_number_get_no_other_sender() {
    let world = like_meta().await;
    let mut new = world.retrying_batch();
    new.instances.push(world.add_instance("other").await);
    let id = world.start_batch(new, 40).await;
    seconds(4).await;
    for (position, frame) in world.whatsapp.frames().into_iter().enumerate() {
        let message = world.store.message(frame.id).await.unwrap().unwrap();
        if message.chunk.instance == world.instance.id {
            world.decline(position).await;
        }
    }

    let instances = world.engine.instances();
    let deleted = instances.delete_instance(world.account, world.instance.id);
    deleted.await.unwrap();
    fast_forward(DAY + 120).await;

    let obstacle = world.retry_obstacle(id).await;
    assert_eq!(obstacle.as_deref(), Some(code::RETRY_NEEDS_INSTANCE));
    assert_eq!(world.whatsapp.frames().len(), 40);
}

#[tokio::test(start_paused = true)]
async fn restore_gives_up_a_retry_that_may_have_left() {
    let (mut world, id) = planning_a_retry().await;
    world.stop_for(DAY + 60).await;
    let marks = restore_marks(world.clock.now());
    world.store.write(marks).await.unwrap();
    world.crash_and_restart().await;
    seconds(70).await;

    let (restore, record) = (world.engine.restore(), world.batch(id).await.record);
    restore.release(false).await.unwrap();
    restore.confirm(&record, false).await.unwrap();
    fast_forward(600).await;

    let obstacle = world.retry_obstacle(id).await;
    assert_eq!(obstacle.as_deref(), Some(code::AUTO_RETRY_RESTORED));
    assert_eq!(world.batch(id).await.retries, []);
}

#[tokio::test(start_paused = true)]
async fn newer_marketing_also_ends_a_retry_that_already_runs() {
    let (mut world, id) = planning_a_retry().await;
    let retry = world.running_retry(id, &[1]).await;
    let other = world.add_instance("other").await;
    world.start_batch(World::offer_of(&other), 1).await;
    seconds(3).await;
    assert_eq!(world.people_after(4), [0]);

    world.resume_number().await;

    assert_eq!(world.people_after(5), [1]);
    let failures = world.batch(retry).await.failures;
    assert_eq!(failures[0].failure.reason, Reason::NewerMarketing);
}
