//! Redo log: makes a flush atomic, although it writes to several partitions of the database.
//!
//! The changes are first stored together: in the row of the head if they are small, otherwise in
//! parts in a separate table. A compare-and-set of that row then commits the flush. From then on,
//! any node may write the changes to the table of the projection, even several times.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use zajil_model::id::Shard;
use zajil_storage::Result;
use zajil_tasks::try_join_all;

use super::context::{GroupContext, ShardContext};
use super::either_values::EitherValues;
use super::group::StoredGroup;
use super::group_head::{FlushRecord, StoredHead};
use super::kv_table::ShardChanges;
use super::missing;
use super::retry::retry_until_success;
use super::row_table::{MAX_SHARED_BYTES, ROW_OVERHEAD};
use super::statements::RequestKind;
use crate::codec::varint::{self, Reader};
use crate::kv::{self, KvSpace, KvWrite};

const VERSION: u8 = 1;

/// Maximum size of a flush that is stored in the row of the head, which saves a request. A larger
/// flush is stored separately, because that row is written conditionally, and the database writes
/// the data of a conditional write twice.
const MAX_INLINE_BYTES: usize = 32 << 10;

/// Size of a part. Well below what the database accepts in one mutation.
const PART_BYTES: usize = 256 << 10;

/// Approximate size of a batch. Like a part, it is well below what the database accepts.
const BATCH_BYTES: usize = 256 << 10;

/// Last write of each key; `None` deletes it.
pub(super) type KvChanges = BTreeMap<(KvSpace, Vec<u8>), Option<Vec<u8>>>;

pub(super) fn changes(writes: Vec<KvWrite>) -> KvChanges {
    let each = writes
        .into_iter()
        .map(|write| ((write.space, write.key), write.value));
    each.collect()
}

/// Returns the number of a key space in the table.
pub(super) fn number(space: KvSpace) -> i32 {
    match space {
        KvSpace::Main => 0,
        KvSpace::Period(period) => period as i32 + 1,
    }
}

pub(super) fn encode(changes: &KvChanges) -> Vec<u8> {
    let mut plain = Vec::new();
    for ((space, key), value) in changes {
        kv::put_write(&mut plain, *space, key, value.as_deref());
    }
    let mut out = vec![VERSION];
    out.extend(lz4_flex::block::compress_prepend_size(&plain));
    out
}

fn decode(bytes: &[u8]) -> Result<KvChanges> {
    let mut reader = Reader::versioned("flush", VERSION, bytes)?;
    let plain = lz4_flex::block::decompress_size_prepended(reader.rest());
    let plain = plain.map_err(|error| reader.fault(error.to_string()))?;
    let mut reader = Reader::new("flush", &plain);
    let mut changes = KvChanges::new();
    while !reader.is_empty() {
        let KvWrite { space, key, value } = kv::read_write(&mut reader)?;
        changes.insert((space, key), value);
    }
    Ok(changes)
}

/// Returns the flush of a group: for each changed shard, its number and what [`encode`] returns. A
/// single has only the latter.
pub(super) fn join(group: StoredGroup, shards: &[ShardChanges]) -> Vec<u8> {
    let mut out = Vec::new();
    for changes in shards {
        if !group.is_single() {
            varint::put(&mut out, changes.shard.number().into());
            varint::put(&mut out, changes.encoded.len() as u64);
        }
        out.extend_from_slice(&changes.encoded);
    }
    out
}

/// Reverses [`join`].
fn split(group: StoredGroup, body: &[u8]) -> Result<Vec<(Shard, &[u8])>> {
    if group.is_single() {
        return Ok(vec![(group.first(), body)]);
    }
    let (mut reader, mut shards) = (Reader::new("flush", body), Vec::new());
    while !reader.is_empty() {
        let shard = u16::try_from(reader.number()?).ok().and_then(Shard::new);
        let shard = shard.ok_or_else(|| reader.fault("invalid shard"))?;
        shards.push((shard, reader.bytes()?));
    }
    Ok(shards)
}

