//! How long a session waits before it connects again. Pure.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_model::time::Timestamp;

/// Most lost connections are routine, and the next one works.
const FIRST_BACKOFF: Duration = Duration::from_secs(1);

/// A session is back within a minute of the end of an outage.
const MAX_BACKOFF: Duration = Duration::from_secs(60);

/// WhatsApp names no wait with a rate limit. These are long, because it may ban a client that insists.
const FIRST_RATE_WAIT: Duration = Duration::from_secs(5 * 60);
const MAX_RATE_WAIT: Duration = Duration::from_secs(3_600);

/// A rate limit that comes this long after the last wait has another cause.
const RATE_MEMORY: Duration = Duration::from_secs(6 * 3_600);

/// The wait after rate limits of the stream.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct RateWait {
    pub(super) until: Timestamp,
    count: u32,
}

impl RateWait {
    pub(super) fn next(self, now: Timestamp) -> Self {
        let is_repeated = now < self.until + RATE_MEMORY;
        let count = if is_repeated { self.count + 1 } else { 1 };
        Self {
            until: now + doubled(FIRST_RATE_WAIT, count).min(MAX_RATE_WAIT),
            count,
        }
    }
}

/// `random`, from 0 to 1, spreads the sessions that an outage has ended together.
pub(super) fn backoff(failures: u32, random: f64) -> Duration {
    let longest = doubled(FIRST_BACKOFF, failures).min(MAX_BACKOFF);
    longest.mul_f64(0.5 + random / 2.0)
}

fn doubled(first: Duration, count: u32) -> Duration {
    first.saturating_mul(2_u32.saturating_pow(count.saturating_sub(1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_wait_doubles_up_to_an_hour_and_is_forgotten() {
        let mut wait = RateWait::default();
        for minutes in [5, 10, 20, 40, 60, 60] {
            let now = wait.until;
            wait = wait.next(now);
            assert_eq!(wait.until.since(now).as_secs(), minutes * 60);
        }
        let later = wait.until + RATE_MEMORY;
        assert_eq!(wait.next(later).until, later + FIRST_RATE_WAIT);
    }

    #[test]
    fn backoff_doubles_up_to_a_minute() {
        let seconds = [1, 2, 3, 999].map(|failures| backoff(failures, 1.0).as_secs());
        assert_eq!(seconds, [1, 2, 4, 60]);
        assert_eq!(backoff(999, 0.0).as_secs(), 30);
    }
}
