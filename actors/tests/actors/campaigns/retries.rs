//! The retry of a batch sends each row again that nobody has got, once.

use std::sync::Arc;

use zajil_actors::batch::{BatchError, BatchView, RetryPlan, RetryRequest};
use zajil_actors::directory::PageRequest;
use zajil_model::batch::BatchCommand;
use zajil_model::batch::retry::Ending;
use zajil_model::id::BatchId;
use zajil_model::message::refusal::{Reason, Refusal};
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_storage_engines::MemoryStore;
use zajil_transport::TransportEvent;

use super::{like_meta, seconds};
use crate::support::clocks::WrongClock;
use crate::support::faulty_store::store_with_faults;
use crate::support::whatsapp::PERSON_LIMITED;
use crate::support::{World, fast_forward, opt_out, per_second};

impl World {
    pub(super) async fn retry(
        &self,
        id: BatchId,
        endings: &[Ending],
    ) -> Result<BatchView, BatchError> {
        let (batches, plan) = (self.engine.batches(), self.plan(id, endings, None).await?);
        batches.retry(&plan).await
    }

    pub(super) async fn plan(
        &self,
        id: BatchId,
        endings: &[Ending],
        start_at: Option<Timestamp>,
    ) -> Result<RetryPlan, BatchError> {
        let request = RetryRequest {
            endings: endings.to_vec(),
            start_at,
            ..RetryRequest::default()
        };
        self.engine
            .batches()
            .plan_retry((self.account, id), request)
            .await
    }

    /// Retries a batch, and returns who gets the retry.
    pub(super) async fn resent(&self, id: BatchId, endings: &[Ending]) -> Vec<u64> {
        self.recipients_of(&self.retry(id, endings).await.unwrap())
            .await
    }

    pub(super) async fn fail(&self, row: usize, reason: Reason, code: u32) {
        let frame = &self.whatsapp.frames()[row];
        let failed = self.refused(frame, Refusal::Permanent(reason), code);
        self.callback(vec![failed]).await;
    }

    /// Starts a batch, and returns the last digits of its recipients.
    pub(super) async fn recipients_of(&self, batch: &BatchView) -> Vec<u64> {
        let before = self.whatsapp.frames().len();
        self.command(batch.record.id, BatchCommand::Start).await;
        seconds(3).await;
        let frames = self.whatsapp.frames().split_off(before);
        frames
            .iter()
            .map(|frame| frame.recipient.digits() % 100)
            .collect()
    }
}

pub(super) async fn finished(rows: u64) -> (World, BatchId) {
    let world = like_meta().await;
    let id = world.start_batch(world.offer_batch(), rows).await;
    seconds(3 + rows / 80).await;
    (world, id)
}

#[tokio::test(start_paused = true)]
async fn retry_takes_only_rows_that_can_pass() {
    let (world, id) = finished(8).await;
    for row in [1, 2, 3, 4] {
        world.fail(row, Reason::Dropped, 35).await;
    }
    world.fail(5, Reason::NoSuchRecipient, 26).await;
    world.fail(6, Reason::InvalidContent, 9).await;
    let (wa_id, at) = (world.whatsapp.frames()[2].wa_id, world.clock.now());
    world
        .callback(vec![TransportEvent::Received { wa_id, at }])
        .await;
    let stop = opt_out("+966500000003", at);
    world
        .engine
        .opt_outs()
        .suppress(world.account, stop)
        .await
        .unwrap();

    let retry = world.retry(id, &[]).await.unwrap();

    assert_eq!(
        (
            retry.record.retry_of.unwrap().batch,
            retry.progress.suppressed
        ),
        (id, 1)
    );
    assert_eq!(world.recipients_of(&retry).await, [1, 4]);
    assert_eq!(world.plan(id, &[], None).await.unwrap().rows, []);
}

#[tokio::test(start_paused = true)]
async fn no_two_retries_take_the_same_row() {
    let (world, id) = finished(8).await;
    world.fail(1, Reason::Dropped, 35).await;
    world.fail(2, Reason::InvalidContent, 9).await;
    let cancelled = world.retry(id, &[]).await.unwrap().record.id;
    let refused = world.retry(id, &[]).await.unwrap_err().to_string();
    assert!(refused.contains(&cancelled.to_string()), "{refused}");
    world.command(cancelled, BatchCommand::Cancel).await;
    let refused = world.retry(cancelled, &[Ending::Cancelled]).await;
    assert!(matches!(refused, Err(BatchError::NotPossible(_))));
    let first = world.retry(id, &[]).await.unwrap();
    assert_eq!(world.batch(id).await.retries, [first.record.id]);
    assert_eq!(world.recipients_of(&first).await, [1]);

    world.fail(3, Reason::Dropped, 35).await;
    let named = [Ending::Reason(Reason::Dropped), Ending::Code(9)];
    let second = world.retry(id, &named).await.unwrap();

    assert_eq!(world.recipients_of(&second).await, [2, 3]);
    assert!(matches!(
        world.retry(id, &[]).await,
        Err(BatchError::NotPossible(_))
    ));
}

#[tokio::test(start_paused = true)]
async fn limited_people_wait_a_day_and_get_two_retries() {
    let (world, mut id) = finished(1).await;

    for generation in 0..2 {
        world
            .fail(generation, Reason::NotAllowed, PERSON_LIMITED)
            .await;
        let retry = world.retry(id, &[]).await.unwrap();
        id = retry.record.id;
        let early = world
            .engine
            .batches()
            .command(world.account, id, BatchCommand::Start);
        assert!(matches!(early.await, Err(BatchError::NotPossible(_))));
        fast_forward(86_400).await;
        assert_eq!(world.recipients_of(&retry).await, [0]);
    }

    world.fail(2, Reason::NotAllowed, PERSON_LIMITED).await;
    assert!(matches!(
        world.retry(id, &[]).await,
        Err(BatchError::NotPossible(_))
    ));
}

