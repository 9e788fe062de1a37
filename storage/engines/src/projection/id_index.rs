//! Id index: maps message ids to the blocks that contain the states of the messages.
//!
//! An entry covers a chunk, which contains messages that were accepted together. Each flush adds
//! rows of entries for each shard. Rows never overlap: an entry that arrives after entries with
//! higher ids is merged into the older row that covers its id.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use zajil_model::id::{MessageId, Shard};
use zajil_storage::Result;

use super::key::{self, BlockKey, QueueKey};
use crate::codec::varint::{self, Reader};
use crate::codec::{put_queue, read_instance, read_queue};
use crate::kv::{Direction, Kv, KvSpace, KvWrite};
use rustc_hash::FxHashMap;

const VERSION: u8 = 1;

/// Maximum number of entries in a row, so that a lookup reads little.
const ROW_ENTRIES: usize = 256;

/// Maps the ids of a chunk to its block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct IdIndexEntry {
    pub(crate) first: MessageId,
    /// Number of messages in the chunk.
    pub(crate) count: u32,
    pub(crate) block: BlockKey,
}

impl IdIndexEntry {
    fn last(&self) -> MessageId {
        self.first.plus(u64::from(self.count.saturating_sub(1)))
    }
}

fn encode(entries: &[IdIndexEntry]) -> Vec<u8> {
    let mut out = Vec::with_capacity(4 + entries.len() * 24);
    out.push(VERSION);
    varint::put(&mut out, entries.len() as u64);
    let mut first = 0;
    for entry in entries {
        varint::put(&mut out, entry.first.get() - first);
        first = entry.first.get();
        varint::put(&mut out, u64::from(entry.count));
        varint::put(&mut out, entry.block.queue.instance.get());
        put_queue(&mut out, entry.block.queue.queue);
        varint::put_signed(&mut out, first as i64 - entry.block.first.get() as i64);
    }
    out
}

fn decode(bytes: &[u8]) -> Result<Vec<IdIndexEntry>> {
    let mut reader = Reader::versioned("shard index", VERSION, bytes)?;
    let count = reader.small()? as usize;
    let mut entries = Vec::with_capacity(count.min(ROW_ENTRIES));
    let mut first = 0_u64;
    for _ in 0..count {
        first = first.wrapping_add(reader.number()?);
        let id = MessageId::new(first).ok_or_else(|| reader.fault("an id out of range"))?;
        let count = reader.small()?;
        let queue = QueueKey {
            instance: read_instance(&mut reader)?,
            queue: read_queue(&mut reader)?,
        };
        let block = (first as i64).wrapping_sub(reader.signed()?);
        let block = u64::try_from(block).ok().and_then(MessageId::new);
        let block = block.ok_or_else(|| reader.fault("a block out of range"))?;
        entries.push(IdIndexEntry {
            first: id,
            count,
            block: BlockKey {
                queue,
                first: block,
            },
        });
    }
    Ok(entries)
}

/// Returns the last row of a shard that begins at `id` or before; empty if there is none.
fn row_at<K: Kv>(kv: &K, period: u32, shard: Shard, id: MessageId) -> Result<Vec<IdIndexEntry>> {
    let mut row = None;
    let range = key::id_index_up_to(shard, id);
    kv.scan(
        KvSpace::Period(period),
        &range,
        Direction::Down,
        &mut |_, value| {
            row = Some(decode(value));
            ControlFlow::Break(())
        },
    )?;
    row.unwrap_or_else(|| Ok(Vec::new()))
}

/// Returns the block that contains an id, from the key-value store.
pub(crate) fn locate<K: Kv>(kv: &K, id: MessageId) -> Result<Option<BlockKey>> {
    // A chunk is stored in the period (week) of its first id. That may be the period before the one
    // of `id`.
    let period = key::period_of(id);
    for period in [Some(period), period.checked_sub(1)].into_iter().flatten() {
        let entries = row_at(kv, period, id.issuing_shard(), id)?;
        let end = entries.partition_point(|entry| entry.first <= id);
        let entry = end.checked_sub(1).map(|index| entries[index]);
        if let Some(entry) = entry.filter(|entry| id <= entry.last()) {
            return Ok(Some(entry.block));
        }
    }
    Ok(None)
}

/// Last id in the index by period and shard, for periods and shards that were written recently.
pub(crate) type NewestEntries = FxHashMap<(u32, Shard), Option<MessageId>>;

/// Maximum size of [`NewestEntries`]: all shards in eight periods. The map is cleared when it is
/// full.
const MAX_NEWEST_ENTRIES: usize = 8_192;

/// Creates rows for new entries. Late ones are merged into older rows.
pub(crate) fn writes<K: Kv>(
    kv: &K,
    newest_entries: &mut NewestEntries,
    mut fresh: Vec<IdIndexEntry>,
) -> Result<Vec<KvWrite>> {
    let period_and_shard =
        |entry: &IdIndexEntry| (key::period_of(entry.first), entry.first.issuing_shard());
    fresh.sort_by_cached_key(|entry| (period_and_shard(entry), entry.first));
    let mut writes = Vec::new();
    for entries in fresh.chunk_by(|a, b| period_and_shard(a) == period_and_shard(b)) {
        let (period, shard) = period_and_shard(&entries[0]);
        if newest_entries.len() >= MAX_NEWEST_ENTRIES {
            newest_entries.clear();
        }
        let newest = match newest_entries.get(&(period, shard)) {
            Some(newest) => *newest,
            None => {
                let row = row_at(kv, period, shard, key::highest())?;
                row.last().map(|last| last.first)
            }
        };
        let last = entries.last().map(|entry| entry.first);
        newest_entries.insert((period, shard), newest.max(last));
        let late = entries.partition_point(|entry| newest.is_some_and(|id| entry.first < id));
        let mut rows = merged(kv, period, shard, &entries[..late])?;
        rows.extend(entries[late..].chunks(ROW_ENTRIES).map(<[_]>::to_vec));
        writes.extend(rows.iter().map(|row| KvWrite {
            space: KvSpace::Period(period),
            key: key::id_index_row(shard, row[0].first),
            value: Some(encode(row)),
        }));
    }
    Ok(writes)
}

/// Inserts late entries into the rows that cover their ids. An entry before all rows gets its own
/// row.
fn merged<K: Kv>(
    kv: &K,
    period: u32,
    shard: Shard,
    late: &[IdIndexEntry],
) -> Result<Vec<Vec<IdIndexEntry>>> {
    let mut rows: BTreeMap<MessageId, Vec<IdIndexEntry>> = BTreeMap::new();
    for entry in late {
        let older = row_at(kv, period, shard, entry.first)?;
        let name = older.first().map_or(entry.first, |first| first.first);
        let row = rows.entry(name).or_insert(older);
        let index = row.partition_point(|other| other.first < entry.first);
        row.insert(index, *entry);
    }
    let pieces = rows.values().flat_map(|row| row.chunks(ROW_ENTRIES));
    Ok(pieces.map(<[_]>::to_vec).collect())
}