/// Writes the last flush of a head to the table, unless it is known to be there. `only` leaves out
/// the changes of other shards.
pub(super) async fn apply_last(
    context: &GroupContext,
    stored: &StoredHead,
    only: Option<Shard>,
) -> Result<()> {
    let flush = stored.head.last_flush;
    if flush.is_applied {
        return Ok(());
    }
    let mut writes = Vec::new();
    for (shard, changes) in last_changes(context, stored, only).await? {
        let context = context.of(shard);
        writes.push(async move { apply(&context, flush.at, &changes).await });
    }
    try_join_all(writes).await.map(drop)
}

/// Returns the changes of each shard in the last flush of a head.
pub(super) async fn last_changes(
    context: &GroupContext,
    stored: &StoredHead,
    only: Option<Shard>,
) -> Result<Vec<(Shard, KvChanges)>> {
    let flush = stored.head.last_flush;
    let body = match (flush.seq, flush.parts) {
        (0, _) => None,
        (_, 0) => stored.redo.clone(),
        _ => read_parts(context, flush).await?,
    };
    let Some(body) = body else {
        return Ok(Vec::new());
    };
    let mut shards = Vec::new();
    for (shard, encoded) in split(context.group, &body)? {
        if only.is_none_or(|only| only == shard) {
            shards.push((shard, decode(encoded)?));
        }
    }
    Ok(shards)
}

/// Splits a flush into parts. Returns an empty list if the flush fits into the row of the head.
pub(super) fn parts(body: &[u8]) -> Vec<&[u8]> {
    if body.len() <= MAX_INLINE_BYTES {
        return Vec::new();
    }
    body.chunks(PART_BYTES).collect()
}

/// Slot for the parts of a flush. Two slots are used in turn, so that a new flush does not
/// overwrite the last committed one.
const fn slot(seq: u64) -> i8 {
    (seq % 2) as i8
}

/// Writes the parts of a flush. The flush is committed only afterwards.
pub(super) async fn write_parts(
    context: &GroupContext,
    redo: FlushRecord,
    parts: &[&[u8]],
) -> Result<()> {
    let GroupContext { db, lifetime, .. } = context;
    let (number, seq) = (context.group.stored_number(), redo.seq as i64);
    for (index, body) in (0_i32..).zip(parts) {
        let values = (number, slot(redo.seq), index, seq, *body, redo.at);
        retry_until_success(lifetime, "write a flush", move || async move {
            // ScyllaDB accepts timestamps in the future only in a batch. Shards that have had more
            // than 1,630 owners in the first stored format have such timestamps.
            let part = vec![(&db.statements.shards.put_part, values)];
            db.batch(RequestKind::Append, 1, part).await.map(drop)
        })
        .await?;
    }
    Ok(())
}

/// Reads the parts of a committed flush. Returns `None` if a later flush has replaced them, which
/// happens only after they were written to the table.
async fn read_parts(context: &GroupContext, redo: FlushRecord) -> Result<Option<Vec<u8>>> {
    let GroupContext { db, lifetime, .. } = context;
    let values = (context.group.stored_number(), slot(redo.seq));
    let (parts, is_replaced) = retry_until_success(lifetime, "read a flush", move || async move {
        let mut parts: BTreeMap<i32, Vec<u8>> = BTreeMap::new();
        let mut is_replaced = false;
        let visit = |(index, seq, body): (i32, i64, Vec<u8>)| {
            is_replaced |= seq as u64 > redo.seq;
            if seq as u64 == redo.seq {
                parts.insert(index, body);
            }
            ControlFlow::Continue(())
        };
        db.scan(&db.statements.shards.parts, 8, values, visit)
            .await?;
        Ok((parts, is_replaced))
    })
    .await?;
    if parts.len() < redo.parts as usize {
        if is_replaced {
            return Ok(None);
        }
        let what = format!("a part of the last flush of {}", context.group);
        return Err(missing::report("flush", what));
    }
    Ok(Some(
        parts
            .into_values()
            .take(redo.parts as usize)
            .flatten()
            .collect(),
    ))
}

