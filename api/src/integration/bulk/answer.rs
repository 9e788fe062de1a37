//! Response to a bulk request, with a result for each message.

use serde::{Serialize, Serializer};
use utoipa::ToSchema;
use zajil_actors::runtime::ids::ReservedIds;
use zajil_model::address::Address;
use zajil_model::time::Timestamp;

use super::BulkItem;
use crate::envelope::to_large_json;
use crate::integration::send_common;
use crate::validate::FieldErrors;

/// Approximate size of the result of an accepted message, in bytes.
const RESULT_BYTES: usize = 128;

/// Approximate size of the fields beside the results, in bytes.
const OTHER_BYTES: usize = 256;

/// Result of a message that has no id yet.
#[derive(Debug)]
pub(super) enum ItemResult {
    Queued {
        recipient: Address,
        send_at: Option<Timestamp>,
    },
    Refused {
        /// As the client wrote it, if it is invalid.
        recipient: Option<String>,
    },
}

/// Result of a bulk request.
#[derive(Serialize, ToSchema)]
pub(crate) struct BulkSent<'b> {
    /// Number of messages in the request.
    #[schema(value_type = u64)]
    total: usize,
    /// Number of accepted messages.
    #[schema(value_type = u64)]
    queued_count: usize,
    /// Ids of the accepted messages, in the order of the request.
    message_ids: Vec<u64>,
    /// Same as `queued_count`.
    #[schema(value_type = u64)]
    success_count: usize,
    /// Number of refused messages.
    #[schema(value_type = u64)]
    failure_count: usize,
    /// Pass this as `batch_id` to `GET /messages` to list these messages.
    batch_id: Option<u64>,
    /// Result of each message, in the order of the request.
    results: Vec<BulkResult<'b>>,
}

/// Result of one message of a bulk request.
#[derive(Serialize, ToSchema)]
struct BulkResult<'b> {
    /// Position of the message in the request, from 0.
    #[schema(value_type = u64)]
    index: usize,
    /// Phone number in E.164 format, or user id. An invalid recipient is returned as it was sent.
    #[schema(value_type = Option<String>)]
    recipient: Recipient<'b>,
    /// Whether the message was accepted.
    success: bool,
    /// Id of the message, if it was accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    message_id: Option<u64>,
    /// `pending` or `scheduled`, if the message was accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = "Status")]
    status: Option<&'static str>,
    /// Error messages by field, if the message was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<BTreeMap<String, Vec<String>>>)]
    errors: Option<FieldErrors>,
}

/// Recipient of a message. For a refused message, this is a text, because the recipient may be
/// invalid.
enum Recipient<'b> {
    Known(&'b Address),
    Written(Option<&'b str>),
}

impl Serialize for Recipient<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Known(address) => serializer.collect_str(address),
            Self::Written(text) => text.serialize(serializer),
        }
    }
}

pub(super) fn answer(reserved: &ReservedIds, items: &[BulkItem], warnings: Vec<String>) -> Vec<u8> {
    let mut ids = reserved.ids();
    let results = items
        .iter()
        .enumerate()
        .map(|(index, item)| match &item.result {
            ItemResult::Refused { recipient } => BulkResult {
                index,
                recipient: Recipient::Written(recipient.as_deref()),
                success: false,
                message_id: None,
                status: None,
                errors: Some(item.report.field_errors()),
            },
            ItemResult::Queued { recipient, send_at } => BulkResult {
                index,
                recipient: Recipient::Known(recipient),
                success: true,
                message_id: ids.next().map(|id| id.get()),
                status: Some(send_common::first_status(*send_at, reserved.created_at)),
                errors: None,
            },
        });
    let results: Vec<_> = results.collect();
    let message_ids: Vec<u64> = reserved.ids().map(|id| id.get()).collect();
    let queued = message_ids.len();
    let body = BulkSent {
        total: items.len(),
        queued_count: queued,
        message_ids,
        success_count: queued,
        failure_count: items.len() - queued,
        batch_id: reserved.batch.map(|batch| batch.get()),
        results,
    };
    let size = OTHER_BYTES + items.len() * RESULT_BYTES;
    to_large_json(size, "Bulk messages queued for sending", &body, warnings)
}
