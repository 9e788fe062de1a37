//! Sends a [trial](zajil_model::trial) through a reviewed hold, and judges its outcome.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::address::Address;
use zajil_model::hold::{HeldContent, HoldScope, Holds};
use zajil_model::id::MessageId;
use zajil_model::lifecycle::MessageEvent;
use zajil_model::message::MessageRef;
use zajil_model::send_window::BlockedBy;
use zajil_model::time::Timestamp;

use super::HoldReview;
use crate::actor::actor_context::ActorContext;
use crate::actor::daily_limit::open_windows;
use crate::actor::message_window::MessageWindow;
use crate::actor::{InstanceMsg, InstanceState};

/// Time to wait for a callback about the trial. Meta reports a failure within seconds.
const REPORTED_WITHIN: Duration = Duration::from_secs(120);

/// Time in which only a batch may provide the trial, if one waits. A row that fails can be retried,
/// and a single message cannot. A row needs milliseconds to get its places in the limits.
const ROWS_FIRST_FOR: Duration = Duration::from_secs(5);

/// A trial whose outcome is not known yet.
#[derive(Debug)]
pub(super) struct SentTrial {
    id: MessageId,
    recipient: Address,
    /// The holds that end if it succeeds.
    scopes: Vec<HoldScope>,
    submitted_at: Timestamp,
    /// Set from its ack until the wait for a callback is over.
    report_due: Option<Timestamp>,
}

impl HoldReview {
    /// Whether a message may pass a hold now.
    pub(in crate::actor) fn seeks_trial(&self, now: Timestamp) -> bool {
        self.trial.is_open(now)
    }

    /// Whether a trial was sent whose outcome is not known yet.
    pub(in crate::actor) const fn has_sent_trial(&self) -> bool {
        self.sent.is_some()
    }

    /// Whether this is the message that may pass.
    pub(in crate::actor) fn is_trial(
        &self,
        message: &MessageRef,
        holds: &Holds,
        now: Timestamp,
    ) -> bool {
        self.trial.admits(message.id(), now) && self.tested_by(message, holds, now).is_some()
    }

    /// Offers a held message as the trial. Returns whether it was chosen.
    pub(in crate::actor) fn offer_trial(
        &mut self,
        message: &MessageRef,
        holds: &Holds,
        window: &MessageWindow,
        now: Timestamp,
    ) -> bool {
        let is_row = message.chunk().queue.batch().is_some();
        // A row that waits for something else, such as the daily limit, gives way.
        let find = |id| match window.get(id) {
            Some(chosen) if !is_row && chosen.queue.batch().is_some() => BlockedBy::Absent,
            _ => window.blocked_reason(id),
        };
        self.trial.is_open(now)
            && (is_row || self.rows_first_until.is_none())
            && self.tested_by(message, holds, now).is_some()
            && self.trial.offer(message.id(), find, now)
    }

    /// Notes the submission of a message, and returns whether it is the trial.
    pub(in crate::actor) fn on_submitted(
        &mut self,
        me: &ActorContext,
        message: &MessageRef,
        holds: &Holds,
    ) -> bool {
        let (id, now) = (message.id(), me.now());
        if !self.trial.on_submitted(id, now) {
            return false;
        }
        tracing::info!(
            account = %me.instance.account,
            instance = %me.id(),
            %id,
            "one message tests whether a hold has ended"
        );
        // Otherwise, its status `sent` would pass the actor by.
        me.context.counted_reports.lock().leave_to_actor(id);
        self.end_trial();
        self.sent = Some(SentTrial {
            id,
            recipient: message.message().recipient.clone(),
            scopes: self.tested_by(message, holds, now).unwrap_or_default(),
            submitted_at: now,
            report_due: None,
        });
        self.history.on_tried(now);
        true
    }

    pub(in crate::actor) fn is_sent_trial(&self, id: MessageId) -> bool {
        self.sent.as_ref().is_some_and(|sent| sent.id == id)
    }

    /// Notes the refusal of a message, and returns whether it was the trial.
    pub(in crate::actor) fn fails_trial(&mut self, refused: MessageId) -> bool {
        self.sent.take_if(|sent| sent.id == refused).is_some()
    }

