//! A batch pauses by itself before it has used up its list.

use zajil_actors::batch::run::watch::SAMPLES;
use zajil_model::batch::auto_pause::{AutoPause, PauseRule};
use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::id::BatchId;
use zajil_model::instance::hold::HoldScope;
use zajil_model::message::refusal::{Reason, Refusal};

use super::{like_meta, seconds};
use crate::support::batches::new_batch;
use crate::support::people::{nth_person, report, written};
use crate::support::whatsapp::PERSON_LIMITED;
use crate::support::{World, per_second};

impl World {
    async fn pause_rule(&self, id: BatchId) -> Option<PauseRule> {
        let cause = self.batch(id).await.record.pause_cause();
        cause.map(|cause| cause.rule)
    }

    /// Lets each of the next messages fail as soon as it is sent, unless the batch pauses.
    async fn fail_next(&self, id: BatchId, count: usize) {
        let first = self.whatsapp.frames().len();
        for position in first..first + count {
            while self.whatsapp.frames().len() <= position {
                if self.pause_rule(id).await.is_some() {
                    return;
                }
                tokio::time::sleep(super::STEP * 3).await;
            }
            self.fail(position, Reason::InvalidContent, 53).await;
        }
    }

    /// Returns the number of failed rows at which the batch pauses.
    async fn fail_until_pause(&self, id: BatchId) -> u64 {
        self.fail_next(id, 100).await;
        assert_eq!(self.pause_rule(id).await, Some(PauseRule::SameFailure));
        self.batch(id).await.failures[0].count
    }
}

#[tokio::test(start_paused = true)]
async fn late_failures_pause_a_batch_until_it_is_resumed() {
    let world = like_meta().await;
    let id = world.start_batch(world.offer_batch(), 1_000).await;

    let dropped = (Reason::InvalidContent, 53);
    world.fail_late(30, |_| Some(dropped)).await;

    let (view, lost) = (world.batch(id).await, world.whatsapp.frames().len());
    let cause = view.record.pause_cause().unwrap();
    assert_eq!(
        (cause.rule, cause.failure.unwrap().code),
        (PauseRule::SameFailure, 53)
    );
    assert!(lost <= 300, "{lost}");
    assert_eq!((view.failures[0].count, view.eta), (lost as u64, None));
    let (audit, _) = world
        .engine
        .audit_log()
        .page(world.account, &Default::default(), None, 9)
        .await
        .unwrap();
    assert_eq!(
        (&*audit[0].actor, &*audit[0].action),
        ("system", "batch.paused")
    );

    world.command(id, BatchCommand::Resume).await;
    seconds(15).await;

    let record = world.batch(id).await.record;
    assert_eq!(
        (record.life().state, record.pause_cause()),
        (BatchState::Finished, None)
    );
    assert_eq!(world.whatsapp.frames().len(), 1_000);
}

#[tokio::test(start_paused = true)]
async fn ordinary_losses_and_some_failures_pause_nothing() {
    let world = like_meta().await;
    let id = world.start_batch(world.offer_batch(), 1_500).await;

    let failure = |n: usize| match n {
        ..400 => Some((Reason::NoSuchRecipient, 26)),
        400..800 => Some((Reason::NotAllowed, PERSON_LIMITED)),
        _ => n.is_multiple_of(2).then_some((Reason::Temporary, 16)),
    };
    world.fail_late(25, failure).await;

    let view = world.batch(id).await;
    assert_eq!(view.record.life().state, BatchState::Finished);
    let counts: Vec<_> = view
        .failures
        .iter()
        .map(|counted| (counted.failure.code, counted.count))
        .collect();
    assert_eq!(counts, [(26, 400), (PERSON_LIMITED, 400), (16, 350)]);
}

/// Returns the rule that pauses a batch in which a third of the rows fail with `code`.
async fn paused_by(auto_pause: AutoPause, code: u32) -> Option<PauseRule> {
    let world = like_meta().await;
    let mut new = world.offer_batch();
    new.rules.auto_pause = auto_pause;
    let id = world.start_batch(new, 1_000).await;
    let failure = |n: usize| n.is_multiple_of(3).then_some((Reason::NotAllowed, code));
    world.fail_late(10, failure).await;
    world
        .batch(id)
        .await
        .record
        .pause_cause()
        .map(|cause| cause.rule)
}

#[tokio::test(start_paused = true)]
async fn each_threshold_counts_its_own_failures() {
    let rules = |failed, limited| AutoPause {
        failed_percent: Some(failed),
        limited_percent: Some(limited),
        ..AutoPause::default()
    };

    assert_eq!(
        paused_by(rules(25.0, 25.0), 7).await,
        Some(PauseRule::Failed)
    );
    assert_eq!(paused_by(rules(45.0, 25.0), 7).await, None);
    assert_eq!(
        paused_by(rules(25.0, 25.0), PERSON_LIMITED).await,
        Some(PauseRule::Limited)
    );
    assert_eq!(paused_by(rules(25.0, 45.0), PERSON_LIMITED).await, None);
}

#[tokio::test(start_paused = true)]
async fn opt_outs_pause_a_batch_from_the_tenth_on() {
    let world = like_meta().await;
    let mut new = world.offer_batch();
    new.rules.auto_pause.opt_out_percent = Some(1.0);
    let id = world.start_batch(new, 2_000).await;
    let mut rules = Vec::new();

    for people in [0..9, 9..10] {
        seconds(2).await;
        let stops = people.map(|n| written(&nth_person(n), "STOP", world.clock.now()));
        report(&world.engine, &world.instance, stops).await.unwrap();
        seconds(2).await;
        rules.push(
            world
                .batch(id)
                .await
                .record
                .pause_cause()
                .map(|cause| cause.rule),
        );
    }

    assert_eq!(rules, [None, Some(PauseRule::OptOuts)]);
}

