//! The one message that may pass a restriction, to find out whether it has ended.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::address::Address;
use zajil_model::hold::review::REVIEW_INTERVAL;
use zajil_model::hold::{HeldContent, Hold, HoldScope};
use zajil_model::id::MessageId;
use zajil_model::lifecycle::MessageEvent;
use zajil_model::message::MessageRef;
use zajil_model::send_window::BlockedBy;
use zajil_model::time::Timestamp;

use crate::instance::actor::daily_limit::windows_of;
use crate::instance::actor::{InstanceMsg, InstanceState};

/// Time after which a chosen message that waits for something else gives way to another.
const CHOSEN_FOR: Duration = Duration::from_secs(30);

/// Time after which an ack counts without a receipt. Meta reports a failure within seconds.
const PASSES_AFTER: Duration = Duration::from_secs(120);

#[derive(Debug)]
pub(super) enum Trial {
    Open,
    Chosen {
        id: MessageId,
        at: Timestamp,
    },
    Sent {
        id: MessageId,
        recipient: Address,
        scopes: Vec<HoldScope>,
        passes_at: Option<Timestamp>,
    },
}

impl InstanceState {
    /// Whether a hold stops every message, so that none has to be looked at.
    pub(in crate::instance::actor) fn is_wholly_held(&self, now: Timestamp) -> bool {
        let needs_message = matches!(self.review.trial, Some(Trial::Open | Trial::Chosen { .. }));
        self.holds
            .of_all(now)
            .is_some_and(|hold| !(needs_message && hold.is_restriction()))
    }

    /// Returns until when a hold delays a message, unless it is chosen for the trial.
    pub(in crate::instance::actor) fn held_until(
        &mut self,
        message: &MessageRef,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let hold = self.holds.of(message, now)?;
        if hold.is_of_stopped_template(now) && self.review.templates_due <= now {
            self.review.templates_due = now + REVIEW_INTERVAL;
            self.ask_for_templates(None);
        }
        let chosen_at = match self.review.trial {
            Some(Trial::Open) => Some(now),
            Some(Trial::Chosen { id, at }) if id == message.id() => Some(at),
            Some(Trial::Chosen { id, at }) => match self.window.blocked_reason(id) {
                BlockedBy::InFlight => None,
                BlockedBy::Absent => Some(now),
                _ => (now.since(at) >= CHOSEN_FOR).then_some(now),
            },
            Some(Trial::Sent { .. }) | None => None,
        };
        let Some(at) = chosen_at.filter(|_| self.tested_by(message, now).is_some()) else {
            return Some(hold.until);
        };
        self.review.trial = Some(Trial::Chosen {
            id: message.id(),
            at,
        });
        None
    }

    /// Whether a prepared message has to wait after all, because of a restriction.
    pub(in crate::instance::actor) fn is_restricted(
        &self,
        message: &MessageRef,
        now: Timestamp,
    ) -> bool {
        self.review.applies
            && self
                .holds
                .of(message, now)
                .is_some_and(Hold::is_restriction)
            && !self.is_chosen(message)
    }

    /// Notes the submission of a message, and returns whether it is the trial.
    pub(in crate::instance::actor) fn begins_trial(
        &mut self,
        message: &MessageRef,
        now: Timestamp,
    ) -> bool {
        if !self.is_chosen(message) {
            return false;
        }
        let (id, scopes) = (
            message.id(),
            self.tested_by(message, now).unwrap_or_default(),
        );
        tracing::info!(
            account = %self.me.instance.account,
            instance = %self.me.id(),
            %id,
            "one message tests whether a restriction has ended"
        );
        self.review.trial = Some(Trial::Sent {
            id,
            recipient: message.message().recipient.clone(),
            scopes,
            passes_at: None,
        });
        self.review.history.on_tried(now);
        self.housekeeping.request_checkpoint();
        true
    }

    /// Notes the refusal of a message, and returns whether it was the trial.
    pub(in crate::instance::actor) fn fails_trial(&mut self, refused: MessageId) -> bool {
        let is_refused =
            |trial: &mut Trial| matches!(trial, Trial::Sent { id, .. } if *id == refused);
        self.review.trial.take_if(is_refused).is_some()
    }

    pub(in crate::instance::actor) fn follow_trial(
        &mut self,
        reported: MessageId,
        event: MessageEvent,
    ) {
        if let Some(Trial::Sent { id, passes_at, .. }) = &mut self.review.trial
            && *id == reported
        {
            let now = self.me.now();
            match event {
                MessageEvent::Acked => *passes_at = passes_at.or(Some(now + PASSES_AFTER)),
                MessageEvent::Delivered | MessageEvent::Read => self.pass_trial(now),
                _ => {}
            }
        }
    }

    pub(super) fn open_trial(&mut self, now: Timestamp) {
        if matches!(self.review.trial, None | Some(Trial::Sent { .. })) {
            self.review.trial = Some(Trial::Open);
            self.on_lifted(now);
        }
    }

    pub(super) const fn trial_passes_at(&self) -> Option<Timestamp> {
        match self.review.trial {
            Some(Trial::Sent { passes_at, .. }) => passes_at,
            _ => None,
        }
    }

    pub(super) fn pass_trial(&mut self, now: Timestamp) {
        let Some(Trial::Sent {
            scopes, recipient, ..
        }) = self.review.trial.take()
        else {
            return;
        };
        for scope in scopes {
            match (scope, self.session.reply_window()) {
                (HoldScope::FirstContacts, Some(length)) => {
                    self.pass_if_first_contact(recipient.clone(), length)
                }
                _ => self.end_restriction(scope, now),
            }
        }
    }

    /// A message within an open window may pass a restriction of first contacts that still applies.
    fn pass_if_first_contact(&self, recipient: Address, length: Duration) {
        let (context, instance) = (Arc::clone(&self.me.context), Arc::clone(&self.me.instance));
        let (send, sent_from) = (self.me.sender(), self.me.now() - PASSES_AFTER);
        self.me.context.node.tasks.spawn(async move {
            let ends = windows_of(&context, &instance, &[recipient], length).await;
            if ends.is_ok_and(|ends| ends[0] < Some(sent_from)) {
                send(InstanceMsg::TrialPassed(HoldScope::FirstContacts));
            }
        });
    }

    fn is_chosen(&self, message: &MessageRef) -> bool {
        matches!(self.review.trial, Some(Trial::Chosen { id, .. }) if id == message.id())
    }

    fn tested_by(&self, message: &MessageRef, now: Timestamp) -> Option<Vec<HoldScope>> {
        let content = HeldContent::of(message.message(), message.purpose());
        self.holds.saved().tested_by(&content, now)
    }
}
