//! Processes acks, refusals and missing answers of the messaging channel: settles messages or
//! schedules their next attempts.

use std::fmt::Debug;

use rand::RngExt;
use zajil_model::id::MessageId;
use zajil_model::instance::hold::{HeldContent, Hold, HoldScope};
use zajil_model::instance::retry::{AmbiguousDecision, RetryDecision, decide_retry, throttle_wait};
use zajil_model::instance::send_window::WindowEntry;
use zajil_model::message::lifecycle::MessageEvent;
use zajil_model::message::refusal::{Failure, Reason, Refusal};
use zajil_model::time::{Mono, Timestamp};

use crate::actor::InstanceState;
use crate::actor::daily_limit::ReplyWindow;
use crate::actor::message_window::QueuedMessage;
use crate::actor::paced_outbox::PreparedMessage;

/// Target of the line that each attempt has in the log. The manual names it.
const ATTEMPT_LOG: &str = "zajil_actors::attempts";

#[derive(Clone, Copy)]
enum AttemptResult {
    Sent,
    Refused(Refusal, u32),
    Unanswered,
}

impl InstanceState {
    /// `event` is `Acked` or `HeldBack`.
    pub(super) fn on_acked(&mut self, id: MessageId, at: Timestamp, event: MessageEvent) {
        let mono = self.me.mono();
        if let Some(took) = self.outbox.on_ack(id, mono) {
            self.me.context.node.metrics.waits.server_ack.record(took);
            self.on_answer(mono - took);
        } else if self.window.get(id).is_some_and(|lost| lost.item.undecided) {
            self.on_answer(mono);
        }
        self.on_outcome_reported(id, at, event);
    }

    /// Settles a message after a report of the channel, even if the message already waits for
    /// another attempt or is prepared for it.
    pub(super) fn on_outcome_reported(
        &mut self,
        id: MessageId,
        at: Timestamp,
        event: MessageEvent,
    ) {
        self.outcome(id, at, event);
        if self.review.passes_trial(id, event, self.me.now()) {
            self.pass_trial(self.me.now());
        } else if event == MessageEvent::HeldBack
            && let Some(trial) = self.review.fails_trial(id)
        {
            self.on_trial_unfit(&trial, self.me.now());
        }
        if let Some((submitted, _)) = self.end_attempt(id, AttemptResult::Sent) {
            self.count_timing(&submitted.ready.item.message, event, at);
        } else if let Some(prepared) = self
            .outbox
            .remove_prepared(|prepared| prepared.ready.id == id)
        {
            self.log_withdrawn(&prepared, &format_args!("Reported"));
            self.count_timing(&prepared.ready.item.message, event, at);
            self.cap.refund(prepared.counted_at);
        }
        // While the next attempt of a message is being recorded, only the window has the message.
        self.window.complete(id);
        if let Some(waiting) = self.window.remove(id) {
            self.count_timing(&waiting.item.message, event, at);
        }
    }

