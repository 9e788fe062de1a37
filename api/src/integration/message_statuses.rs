//! Route that returns the statuses of up to 200 messages.

use axum::extract::State;
use futures_util::future::join_all;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_model::id::MessageId;

use super::message_views::{self, MessageStatus};
use crate::auth::{Authorized, SendOrReadGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::json::JsonValue;
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate::{self, FieldError, field};

/// Maximum number of ids in a request: the same as the maximum page size of lists.
const MAX_IDS: usize = 200;

/// Maximum number of messages that are read at the same time, so that one request does not delay
/// others.
const MAX_CONCURRENT_READS: usize = 20;

/// Statuses of several messages.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct MessageStatuses {
    /// Statuses of the messages that exist, in the order of `ids`.
    messages: Vec<MessageStatus>,
    /// Ids for which there is no message.
    not_found: Vec<u64>,
}

fn message_ids(value: JsonValue<'_>) -> Result<Vec<MessageId>, FieldError> {
    let text = field::any_text(value)?;
    let ids: Result<Vec<MessageId>, _> = text.split(',').map(|id| id.trim().parse()).collect();
    let ids = ids.ok().filter(|ids| ids.len() <= MAX_IDS);
    ids.ok_or_else(|| {
        format!("must be 1 to {MAX_IDS} message ids with commas between them.").into()
    })
}

/// Shows the status of up to 200 messages.
///
/// This counts as one request. To follow all messages, read `GET /messages/changes` instead.
#[utoipa::path(
    get, path = "/status", operation_id = "get_message_statuses", tag = "Messages",
    params(("ids" = String, Query, description = "Ids of 1 to 200 messages, with commas between them", example = "12345,12346")),
    responses((status = 200, body = Data<MessageStatuses>, description = "The statuses, in the order of the ids."))
)]
pub(crate) async fn get_message_statuses(
    State(api): State<ApiState>,
    caller: Authorized<SendOrReadGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let ids = validate::query(url.uri(), |form| form.required("ids", message_ids))?;
    let mut statuses = MessageStatuses::default();
    for some in ids.unwrap_or_default().chunks(MAX_CONCURRENT_READS) {
        let reads = some
            .iter()
            .map(|id| message_views::find_by_id(&api, &caller, *id));
        for (id, record) in some.iter().zip(join_all(reads).await) {
            match record? {
                Some(record) => statuses
                    .messages
                    .push(MessageStatus::new(&record, api.engine.wa_id(record.id()))),
                None => statuses.not_found.push(id.get()),
            }
        }
    }
    envelope::data(statuses).answer()
}
