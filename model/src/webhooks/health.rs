//! Health of a webhook endpoint: outages and pauses.
//!
//! After some failures without a success between them, an *outage* is assumed. During an outage,
//! single deliveries probe the endpoint until one succeeds. If the receiver runs and refuses, it
//! also gets the new events.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// Number of failures without a success between them after which an outage is assumed. A few bad
/// events in a row, or a restart of the receiver, cause fewer failures.
pub const OUTAGE_AFTER: u32 = 10;

/// The wait for the next probe is the length of the outage so far, divided by this number. So a
/// receiver that was down for a minute gets its events after a few seconds, and a long outage costs
/// few requests.
const PROBE_WAIT_DIVISOR: u32 = 10;

/// Minimum wait between two probes. A receiver that restarts needs some seconds.
pub const MIN_PROBE_WAIT: Duration = Duration::from_secs(5);

/// Maximum wait between two probes. So events continue at most this long after the receiver has
/// recovered from an outage.
pub const MAX_PROBE_WAIT: Duration = Duration::from_mins(5);

/// Maximum time for which a receiver can postpone all deliveries with `Retry-After`. A mistake in
/// that header must not stop an endpoint for days.
pub const MAX_RETRY_AFTER: Duration = Duration::from_secs(3_600);

/// Time without a success after which an endpoint must be disabled. Five days are enough for a long
/// weekend, and one more day to notice the problem.
pub const DISABLED_AFTER: Duration = Duration::from_secs(5 * 86_400);

/// Minimum number of failures before an endpoint must be disabled. Five days of probes cause more
/// failures. If there are fewer, the clock jumped, or this node itself was down.
const MIN_FAILURES_TO_DISABLE: u32 = 100;

/// Successes and failures of one endpoint.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndpointHealth {
    successes: u64,
    /// Failures since the last success. Before an outage, failures that an event itself probably
    /// caused do not count.
    failures: u32,
    /// Time of the first failure that counts in `failures`.
    failing_since: Option<Timestamp>,
    paused_until: Timestamp,
    /// Whether the last post was refused. During a pause that the receiver needs, it stays `false`.
    #[serde(default)]
    is_refusing: bool,
    /// The endpoint answered that it no longer exists.
    gone: bool,
}

impl EndpointHealth {
    /// Returns the time of the first failure since the last success.
    pub const fn failing_since(&self) -> Option<Timestamp> {
        self.failing_since
    }

    pub const fn is_outage(&self) -> bool {
        self.failures >= OUTAGE_AFTER
    }

    /// Returns whether the last post got no response, or one which says that the receiver is down
    /// or overloaded.
    pub const fn is_unavailable(&self) -> bool {
        self.failing_since.is_some() && !self.is_refusing
    }

    /// Whether the endpoint answered that it no longer exists.
    pub const fn is_gone(&self) -> bool {
        self.gone
    }

    /// Returns whether the endpoint must be disabled: it is gone, or nothing succeeded for 5 days.
    pub fn must_disable(&self, now: Timestamp) -> bool {
        let is_long = |since: Timestamp| now.since(since) >= DISABLED_AFTER;
        let is_dead = self.failures >= MIN_FAILURES_TO_DISABLE;
        self.gone || (is_dead && self.failing_since.is_some_and(is_long))
    }

    pub(super) const fn successes(&self) -> u64 {
        self.successes
    }

    pub(super) const fn failures(&self) -> u32 {
        self.failures
    }

    pub(super) const fn is_refusing(&self) -> bool {
        self.is_refusing
    }

    /// Returns the time before which nothing may be sent, except new events to a receiver that
    /// refuses.
    pub(super) const fn paused_until(&self) -> Timestamp {
        self.paused_until
    }

    pub(super) fn on_success(&mut self) {
        self.successes += 1;
        self.failures = 0;
        self.failing_since = None;
        if std::mem::take(&mut self.is_refusing) {
            // The pause was only the wait for the next probe.
            self.paused_until = Timestamp::default();
        }
    }

    /// `is_suspect` means that the event itself probably caused the failure.
    pub(super) fn on_refusal(&mut self, is_suspect: bool, now: Timestamp) {
        self.is_refusing |= self.paused_until <= now;
        self.on_failure(is_suspect, None, now);
    }

    /// `retry_after` is the wait that the receiver asked for.
    pub(super) fn on_unavailable(
        &mut self,
        is_suspect: bool,
        retry_after: Option<Duration>,
        now: Timestamp,
    ) {
        self.is_refusing = false;
        self.on_failure(is_suspect, retry_after, now);
    }

