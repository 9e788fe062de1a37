//! Applies the state of batches (running, paused, cancelled) to the messages that this instance
//! sends for them.
//!
//! These messages of a batch are called its *part* in this instance.

use std::collections::BTreeSet;

use tokio::sync::oneshot::Sender;
use zajil_actors_records::batch_parts::PartState;
use zajil_model::batch::turn::Tally;
use zajil_model::batch::turn::brake::Brake;
use zajil_model::id::{BatchId, InstanceId, MessageId};
use zajil_model::message::{MessageRef, Queue};
use zajil_model::problem::Problem;
use zajil_model::time::Timestamp;
use zajil_storage::CohortBacklog;

use crate::actor::InstanceState;
use crate::actor::part_status::{Gate, PartChange};
use crate::actor::queue_checks::QueueChecks;
use crate::actor::requests::answer;
use crate::context::InstanceContext;

/// Returns the batches with unsettled rows for an instance. Returns none if the store fails: the
/// actors of the batches notify the instance later.
pub(super) async fn read_unsettled(context: &InstanceContext, id: InstanceId) -> Vec<BatchId> {
    let backlogs = context.node.store.backlogs().await.unwrap_or_else(|error| {
        tracing::error!(instance = %id, %error, "cannot read the campaigns with work for a number");
        Vec::new()
    });
    let of_instance = backlogs
        .into_iter()
        .filter(|backlog| backlog.instance == id);
    let parts: BTreeSet<_> = of_instance
        .filter_map(|backlog| backlog.queue.batch())
        .collect();
    parts.into_iter().collect()
}

impl InstanceState {
    pub(super) fn on_part_grew(&mut self, batch: BatchId) {
        let was_purged = self.cancelled.include_all_queues();
        if self.inbox.part_grew(batch, was_purged) {
            self.read_part(batch);
        }
    }

    /// Reads the state of a part from the row of its batch.
    pub(super) fn read_part(&mut self, batch: BatchId) {
        self.inbox.begin_part_read(batch);
        self.me.read_part(batch);
    }

    pub(super) fn on_part_read(
        &mut self,
        batch: BatchId,
        part: Option<Box<(PartState, Vec<CohortBacklog>)>>,
    ) {
        match part.map(|part| *part) {
            Some((part, cohorts)) => {
                self.inbox
                    .on_part_read(batch, &cohorts, self.cancelled.purged());
                self.update_part(batch, Some(part), None);
                // A cohort that was forgotten may have been open then.
                for queue in cohorts
                    .iter()
                    .map(|counts| Queue::Cohort(batch, counts.cohort))
                {
                    self.window.set_paused(queue, self.inbox.is_held(queue));
                }
            }
            None => self.inbox.remove_part(batch),
        }
    }

    /// Applies a state that the batch sent.
    pub(super) fn on_part(&mut self, batch: BatchId, part: PartState, reply: Sender<bool>) {
        self.update_part(batch, Some(part), Some(reply));
        if self.inbox.needs_part_read(batch) {
            self.read_part(batch);
        }
    }

    /// Opens and closes cohorts, and ends parts and their waits, when it is time.
    pub(super) fn follow_parts(&mut self, now: Timestamp) {
        for batch in self.inbox.outdated_parts(now) {
            self.update_part(batch, None, None);
            self.queue_checks = QueueChecks::new();
        }
        self.part_rates.release_due(&mut self.window, now);
    }

    /// Notes a row that waits for the zone to which its contact has moved. The hours of that zone
    /// may never overlap with those of its queue.
    pub(super) fn on_moved_row(&mut self, queue: Queue, id: MessageId) {
        let zone = self.judged(id).and_then(|row| row.moved_to);
        let Some((batch, zone)) = queue.batch().zip(zone) else {
            return;
        };
        let is_last =
            self.inbox.is_read_to_end(queue) && self.window.ready_of(queue).next().is_none();
        let moved = self.inbox.part(batch).moved.entry(queue).or_default();
        let is_new = moved.zones.insert(zone) || (is_last && !moved.are_last);
        moved.are_last |= is_last;
        if is_new {
            self.update_part(batch, None, None);
        }
    }

    /// Decides by the verdicts on the next rows of a queue whether it waits. Returns whether it does.
    pub(super) fn set_brake(&mut self, queue: Queue, found: Result<Tally, &Problem>) -> bool {
        let (before, now) = (self.inbox.brake(queue), self.me.now());
        let brake = Brake::after(before, found.ok(), now);
        let Some(batch) = queue.batch().filter(|_| before != brake) else {
            return brake.is_some();
        };
        if let (None, Some(cause)) = (before, brake.and_then(|brake| brake.cause(now))) {
            let error = found.err().map(ToString::to_string);
            tracing::warn!(%batch, ?cause, error, "a campaign waits for its contacts");
        }
        let part = self.inbox.part(batch);
        part.brakes.remove(&queue);
        part.brakes.extend(brake.map(|brake| (queue, brake)));
        let checked_at = part.state().and_then(|state| state.rules.checked_at);
        if let Some(seen) = checked_at.filter(|_| brake.is_some_and(Brake::is_overdue)) {
            self.me
                .context
                .batches
                .end_wait(self.me.instance.account, batch, seen);
        }
        self.update_part(batch, None, None);
        brake.is_some()
    }

    fn update_part(
        &mut self,
        batch: BatchId,
        part: Option<PartState>,
        reply: Option<Sender<bool>>,
    ) {
        let (queue, now) = (Queue::Part(batch), self.me.now());
        let (change, gates) = self.inbox.update_part(batch, part, now);
        for (queue, gate) in &gates {
            self.window.set_paused(*queue, *gate != Gate::Open);
            if matches!(gate, Gate::Closed(_)) {
                // For hours, its rows would take the place of open cohorts.
                self.window.evict(*queue, now);
            }
        }
        if let Some(part) = self.inbox.part_state(batch) {
            self.me.handle.last_slots.follow(batch, part, now);
            if change == PartChange::Expiry || !gates.is_empty() {
                self.part_rates.set(batch, part, &mut self.window, now);
            }
        }
        if change == PartChange::Cancel {
            return self.cancel_part(batch, reply);
        }
        self.requeue_prepared(queue);
        if change == PartChange::Expiry {
            let expires_at = |message: &MessageRef| self.inbox.expires_at(message);
            self.window
                .refresh(queue, self.part_rates.applies_to(queue), expires_at, now);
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
