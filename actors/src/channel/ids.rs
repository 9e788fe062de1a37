//! Mapping between our message ids and those of a channel, in both directions.
//!
//! The mapping is used to detect repeated events, and to resolve replies, quotes and reactions.

use sha2::{Digest, Sha256};
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::time::Day;
use zajil_storage::{RowStore, StoreError, StoredFormat, Table};

use crate::rows::{ExpiringTable, RowGroup, TypedRow, TypedTable};

/// Number of days for which the rows are stored. Meta repeats an event for up to 7 days, and most
/// replies arrive within that time.
const RETENTION_DAYS: i32 = 8;

/// Number of expired days that are searched for rows of format 2, which has no list of its days.
const SEARCHED_DAYS: i32 = 7;

/// Length of the hash that replaces a channel's id in the key, because the length of these ids is
/// not limited.
const HASH_BYTES: usize = 16;

/// Ids that differ only in these low bits share a partition, so that a group of messages mostly
/// needs one write: those of about a second.
pub(super) const NEIGHBOUR_BITS: u32 = 22;

type Hash = [u8; HASH_BYTES];

/// Our ids by the hash of the channel's id.
const MESSAGE_IDS: ExpiringTable<(InstanceId, Hash), MessageId> =
    ExpiringTable::new(Table::ChannelIds, "ours", 1);

/// The channel's ids by ours.
const CHANNEL_IDS: ExpiringTable<(InstanceId, MessageId), String> =
    ExpiringTable::new(Table::ChannelIds, "theirs", 1);

/// Both directions in format 2, which has one partition for each instance and day.
const EARLIER_MESSAGE_IDS: TypedTable<(InstanceId, Day), Hash, MessageId> =
    TypedTable::plain(Table::ChannelIds, "id of a message");
const EARLIER_CHANNEL_IDS: TypedTable<(InstanceId, Day), MessageId, String> =
    TypedTable::plain(Table::ChannelIds, "channel's id of a message");

/// The id that the channel gave a message of an instance, and the day on which it was sent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ChannelId<'a> {
    pub(crate) instance: InstanceId,
    pub(crate) day: Day,
    pub(crate) text: &'a str,
}

impl ChannelId<'_> {
    /// Adds the writes that store our id under this one.
    pub(crate) fn put_ours(self, id: MessageId, format: StoredFormat, group: &mut RowGroup) {
        let (hash, sort) = self.key();
        group.put(&MESSAGE_IDS, self.day, hash, sort, &id);
        if format < StoredFormat::V3 {
            group.rows.push(self.earlier_row().put(&id));
        }
    }

    /// Adds the writes that store this id under ours.
    pub(crate) fn put_theirs(self, id: MessageId, format: StoredFormat, group: &mut RowGroup) {
        let text = self.text.to_owned();
        let hash = neighbours_hash(self.instance, id);
        group.put(&CHANNEL_IDS, self.day, hash, (self.instance, id), &text);
        if format < StoredFormat::V3 {
            let row = EARLIER_CHANNEL_IDS.row((self.instance, self.day), id);
            group.rows.push(row.put(&text));
        }
    }

    /// Returns our id, if it was stored for this day. `has_earlier` is the result of
    /// [`has_earlier_ids`].
    pub(crate) async fn ours(
        self,
        store: &dyn RowStore,
        has_earlier: bool,
    ) -> Result<Option<MessageId>, StoreError> {
        let (hash, sort) = self.key();
        let row = MESSAGE_IDS.row(self.day, hash, sort);
        match row.get_if_intact(store).await? {
            None if has_earlier => self.earlier_row().get_if_intact(store).await,
            found => Ok(found),
        }
    }

    fn key(self) -> (u64, (InstanceId, Hash)) {
        let hash = self.hash();
        let first = u64::from_be_bytes(*hash.first_chunk().expect("a hash has 16 bytes"));
        (first, (self.instance, hash))
    }

    fn earlier_row(self) -> TypedRow<MessageId> {
        EARLIER_MESSAGE_IDS.row((self.instance, self.day), self.hash())
    }

    fn hash(self) -> Hash {
        let digest = Sha256::digest(self.text.as_bytes());
        *digest.first_chunk().expect("a digest has 32 bytes")
    }
}

