//! Stores the statuses of a callback, by a group or by the actor of their instance, and slows
//! sending down while they back up.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::timeout;
use zajil_actors_records::identity::recent::RecentLinks;
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::retry::wait_until;
use zajil_actors_runtime::shard_router::CONFIRM_TIMEOUT;
use zajil_model::instance::Instance;
use zajil_model::problem;
use zajil_model::time::Mono;
use zajil_tasks::boxed;
use zajil_transport::TransportEvent;

use super::Instances;
use super::actor::pending_reports::Report;
use super::statuses::plain_statuses;

/// How long the status `sent` waits for the append of the response that it repeats. This leaves
/// half of a callback's time for an append of its own.
const RESPONSE_PATIENCE: Duration = Duration::from_millis(1_500);

/// Interval at which the status checks for that append: short beside the time of an append.
const RESPONSE_POLL_INTERVAL: Duration = Duration::from_millis(25);

impl Instances {
    /// Counts opt-outs for the batches that pause at a share of them.
    pub fn count_opt_outs(&self, instance: &Instance, people: usize) {
        if people > 0 {
            let totals = self.context.totals.of(instance.id);
            totals.add_opt_outs(people as u64);
        }
    }

    pub fn recent_links(&self) -> &RecentLinks {
        &self.context.recent_links
    }

    /// Returns when the outcomes that events report are durable.
    #[boxed]
    pub async fn report(
        &self,
        instance: &Arc<Instance>,
        events: Vec<TransportEvent>,
    ) -> Result<(), EngineError> {
        self.await_repeated_response(&events).await;
        let plain = plain_statuses(&events);
        let is_stored = match plain.and_then(|plain| self.add_statuses(instance.id, &plain, None)) {
            Some(pending) => {
                timeout(CONFIRM_TIMEOUT, self.await_statuses(pending)).await == Ok(true)
            }
            None => self.report_to_actor(instance, events).await?,
        };
        if is_stored {
            return Ok(());
        }
        Err(EngineError::Unavailable(problem::events_not_stored()))
    }

    /// The status `sent` needs no append once the response to its message is durable. So it waits
    /// for that, or a slow database would get one more append for each message. In a store with one
    /// log, that append shares a write and costs less than the wait.
    async fn await_repeated_response(&self, events: &[TransportEvent]) {
        if let [
            TransportEvent::Acked { wa_id, .. },
            TransportEvent::Named { .. },
        ] = events
            && !self.node.store.has_one_log()
            && let Some(id) = self.node.wa_key.message_id(*wa_id)
        {
            let is_over = || {
                let counted = self.context.counted_reports.lock();
                counted.is_confirmed(id) || !counted.has_ack(id)
            };
            let over = timeout(
                RESPONSE_PATIENCE,
                wait_until(RESPONSE_POLL_INTERVAL, is_over),
            );
            // Without a confirmation, the actor stores the status.
            Box::pin(over).await.unwrap_or_default();
        }
    }

    /// Returns whether the outcomes are durable.
    async fn report_to_actor(
        &self,
        instance: &Arc<Instance>,
        events: Vec<TransportEvent>,
    ) -> Result<bool, EngineError> {
        let (guard, begun) = (self.owned_guard(instance)?, self.node.clock.mono());
        for event in &events {
            // Further statuses of this message must go through the actor, too. Otherwise, a later
            // `read` could reach the log first, and the feed would leave this status out.
            if let TransportEvent::Received { wa_id, .. } | TransportEvent::Refused { wa_id, .. } =
                event
                && let Some(id) = self.node.wa_key.message_id(*wa_id)
                && id.issuing_shard() == instance.id.shard()
            {
                self.context.counted_reports.lock().leave_to_actor(id);
            }
        }
        let (stored, reply) = oneshot::channel();
        self.context.add_report(&guard, Report { events, stored });
        let is_stored = matches!(timeout(CONFIRM_TIMEOUT, reply).await, Ok(Ok(())));
        self.brake_if_late(begun);
        Ok(is_stored)
    }

    /// Pauses sending if many callbacks wait as long as the one that began to wait at `begun`.
    pub(super) fn brake_if_late(&self, begun: Mono) {
        let (now, claim_delay) = (self.node.clock.mono(), self.node.store.claim_delay());
        let mut brake = self.context.callback_brake.lock();
        let was_slowing = brake.is_slowing(now);
        if brake
            .on_stored(now.since(begun), claim_delay, now)
            .is_some()
        {
            self.node.metrics.slowed.increment(1);
            if !was_slowing {
                tracing::warn!(
                    "statuses arrive faster than they are stored, so sending slows down"
                );
            }
        }
    }
}
