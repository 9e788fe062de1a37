//! Clocks for tests: tokio's paused time, and a wall clock that tests can set wrong.

use std::sync::atomic::{AtomicI64, Ordering};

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
}

impl WrongClock {
    pub(crate) fn new() -> Self {
        Self {
            time: TokioClock::new(),
            ahead: AtomicI64::new(0),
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
}