    pub(super) fn on_refused(
        &mut self,
        id: MessageId,
        refusal: Refusal,
        code: u32,
        now: Timestamp,
    ) {
        let trial = self.review.fails_trial(id);
        if let Some(trial) = &trial
            && !self.confirms_hold(refusal, code)
        {
            self.on_trial_unfit(trial, now);
        }
        if let Refusal::Throttled { wait_ms } = refusal {
            let mono = self.me.mono();
            self.outbox.on_throttled(throttle_wait(wait_ms), mono);
        }
        let result = AttemptResult::Refused(refusal, code);
        let Some((prepared, submitted_at)) = self.end_attempt(id, result) else {
            // A message may still fail in the channel after an ack. Other late refusals change
            // nothing.
            if let Refusal::Permanent(reason) = refusal {
                let failure = self.me.exact(Failure { reason, code });
                self.on_outcome_reported(id, now, MessageEvent::Rejected(failure));
            }
            return;
        };
        if matches!(refusal, Refusal::Permanent(_)) {
            self.on_answer(submitted_at);
        }
        if matches!(refusal, Refusal::Reconsider { is_marketing, .. } if is_marketing) {
            self.opt_outs.note_marketing(&prepared.ready.item.message);
        }
        let random = self.me.random.random();
        let counted = prepared.ready.item.counted(prepared.attempt);
        match decide_retry(refusal, code, counted, now, random) {
            RetryDecision::Retry { failure, at } => {
                let retry_at = at;
                self.outcome(id, now, MessageEvent::Refused { failure, retry_at });
                self.retry_at(prepared, at, now);
            }
            RetryDecision::HoldInstance(failure) => {
                self.holds.block(now);
                self.put_back(prepared, failure, now, now);
            }
            RetryDecision::Hold {
                scope,
                failure,
                until,
            } => {
                let failure = self.me.exact(failure);
                let refused = &prepared.ready.item.message;
                let message = refused.message();
                let scope = if HeldContent::of(message, refused.purpose()).needs_no_window {
                    scope.after_template(failure.reason)
                } else {
                    scope
                };
                if let Some(hold) = Hold::from_refusal(scope, message, failure, until)
                    && !(trial.is_some() && self.holds.saved().explain(&hold, now))
                {
                    self.add_hold(hold, now);
                }
                self.put_back(prepared, failure, until, now);
            }
            RetryDecision::Reject(failure) => {
                let failure = self.me.exact(failure);
                self.settle(&prepared.ready, MessageEvent::Rejected(failure), now)
            }
            RetryDecision::Fail(failure) => {
                self.settle(&prepared.ready, MessageEvent::Failed(failure), now)
            }
        }
    }

    /// Ends and logs the attempt of a message, if it is in flight. Returns the message and the time of
    /// its submission. The line leaves out the channel's words, which can quote the content.
    fn end_attempt(
        &mut self,
        id: MessageId,
        result: AttemptResult,
    ) -> Option<(PreparedMessage, Mono)> {
        let (prepared, submitted_at) = self.outbox.remove_in_flight(id)?;
        let (result, refusal, code) = match result {
            AttemptResult::Sent => ("sent", None, 0),
            AttemptResult::Refused(refusal, code) => ("refused", Some(refusal), code),
            AttemptResult::Unanswered => ("unanswered", None, 0),
        };
        tracing::debug!(
            target: ATTEMPT_LOG,
            instance = %self.me.id(),
            message_id = id.get(),
            attempt = prepared.attempt,
            result,
            refusal = refusal.map(tracing::field::debug),
            channel_code = (code != 0).then_some(code),
            duration_ms = self.me.mono().since(submitted_at).as_micros() as f64 / 1e3,
            "an attempt has ended"
        );
        Some((prepared, submitted_at))
    }

    /// Logs an attempt that was recorded, and is given up before its submission. It stays in the
    /// count of attempts, because each attempt of a message needs a number of its own.
    pub(super) fn log_withdrawn(&self, prepared: &PreparedMessage, reason: &dyn Debug) {
        let hold = || self.holds.of(&prepared.ready.item.message, self.me.now());
        tracing::debug!(
            target: ATTEMPT_LOG,
            instance = %self.me.id(),
            message_id = prepared.ready.id.get(),
            attempt = prepared.attempt,
            result = "withdrawn",
            ?reason,
            hold_code = hold().map(|hold| hold.failure.code),
            "an attempt has ended"
        );
    }

    /// Whether a refusal names a restriction of the sender, or a payment problem.
    fn confirms_hold(&self, refusal: Refusal, code: u32) -> bool {
        let reason = match refusal {
            Refusal::Permanent(reason) => reason,
            Refusal::Hold { scope, .. }
                if !matches!(scope, HoldScope::Template | HoldScope::Recipient) =>
            {
                Reason::Restricted
            }
            _ => return false,
        };
        let failure = self.me.exact(Failure { reason, code });
        matches!(failure.reason, Reason::Restricted | Reason::PaymentRequired)
    }

