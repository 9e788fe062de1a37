//! Retry policy for failed webhook events: when each event is sent again, and when it is given up.
//!
//! After each failure, an event waits longer for its next attempt. If the endpoint accepts another
//! event during this wait, the endpoint works again. Then the failed event gets an additional
//! *early* attempt before its wait has ended.
//!
//! If an early attempt fails, the event itself is probably the cause. So the wait for the next
//! early attempt grows, too, and an event that can never succeed causes few attempts.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{EndpointHealth, QueuedEvent};
use crate::retry::jittered;
use crate::time::Timestamp;

/// Waits after the first failures of an event: short for a lost connection, longer for a receiver
/// that people have to repair.
const FIRST_WAITS: [Duration; 5] = [
    Duration::from_secs(5),
    Duration::from_secs(5 * 60),
    Duration::from_secs(30 * 60),
    Duration::from_secs(2 * 3_600),
    Duration::from_secs(5 * 3_600),
];

/// Wait after every later failure.
const LONGEST_WAIT: Duration = Duration::from_secs(10 * 3_600);

/// Random variation of a wait in both directions, so that events which failed together are not
/// repeated together.
const WAIT_JITTER: f64 = 0.2;

/// Number of failures after which an event is given up. The waits between them add up to 68 hours.
/// One more wait would exceed three days.
pub const MAX_FAILURES: u32 = 12;

/// Number of failures after which an event is given up if there is no room for other failed events.
/// The waits between them add up to two and a half hours, in which most receivers are repaired.
/// Without this limit, events that can never succeed would delay all others for days.
pub const MAX_FAILURES_IF_FULL: u32 = 5;

/// A failed event that is tried again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retry<E> {
    pub queued: QueuedEvent<E>,
    /// Number of failures. Early attempts and attempts during an outage of the endpoint do not
    /// count.
    pub failures: u32,
    /// Earliest time of the next regular attempt. Only early attempts are made before this time.
    pub next_at: Timestamp,
    /// Number of successful deliveries to the endpoint at the start of the last attempt. Attempts
    /// during an outage do not update it.
    successes: u64,
    /// Number of failures that the event itself probably caused, since the last outage ended.
    #[serde(default)]
    own_failures: u32,
    /// Earliest time of an early attempt. Until an early attempt fails, this is the time of the
    /// first failure.
    #[serde(default)]
    early_at: Timestamp,
}

/// Returns the wait after the n-th failure (from 1) of an event: 5 s, 5 min, 30 min, 2 h, 5 h, then
/// 10 h each. `None` means to give up. `chance` is in 0..1.
pub fn retry_wait(failures: u32, chance: f64) -> Option<Duration> {
    (failures < MAX_FAILURES).then(|| jittered(wait_after(failures), WAIT_JITTER, chance))
}

fn wait_after(failures: u32) -> Duration {
    let earlier = failures.saturating_sub(1) as usize;
    FIRST_WAITS.get(earlier).copied().unwrap_or(LONGEST_WAIT)
}

impl<E> Retry<E> {
    /// Creates a retry without failures, which is due now.
    pub(super) const fn new(queued: QueuedEvent<E>, now: Timestamp) -> Self {
        Self {
            queued,
            failures: 0,
            next_at: now,
            successes: 0,
            own_failures: 0,
            early_at: now,
        }
    }

    /// Returns whether the endpoint has accepted another event since the last attempt to send this
    /// event began. If so, a new failure is probably caused by the event itself.
    pub(super) const fn is_suspect(&self, health: &EndpointHealth) -> bool {
        self.failures > 0 && self.successes != health.successes()
    }

    /// Returns the earliest time of the next attempt. Early attempts are not made before
    /// `early_from`.
    pub(super) fn due_at(&self, health: &EndpointHealth, early_from: Timestamp) -> Timestamp {
        // The wait after the first failure is short, so no early attempt is needed.
        if self.failures > 1 && self.is_suspect(health) {
            self.next_at.min(self.early_at.max(early_from))
        } else {
            self.next_at
        }
    }

    /// Returns the key by which due retries are sorted: the time of the first failure, or a later
    /// time if the event itself probably caused its failures.
    pub(super) fn rank(&self) -> Timestamp {
        self.next_at.min(self.early_at)
    }

    /// Returns whether an attempt at this time is an early one.
    pub(super) fn is_early(&self, now: Timestamp) -> bool {
        now < self.next_at
    }

    /// Records a failure and postpones the next attempt. `is_suspect` means that the event itself
    /// probably caused it. `successes` is the number of successful deliveries to the endpoint when
    /// the attempt began.
    pub(super) fn on_failure(
        &mut self,
        is_suspect: bool,
        successes: u64,
        now: Timestamp,
        chance: f64,
    ) {
        if is_suspect {
            self.own_failures = self.own_failures.saturating_add(1);
            self.early_at = now + wait_after(self.own_failures);
        }
        if !self.is_early(now) {
            self.failures = self.failures.saturating_add(1);
            self.next_at = now + retry_wait(self.failures, chance).unwrap_or(LONGEST_WAIT);
        }
        self.successes = successes;
    }

    /// Allows an early attempt now. At the beginning of an outage, an endpoint often refuses only
    /// some requests. These failures look as if the event had caused them, so they no longer count.
    pub(super) fn on_outage_end(&mut self, now: Timestamp) {
        self.own_failures = 0;
        self.early_at = self.early_at.min(now);
    }

    /// Makes the event due, as if it had never failed.
    pub(super) fn forget_failures(&mut self) {
        self.failures = 0;
        self.next_at = Timestamp::default();
        self.own_failures = 0;
        self.early_at = Timestamp::default();
    }

    /// Adjusts all times after the clock was set back by the duration `back`.
    pub(super) fn on_clock_set_back(&mut self, back: Duration) {
        self.next_at = self.next_at - back;
        self.early_at = self.early_at - back;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_grow_to_ten_hours_and_end_within_three_days() {
        let waits: Vec<u64> = (1..)
            .map_while(|failures| retry_wait(failures, 0.5))
            .map(|wait| wait.as_secs())
            .collect();

        assert_eq!(waits[..6], [5, 300, 1_800, 7_200, 18_000, 36_000]);
        let (sum, days) = (waits.iter().sum::<u64>(), 3 * 86_400);
        assert!(sum < days && sum + 36_000 > days, "{sum}");
        assert_eq!(retry_wait(u32::MAX, 0.5), None);
    }

    #[test]
    fn wait_varies_by_a_fifth() {
        let waits = [0.0, 1.0].map(|chance| retry_wait(2, chance));

        assert_eq!(waits, [240, 360].map(|s| Some(Duration::from_secs(s))));
    }
}
