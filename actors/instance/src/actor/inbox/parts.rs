//! The batch parts of an inbox: their states, and the gates of their queues.

use zajil_actors_records::batch_parts::{PartPhase, PartState};
use zajil_model::batch::turn::brake::{Brake, BrakeCause};
use zajil_model::id::{BatchId, MessageId};
use zajil_model::message::{MessageRef, Queue};
use zajil_model::time::Timestamp;
use zajil_storage::CohortBacklog;

use super::{Inbox, InboxQueue, NEVER};
use crate::actor::part_status::{Gate, PartChange, PartStatus};
use crate::actor::queue_reader::LAST;

impl Inbox {
    pub(in crate::actor) fn gate(&self, queue: Queue) -> Gate {
        match (queue, queue.batch().and_then(|_| self.queues.get(&queue))) {
            (_, Some(entry)) => entry.gate,
            (Queue::Cohort(..), None) => Gate::Held,
            (_, None) => Gate::Open,
        }
    }

    pub(crate) fn is_held(&self, queue: Queue) -> bool {
        self.gate(queue) != Gate::Open
    }

    pub(crate) fn is_cancelled(&self, queue: Queue) -> bool {
        queue
            .batch()
            .is_some_and(|batch| self.gate(Queue::Part(batch)) == Gate::Cancelled)
    }

    /// Whether a batch that has begun is paused, outside its sending hours, or waits for its audience.
    pub(crate) fn has_stopped_rows(&self) -> bool {
        let (mut parts, mut queues) = (self.parts.values(), self.queues.values());
        parts.any(|part| part.is_in(PartPhase::Paused))
            || queues
                .any(|entry| matches!(entry.gate, Gate::Closed(_) | Gate::Unchecked | Gate::Braked))
    }

    pub(crate) fn part_state(&self, batch: BatchId) -> Option<&PartState> {
        self.parts.get(&batch)?.state()
    }

    pub(crate) fn brake(&self, queue: Queue) -> Option<Brake> {
        self.parts.get(&queue.batch()?)?.brakes.get(&queue).copied()
    }

    /// Returns why a queue of a batch is braked.
    pub(crate) fn brake_cause(&self, batch: BatchId, now: Timestamp) -> Option<BrakeCause> {
        let mut brakes = self.parts.get(&batch)?.brakes.values();
        brakes.find_map(|brake| brake.cause(now))
    }

    /// Whether a queue may be open although its own zone is closed.
    pub(crate) fn opens_for_moved_rows(&self, queue: Queue) -> bool {
        let part = queue.batch().and_then(|batch| self.parts.get(&batch));
        part.is_some_and(|part| part.moved_zones(queue).next().is_some())
    }

    pub(crate) fn is_read_to_end(&self, queue: Queue) -> bool {
        self.queues
            .get(&queue)
            .is_some_and(|entry| entry.reader.is_at_end())
    }

    /// Returns when the first moved row of a batch can leave, unless it has other open rows.
    pub(crate) fn moved_rows_leave_at(
        &self,
        batch: BatchId,
        has_rows: impl Fn(Queue) -> bool,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let part = self
            .parts
            .get(&batch)
            .filter(|part| !part.moved.is_empty())?;
        let mut times = Vec::new();
        for (queue, entry) in &self.queues {
            if queue.batch() == Some(batch) && entry.gate == Gate::Open && has_rows(*queue) {
                let hours = part
                    .moved_zones(*queue)
                    .filter_map(|zone| part.state()?.hours_in(Some(zone)));
                times.push(hours.map(|hours| hours.span(now).opens_at()).min()??);
            }
        }
        times.into_iter().min()
    }

    pub(crate) fn last_sent(&self, queue: Queue) -> Option<&MessageRef> {
        self.parts.get(&queue.batch()?)?.last_sent.as_ref()
    }

    /// Returns the time from which a message may be sent. A row waits for the start of its batch.
    pub(crate) fn due_at(&self, message: &MessageRef) -> Timestamp {
        let part = message
            .chunk()
            .queue
            .batch()
            .and_then(|batch| self.parts.get(&batch));
        message
            .due_at()
            .max(part.and_then(PartStatus::started_at).unwrap_or_default())
    }

    pub(crate) fn expires_at(&self, message: &MessageRef) -> Timestamp {
        if self.awaits_release {
            return NEVER;
        }
        let (chunk, message) = (message.chunk(), message.message());
        let Some(batch) = chunk.queue.batch() else {
            return message.expires_at(chunk.created_at);
        };
        self.parts
            .get(&batch)
            .and_then(|part| part.expires_at(message.ttl_seconds))
            .unwrap_or(NEVER)
    }

    /// Continues with the new rows of a part. `was_purged` says whether this actor has cancelled
    /// all queues. If so, the readers have skipped to the id of the cancel, and the new rows may
    /// have lower ids. Returns whether the state or the cohorts of the part have to be read.
    pub(crate) fn part_grew(&mut self, batch: BatchId, was_purged: bool) -> bool {
        let part = self.part(batch);
        // For a cancelled part, reading the state repeats the cancel, which then covers the new rows.
        let is_known = part.was_read() && !part.is_in(PartPhase::Cancelled);
        let has_cohorts = part.has_cohorts();
        for (_, InboxQueue { reader, .. }) in self.queues_of(batch) {
            if was_purged && is_known {
                // Reading from the start adds no duplicates: messages that were read and still wait
                // are in the window, which ignores repeated ids.
                reader.restart(None);
            }
            reader.read_on();
        }
        !is_known || has_cohorts
    }

