//! Meta's ids of sent messages and ours, in both directions.
//!
//! Every message adds two of these rows, so they have to be cheap. A database defers them until the
//! next flush of their shard, and their keys let the rows of one flush share partitions. Until that
//! flush, the owner of the shard has them in memory.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::rows::{ExpiringTable, Export, OnErasure, Personal, RowGroup, TypedRow};
use zajil_actors_runtime::shard_router::{READ_TIMEOUT, Routed, owner_request};
use zajil_model::id::{InstanceId, MessageId, Shard};
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{Blob, RowKey, StoreError, Table};
use zajil_transport::wamid::Wamid;

use super::ids::{Hash, KEPT, hash_of, leading_bits};

/// Over how many partitions of a day the ids of a number can be spread. In each [`WINDOW`], a number
/// fills the narrow spreads first. So its rows share partitions at any rate, and no partition grows
/// with the rate. A lookup reads one partition of each spread, with one request.
const SPREADS: [u64; 4] = [4, 32, 256, 4_096];

/// Rows that a number adds to a partition in a window, on average. So one number adds at most
/// 70,000 in a day.
const ROWS_IN_A_WINDOW: u64 = 24;

/// The usual time between two flushes.
const WINDOW: Duration = Duration::from_secs(30);

/// Ids that differ only in these low bits share a partition: up to 32,768, from eight seconds.
const NEIGHBOUR_BITS: u32 = 25;

/// Our ids by the hash of the token in Meta's id.
pub const MESSAGE_IDS: ExpiringTable<(InstanceId, Hash), MessageId> =
    ExpiringTable::new(Table::SentIds, "ours", 1, KEPT, Personal::No);

/// Meta's ids by ours. They are personal data, because Meta encodes the number of the recipient in
/// them. They are only found through their message, so an erasure hides both.
pub const CHANNEL_IDS: ExpiringTable<(InstanceId, MessageId), String> = ExpiringTable::new(
    Table::SentIds,
    "theirs",
    1,
    KEPT,
    Personal::Yes(Export::Includes, OnErasure::Hidden),
);

/// Makes the rows of one number, and counts them to choose their spread.
#[derive(Debug, Default)]
pub struct SentIds {
    window: i64,
    count: u64,
}

impl SentIds {
    /// Returns `None` unless `text` is Meta's id of a message from a business.
    pub fn rows(
        &mut self,
        (instance, id): (InstanceId, MessageId),
        text: &str,
        day: Day,
        now: Timestamp,
    ) -> Option<RowGroup> {
        let wamid = Wamid::parse(text).filter(Wamid::is_by_business)?;
        let (hash, mut rows) = (hash_of(wamid.token()), RowGroup::default());
        let place = place_of_token(instance, hash, self.next_spread(now));
        rows.put(&MESSAGE_IDS, day, place, (instance, hash), &id);
        let place = place_of_id(instance, id);
        rows.put(&CHANNEL_IDS, day, place, (instance, id), &text.to_owned());
        Some(rows)
    }

    /// Returns an index of [`SPREADS`].
    fn next_spread(&mut self, now: Timestamp) -> usize {
        let window = now.as_seconds() / WINDOW.as_secs() as i64;
        let before = if window == self.window { self.count } else { 0 };
        (self.window, self.count) = (window, before + 1);
        let has_room = |spread: &usize| before < first_place(spread + 1) * ROWS_IN_A_WINDOW;
        let widest = SPREADS.len() - 1;
        (0..widest).find(has_room).unwrap_or(widest)
    }
}

owner_request!(
    /// Asks the owner of a shard for the first of some rows of sent ids that wait for its flush.
    pub struct ReadDeferredRow {
        pub shard: Shard,
        /// The partition and the sort key of each row.
        pub keys: Vec<(Blob, Blob)>,
    }

    #[number(411)]
    #[retry(Always)]
    #[timeout(READ_TIMEOUT)]
    async fn execute(self, node: &NodeContext) -> Result<Option<Blob>, StoreError> {
        let key =
            |(partition, sort): (Blob, Blob)| RowKey::new(Table::SentIds, partition.0, sort.0);
        let keys = self.keys.into_iter().map(key).collect();
        Ok(node.store.deferred_value(self.shard, keys).await?.map(Blob))
    }
);

/// Returns the rows that may have our id of a message that was sent on a day.
pub(super) fn our_id_rows(
    instance: InstanceId,
    day: Day,
    wamid: &Wamid,
) -> Vec<TypedRow<MessageId>> {
    let hash = hash_of(wamid.token());
    let row = |spread| {
        let place = place_of_token(instance, hash, spread);
        MESSAGE_IDS.row(day, place, (instance, hash))
    };
    let spreads = (0..SPREADS.len()).filter(|_| wamid.is_by_business());
    spreads.map(row).collect()
}

