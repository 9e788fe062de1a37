//! Sends a [trial](zajil_model::trial) through a restriction, and judges its outcome.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::address::Address;
use zajil_model::hold::{HeldContent, HoldScope, Holds};
use zajil_model::id::MessageId;
use zajil_model::lifecycle::MessageEvent;
use zajil_model::message::MessageRef;
use zajil_model::time::Timestamp;

use super::HoldReview;
use crate::actor::actor_context::ActorContext;
use crate::actor::daily_limit::open_windows;
use crate::actor::message_window::MessageWindow;
use crate::actor::{InstanceMsg, InstanceState};

/// Time after which an ack counts without a receipt. Meta reports a failure within seconds.
const PASSES_AFTER: Duration = Duration::from_secs(120);

/// A trial whose outcome is not known yet.
#[derive(Debug)]
pub(super) struct SentTrial {
    id: MessageId,
    recipient: Address,
    /// The restrictions that end if it succeeds.
    scopes: Vec<HoldScope>,
    passes_at: Option<Timestamp>,
}

impl HoldReview {
    /// Whether a message may pass a restriction now.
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
        self.trial.admits(message.id(), now) && tested_by(message, holds, now).is_some()
    }

    /// Offers a held message as the trial. Returns whether it was chosen.
    pub(in crate::actor) fn offer_trial(
        &mut self,
        message: &MessageRef,
        holds: &Holds,
        window: &MessageWindow,
        now: Timestamp,
    ) -> bool {
        let find = |id| window.blocked_reason(id);
        self.trial.is_open(now)
            && tested_by(message, holds, now).is_some()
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
            "one message tests whether a restriction has ended"
        );
        self.trial.close();
        self.sent = Some(SentTrial {
            id,
            recipient: message.message().recipient.clone(),
            scopes: tested_by(message, holds, now).unwrap_or_default(),
            passes_at: None,
        });
        self.history.on_tried(now);
        true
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
            sent.passes_at.get_or_insert(now + PASSES_AFTER);
        }
        matches!(event, MessageEvent::Delivered | MessageEvent::Read)
    }

    /// Lets the next fit message pass. Returns `false` if that was allowed already.
    pub(super) fn open_trial(&mut self, now: Timestamp) -> bool {
        let is_new = !self.trial.is_open(now);
        if is_new {
            self.end_trial();
            self.trial.open(now);
        }
        is_new
    }

    pub(super) fn end_trial(&mut self) {
        self.trial.close();
        self.sent = None;
    }

    pub(super) fn trial_passes_at(&self) -> Option<Timestamp> {
        self.sent.as_ref()?.passes_at
    }
}

impl InstanceState {
    /// Ends the restrictions that the trial has passed.
    pub(in crate::actor) fn pass_trial(&mut self, now: Timestamp) {
        let Some(sent) = self.review.sent.take() else {
            return;
        };
        for scope in sent.scopes {
            match (scope, self.session.reply_window()) {
                (HoldScope::FirstContacts, Some(length)) => {
                    pass_if_first_contact(&self.me, sent.recipient.clone(), length);
                }
                _ => self.end_restriction(scope, now),
            }
        }
    }
}

/// A message within an open window may pass a restriction of first contacts that still applies.
fn pass_if_first_contact(me: &ActorContext, recipient: Address, length: Duration) {
    let (context, instance) = (Arc::clone(&me.context), Arc::clone(&me.instance));
    let (send, sent_from) = (me.sender(), me.now() - PASSES_AFTER);
    me.context.node.tasks.spawn(async move {
        let open = open_windows(&context, &instance, &[recipient], sent_from - length).await;
        if open.is_ok_and(|open| open == [false]) {
            send(InstanceMsg::TrialPassed(HoldScope::FirstContacts));
        }
    });
}

fn tested_by(message: &MessageRef, holds: &Holds, now: Timestamp) -> Option<Vec<HoldScope>> {
    holds.tested_by(&HeldContent::of(message.message(), message.purpose()), now)
}