    /// Returns a message to its place in the queue after a refusal that the message did not cause.
    /// The attempt therefore does not count towards the limit of retries. The channel refuses the
    /// message until `retry_at`.
    fn put_back(
        &mut self,
        mut prepared: PreparedMessage,
        failure: Failure,
        retry_at: Timestamp,
        now: Timestamp,
    ) {
        let refused = MessageEvent::Refused { failure, retry_at };
        self.outcome(prepared.ready.id, now, refused);
        prepared.ready.item.forgive();
        // If a hold (a temporary restriction by the channel) affects the message, the hold delays
        // it, and may end early. Otherwise, delay the message here, because it would be sent again
        // at once.
        let lock = self.holds.saved().of_first_contacts(now);
        let is_locked =
            self.session.budget().is_some() && lock.is_some_and(|hold| hold.failure == failure);
        if is_locked {
            prepared.ready.item.window = ReplyWindow::Closed;
        }
        let is_held = is_locked || self.holds.of(&prepared.ready.item.message, now).is_some();
        let at = if is_held { now } else { retry_at };
        self.retry_at(prepared, at, now);
    }

    /// Resends or settles a message after an attempt without an answer.
    pub(super) fn on_ambiguous(&mut self, id: MessageId, now: Timestamp) {
        let Some((mut prepared, submitted_at)) = self.end_attempt(id, AttemptResult::Unanswered)
        else {
            return;
        };
        self.me.context.node.metrics.ambiguous.increment(1);
        self.on_answer_lost(submitted_at);
        let reported_by = now + self.session.report_timeout();
        if reported_by > now {
            // The channel may still report the outcome. Until `reported_by`, the message keeps its
            // place in the queue, and is neither settled nor sent again. Its claim ends now: a crash
            // can do it no more harm, and open claims would stop all other messages.
            self.claims.release(id);
            self.awaited_reports.push_back((reported_by, id));
            let mut ready = prepared.into_waiting();
            ready.item.doubtful = true;
            ready.item.undecided = true;
            ready.is_unordered = ready.item.message.message().is_login_code;
            ready.not_before = reported_by;
            self.window.retry(ready, now);
            self.drop_if_replaced(id, now);
            return;
        }
        let expired = prepared.ready.expires_at <= now;
        let must_settle = expired || self.cancelled.include(prepared.ready.queue, id);
        prepared.ready.item.doubtful = true;
        let decision = self
            .session
            .decide_ambiguous(&prepared.ready.item, prepared.attempt, now);
        let retry_at = match decision {
            _ if must_settle => None,
            AmbiguousDecision::ResendNow => Some(now),
            AmbiguousDecision::ResendAt(at) => Some(at),
            AmbiguousDecision::Unknown => None,
        };
        match retry_at {
            Some(at) => {
                self.claims.release(id);
                self.retry_at(prepared, at, now);
            }
            None => self.settle(&prepared.ready, MessageEvent::Unknown, now),
        }
    }

    /// Settles the messages whose outcome the channel can no longer report, unless they are sent
    /// again. This needs no turn to send: the instance may be paused, capped or in an outage.
    pub(super) fn settle_unreported(&mut self, now: Timestamp) {
        while let Some((_, id)) = self.awaited_reports.pop_front_if(|(by, _)| *by <= now) {
            let is_unknown = |entry: &WindowEntry<QueuedMessage>| {
                let (item, attempts) = (&entry.item, entry.attempts);
                item.undecided
                    && entry.not_before <= now
                    && self.session.decide_ambiguous(item, attempts, now)
                        == AmbiguousDecision::Unknown
            };
            if self.window.get(id).is_some_and(is_unknown)
                && let Some(entry) = self.window.remove(id)
            {
                self.decide_deferred(entry, now);
            }
        }
    }

    /// Schedules another attempt. The message keeps its place in the queue: later messages to the
    /// same recipient wait for it, even if the instance is throttled for long.
    fn retry_at(&mut self, prepared: PreparedMessage, at: Timestamp, now: Timestamp) {
        if self
            .cancelled
            .include(prepared.ready.queue, prepared.ready.id)
        {
            self.settle(&prepared.ready, MessageEvent::Cancelled, now);
            return;
        }
        let mut ready = prepared.into_waiting();
        ready.not_before = at;
        ready.expires_at = self.inbox.expires_at(&ready.item.message);
        let id = ready.id;
        self.window.retry(ready, now);
        self.drop_if_replaced(id, now);
    }
}