#[tokio::test(start_paused = true)]
async fn retry_is_completed_although_its_client_leaves() {
    let (faults, store) = store_with_faults();
    let mut world = World::on(store, per_second(80.0)).await;
    world.change(|instance| instance.paused = true).await;
    let id = world.start_batch(world.offer_batch(), 2_500).await;
    world.command(id, BatchCommand::Cancel).await;
    faults.pause_appends();

    // The client leaves while the second block waits for the store.
    let leaves = async {
        seconds(1).await;
        faults.write_one_append();
        seconds(1).await;
    };
    tokio::select! {
        biased;
        done = world.retry(id, &[Ending::Cancelled]) => panic!("{done:?}"),
        () = leaves => faults.resume_appends(),
    }
    let page = PageRequest { skip: 0, limit: 9 };
    let draft = world.engine.batches().list(world.account, page).await;
    seconds(1).await;

    let retry = world.batch(draft.unwrap().items[0].id).await;
    assert!(retry.record.life().sealed);
    assert_eq!(
        (retry.progress.accepted, retry.counts.iter().sum::<u64>()),
        (2_500, 2_500)
    );
}

#[tokio::test(start_paused = true)]
async fn clock_that_is_set_back_hides_no_failure() {
    let clock = Arc::new(WrongClock::new());
    let world = World::at(
        Arc::new(MemoryStore::new()),
        clock.clone(),
        per_second(80.0),
    )
    .await;
    let id = world.start_batch(world.offer_batch(), 4).await;
    seconds(3).await;
    world.fail(1, Reason::Dropped, 35).await;
    assert_eq!(world.resent(id, &[]).await, [1]);
    world.fail(2, Reason::Dropped, 35).await;

    clock.set_ahead_by(-120);
    world.fail(3, Reason::Dropped, 35).await;

    assert_eq!(world.resent(id, &[]).await, [2, 3]);
}

#[tokio::test(start_paused = true)]
async fn wait_of_limited_people_delays_no_other_row() {
    let (world, id) = finished(4).await;
    world.fail(1, Reason::NotAllowed, PERSON_LIMITED).await;
    world.fail(2, Reason::Dropped, 35).await;
    let (waiting, until) = world.plan(id, &[], None).await.unwrap().waiting.unwrap();
    let tomorrow = world.plan(id, &[], Some(until)).await.unwrap();
    assert_eq!(
        (waiting, tomorrow.rows.len(), tomorrow.not_before),
        (1, 2, until)
    );

    assert_eq!(world.resent(id, &[]).await, [2]);
    let limited = world.retry(id, &[]).await.unwrap().record;
    world.fail(3, Reason::Dropped, 35).await;
    assert_eq!(world.resent(id, &[]).await, [3]);

    assert_eq!(limited.retry_of.unwrap().not_before, until);
    assert_eq!(world.plan(id, &[], None).await.unwrap().rows, []);
    world.command(limited.id, BatchCommand::Cancel).await;
    assert_eq!(world.plan(id, &[], None).await.unwrap().rows.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn late_delivery_of_the_original_ends_further_retries() {
    let (world, mut id) = finished(2).await;
    for generation in 0..3 {
        world.fail(2 * generation, Reason::Dropped, 35).await;
        world.fail(2 * generation + 1, Reason::Dropped, 35).await;
        if generation < 2 {
            let retry = world.retry(id, &[]).await.unwrap();
            assert_eq!(world.recipients_of(&retry).await, [0, 1]);
            id = retry.record.id;
        }
    }

    let (wa_id, at) = (world.whatsapp.frames()[0].wa_id, world.clock.now());
    world
        .callback(vec![TransportEvent::Received { wa_id, at }])
        .await;

    assert_eq!(world.resent(id, &[]).await, [1]);
}

#[tokio::test(start_paused = true)]
async fn incomplete_retry_starts_neither_by_command_nor_by_time() {
    let (world, id) = finished(2).await;
    world.fail(1, Reason::Dropped, 35).await;
    let batches = world.engine.batches();
    let plan = world.plan(id, &[], Some(world.clock.now())).await.unwrap();
    let retry = batches.begin_retry(&plan).await.unwrap().id;
    assert_eq!(batches.begin_retry(&plan).await, Err(BatchError::Outdated));

    for command in [BatchCommand::Start, BatchCommand::Seal] {
        let refused = batches
            .command(world.account, retry, command)
            .await
            .unwrap_err();
        assert!(
            refused == problem::copy_unfinished(retry).into(),
            "{refused}"
        );
    }
    seconds(5).await;
    assert_eq!(world.batch(retry).await.record.life().started_at, None);

    assert_eq!(world.retry(id, &[]).await.unwrap().record.id, retry);
    seconds(5).await;
    assert_eq!(world.whatsapp.frames().len(), 3);
}

#[tokio::test(start_paused = true)]
async fn rows_that_a_retry_never_copied_are_offered_again() {
    let (mut world, id) = finished(3).await;
    world.fail(0, Reason::Dropped, 35).await;
    let retry = world.retry(id, &[]).await.unwrap().record;
    for row in 1..3 {
        world.fail(row, Reason::Dropped, 35).await;
    }
    world.change(|instance| instance.paused = true).await;
    world.command(retry.id, BatchCommand::Start).await;
    world.command(retry.id, BatchCommand::Cancel).await;
    world.change(|instance| instance.paused = false).await;

    assert_eq!(world.resent(id, &[]).await, [1, 2]);
    assert_eq!(world.resent(retry.id, &[Ending::Cancelled]).await, [0]);
}
