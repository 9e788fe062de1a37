//! Replies, opt-outs and charges count once, for the right row.

use std::time::Duration;

use zajil_actors::conversions::{EventOutcome, SiteEvent};
use zajil_model::message::lifecycle::Status;
use zajil_model::message::refusal::{Reason, Refusal};
use zajil_model::problem;
use zajil_model::replies::inbound::{InboundMessage, Selected};
use zajil_model::reports::results::{
    Bill, ButtonKey, Charge, ConversionKind, MessageResult, Money, PriceCategory, REPLY_WITHIN,
};
use zajil_transport::TransportEvent;

use super::{RATE, like_meta, seconds};
use crate::support::people::{inbound_page, nth_person, report, written};
use crate::support::{World, per_second, text};

#[tokio::test(start_paused = true)]
async fn reply_counts_for_the_quoted_row_or_the_latest() {
    let world = like_meta().await;
    let first = world.start_batch(world.offer_batch(), 5).await;
    seconds(10).await;
    let second = world.start_batch(world.offer_batch(), 3).await;
    seconds(10).await;
    world.send(vec![text("+966500000001", "Your code")]).await;
    seconds(10).await;
    let says = |n, words| written(&nth_person(n), words, world.clock.now());
    let reply_to = Some(world.whatsapp.frames()[0].wa_id.to_string().into());
    let late = InboundMessage {
        at: world.clock.now() + REPLY_WITHIN,
        ..says(4, "Late")
    };
    let early = InboundMessage {
        at: world.clock.now() - Duration::from_secs(60),
        ..says(2, "Early")
    };
    let replies = [
        InboundMessage {
            reply_to,
            ..says(0, "This one")
        },
        says(1, "Hello"),
        says(1, "STOP"),
        says(3, "Yes"),
        says(9, "Who?"),
        late,
        early,
    ];

    for _ in 0..2 {
        report(&world.engine, &world.instance, replies.clone())
            .await
            .unwrap();
    }

    for (id, expected) in [(first, [2, 0]), (second, [1, 1])] {
        let results = world.batch(id).await.results;
        assert_eq!(
            [MessageResult::Replied, MessageResult::OptedOut].map(|result| results.of(result)),
            expected
        );
        // Who has written before their STOP counts as both.
        assert_eq!(results.written_replies(), expected[0]);
    }
    let (_, inbound) = inbound_page(&world.engine, &[&world.instance], 10).await;
    let batches: Vec<_> = inbound.iter().rev().map(|record| record.batch).collect();
    assert_eq!(
        batches,
        [
            Some(first),
            Some(second),
            Some(second),
            Some(first),
            None,
            None,
            None
        ]
    );
}

#[tokio::test(start_paused = true)]
async fn repeated_charge_counts_once_after_a_restart() {
    let mut world = like_meta().await;
    let id = world.start_batch(world.offer_batch(), 3).await;
    seconds(3).await;
    let charge = Charge::new(PriceCategory::Marketing, "SA".parse().ok());
    let frames = world.whatsapp.frames();
    let billed = |cost: Option<Money>| {
        frames[..2]
            .iter()
            .map(|it| TransportEvent::Billed {
                wa_id: it.wa_id,
                charge,
                cost,
            })
            .collect()
    };
    let cost = Money::reported("0.02", "USD");

    world.callback(billed(None)).await;
    world.callback(billed(cost)).await;
    world.crash_and_restart().await;
    world.callback(billed(cost)).await;
    world.callback(billed(None)).await;

    let results = world.batch(id).await.results;
    assert_eq!(results.charges().collect::<Vec<_>>(), [(charge, 2)]);
    let bill = Bill::new(&[(world.clock.now().day(), &results)], None);
    assert_eq!(bill.totals[0].to_string(), "0.04 USD");
}

