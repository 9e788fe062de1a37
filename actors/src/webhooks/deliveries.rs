//! Posts events to a webhook endpoint, and processes the responses.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::time::Timestamp;
use zajil_model::webhook::DisabledReason;
use zajil_model::webhook::{Delivery, DeliveryOutcome, ReceiverResponse};

use super::actor::{EndpointMsg, EndpointState, Phase};
use super::delivery_log::LoggedDelivery;
use super::event::EndpointEvent;
use super::post::ResponseSummary;
use super::progress::FailedAttempt;

/// Delay before another attempt to disable an endpoint.
const DISABLE_RETRY_DELAY: Duration = Duration::from_secs(1);

/// Result of an attempt to deliver an event.
pub(super) struct Attempt {
    delivery: Delivery<EndpointEvent>,
    summary: ResponseSummary,
    response: ReceiverResponse,
}

impl Attempt {
    fn message(
        delivery: Delivery<EndpointEvent>,
        summary: ResponseSummary,
        response: ReceiverResponse,
    ) -> EndpointMsg {
        EndpointMsg::Attempted(Box::new(Self {
            delivery,
            summary,
            response,
        }))
    }
}

impl EndpointState {
    pub(super) fn start_posts(&mut self, now: Timestamp) {
        let (work, node) = (&self.work, &self.work.context.node);
        if node.is_sending_held() {
            // After a restore, the data can contain old events. Do not post them to customers.
            return;
        }
        let is_failing = self.queue.health().failing_since().is_some();
        for delivery in self.queue.next(now, node.chance()) {
            self.in_flight += 1;
            let same = delivery.clone();
            let failed = || {
                let summary =
                    ResponseSummary::none("the delivery failed within Zajil", Duration::ZERO);
                Attempt::message(
                    same,
                    summary,
                    ReceiverResponse::Failed { retry_after: None },
                )
            };
            let (tasks, delivered) = (Arc::clone(work), *self.queue.cursor());
            let post = async move {
                let posted = tasks.deliver(&delivery, delivered, is_failing);
                let (summary, response) = posted.await;
                Attempt::message(delivery, summary, response)
            };
            work.run(&self.posts, post, failed);
        }
    }

    pub(super) fn on_attempted(&mut self, attempt: Attempt) {
        let Attempt {
            delivery: Delivery { id, event },
            mut summary,
            response,
        } = attempt;
        self.in_flight = self.in_flight.saturating_sub(1);
        let context = &self.work.context;
        let (now, chance) = (context.now(), context.node.chance());
        let Some(outcome) = self.queue.finish(id, response, now, chance) else {
            return;
        };
        context.metrics.posted(outcome);
        if outcome == DeliveryOutcome::Delivered {
            summary.text = Box::default();
            if self.queue.retries() == 0 {
                self.last_failure = None;
            }
        } else {
            self.last_failure = Some(FailedAttempt {
                at: now,
                response: summary.clone(),
            });
        }
        self.saver.on_attempt(LoggedDelivery {
            event,
            at: now,
            response: summary,
            outcome,
        });
    }

    /// Disables the endpoint. Then the actor ends.
    pub(super) fn disable(&mut self) {
        self.phase = Phase::Disabling;
        let reason = if self.queue.health().is_gone() {
            DisabledReason::Gone
        } else {
            DisabledReason::Failing
        };
        let work = Arc::clone(&self.work);
        let disable = async move {
            match work.context.disable(&work.record, reason).await {
                Ok(()) => EndpointMsg::Stop,
                Err(error) => {
                    tracing::warn!(endpoint = %work.record.id, %error, "cannot disable a webhook endpoint yet");
                    tokio::time::sleep(DISABLE_RETRY_DELAY).await;
                    EndpointMsg::StillEnabled
                }
            }
        };
        self.work
            .run(&self.stop, disable, || EndpointMsg::StillEnabled);
    }
}
