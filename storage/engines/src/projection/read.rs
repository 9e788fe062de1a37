//! Reads rows, and messages by id, from the projection.
//!
//! A read copies what it needs from memory under the read lock, and releases the lock before it
//! reads the key-value store or the log.

use std::collections::BTreeSet;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::message::Queue;
use zajil_storage::query::MessageRecord;
use zajil_storage::{Result, Row, RowKey, Table};

use super::block::{Block, Slot};
use super::chunk_cache::ChunkSource;
use super::key::{self, BlockKey, QueueKey};
use super::pending_cancel::{PendingCancel, effective};
use super::queue_head::QueueHead;
use super::{Projection, id_index, load};
use crate::kv::{Direction, KeyRange, Kv, KvSpace, continue_if};

/// Maximum number of keys that one step of a scan reads from memory and from the key-value store.
pub(super) const SCAN_STEP: usize = 256;

type Pair = (Vec<u8>, Vec<u8>);

pub(super) type BlockWithCancels = (Arc<Block>, Vec<PendingCancel>);

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Reads a key of the main key space, including unflushed changes.
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>> {
        if let Some(value) = self.state.read().overlay.get(key) {
            return Ok(value.cloned());
        }
        self.kv.get(KvSpace::Main, key)
    }

    /// Reads the first `limit` keys of a range in the main key space, including unflushed changes.
    pub(super) fn scan(
        &self,
        range: &KeyRange,
        direction: Direction,
        limit: usize,
    ) -> Result<Vec<Pair>> {
        let mut pairs: Vec<Pair> = Vec::new();
        let mut rest = range.clone();
        while pairs.len() < limit && rest.from < rest.to {
            let count = (limit - pairs.len()).min(SCAN_STEP);
            let page = self
                .state
                .read()
                .overlay
                .first_changes(&rest, direction, count);
            let mut part = rest.clone();
            match (&page.cut, direction) {
                (None, _) => {}
                (Some(cut), Direction::Up) => part.to.clone_from(cut),
                (Some(cut), Direction::Down) => part.from = after(cut),
            }
            let mut merged = page.changes;
            let stored = self.stored(&part, direction, count)?;
            // The key-value store may have more keys after the last one that it returned. So this
            // step ends at that key.
            if stored.len() == count
                && let Some((last, _)) = stored.last()
            {
                match direction {
                    Direction::Up => part.to = after(last),
                    Direction::Down => part.from.clone_from(last),
                }
            }
            for (key, value) in stored {
                merged.entry(key).or_insert(Some(value));
            }
            merged.retain(|key, _| *key >= part.from && *key < part.to);
            let live = merged
                .into_iter()
                .filter_map(|(key, value)| Some((key, value?)));
            match direction {
                Direction::Up => {
                    pairs.extend(live);
                    rest.from = part.to;
                }
                Direction::Down => {
                    pairs.extend(live.rev());
                    rest.to = part.from;
                }
            }
        }
        pairs.truncate(limit);
        Ok(pairs)
    }

    fn stored(&self, range: &KeyRange, direction: Direction, limit: usize) -> Result<Vec<Pair>> {
        let mut pairs = Vec::new();
        self.kv
            .scan(KvSpace::Main, range, direction, &mut |key, value| {
                pairs.push((key.to_vec(), value.to_vec()));
                continue_if(pairs.len() < limit)
            })?;
        Ok(pairs)
    }

    pub(crate) fn row(&self, key: &RowKey) -> Result<Option<Row>> {
        let value = self.get(&key::row(key))?;
        Ok(value.map(|value| Row {
            key: key.clone(),
            value,
        }))
    }

    /// Reads rows of a partition in order, starting after the sort key `start`.
    pub(crate) fn rows(
        &self,
        table: Table,
        partition: &[u8],
        start: Option<&[u8]>,
        limit: usize,
        direction: Direction,
    ) -> Result<Vec<Row>> {
        let prefix = key::partition(table, partition);
        let mut range = KeyRange::prefix(&prefix);
        if let Some(start) = start {
            let edge = [prefix.as_slice(), start].concat();
            match direction {
                Direction::Up => range.from = after(&edge),
                Direction::Down => range.to = edge,
            }
        }
        let pairs = self.scan(&range, direction, limit)?;
        let row = |(key, value): Pair| Row {
            key: RowKey::new(table, partition, &key[prefix.len()..]),
            value,
        };
        Ok(pairs.into_iter().map(row).collect())
    }

    /// Returns for each key whether its partition has rows. If the keys are ascending, one read
    /// skips all empty partitions up to the next one with rows.
    pub(crate) fn have_rows(&self, partitions: &[RowKey]) -> Result<Vec<bool>> {
        let prefix = |key: &RowKey| key::partition(key.table, &key.partition);
        let prefixes = Vec::from_iter(partitions.iter().map(prefix));
        let mut found = Vec::with_capacity(prefixes.len());
        for mut rest in prefixes.chunk_by(|one, next| one < next) {
            while let (Some(first), Some(last)) = (rest.first(), rest.last()) {
                let mut range = KeyRange::prefix(last);
                range.from.clone_from(first);
                let next = self.scan(&range, Direction::Up, 1)?.pop();
                let passed = match &next {
                    Some((key, _)) => rest.partition_point(|prefix| prefix <= key),
                    None => rest.len(),
                };
                found.resize(found.len() + passed - 1, false);
                found.push(next.is_some_and(|(key, _)| key.starts_with(&rest[passed - 1])));
                rest = &rest[passed..];
            }
        }
        Ok(found)
    }

    /// Returns the block that contains an id. A block contains messages that are stored together.
    pub(super) fn locate(&self, id: MessageId) -> Result<Option<BlockKey>> {
        let retired = {
            let state = self.state.read();
            if let Some(key) = state.locate(id) {
                return Ok(Some(key));
            }
            state.retired
        };
        let key = match self.listed_chunks.locate(id) {
            None => id_index::locate(&self.kv, id)?,
            listed => listed,
        };
        Ok(key.filter(|key| key::period_of(key.first) >= retired))
    }

    pub(super) fn block(&self, key: BlockKey) -> Result<Option<Arc<Block>>> {
        {
            let state = self.state.read();
            if let Some(cached) = state.blocks.get(&key) {
                return Ok(Some(Arc::clone(&cached.block)));
            }
            if key::period_of(key.first) < state.retired {
                return Ok(None);
            }
        }
        Ok(load::block(&self.kv, key)?.map(Arc::new))
    }

    /// Returns the pending mass cancels of an instance.
    pub(super) fn pending_cancels_of(&self, instance: InstanceId) -> Vec<PendingCancel> {
        self.state.read().pending_cancels_of(instance).to_vec()
    }

    pub(super) fn head(&self, key: QueueKey) -> Result<Option<QueueHead>> {
        if let Some(head) = self.state.read().heads.get(&key) {
            return Ok(Some(head.clone()));
        }
        self.get(&key::head(key))?
            .map(|bytes| QueueHead::decode(&bytes))
            .transpose()
    }

    /// Combines a message with its state, including pending cancels.
    pub(super) fn record(
        &self,
        cancels: &[PendingCancel],
        queue: Queue,
        slot: &Slot,
        index: u32,
    ) -> Result<MessageRecord> {
        let state = effective(cancels, queue, slot, index);
        Ok(MessageRecord {
            chunk: self.chunk_cache.get(slot.lsn, slot.len)?,
            index,
            state,
        })
    }

    /// Returns the block that contains an id, and the pending mass cancels of its instance.
    pub(super) fn block_with_cancels(&self, id: MessageId) -> Result<Option<BlockWithCancels>> {
        let Some(key) = self.locate(id)? else {
            return Ok(None);
        };
        // Read the pending cancels before the block. If a cancel is written into the block in
        // between, this read applies it twice, which is harmless. In the other order, the read
        // could miss it.
        let cancels = self.pending_cancels_of(key.queue.instance);
        Ok(self.block(key)?.map(|block| (block, cancels)))
    }

    pub(crate) fn message(&self, id: MessageId) -> Result<Option<MessageRecord>> {
        Ok(self.messages(&[id])?.pop().flatten())
    }

    /// Returns messages in the order of `ids`. Reads each block and each chunk only once, because
    /// in a cluster every read of uncached data is a database request.
    pub(crate) fn messages(&self, ids: &[MessageId]) -> Result<Vec<Option<MessageRecord>>> {
        // In this order, the ids of a chunk are adjacent.
        let by_shard = |id: MessageId| (id.issuing_shard(), id);
        let mut wanted: BTreeSet<_> = ids.iter().copied().map(by_shard).collect();
        let mut found = FxHashMap::default();
        while let Some(&next) = wanted.first() {
            if let Some((block, cancels)) = self.block_with_cancels(next.1)? {
                for slot in &block.slots {
                    let range = by_shard(slot.first)..=by_shard(slot.last());
                    let of_slot = wanted.extract_if(range, |_| true);
                    let indexes = of_slot.filter_map(|(_, id)| Some((id, slot.index_of(id)?)));
                    let mut indexes = indexes.peekable();
                    if indexes.peek().is_none() {
                        continue;
                    }
                    let chunk = self.chunk_cache.get(slot.lsn, slot.len)?;
                    found.extend(indexes.map(|(id, index)| {
                        let record = MessageRecord {
                            chunk: Arc::clone(&chunk),
                            index,
                            state: effective(&cancels, block.key.queue.queue, slot, index),
                        };
                        (id, record)
                    }));
                }
            }
            wanted.remove(&next);
        }
        Ok(ids.iter().map(|id| found.get(id).cloned()).collect())
    }

    /// Returns the last block of a queue that begins at or before an id.
    pub(super) fn seek(&self, queue: QueueKey, id: MessageId) -> Result<Option<MessageId>> {
        let from = BlockKey {
            queue,
            first: key::lowest(),
        };
        let to = BlockKey { queue, first: id };
        let cached = {
            let state = self.state.read();
            let cached = state.blocks.range(from..=to).next_back();
            cached.map(|(key, cached)| (key.first, cached.block.next))
        };
        // If the next block begins above `id`, no other block can be in between.
        if let Some((first, next)) = cached
            && next.is_none_or(|next| next > id)
        {
            return Ok(Some(first));
        }
        let cold = load::seek(&self.kv, queue, id)?.map(|key| key.first);
        Ok(cold.max(cached.map(|(first, _)| first)))
    }
}

/// Returns the lowest key above this one.
pub(super) fn after(key: &[u8]) -> Vec<u8> {
    [key, &[0]].concat()
}

#[cfg(test)]
mod tests;
