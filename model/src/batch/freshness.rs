//! Decides whether the rows of a batch may leave an instance without another check of the audience.
//!
//! A check stays fresh while rows keep leaving. A longer gap between two rows ends with another
//! check, whatever has caused the gap.

use std::time::Duration;

use crate::time::Timestamp;

/// Longest gap between two rows that does not count as a wait. It covers a slow write or a retry.
const SHORT_GAP: Duration = Duration::from_secs(5);

/// A gap also has to be this many times longer than the last check. So a batch whose rows trickle
/// out, as they do at a daily limit, spends at most a tenth of its time on checks.
const GAP_PER_CHECK_TIME: u32 = 10;

/// A check that seems to have taken longer was probably timed by a wrong clock.
const LONGEST_CHECK: Duration = Duration::from_secs(60);

/// Each check after which no row had its turn in time doubles the gap, up to an hour and a half.
const MAX_DOUBLINGS: u32 = 10;

/// Time after which a request for a check is repeated, because it may have been lost.
const ASK_AGAIN: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, Default)]
pub struct Freshness {
    /// When the last check ended or the last row left. `None` after a wait.
    since: Option<Timestamp>,
    check_time: Duration,
    /// Checks that the instance has asked for and got since its last row.
    unused_checks: u32,
    asked_at: Option<Timestamp>,
}

impl Freshness {
    pub fn on_checked(&mut self, began_at: Timestamp, ended_at: Timestamp) {
        self.since = Some(ended_at);
        self.check_time = ended_at.since(began_at).min(LONGEST_CHECK);
        let was_asked = self.asked_at.take().is_some();
        self.unused_checks = (self.unused_checks + u32::from(was_asked)).min(MAX_DOUBLINGS);
    }

    pub const fn on_sent(&mut self, now: Timestamp) {
        (self.since, self.unused_checks, self.asked_at) = (Some(now), 0, None);
    }

    /// Notes a wait that counts however short it is, or although other rows kept leaving.
    pub const fn on_wait(&mut self) {
        self.since = None;
    }

    pub const fn on_asked(&mut self, now: Timestamp) {
        self.asked_at = Some(now);
    }

    /// Returns until when the rows wait for the batch to begin the requested check.
    pub fn waits_until(&self, now: Timestamp) -> Option<Timestamp> {
        let until = self.asked_at.filter(|at| *at <= now)? + ASK_AGAIN;
        (now < until).then_some(until)
    }

    /// `spacing` returns the time that the rate limits put between two rows, which is no wait.
    pub fn is_fresh(&self, now: Timestamp, spacing: impl FnOnce() -> Duration) -> bool {
        let Some(gap) = self.since.map(|since| now.since(since)) else {
            return false;
        };
        let allowed = SHORT_GAP * (1 << self.unused_checks) + self.check_time * GAP_PER_CHECK_TIME;
        gap < allowed || gap < allowed + 2 * spacing()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: i64) -> Timestamp {
        Timestamp::from_seconds(seconds)
    }

    #[test]
    fn slow_pace_and_long_checks_allow_longer_gaps() {
        for (check_time, spacing, longest_gap) in [(0, 0, 4), (0, 60, 124), (30, 0, 304)] {
            let mut rows = Freshness::default();
            rows.on_checked(at(0), at(check_time));
            rows.on_sent(at(100));

            let is_fresh = |gap: i64| rows.is_fresh(at(100 + gap), || Duration::from_secs(spacing));

            assert_eq!([longest_gap, longest_gap + 1].map(is_fresh), [true, false]);
        }
    }

    #[test]
    fn row_with_rare_turns_leaves_after_a_few_checks() {
        let mut rows = Freshness::default();

        let leaves_at = (0..20).find(|turn| {
            let now = at(60 * turn);
            let is_fresh = rows.is_fresh(now, || Duration::ZERO);
            rows.on_asked(now);
            rows.on_checked(now, now);
            is_fresh
        });

        assert_eq!(leaves_at, Some(4));
    }
}
