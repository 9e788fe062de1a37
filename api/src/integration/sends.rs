//! Routes that send one message: a text, a poll, a list or a reaction.

use std::slice::from_ref;
use std::sync::Arc;

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use zajil_actors::runtime::ids::ReservedIds;
use zajil_model::address::Address;
use zajil_model::instance::Instance;
use zajil_model::message::{Lane, Payload, Purpose, limits};

use super::channel_rules::ChannelRules;
use super::media::choice::MediaChoice;
use super::media::chosen_file::attach;
use super::send_common::{self, DeliveryOptions, RecipientRef, SendContext, SendPlan, TextSource};
use crate::api_time::ApiTime;
use crate::auth::{Authorized, Caller, SendGrant};
use crate::body::MAX_BODY;
use crate::envelope::{HandlerResult, to_json};
use crate::error::ApiError;
use crate::request::{IdempotencyCheck, WriteRequest};
use crate::schema;
use crate::state::ApiState;
use crate::validate::{ObjectReader, ValidationReport, field};

pub(crate) mod media;
mod payloads;
pub(crate) mod request;
pub(crate) mod rich;
pub(crate) mod template;
mod typed;

const OTHER_KINDS: &str = "must be text. Other kinds have routes of their own: \
     /messages/send-media, /messages/send-poll, /messages/send-list, /messages/send-reaction.";

#[derive(Debug)]
struct SendDraft {
    instance: Option<String>,
    target: Option<RecipientRef>,
    body: DraftBody,
    /// File that gets the text as its caption.
    file: Option<MediaChoice>,
    lane: Lane,
    delivery: DeliveryOptions,
    client_ref: Option<Box<str>>,
}

#[derive(Debug)]
enum DraftBody {
    Text(Option<TextSource>),
    Other(Payload),
}

/// Sends a text message.
///
/// A 201 response means the message is stored durably.
#[utoipa::path(
    post, path = "/send", operation_id = "send_message", tag = "Messages",
    request_body = schema::SendMessage,
    responses((status = 201, body = schema::Data<schema::Sent>, description = "The message is stored durably."))
)]
pub(crate) async fn send_message(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let (request, read) = read_request(&api, &caller, request, |form, context| {
        let kind = form.optional("message_type", field::any_text);
        if kind.is_some_and(|kind| kind != "text") {
            form.error("message_type", OTHER_KINDS);
        }
        if !send_common::has_text(form) {
            form.error("content", "is required when template id is not present.");
        }
        let text = send_common::read_text(form);
        read_rest(form, DraftBody::Text(text), context)
    })
    .await?;
    send(&api, &caller, &request, read, |sent| {
        to_json(
            Some("Message queued for sending"),
            &QueuedText {
                message_id: sent.id,
                status: sent.status,
                recipient: sent.recipient.to_string(),
                message_type: "text",
                instance: InstanceRef::from(sent.instance),
                queued_at: ApiTime(sent.reserved.created_at),
            },
            sent.warnings,
        )
    })
    .await
}

#[derive(Serialize)]
struct QueuedText<'s> {
    message_id: u64,
    status: &'s str,
    recipient: String,
    message_type: &'s str,
    instance: InstanceRef<'s>,
    queued_at: ApiTime,
}

#[derive(Serialize)]
struct InstanceRef<'s> {
    id: u64,
    name: &'s str,
}

impl<'s> From<&'s Instance> for InstanceRef<'s> {
    fn from(instance: &'s Instance) -> Self {
        Self {
            id: instance.id.get(),
            name: &instance.name,
        }
    }
}

/// Sends a poll.
///
/// A 201 response means the poll is stored durably.
#[utoipa::path(
    post, path = "/send-poll", operation_id = "send_poll", tag = "Messages",
    request_body = schema::SendPoll,
    responses((status = 201, body = schema::Data<schema::SentPoll>, description = "The poll is stored durably."))
)]
pub(crate) async fn send_poll(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let (request, read) = read_request(&api, &caller, request, |form, context| {
        let poll = Payload::Poll(Box::new(payloads::poll(form)));
        read_rest(form, DraftBody::Other(poll), context)
    })
    .await?;
    let (draft, _) = &read;
    let poll = match &draft.body {
        DraftBody::Other(Payload::Poll(poll)) => Some(schema::PollShown {
            question: poll.question.clone(),
            options: poll.options.clone(),
            selectable_count: poll.selectable_count,
        }),
        _ => None,
    };
    send(&api, &caller, &request, read, |sent| {
        let body = QueuedMessage {
            poll: poll.clone(),
            ..QueuedMessage::with_recipient(&sent)
        };
        to_json(
            Some("Poll message queued successfully"),
            &body,
            sent.warnings,
        )
    })
    .await
}