#[tokio::test(start_paused = true)]
async fn restriction_pauses_a_batch_once() {
    let mut world = like_meta().await;
    let mut new = world.offer_batch();
    new.rules.auto_pause.on_restriction = true;
    let id = world.start_batch(new, 1_000).await;
    seconds(2).await;
    let (scope, frame) = (HoldScope::Template, &world.whatsapp.frames()[0]);
    let hold = Refusal::Hold {
        scope,
        seconds: 3_600,
    };

    world.callback(vec![world.refused(frame, hold, 15)]).await;
    seconds(2).await;

    let cause = world.batch(id).await.record.pause_cause().unwrap();
    assert_eq!(
        (cause.rule, cause.failure.unwrap().code),
        (PauseRule::Restriction, 15)
    );
    world.command(id, BatchCommand::Resume).await;
    seconds(5).await;
    assert_eq!(
        world.batch(id).await.record.life().state,
        BatchState::Running
    );
    world.crash_and_restart().await;
    seconds(15).await;
    assert_eq!(world.pause_rule(id).await, None);
}

#[tokio::test(start_paused = true)]
async fn second_restriction_pauses_a_batch_despite_a_restart() {
    let mut world = like_meta().await;
    let mut new = world.offer_batch();
    new.rules.auto_pause.on_restriction = true;
    let id = world.start_batch(new, 2_000).await;

    for _ in 0..2 {
        seconds(5).await;
        assert_eq!(world.pause_rule(id).await, None);
        let (scope, frame) = (HoldScope::Template, world.whatsapp.frames().pop().unwrap());
        let hold = Refusal::Hold { scope, seconds: 90 };
        world.callback(vec![world.refused(&frame, hold, 15)]).await;
        tokio::time::sleep(super::STEP * 3).await;
        world.crash_and_restart().await;
        seconds(100).await;

        assert_eq!(world.pause_rule(id).await, Some(PauseRule::Restriction));
        world.command(id, BatchCommand::Resume).await;
    }
}

#[tokio::test(start_paused = true)]
async fn one_number_that_fails_for_mixed_reasons_pauses_the_batch() {
    let world = like_meta().await;
    let senders = [world.instance.clone(), world.add_instance("other").await];
    let id = world.start_batch(new_batch(&senders), 2_000).await;

    world
        .fail_late(6, |n| {
            let shard = world.whatsapp.frames()[n].id.issuing_shard();
            let reason = [Reason::InvalidContent, Reason::Temporary][n % 3 % 2];
            (shard == world.instance.id.shard()).then_some((reason, 53))
        })
        .await;

    assert_eq!(
        world.batch(id).await.record.life().state,
        BatchState::Paused
    );
}

#[tokio::test(start_paused = true)]
async fn quick_resume_is_not_undone_by_earlier_rows() {
    let world = like_meta().await;
    let id = world.start_batch(world.offer_batch(), 1_000).await;
    let first_good = std::cell::Cell::new(usize::MAX);
    let resume = async {
        while world.batch(id).await.record.life().state != BatchState::Paused {
            tokio::time::sleep(super::STEP).await;
        }
        first_good.set(world.whatsapp.frames().len());
        world.command(id, BatchCommand::Resume).await;
    };

    tokio::join!(
        resume,
        world.fail_late(20, |n| (n < first_good.get())
            .then_some((Reason::Dropped, 7)))
    );

    assert_eq!(
        world.batch(id).await.record.life().state,
        BatchState::Finished
    );
}

#[tokio::test(start_paused = true)]
async fn failures_before_a_restart_count_towards_the_pause() {
    for healthy_seconds in [0, 250] {
        let mut world = World::new(per_second(1.0)).await;
        let id = world
            .start_batch(new_batch(std::slice::from_ref(&world.instance)), 400)
            .await;
        seconds(healthy_seconds).await;
        world.fail_next(id, 35).await;

        world.crash_and_restart().await;

        let failed = world.fail_until_pause(id).await;
        assert!(
            (45..=60).contains(&failed),
            "{failed} after {healthy_seconds} s"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn failures_before_a_resume_count_no_more_after_a_restart() {
    // The restart comes before, and after, the new samples are stored.
    for wait in [0, 15] {
        let mut world = World::new(per_second(1.0)).await;
        let id = world
            .start_batch(new_batch(std::slice::from_ref(&world.instance)), 400)
            .await;
        let before = world.fail_until_pause(id).await;
        seconds(5).await;
        world.command(id, BatchCommand::Resume).await;
        world.fail_next(id, wait).await;

        world.crash_and_restart().await;

        let failed = world.fail_until_pause(id).await - before;
        assert!((45..=60).contains(&failed), "{failed} after {wait} s");
    }
}

#[tokio::test(start_paused = true)]
async fn opt_outs_before_a_restart_count_until_the_batch_ends() {
    let mut world = World::new(per_second(1.0)).await;
    let mut new = new_batch(std::slice::from_ref(&world.instance));
    new.rules.auto_pause.opt_out_percent = Some(1.0);
    let id = world.start_batch(new, 200).await;
    let mut rules = Vec::new();

    for people in [0..6, 6..10] {
        world.crash_and_restart().await;
        seconds(15).await;
        let stops = people.map(|n| written(&nth_person(n), "STOP", world.clock.now()));
        report(&world.engine, &world.instance, stops).await.unwrap();
        seconds(15).await;
        rules.push(world.pause_rule(id).await);
    }

    assert_eq!(rules, [None, Some(PauseRule::OptOuts)]);
    world.command(id, BatchCommand::Cancel).await;
    seconds(2).await;
    assert_eq!(SAMPLES.row(id, ()).get(&*world.store).await.unwrap(), None);
}