#[tokio::test(start_paused = true)]
async fn failure_of_an_earlier_attempt_leaves_the_row_sent() {
    let world = like_meta().await;
    world.whatsapp.set_script(crate::support::silent_once());
    world.start_batch(world.offer_batch(), 1).await;
    seconds(1).await;
    let frame = world.whatsapp.frames().remove(0);
    world
        .whatsapp
        .report(world.refused(&frame, Refusal::Temporary, 7))
        .await;
    world.wait_for_status(frame.id, Status::Sent).await;
    let named = |id: &str| TransportEvent::Named {
        wa_id: frame.wa_id,
        channel_id: id.into(),
        at: world.clock.now(),
    };
    let failed = || world.refused(&frame, Refusal::Permanent(Reason::Dropped), 7);
    world.callback(vec![named("second")]).await;

    world.callback(vec![failed(), named("first")]).await;
    assert_eq!(world.state(frame.id).await.status, Status::Sent);
    world.callback(vec![failed(), named("second")]).await;
    assert_eq!(world.state(frame.id).await.status, Status::Failed);
}

#[tokio::test(start_paused = true)]
async fn reply_counts_only_after_the_ack_of_its_row() {
    let world = like_meta().await;
    let says = async |n, words| {
        let reply = written(&nth_person(n), words, world.clock.now());
        report(&world.engine, &world.instance, [reply])
            .await
            .unwrap();
    };
    says(0, "Before the batch").await;
    world.whatsapp.set_script(crate::support::silent_once());
    let id = world.start_batch(world.offer_batch(), 1).await;
    seconds(1).await;
    let frame = world.whatsapp.frames().remove(0);
    assert_eq!(world.state(frame.id).await.status, Status::Processing);

    says(0, "STOP").await;
    let (wa_id, at) = (frame.wa_id, world.clock.now());
    world
        .callback(vec![TransportEvent::Acked { wa_id, at }])
        .await;
    says(0, "Why?").await;

    let results: Vec<_> = world.batch(id).await.results.all().collect();
    assert_eq!(
        results,
        [(MessageResult::Replied, 1), (MessageResult::Wrote, 1)]
    );
}

#[tokio::test(start_paused = true)]
async fn last_tap_counts_by_its_time_and_survives_a_restart() {
    let mut world = like_meta().await;
    let id = world.start_batch(world.offer_batch(), 2).await;
    seconds(60).await;
    let now = world.clock.now();
    let tap = |person, label: &str, age| InboundMessage {
        kind: InboundMessage::TEMPLATE_BUTTON.into(),
        selected: Some(Selected {
            id: label.into(),
            title: label.into(),
        }),
        ..written(&nth_person(person), label, now - Duration::from_secs(age))
    };

    for taps in [
        vec![tap(0, "Monday", 30), tap(0, "Friday", 20)],
        vec![tap(0, "Sunday", 10), tap(1, "Sunday", 10)],
        vec![tap(1, "Monday", 30)],
    ] {
        report(&world.engine, &world.instance, taps).await.unwrap();
        world.crash_and_restart().await;
    }

    let results = world.batch(id).await.results;
    let [monday, sunday] = ["Monday", "Sunday"].map(ButtonKey::of);
    assert_eq!(Vec::from_iter(results.last_taps()), [(sunday, 2)]);
    assert_eq!(results.of(MessageResult::Tapped(monday)), 1);
    assert_eq!(results.written_replies(), 0);
}

#[tokio::test(start_paused = true)]
async fn reactions_and_other_taps_are_no_written_replies() {
    let world = like_meta().await;
    let id = world.start_batch(world.offer_batch(), 3).await;
    seconds(10).await;
    let says = |n, words| written(&nth_person(n), words, world.clock.now());
    let reaction = InboundMessage {
        kind: InboundMessage::REACTION.into(),
        ..says(0, "👍")
    };
    let of_menu = InboundMessage {
        kind: "interactive".into(),
        selected: Some(Selected {
            id: "hours".into(),
            title: "Hours".into(),
        }),
        ..says(1, "Hours")
    };

    let replies = [reaction, of_menu, says(2, "How much?")];
    report(&world.engine, &world.instance, replies)
        .await
        .unwrap();

    let results = world.batch(id).await.results;
    assert_eq!(results.of(MessageResult::Replied), 3);
    assert_eq!(results.written_replies(), 1);
}