/// Sends a menu from which the recipient chooses a row.
///
/// A 201 response means the list is stored durably.
#[utoipa::path(
    post, path = "/send-list", operation_id = "send_list", tag = "Messages",
    request_body = schema::SendList,
    responses((status = 201, body = schema::Data<schema::SentShort>, description = "The list is stored durably."))
)]
pub(crate) async fn send_list(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let (request, read) = read_request(&api, &caller, request, |form, context| {
        let list = Payload::List(Box::new(payloads::list(form)));
        read_rest(form, DraftBody::Other(list), context)
    })
    .await?;
    send(&api, &caller, &request, read, |sent| {
        queued("List message queued successfully", &sent)
    })
    .await
}

/// Reacts to an earlier message with an emoji.
///
/// An empty `reaction` removes the earlier one. A 201 response means the reaction is stored
/// durably.
#[utoipa::path(
    post, path = "/send-reaction", operation_id = "send_reaction", tag = "Messages",
    request_body = schema::SendReaction,
    responses((status = 201, body = schema::Data<schema::SentReaction>, description = "The reaction is stored durably."))
)]
pub(crate) async fn send_reaction(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    request: Request,
) -> HandlerResult {
    let (request, read) = read_request(&api, &caller, request, |form, context| {
        let reaction = payloads::reaction(form);
        let recipient = limits::recipient_of_jid(&reaction.key.remote_jid).ok();
        let on_ambiguous = send_common::on_ambiguous(form, context);
        let draft = SendDraft {
            instance: form.required("instance", field::instance),
            target: recipient.map(|phone| RecipientRef::Address(phone.into())),
            body: DraftBody::Other(Payload::Reaction(Box::new(reaction))),
            file: None,
            lane: Lane::Normal,
            delivery: DeliveryOptions {
                on_ambiguous,
                ..DeliveryOptions::default()
            },
            client_ref: send_common::client_ref(form),
        };
        form.reject_unsupported();
        form.refuse_other_times("send_at");
        draft
    })
    .await?;
    let (draft, _) = &read;
    let reaction = match &draft.body {
        DraftBody::Other(payload) => Some(payload.headline().to_owned()),
        DraftBody::Text(_) => None,
    };
    send(&api, &caller, &request, read, |sent| {
        let body = QueuedMessage {
            reaction: reaction.clone(),
            ..QueuedMessage::new(sent.id, sent.status)
        };
        to_json(Some("Reaction queued successfully"), &body, sent.warnings)
    })
    .await
}

fn queued(message: &str, sent: &PendingSend<'_>) -> Vec<u8> {
    to_json(
        Some(message),
        &QueuedMessage::with_recipient(sent),
        sent.warnings.clone(),
    )
}

/// Response for all types except texts. Each type omits the fields that it does not have.
#[derive(Serialize)]
struct QueuedMessage<'s> {
    message_id: u64,
    status: &'s str,
    #[serde(skip_serializing_if = "Option::is_none")]
    recipient: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    instance: Option<InstanceRef<'s>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    poll: Option<schema::PollShown>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reaction: Option<String>,
}

impl<'s> QueuedMessage<'s> {
    const fn new(message_id: u64, status: &'s str) -> Self {
        Self {
            message_id,
            status,
            recipient: None,
            instance: None,
            poll: None,
            reaction: None,
        }
    }

    fn with_recipient(sent: &PendingSend<'s>) -> Self {
        Self {
            recipient: Some(sent.recipient.to_string()),
            instance: Some(sent.instance.into()),
            ..Self::new(sent.id, sent.status)
        }
    }
}

/// A message that has an id and is about to be stored.
struct PendingSend<'s> {
    id: u64,
    status: &'static str,
    reserved: &'s ReservedIds,
    recipient: &'s Address,
    instance: &'s Instance,
    warnings: Vec<String>,
}

