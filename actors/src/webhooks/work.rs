//! Background tasks of a webhook endpoint, which send their results to its actor.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use ractor::ActorRef;
use tokio_util::sync::CancellationToken;
use zajil_model::webhook::{Delivery, ReceiverResponse};

use super::actor::EndpointMsg;
use super::context::{EndpointContext, EndpointPorts};
use super::event::EndpointEvent;
use super::post::{ResponseSummary, post};
use super::post_slots::OwnSlot;
use super::receiver::Receiver;
use super::record::EndpointRecord;
use crate::feed::FeedCursor;

#[cfg(test)]
mod tests;

/// Delay before another attempt to read events or their data.
pub(super) const READ_RETRY_DELAY: Duration = Duration::from_secs(1);

pub(super) struct EndpointWork {
    pub(super) context: Arc<EndpointContext>,
    pub(super) ports: EndpointPorts,
    pub(super) record: Arc<EndpointRecord>,
    pub(super) receiver: Receiver,
    /// Lets one post begin even if all shared slots are in use.
    pub(super) slot: OwnSlot,
    pub(super) myself: ActorRef<EndpointMsg>,
}

impl EndpointWork {
    /// Runs a task, and sends its result to the actor. If the task panics, sends the result of
    /// `failed` instead. Sends nothing if `stop` is cancelled before the task ends.
    pub(super) fn run(
        &self,
        stop: &CancellationToken,
        task: impl Future<Output = EndpointMsg> + Send + 'static,
        failed: impl FnOnce() -> EndpointMsg + Send + 'static,
    ) {
        // Box the task first: it takes kilobytes, and each of the futures around it would copy
        // them.
        let task = AssertUnwindSafe(Box::pin(task)).catch_unwind();
        let (stop, myself, endpoint) = (stop.clone(), self.myself.clone(), self.record.id);
        self.context.node.tasks.spawn(async move {
            let result = match stop.run_until_cancelled(task).await {
                Some(Ok(result)) => result,
                Some(Err(_)) => {
                    tracing::error!(%endpoint, "a task of a webhook endpoint panicked");
                    failed()
                }
                None => return,
            };
            // If the actor has ended, the next one repeats what is not stored.
            myself.send_message(result).ok();
        });
    }

    /// Posts an event. `delivered` is the position in the change feed up to which the endpoint got
    /// all events. `is_failing` says whether the last post failed.
    pub(super) async fn deliver(
        &self,
        delivery: &Delivery<EndpointEvent>,
        delivered: FeedCursor,
        is_failing: bool,
    ) -> (ResponseSummary, ReceiverResponse) {
        let (context, event) = (&self.context, &delivery.event);
        let body = loop {
            let details = context.details(self.record.account, event, delivered);
            match details.await {
                // Keep only the body while waiting for the receiver. The message would keep its
                // whole chunk (messages that were accepted together) in memory.
                Ok(details) => break self.ports.format.body(&details),
                Err(error) => {
                    // The endpoint did not cause this error, so the delivery waits instead of
                    // failing.
                    tracing::warn!(endpoint = %self.record.id, %error, "cannot read an event yet");
                    tokio::time::sleep(READ_RETRY_DELAY).await;
                }
            }
        };
        let _slot = context.slots.wait(&self.slot, is_failing).await;
        if delivery.id.is_new() {
            let delay = context.now().since(event.event.at());
            context.metrics.first_attempt(delay);
        }
        let (egress, clock) = (&self.ports.egress, &*context.node.clock);
        post(egress, clock, &self.receiver, &event.webhook_id(), body).await
    }
}
