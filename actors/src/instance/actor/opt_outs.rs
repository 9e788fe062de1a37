//! Opt-outs of the account, against which each message is checked twice: before its attempt is
//! recorded, and before it is submitted.

use std::sync::Arc;

use zajil_model::send_window::WindowEntry;
use zajil_model::wa_id::WaId;
use zajil_transport::Outbound;

use crate::instance::actor::message_window::QueuedMessage;
use crate::instance::actor::outbox::PreparedMessage;
use crate::opt_outs::SuppressionSet;

/// `None` until the opt-outs are known. Nothing is sent before that.
#[derive(Debug, Default)]
pub(super) struct OptOuts(Option<Arc<SuppressionSet>>);

impl OptOuts {
    pub(super) fn set(&mut self, set: Arc<SuppressionSet>) {
        self.0 = Some(set);
    }

    pub(super) const fn are_known(&self) -> bool {
        self.0.is_some()
    }

    /// Whether the recipient has opted out of messages with this purpose. `true` while the opt-outs
    /// are unknown.
    pub(super) fn has_opted_out(&self, ready: &WindowEntry<QueuedMessage>) -> bool {
        let purpose = ready.item.message.purpose();
        self.0
            .as_ref()
            .is_none_or(|set| set.suppresses(&ready.recipient, purpose))
    }

    /// Creates the [`Outbound`] of a message, or returns `None` if the recipient has opted out. No
    /// other code creates an [`Outbound`].
    pub(super) fn clear(&self, prepared: &PreparedMessage, wa_id: WaId) -> Option<Outbound> {
        let message = prepared.ready.item.message.clone();
        let purpose = message.purpose();
        let cleared = self
            .0
            .as_ref()?
            .clear(&prepared.ready.recipient, purpose, message)
            .ok()?;
        Some(Outbound {
            wa_id,
            attempt: prepared.attempt,
            message: cleared,
        })
    }
}
