//! Mapping between our message ids and those of a channel, in both directions.
//!
//! The mapping is used to detect repeated events, and to resolve replies, quotes and reactions.
//! Our id is stored under the whole text of the channel's id, under its [token](Wamid::token), or
//! under both. The messages that Zajil sends through Meta have [cheaper rows](super::sent_ids).
//! The lookups here read those, too.

use std::sync::Arc;
use std::time::Duration;

use sha2::{Digest, Sha256};
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::rows::{
    Age, ExpiringTable, Export, OnErasure, Personal, RowGroup, TypedRow, read_all,
};
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::time::Day;
use zajil_storage::{MessageQueries, RowStore, StoreError, Table};
use zajil_tasks::boxed;
use zajil_transport::wamid::Wamid;

use super::earlier::{self, EarlierIds};
use super::sent_ids;

/// Number of days for which the rows are stored. Meta repeats an event for up to 7 days, and most
/// replies arrive within that time.
const RETENTION_DAYS: i32 = 8;
pub(super) const KEPT: Age = Age::Fixed(Duration::from_secs(RETENTION_DAYS as u64 * 86_400));

/// Length of the hash that replaces a channel's id in the key, because the length of these ids is
/// not limited.
const HASH_BYTES: usize = 16;

/// Ids that differ only in these low bits share a partition, so that a group of messages mostly
/// needs one write: those of about a second.
pub(super) const NEIGHBOUR_BITS: u32 = 22;

pub(super) type Hash = [u8; HASH_BYTES];

/// Our ids by the hash of the channel's id, or of its token.
pub const MESSAGE_IDS: ExpiringTable<(InstanceId, Hash), MessageId> =
    ExpiringTable::new(Table::ChannelIds, "ours", 1, KEPT, Personal::No);

/// The channel's ids by ours. They are personal data, because Meta encodes the number of the
/// recipient in them. They are only found through their message, so an erasure hides both.
pub const CHANNEL_IDS: ExpiringTable<(InstanceId, MessageId), String> = ExpiringTable::new(
    Table::ChannelIds,
    "theirs",
    1,
    KEPT,
    Personal::Yes(Export::Includes, OnErasure::Hidden),
);

/// The id that the channel gave a message of an instance, and the day on which it was sent.
#[derive(Clone, Copy, Debug)]
pub struct ChannelId<'a> {
    pub instance: InstanceId,
    pub day: Day,
    pub text: &'a str,
}

impl ChannelId<'_> {
    /// Adds the writes that store our id under the whole text of this one.
    pub fn put_ours(self, id: MessageId, group: &mut RowGroup) {
        let (hash, sort) = key(self.instance, self.hash());
        group.put(&MESSAGE_IDS, self.day, hash, sort, &id);
    }

    /// Adds the writes that store our id under the token of this one. Returns `false` if it has no
    /// token.
    pub fn put_ours_by_token(self, id: MessageId, group: &mut RowGroup) -> bool {
        let Some(wamid) = Wamid::parse(self.text) else {
            return false;
        };
        let (hash, sort) = key(self.instance, hash_of(wamid.token()));
        group.put(&MESSAGE_IDS, self.day, hash, sort, &id);
        true
    }

    /// Adds the writes that store this id under ours.
    pub fn put_theirs(self, id: MessageId, group: &mut RowGroup) {
        let text = self.text.to_owned();
        let hash = neighbours_hash(self.instance, id);
        group.put(&CHANNEL_IDS, self.day, hash, (self.instance, id), &text);
    }

    pub(super) fn hash(self) -> Hash {
        hash_of(self.text.as_bytes())
    }
}

fn key(instance: InstanceId, hash: Hash) -> (u64, (InstanceId, Hash)) {
    (leading_bits(hash), (instance, hash))
}

pub(super) const fn leading_bits(hash: Hash) -> u64 {
    (u128::from_be_bytes(hash) >> 64) as u64
}

pub(super) fn hash_of(bytes: &[u8]) -> Hash {
    let digest = Sha256::digest(bytes);
    *digest.first_chunk().expect("a digest has 32 bytes")
}

const fn neighbours_hash(instance: InstanceId, id: MessageId) -> u64 {
    instance.get() ^ (id.get() >> NEIGHBOUR_BITS)
}

