//! The true time of a run, and the clocks of one process.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::time::Instant;
use zajil_model::time::{Clock, Mono, Timestamp};

pub(super) const SECOND: Duration = Duration::from_secs(1);
pub(super) const HOUR: Duration = Duration::from_secs(3_600);
pub(super) const DAY: Duration = Duration::from_secs(86_400);

/// Follows the paused time of a runtime.
#[derive(Debug)]
pub(super) struct ProcessClock {
    runtime: Handle,
    zero: Instant,
    began: Timestamp,
    /// Seconds by which the wall clock is ahead. Below 0, it is behind.
    pub(super) ahead: AtomicI64,
}

impl ProcessClock {
    pub(super) fn new(runtime: &Handle, began: Timestamp, ahead: i64) -> Self {
        let _inside = runtime.enter();
        Self {
            runtime: runtime.clone(),
            zero: Instant::now(),
            began,
            ahead: ahead.into(),
        }
    }

    pub(super) fn true_now(&self) -> Timestamp {
        self.began + self.elapsed()
    }

    fn elapsed(&self) -> Duration {
        let _inside = self.runtime.enter();
        self.zero.elapsed()
    }
}

impl Clock for ProcessClock {
    fn now(&self) -> Timestamp {
        let ahead = self.ahead.load(Ordering::Relaxed) * 1_000_000;
        Timestamp::from_micros(self.true_now().as_micros() + ahead)
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos((HOUR + self.elapsed()).as_nanos() as u64)
    }
}
