//! Applies the state of batches (running, paused, cancelled) to the messages that this instance
//! sends for them.
//!
//! These messages of a batch are called its *part* in this instance.

use tokio::sync::oneshot::Sender;
use zajil_model::id::{BatchId, InstanceId};
use zajil_model::message::{MessageRef, Queue};

use crate::batch::PartState;
use crate::instance::actor::InstanceState;
use crate::instance::actor::inbox::PartGrowth;
use crate::instance::actor::part_status::PartChange;
use crate::instance::actor::requests::answer;
use crate::instance::context::InstanceContext;

/// Returns the batches with unsettled rows for an instance. Returns none if the store fails: the
/// actors of the batches notify the instance later.
pub(super) async fn read_unsettled(context: &InstanceContext, id: InstanceId) -> Vec<BatchId> {
    let backlogs = context.node.store.backlogs().await.unwrap_or_else(|error| {
        tracing::error!(instance = %id, %error, "cannot read the batches with work for an instance");
        Vec::new()
    });
    let of_instance = backlogs
        .into_iter()
        .filter(|backlog| backlog.instance == id);
    let parts = of_instance.filter_map(|backlog| match backlog.queue {
        Queue::Part(batch) => Some(batch),
        Queue::High | Queue::Normal => None,
    });
    parts.collect()
}

impl InstanceState {
    pub(super) fn on_part_grew(&mut self, batch: BatchId) {
        let was_purged = self.cancelled.include_all_queues();
        match self.inbox.part_grew(batch, was_purged) {
            PartGrowth::Noted => {}
            PartGrowth::CheckAgain => self.me.check_part_again(batch),
            PartGrowth::ReadState => self.read_part(batch),
        }
    }

    /// Reads the state of a part from the row of its batch.
    pub(super) fn read_part(&mut self, batch: BatchId) {
        self.inbox.begin_part_read(batch);
        self.me.read_part(batch);
    }

    pub(super) fn on_part_read(&mut self, batch: BatchId, part: Option<PartState>) {
        match part {
            Some(part) => {
                self.inbox.on_part_read(batch, self.cancelled.purged());
                self.apply_part_state(batch, part, None);
            }
            None => self.inbox.remove_part(batch),
        }
    }

    /// Applies a state that the batch sent.
    pub(super) fn on_part(&mut self, batch: BatchId, part: PartState, reply: Sender<bool>) {
        self.apply_part_state(batch, part, Some(reply));
        if self.inbox.needs_part_read(batch) {
            self.read_part(batch);
        }
    }

    fn apply_part_state(&mut self, batch: BatchId, part: PartState, reply: Option<Sender<bool>>) {
        let queue = Queue::Part(batch);
        let change = self.inbox.apply_part(batch, part);
        self.window.set_paused(queue, self.inbox.is_held(queue));
        if change == PartChange::Cancel {
            return self.cancel_part(batch, reply);
        }
        self.requeue_prepared(queue);
        if change == PartChange::Expiry {
            let expires_at = |message: &MessageRef| self.inbox.expires_at(message);
            self.window.refresh_expiry(queue, expires_at, self.me.now());
            self.schedule.request_read();
        }
        if let Some(reply) = reply {
            answer(reply, true);
        }
    }

    /// Cancels the unsettled messages of a part. If no caller waits for the result, repeats the
    /// cancel until it is durable.
    fn cancel_part(&mut self, batch: BatchId, reply: Option<Sender<bool>>) {
        let reply = reply.unwrap_or_else(|| self.me.retry_cancel(batch));
        self.cancel_all(Some(Queue::Part(batch)), move |result| {
            answer(reply, result.is_ok());
        });
    }
}