pub(super) fn channel_id_row(instance: InstanceId, day: Day, id: MessageId) -> TypedRow<String> {
    CHANNEL_IDS.row(day, place_of_id(instance, id), (instance, id))
}

/// Returns the value of the first of some rows that is not in the table yet. Call this before you
/// read the table, because rows move in that direction.
pub(super) async fn deferred<V>(
    node: &Arc<NodeContext>,
    shard: Shard,
    rows: &[TypedRow<V>],
) -> Result<Option<V>, StoreError> {
    let Some(first) = rows.first() else {
        return Ok(None);
    };
    let keys = rows.iter().map(|row| row.key.clone()).collect();
    let value = deferred_value(node, shard, keys).await?;
    Ok(first.decode(&value).unwrap_or(None))
}

async fn deferred_value(
    node: &Arc<NodeContext>,
    shard: Shard,
    keys: Vec<RowKey>,
) -> Result<Option<Vec<u8>>, StoreError> {
    if !node.ownership.owns(shard) {
        let blobs = |key: &RowKey| (Blob(key.partition.clone()), Blob(key.sort.clone()));
        let keys = keys.iter().map(blobs).collect();
        let called = node
            .shard_router
            .call(shard, ReadDeferredRow { shard, keys });
        if let Ok(Routed::Remote(value)) = Box::pin(called).await {
            return Ok(value?.map(|value| value.0));
        }
    }
    node.store.deferred_value(shard, keys).await
}

/// The numbers of a shard are flushed together, so they share their places. Consecutive places fall
/// into different partitions, so the narrow spreads of all shards fill the partitions evenly.
fn place_of_token(instance: InstanceId, hash: Hash, spread: usize) -> u64 {
    let first = u64::from(instance.shard().number()) * SPREADS[0] + first_place(spread);
    first + leading_bits(hash) % SPREADS[spread]
}

/// Returns the number of places in the narrower spreads.
fn first_place(spread: usize) -> u64 {
    SPREADS[..spread].iter().sum()
}

const fn place_of_id(instance: InstanceId, id: MessageId) -> u64 {
    instance.get() ^ (id.get() >> NEIGHBOUR_BITS)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use base64::Engine as _;
    use base64::engine::general_purpose::STANDARD;
    use zajil_actors_runtime::rows::testing::{ONE, THREE, assert_key, id};

    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    fn wamid(token: u32) -> String {
        let start = b"\x1C\x18\x0C966501234567\x15\x02\0\x11\x18\x04";
        let bytes = [&start[..], &token.to_be_bytes(), &[0]].concat();
        format!("wamid.{}", STANDARD.encode(bytes))
    }

    /// Returns the number of rows with our ids in each partition, after the windows of one number.
    fn partitions(rate: u32, windows: u32) -> BTreeMap<Vec<u8>, u32> {
        let (mut sent, mut rows, each) = (SentIds::default(), BTreeMap::new(), rate * 30);
        for token in 0..each * windows {
            let (text, now) = (wamid(token), NOW + WINDOW * (token / each));
            let group = sent.rows((id(1), id(3)), &text, Day(2), now).unwrap();
            let key = &group.rows[0].key;
            let read = our_id_rows(id(1), Day(2), &Wamid::parse(&text).unwrap());
            assert!(read.iter().any(|row| row.key == *key), "{token}");
            *rows.entry(key.partition.clone()).or_default() += 1;
        }
        rows
    }

    #[test]
    fn rows_of_a_window_share_partitions_at_any_rate() {
        for rate in [1, 4, 10, 40, 80, 300] {
            let count = partitions(rate, 1).len() as u32;

            assert!(count * 4 < rate * 30, "{count} at {rate} a second");
        }
    }

    #[test]
    fn partitions_do_not_grow_with_the_rate() {
        for rate in [10, 400] {
            let largest = partitions(rate, 2).into_values().max().unwrap();

            assert!((48..96).contains(&largest), "{largest} at {rate} a second");
        }
    }

    #[test]
    fn stored_keys_stay_the_same() {
        let text = wamid(7);
        let group = SentIds::default().rows((id(1), id(3)), &text, Day(2), NOW);
        let places = our_id_rows(id(1), Day(2), &Wamid::parse(&text).unwrap());

        let (rows, day) = (group.unwrap().rows, [0, 0, 0, 2]);
        let buckets = Vec::from_iter(places.iter().map(|row| &row.key.partition[8..]));
        assert_eq!(buckets, [[11, 216], [10, 15], [11, 203], [4, 16]]);
        let hash = 0x551d_eea7_75a6_e66d_9f9e_a7f4_147c_7552_u128.to_be_bytes();
        let (ours, theirs) = (&rows[0].key, &rows[1].key);
        assert_key(
            ours,
            Table::SentIds,
            &[b"ours", &day, buckets[0]],
            &[ONE, &hash],
        );
        assert_key(
            theirs,
            Table::SentIds,
            &[b"theirs", &day, &[9, 227]],
            &[ONE, THREE],
        );
    }
}