/// Reads the body of a request to send a message. `read` also gets the defaults for omitted fields.
async fn read_request<T>(
    api: &ApiState,
    caller: &Caller,
    request: Request,
    read: impl FnOnce(&mut ObjectReader<'_, '_>, SendContext) -> T,
) -> Result<(WriteRequest, (T, ValidationReport)), ApiError> {
    let request = WriteRequest::json(api, request, MAX_BODY).await?;
    let context = SendContext::of(api, caller).await?;
    let read = request.read(|form| read(form, context))?;
    Ok((request, read))
}

/// Reads the fields that all messages except reactions have.
fn read_rest(form: &mut ObjectReader<'_, '_>, body: DraftBody, context: SendContext) -> SendDraft {
    let country = send_common::country(form, context.country);
    let draft = SendDraft {
        instance: form.required("instance", field::instance),
        target: send_common::target(form, country),
        body,
        file: None,
        lane: form
            .optional("priority", field::choice(send_common::PRIORITIES))
            .unwrap_or(Lane::Normal),
        delivery: send_common::delivery_options(form, context),
        client_ref: send_common::client_ref(form),
    };
    form.reject_unsupported();
    form.refuse_other_times("send_at");
    draft
}

async fn send(
    api: &ApiState,
    caller: &Caller,
    request: &WriteRequest,
    (draft, mut report): (SendDraft, ValidationReport),
    answer: impl Fn(PendingSend<'_>) -> Vec<u8>,
) -> HandlerResult {
    let ticket = match request.check_idempotency(api, caller).await? {
        IdempotencyCheck::Replay(response) => return Ok(response),
        IdempotencyCheck::New(ticket) => ticket,
    };
    let report_mut = &mut report;
    let instance =
        send_common::find_instance(api, caller, draft.instance.as_deref(), report_mut).await?;
    let recipient = send_common::find_address(api, caller, draft.target, report_mut).await?;
    let payload = match draft.body {
        DraftBody::Other(payload) => Some(payload),
        DraftBody::Text(text) => send_common::find_content(api, caller, text, report_mut)
            .await?
            .map(|content| Payload::Text(content.into())),
    };
    let file = match draft.file {
        Some(choice) => choice.find(api, caller, "", report_mut).await?,
        None => None,
    };
    let warnings = report.into_warnings()?;
    let (Some(instance), Some(recipient), Some(payload)) = (instance, recipient, payload) else {
        // Not reached: if one of these values is missing, `into_warnings` has already returned an
        // error.
        return Err(ApiError::Internal);
    };
    if api
        .engine
        .opt_outs()
        .list()
        .suppressions(caller.account)
        .await?
        .suppresses(
            &recipient,
            draft.delivery.purpose.unwrap_or(Purpose::Service),
        )
    {
        return Err(ApiError::RecipientSuppressed);
    }
    let send_at = draft.delivery.send_at;
    let (delivery, client_ref) = (draft.delivery, draft.client_ref);
    let mut message = send_common::message(recipient.clone(), payload, delivery, client_ref);
    let rules = ChannelRules::of(api, &instance)?;
    // Check the reply window before the file. Otherwise, Zajil might download and store a file for
    // a message that it then refuses.
    let has_open_window = rules.has_open_window(&message).await?;
    if let Some(file) = file.filter(|_| has_open_window) {
        let expires_at = Some(message.expires_at(api.now()));
        // Boxed, so that requests without a file do not reserve memory for a download.
        let file = Box::pin(file.take(api, caller, from_ref(&instance), expires_at)).await?;
        let mut report = ValidationReport::default();
        report.add_model_errors(attach(&file, &mut message.payload));
        report.into_warnings()?;
    }
    rules.check(&mut message).await?;
    if !has_open_window {
        return Err(ApiError::NoOpenWindow);
    }
    let sender = Arc::clone(&instance);
    let plan = SendPlan {
        instance,
        lane: draft.lane,
        messages: vec![message],
        bulk: false,
        bytes: request.body.len(),
    };
    send_common::accept(api, ticket, plan, StatusCode::CREATED, |reserved| {
        answer(PendingSend {
            id: reserved.first.get(),
            status: send_common::first_status(send_at, reserved.created_at),
            reserved,
            recipient: &recipient,
            instance: &sender,
            warnings: warnings.clone(),
        })
    })
    .await
}