const fn neighbours_hash(instance: InstanceId, id: MessageId) -> u64 {
    instance.get() ^ (id.get() >> NEIGHBOUR_BITS)
}

/// Whether ids of this day are stored in format 2.
pub(crate) async fn has_earlier_ids(
    store: &dyn RowStore,
    instance: InstanceId,
    day: Day,
) -> Result<bool, StoreError> {
    let mut scan = EARLIER_MESSAGE_IDS.scan((instance, day));
    Ok(scan.next(store, 1).await?.is_some())
}

/// Returns the channel's id of a message that was sent in the last [`RETENTION_DAYS`] days.
pub(crate) async fn channel_id_of(
    store: &dyn RowStore,
    instance: InstanceId,
    newest: Day,
    id: MessageId,
) -> Result<Option<Box<str>>, StoreError> {
    for day in kept_days(newest) {
        let earlier = EARLIER_CHANNEL_IDS.row((instance, day), id);
        let current = CHANNEL_IDS.row(day, neighbours_hash(instance, id), (instance, id));
        for row in [current, earlier] {
            if let Some(channel_id) = row.get_if_intact(store).await? {
                return Ok(Some(channel_id.into()));
            }
        }
    }
    Ok(None)
}

/// Returns the days whose ids are still stored on a day, beginning with that one.
pub(crate) fn kept_days(newest: Day) -> impl Iterator<Item = Day> {
    (0..RETENTION_DAYS).map(move |ago| Day(newest.0 - ago))
}

/// Deletes the expired ids of all instances.
pub(crate) async fn delete_expired(store: &dyn RowStore, today: Day) -> Result<(), StoreError> {
    let oldest_kept = Day(today.0 - RETENTION_DAYS);
    MESSAGE_IDS.delete_before(store, oldest_kept).await?;
    CHANNEL_IDS.delete_before(store, oldest_kept).await
}

/// Deletes the ids that an instance has in format 2: the expired ones, or all if it was deleted.
pub(crate) async fn delete_earlier(
    store: &dyn RowStore,
    instance: InstanceId,
    today: Day,
    is_deleted: bool,
) -> Result<(), StoreError> {
    let oldest_kept = today.0 - RETENTION_DAYS;
    let end = if is_deleted { today.0 + 2 } else { oldest_kept };
    for day in (oldest_kept - SEARCHED_DAYS..end).map(Day) {
        let partition = (instance, day);
        EARLIER_MESSAGE_IDS
            .delete_partition(store, partition)
            .await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, THREE, assert_key, id};

    #[test]
    fn stored_keys_stay_the_same() {
        let (instance, day, text) = (id(1), Day(2), "abc");
        let (channel_id, mut group) = (
            ChannelId {
                instance,
                day,
                text,
            },
            RowGroup::default(),
        );
        channel_id.put_ours(id(3), StoredFormat::V2, &mut group);
        channel_id.put_theirs(id(3), StoredFormat::V2, &mut group);

        let (rows, table, day) = (group.rows, Table::ChannelIds, [0, 0, 0, 2]);
        let hash = 0xba78_16bf_8f01_cfea_4141_40de_5dae_2223_u128.to_be_bytes();
        assert_key(
            &rows[0].key,
            table,
            &[b"ours", &day, &[5, 208]],
            &[ONE, &hash],
        );
        assert_key(&rows[1].key, table, &[ONE, &day], &[&hash]);
        assert_key(
            &rows[2].key,
            table,
            &[b"theirs", &day, &[9, 227]],
            &[ONE, THREE],
        );
        assert_key(&rows[3].key, table, &[ONE, &day], &[THREE]);
        let values: Vec<_> = rows.into_iter().filter_map(|row| row.value).collect();
        assert_eq!(values, [THREE, THREE, b"abc", b"abc"]);
    }
}
