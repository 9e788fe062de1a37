//! Tests of inbound messages: stored once and in groups, under overload, and listed at a fixed
//! cost.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors::engine::Engine;
use zajil_actors::inbound::{self, InboundRecord};
use zajil_actors::replies::{ReplyPage, ReplyQuery};
use zajil_model::id::{MessageId, Tick};
use zajil_model::instance::wait::WaitDetail;
use zajil_model::message::Lane;
use zajil_model::message::lifecycle::Status;
use zajil_model::replies::inbound::{InboundMessage, Selected};
use zajil_storage::{RowKey, RowWrite, Table};
use zajil_storage_engines::MemoryStore;
use zajil_tasks::join_all;
use zajil_transport::TransportEvent;

use crate::support::clocks::WrongClock;
use crate::support::faulty_store::{FaultyStore, store_with_faults};
use crate::support::people::{inbound_page, nth_person, report, written};
use crate::support::{World, per_second, ports, text};
use futures_util::FutureExt as _;
use serde_json::json;
use tokio::time::{Instant, sleep};

const DAY: Duration = Duration::from_secs(86_400);

async fn faulty_world() -> (Arc<FaultyStore>, World) {
    let (faults, store) = store_with_faults();
    (faults, World::on(store, per_second(100.0)).await)
}

impl World {
    /// Returns a message from each of some people.
    fn texts_of(&self, people: std::ops::Range<usize>, text: &str) -> Vec<InboundMessage> {
        let message = |n| written(&nth_person(n), text, self.clock.now());
        people.map(message).collect()
    }

    async fn report_all(&self, messages: Vec<InboundMessage>) {
        report(&self.engine, &self.instance, messages)
            .await
            .unwrap();
    }

    async fn report_taps(&self, people: std::ops::Range<usize>) {
        let mut taps = self.texts_of(people, "Code");
        for tap in &mut taps {
            let (id, title) = ("1".into(), "Code".into());
            tap.selected = Some(Selected { id, title });
        }
        self.report_all(taps).await;
    }

    async fn replies(&self) -> ReplyPage {
        let query = ReplyQuery {
            before: None,
            batches: Vec::new(),
            person: Vec::new(),
            after: None,
            limit: 20,
        };
        let page = self.engine.replies().page(self.account, &query).await;
        page.unwrap()
    }

    async fn stored_count(&self) -> usize {
        let (count, page) = inbound_page(&self.engine, &[&self.instance], 100_000).await;
        assert_eq!(count, page.len());
        count
    }