    pub(crate) fn begin_part_read(&mut self, batch: BatchId) {
        self.part(batch).begin_read();
    }

    /// Ends a read of the state of a part. `purged` is the id up to which all queues were
    /// cancelled. Each new queue gets an expiry scan up to this id.
    pub(crate) fn on_part_read(
        &mut self,
        batch: BatchId,
        cohorts: &[CohortBacklog],
        purged: Option<MessageId>,
    ) {
        self.forget_ended_cohorts();
        let mut new = Vec::from_iter(self.part(batch).on_read().then_some(Queue::Part(batch)));
        for cohort in cohorts {
            let queue = Queue::Cohort(batch, cohort.cohort);
            if !self.queues.contains_key(&queue) {
                self.queues
                    .entry(queue)
                    .or_default()
                    .reader
                    .set_unseen(cohort.processing);
                new.push(queue);
            }
        }
        if let Some(last) = purged {
            for queue in new {
                self.queues
                    .entry(queue)
                    .or_default()
                    .reader
                    .schedule_scan(last);
            }
        }
    }

    /// Removes a part whose batch does not exist.
    pub(crate) fn remove_part(&mut self, batch: BatchId) {
        self.parts.remove(&batch);
        self.queues.retain(|queue, _| queue.batch() != Some(batch));
    }

    pub(crate) fn needs_part_read(&self, batch: BatchId) -> bool {
        self.parts.get(&batch).is_some_and(PartStatus::needs_read)
    }

    /// Applies the time to a part, and a state unless a newer one is known. Also returns the queues
    /// whose gate has changed.
    pub(in crate::actor) fn update_part(
        &mut self,
        batch: BatchId,
        state: Option<PartState>,
        now: Timestamp,
    ) -> (PartChange, Vec<(Queue, Gate)>) {
        let part = self.part(batch);
        let mut change = state.map_or(PartChange::Nothing, |state| part.apply(state));
        if part.check_end(now) && change == PartChange::Nothing {
            change = PartChange::Expiry;
        }
        let mut changed = Vec::new();
        for (queue, entry) in self
            .queues
            .iter_mut()
            .filter(|(queue, _)| queue.batch() == Some(batch))
        {
            let before = entry.gate;
            (entry.gate, entry.changes_at) = self.parts[&batch].gate(*queue, now);
            if change == PartChange::Expiry {
                entry.reader.forget_expiries();
            }
            match entry.gate {
                gate if gate == before => continue,
                Gate::Cancelled => entry.reader.schedule_scan(LAST),
                // Its rows leave the window.
                Gate::Closed(_) => entry.reader.reload(),
                Gate::Open | Gate::Unchecked | Gate::Braked | Gate::Held => {}
            }
            changed.push((*queue, entry.gate));
        }
        let next = self
            .queues
            .values()
            .filter_map(|entry| entry.changes_at)
            .min();
        self.gates_valid = next.map(|next| now..next);
        (change, changed)
    }

    /// Returns the parts whose gates may be wrong, because time has passed or the clock was set back.
    pub(crate) fn outdated_parts(&mut self, now: Timestamp) -> Vec<BatchId> {
        if self
            .gates_valid
            .take_if(|valid| !valid.contains(&now))
            .is_none()
        {
            return Vec::new();
        }
        let timed = self
            .queues
            .iter()
            .filter(|(queue, entry)| queue.cohort().is_none() && entry.changes_at.is_some());
        timed.filter_map(|(queue, _)| queue.batch()).collect()
    }

    pub(crate) fn gates_change_at(&self) -> Option<Timestamp> {
        Some(self.gates_valid.as_ref()?.end)
    }

    /// Returns the number of cohorts that are open and have unread rows.
    pub(crate) fn busy_cohorts(&self) -> usize {
        let cohorts = self
            .queues
            .iter()
            .filter(|(queue, _)| queue.cohort().is_some());
        cohorts
            .filter(|(_, entry)| entry.gate == Gate::Open && !entry.reader.is_at_end())
            .count()
    }

    /// An actor may run for months, and a batch may have hundreds of cohorts.
    fn forget_ended_cohorts(&mut self) {
        self.queues.retain(|queue, entry| {
            let Queue::Cohort(batch, _) = queue else {
                return true;
            };
            let is_scanned = entry.gate != Gate::Cancelled || entry.reader.next_expiry().is_none();
            !(self.parts[batch].has_ended() && entry.is_idle(*queue) && is_scanned)
        });
    }

    pub(in crate::actor) fn part(&mut self, batch: BatchId) -> &mut PartStatus {
        self.queues.entry(Queue::Part(batch)).or_default();
        self.parts.entry(batch).or_default()
    }

    fn queues_of(&mut self, batch: BatchId) -> impl Iterator<Item = (&Queue, &mut InboxQueue)> {
        self.queues
            .iter_mut()
            .filter(move |(queue, _)| queue.batch() == Some(batch))
    }
}
