//! Asks the channel whether long holds still apply. Linked phones are never asked.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot::Sender;
use zajil_model::hold::review::{Health, HealthRead, HoldHistory, REVIEW_INTERVAL, Verdict};
use zajil_model::hold::{Hold, HoldScope, Holds};
use zajil_model::instance::Instance;
use zajil_model::time::Timestamp;
use zajil_transport::{SessionEvent, TransportEvent};

use crate::channel::Channels;
use crate::instance::actor::actor_context::ActorContext;
use crate::instance::actor::requests::answer;
use crate::instance::actor::{InstanceMsg, InstanceState};
use trial::Trial;

mod trial;

/// Time limit for reading the health. It is below the time that callers wait for the actor.
const READ_TIMEOUT: Duration = Duration::from_secs(4);

#[derive(Debug)]
pub(super) struct HoldReview {
    /// Whether the channel may be asked.
    applies: bool,
    history: HoldHistory,
    health_due: Timestamp,
    templates_due: Timestamp,
    trial: Option<Trial>,
}

impl HoldReview {
    pub(super) fn new(me: &ActorContext, history: HoldHistory) -> Self {
        let channels = &me.context.channels;
        let channel = channels.get(me.instance.transport);
        Self {
            applies: channel.is_some_and(|channel| channel.management().is_some())
                && !channels.is_device(&me.instance),
            history,
            health_due: me.now(),
            templates_due: me.now(),
            trial: None,
        }
    }

    pub(super) const fn history(&self) -> &HoldHistory {
        &self.history
    }

    pub(super) fn on_ended(&mut self, hold: Hold, now: Timestamp) {
        self.history.on_ended(hold, now);
    }

    /// Notes a new hold, and returns whether to add it to `holds`.
    pub(super) fn admits(&mut self, hold: &Hold, holds: &Holds, now: Timestamp) -> bool {
        if !self.applies {
            return true;
        }
        if holds.outlast(hold, now) || holds.active(now).any(|other| other == hold) {
            self.history.on_ended(hold.clone(), now);
            return false;
        }
        if hold.is_restriction() {
            self.history.on_restricted(holds, now);
            self.trial = None;
        } else if hold.is_of_stopped_template(now) {
            self.templates_due = now + REVIEW_INTERVAL;
        }
        true
    }
}

impl InstanceState {
    pub(super) fn reviews_at(&self, now: Timestamp) -> Option<Timestamp> {
        let due = self
            .is_under_review(now)
            .then_some(self.review.health_due)?;
        Some(self.trial_passes_at().map_or(due, |at| at.min(due)))
    }

    /// Whether the actor has to stay, to verify a hold or to notice new settings that end it.
    pub(super) fn watches_holds(&self) -> bool {
        let now = self.me.now();
        let is_watched = |hold: &Hold| !hold.is_own_limit() && !hold.is_of_stopped_template(now);
        self.review.applies && self.holds.saved().active(now).any(is_watched)
    }

    pub(super) fn review_when_due(&mut self, now: Timestamp) {
        if !self.is_under_review(now) {
            self.review.trial = None;
        } else if self.trial_passes_at().is_some_and(|at| at <= now) {
            self.pass_trial(now);
        } else if self.review.health_due <= now {
            self.read_health(false, None);
        }
    }

    /// Verifies the restrictions for an operator. The reply is `None` if there are none to verify.
    pub(super) fn review_now(&mut self, reply: Option<Sender<Option<Verdict>>>) {
        if self.is_under_review(self.me.now()) {
            self.read_health(true, reply);
        } else if let Some(reply) = reply {
            answer(reply, None);
        }
    }

    /// Reacts to new settings or a reconnect, which may follow the removal of a cause. Holds that
    /// cannot be verified end: if their cause remains, the next refusal adds them again.
    pub(super) fn reconsider_holds(&mut self, now: Timestamp) {
        for hold in self.holds.active(now) {
            let is_verified = self.review.applies && hold.is_restriction();
            if !is_verified && matches!(hold.scope, HoldScope::Instance | HoldScope::Account) {
                self.lift_hold(hold.scope, None, now);
            } else if let Some((name, _)) = hold.template {
                self.ask_for_templates(Some(name));
            }
        }
        self.review_now(None);
    }

    pub(super) fn on_health(&mut self, read: HealthRead, reply: Option<Sender<Option<Verdict>>>) {
        let now = self.me.now();
        for scope in self.review.history.on_health(read, self.holds.saved(), now) {
            self.end_restriction(scope, now);
        }
        self.housekeeping.request_checkpoint();
        let mut verdict = self.review.history.verdict(read.is_asked, now);
        match verdict {
            Verdict::Confirmed => self.review.trial = None,
            Verdict::Trial => self.open_trial(now),
            Verdict::TrialAt(_) if self.trial_passes_at().is_some() => verdict = Verdict::Trial,
            Verdict::TrialAt(_) => {}
        }
        if let Some(reply) = reply {
            answer(reply, Some(verdict));
        }
    }

    fn is_under_review(&self, now: Timestamp) -> bool {
        self.review.applies
            && !self.housekeeping.is_draining()
            && self.holds.saved().restrictions(now).next().is_some()
    }

    /// A read ends the holds of the templates that it finds approved.
    fn ask_for_templates(&self, name: Option<Box<str>>) {
        if self.review.applies {
            let changed = TransportEvent::Template { name };
            self.me.context.report(&self.me.instance, changed);
        }
    }

    fn read_health(&mut self, is_asked: bool, reply: Option<Sender<Option<Verdict>>>) {
        let (begun_at, send) = (self.me.now(), self.me.sender());
        self.review.health_due = begun_at + REVIEW_INTERVAL;
        let (context, instance) = (Arc::clone(&self.me.context), Arc::clone(&self.me.instance));
        self.me.context.node.tasks.spawn(async move {
            let health = health(&context.channels, &instance).await;
            let read = HealthRead {
                health,
                begun_at,
                is_asked,
            };
            send(InstanceMsg::HealthRead(Box::new(read), reply));
        });
    }

    /// Has the same effects as a callback with the end of the restriction.
    pub(super) fn end_restriction(&mut self, scope: HoldScope, now: Timestamp) {
        let (context, instance) = (&self.me.context, &self.me.instance);
        let channel = context.channels.get(instance.transport);
        if let Some(callback) = channel.and_then(|channel| channel.callback()) {
            // The transport holds the whole account after a refusal under any restriction.
            let (scope, template) = (HoldScope::Account, None);
            let lifted = TransportEvent::Session(SessionEvent::Lifted { scope, template });
            callback.on_events(instance.account, &instance.settings, &[lifted]);
        }
        let (directory, instance) = (context.directory.clone(), instance.id);
        context.node.tasks.spawn(async move {
            if let Err(error) = directory.outdate_statements(instance, scope).await {
                tracing::warn!(%instance, %error, "cannot store the end of a restriction");
            }
        });
        self.lift_hold(scope, None, now);
    }
}

async fn health(channels: &Channels, instance: &Instance) -> Option<Health> {
    let management = channels.get(instance.transport)?.management()?;
    let secrets = channels.secrets_of(instance).ok()?;
    let read = management.health(&instance.settings, &secrets);
    tokio::time::timeout(READ_TIMEOUT, read).await.ok()?
}
