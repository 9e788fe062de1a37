//! Marketing waits while the callbacks of a number have stopped.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors::engine::dispatch::ReportEvents;
use zajil_model::id::BatchId;
use zajil_model::instance::fault::{CallbackNeed, FaultCause, MAX_REPEAT_WAIT};
use zajil_model::instance::wait::WaitDetail;
use zajil_model::message::{Message, Purpose};
use zajil_model::time::Timestamp;
use zajil_transport::{Quality, TransportEvent};

use super::rules::per_minute;
use super::{like_meta, seconds};
use crate::support::people::{nth_person, report, written};
use crate::support::test_cluster::TestCluster;
use crate::support::{Frame, World, per_second, text};

pub(super) fn last_status(frames: &[Frame], at: Timestamp) -> Vec<TransportEvent> {
    vec![TransportEvent::Acked {
        wa_id: frames.last().unwrap().wa_id,
        at,
    }]
}

pub(super) fn offers(count: usize) -> Vec<Message> {
    let offer = |n| Message {
        purpose: Some(Purpose::Marketing),
        ..text("+966580000001", &format!("{n:03}"))
    };
    (0..count).map(offer).collect()
}

/// Returns a world whose instance has had a callback.
pub(super) async fn heard(need: CallbackNeed) -> World {
    let world = like_meta().await;
    world.whatsapp.set_callback_need(need);
    world.send_codes(1, 1).await;
    world.report_last().await;
    world
}

impl World {
    async fn report_last(&self) {
        self.callback(last_status(&self.whatsapp.frames(), self.clock.now()))
            .await;
    }

    /// Reports the status `sent` for the frames from this index on. Returns the number of frames.
    pub(super) async fn report_from(&self, first: usize) -> usize {
        let (frames, at) = (self.whatsapp.frames(), self.clock.now());
        let sent = frames[first..].iter().map(|frame| TransportEvent::Acked {
            wa_id: frame.wa_id,
            at,
        });
        self.callback(sent.collect()).await;
        frames.len()
    }

    pub(super) async fn sent_within(&self, time: u64) -> usize {
        let before = self.whatsapp.frames().len();
        seconds(time).await;
        self.whatsapp.frames().len() - before
    }

    /// Sends a row a second for two minutes, and has 180 left.
    async fn run_unreported(&self) -> BatchId {
        let mut new = self.offer_batch();
        new.rules = per_minute(60.0);
        let batch = self.start_batch(new, 300).await;
        seconds(120).await;
        batch
    }
}

#[tokio::test(start_paused = true)]
async fn campaign_waits_without_callbacks_and_resumes_with_them() {
    let world = heard(CallbackNeed::Required).await;
    let batch = world.start_batch(world.offer_batch(), 7_500).await;
    seconds(92).await;

    assert_eq!(world.sent_within(45).await, 0);
    assert_eq!(world.sent_within(600).await, 10);
    let view = world.batch(batch).await;
    assert_eq!(
        (view.eta, &view.waiting[0].wait.detail),
        (None, &Some(WaitDetail::CallbacksStopped))
    );
    assert_eq!(
        view.waiting[0].faults[0].cause,
        FaultCause::CallbacksStopped
    );

    world.report_last().await;
    assert!(world.sent_within(5).await <= 1);
    world.report_from(1).await;
    // The callbacks were missing for 742 seconds, so their repeats get 1,113.
    assert_eq!(world.sent_within(1_100).await, 0);
    let wait = world.batch(batch).await.waiting[0].wait.clone();
    assert_eq!(wait.detail, Some(WaitDetail::Repeats));

    seconds(30).await;
    assert_eq!(
        (world.whatsapp.frames().len(), world.faults().await),
        (7_501, vec![])
    );
}

#[tokio::test(start_paused = true)]
async fn campaign_waits_if_one_callback_in_twenty_arrives() {
    let world = heard(CallbackNeed::Required).await;
    let mut new = world.offer_batch();
    new.rules = per_minute(600.0);
    world.start_batch(new, 2_000).await;

    for _ in 0..50 {
        seconds(2).await;
        world.report_last().await;
    }

    assert_eq!(world.faults().await, [FaultCause::CallbacksStopped]);
    assert_eq!(world.sent_within(30).await, 0);
}

#[tokio::test(start_paused = true)]
async fn reported_trials_end_the_wait_without_any_repeat() {
    let world = heard(CallbackNeed::Required).await;
    world.run_unreported().await;

    let mut reported = world.whatsapp.frames().len();
    for _ in 0..300 {
        seconds(5).await;
        reported = world.report_from(reported).await;
    }

    assert_eq!((reported, world.faults().await), (301, vec![]));
}

