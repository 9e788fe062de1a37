//! Mapping between our message ids and those of a channel, in both directions.
//!
//! The mapping is used to detect repeated events, and to resolve replies, quotes and reactions.
//!
//! The rows of an instance and day share a partition, so that they can be deleted together.

use sha2::{Digest, Sha256};
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::time::Day;
use zajil_storage::{RowStore, RowWrite, StoreError, Table};

use crate::rows::{TypedRow, TypedTable};

/// Number of days for which the rows are stored. Meta repeats an event for up to 7 days, and most
/// replies arrive within that time.
pub(crate) const RETENTION_DAYS: i32 = 8;

/// Number of expired days that are searched for data. If all nodes are stopped for longer than
/// this, the oldest expired data is never deleted.
pub(crate) const SEARCHED_DAYS: i32 = 7;

/// Length of the hash that replaces a channel's id in the key, because the length of these ids is
/// not limited.
const HASH_BYTES: usize = 16;

/// Our ids by the hash of the channel's id.
pub(crate) const MESSAGE_IDS: TypedTable<(InstanceId, Day), [u8; HASH_BYTES], MessageId> =
    TypedTable::plain(Table::ChannelIds, "id of a message");

/// The channel's ids by ours, in the same partitions as [`MESSAGE_IDS`]. The keys never collide,
/// because our id is shorter than a hash.
const CHANNEL_IDS: TypedTable<(InstanceId, Day), MessageId, String> =
    TypedTable::plain(Table::ChannelIds, "channel's id of a message");

fn message_id_row(instance: InstanceId, day: Day, channel_id: &str) -> TypedRow<MessageId> {
    let digest = Sha256::digest(channel_id.as_bytes());
    let hash = *digest.first_chunk().expect("a digest has 32 bytes");
    MESSAGE_IDS.row((instance, day), hash)
}

/// Returns the write that stores our id of a message under the channel's id.
pub(crate) fn put_message_id(
    instance: InstanceId,
    day: Day,
    channel_id: &str,
    id: MessageId,
) -> RowWrite {
    message_id_row(instance, day, channel_id).put(&id)
}

/// Returns the write that stores the channel's id of a message under our id.
pub(crate) fn put_channel_id(
    instance: InstanceId,
    day: Day,
    channel_id: &str,
    id: MessageId,
) -> RowWrite {
    let row = CHANNEL_IDS.row((instance, day), id);
    row.put(&channel_id.to_owned())
}

/// Returns the channel's id of a message that was sent in the last [`RETENTION_DAYS`] days.
pub(crate) async fn channel_id_of(
    store: &dyn RowStore,
    instance: InstanceId,
    newest: Day,
    id: MessageId,
) -> Result<Option<Box<str>>, StoreError> {
    for ago in 0..RETENTION_DAYS {
        let row = CHANNEL_IDS.row((instance, Day(newest.0 - ago)), id);
        if let Some(channel_id) = row.get_if_intact(store).await? {
            return Ok(Some(channel_id.into()));
        }
    }
    Ok(None)
}

/// Returns our id of the message with this channel id, if it was stored on `day`.
pub(crate) async fn message_id_on_day(
    store: &dyn RowStore,
    instance: InstanceId,
    day: Day,
    channel_id: &str,
) -> Result<Option<MessageId>, StoreError> {
    let row = message_id_row(instance, day, channel_id);
    row.get_if_intact(store).await
}

/// Like [`message_id_on_day`], but searches [`RETENTION_DAYS`] days: `newest` first, then the days
/// before it.
pub(crate) async fn message_id_of(
    store: &dyn RowStore,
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, THREE, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let day = [0, 0, 0, 2];
        let ours = put_message_id(id(1), Day(2), "abc", id(3));
        let hash = 0xba78_16bf_8f01_cfea_4141_40de_5dae_2223_u128.to_be_bytes();
        assert_key(&ours.key, Table::ChannelIds, &[ONE, &day], &[&hash]);
        assert_eq!(ours.value.unwrap(), THREE);
        let theirs = put_channel_id(id(1), Day(2), "abc", id(3));
        assert_key(&theirs.key, Table::ChannelIds, &[ONE, &day], &[THREE]);
        assert_eq!(theirs.value.unwrap(), b"abc");
    }
}
