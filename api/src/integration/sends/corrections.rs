//! Routes that edit or delete a sent message. Each sends a new message, with its own status.

use std::time::Duration;

use axum::extract::{Request, State};
use utoipa::ToSchema;
use zajil_actors::engine::MessageRecord;
use zajil_model::lifecycle::Status;
use zajil_model::message::limits::MAX_CONTENT;
use zajil_model::message::{Edit, Lane, Payload, Purpose};

use super::{DraftBody, SendDraft, SentShort, send};
use crate::auth::{Authorized, Caller, SendGrant};
use crate::body::MAX_BODY;
use crate::envelope::{Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::message_views::find;
use crate::integration::send_common::{DeliveryOptions, RecipientRef};
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::ValidationReport;
use crate::validate::typed::request_body;
use crate::validate::values::Text;

/// WhatsApp's own clients offer an edit for this long.
const EDITABLE_FOR: Duration = Duration::from_secs(15 * 60);

/// Phones ignore an edit that comes five minutes later still, so it expires instead.
const EDIT_TTL_SECONDS: u32 = 300;

request_body! {
    /// The new text of a message.
    #[derive(ToSchema)]
    #[schema(example = json!({ "content": "Your order arrives on Monday." }))]
    pub(crate) struct MessageEdit {
        /// Message text, 1 to 4,096 characters.
        #[schema(value_type = String, max_length = 4096)]
        content: Text<1, MAX_CONTENT>,
    }
}

/// Replaces a text that was sent in the last 15 minutes.
///
/// The instance needs the channel `web` or `simulator`: others refuse this with
/// `unsupported_by_channel`.
#[utoipa::path(
    post, path = "/{id}/edit", operation_id = "edit_message", tag = "Messages",
    params(("id" = u64, Path, description = "The id of the message")),
    request_body = MessageEdit,
    responses((status = 201, body = Data<SentShort>, description = "A new message of type `edit` is stored durably."))
)]
pub(crate) async fn edit_message(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let record = find(&api, &caller, &id).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<MessageEdit>()?;
    let is_text = matches!(
        record.message().payload,
        Payload::Text(_) | Payload::TextWithPreview(_)
    );
    let sent_at = record.state.sent_at.or(record.state.first_attempt_at);
    let is_recent = sent_at.is_some_and(|at| api.now().since(at) <= EDITABLE_FOR);
    let body = if is_text && is_recent && is_sent(&record) {
        let (target, text) = (api.engine.wa_id(record.id()), body.content.0);
        DraftBody::Other(Payload::Edit(Box::new(Edit { target, text })))
    } else {
        refused("Only a text that was sent in the last 15 minutes can be edited.")
    };
    let purpose = record
        .message()
        .purpose
        .unwrap_or(Purpose::default_for(record.chunk.queue));
    let mut draft = draft(&record, body, purpose);
    draft.delivery.ttl = Some(EDIT_TTL_SECONDS);
    queue(&api, &caller, &request, (draft, report)).await
}

/// Deletes a sent message for everyone.
///
/// This also works after an opt-out. WhatsApp ignores a deletion after about two days. The instance
/// needs the channel `web` or `simulator`: others refuse this with
/// `unsupported_by_channel`.
#[utoipa::path(
    post, path = "/{id}/delete", operation_id = "delete_message", tag = "Messages",
    params(("id" = u64, Path, description = "The id of the message")),
    responses((status = 201, body = Data<SentShort>, description = "A new message of type `delete` is stored durably."))
)]
pub(crate) async fn delete_message(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let record = find(&api, &caller, &id).await?;
    let request = WriteRequest::empty(&api, request).await?;
    let body = match record.message().payload {
        Payload::Edit(_) | Payload::Delete(_) | Payload::Reaction(_) => {
            refused("Delete the original message instead. An empty reaction removes a reaction.")
        }
        _ if is_sent(&record) || record.state.status == Status::Unknown => {
            DraftBody::Other(Payload::Delete(Box::new(api.engine.wa_id(record.id()))))
        }
        _ => refused("The message was not sent. If it still waits, cancel it."),
    };
    let draft = draft(&record, body, Purpose::Deletion);
    queue(
        &api,
        &caller,
        &request,
        (draft, ValidationReport::default()),
    )
    .await
}

fn is_sent(record: &MessageRecord) -> bool {
    matches!(
        record.state.status,
        Status::Sent | Status::Delivered | Status::Read
    )
}

fn refused(why: &'static str) -> DraftBody {
    DraftBody::Refused(ApiError::WrongState(why.into()))
}

fn draft(record: &MessageRecord, body: DraftBody, purpose: Purpose) -> SendDraft {
    SendDraft {
        instance: record.chunk.instance.to_string(),
        target: Some(RecipientRef::Address(record.message().recipient.clone())),
        body,
        file: None,
        lane: Lane::High,
        delivery: DeliveryOptions {
            purpose: Some(purpose),
            ..DeliveryOptions::default()
        },
        client_ref: None,
    }
}

async fn queue(
    api: &ApiState,
    caller: &Caller,
    request: &WriteRequest,
    read: (SendDraft, ValidationReport),
) -> HandlerResult {
    send(api, caller, request, read, |sent| {
        sent.to_json("Message queued successfully", &SentShort::from(&sent))
    })
    .await
}
