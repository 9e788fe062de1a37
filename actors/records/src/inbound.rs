//! Inbound messages from people: their rows, lists and reply windows. Echoes and calls have the
//! same rows, so that conversations, exports and erasures find them, but they are in no list.
//!
//! The owner of an instance writes all rows of a group of messages in one append, so they are
//! stored together or not at all, and need no conditions.

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::replies::inbound::InboundMessage;
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, RowWrite, StoreError};
use zajil_tasks::boxed;

pub mod by_person;
pub mod changes;
pub mod earlier;
pub mod flows;
mod list;
mod recent;
mod retention;
pub mod status_bodies;
pub mod tables;
pub mod votes;
pub mod window;
pub mod without_taps;
mod write;

pub use by_person::of_person;
pub use earlier::index_earlier;
pub use list::{InboundQuery, count, list};
pub use recent::{since, since_without_taps};
pub use tables::dismissal_row;
pub use votes::votes;
pub use window::last_written;
pub use write::{KnownInbound, NewMessages};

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

#[boxed]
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

/// Returns the write that replaces a message, in the format that it has. `None` if it is deleted.
#[boxed]
pub async fn replace(
    store: &dyn RowStore,
    account: AccountId,
    record: &InboundRecord,
) -> Result<Option<RowWrite>, StoreError> {
    for row in [
        tables::message_row(account, record.id),
        earlier::message_row(account, record.id),
    ] {
        if row.get_bytes(store).await?.is_some() {
            return Ok(Some(row.put(record)));
        }
    }
    Ok(None)
}

/// Deletes a message, its entries in the indexes, and the reply window that it has opened. The
/// counts stay.
#[boxed]
pub async fn delete(
    store: &dyn RowStore,
    account: AccountId,
    record: &InboundRecord,
) -> Result<(), StoreError> {
    let of_instance =
        tables::BY_INSTANCE.row((record.instance, tables::slot_of(record.id)), record.id);
    let mut rows = vec![
        tables::message_row(account, record.id).delete(),
        of_instance.delete(),
        without_taps::id_row(account, record.id).delete(),
    ];
    rows.extend(earlier::deletions(account, record).chain(votes::delete(record)));
    rows.extend(window::deletions(record));
    store.write(rows).await?;
    // Last, because an interrupted erasure finds the message through this row.
    store
        .write(Vec::from_iter(by_person::delete(account, record)))
        .await
        .map(drop)
}

/// Reads messages by their ids. Leaves out those that retention has deleted.
async fn find_all(
    store: &dyn RowStore,
    account: AccountId,
    ids: &[MessageId],
) -> Result<Vec<InboundRecord>, StoreError> {
    let found =
        zajil_actors_runtime::rows::read_all(ids.iter().map(|id| find(store, account, *id)));
    Ok(found.await?.into_iter().flatten().collect())
}