#[tokio::test(start_paused = true)]
async fn service_messages_leave_and_replace_the_trials() {
    let world = heard(CallbackNeed::Required).await;
    world.run_unreported().await;
    let before = world.whatsapp.frames().len();

    world.send_codes(10, 30).await;

    assert_eq!(world.whatsapp.texts()[before..], ["code"; 10]);
}

#[tokio::test(start_paused = true)]
async fn setting_lets_marketing_go_on() {
    let world = heard(CallbackNeed::Expected).await;
    world.run_unreported().await;

    assert!(world.sent_within(30).await >= 29);
    assert_eq!(world.faults().await, [FaultCause::CallbacksStopped]);
}

#[tokio::test(start_paused = true)]
async fn marketing_of_a_new_number_waits_for_its_first_callback() {
    let world = like_meta().await;
    world.whatsapp.set_callback_need(CallbackNeed::Required);
    world.run_unreported().await;

    assert_eq!(world.sent_within(30).await, 0);
    assert_eq!(world.sent_within(120).await, 2);
    assert_eq!(world.faults().await, [FaultCause::NoCallbacks]);

    world.report_last().await;

    assert!(world.sent_within(30).await >= 29);
    assert_eq!(world.faults().await, []);
}

#[tokio::test(start_paused = true)]
async fn wait_survives_a_restart_and_a_reply_until_skipped() {
    let mut world = heard(CallbackNeed::Required).await;
    world.run_unreported().await;
    world.engine.drain(Duration::from_secs(5)).await;
    world.crash_and_restart().await;
    world
        .callback(vec![TransportEvent::Quality(Quality::default())])
        .await;
    assert_eq!(world.sent_within(130).await, 2);

    let reply = written(&nth_person(1), "Hello", world.clock.now());
    report(&world.engine, &world.instance, [reply])
        .await
        .unwrap();
    assert!(world.sent_within(10).await <= 1);

    let instances = world.engine.instances();
    instances.skip_wait(&world.instance).await.unwrap();

    assert!(world.sent_within(10).await >= 9);
    assert_eq!(world.faults().await, []);
}

#[tokio::test(start_paused = true)]
async fn single_messages_wait_in_order_after_idle_times() {
    let world = heard(CallbackNeed::Required).await;
    world.send_codes(5, 320).await;
    assert_eq!(world.faults().await, [FaultCause::CallbacksStopped]);

    let last = world.send(offers(60)).await.first.plus(59);
    seconds(10).await;
    assert_eq!(world.sent_within(900).await, 15);
    let record = world.store.message(last).await.unwrap().unwrap();
    let wait = world.engine.instances().waiting_for(&record).await.unwrap();
    assert_eq!(wait.detail, Some(WaitDetail::CallbacksStopped));

    world.report_from(1).await;
    seconds(MAX_REPEAT_WAIT.as_secs() + 10).await;
    assert_eq!(
        world.whatsapp.texts()[6..],
        Vec::from_iter((0..60).map(|n| format!("{n:03}")))
    );
}

#[tokio::test(start_paused = true)]
async fn wait_survives_a_takeover_and_ends_through_another_node() {
    let mut cluster = TestCluster::new(3).await;
    cluster.whatsapp.set_callback_need(CallbackNeed::Required);
    let instance = cluster
        .instance(cluster.account().await, "shop", per_second(80.0))
        .await;
    let call_back = async |cluster: &TestCluster| {
        let (frames, at) = (cluster.whatsapp.frames(), cluster.clock.now());
        let sent = |&Frame { wa_id, .. }| TransportEvent::Acked { wa_id, at };
        let events = frames.iter().map(sent).collect();
        let request = ReportEvents {
            instance: Arc::clone(&instance),
            events,
        };
        let other = cluster.engine(cluster.other(&instance));
        other.callbacks().send_to_owner(request).await.unwrap();
        seconds(5).await;
    };
    cluster.send(1, &instance, offers(1)).await.unwrap();
    seconds(1).await;
    call_back(&cluster).await;
    cluster.send(1, &instance, offers(20)).await.unwrap();
    seconds(95).await;

    cluster.kill(cluster.owner(&instance));
    seconds(20).await;
    cluster
        .send(cluster.other(&instance), &instance, offers(10))
        .await
        .unwrap();
    seconds(10).await;
    assert_eq!(cluster.whatsapp.frames().len(), 22);

    call_back(&cluster).await;
    assert_eq!(cluster.whatsapp.frames().len(), 22);

    // The callbacks were missing for 125 seconds, so their repeats get 188.
    seconds(190).await;
    assert_eq!(cluster.whatsapp.frames().len(), 31);
}
