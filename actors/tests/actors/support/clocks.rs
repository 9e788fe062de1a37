//! Clocks for tests: tokio's paused time, and a wall clock that tests can set wrong.

use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use zajil_model::time::{Clock, Mono, Timestamp};

/// Tokio's paused time, which moves only while all tasks wait.
#[derive(Debug)]
pub(crate) struct TokioClock(tokio::time::Instant);

impl TokioClock {
    pub(crate) fn new() -> Self {
        Self(tokio::time::Instant::now())
    }
}

impl Clock for TokioClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_seconds(1_800_000_000) + self.0.elapsed()
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(self.0.elapsed().as_nanos() as u64)
    }
}

/// A [`TokioClock`] whose wall clock tests can set ahead or back.
#[derive(Debug)]
pub(crate) struct WrongClock {
    time: TokioClock,
    /// Microseconds by which the wall clock is ahead.
    ahead: AtomicI64,
    pub(crate) is_in_doubt: AtomicBool,
}

impl WrongClock {
    pub(crate) fn new() -> Self {
        Self {
            time: TokioClock::new(),
            ahead: AtomicI64::new(0),
            is_in_doubt: AtomicBool::new(false),
        }
    }

    /// Sets by how many seconds the wall clock is ahead. Below 0, it is behind.
    pub(crate) fn set_ahead_by(&self, seconds: i64) {
        self.ahead.store(seconds * 1_000_000, Ordering::Relaxed);
    }
}

impl Clock for WrongClock {
    fn now(&self) -> Timestamp {
        let right = self.time.now().as_micros();
        Timestamp::from_micros(right + self.ahead.load(Ordering::Relaxed))
    }

    fn mono(&self) -> Mono {
        self.time.mono()
    }

    fn is_in_doubt(&self) -> bool {
        self.is_in_doubt.load(Ordering::Relaxed)
    }
}

/// Lets many seconds pass, and runs the engine only once in each minute of that time.
///
/// In an ordinary sleep, every periodic timer of the engine fires each time, which costs about ten
/// seconds of CPU time for each day. Use this function if a test only waits for a later time. The
/// last minute passes as usual, so that the engine has caught up when this function returns.
pub(crate) async fn fast_forward(seconds: u64) {
    const STEP: Duration = Duration::from_secs(60);
    let end = tokio::time::Instant::now() + Duration::from_secs(seconds);
    while tokio::time::Instant::now() + 2 * STEP <= end {
        tokio::time::advance(STEP).await;
        // A sleep ends only after all tasks have done the work that is due.
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    tokio::time::sleep_until(end).await;
}
