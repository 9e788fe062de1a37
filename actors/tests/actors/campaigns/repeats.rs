//! After a time in which callbacks were not taken, marketing waits until Meta has repeated them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use zajil_actors::engine::dispatch::ReportEvents;
use zajil_model::id::BatchId;
use zajil_model::instance::fault::CallbackNeed;
use zajil_model::instance::wait::{WaitDetail, WaitStatus};
use zajil_model::time::Timestamp;

use super::rules::per_minute;
use super::silence::{heard, last_status, offers};
use super::{like_meta, seconds};
use crate::support::faulty_store::FaultyStore;
use crate::support::people::{person, report, written};
use crate::support::test_cluster::TestCluster;
use crate::support::{World, per_second, phone};

const ROWS: u64 = 200;

fn recipient(row: u64) -> String {
    format!("+96650{row:07}")
}

/// Returns a world whose campaign has sent two rows a second for ten seconds.
async fn campaign(need: CallbackNeed) -> (World, BatchId) {
    let world = heard(need).await;
    let mut new = world.offer_batch();
    new.rules = per_minute(120.0);
    let batch = world.start_batch(new, ROWS).await;
    seconds(10).await;
    (world, batch)
}

impl World {
    /// Stops the engine, and starts another after this many seconds. A kill leaves the same record
    /// of the uptime, because a node writes none when it stops.
    pub(super) async fn be_down_for(&mut self, time: u64) {
        self.engine.drain(Duration::from_secs(5)).await;
        seconds(time).await;
        self.crash_and_restart().await;
    }

    async fn repeats_until(&self) -> Option<Timestamp> {
        let view = self.engine.instances().instance_view(&self.instance).await;
        view.repeats_until
    }
}

#[tokio::test(start_paused = true)]
async fn campaign_overtakes_no_stop_after_seventy_seconds_down() {
    assert_no_stop_is_overtaken(70).await;
}

#[tokio::test(start_paused = true)]
async fn campaign_overtakes_no_stop_after_a_short_restart() {
    assert_no_stop_is_overtaken(3).await;
    assert_no_stop_is_overtaken(10).await;
}

async fn assert_no_stop_is_overtaken(down_for: u64) {
    let (mut world, _) = campaign(CallbackNeed::Required).await;
    let down_at = world.clock.now();
    // In each second of the outage, one of the people who are next writes STOP. Meta repeats the
    // callback after 1, 2, 4 and more seconds.
    let next_row = world.whatsapp.frames().len() as u64 + 1;
    let row_of = |written_at: u64| next_row + written_at;
    let arrives_at = |written_at: u64| {
        let mut attempts = (0..).map(|failures| written_at + (1 << failures) - 1);
        attempts.find(|time| *time > down_for).unwrap()
    };

    world.be_down_for(down_for).await;
    let mut reported = 0;
    for now in down_for + 1..400 {
        seconds(1).await;
        for written_at in (0..down_for).filter(|written_at| arrives_at(*written_at) == now) {
            let sender = person(Some(&recipient(row_of(written_at))), None);
            let stop = written(&sender, "STOP", down_at + Duration::from_secs(written_at));
            let stored = report(&world.engine, &world.instance, [stop]);
            stored.await.unwrap();
        }
        reported = world.report_from(reported).await;
    }

    let frames = world.whatsapp.frames();
    let reached: BTreeSet<_> = frames[1..].iter().map(|frame| frame.recipient).collect();
    let others = (0..ROWS).filter(|row| !(row_of(0)..row_of(down_for)).contains(row));
    assert_eq!(reached, others.map(|row| phone(&recipient(row))).collect());
}

#[tokio::test(start_paused = true)]
async fn wait_shows_its_end_and_lets_service_messages_pass() {
    let (mut world, batch) = campaign(CallbackNeed::Required).await;
    world.be_down_for(70).await;
    let before = world.whatsapp.frames().len();

    let offer = world.send(offers(1)).await.first;
    world.send_codes(3, 1).await;

    assert_eq!(world.whatsapp.texts()[before..], ["code"; 3]);
    let until = world.repeats_until().await.unwrap();
    let left = until.since(world.clock.now()).as_secs();
    assert!((100..=112).contains(&left), "{left}");
    let instances = world.engine.instances();
    let record = world.store.message(offer).await.unwrap().unwrap();
    let status = instances.session_status(&world.instance).await;
    let shown = [
        instances.waiting_for(&record).await.unwrap(),
        instances.wait_in_list(&world.instance, &status).unwrap(),
        world.batch(batch).await.waiting[0].wait.clone(),
    ];
    assert_eq!(shown, [until; 3].map(WaitStatus::for_repeats));
    assert_eq!(world.faults().await, []);
    seconds(left + 3).await;
    assert!(world.state(offer).await.status.is_settled());
}

