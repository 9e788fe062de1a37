//! Opt-outs of the account, against which each message is checked twice: before its attempt is
//! recorded, and before it is submitted.

use std::sync::Arc;

use zajil_actors_limits::opt_outs::SuppressionSet;
use zajil_model::channel_templates::MovedToMarketing;
use zajil_model::instance::send_window::WindowEntry;
use zajil_model::message::wa_id::WaIdKey;
use zajil_model::message::{MessageRef, Payload, Purpose};
use zajil_model::opt_outs::suppression::{MarkOverride, Obstacle};
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_transport::Outbound;

use crate::actor::message_window::QueuedMessage;
use crate::actor::paced_outbox::PreparedMessage;

#[derive(Debug)]
pub(super) struct OptOutCheck {
    /// `None` until the opt-outs are known. Nothing is sent before that.
    set: Option<Arc<SuppressionSet>>,
    moved: MovedToMarketing,
}

impl OptOutCheck {
    pub(super) const fn new(moved: MovedToMarketing) -> Self {
        Self { set: None, moved }
    }

    pub(super) fn set_moved(&mut self, moved: MovedToMarketing) {
        self.moved = moved;
    }

    /// Treats the template of a message as marketing, until the next read of templates.
    pub(super) fn note_marketing(&mut self, message: &MessageRef) {
        if let Payload::Template(template) = &message.message().payload {
            self.moved.add(&template.name, &template.language);
        }
    }

    pub(super) fn set(&mut self, set: Arc<SuppressionSet>) {
        self.set = Some(set);
    }

    pub(super) fn purpose_of(&self, message: &MessageRef) -> Purpose {
        self.moved.purpose_of(message)
    }

    pub(super) const fn are_known(&self) -> bool {
        self.set.is_some()
    }

    pub(super) fn awaits_marks(&self) -> bool {
        self.set.as_ref().is_some_and(|set| set.awaits_marks())
    }

    /// Everybody counts as opted out while the opt-outs are unknown.
    pub(super) fn obstacle(
        &self,
        ready: &WindowEntry<QueuedMessage>,
        despite: &MarkOverride,
    ) -> Option<Obstacle> {
        let Some(set) = &self.set else {
            return Some(Obstacle::OptOut);
        };
        let obstacle = set.obstacle(&ready.recipient, self.purpose_of(&ready.item.message));
        obstacle.filter(|obstacle| despite.obeys(*obstacle))
    }

    pub(super) fn is_erased(&self, ready: &WindowEntry<QueuedMessage>) -> bool {
        let stored = &ready.item.message;
        let since = stored.message().stored_since(stored.chunk().created_at);
        let (set, payload) = (self.set.as_ref(), &stored.message().payload);
        self.is_erased_since(&ready.recipient, since)
            || set.is_some_and(|set| set.has_erased_file(payload))
    }

    pub(super) fn has_left(&self, stored: &MessageRef) -> bool {
        let message = stored.message();
        let since = message.stored_since(stored.chunk().created_at);
        let mut set = self.set.iter();
        set.any(|set| set.has_left(&message.recipient, since))
    }

    pub(super) fn is_erased_since(&self, address: &Address, since: Timestamp) -> bool {
        self.set
            .as_ref()
            .is_some_and(|set| set.is_erased(address, since))
    }

    /// Creates the [`Outbound`] of a message, or returns `None` if the recipient has opted out. No
    /// other code creates an [`Outbound`].
    pub(super) fn clear(
        &self,
        prepared: &PreparedMessage,
        despite: &MarkOverride,
        key: &WaIdKey,
    ) -> Option<Outbound> {
        let message = prepared.ready.item.message.as_sent(key);
        let purpose = self.moved.purpose_of(&message);
        let cleared = self
            .set
            .as_ref()?
            .clear(&prepared.ready.recipient, purpose, despite, message)
            .ok()?;
        Some(Outbound {
            wa_id: key.wa_id(prepared.ready.id),
            attempt: prepared.attempt,
            is_trial: false,
            message: cleared,
            purpose,
            reviewed: None,
        })
    }
}
