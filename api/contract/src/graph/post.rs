//! The body of `POST /graph/{id}/messages` in Meta's format: a message, or a read mark.
//!
//! A request is refused if Zajil and Meta could read it differently: a name occurs twice in one
//! object, or has other characters than lower-case letters, digits and `_`. It is also refused if a
//! field could change the recipient or the kind of request, such as `recipients` or `batch`.

use zajil_model::message::limits::{MAX_CALLBACK_DATA, MAX_KEY_ID};

use crate::json::{JsonValue, Member, decode_members};
use crate::validate::{ObjectReader, field};

/// Parameters of the request itself, which some clients put into the body. They concern Zajil, and
/// the first two contain the API key or a hash of it. So they are neither stored nor passed on.
const OF_REQUEST: [&str; 4] = [
    "access_token",
    "appsecret_proof",
    "appsecret_time",
    "format",
];

/// The objects and arrays in an interactive message or a template.
const PARTS: [&str; 6] = [
    "action",
    "body",
    "components",
    "footer",
    "header",
    "language",
];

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
    /// The name of the field that has `input`.
    pub input_field: &'static str,
    pub is_for_group: bool,
    /// The id of the message that this one quotes.
    pub quoted: Option<String>,
    pub callback_data: Option<String>,
    pub body: MessageBody<'a>,
    /// All other fields, such as the `category` of Direct Send.
    pub extra_fields: Vec<Member<'a>>,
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
        for name in OF_REQUEST {
            form.take(name);
        }
        form.decode(&["context", "reaction", "typing_indicator"]);
        if form.has("status") {
            ReadMark::read(form).map_or(Self::Invalid, Self::ReadMark)
        } else {
            NewMessage::read(form).map_or(Self::Invalid, Self::Message)
        }
    }
}

impl<'a> NewMessage<'a> {
    fn read(form: &mut ObjectReader<'_, 'a>) -> Option<Self> {
        let is_for_group = form.optional(
            "recipient_type",
            field::choice(&[("individual", false), ("group", true)]),
        );
        // If both are present, Meta uses the number. It gets only the one that Zajil has checked.
        let is_user = form.has("recipient") && !form.has("to");
        let input_field = if is_user { "recipient" } else { "to" };
        let input = form.required(input_field, field::scalar);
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
        let body = MessageBody::read(form);
        Some(Self {
            extra_fields: form.take_rest(),
            input: input?,
            input_field,
            is_for_group: is_for_group == Some(true),
            quoted: quoted.flatten(),
            callback_data,
            body: body?,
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
        // It names the account to bill, and a read mark costs nothing.
        form.take("messaging_account_id");
        let typing = form.nested("typing_indicator", |indicator| {
            indicator.required("type", field::choice(&[("text", ())]))
        });
        Some(Self {
            message_id: form.required("message_id", field::text(1, MAX_KEY_ID))?,
            shows_typing: typing.is_some(),
        })
    }
}

/// Returns the content of a message as Meta reads it. Meta takes the content, and each of its parts,
/// also as a text that contains the JSON. Forms have no other way to write them.
pub fn decode_content<'a>(kind: &str, mut content: JsonValue<'a>) -> JsonValue<'a> {
    content.decode();
    if let ("interactive" | "template", JsonValue::Object(members)) = (kind, &mut content) {
        decode_members(members, &PARTS);
    }
    content
}
