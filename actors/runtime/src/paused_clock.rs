//! A clock for unit tests that pause and advance Tokio's timers.

use std::sync::Arc;

use tokio::time::Instant;
use zajil_model::time::{Clock, Mono, Timestamp};

/// Follows Tokio's timers from the moment at which it was started.
#[derive(Debug)]
pub struct PausedClock(Instant);

impl PausedClock {
    pub fn start() -> Arc<dyn Clock> {
        Arc::new(Self(Instant::now()))
    }
}

impl Clock for PausedClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_seconds(1_800_000_000) + self.0.elapsed()
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(0) + self.0.elapsed()
    }
}
