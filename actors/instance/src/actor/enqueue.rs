//! Puts messages from the queues into the send window, and decides whether to resend those whose
//! last attempt has no outcome.

use std::sync::Arc;

use zajil_model::id::MessageId;
use zajil_model::instance::retry::AmbiguousDecision;
use zajil_model::instance::send_window::{BlockedBy, WindowEntry};
use zajil_model::message::lifecycle::{MessageEvent, MessageState, Status};
use zajil_model::message::{Chunk, MessageRef, Queue};
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;

use crate::actor::InstanceState;
use crate::actor::daily_limit::ReplyWindow;
use crate::actor::message_window::QueuedMessage;

impl InstanceState {
    /// Enqueues the waiting messages of a chunk (messages that were accepted together). `states` is
    /// empty for messages that were just accepted.
    pub(super) fn enqueue_chunk(
        &mut self,
        chunk: &Arc<Chunk>,
        states: &[MessageState],
        now: Timestamp,
    ) {
        self.window.reserve(chunk.queue, chunk.messages.len());
        for index in 0..chunk.len() {
            let Some(message) = MessageRef::new(chunk.clone(), index) else {
                continue;
            };
            let state = states.get(index as usize).copied();
            if state.is_none() && message.starts_scheduled() {
                self.schedule.due_at(message.due_at());
                continue;
            }
            self.enqueue(message, &state.unwrap_or_default(), now);
        }
    }

    fn enqueue(&mut self, message: MessageRef, state: &MessageState, now: Timestamp) {
        let waits = matches!(state.status, Status::Pending | Status::Processing);
        if waits && !self.reads.is_gone(message.id()) {
            // A message without `send_at` is due now. Do not use its acceptance time, which is in
            // the future if the clock of the accepting node is ahead of this one.
            let due = message.message().send_at.unwrap_or(now);
            // A hold delays its messages itself, and may have ended since it refused this one.
            let is_held = state
                .failure
                .is_some_and(|failure| failure.reason.is_of_hold());
            // An attempt in the future shows that the clock was ahead, and by how much at least.
            let ahead = state.first_attempt_at.unwrap_or(now).since(now);
            let next_at = state.next_at.filter(|_| !is_held);
            let not_before = next_at.map_or(now, |at| at - ahead).max(due);
            self.enqueue_at(message, state, not_before, now);
        }
    }

    /// Puts a message into the window. Returns whether it was added.
    pub(super) fn enqueue_at(
        &mut self,
        message: MessageRef,
        state: &MessageState,
        mut not_before: Timestamp,
        now: Timestamp,
    ) -> bool {
        let id = message.id();
        if self.window.blocked_reason(id) != BlockedBy::Absent {
            return false;
        }
        let queue = message.chunk().queue;
        let mut item = QueuedMessage {
            message,
            first_attempt_at: state.first_attempt_at,
            doubtful: state.may_have_been_sent(),
            undecided: false,
            forgiven: state.forgiven,
            is_delayed: false,
            window: ReplyWindow::Unread,
            changed_text: None,
        };
        if state.status == Status::Processing {
            // A former actor made the last attempt, and stopped before it recorded the outcome.
            let is_abandoned = self.is_abandoned(queue, id);
            let reported_by = now + self.session.report_timeout();
            let undecided = self.session.is_idempotent().is_none() || reported_by > now;
            item.undecided = !is_abandoned && undecided;
            let after = if is_abandoned {
                AmbiguousDecision::Unknown
            } else if item.undecided {
                if reported_by > now {
                    self.awaited_reports.push_back((reported_by, id));
                }
                AmbiguousDecision::ResendAt(reported_by)
            } else {
                self.session
                    .decide_recovered(&self.me, &item, state.attempts, now)
            };
            match after {
                AmbiguousDecision::ResendNow => {}
                AmbiguousDecision::ResendAt(at) => not_before = not_before.max(at),
                AmbiguousDecision::Unknown => {
                    self.count_timing(&item.message, MessageEvent::Unknown, now);
                    self.outcome(id, now, MessageEvent::Unknown);
                    return false;
                }
            }
        }
        let message = &item.message;
        // A person asks for a new code because the unconfirmed one has not arrived.
        let is_unordered = message.message().is_login_code
            && (item.undecided || self.has_unconfirmed(&message.message().recipient));
        let ready = WindowEntry {
            id,
            queue,
            recipient: message.message().recipient.clone(),
            not_before,
            is_paced: self.part_rates.applies_to(queue),
            is_unordered,
            expires_at: self.inbox.expires_at(message),
            attempts: state.attempts,
            bytes: message.size_bytes(),
            item,
        };
        let replaced = self.note_code(&ready, now);
        let is_added = self.window.push(ready, now);
        let Some(replaced) = replaced else {
            return is_added;
        };
        self.drop_if_replaced(replaced, now);
        self.window.get(id).is_some()
    }

    fn has_unconfirmed(&self, recipient: &Address) -> bool {
        let mut lost = self
            .awaited_reports
            .iter()
            .filter_map(|(_, id)| self.window.get(*id));
        self.outbox.has_flight_to(recipient) || lost.any(|entry| entry.recipient == *recipient)
    }

    /// Returns `true` if the message was cancelled after a former actor had submitted it. No actor
    /// waits for the outcome of that attempt, and the message is not sent again.
    pub(super) fn is_abandoned(&self, queue: Queue, id: MessageId) -> bool {
        self.cancelled.purged().is_some_and(|last| id <= last) || self.inbox.is_cancelled(queue)
    }
}
