//! Mapping between our message ids and those of a channel, in both directions.
//!
//! The mapping is used to detect repeated events, and to resolve replies, quotes and reactions.
//!
//! The rows of an instance and day share a partition, so that they can be deleted together.

use sha2::{Digest, Sha256};
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::time::Day;
use zajil_storage::{RowKey, RowWrite, Store, StoreError, Table};

/// Number of days for which the rows are stored. Meta repeats an event for up to 7 days, and most
/// replies arrive within that time.
pub(crate) const RETENTION_DAYS: i32 = 8;

/// Number of expired days that are searched for data. If all nodes are stopped for longer than
/// this, the oldest expired data is never deleted.
pub(crate) const SEARCHED_DAYS: i32 = 7;

/// Length of the hash that replaces a channel's id in the key, because the length of these ids is
/// not limited.
const HASH_BYTES: usize = 16;

fn message_id_row_key(instance: InstanceId, day: Day, channel_id: &str) -> RowKey {
    let hash = Sha256::digest(channel_id.as_bytes());
    let partition = partition(instance, day);
    RowKey::new(Table::ChannelIds, partition, &hash[..HASH_BYTES])
}

pub(crate) fn partition(instance: InstanceId, day: Day) -> Vec<u8> {
    [&instance.get().to_be_bytes()[..], &day.0.to_be_bytes()].concat()
}

/// Returns the key of the row that stores the channel's id of a message. Rows for both directions
/// share a partition. Their keys never collide, because this sort key is shorter than the hash in
/// [`message_id_row_key`].
fn channel_id_row_key(instance: InstanceId, day: Day, id: MessageId) -> RowKey {
    RowKey::new(
        Table::ChannelIds,
        partition(instance, day),
        id.get().to_be_bytes(),
    )
}

/// Returns the write that stores our id of a message under the channel's id.
pub(crate) fn put_message_id(
    instance: InstanceId,
    day: Day,
    channel_id: &str,
    id: MessageId,
) -> RowWrite {
    let value = id.get().to_be_bytes().to_vec();
    RowWrite::put(message_id_row_key(instance, day, channel_id), value)
}

/// Returns the write that stores the channel's id of a message under our id.
pub(crate) fn put_channel_id(
    instance: InstanceId,
    day: Day,
    channel_id: &str,
    id: MessageId,
) -> RowWrite {
    let value = channel_id.as_bytes().to_vec();
    RowWrite::put(channel_id_row_key(instance, day, id), value)
}

/// Returns the channel's id of a message that was sent in the last [`RETENTION_DAYS`] days.
pub(crate) async fn channel_id_of(
    store: &dyn Store,
    instance: InstanceId,
    newest: Day,
    id: MessageId,
) -> Result<Option<Box<str>>, StoreError> {
    for ago in 0..RETENTION_DAYS {
        if let Some(row) = store
            .row(&channel_id_row_key(instance, Day(newest.0 - ago), id))
            .await?
        {
            return Ok(String::from_utf8(row.value)
                .ok()
                .map(String::into_boxed_str));
        }
    }
    Ok(None)
}

/// Returns our id of the message with this channel id, if it was stored on `day`.
pub(crate) async fn message_id_on_day(
    store: &dyn Store,
    instance: InstanceId,
    day: Day,
    channel_id: &str,
) -> Result<Option<MessageId>, StoreError> {
    let stored = store
        .row(&message_id_row_key(instance, day, channel_id))
        .await?;
    let bytes = stored.and_then(|row| row.value.try_into().ok());
    Ok(bytes.and_then(|bytes| MessageId::new(u64::from_be_bytes(bytes))))
}

/// Like [`message_id_on_day`], but searches [`RETENTION_DAYS`] days: `newest` first, then the days
/// before it.
pub(crate) async fn message_id_of(
    store: &dyn Store,
    instance: InstanceId,
    newest: Day,
    channel_id: &str,
) -> Result<Option<MessageId>, StoreError> {
    for ago in 0..RETENTION_DAYS {
        let id = message_id_on_day(store, instance, Day(newest.0 - ago), channel_id).await?;
        if id.is_some() {
            return Ok(id);
        }
    }
    Ok(None)
}