#[tokio::test(start_paused = true)]
async fn setting_turns_the_wait_off() {
    let (mut world, _) = campaign(CallbackNeed::Expected).await;

    world.be_down_for(70).await;

    assert!(world.sent_within(5).await >= 5);
}

#[tokio::test(start_paused = true)]
async fn number_that_was_idle_does_not_wait() {
    let mut world = like_meta().await;
    world.whatsapp.set_callback_need(CallbackNeed::Required);
    // This starts the record of the uptime. The number gets no callback.
    world.send_codes(1, 10).await;
    world.be_down_for(70).await;

    world.send(offers(1)).await;
    seconds(1).await;
    world.report_from(0).await;
    world.send(offers(1)).await;
    seconds(1).await;

    assert_eq!(world.whatsapp.frames().len(), 3);
}

#[tokio::test(start_paused = true)]
async fn wait_and_its_skip_survive_a_restart() {
    let (mut world, _) = campaign(CallbackNeed::Required).await;
    world.be_down_for(70).await;
    seconds(10).await;

    world.be_down_for(2).await;
    assert_eq!(world.sent_within(10).await, 0);

    let instances = world.engine.instances();
    instances.skip_wait(&world.instance).await.unwrap();
    assert!(world.sent_within(5).await >= 5);

    world.be_down_for(2).await;
    assert!(world.sent_within(5).await >= 5);
    assert_eq!(world.repeats_until().await, None);
}

#[tokio::test(start_paused = true)]
async fn callbacks_that_the_owner_cannot_store_begin_a_wait() {
    let store = Arc::new(FaultyStore::default());
    let world = World::on(store.clone(), per_second(80.0)).await;
    world.whatsapp.set_callback_need(CallbackNeed::Required);
    world.send_codes(1, 1).await;
    world.report_from(0).await;

    store.pause_appends();
    for _ in 0..10 {
        let request = ReportEvents {
            instance: Arc::clone(&world.instance),
            events: last_status(&world.whatsapp.frames(), world.clock.now()),
        };
        let stored = world.engine.callbacks().send_to_owner(request);
        let in_time = tokio::time::timeout(Duration::from_secs(2), stored).await;
        assert!(in_time.is_err());
        seconds(2).await;
    }
    store.resume_appends();
    world.send(offers(1)).await;

    // The refusals lasted for 36 seconds, so the wait lasts for 54.
    assert_eq!(world.sent_within(45).await, 0);
    assert_eq!(world.sent_within(15).await, 1);
}

#[tokio::test(start_paused = true)]
async fn marketing_waits_after_the_disk_has_stored_nothing() {
    let store = Arc::new(FaultyStore::default());
    let world = World::on(store.clone(), per_second(80.0)).await;
    world.whatsapp.set_callback_need(CallbackNeed::Required);
    world.send_codes(1, 1).await;
    world.report_from(0).await;
    seconds(10).await;

    store.refuse_writes_after(Some(0));
    seconds(70).await;
    store.refuse_writes_after(None);
    world.send(offers(1)).await;

    assert_eq!(world.sent_within(100).await, 0);
    assert_eq!(world.sent_within(200).await, 1);
}

#[tokio::test(start_paused = true)]
async fn cluster_waits_only_after_all_nodes_were_down() {
    let mut cluster = TestCluster::new(2).await;
    cluster.whatsapp.set_callback_need(CallbackNeed::Required);
    let account = cluster.account().await;
    let instance = cluster.instance(account, "shop", per_second(80.0)).await;
    cluster.send(1, &instance, offers(1)).await.unwrap();
    seconds(1).await;
    let request = ReportEvents {
        instance: Arc::clone(&instance),
        events: last_status(&cluster.whatsapp.frames(), cluster.clock.now()),
    };
    let stored = cluster.engine(1).callbacks().send_to_owner(request);
    stored.await.unwrap();
    seconds(10).await;

    let (owner, other) = (cluster.owner(&instance), cluster.other(&instance));
    cluster.drain(owner).await;
    seconds(70).await;
    cluster.send(other, &instance, offers(1)).await.unwrap();
    seconds(1).await;
    assert_eq!(cluster.whatsapp.frames().len(), 2);

    cluster.drain(other).await;
    seconds(70).await;
    cluster.start(3).await;
    cluster.wait_until_balanced().await;
    let offer = cluster.send(3, &instance, offers(1)).await.unwrap().first;
    seconds(60).await;
    let record = cluster.store.message(offer).await.unwrap().unwrap();
    let wait = cluster.engine(3).instances().waiting_for(&record).await;
    assert_eq!(wait.unwrap().detail, Some(WaitDetail::Repeats));

    seconds(300).await;
    assert_eq!(cluster.whatsapp.frames().len(), 3);
}
