//! Submits prepared messages to the transport, as fast as the pacing allows.

use rand::Rng;
use zajil_model::batch::rate::GRACE;
use zajil_model::lifecycle::MessageEvent;
use zajil_model::retry::may_resend;
use zajil_model::time::{Mono, Timestamp};
use zajil_transport::Outbound;

use crate::instance::actor::InstanceState;
use crate::instance::actor::outbox::PreparedMessage;

impl InstanceState {
    /// Submits the prepared messages that are due. Returns whether there were any. If so, the actor
    /// has to process the events that arrived during the submission.
    pub(super) fn submit_due(&mut self, now: Timestamp, mono: Mono) -> bool {
        let (mut frames, mut careful, mut submitted) = (Vec::new(), None, false);
        while let Some(prepared) = self.outbox.next_due(mono) {
            let Some(mut frame) = self.check_again(&prepared, now) else {
                continue;
            };
            if self.is_restricted(&prepared.ready.item.message, now)
                || !self.use_place(&prepared.ready, now)
            {
                self.requeue(prepared, now);
                continue;
            }
            frame.is_trial = self.begins_trial(&prepared.ready.item.message, now);
            self.measure_waits(&prepared, now, mono);
            if now.since(prepared.counted_at) > GRACE {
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

    /// Checks a prepared message again, and returns it in the form that the transport accepts.
    /// Settles the message and returns `None` if the recipient has opted out, or if an earlier
    /// attempt has an unknown outcome and is too old for a resend.
    fn check_again(&mut self, prepared: &PreparedMessage, now: Timestamp) -> Option<Outbound> {
        let item = &prepared.ready.item;
        let began = item.first_attempt_at.filter(|_| item.doubtful);
        if began.is_some_and(|began| !may_resend(began, now)) {
            self.settle_unsent(prepared, MessageEvent::Unknown, now);
            return None;
        }
        if self.opt_outs.is_erased(&prepared.ready) {
            self.settle_unsent(prepared, MessageEvent::Cancelled, now);
            return None;
        }
        let wa_id = self.me.context.node.wa_key.wa_id(prepared.ready.id);
        let frame = self.opt_outs.clear(prepared, wa_id);
        if frame.is_none() {
            self.settle_unsent(prepared, MessageEvent::Suppressed, now);
        }
        frame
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
