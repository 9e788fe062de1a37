//! Loads the blocks, queue heads and counts that are needed to apply a log record.
//!
//! A block contains the states of messages that are stored together. A head is the summary of a
//! queue.

use std::collections::BTreeSet;
use std::sync::Arc;

use zajil_model::id::{InstanceId, MessageId};
use zajil_model::time::Day;
use zajil_storage::Result;

use super::apply::Applier;
use super::block::Block;
use super::chunk_cache::ChunkSource;
use super::key::{self, BlockKey, QueueKey};
use super::queue_head::{DayCounts, QueueHead};
use super::{id_index, load};
use crate::kv::Kv;

impl<K: Kv, C: ChunkSource> Applier<'_, K, C> {
    /// Returns the block that contains an id.
    pub(super) fn locate(&mut self, id: MessageId) -> Result<Option<BlockKey>> {
        if let Some(key) = self.state.locate(id) {
            return Ok(Some(key));
        }
        let key = self.without_lock(|kv| id_index::locate(kv, id))?;
        Ok(key.filter(|key| key::period_of(key.first) >= self.state.retired))
    }

    /// Returns the last block of a queue that begins at or before an id.
    pub(super) fn seek(&mut self, queue: QueueKey, id: MessageId) -> Result<Option<BlockKey>> {
        let from = BlockKey {
            queue,
            first: key::lowest(),
        };
        let to = BlockKey { queue, first: id };
        let cached = self.state.blocks.range(from..=to).next_back();
        let cached = cached.map(|(key, _)| *key);
        let cold = self.without_lock(|kv| load::seek(kv, queue, id))?;
        Ok(cached.max(cold))
    }

    pub(super) fn block(&mut self, key: BlockKey) -> Result<Option<Arc<Block>>> {
        let applied = self.state.applied;
        if let Some(cached) = self.state.blocks.get_mut(&key) {
            cached.touched = applied;
            return Ok(Some(Arc::clone(&cached.block)));
        }
        if key::period_of(key.first) < self.state.retired {
            return Ok(None);
        }
        let Some(block) = self.without_lock(|kv| load::block(kv, key))? else {
            return Ok(None);
        };
        self.state.cache_block(block.clone());
        Ok(Some(Arc::new(block)))
    }

    pub(super) fn head(&mut self, key: QueueKey) -> Result<Option<&mut QueueHead>> {
        if !self.state.heads.contains_key(&key) {
            if self.is_deleted(&key::head(key)) {
                return Ok(None);
            }
            let Some(head) = self.without_lock(|kv| load::head(kv, key))? else {
                return Ok(None);
            };
            self.state.heads.insert(key, head);
        }
        Ok(self.state.heads.get_mut(&key))
    }

    pub(super) fn day_counts(&mut self, queue: QueueKey, day: Day) -> Result<&mut DayCounts> {
        if !self.state.counts_by_day.contains_key(&(queue, day)) {
            let stored = match self.is_deleted(&key::totals(queue, day)) {
                true => None,
                false => self.without_lock(|kv| load::day_counts(kv, queue, day))?,
            };
            let of_day = stored.unwrap_or_default();
            self.state.counts_by_day.insert((queue, day), of_day);
        }
        Ok(self.state.counts_by_day.get_or_default((queue, day)))
    }

    /// Whether a key of the main key space was deleted since the last flush.
    fn is_deleted(&self, key: &[u8]) -> bool {
        self.state.overlay.get(key) == Some(None)
    }

    /// Returns the days for which a queue has counts.
    pub(super) fn days_of(&mut self, queue: QueueKey) -> Result<Vec<Day>> {
        let range = (queue, Day(i32::MIN))..=(queue, Day(i32::MAX));
        // Read memory before the scan. In the other order, a flush in between could move counts
        // from memory to the key-value store, and neither read would find them.
        let counts_by_day = self.state.counts_by_day.range(range);
        let mut days: BTreeSet<Day> = counts_by_day.map(|((_, day), _)| *day).collect();
        let written = self.without_lock(|kv| {
            load::counts_by_day(kv, &[key::totals_of_queue(queue)], &|_| true)
        })?;
        days.extend(written.into_keys().map(|(_, day)| day));
        Ok(days.into_iter().collect())
    }

    pub(super) fn queues_of(&mut self, instance: InstanceId) -> Result<Vec<QueueKey>> {
        let mut queues = self.without_lock(|kv| load::heads(kv, &[instance]))?;
        queues.extend(
            self.state
                .queues_of(instance)
                .map(|(key, head)| (key, head.clone())),
        );
        Ok(queues.into_keys().collect())
    }
}

#[cfg(test)]
mod tests;
