//! Consequences of a failed webhook delivery, for the event and for the endpoint.

use std::time::Duration;

use super::DeliveryQueue;
use crate::time::Timestamp;
use crate::webhook::delivery::Source;
use crate::webhook::{DeliveryOutcome, MAX_FAILURES, MAX_FAILURES_IF_FULL};

/// Wait after a failed early attempt, before the next early attempt for any event. As soon as the
/// endpoint accepts one event, up to a thousand retries are due early. If the endpoint has gone
/// down again, it must not get them all at once.
const EARLY_FAILURE_WAIT: Duration = Duration::from_secs(1);

impl<E, C> DeliveryQueue<E, C> {
    /// Records the failure of a delivery that is no longer in flight. `successes` is the number of
    /// successful deliveries to the endpoint when the failed one began.
    pub(super) fn fail(
        &mut self,
        source: Source,
        successes: u64,
        retry_after: Option<Duration>,
        chance: f64,
    ) -> Option<DeliveryOutcome> {
        let (was_full, was_outage) = (self.is_full(), self.health.is_outage());
        if was_full && matches!(source, Source::Feed(_)) {
            // There is no room for another retry. The event stays in the feed, as if it were new.
            self.health.on_failure(false, retry_after, self.now);
            return Some(DeliveryOutcome::RetryAt(self.after_pause(self.now)));
        }
        let mut retry = self.take(source)?;
        let is_suspect = retry.is_suspect(&self.health);
        self.health.on_failure(is_suspect, retry_after, self.now);
        if !was_outage {
            if retry.is_early(self.now) {
                self.early_from = self.now + EARLY_FAILURE_WAIT;
            }
            retry.on_failure(is_suspect, successes, self.now, chance);
            if is_suspect && retry.failures >= allowed_failures(was_full) {
                return Some(DeliveryOutcome::GivenUp);
            }
            if retry_after.is_some() && retry.failures == 1 {
                // The pause that the receiver asked for already delays all events of the endpoint.
                // So this event needs no wait of its own, and remains the next event of its chat.
                retry.next_at = self.now;
            }
        }
        let at = self.after_pause(self.due_at(&retry));
        self.add_retry(retry);
        Some(DeliveryOutcome::RetryAt(at))
    }

    fn after_pause(&self, at: Timestamp) -> Timestamp {
        at.max(self.health.paused_until())
    }
}

const fn allowed_failures(is_full: bool) -> u32 {
    if is_full {
        MAX_FAILURES_IF_FULL
    } else {
        MAX_FAILURES
    }
}
