//! Route that returns the statuses of up to 200 messages.

use axum::extract::State;
use futures_util::future::join_all;
use zajil_contract::json::JsonValue;
use zajil_contract::messages::{GetMessageStatuses, MessageStatuses};
use zajil_contract::validate::field;
use zajil_model::id::MessageId;
use zajil_model::problem::{self, Problem};

use super::view::{find_by_id, show_message_status};
use crate::auth::Authorized;
use crate::envelope::{self, HandlerResult};
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate;

/// Maximum number of ids in a request: the same as the maximum page size of lists.
const MAX_IDS: usize = 200;

/// Maximum number of messages that are read at the same time, so that one request does not delay
/// others.
const MAX_CONCURRENT_READS: usize = 20;

fn message_ids(value: JsonValue<'_>) -> Result<Vec<MessageId>, Problem> {
    let text = field::any_text(value)?;
    let ids: Result<Vec<MessageId>, _> = text.split(',').map(|id| id.trim().parse()).collect();
    let ids = ids.ok().filter(|ids| ids.len() <= MAX_IDS);
    ids.ok_or_else(|| problem::not_message_ids(MAX_IDS))
}

pub(super) async fn get_message_statuses(
    State(api): State<ApiState>,
    caller: Authorized<GetMessageStatuses>,
    url: RequestUrl,
) -> HandlerResult<MessageStatuses> {
    let ids = validate::query(url.uri(), |form| form.required("ids", message_ids))?;
    let mut statuses = MessageStatuses::default();
    for some in ids.unwrap_or_default().chunks(MAX_CONCURRENT_READS) {
        let reads = some.iter().map(|id| find_by_id(&api, &caller, *id));
        for (id, record) in some.iter().zip(join_all(reads).await) {
            match record? {
                Some(record) => statuses
                    .messages
                    .push(show_message_status(&record, api.engine.wa_id(record.id()))),
                None => statuses.not_found.push(id.get()),
            }
        }
    }
    envelope::data(statuses).answer()
}