#[tokio::test(start_paused = true)]
async fn purchase_counts_until_retention_deletes_its_message() {
    let (world, clock) = World::with_wrong_clock(0).await;
    let mut new = world.offer_batch();
    (new.text.channel_template, new.text.content) = (None, "{{zajil_token}}".to_owned());
    let id = world.start_batch(new, 1).await;
    seconds(10).await;
    let retention = Duration::from_secs(45 * 86_400);
    let value = Money::reported("20", "SAR");
    let mut outcomes = Vec::new();

    // The message is older than the retention on day 46, but stays until its whole week is.
    for (day, weeks, order) in [(46, 0, "A"), (60, 1, "A"), (60, 0, "B")] {
        clock.set_ahead_by(day * 86_400);
        let now = world.clock.now();
        world
            .engine
            .reports()
            .keep_totals(now - retention)
            .await
            .unwrap();
        assert_eq!(world.store.apply_retention(now, retention).await, Ok(weeks));
        let events = [SiteEvent {
            id: order.to_owned(),
            kind: ConversionKind::Converted,
            token: Some(world.whatsapp.frames()[0].text.clone()),
            recipient: None,
            occurred_at: now,
            value: Ok(value),
        }];
        let conversions = world.engine.conversions();
        let reported = conversions.report(world.account, &[], &events).await;
        outcomes.extend(reported.unwrap());
    }

    let is_expected = matches!(
        &outcomes[..],
        [EventOutcome::Counted(_), EventOutcome::Repeated(..), EventOutcome::NotCounted(why)]
            if *why == problem::token_unknown()
    );
    assert!(is_expected, "{outcomes:?}");
    assert_eq!(world.batch(id).await.results.revenue(), [value.unwrap()]);
}

#[tokio::test(start_paused = true)]
async fn sent_token_counts_a_purchase_once_across_a_restart() {
    let mut world = World::new(per_second(RATE)).await;
    let mut new = world.offer_batch();
    (new.text.channel_template, new.text.content) = (None, "{{zajil_token}}".to_owned());
    let id = world.start_batch(new, 2).await;
    seconds(10).await;
    let frames = world.whatsapp.frames();
    assert_ne!(frames[0].text, frames[1].text);
    let value = Money::reported("20", "SAR");
    let events = [SiteEvent {
        id: "A-7".to_owned(),
        kind: ConversionKind::Converted,
        token: Some(frames[0].text.clone()),
        recipient: None,
        occurred_at: world.clock.now(),
        value: Ok(value),
    }];

    for _ in 0..2 {
        let counted = world
            .engine
            .conversions()
            .report(world.account, &[], &events);
        counted.await.unwrap();
        world.crash_and_restart().await;
    }

    assert_eq!(world.state(frames[0].id).await.results.revenue, value);
    assert_eq!(world.batch(id).await.results.revenue(), [value.unwrap()]);
}

#[tokio::test(start_paused = true)]
async fn totals_outlive_the_messages_also_with_a_retry() {
    let (world, clock) = World::with_wrong_clock(0).await;
    let id = world.start_batch(world.offer_batch(), 3).await;
    seconds(5).await;
    world.fail(0, Reason::Temporary, 0).await;
    seconds(5).await;
    world.resent(id, &[]).await;
    let batches = world.engine.batches();
    let figures = async || {
        let mut view = world.batch(id).await;
        let own = batches.totals(&view.record).await.unwrap();
        assert_eq!((view.counts, own.sum()), (own.all, 3));
        let campaign = batches.campaign(&view.record, &[]).await.unwrap();
        batches
            .include_attempts(&mut view, &campaign)
            .await
            .unwrap();
        let merged = batches.retried(&view.record).await.unwrap().merged;
        (own, view.counts, merged.unwrap())
    };
    let before = figures().await;

    clock.set_ahead_by(100 * 86_400);
    let (now, retention) = (world.clock.now(), Duration::from_secs(45 * 86_400));
    for weeks in [1, 0] {
        world
            .engine
            .reports()
            .keep_totals(now - retention)
            .await
            .unwrap();
        assert_eq!(world.store.apply_retention(now, retention).await, Ok(weeks));
    }

    assert_ne!(before.0.all, before.1);
    assert_eq!(figures().await, before);
}
