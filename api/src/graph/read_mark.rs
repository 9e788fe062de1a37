//! Read marks and typing in Meta's format. They go to the channel at once, without a queue.

use std::sync::Arc;

use zajil_contract::route::File;
use zajil_contract::validate::{ObjectReader, field};
use zajil_model::address::Address;
use zajil_model::instance::{Instance, TransportKind};
use zajil_model::message::Purpose;
use zajil_model::message::limits::MAX_KEY_ID;
use zajil_model::problem;

use super::ids::NamedMessage;
use crate::envelope::HandlerResult;
use crate::error::ApiError;
use crate::inbound::mark_read;
use crate::outgoing::require_consent;
use crate::state::ApiState;

#[derive(Debug)]
pub(super) struct ReadMark {
    message_id: String,
    shows_typing: bool,
}

impl ReadMark {
    pub(super) fn read(form: &mut ObjectReader<'_, '_>) -> Option<Self> {
        form.required("status", field::choice(&[("read", ())]));
        let typing = form.nested("typing_indicator", |indicator| {
            indicator.required("type", field::choice(&[("text", ())]))
        });
        Some(Self {
            message_id: form.required("message_id", field::text(1, MAX_KEY_ID))?,
            shows_typing: typing.is_some(),
        })
    }

    pub(super) async fn send(
        self,
        api: &ApiState,
        instance: &Arc<Instance>,
    ) -> HandlerResult<File> {
        let named = NamedMessage::find(api, instance, "message_id", &self.message_id).await?;
        let typing_to = self.shows_typing.then(|| chat_of(&named)).transpose()?;
        if let Some(chat) = &typing_to {
            require_consent(api, instance.account, chat, Purpose::Service).await?;
        }
        // Own messages are never unread, and the simulated WhatsApp has no screen.
        if !matches!(named, NamedMessage::Own(_)) && instance.transport != TransportKind::SIMULATOR
        {
            mark_read(api, instance, named.into_key_id(api), typing_to).await?;
        }
        super::success()
    }
}

/// An id of the channel does not tell who would see the typing, and so whether they have opted out.
fn chat_of(named: &NamedMessage) -> Result<Address, ApiError> {
    let chat = match named {
        NamedMessage::Inbound(message) => crate::inbound::chat_of(message),
        NamedMessage::Own(_) | NamedMessage::OfChannel(_) => None,
    };
    chat.ok_or_else(|| ApiError::field("typing_indicator", problem::typing_needs_own_id()))
}
