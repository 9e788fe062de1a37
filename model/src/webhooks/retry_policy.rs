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
use crate::instance::retry::jittered;
use crate::time::Timestamp;

/// Waits after the first failures of an event: short for a lost connection, longer for a receiver
/// that people have to repair.
const FIRST_WAITS: [Duration; 5] = [
    Duration::from_secs(5),
    Duration::from_mins(5),
    Duration::from_mins(30),
    Duration::from_hours(2),
    Duration::from_hours(5),
];

/// Wait after every later failure.
const LONGEST_WAIT: Duration = Duration::from_hours(10);

/// Random variation of a wait in both directions, so that events which failed together are not
/// repeated together.
const WAIT_JITTER: f64 = 0.2;

/// Minimum time from the first failure of an event until it is given up: a weekend, and a day to
/// repair the receiver.
pub const KEPT_FOR: Duration = Duration::from_secs(3 * 86_400);

/// Minimum number of failures before an event is given up. The waits between them add up to 68
/// hours. If there are fewer after [`KEPT_FOR`], the clock jumped, or the receiver was down.
const MIN_FAILURES: u32 = 12;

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
    /// Time of the first failure. The Unix epoch if the stored retry lacks it.
    #[serde(default)]
    since: Timestamp,
}

/// Returns the wait after the n-th failure (from 1) of an event.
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
            since: now,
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
        let early = self.early_at().filter(|_| self.is_suspect(health));
        early.map_or(self.next_at, |at| self.next_at.min(at.max(early_from)))
    }

    /// Returns the earliest time of an early attempt. `None` until the second failure, because the
    /// wait after the first one is short.
    pub(super) fn early_at(&self) -> Option<Timestamp> {
        (self.failures > 1).then_some(self.early_at)
    }

    pub(super) const fn has_own_failures(&self) -> bool {
        self.own_failures > 0
    }

    /// Returns whether the event has failed often and long enough to be given up.
    pub(super) fn is_hopeless(&self, now: Timestamp) -> bool {
        self.failures >= MIN_FAILURES && now.since(self.since) >= KEPT_FOR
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
            self.next_at = now + jittered(wait_after(self.failures), WAIT_JITTER, chance);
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
        self.since = self.since - back;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the waits in seconds until an event that always fails is given up.
    fn waits(chance: f64) -> Vec<u64> {
        let (mut now, chat) = (Timestamp::default(), None);
        let mut retry = Retry::new(QueuedEvent { chat, event: () }, now);
        let mut waits = Vec::new();
        loop {
            retry.on_failure(false, 0, now, chance);
            if retry.is_hopeless(now) {
                return waits;
            }
            waits.push(retry.next_at.since(now).as_secs());
            now = retry.next_at;
        }
    }

    #[test]
    fn waits_grow_to_ten_hours_and_last_three_days() {
        assert_eq!(waits(0.5)[..6], [5, 300, 1_800, 7_200, 18_000, 36_000]);
        let hours = [0.0, 0.5, 1.0].map(|chance| waits(chance).iter().sum::<u64>() / 3_600);
        assert_eq!(hours, [78, 77, 81]);
    }

    #[test]
    fn wait_varies_by_a_fifth() {
        assert_eq!([waits(0.0)[1], waits(1.0)[1]], [240, 360]);
    }
}
