//! What a clock that was ahead leaves behind holds up no message.

use std::sync::atomic::Ordering;

use zajil_model::instance::wait::WaitDetail;

use super::rules::per_minute;
use super::*;
use crate::support::{fast_forward, phone, text};

const YEAR: i64 = 365 * 86_400;

#[tokio::test(start_paused = true)]
async fn batch_keeps_its_rate_also_after_a_restart() {
    let (mut world, clock) = World::with_wrong_clock(3_600).await;
    let mut new = new_batch(std::slice::from_ref(&world.instance));
    new.rules = per_minute(60.0);
    world.start_batch(new, 200).await;
    seconds(10).await;

    clock.set_ahead_by(0);

    for _ in 0..2 {
        let before = world.whatsapp.frames().len();
        seconds(30).await;
        let sent = world.whatsapp.frames().len() - before;
        assert!((27..=31).contains(&sent), "{sent}");
        world.crash_and_restart().await;
    }
}

#[tokio::test(start_paused = true)]
async fn retry_waits_its_own_time() {
    for restarts in [false, true] {
        let (mut world, clock) = World::with_wrong_clock(YEAR).await;
        let throttled = json!({ "class": "throttled", "wait_ms": 90_000, "first_attempts": 1 });
        world
            .whatsapp
            .set_script(json!({ "refusals": [throttled] }));
        let id = world.send(vec![text("+966501234567", "Hi")]).await.first;
        seconds(5).await;

        clock.set_ahead_by(0);
        if restarts {
            world.crash_and_restart().await;
        }

        seconds(80).await;
        assert_eq!(world.state(id).await.attempts, 1);
        seconds(160).await;
        assert_eq!(world.state(id).await.attempts, 2, "{restarts}");
    }
}

#[tokio::test(start_paused = true)]
async fn daily_cap_ends_with_the_real_day() {
    let (mut world, clock) = World::with_wrong_clock(YEAR).await;
    world
        .change(|instance| instance.pace.daily_cap = Some(1))
        .await;
    world.send(vec![text("+966501234567", "Hi"); 2]).await;
    seconds(5).await;

    clock.set_ahead_by(0);

    seconds(3_600).await;
    assert_eq!(world.whatsapp.frames().len(), 1);
    fast_forward(16 * 3_600).await;
    assert_eq!(world.whatsapp.frames().len(), 2);
}

#[tokio::test(start_paused = true)]
async fn place_of_the_marketing_cap_counts_from_its_next_read() {
    let (world, clock) = World::with_wrong_clock(YEAR).await;
    let caps = world.engine.marketing_caps();
    caps.set(world.account, "1/1d".parse().ok()).await.unwrap();

    for (ahead, sent) in [(YEAR, 1), (0, 1), (86_400, 2)] {
        clock.set_ahead_by(ahead);
        world.sweep().await;
        world.start_batch(world.offer_batch(), 1).await;
        seconds(5).await;

        assert_eq!(world.whatsapp.frames().len(), sent, "{ahead}");
    }
}

#[tokio::test(start_paused = true)]
async fn row_is_sent_after_an_erasure_that_is_dated_ahead() {
    let (world, clock) = World::with_wrong_clock(YEAR).await;
    let (people, person) = (world.engine.people(), phone("+966500000000").into());
    people
        .erase(world.account, &person, "api", None)
        .await
        .unwrap();

    clock.set_ahead_by(0);
    world.start_batch(world.offer_batch(), 1).await;
    seconds(5).await;

    assert_eq!(world.whatsapp.frames().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn only_batches_wait_while_the_clock_is_in_doubt() {
    let (world, clock) = World::with_wrong_clock(0).await;
    clock.is_in_doubt.store(true, Ordering::Relaxed);
    let id = world
        .start_batch(new_batch(std::slice::from_ref(&world.instance)), 3)
        .await;
    world.send(vec![text("+966501234567", "Hi")]).await;
    seconds(30).await;
    assert_eq!(world.whatsapp.frames().len(), 1);
    assert_eq!(
        world.batch(id).await.waiting[0].wait.detail,
        Some(WaitDetail::Clock)
    );

    clock.is_in_doubt.store(false, Ordering::Relaxed);

    seconds(10).await;
    assert_eq!(world.whatsapp.frames().len(), 4);
}