/// Writes the committed changes of a shard to the table, with the timestamp of their flush.
pub(super) async fn apply(context: &ShardContext, at: i64, changes: &KvChanges) -> Result<()> {
    for batch in batches(changes) {
        write_keys(context, at, &batch).await?;
    }
    Ok(())
}

/// Divides a flush into requests. Each space is a partition. In a small flush, the first period
/// shares the request of the main space, whose changes the owner reads from memory meanwhile.
fn batches(changes: &KvChanges) -> Vec<Vec<KeyChange<'_>>> {
    let size =
        |(_, key, value): &KeyChange<'_>| key.len() + value.map_or(0, <[u8]>::len) + ROW_OVERHEAD;
    let keys = changes
        .iter()
        .map(|((space, key), value)| (*space, &key[..], value.as_deref()));
    let is_small = keys.clone().map(|change| size(&change)).sum::<usize>() <= MAX_SHARED_BYTES;
    let mut batches: Vec<Vec<KeyChange<'_>>> = Vec::new();
    let (mut bytes, mut last_space) = (0, KvSpace::Main);
    for change in keys {
        let may_join = change.0 == last_space || (is_small && last_space == KvSpace::Main);
        (bytes, last_space) = (bytes + size(&change), change.0);
        match batches.last_mut() {
            Some(batch) if may_join && bytes <= BATCH_BYTES => batch.push(change),
            _ => {
                batches.push(vec![change]);
                bytes = size(&change);
            }
        }
    }
    batches
}

/// A key and its new value; `None` deletes it.
type KeyChange<'a> = (KvSpace, &'a [u8], Option<&'a [u8]>);

/// Writes keys with one request.
async fn write_keys(context: &ShardContext, at: i64, keys: &[KeyChange<'_>]) -> Result<()> {
    let ShardContext { db, lifetime, .. } = context;
    let shard = context.shard.number() as i16;
    let partitions = keys.chunk_by(|one, other| one.0 == other.0).count();
    retry_until_success(lifetime, "apply a flush", move || async move {
        let writes = keys.iter().map(|(space, key, value)| match value {
            Some(value) => {
                let values = (shard, number(*space), *key, *value, at);
                (&db.statements.kv.put, EitherValues::Left(values))
            }
            None => {
                let values = (at, shard, number(*space), *key);
                (&db.statements.kv.delete, EitherValues::Right(values))
            }
        });
        db.batch(RequestKind::Append, partitions, writes.collect())
            .await
            .map(drop)
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_flush_takes_one_request() {
        let requests = |keys: &[(KvSpace, usize)]| {
            let keys = (0_u8..).zip(keys);
            let changes: KvChanges = keys
                .map(|(key, &(space, bytes))| ((space, vec![key]), Some(vec![0; bytes])))
                .collect();
            Vec::from_iter(batches(&changes).iter().map(Vec::len))
        };
        let (main, week, next) = (KvSpace::Main, KvSpace::Period(1), KvSpace::Period(2));

        assert_eq!(requests(&[(main, 9), (week, 9), (week, 9)]), [3]);
        assert_eq!(requests(&[(main, 9), (week, 9), (next, 9)]), [2, 1]);
        assert_eq!(requests(&[(main, 9), (week, 9), (week, 4_096)]), [1, 2]);
        assert_eq!(
            requests(&[(main, BATCH_BYTES), (main, 9), (main, 9)]),
            [1, 2]
        );
    }

    #[test]
    fn flush_keeps_the_last_write_of_each_key() {
        let write = |space, key: &[u8], value: Option<&[u8]>| KvWrite {
            space,
            key: key.to_vec(),
            value: value.map(<[u8]>::to_vec),
        };
        let written = changes(vec![
            write(KvSpace::Main, b"a", None),
            write(KvSpace::Period(2_960), b"a", Some(b"1")),
            write(KvSpace::Main, b"a", Some(b"2")),
            write(KvSpace::Main, b"b", None),
        ]);

        assert_eq!(written.len(), 3);
        assert_eq!(
            written[&(KvSpace::Main, b"a".to_vec())],
            Some(b"2".to_vec())
        );
        assert_eq!(decode(&encode(&written)), Ok(written));
    }
}
