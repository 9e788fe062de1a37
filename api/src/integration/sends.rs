//! Routes that send one message. Each kind of message has its own file; this one has the steps
//! that they share.

use std::slice::from_ref;
use std::sync::Arc;

use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::runtime::ids::ReservedIds;
use zajil_model::address::Address;
use zajil_model::instance::Instance;
use zajil_model::message::{Lane, Payload, Purpose};

use super::channel_rules::ChannelRules;
use super::instances::InstanceName;
use super::media::choice::FileChoice;
use super::media::chosen_file::attach;
use super::send_common::{self, DeliveryOptions, RecipientRef, SendPlan, TextSource};
use crate::auth::Caller;
use crate::envelope::{HandlerResult, to_json};
use crate::error::ApiError;
use crate::request::{IdempotencyCheck, WriteRequest};
use crate::state::ApiState;
use crate::validate::ValidationReport;

pub(crate) mod corrections;
pub(crate) mod list;
pub(crate) mod media;
pub(crate) mod poll;
pub(crate) mod reaction;
pub(crate) mod request;
pub(crate) mod rich;
pub(crate) mod template;
pub(crate) mod text;
mod typed;
pub(crate) mod values;

/// A message that was accepted.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct SentShort {
    /// Id of the message.
    message_id: u64,
    /// `pending` or `scheduled`.
    #[schema(format = "Status")]
    status: &'static str,
    /// Phone number in E.164 format, or user id.
    recipient: String,
    /// Instance that sends the message. Earlier versions do not return it.
    #[schema(required = false)]
    instance: InstanceName,
}

impl From<&PendingSend<'_>> for SentShort {
    fn from(sent: &PendingSend<'_>) -> Self {
        Self {
            message_id: sent.id,
            status: sent.status,
            recipient: sent.recipient.to_string(),
            instance: sent.instance.into(),
        }
    }
}

#[derive(Debug)]
struct SendDraft {
    instance: String,
    target: Option<RecipientRef>,
    body: DraftBody,
    /// File that gets the text as its caption, or fills the header of the template.
    file: Option<FileChoice>,
    lane: Lane,
    delivery: DeliveryOptions,
    client_ref: Option<Box<str>>,
}

#[derive(Debug)]
enum DraftBody {
    Text(Option<TextSource>),
    Other(Payload),
    /// The error is given only to a new request: a repeated one gets its first response.
    Refused(ApiError),
}

/// A message that has an id and is about to be stored.
struct PendingSend<'s> {
    id: u64,
    status: &'static str,
    reserved: &'s ReservedIds,
    recipient: &'s Address,
    instance: &'s Instance,
    warnings: &'s [String],
}

impl PendingSend<'_> {
    fn to_json(&self, message: &'static str, data: &impl Serialize) -> Vec<u8> {
        to_json(message, data, self.warnings.to_vec())
    }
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
        send_common::find_instance(api, caller, Some(&draft.instance), report_mut).await?;
    let recipient = send_common::find_address(api, caller, draft.target, report_mut).await?;
    let payload = match draft.body {
        DraftBody::Refused(error) => return Err(error),
        DraftBody::Other(payload) => Some(payload),
        DraftBody::Text(text) => send_common::find_content(api, caller, text, report_mut)
            .await?
            .map(|content| Payload::Text(content.into())),
    };
    let file = match draft.file {
        Some(choice) => choice.find(api, caller, report_mut).await?,
        None => None,
    };
    let mut warnings = report.into_warnings()?;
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
    warnings.extend(rules.warning(&message));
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
            warnings: &warnings,
        })
    })
    .await
}
