//! Route that sends a message in Meta's format: the fields around its content, and the response.

use std::sync::Arc;

use axum::extract::{Request, State};
use serde::Serialize;
use zajil_contract::graph::GraphSend;
use zajil_contract::json::JsonValue;
use zajil_contract::route::File;
use zajil_contract::validate::{ObjectReader, ValidationReport, field};
use zajil_model::address::{Address, UserId};
use zajil_model::instance::Instance;
use zajil_model::message::limits::{MAX_CALLBACK_DATA, MAX_KEY_ID, check_emoji};
use zajil_model::message::{Lane, MessageKey, Payload, Reaction};
use zajil_model::problem::{self, Problem};

use super::ids::{NamedMessage, message_id};
use super::read_mark::ReadMark;
use super::{error, numbers};
use crate::auth::{Authorized, Caller};
use crate::body::MAX_BODY;
use crate::envelope::{HandlerResult, Json};
use crate::error::ApiError;
use crate::messages::view::jid;
use crate::outgoing::{DeliveryOptions, RecipientRef, SendContext};
use crate::request::{PathParam, WriteRequest};
use crate::sends::raw::Content;
use crate::sends::{self, DraftBody, PendingSend, SendDraft};
use crate::state::ApiState;

pub(super) async fn graph_send(
    State(api): State<ApiState>,
    caller: Authorized<GraphSend>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<File> {
    let instance = numbers::find(&api, &caller, &id).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (posted, mut report) = request.read(|form| {
        form.required("messaging_product", field::choice(&[("whatsapp", ())]));
        if form.has("status") {
            ReadMark::read(form).map(Posted::ReadMark)
        } else {
            NewMessage::read(form).map(Posted::Message)
        }
    })?;
    // The response has no place for warnings, and Meta would have obeyed the field.
    for path in report.take_ignored() {
        report.add(problem::field_not_passed_on(&path).at(path));
    }
    report.into_warnings()?;
    match posted.ok_or(ApiError::INTERNAL)? {
        Posted::Message(message) => message.send(&api, &caller, &instance, &request).await,
        Posted::ReadMark(mark) => {
            let marking = Box::pin(mark.send(&api, &instance));
            request.run_once(&api, &caller, marking).await
        }
    }
}

enum Posted<'a> {
    Message(NewMessage<'a>),
    ReadMark(ReadMark),
}

struct NewMessage<'a> {
    /// The recipient as the caller wrote it.
    input: String,
    recipient: Address,
    quoted: Option<String>,
    callback_data: Option<String>,
    body: Body<'a>,
}

enum Body<'a> {
    Reaction { target: String, emoji: String },
    Content { kind: String, value: JsonValue<'a> },
}

#[derive(Serialize)]
struct Accepted<'a> {
    messaging_product: &'static str,
    contacts: [AcceptedContact<'a>; 1],
    messages: [AcceptedMessage; 1],
}

#[derive(Serialize)]
#[serde(untagged)]
enum AcceptedContact<'a> {
    Phone { input: &'a str, wa_id: String },
    User { input: &'a str, user_id: &'a UserId },
}

#[derive(Serialize)]
struct AcceptedMessage {
    id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    message_status: Option<&'static str>,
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
        let body = Body::read(form)?;
        let (input, recipient) = recipient?;
        Some(Self {
            input,
            recipient,
            quoted: quoted.flatten(),
            callback_data,
            body,
        })
    }

    async fn send(
        self,
        api: &ApiState,
        caller: &Caller,
        instance: &Arc<Instance>,
        request: &WriteRequest,
    ) -> HandlerResult<File> {
        let mut delivery = DeliveryOptions {
            on_ambiguous: SendContext::of(api, caller).await?.on_ambiguous,
            ..DeliveryOptions::default()
        };
        let mut file = None;
        let payload = async {
            if let Some(quoted) = &self.quoted {
                let named = NamedMessage::find(api, instance, "context.message_id", quoted).await?;
                delivery.reply_to = Some(named.into_key_id(api));
            }
            match self.body {
                Body::Reaction { target, emoji } => {
                    reaction(api, instance, &self.recipient, &target, emoji).await
                }
                Body::Content { kind, value } => {
                    let content = Content::read(api, instance, &kind, value).await;
                    let content = content.map_err(error::of_content)?;
                    (file, delivery.purpose) = (content.file, content.purpose);
                    Ok(content.payload)
                }
            }
        }
        .await;
        let is_template = matches!(payload, Ok(Payload::Template(_)));
        let draft = SendDraft {
            instance: instance.id.to_string(),
            target: Some(RecipientRef::Address(self.recipient)),
            body: payload.map_or_else(DraftBody::Refused, DraftBody::Other),
            file,
            lane: Lane::Normal,
            delivery,
            client_ref: self.callback_data.map(Box::from),
            is_graph: true,
        };
        let answer = |sent: PendingSend<'_>| show_accepted(&sent, &self.input, is_template);
        let report = ValidationReport::default();
        sends::send(api, caller, request, draft, report, answer).await
    }
}

impl<'a> Body<'a> {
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

async fn reaction(
    api: &ApiState,
    instance: &Instance,
    recipient: &Address,
    target: &str,
    emoji: String,
) -> Result<Payload, ApiError> {
    check_emoji(&emoji).map_err(|problem| problem.at("reaction.emoji"))?;
    let named = NamedMessage::find(api, instance, "reaction.message_id", target).await?;
    let key = MessageKey {
        remote_jid: jid(recipient),
        from_me: matches!(named, NamedMessage::Own(_)),
        id: named.into_key_id(api).into(),
    };
    Ok(Payload::Reaction(Box::new(Reaction { key, emoji })))
}

fn show_accepted(sent: &PendingSend<'_>, input: &str, is_template: bool) -> Json<File> {
    Json::without_envelope(&Accepted {
        messaging_product: "whatsapp",
        contacts: [match sent.recipient {
            Address::Phone(phone) => AcceptedContact::Phone {
                input,
                wa_id: phone.digits().to_string(),
            },
            Address::User(user_id) => AcceptedContact::User { input, user_id },
        }],
        messages: [AcceptedMessage {
            id: message_id(sent.reserved.first),
            message_status: is_template.then_some("accepted"),
        }],
    })
}
