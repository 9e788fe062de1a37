//! Tests of the cache, with a store whose value is the number of its reads.

use std::sync::atomic::{AtomicU32, Ordering};

use tokio::time::{sleep, timeout};
use zajil_tasks::join_all;

use super::*;
use crate::paused_clock::PausedClock;

const SECOND: Duration = Duration::from_secs(1);

struct Counter(ReadCache<(), u32, ()>, AtomicU32);

impl Counter {
    fn new() -> Self {
        let clock = PausedClock::start();
        Self(
            ReadCache::new(10, Lifetime::SETTINGS, &clock, &Tasks::new()),
            AtomicU32::new(1),
        )
    }

    /// Returns the number of the read that served the call. A new one takes `seconds`.
    async fn get(&self, seconds: u32) -> u32 {
        let read = || {
            let number = self.1.fetch_add(1, Ordering::Relaxed);
            sleep(SECOND * seconds).map(move |()| Ok(number))
        };
        self.0.get(&(), read).await.unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn one_read_outlives_all_its_callers() {
    let counter = Counter::new();

    join_all((0..100).map(|_| timeout(SECOND, counter.get(2)))).await;
    sleep(SECOND * 2).await;

    assert_eq!((counter.0.peek(&()), counter.1.into_inner()), (Some(1), 2));
}

#[tokio::test(start_paused = true)]
async fn old_value_is_served_only_for_its_stated_time() {
    let counter = Counter::new();
    counter.get(4).await;

    assert_eq!([counter.get(2).await, counter.get(2).await], [1, 1]);
    sleep(SECOND).await;
    assert_eq!(counter.get(2).await, 2);
}

#[tokio::test(start_paused = true)]
async fn slow_read_does_not_serve_late_callers() {
    let counter = Counter::new();
    let late = sleep(SECOND * 5).then(|()| counter.get(9));

    assert_eq!(tokio::join!(counter.get(9), late), (1, 2));
}

#[tokio::test(start_paused = true)]
async fn read_from_before_a_change_is_not_kept() {
    let counter = Counter::new();

    tokio::join!(
        counter.get(2),
        sleep(SECOND).map(|()| counter.0.forget(&()))
    );

    assert_eq!(counter.get(1).await, 2);
}

#[tokio::test(start_paused = true)]
async fn later_caller_gets_no_old_absence_or_error() {
    for first in [Ok(None), Err(())] {
        let cache = Counter::new().0;
        let find = |result| cache.find(&(), move || sleep(SECOND).map(move |()| result));

        assert_eq!(
            tokio::join!(find(first), find(Ok(Some(7)))),
            (first, Ok(Some(7)))
        );
    }
}