    async fn messages_of_person(&self, n: usize) -> Vec<InboundRecord> {
        let addresses: Vec<_> = nth_person(n).addresses().collect();
        let of = (self.account, None);
        let found = inbound::of_person(self.engine.rows(), of, &addresses, None, 50);
        found.await.unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn callback_with_a_thousand_stops_is_one_append() {
    let (faults, world) = faulty_world().await;
    let (messages, before) = (world.texts_of(0..1_000, "STOP"), faults.appends());

    world.report_all(messages.clone()).await;
    assert_eq!(faults.appends() - before, 1);
    world.report_all(messages).await;

    assert_eq!(faults.appends() - before, 1, "a repetition appends nothing");
    assert_eq!(world.stored_count().await, 1_000);
}

#[tokio::test(start_paused = true)]
async fn message_is_stored_once_although_its_callers_leave() {
    let (faults, mut world) = faulty_world().await;
    let messages = world.texts_of(0..1, "Hello");
    faults.pause_appends();
    for _ in 0..3 {
        let twice = [messages.clone(), messages.clone()].concat();
        let late = tokio::time::timeout(Duration::from_secs(1), world.report_all(twice));
        assert!(late.await.is_err());
    }

    faults.resume_appends();
    world.report_all(messages.clone()).await;
    world.crash_and_restart().await;
    world.report_all(messages.clone()).await;

    assert_eq!(world.stored_count().await, 1);
    for address in messages[0].sender.addresses() {
        let (store, window) = (world.engine.rows(), (world.clock.now(), DAY));
        let last = inbound::last_written(
            store,
            world.instance.id,
            std::slice::from_ref(&address),
            window,
        );
        assert_eq!(last.await, Ok(Some(messages[0].at)));
    }
}

#[tokio::test(start_paused = true)]
async fn overload_keeps_the_throughput_and_refuses_the_rest_at_once() {
    let (faults, world) = faulty_world().await;
    // With 32 reads at a time, the store takes at most 1,000 replies a second.
    faults.delay_row_reads(Duration::from_millis(32));
    let post = async |n: usize| {
        sleep(Duration::from_micros(n as u64 * 333)).await;
        let (begun, message) = (Instant::now(), world.texts_of(n..n + 1, "Hello"));
        let stored = report(&world.engine, &world.instance, message).await;
        (stored.is_ok(), begun.elapsed())
    };

    let results = join_all((0..15_000).map(post)).await;

    let (stored, refused): (Vec<_>, Vec<_>) = results.iter().partition(|(is_ok, _)| *is_ok);
    let longest = |all: &[&(bool, Duration)]| all.iter().map(|(_, took)| *took).max().unwrap();
    assert!(stored.len() >= 4_000, "{} in 5 s", stored.len());
    assert!(longest(&stored) < Duration::from_millis(1_500));
    assert_eq!(longest(&refused), Duration::ZERO);
    assert_eq!(world.stored_count().await, stored.len());
}

#[tokio::test(start_paused = true)]
async fn reply_names_the_message_that_it_answers() {
    let (faults, world) = faulty_world().await;
    let id = world.send(vec![text("+966500000001", "Hi")]).await.first;
    world.wait_for_status(id, Status::Sent).await;
    let (wa_id, at, before) = (world.engine.wa_id(id), world.clock.now(), faults.appends());
    let channel_id = "wamid.1".into();
    let named = TransportEvent::Named {
        wa_id,
        channel_id,
        at,
    };
    let events = vec![TransportEvent::Received { wa_id, at }, named];

    world
        .engine
        .callbacks()
        .store(&world.instance, events)
        .await
        .unwrap();
    assert_eq!(
        faults.appends() - before,
        1,
        "the status and the id share an append"
    );
    let mut reply = written(&nth_person(1), "Hello", at + 3 * DAY);
    reply.reply_to = Some("wamid.1".into());
    world.report_all(vec![reply]).await;

    assert_eq!(world.messages_of_person(1).await[0].reply_to, Some(id));
}

#[tokio::test(start_paused = true)]
async fn sending_slows_down_while_statuses_back_up_and_says_why() {
    let (faults, world) = faulty_world().await;
    world.whatsapp.set_script(json!({ "idempotent": false }));
    let to = |n: usize| text(&format!("+9665{n:08}"), "Hi");
    let first = world.send((0..2_000).map(to).collect()).await.first;
    let busy = world.add_instance("busy").await;
    let (callbacks, at) = (world.engine.callbacks(), world.clock.now());
    let status = vec![TransportEvent::Received {
        wa_id: world.engine.wa_id(first),
        at,
    }];
    let sent_in_4_s = async || {
        let before = world.whatsapp.frames().len();
        sleep(Duration::from_secs(4)).await;
        world.whatsapp.frames().len() - before
    };
    let is_slowed = async || {
        let record = world.engine.queries().message(first.plus(1_999)).await;
        let record = record.unwrap().unwrap();
        world
            .engine
            .instances()
            .waiting_for(&record)
            .await
            .unwrap()
            .detail
            == Some(WaitDetail::Slowed)
    };
    // Only the appends of another shard are slow, so nothing but the brake holds the sender back.
    faults.delay_appends_of(busy.id.shard(), Duration::from_millis(300));
    let post = async |n: u64| {
        sleep(Duration::from_millis(n)).await;
        let named = TransportEvent::Named {
            wa_id: world.engine.wa_id(first),
            channel_id: n.to_string().into(),
            at,
        };
        callbacks.store(&busy, vec![named]).await.unwrap();
    };
    callbacks.store(&world.instance, status).await.unwrap();

    let flooded = async { (sent_in_4_s().await, is_slowed().await) };
    let codes = async {
        for n in 0..10 {
            sleep(Duration::from_millis(330)).await;
            let waited = world.time_to_send(Lane::High, n).await;
            assert!(waited <= Duration::from_millis(20), "code {n}: {waited:?}");
        }
    };
    let (_, (slow, says_why), ()) = tokio::join!(join_all((0..4_000).map(post)), flooded, codes);
    sleep(Duration::from_secs(2)).await;

    assert!((10..200).contains(&slow) && says_why, "{slow}");
    assert!(sent_in_4_s().await >= 396 && !is_slowed().await);
}

#[tokio::test(start_paused = true)]
async fn pages_cost_the_same_at_ten_times_the_data() {
    let (faults, world) = faulty_world().await;
    let quiet = world.add_instance("quiet").await;
    report(&world.engine, &quiet, world.texts_of(0..3, "Hello"))
        .await
        .unwrap();
    let mut costs = Vec::new();
    for people in [0..1_000, 1_000..10_000] {
        let total = people.end;
        world.report_all(world.texts_of(people, "Hi")).await;
        let mut before = faults.read_cost();
        let mut cost = || faults.read_cost() - std::mem::replace(&mut before, faults.read_cost());

        let (count, all) = inbound_page(&world.engine, &[&world.instance, &quiet], 50).await;
        let of_all = cost();
        let (few, of_quiet) = inbound_page(&world.engine, &[&quiet], 50).await;
        let of_instance = cost();
        let of_person = world.messages_of_person(7).await;
        costs.push([of_all, of_instance, cost()]);

        assert_eq!(
            (count, all.len(), few, of_quiet.len()),
            (total + 3, 50, 3, 3)
        );
        assert_eq!(all[0].message.sender, nth_person(total - 1));
        assert_eq!(of_person.len(), 1);
    }
    let is_flat = |index: usize| costs[1][index] * 2 <= costs[0][index] * 3;
    assert!((0..3).all(is_flat), "{costs:?}");
}

#[tokio::test(start_paused = true)]
async fn page_without_one_instance_does_not_read_each_other() {
    let (faults, world) = faulty_world().await;
    let mut shown = Vec::new();
    for n in 0..40 {
        shown.push(world.add_instance(&format!("shop-{n}")).await);
        report(&world.engine, &shown[n], world.texts_of(n..n + 1, "Hi"))
            .await
            .unwrap();
        sleep(Duration::from_millis(10)).await;
    }
    world.report_all(world.texts_of(40..47, "Hidden")).await;
    let all = Vec::from_iter(shown.iter().chain([&world.instance]));
    let start = faults.read_cost();
    inbound_page(&world.engine, &all, 3).await;
    let before = faults.read_cost();

    let (count, page) = inbound_page(&world.engine, &Vec::from_iter(&shown), 3).await;

    let senders = Vec::from_iter(page.into_iter().map(|record| record.message.sender));
    assert_eq!(
        (count, senders),
        (40, [39, 38, 37].map(nth_person).to_vec())
    );
    let (of_all, cost) = (before - start, faults.read_cost() - before);
    assert!(cost < of_all + 40, "{cost} against {of_all}");
}

#[tokio::test(start_paused = true)]
async fn messages_are_listed_after_the_clock_was_ahead() {
    let clock = Arc::new(WrongClock::new());
    let world = World::at(Arc::new(MemoryStore::new()), clock.clone(), per_second(1.0)).await;
    for (n, days_ahead) in [0, 3, 0].into_iter().enumerate() {
        clock.set_ahead_by(days_ahead * 86_400);
        world.report_all(world.texts_of(n..n + 1, "Hello")).await;
    }
    assert_eq!(world.stored_count().await, 3);
}

#[tokio::test(start_paused = true)]
async fn retention_deletes_messages_of_any_age_and_format_but_no_opt_out() {
    let mut world = World::new(per_second(1.0)).await;
    let (now, account) = (world.clock.now(), world.account.get().to_be_bytes());
    let earlier = InboundRecord {
        batch: None,
        id: MessageId::from_tick(Tick::at(now - DAY), world.instance.id.shard()),
        instance: world.instance.id,
        received_at: now - DAY,
        message: written(&nth_person(1), "Hello", now - DAY),
        reply_to: None,
    };
    let partition = [&account[..], &(now - DAY).day().0.to_be_bytes()].concat();
    let key = RowKey::new(Table::Inbound, partition, earlier.id.get().to_be_bytes());
    let row = RowWrite::put(key, rmp_serde::to_vec_named(&earlier).unwrap());
    world.store.write(vec![row]).await.unwrap();
    world.report_all(world.texts_of(1..2, "STOP")).await;
    world.migrate().await;
    assert_eq!(world.stored_count().await, 2);
    world
        .engine
        .run_retention_sweep(now + 44 * DAY, 45 * DAY)
        .await
        .unwrap();
    let kept = world.messages_of_person(1).await;
    assert_eq!((kept.len(), world.stored_count().await), (2, 2));

    world
        .engine
        .run_retention_sweep(now + 100 * DAY, 45 * DAY)
        .await
        .unwrap();

    for record in kept {
        let found = inbound::find(world.engine.rows(), world.account, record.id);
        assert_eq!(found.await, Ok(None));
    }
    let lists = [
        (Table::Inbound, "people"),
        (Table::Conversations, "windows"),
        (Table::ChannelIds, "ours"),
    ];
    for (table, periods) in lists {
        let left = world
            .store
            .rows(table, periods.as_bytes(), None, 1, false)
            .await;
        assert_eq!(left, Ok(Vec::new()), "{periods}");
    }
    let (user, window) = ("SA.1".parse().unwrap(), (now, DAY));
    let last = inbound::last_written(
        world.engine.rows(),
        world.instance.id,
        std::slice::from_ref(&user),
        window,
    );
    assert_eq!(last.await, Ok(None));
    world.crash_and_restart().await;
    assert!(crate::support::people::suppresses(&world.engine, world.account, "SA.1").await);
}

#[tokio::test(start_paused = true)]
async fn slow_instance_delays_no_event_of_other_transports() {
    let (faults, world) = faulty_world().await;
    let slow = world.add_instance("slow").await;
    for instance in [&world.instance, &slow] {
        let sent = world
            .send_by(instance, vec![text("+966501234567", "x")])
            .await;
        world.wait_for_status(sent.first, Status::Sent).await;
    }
    faults.delay_appends_of(slow.id.shard(), Duration::from_secs(8));

    for message in world.texts_of(0..3, "Hello") {
        let event = TransportEvent::Inbound(Box::new(message));
        world.whatsapp.report(event).await;
        sleep(Duration::from_millis(100)).await;
    }

    assert_eq!(world.stored_count().await, 3);
    sleep(Duration::from_secs(60)).await;
    assert_eq!(inbound_page(&world.engine, &[&slow], 10).await.0, 3);
}

#[tokio::test]
async fn replies_are_stored_while_requests_keep_all_workers_busy() {
    let (faults, mut world) = faulty_world().await;
    let sending = tokio::runtime::Runtime::new().unwrap();
    let ports = ports(&world.store, &world.clock, &world.whatsapp);
    world.engine = Engine::start_on(ports, sending.handle().clone())
        .await
        .unwrap();
    world.report_all(world.texts_of(0..1, "Hello")).await;
    let (before, begun) = (faults.appends(), Instant::now());

    // From here on, this thread is the only worker, and runs no other task.
    let mut reported = Box::pin(world.report_all(world.texts_of(1..2, "Hello")));
    (&mut reported).now_or_never();
    while faults.appends() == before && begun.elapsed() < Duration::from_secs(30) {
        std::thread::yield_now();
    }

    sending.shutdown_background();
    assert_eq!(faults.appends(), before + 1);
}

#[tokio::test(start_paused = true)]
async fn restarted_node_finds_questions_without_reading_more_taps() {
    let (faults, mut world) = faulty_world().await;
    world.report_all(world.texts_of(0..33, "Size?")).await;
    let mut costs = Vec::new();
    for people in [100..2_200, 2_200..4_300, 4_300..6_400] {
        sleep(Duration::from_secs(60)).await;
        world.report_taps(people).await;
        world.crash_and_restart().await;
        let before = faults.read_cost();

        let waiting = world.replies().await.waiting;

        assert_eq!((waiting.unanswered, waiting.earlier), (33, None));
        costs.push(faults.read_cost() - before);
    }
    assert!(costs[2] < costs[0] + 2_000, "{costs:?}");
}

#[tokio::test(start_paused = true)]
async fn question_stored_without_the_index_is_found_behind_taps() {
    let mut world = World::new(per_second(100.0)).await;
    world.report_all(world.texts_of(0..1, "Size?")).await;
    let id = world.messages_of_person(0).await[0].id;
    let slot = id.tick().time().as_seconds().unsigned_abs() / 60;
    let entry = inbound::without_taps::IDS.row((world.account, slot), id);
    assert_eq!(entry.get(world.engine.rows()).await, Ok(Some(())));
    world.store.write(vec![entry.delete()]).await.unwrap();
    world.report_taps(1..2_001).await;

    world.migrate().await;
    world.crash_and_restart().await;

    assert_eq!(world.replies().await.waiting.unanswered, 1);
}

#[tokio::test(start_paused = true)]
async fn answer_closes_only_what_its_author_has_seen() {
    let world = World::new(per_second(100.0)).await;
    for question in ["Do you ship?", "New address"] {
        world.report_all(world.texts_of(1..2, question)).await;
        sleep(Duration::from_secs(1)).await;
    }
    let questions = world.messages_of_person(1).await;

    for (seen, waiting) in [(&questions[1], 1), (&questions[0], 0)] {
        let mut answer = text("+966500000001", "Yes");
        answer.last_seen = Some(seen.id);
        world.send(vec![answer]).await;

        assert_eq!(world.replies().await.waiting.unanswered, waiting);
    }
}