    /// Notes a report about a message, and returns whether it shows that the trial has passed.
    pub(in crate::actor) fn passes_trial(
        &mut self,
        reported: MessageId,
        event: MessageEvent,
        now: Timestamp,
    ) -> bool {
        let Some(sent) = self.sent.as_mut().filter(|sent| sent.id == reported) else {
            return false;
        };
        if event == MessageEvent::Acked {
            sent.report_due.get_or_insert(now + REPORTED_WITHIN);
        }
        matches!(event, MessageEvent::Delivered | MessageEvent::Read)
    }

    pub(super) fn end_trial(&mut self) {
        self.trial.close();
        (self.rows_first_until, self.sent) = (None, None);
    }

    pub(super) fn report_due(&self) -> Option<Timestamp> {
        self.sent.as_ref()?.report_due
    }

    /// Whether the outcome of a trial is expected soon, so that no other trial may begin.
    pub(super) fn awaits_outcome(&self, now: Timestamp) -> bool {
        self.sent.as_ref().is_some_and(|sent| {
            sent.report_due.is_some() || now < sent.submitted_at + REPORTED_WITHIN
        })
    }

    fn tested_by(
        &self,
        message: &MessageRef,
        holds: &Holds,
        now: Timestamp,
    ) -> Option<Vec<HoldScope>> {
        let content = HeldContent::of(message.message(), message.purpose());
        self.history.tested_by(&content, holds, now)
    }
}

impl InstanceState {
    /// Lets the next fit message pass, unless that is allowed already.
    pub(super) fn open_trial(&mut self, now: Timestamp) {
        if self.review.trial.is_open(now) {
            return;
        }
        let window = &self.window;
        let is_running_row = |id: MessageId| {
            let is_row = window.get(id).and_then(|entry| entry.queue.batch());
            is_row.is_some() && window.blocked_reason(id) != BlockedBy::Paused
        };
        let has_rows = window.waiting().into_iter().any(is_running_row);
        self.review.end_trial();
        self.review.trial.open(now);
        self.review.rows_first_until = has_rows.then(|| now + ROWS_FIRST_FOR);
        self.on_lifted(now);
    }

    /// Tries another message after a trial that has said nothing about the holds.
    pub(in crate::actor) fn repeat_trial(&mut self, now: Timestamp) {
        if self.is_under_review(now)
            && !self.holds.saved().has_announced_restriction(now)
            && !self.review.awaits_outcome(now)
        {
            self.open_trial(now);
        }
    }

    /// Ends the holds that the trial has passed.
    pub(in crate::actor) fn pass_trial(&mut self, now: Timestamp) {
        let Some(sent) = self.review.sent.take() else {
            return;
        };
        self.review.was_unreported = false;
        let is_unproven = self.review.history.is_unproven();
        for scope in sent.scopes {
            match (scope, self.session.reply_window()) {
                (HoldScope::FirstContacts, Some(length)) if !is_unproven => {
                    pass_if_first_contact(&self.me, sent.recipient.clone(), length);
                }
                _ => self.end_reviewed_hold(scope, now),
            }
        }
    }

    /// Judges a trial that was accepted and got no callback. That counts as a success if the number
    /// gets no callbacks at all, or if it happens twice in a row, but never against the health.
    pub(super) fn on_trial_unreported(&mut self, now: Timestamp) {
        let is_second = std::mem::replace(&mut self.review.was_unreported, true);
        let is_blocked = self.review.history.is_blocked(self.holds.saved(), now);
        if !is_blocked && (is_second || !self.faults.hears(now)) {
            return self.pass_trial(now);
        }
        self.review.history.set_unproven(false);
        self.housekeeping.request_checkpoint();
        // A late callback still counts.
        if let Some(sent) = &mut self.review.sent {
            sent.report_due = None;
        }
    }
}

/// A message within an open window may pass a hold of first contacts that still applies.
fn pass_if_first_contact(me: &ActorContext, recipient: Address, length: Duration) {
    let (context, instance) = (Arc::clone(&me.context), Arc::clone(&me.instance));
    let (send, sent_from) = (me.sender(), me.now() - REPORTED_WITHIN);
    me.context.node.tasks.spawn(async move {
        let open = open_windows(&context, &instance, &[recipient], sent_from - length).await;
        send(if open.is_ok_and(|open| open == [false]) {
            InstanceMsg::TrialPassed(HoldScope::FirstContacts)
        } else {
            InstanceMsg::RepeatTrial
        });
    });
}
