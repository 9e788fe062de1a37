//! The body of `POST /graph/{id}/messages` in Meta's format: a message, or a read mark.

use zajil_model::address::Address;
use zajil_model::message::limits::{MAX_CALLBACK_DATA, MAX_KEY_ID};
use zajil_model::problem::Problem;

use crate::json::JsonValue;
use crate::validate::{ObjectReader, field};

#[derive(Debug)]
pub enum GraphPost<'a> {
    Message(NewMessage<'a>),
    ReadMark(ReadMark),
    /// The report of the body has the reasons.
    Invalid,
}

#[derive(Debug)]
pub struct NewMessage<'a> {
    /// The recipient as the caller wrote it.
    pub input: String,
    pub recipient: Address,
    /// The id of the message that this one quotes.
    pub quoted: Option<String>,
    pub callback_data: Option<String>,
    pub body: MessageBody<'a>,
}

#[derive(Debug)]
pub enum MessageBody<'a> {
    Reaction {
        target: String,
        emoji: String,
    },
    /// `value` is the field that is named after the type. The channel decides how it is read.
    Content {
        kind: String,
        value: JsonValue<'a>,
    },
}

#[derive(Debug)]
pub struct ReadMark {
    pub message_id: String,
    pub shows_typing: bool,
}

impl<'a> GraphPost<'a> {
    pub(super) fn read(form: &mut ObjectReader<'_, 'a>) -> Self {
        form.required("messaging_product", field::choice(&[("whatsapp", ())]));
        if form.has("status") {
            ReadMark::read(form).map_or(Self::Invalid, Self::ReadMark)
        } else {
            NewMessage::read(form).map_or(Self::Invalid, Self::Message)
        }
    }
}

impl<'a> NewMessage<'a> {
    fn read(form: &mut ObjectReader<'_, 'a>) -> Option<Self> {
        form.optional(
            "recipient_type",
            field::choice(&[("individual", ()), ("group", ())]),
        );
        // If both are present, Meta uses the number.
        let is_user = form.has("recipient") && !form.has("to");
        let recipient = form.required(if is_user { "recipient" } else { "to" }, read_recipient);
        form.take("recipient");
        // Meta's own samples have it here, although it belongs into `text`.
        form.take("preview_url");
        let quoted = form.nested("context", |context| {
            context.optional("message_id", field::text(1, MAX_KEY_ID))
        });
        let callback_data = form.optional(
            "biz_opaque_callback_data",
            field::text(0, MAX_CALLBACK_DATA),
        );
        let body = MessageBody::read(form)?;
        let (input, recipient) = recipient?;
        Some(Self {
            input,
            recipient,
            quoted: quoted.flatten(),
            callback_data,
            body,
        })
    }
}

impl<'a> MessageBody<'a> {
    fn read(form: &mut ObjectReader<'_, 'a>) -> Option<Self> {
        let kind = form.optional("type", field::any_text);
        let mut kind = kind.unwrap_or_else(|| "text".to_owned());
        kind.make_ascii_lowercase();
        if kind != "reaction" || !form.has("reaction") {
            let value = form.required(&kind, Ok)?;
            return Some(Self::Content { kind, value });
        }
        form.nested("reaction", |reaction| {
            let emoji = reaction
                .optional("emoji", field::any_text)
                .unwrap_or_default();
            let target = reaction.required("message_id", field::text(1, MAX_KEY_ID))?;
            Some(Self::Reaction { target, emoji })
        })?
    }
}

impl ReadMark {
    fn read(form: &mut ObjectReader<'_, '_>) -> Option<Self> {
        form.required("status", field::choice(&[("read", ())]));
        let typing = form.nested("typing_indicator", |indicator| {
            indicator.required("type", field::choice(&[("text", ())]))
        });
        Some(Self {
            message_id: form.required("message_id", field::text(1, MAX_KEY_ID))?,
            shows_typing: typing.is_some(),
        })
    }
}

/// A number without a plus has its country code, because programs answer to a `wa_id`.
fn read_recipient(value: JsonValue<'_>) -> Result<(String, Address), Problem> {
    let input = field::scalar(value)?;
    let lacks_plus = matches!(input.as_bytes(), [b'0'..=b'9', ..]) && !input.contains('@');
    let address = if lacks_plus {
        field::read_chat(&["+", input.as_str()].concat(), None)?
    } else {
        field::read_chat(&input, None)?
    };
    Ok((input, address))
}