    fn on_failure(&mut self, is_suspect: bool, retry_after: Option<Duration>, now: Timestamp) {
        if !is_suspect || self.is_outage() {
            self.failures = self.failures.saturating_add(1);
            self.failing_since.get_or_insert(now);
        }
        let retry_after = retry_after.unwrap_or_default().min(MAX_RETRY_AFTER);
        let wait = retry_after.max(self.probe_wait(now));
        if !wait.is_zero() {
            self.paused_until = self.paused_until.max(now + wait);
        }
    }

    /// Returns the wait until the next probe, or zero if there is no outage.
    fn probe_wait(&self, now: Timestamp) -> Duration {
        // Deliveries that were in flight when the pause began may fail during the pause. These
        // failures do not prolong it.
        if !self.is_outage() || now < self.paused_until {
            return Duration::ZERO;
        }
        let lasted = self.failing_since.map(|since| now.since(since));
        let part = lasted.unwrap_or_default() / PROBE_WAIT_DIVISOR;
        part.clamp(MIN_PROBE_WAIT, MAX_PROBE_WAIT)
    }

    pub(super) const fn on_gone(&mut self) {
        self.gone = true;
    }

    /// Adjusts all times after the clock was set back to `now`, by the duration `back`.
    pub(super) fn on_clock_set_back(&mut self, back: Duration, now: Timestamp) {
        self.paused_until = self.paused_until - back;
        self.failing_since = self.failing_since.map(|since| since.min(now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    fn outage(now: Timestamp) -> EndpointHealth {
        let mut health = EndpointHealth::default();
        for _ in 0..OUTAGE_AFTER {
            health.on_failure(false, None, now);
        }
        health
    }

    fn wait_after_failure(health: &mut EndpointHealth, now: Timestamp) -> u64 {
        health.on_failure(false, None, now);
        health.paused_until().since(now).as_secs()
    }

    #[test]
    fn ten_failures_without_a_success_are_an_outage() {
        let mut health = outage(NOW);
        assert!(health.is_outage());
        assert_eq!(health.paused_until(), NOW + MIN_PROBE_WAIT);

        health.on_success();

        assert!(!health.is_outage());
        assert_eq!(health.failing_since(), None);
    }

    #[test]
    fn probes_wait_a_tenth_of_the_outage_up_to_five_minutes() {
        let mut health = outage(NOW);

        let waits = [10, 100, 1_000, 10_000, 100_000]
            .map(|seconds| wait_after_failure(&mut health, NOW + Duration::from_secs(seconds)));

        assert_eq!(waits, [5, 10, 100, 300, 300]);
    }

    #[test]
    fn failures_during_a_pause_do_not_prolong_it() {
        let mut health = outage(NOW);

        let wait = wait_after_failure(&mut health, NOW + Duration::from_secs(3));

        assert_eq!(wait, 2);
    }

    #[test]
    fn bad_events_cause_no_outage() {
        let mut health = EndpointHealth::default();

        (0..1_000).for_each(|_| health.on_failure(true, None, NOW));

        assert!(!health.is_outage());
        assert_eq!(health.failing_since(), None);
    }

    #[test]
    fn endpoint_can_ask_for_a_pause_of_up_to_an_hour() {
        let pause = |seconds| {
            let mut health = EndpointHealth::default();
            health.on_failure(false, Some(Duration::from_secs(seconds)), NOW);
            health.paused_until().since(NOW).as_secs()
        };

        assert_eq!([0, 30, 86_400].map(pause), [0, 30, 3_600]);
    }

    #[test]
    fn late_refusal_does_not_end_a_requested_pause() {
        let mut health = EndpointHealth::default();
        health.on_unavailable(false, Some(MIN_PROBE_WAIT), NOW);

        health.on_refusal(false, NOW);
        health.on_success();

        assert_eq!(health.paused_until(), NOW + MIN_PROBE_WAIT);
    }

    #[test]
    fn endpoint_is_disabled_after_five_days_of_failures() {
        let mut health = outage(NOW);
        let late = NOW + DISABLED_AFTER;
        assert!(!health.must_disable(late), "the clock may have jumped");

        (OUTAGE_AFTER..MIN_FAILURES_TO_DISABLE).for_each(|_| health.on_failure(false, None, NOW));

        assert!(health.must_disable(late));
        assert!(!health.must_disable(late - Duration::from_secs(1)));
        health.on_success();
        assert!(!health.must_disable(late));
    }
}
