//! How long a session waits before it connects again. Pure.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_model::time::Timestamp;

pub(super) const RATE_LIMIT: u32 = 429;

/// Most lost connections are routine, and the next one works.
const FIRST_BACKOFF: Duration = Duration::from_secs(1);

/// A session is back within a minute of the end of an outage.
const MAX_BACKOFF: Duration = Duration::from_secs(60);

/// Apply if WhatsApp names no wait. They are long, because it may ban a client that insists.
const FIRST_RATE_WAIT: Duration = Duration::from_mins(5);
const MAX_RATE_WAIT: Duration = Duration::from_secs(3_600);

/// A rate limit that comes this long after the last wait has another cause.
const RATE_MEMORY: Duration = Duration::from_hours(6);

/// Connections in a row that WhatsApp may end with a short wait. Then the long ones apply.
const MAX_SHORT_WAITS: u32 = 3;

/// The wait after WhatsApp has refused a login or a query, or limited the rate of the stream.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct RateWait {
    pub(super) until: Timestamp,
    count: u32,
    /// `None` stands for a rate limit.
    #[serde(default)]
    pub(super) code: Option<u32>,
}

impl RateWait {
    /// `failures` counts the connections in a row that have ended early.
    pub(super) fn after(
        self,
        code: u32,
        seconds: Option<u32>,
        failures: u32,
        now: Timestamp,
    ) -> Self {
        let stated = Duration::from_secs(seconds.unwrap_or(0).into());
        let is_long = failures > MAX_SHORT_WAITS || (code == RATE_LIMIT && stated.is_zero());
        let own = if is_long { self.next(now) } else { self };
        Self {
            until: own.until.max(now + stated),
            code: Some(code),
            ..own
        }
    }

    fn next(self, now: Timestamp) -> Self {
        let is_repeated = now < self.until + RATE_MEMORY;
        let count = if is_repeated { self.count + 1 } else { 1 };
        Self {
            until: now + doubled(FIRST_RATE_WAIT, count).min(MAX_RATE_WAIT),
            count,
            ..self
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
    fn stated_wait_is_kept_and_grows_if_refusals_go_on() {
        let now = Timestamp::from_seconds(1_800_000_000);
        let seconds = |code, stated, failures| {
            let wait = RateWait::default().after(code, stated, failures, now);
            wait.until.since(now).as_secs()
        };
        assert_eq!([1, 4].map(|n| seconds(429, Some(7_200), n)), [7_200; 2]);
        assert_eq!([3, 4].map(|n| seconds(429, Some(2), n)), [2, 300]);
        assert_eq!([3, 4].map(|n| seconds(500, None, n)), [0, 300]);
        assert_eq!(seconds(429, None, 1), 300);
    }

    #[test]
    fn backoff_doubles_up_to_a_minute() {
        let seconds = [1, 2, 3, 999].map(|failures| backoff(failures, 1.0).as_secs());
        assert_eq!(seconds, [1, 2, 4, 60]);
        assert_eq!(backoff(999, 0.0).as_secs(), 30);
    }
}
