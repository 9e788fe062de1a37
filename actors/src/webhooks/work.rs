//! Background tasks of a webhook endpoint, which send their results to its actor.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use ractor::ActorRef;
use tokio_util::sync::CancellationToken;
use zajil_model::webhook::Delivery;

use super::actor::EndpointMsg;
use super::context::{EndpointContext, EndpointPorts};
use super::event::EndpointEvent;
use super::post::{PostResult, post};
use super::post_slots::OwnSlots;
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
    pub(super) slots: OwnSlots,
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

    /// Posts events. `delivered` is the position in the change feed up to which the endpoint got
    /// all events. `is_failing` says whether the last post found the receiver unavailable.
    pub(super) async fn deliver(
        &self,
        delivery: &Delivery<EndpointEvent>,
        delivered: FeedCursor,
        is_failing: bool,
    ) -> PostResult {
        let (context, clock) = (&self.context, &*self.context.node.clock);
        let bodies = self.bodies(&delivery.events, delivered).await;
        let content = self.ports.content(&self.record, bodies, clock.now());
        let begun = clock.mono();
        let _slot = context.slots.wait(&self.slots, is_failing).await;
        if delivery.is_new {
            let now = clock.now();
            let delays = delivery
                .events
                .iter()
                .map(|event| now.since(event.event.at()));
            delays.for_each(|delay| context.metrics.delay.record(delay));
        }
        let result = post(&*self.ports.client, clock, &self.receiver, content).await;
        // Include the wait for a slot, so that an endpoint starts no more posts than it gets slots.
        let took = clock.mono().since(begun);
        PostResult { took, ..result }
    }

    /// Returns the id and the body of each event. Only these are kept while waiting for the
    /// receiver: a message would keep its whole chunk in memory.
    async fn bodies(
        &self,
        events: &[EndpointEvent],
        delivered: FeedCursor,
    ) -> Vec<(String, Bytes)> {
        loop {
            let details = self.context.details(self.record.account, events, delivered);
            match details.await {
                Ok(details) => {
                    let bodies = details
                        .iter()
                        .map(|details| self.ports.format.body(details));
                    let ids = events.iter().map(EndpointEvent::webhook_id);
                    return ids.zip(bodies).collect();
                }
                Err(error) => {
                    // The endpoint did not cause this error, so the delivery waits instead of
                    // failing.
                    tracing::warn!(endpoint = %self.record.id, %error, "cannot read an event yet");
                    tokio::time::sleep(READ_RETRY_DELAY).await;
                }
            }
        }
    }
}