/// Returns our id for each id of the channel, if it was stored for that day.
pub async fn our_ids(
    store: &dyn RowStore,
    earlier: &EarlierIds,
    ids: &[ChannelId<'_>],
) -> Result<Vec<Option<MessageId>>, StoreError> {
    let mut reads = Vec::new();
    for id in ids {
        let (hash, sort) = key(id.instance, id.hash());
        let row = MESSAGE_IDS.row(id.day, hash, sort);
        reads.push(async move { row.get_if_intact(store).await });
    }
    let mut found = read_all(reads).await?;
    earlier.complete(store, ids, &mut found).await?;
    Ok(found)
}

/// Returns our id of a message with the same token, if it was stored for one of these days.
#[boxed]
pub async fn our_id_by_token(
    node: &Arc<NodeContext>,
    instance: InstanceId,
    days: &[Day],
    wamid: &Wamid,
) -> Result<Option<MessageId>, StoreError> {
    let sent = |day: &Day| sent_ids::our_id_rows(instance, *day, wamid);
    let all = Vec::from_iter(days.iter().flat_map(sent));
    if let Some(id) = sent_ids::deferred(node, instance.shard(), &all).await? {
        return Ok(Some(id));
    }
    let (hash, sort) = key(instance, hash_of(wamid.token()));
    for day in days {
        let others = vec![MESSAGE_IDS.row(*day, hash, sort)];
        if let Some(id) = first_stored(&*node.store, [sent(day), others]).await? {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

/// Returns the channel's id of a message that a client has named, unless `shown` lacks the message.
/// A quote would otherwise copy the id of an erased message, which contains the phone number.
#[boxed]
pub async fn shown_channel_id(
    node: &Arc<NodeContext>,
    shown: &dyn MessageQueries,
    instance: InstanceId,
    id: MessageId,
) -> Result<Option<Box<str>>, StoreError> {
    let found = channel_id_of(node, instance, node.clock.now().day(), id).await?;
    if found.is_some() && shown.message(id).await?.is_none() {
        return Ok(None);
    }
    Ok(found)
}

/// Returns the channel's id of a message that was sent in the last [`RETENTION_DAYS`] days. This
/// ignores erasures, so the caller must have read the message.
#[boxed]
pub async fn channel_id_of(
    node: &Arc<NodeContext>,
    instance: InstanceId,
    newest: Day,
    id: MessageId,
) -> Result<Option<Box<str>>, StoreError> {
    let sent = |day| sent_ids::channel_id_row(instance, day, id);
    // An older message has no deferred row, so its owner need not be asked.
    let oldest = Day(node.clock.now().day().0 - RETENTION_DAYS);
    let all = Vec::from_iter(kept_days(newest).filter(|day| *day > oldest).map(sent));
    match sent_ids::deferred(node, instance.shard(), &all).await? {
        Some(channel_id) => Ok(Some(channel_id.into())),
        None => stored_channel_id(&*node.store, instance, newest, id).await,
    }
}

pub(super) async fn stored_channel_id(
    store: &dyn RowStore,
    instance: InstanceId,
    newest: Day,
    id: MessageId,
) -> Result<Option<Box<str>>, StoreError> {
    for day in kept_days(newest) {
        let sent = vec![sent_ids::channel_id_row(instance, day, id)];
        let others = vec![
            CHANNEL_IDS.row(day, neighbours_hash(instance, id), (instance, id)),
            earlier::channel_id_row(instance, day, id),
        ];
        if let Some(channel_id) = first_stored(store, [sent, others]).await? {
            return Ok(Some(channel_id.into()));
        }
    }
    Ok(None)
}

/// Reads each list of rows with one request, until a row is found.
async fn first_stored<V>(
    store: &dyn RowStore,
    lists: [Vec<TypedRow<V>>; 2],
) -> Result<Option<V>, StoreError> {
    for rows in lists {
        let values = store.values(rows.iter().map(|row| &row.key).collect());
        let intact = |(value, row): (_, &TypedRow<V>)| row.decode(&value).unwrap_or(None);
        if let Some(found) = values.await?.into_iter().zip(&rows).find_map(intact) {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// Returns the days whose ids are still stored on a day, beginning with that one.
pub fn kept_days(newest: Day) -> impl Iterator<Item = Day> {
    (0..RETENTION_DAYS).map(move |ago| Day(newest.0 - ago))
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, THREE, assert_key, id};

    use super::*;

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
        channel_id.put_ours(id(3), &mut group);
        channel_id.put_theirs(id(3), &mut group);

        let (rows, table, day) = (group.rows, Table::ChannelIds, [0, 0, 0, 2]);
        let hash = 0xba78_16bf_8f01_cfea_4141_40de_5dae_2223_u128.to_be_bytes();
        assert_key(
            &rows[0].key,
            table,
            &[b"ours", &day, &[5, 208]],
            &[ONE, &hash],
        );
        assert_key(
            &rows[1].key,
            table,
            &[b"theirs", &day, &[9, 227]],
            &[ONE, THREE],
        );
        let values: Vec<_> = rows.into_iter().filter_map(|row| row.value).collect();
        assert_eq!(values, [THREE, b"abc"]);
    }
}
