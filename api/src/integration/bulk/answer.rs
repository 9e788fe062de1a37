//! Response to a bulk request, with a result for each message.

use serde::{Serialize, Serializer};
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

#[derive(Serialize)]
struct BulkResponse<'b> {
    total: usize,
    queued_count: usize,
    message_ids: Vec<u64>,
    success_count: usize,
    failure_count: usize,
    batch_id: Option<u64>,
    results: Vec<ItemResultBody<'b>>,
}

#[derive(Serialize)]
struct ItemResultBody<'b> {
    index: usize,
    recipient: Recipient<'b>,
    success: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    message_id: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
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
            ItemResult::Refused { recipient } => ItemResultBody {
                index,
                recipient: Recipient::Written(recipient.as_deref()),
                success: false,
                message_id: None,
                status: None,
                errors: Some(item.report.field_errors()),
            },
            ItemResult::Queued { recipient, send_at } => ItemResultBody {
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
    let body = BulkResponse {
        total: items.len(),
        queued_count: queued,
        message_ids,
        success_count: queued,
        failure_count: items.len() - queued,
        batch_id: reserved.batch.map(|batch| batch.get()),
        results,
    };
    let size = OTHER_BYTES + items.len() * RESULT_BYTES;
    let message = Some("Bulk messages queued for sending");
    to_large_json(size, message, &body, warnings)
}
