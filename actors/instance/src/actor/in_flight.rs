//! Messages in flight: submitted, with no answer of the transport yet.

use std::collections::VecDeque;
use std::time::Duration;

use rustc_hash::{FxHashMap, FxHashSet};
use zajil_model::id::MessageId;
use zajil_model::instance::send_window::KEPT_CAPACITY;
use zajil_model::message::wa_id::WaId;
use zajil_model::people::address::Address;
use zajil_model::time::Mono;

use crate::actor::paced_outbox::PreparedMessage;

/// Divisor of the moving average of the latency: each answer counts for a sixteenth.
const LATENCY_DIVISOR: u32 = 16;

#[derive(Debug)]
struct Submission {
    id: MessageId,
    wa_id: WaId,
    attempt: u8,
    timeout: Mono,
}

#[derive(Debug, Default)]
pub(super) struct InFlightMessages {
    /// Messages with the time of their submission.
    by_id: FxHashMap<MessageId, (PreparedMessage, Mono)>,
    /// The first entry is always in flight; later ones may have been answered.
    order: VecDeque<Submission>,
    /// Moving average of the time until the channel answers.
    latency: Duration,
    answered_at: Mono,
}

impl InFlightMessages {
    pub(super) fn len(&self) -> usize {
        self.by_id.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub(super) fn contains(&self, id: MessageId) -> bool {
        self.by_id.contains_key(&id)
    }

    pub(super) const fn latency(&self) -> Duration {
        self.latency
    }

    pub(super) fn reserve(&mut self, messages: usize) {
        self.by_id.reserve(messages);
        self.order.reserve(messages);
    }

    pub(super) fn free_unused(&mut self) {
        if self.by_id.is_empty() && self.order.capacity() > KEPT_CAPACITY {
            self.by_id = FxHashMap::default();
            self.order = VecDeque::new();
        }
    }

    /// Adds a message that is submitted at `mono`. If there is no answer by `timeout`, the outcome
    /// of the message is unknown.
    pub(super) fn insert(
        &mut self,
        prepared: PreparedMessage,
        wa_id: WaId,
        mono: Mono,
        timeout: Mono,
    ) {
        let (id, attempt) = (prepared.ready.id, prepared.attempt);
        self.order.push_back(Submission {
            id,
            wa_id,
            attempt,
            timeout,
        });
        self.by_id.insert(id, (prepared, mono));
    }

    /// Returns the oldest message in flight, if it has this WhatsApp id. Most answers arrive in the
    /// order of submission, and this check is much faster than decoding the id.
    pub(super) fn oldest_with(&self, wa_id: WaId) -> Option<MessageId> {
        let oldest = self.order.front()?;
        (oldest.wa_id == wa_id).then_some(oldest.id)
    }

    /// Updates the latency, and returns how long the answer took. `None` if the message is not in
    /// flight.
    pub(super) fn on_answer(&mut self, id: MessageId, mono: Mono) -> Option<Duration> {
        let (_, submitted_at) = self.by_id.get(&id)?;
        let took = mono.since(*submitted_at);
        self.latency = self.latency - self.latency / LATENCY_DIVISOR + took / LATENCY_DIVISOR;
        self.answered_at = mono;
        Some(took)
    }

    /// Returns since when messages have been in flight without any ack.
    pub(super) fn unanswered_since(&self) -> Option<Mono> {
        let (_, submitted_at) = self.by_id.get(&self.order.front()?.id)?;
        Some(self.answered_at.max(*submitted_at))
    }

    pub(super) fn has_flight_to(&self, recipient: &Address) -> bool {
        self.by_id
            .values()
            .any(|(prepared, _)| prepared.ready.recipient == *recipient)
    }

    pub(super) fn remove(&mut self, id: MessageId) -> Option<(PreparedMessage, Mono)> {
        let removed = self.by_id.remove(&id)?;
        self.skip_answered();
        Some(removed)
    }

    /// Removes all messages, but keeps the latency.
    pub(super) fn clear(&mut self) {
        self.by_id.clear();
        self.order.clear();
    }

    /// Removes the time limits of messages that the transport did not accept.
    pub(super) fn forget_timeouts(&mut self, refused: &FxHashSet<MessageId>) {
        self.order.retain(|flight| !refused.contains(&flight.id));
        self.skip_answered();
    }

    pub(super) fn times_out_at(&self) -> Option<Mono> {
        self.order.front().map(|oldest| oldest.timeout)
    }

    /// Returns the next message that was not answered in time. Returns each message only once, and
    /// keeps it in flight.
    pub(super) fn next_timed_out(&mut self, mono: Mono) -> Option<MessageId> {
        let id = self.order.pop_front_if(|oldest| oldest.timeout <= mono)?.id;
        self.skip_answered();
        Some(id)
    }

    /// Removes the time limits of answered attempts from the front.
    fn skip_answered(&mut self) {
        while let Some(Submission { id, attempt, .. }) = self.order.front() {
            let is_same = |(prepared, _): &(PreparedMessage, Mono)| prepared.attempt == *attempt;
            if self.by_id.get(id).is_some_and(is_same) {
                return;
            }
            self.order.pop_front();
        }
    }
}
