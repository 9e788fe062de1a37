//! Inbound messages from people: their rows, lists and reply windows.
//!
//! The owner of an instance writes all rows of a group of messages in one append, so they are
//! stored together or not at all, and need no conditions.

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::inbound::InboundMessage;
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, RowWrite, StoreError};

mod by_person;
mod earlier;
mod list;
mod retention;
mod tables;
mod votes;
mod window;
mod write;

pub use by_person::of_person;
pub(crate) use earlier::{index_earlier, is_indexed};
pub use list::{InboundQuery, count, list};
pub(crate) use retention::{delete_old_indexes, delete_old_messages};
pub use votes::votes;
pub use window::last_written;
pub(crate) use write::{DayCount, NewMessages};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InboundRecord {
    pub id: MessageId,
    pub instance: InstanceId,
    /// By the clock of the node that stored the message.
    pub received_at: Timestamp,
    pub message: InboundMessage,
    /// Our message to which this one replies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reply_to: Option<MessageId>,
    /// The batch for which it counts as a reply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<BatchId>,
}

/// # Errors
/// An error of the store.
pub async fn find(
    store: &dyn RowStore,
    account: AccountId,
    id: MessageId,
) -> Result<Option<InboundRecord>, StoreError> {
    match tables::message_row(account, id).get(store).await? {
        None => earlier::message_row(account, id).get(store).await,
        found => Ok(found),
    }
}

/// Returns the write that replaces a stored message, in the format that it has.
pub(crate) async fn replace(
    store: &dyn RowStore,
    account: AccountId,
    record: &InboundRecord,
) -> Result<RowWrite, StoreError> {
    let row = tables::message_row(account, record.id);
    Ok(match row.get_bytes(store).await? {
        Some(_) => row.put(record),
        None => earlier::message_row(account, record.id).put(record),
    })
}

/// Reads messages by their ids. Leaves out those that retention has deleted.
async fn find_all(
    store: &dyn RowStore,
    account: AccountId,
    ids: &[MessageId],
) -> Result<Vec<InboundRecord>, StoreError> {
    let found = crate::rows::read_all(ids.iter().map(|id| find(store, account, *id)));
    Ok(found.await?.into_iter().flatten().collect())
}
