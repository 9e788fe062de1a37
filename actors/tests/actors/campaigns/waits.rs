//! A failure that comes by callback affects other messages, and whatever waits says why.

use std::sync::Arc;

use zajil_model::batch::{BatchCommand, BatchState};
use zajil_model::instance::hold::{Hold, HoldScope};
use zajil_model::instance::wait::{STALLED_AFTER, WaitDetail, WaitReason};
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::{ChannelError, Failure, Reason, Refusal};
use zajil_transport::{SessionEvent, TransportEvent};

use super::{like_meta, seconds};
use crate::support::faulty_store::FaultyStore;
use crate::support::{World, per_second, silent, text};

#[tokio::test(start_paused = true)]
async fn paused_batch_shows_its_pause_instead_of_a_hold() {
    let world = like_meta().await;
    let id = world.start_batch(world.offer_batch(), 400).await;
    seconds(1).await;
    let (scope, frame) = (HoldScope::Instance, &world.whatsapp.frames()[0]);
    let hold = Refusal::Hold {
        scope,
        seconds: 600,
    };
    world.callback(vec![world.refused(frame, hold, 15)]).await;
    seconds(10).await;
    let reason = async || world.batch(id).await.waiting[0].wait.reason;
    assert_eq!(reason().await, WaitReason::Restricted);

    let batches = world.engine.batches();
    let paused = batches.command(world.account, id, BatchCommand::Pause);
    paused.await.unwrap();
    seconds(10).await;

    assert_eq!(reason().await, WaitReason::Paused);
}

#[tokio::test(start_paused = true)]
async fn late_failure_holds_its_template_until_it_is_lifted() {
    let world = like_meta().await;
    let id = world.start_batch(world.offer_batch(), 400).await;
    seconds(1).await;
    let (scope, frame) = (HoldScope::Template, &world.whatsapp.frames()[0]);
    let error = ChannelError::new(15, "paused for low quality", Some("A1"));
    let failed = vec![
        TransportEvent::Explained {
            wa_id: frame.wa_id,
            error: Box::new(error.clone()),
        },
        world.refused(frame, Refusal::Permanent(Reason::TemplateUnavailable), 15),
        world.refused(
            frame,
            Refusal::Hold {
                scope,
                seconds: 10_800,
            },
            15,
        ),
    ];

    world.callback(failed.clone()).await;
    seconds(90).await;

    let view = world.batch(id).await;
    assert!(world.whatsapp.frames().len() < 100);
    assert_eq!(
        (view.eta, view.waiting[0].wait.hold().unwrap().scope),
        (None, scope)
    );
    assert_eq!(
        [&view.waiting[0].error, &view.failures[0].error],
        [&Some(error); 2]
    );

    let template = Some(("offer".into(), "ar".into()));
    let lifted = TransportEvent::Session(SessionEvent::Lifted { scope, template });
    world.callback(vec![lifted]).await;
    // The channel repeats the failure, which is no reason to wait again.
    world.callback(failed).await;
    seconds(6).await;

    let view = world.batch(id).await;
    assert_eq!(
        (view.record.life().state, view.failures[0].count),
        (BatchState::Finished, 1)
    );
}

#[tokio::test(start_paused = true)]
async fn late_errors_of_the_service_stop_the_instance_briefly() {
    let world = like_meta().await;
    let id = world.start_batch(world.offer_batch(), 400).await;
    seconds(1).await;
    let frames = world.whatsapp.frames();

    let errors = frames[..11]
        .iter()
        .map(|it| world.refused(it, Refusal::Temporary, 16));
    world.callback(errors.collect()).await;

    let sent = world.whatsapp.frames().len();
    seconds(29).await;
    assert_eq!(world.whatsapp.frames().len(), sent);
    seconds(7).await;
    assert_eq!(
        world.batch(id).await.record.life().state,
        BatchState::Finished
    );
}

#[tokio::test(start_paused = true)]
async fn held_back_rows_are_counted_until_their_next_status() {
    let world = like_meta().await;
    world.whatsapp.set_script(silent());
    let id = world.start_batch(world.offer_batch(), 3).await;
    seconds(1).await;
    let (frames, at) = (world.whatsapp.frames(), world.clock.now());
    for wa_id in frames.iter().map(|frame| frame.wa_id) {
        world
            .whatsapp
            .report(TransportEvent::HeldBack { wa_id, at })
            .await;
    }
    seconds(1).await;
    assert_eq!(world.batch(id).await.held_back, 3);

    let sent = TransportEvent::Acked {
        wa_id: frames[0].wa_id,
        at,
    };
    let dropped = world.refused(&frames[1], Refusal::Permanent(Reason::Dropped), 35);
    world.callback(vec![sent, dropped]).await;

    let view = world.batch(id).await;
    assert_eq!((view.held_back, view.counts[Status::Sent as usize]), (1, 2));
    assert!(world.state(frames[2].id).await.held_back);
}

#[tokio::test(start_paused = true)]
async fn instance_that_sends_nothing_for_a_minute_is_stalled() {
    let store = Arc::new(FaultyStore::default());
    let world = World::on(Arc::clone(&store) as _, per_second(1.0)).await;
    let to = |n| text(&format!("+96650123456{n}"), "hello");
    let first = world.send((0..9).map(to).collect()).await.first;
    let detail = async || {
        let view = world
            .engine
            .instances()
            .instance_view(&world.instance)
            .await;
        view.waiting.and_then(|wait| wait.detail)
    };
    seconds(2).await;

    store.pause_appends();
    seconds(STALLED_AFTER.as_secs() - 5).await;
    let database = |is_stalled| Some(WaitDetail::Database { is_stalled });
    assert_eq!(detail().await, database(false));
    seconds(10).await;
    assert_eq!(detail().await, database(true));

    store.resume_appends();
    world.wait_for_status(first.plus(8), Status::Sent).await;
    assert_eq!(detail().await, None);
}

#[tokio::test(start_paused = true)]
async fn batch_has_no_eta_while_requests_hang() {
    let world = like_meta().await;
    world.whatsapp.set_script(silent());
    let id = world.start_batch(world.offer_batch(), 400).await;
    seconds(6).await;

    let view = world.batch(id).await;

    let detail = view.waiting[0].wait.detail.clone();
    assert_eq!((view.eta, detail), (None, Some(WaitDetail::Unanswered)));
}

#[tokio::test(start_paused = true)]
async fn repeated_callback_brings_no_lifted_hold_back() {
    let world = like_meta().await;
    let id = world.start_batch(world.offer_batch(), 2_000).await;
    let scope = HoldScope::Account;
    let unpaid = || {
        SessionEvent::Restricted(Hold {
            scope,
            template: None,
            failure: Failure {
                reason: Reason::Restricted,
                code: 42,
            },
            until: world.clock.now() + std::time::Duration::from_secs(600),
        })
    };
    let is_held_after = async |event| {
        world.callback(vec![TransportEvent::Session(event)]).await;
        seconds(1).await;
        world.batch(id).await.waiting[0].wait.hold().is_some()
    };
    let first = unpaid();

    assert!(is_held_after(first.clone()).await);
    assert!(
        !is_held_after(SessionEvent::Lifted {
            scope,
            template: None
        })
        .await
    );
    assert!(!is_held_after(first).await);
    assert!(is_held_after(unpaid()).await);
}
