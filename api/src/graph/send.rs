//! Route that sends a message in Meta's format: the fields around its content, and the response.
//!
//! A number of the Cloud API relays the message. Zajil checks the recipient, the opt-outs, the
//! purpose and the size, and Meta judges the rest. Other channels get a translation of the message.

use std::sync::Arc;

use serde::Serialize;
use zajil_contract::graph::{GraphPost, GraphSend, GraphSendMarketing, MessageBody, NewMessage};
use zajil_contract::route::File;
use zajil_contract::validate::ValidationReport;
use zajil_model::instance::Instance;
use zajil_model::instance::wait::{WaitReason, WaitStatus};
use zajil_model::message::limits::check_emoji;
use zajil_model::message::refusal::Reason;
use zajil_model::message::{Lane, MessageKey, Payload, Reaction};
use zajil_model::people::address::{Address, UserId};
use zajil_model::problem;

use super::ids::{NamedMessage, message_id};
use super::read_mark::send_read_mark;
use super::{error, extra_fields, numbers, recipient};
use crate::call::{Call, Context, Json, Reply};
use crate::edge::error::{Answer, ApiError};
use crate::instances::waits::explain_obstacle;
use crate::messages::view::jid;
use crate::outgoing::{DeliveryOptions, RecipientRef, SendContext};
use crate::sends;
use crate::sends::raw::Content;
use crate::sends::{DraftBody, PendingSend, SendDraft};
use crate::state::ApiState;

pub(super) async fn graph_send(call: &Call<GraphSend>) -> Answer<Reply<File>> {
    let instance = numbers::find(call, &call.id).await?;
    let (posted, report) = call.body_and_report()?;
    validate(call, report)?;
    match posted {
        GraphPost::Message(message) => send_message(message, call, &instance, false).await,
        GraphPost::ReadMark(mark) => {
            call.run_once(Box::pin(send_read_mark(mark, call, &instance)))
                .await
        }
        GraphPost::Invalid => Err(ApiError::INTERNAL),
    }
}

pub(super) async fn graph_send_marketing(call: &Call<GraphSendMarketing>) -> Answer<Reply<File>> {
    let instance = numbers::find(call, &call.id).await?;
    let (posted, report) = call.body_and_report()?;
    validate(call, report)?;
    let is_template = |body: &MessageBody<'_>| matches!(body, MessageBody::Content { kind, .. } if kind == "template");
    match posted {
        GraphPost::Message(message) if is_template(&message.body) => {
            send_message(message, call, &instance, true).await
        }
        _ => Err(ApiError::field(
            "type",
            problem::marketing_path_needs_template(),
        )),
    }
}

fn validate(call: &Context, mut report: ValidationReport) -> Answer<()> {
    // The response has no place for warnings, and Meta would have obeyed the field.
    for path in report.take_ignored() {
        report.add(problem::field_not_passed_on(&path).at(path));
    }
    call.validate(report)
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

async fn send_message(
    message: NewMessage<'_>,
    call: &Context,
    instance: &Arc<Instance>,
    asks_marketing_api: bool,
) -> Answer<Reply<File>> {
    let mut delivery = DeliveryOptions {
        on_ambiguous: SendContext::of(call).await?.on_ambiguous,
        ..DeliveryOptions::default()
    };
    let is_relayed = instance.transport == numbers::CLOUD;
    let (input, client_ref) = (message.input.clone(), message.callback_data.clone());
    let (mut target, mut file, mut lane) = (None, None, Lane::Normal);
    // An error is kept in the draft, because a repeated request must get its first response.
    let payload = async {
        let address = recipient::read(call, instance, &message).await?;
        if let Some(quoted) = &message.quoted {
            let named = NamedMessage::find(call, instance, "context.message_id", quoted).await?;
            delivery.reply_to = Some(named.into_key_id(call));
        }
        let payload = match message.body {
            MessageBody::Reaction { target, emoji } => {
                reaction(call, instance, &address, &target, emoji).await?
            }
            MessageBody::Content { kind, value } => {
                let content = Content::read(call, instance, &kind, value, is_relayed).await;
                let content = content.map_err(error::of_content)?;
                delivery.ttl = content.code_ttl;
                (file, delivery.purpose) = (content.file, content.purpose);
                content.payload
            }
        };
        let has_code_template = delivery.ttl.is_some();
        let fields = message.extra_fields;
        let is_direct_code =
            extra_fields::add(instance, fields, asks_marketing_api, &mut delivery)?;
        if has_code_template || is_direct_code {
            delivery.is_login_code = true;
            // Meta's format has no priority, and a code must not expire behind other messages.
            lane = Lane::High;
        }
        target = Some(RecipientRef::Address(address));
        Ok(payload)
    }
    .await;
    let is_template = matches!(payload, Ok(Payload::Template(_)));
    let draft = SendDraft {
        instance: instance.id.to_string(),
        target,
        body: payload.map_or_else(DraftBody::Refused, DraftBody::Other),
        file,
        lane,
        delivery,
        client_ref: client_ref.map(Box::from),
        last_seen: None,
        is_relayed,
        refuse_code: Some(refuse_code),
    };
    let answer = |sent: PendingSend<'_>| show_accepted(&sent, &input, is_template);
    let report = ValidationReport::default();
    let sent = sends::send(call, draft, report, answer).await;
    sent.map_err(error::of_mark)
}

/// Refuses a login code that would expire in the queue, so that the program can send it another way.
fn refuse_code(api: &ApiState, instance: &Instance, wait: &WaitStatus) -> ApiError {
    let (sentence, remedy) = explain_obstacle(api, instance, wait);
    let reason = match (wait.hold(), wait.reason) {
        (Some(hold), _) if !hold.is_own_limit() => return error::of_hold(hold.failure, remedy),
        (Some(_), _) | (None, WaitReason::Cap | WaitReason::Pace) => Reason::Throttled,
        (None, WaitReason::Offline) => Reason::Session,
        (None, _) => Reason::Temporary,
    };
    ApiError::Meta(
        error::code_of(reason, 0),
        problem::followed_by(sentence, remedy),
    )
}

async fn reaction(
    api: &ApiState,
    instance: &Instance,
    recipient: &Address,
    target: &str,
    emoji: String,
) -> Answer<Payload> {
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
