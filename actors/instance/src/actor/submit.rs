//! Submits prepared messages to the transport, as fast as the pacing allows.
//!
//! A message gets a second verdict just before it is submitted, because the recipient can opt out,
//! or WhatsApp can restrict the number, after the message was prepared.

use rand::RngExt;
use zajil_model::batch::rate::GRACE;
use zajil_model::instance::retry::may_resend;
use zajil_model::instance::send_window::WindowEntry;
use zajil_model::instance::verdict::{Cause, MessageFacts, NumberFacts, Verdict, verdict};
use zajil_model::message::MessageRef;
use zajil_model::message::lifecycle::MessageEvent;
use zajil_model::opt_outs::suppression::Obstacle;
use zajil_model::time::{Mono, Timestamp};
use zajil_transport::Outbound;

use crate::actor::InstanceState;
use crate::actor::message_window::QueuedMessage;
use crate::actor::paced_outbox::PreparedMessage;

impl InstanceState {
    /// Submits the prepared messages that are due. Returns whether there were any. If so, the actor
    /// has to process the events that arrived during the submission.
    pub(super) fn submit_due(&mut self, number: &NumberFacts) -> bool {
        let (now, mono) = (self.me.now(), self.me.mono());
        let (mut frames, mut careful, mut submitted) = (Vec::new(), None, false);
        while let Some(prepared) = self.outbox.next_due(mono) {
            let (ready, message) = (&prepared.ready, &prepared.ready.item.message);
            // The second check for opt-outs. Only this call creates a frame.
            let (despite, key) = (self.despite(message), &self.me.context.node.wa_key);
            let cleared = self.opt_outs.clear(&prepared, despite, key);
            let obstacle = match cleared {
                Some(_) => None,
                None => self.opt_outs.obstacle(ready, despite),
            };
            let verdict = self.judge_prepared(number, ready, obstacle);
            let mut frame = match (verdict, cleared) {
                (Verdict::Send, Some(frame)) => frame,
                (Verdict::Settle(event), _) => {
                    self.settle_unsent(&prepared, event, now);
                    continue;
                }
                (Verdict::Wait(wait), _) => {
                    self.requeue(prepared, wait.cause, now);
                    continue;
                }
                (Verdict::Send, None) => {
                    self.requeue(prepared, Cause::OptOutsUnread, now);
                    continue;
                }
            };
            if ready.item.doubtful {
                // The channel may have an earlier copy, whose status brings another id.
                self.me
                    .context
                    .counted_reports
                    .lock()
                    .leave_to_actor(ready.id);
            }
            let part = ready.queue.batch().and_then(|id| self.inbox.part_state(id));
            frame.reviewed = part.and_then(|part| part.rules.reviewed.clone());
            self.places.on_submitted(ready, now);
            self.faults.on_submitted(ready.id, now);
            frame.is_trial = self
                .review
                .on_submitted(&self.me, message, self.holds.saved());
            if frame.is_trial {
                self.housekeeping.request_checkpoint();
            }
            self.measure_waits(&prepared, now, mono);
            if now.since(prepared.counted_at) > prepared.lead + GRACE {
                self.part_rates
                    .take(prepared.ready.queue, &mut self.window, now);
            }
            let timeout = mono + self.session.answer_timeout();
            let random = self.me.random.random();
            self.outbox
                .launch(prepared, frame.wa_id, mono, timeout, random);
            frames.push(frame);
            // After a crash, submit one message at a time. If the actor crashes again, the message
            // that caused it is then known.
            if *careful.get_or_insert_with(|| self.me.crashes.lock().careful) {
                submitted |= self.submit(std::mem::take(&mut frames), mono);
            }
        }
        submitted | self.submit(frames, mono)
    }

    /// Counts a message towards the objective for delay. Call this once, when `event` settles it.
    pub(super) fn count_timing(&self, message: &MessageRef, event: MessageEvent, at: Timestamp) {
        let (lane, waited) = (message.chunk().queue.lane(), at.since(message.due_at()));
        // A login code that a newer one replaces expires early, which is no sign of a delay.
        let is_replaced = event == MessageEvent::Expired && at < self.inbox.expires_at(message);
        let event = if is_replaced {
            MessageEvent::Cancelled
        } else {
            event
        };
        let timing = &self.me.context.node.metrics.timing;
        timing.count(lane, event, waited);
    }

    /// Returns the verdict on a prepared message, whose facts may have changed while its attempt was
    /// being recorded.
    fn judge_prepared(
        &self,
        number: &NumberFacts,
        ready: &WindowEntry<QueuedMessage>,
        obstacle: Option<Obstacle>,
    ) -> Verdict {
        let item = &ready.item;
        let doubtful_since = item.first_attempt_at.filter(|_| item.doubtful);
        let facts = MessageFacts {
            is_too_old_to_resend: doubtful_since.is_some_and(|at| !may_resend(at, self.me.now())),
            is_erased: self.opt_outs.is_erased(ready),
            has_left: self.opt_outs.has_left(&item.message),
            obstacle,
            ..self.message_facts(&item.message, item.window, true)
        };
        verdict(number, &facts)
    }

    /// Measures how long a message waited in total, and how long it waited although its schedule
    /// and the pacing allowed the submission.
    fn measure_waits(&self, prepared: &PreparedMessage, now: Timestamp, mono: Mono) {
        let due = self.inbox.due_at(&prepared.ready.item.message);
        let waits = &self.me.context.node.metrics.waits;
        if prepared.attempt == 1 {
            waits.queue.record(now.since(due));
        }
        let ready_for = now.since(prepared.ready.not_before.max(due));
        if !self.part_rates.applies_to(prepared.ready.queue) {
            waits
                .excess
                .record(self.outbox.allowed_duration(mono).min(ready_for));
        }
    }

    fn submit(&mut self, frames: Vec<Outbound>, mono: Mono) -> bool {
        if frames.is_empty() {
            return false;
        }
        let Some(transport) = self.session.transport() else {
            return false;
        };
        let count = frames.len();
        if let [only] = frames.as_slice() {
            self.me.crashes.lock().current = Some(only.message.get().id());
        }
        self.me.events.suspend_notifications();
        let refused = transport.submit(frames);
        if count == 1 {
            self.me.crashes.lock().current = None;
        }
        self.outbox.on_submitted(count, self.me.read_mono());
        self.me
            .context
            .node
            .metrics
            .submitted
            .increment((count - refused.len()) as u64);
        if !refused.is_empty() {
            self.outbox.take_back(&refused, mono);
        }
        true
    }
}
