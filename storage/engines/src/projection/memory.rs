//! In-memory state of the projection: cached blocks, queue heads and counts, and unflushed changes.
//!
//! A block contains the states of messages that are stored together. A head is the summary of a
//! queue.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use rustc_hash::FxHashMap;
use zajil_model::id::{InstanceId, MessageId, Shard};
use zajil_model::message::Queue;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::{Cursor, FeedKey};

use super::Budgets;
use super::block::{Block, Slot};
use super::feed::ExpiredEntries;
use super::id_index::IdIndexEntry;
use super::indexed_map::IndexedMap;
use super::key::{self, BlockKey, QueueKey};
use super::overlay::Overlay;
use super::pending_cancel::PendingCancel;
use super::pending_feed::PendingFeed;
use super::queue_head::{DayCounts, QueueHead};
use super::search::{Backfill, PendingEntries};

/// Blocks may exceed their budget by an eighth before eviction starts.
const EVICT_SLACK: usize = 8;

/// Maximum number of blocks that are evicted while the lock is held. Evicting a block of single
/// messages takes 50 µs, during which all other threads wait. Most appends add fewer blocks than
/// this, so eviction keeps up with them.
const EVICTION_BATCH_SIZE: usize = 4;

/// Time by which the start of a schedule must move forward before it is stored again. So a scan
/// after a restart may begin up to ten minutes too early, and has to skip the deleted entries of
/// that time.
const START_STORE_INTERVAL: Duration = Duration::from_secs(600);

#[derive(Debug)]
pub(crate) struct CachedBlock {
    pub(crate) block: Arc<Block>,
    /// Value of `ProjectionState::applied` when the block was last used.
    pub(crate) touched: u64,
    /// Number of the last flush that wrote the block; 0 if none did since it was loaded.
    pub(crate) flush: u64,
}

pub(crate) type PendingFeeds = FxHashMap<FeedKey, PendingFeed>;

/// Range of log records with items of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FeedRange {
    /// All rows of the feed before the one that begins at this LSN are deleted.
    pub(crate) first: u64,
    /// All items have lower cursors. After a start, it is too high until a read has found the end.
    pub(crate) end: Cursor,
}

/// Start of an instance's schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ScheduleStart {
    /// No scheduled message of the instance is due before this time.
    pub(crate) at: Timestamp,
    /// Value of `at` in the key-value store.
    pub(crate) written: Timestamp,
}

/// State of a projection in memory.
#[derive(Debug, Default)]
pub(crate) struct ProjectionState {
    /// LSN of the last record that is applied completely.
    pub(crate) applied: u64,
    /// Log position from which a restart would replay: the end of the last group of log records
    /// that is applied completely.
    pub(crate) position: u64,
    /// No chunk is added at the end of a block whose last chunk has a lower LSN.
    pub(crate) blocks_closed_below: u64,
    pub(crate) blocks: IndexedMap<BlockKey, CachedBlock>,
    /// Index of the cached chunks by shard and first id.
    pub(crate) chunks: FxHashMap<Shard, BTreeMap<MessageId, BlockKey>>,
    /// Approximate size of `blocks` in bytes.
    pub(crate) hot_bytes: usize,
    /// Value of `hot_bytes` at which the next eviction starts.
    pub(crate) evict_at: usize,
    /// Blocks to evict, with their value of `touched`. The least recently used block is last.
    outdated: Vec<(u64, BlockKey)>,
    pub(crate) dirty_blocks: Vec<BlockKey>,
    /// All heads with unsettled messages, and some idle ones.
    pub(crate) heads: IndexedMap<QueueKey, QueueHead>,
    pub(crate) counts_by_day: IndexedMap<(QueueKey, Day), DayCounts>,
    /// Pending mass cancels, oldest first.
    pub(crate) pending_cancels: FxHashMap<InstanceId, Vec<PendingCancel>>,
    /// Chunks that are missing in the stored id index.
    pub(crate) fresh_chunks: Vec<IdIndexEntry>,
    pub(crate) feed_ranges: BTreeMap<FeedKey, FeedRange>,
    /// Entries that are missing in the stored search index.
    pub(crate) search: PendingEntries,
    /// `None` if the search index covers all messages.
    pub(crate) backfill: Option<Backfill>,
    pub(crate) due_from: FxHashMap<InstanceId, ScheduleStart>,
    /// Number of entries ever added to a schedule. If it changes during a scan, entries were added
    /// meanwhile.
    pub(crate) scheduled: u64,
    /// Items of the change feed since the last flush.
    pub(crate) feed: PendingFeeds,
    /// Items of the change feed that the running or last flush has taken. They stay until the next
    /// one, so that readers at the end need no scan.
    pub(crate) frozen_feed: Arc<PendingFeeds>,
    #[cfg(feature = "cql")]
    pub(crate) feed_windows: Vec<super::feed_query::windows::FeedWindow>,
    /// Other changes since the last flush, by key.
    pub(crate) overlay: Overlay,
    /// LSN at which the messages of each period (week) begin.
    pub(crate) periods: BTreeMap<u32, u64>,
    /// Periods below this one are deleted.
    pub(crate) retired: u32,
    /// Periods to delete from the key-value store after the next flush.
    pub(crate) drops: Vec<u32>,
    /// Approximate size of the next flush without `overlay`, in bytes.
    pub(crate) dirty_bytes: usize,
    /// Number of flushes that have begun.
    pub(crate) flushes: u64,
    /// Whether a flush is running. The data that it writes is not evicted meanwhile.
    pub(crate) flushing: bool,
}

impl ProjectionState {
    /// Returns the cached block that contains an id.
    pub(crate) fn locate(&self, id: MessageId) -> Option<BlockKey> {
        let chunks = self.chunks.get(&id.issuing_shard())?;
        let (_, key) = chunks.range(..=id).next_back()?;
        let block = &self.blocks.get(key)?.block;
        block.find(id).map(|_| *key)
    }

    /// Returns the pending mass cancels of an instance, oldest first.
    pub(crate) fn pending_cancels_of(&self, instance: InstanceId) -> &[PendingCancel] {
        self.pending_cancels
            .get(&instance)
            .map_or(&[], Vec::as_slice)
    }

    /// Adds a block to the cache.
    pub(crate) fn cache_block(&mut self, block: Block) {
        self.hot_bytes += block.bytes();
        for slot in &block.slots {
            self.index(slot, block.key);
        }
        let touched = self.applied;
        if block.is_dirty() {
            self.dirty_blocks.push(block.key);
        }
        self.blocks.insert(
            block.key,
            CachedBlock {
                block: Arc::new(block),
                touched,
                flush: 0,
            },
        );
    }

    /// Adds a chunk to the index of cached chunks.
    pub(crate) fn index(&mut self, slot: &Slot, key: BlockKey) {
        self.chunks
            .entry(slot.first.issuing_shard())
            .or_default()
            .insert(slot.first, key);
    }

    /// Returns a cached block for changes and marks it for the next flush.
    pub(crate) fn block_mut(&mut self, key: BlockKey) -> Option<&mut Block> {
        let cached = self.blocks.get_mut(&key)?;
        cached.touched = self.applied;
        if !cached.block.is_dirty() {
            self.dirty_blocks.push(key);
            self.dirty_bytes += cached.block.bytes();
        }
        Some(Arc::make_mut(&mut cached.block))
    }

    /// Removes a block from the cache.
    pub(crate) fn evict_block(&mut self, key: BlockKey) {
        if let Some(cached) = self.blocks.remove(&key) {
            self.hot_bytes = self.hot_bytes.saturating_sub(cached.block.bytes());
            for slot in &cached.block.slots {
                if let Some(chunks) = self.chunks.get_mut(&slot.first.issuing_shard()) {
                    chunks.remove(&slot.first);
                }
            }
        }
    }

    /// Estimates the size of the next flush in bytes.
    pub(crate) const fn unflushed_bytes(&self) -> usize {
        self.dirty_bytes + self.overlay.bytes()
    }

    /// Evicts flushed data down to the budgets, least recently used first. Evicts only a few blocks
    /// per call; the next call continues.
    pub(crate) fn evict(&mut self, budgets: &Budgets) {
        let was_evicting = !self.outdated.is_empty();
        self.evict_stale(budgets.hot_bytes);
        // Heads and counts have no mark that shows whether a running flush writes them. So evict
        // none of them during a flush.
        if was_evicting || self.flushing {
            return;
        }
        if self.heads.len() > budgets.idle_heads {
            self.heads.retain(|head| head.dirty || head.unsettled() > 0);
        }
        if self.counts_by_day.len() > budgets.idle_heads {
            self.counts_by_day.retain(|of_day| of_day.dirty);
        }
    }

    fn evict_stale(&mut self, budget: usize) {
        let slack = budget / EVICT_SLACK;
        if self.outdated.is_empty() && self.hot_bytes > budget {
            self.outdated = self.clean_blocks();
        }
        // Evict without a limit if large appends have added blocks faster than they are evicted.
        let is_behind = self.hot_bytes > budget + 2 * slack;
        let at_once = if is_behind {
            usize::MAX
        } else {
            EVICTION_BATCH_SIZE
        };
        for _ in 0..at_once {
            // Evict an eighth more than necessary, so that sorting the blocks is rare.
            if self.hot_bytes <= budget - slack {
                self.outdated.clear();
            }
            let Some((touched, key)) = self.outdated.pop() else {
                break;
            };
            let cached = self.blocks.get(&key);
            if cached.is_some_and(|cached| cached.touched == touched && self.is_stored(cached)) {
                self.evict_block(key);
            }
        }
        self.evict_at = if self.outdated.is_empty() {
            // The remaining blocks are in use or not flushed. Search again only after more are
            // added.
            self.hot_bytes.max(budget) + slack
        } else {
            0
        };
    }

    /// Whether the key-value store contains the current state of the block.
    fn is_stored(&self, cached: &CachedBlock) -> bool {
        let is_being_written = self.flushing && cached.flush == self.flushes;
        !cached.block.is_dirty() && !is_being_written
    }

    /// Returns the flushed blocks, least recently used last.
    fn clean_blocks(&self) -> Vec<(u64, BlockKey)> {
        let clean = self
            .blocks
            .unordered()
            .filter(|(_, cached)| self.is_stored(cached));
        let mut clean: Vec<_> = clean.map(|(key, cached)| (cached.touched, *key)).collect();
        clean.sort_unstable_by(|one, next| next.cmp(one));
        clean
    }

    pub(crate) fn queues_of(
        &self,
        instance: InstanceId,
    ) -> impl Iterator<Item = (QueueKey, &QueueHead)> {
        let from = QueueKey {
            instance,
            queue: Queue::High,
        };
        self.heads
            .range(from..)
            .take_while(move |(key, _)| key.instance == instance)
            .map(|(key, head)| (*key, head))
    }

    /// Removes expired rows from a stream of the feed.
    pub(crate) fn trim(&mut self, feed: FeedKey, expired: ExpiredEntries) {
        let Some(feed_range) = self.feed_ranges.get_mut(&feed) else {
            return;
        };
        if expired.keys.is_empty() {
            return;
        }
        #[cfg(feature = "cql")]
        self.feed_windows.retain(|window| window.key != feed);
        // If no stored row remains, the feed begins with the unflushed changes. The old start is
        // before them, so it is still correct.
        feed_range.first = expired.next.unwrap_or(feed_range.first);
        let first = feed_range.first.to_be_bytes().to_vec();
        expired
            .keys
            .into_iter()
            .for_each(|key| self.overlay.put(key, None));
        self.overlay.put(key::feed_start(feed), Some(first));
    }

    /// Updates the start of a schedule for a new entry.
    pub(crate) fn on_scheduled(&mut self, instance: InstanceId, due: Timestamp) {
        self.scheduled += 1;
        let start = self.due_from.get(&instance).copied();
        if start.is_none_or(|start| due < start.at) {
            self.schedule_begins(instance, due);
        }
    }

    /// Sets the start of a schedule. Stores it only if it moved back, or forward by
    /// [`START_STORE_INTERVAL`].
    pub(crate) fn schedule_begins(&mut self, instance: InstanceId, at: Timestamp) {
        let current = self.due_from.get(&instance).copied();
        let later = current.map(|current| current.written + START_STORE_INTERVAL);
        let is_written = current.is_some_and(|current| at >= current.written)
            && later.is_some_and(|later| at < later);
        let written = match current {
            Some(current) if is_written => current.written,
            _ => {
                let value = at.as_micros().to_be_bytes().to_vec();
                self.overlay.put(key::due_from(instance), Some(value));
                at
            }
        };
        self.due_from
            .insert(instance, ScheduleStart { at, written });
    }

    /// Returns the oldest period with an unsettled message or a pending mass cancel.
    pub(crate) fn oldest_live_period(&self) -> Option<u32> {
        let live = self
            .heads
            .unordered()
            .filter(|(_, head)| head.unsettled() > 0);
        let live = live.map(|(_, head)| key::period_of(head.low));
        let todo = self
            .pending_cancels
            .values()
            .flatten()
            .flat_map(|cancel| &cancel.todo);
        let unswept = todo.map(|(_, from, _)| key::period_of(*from));
        live.chain(unswept).min()
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::ops::Range;

    use super::super::testing::{NoChunks, START, chunk};
    use super::super::{Positioned, Projection};
    use super::*;
    use crate::codec::Record;
    use crate::kv::map::MapKv;

    /// Size of a block with one chunk.
    const BLOCK_BYTES: usize = 256 + 2 * size_of::<Slot>();

    #[test]
    fn blocks_are_evicted_a_few_at_a_time() {
        let budgets = Budgets {
            hot_bytes: 64 * BLOCK_BYTES,
            ..Budgets::default()
        };
        let projection = Projection::open(MapKv::default(), NoChunks, budgets).unwrap();
        let blocks = || projection.state.read().blocks.len();

        let (mut most, mut at_once) = (0, 0);
        for number in 0..500 {
            let before = blocks();
            let record = Record::Accept(chunk(START, number));
            let lsn = number + 1;
            let len = 0;
            projection
                .apply(vec![Positioned { lsn, len, record }])
                .unwrap();
            let between = blocks();
            projection.flush().unwrap();
            most = most.max(between);
            at_once = at_once
                .max((before + 1).saturating_sub(between))
                .max(between - blocks());
        }

        assert_eq!(at_once, EVICTION_BATCH_SIZE);
        assert!(most <= 64 + 64 / EVICT_SLACK * 2, "{most} blocks");
    }

    #[test]
    fn running_flush_keeps_only_its_own_blocks_in_memory() {
        let budgets = Budgets {
            hot_bytes: 8 * BLOCK_BYTES,
            ..Budgets::default()
        };
        let projection = Projection::open(MapKv::default(), NoChunks, budgets).unwrap();
        let accept = |numbers: Range<u64>| {
            for number in numbers {
                let record = Record::Accept(chunk(START, number));
                let (lsn, len) = (number + 1, 0);
                projection
                    .apply(vec![Positioned { lsn, len, record }])
                    .unwrap();
            }
        };
        let cached = |numbers: Range<u64>| {
            let state = projection.state.read();
            let is_cached = |number: &u64| state.locate(chunk(START, *number).first).is_some();
            numbers.filter(is_cached).count()
        };
        accept(0..8);
        projection.flush().unwrap();
        // This also changes the last block, because each block refers to the next one.
        accept(8..9);

        let during = Cell::new(None);
        let pause = || {
            if during.get().is_none() {
                accept(9..20);
                during.set(Some((cached(0..7), cached(7..20))));
            }
        };
        projection.flush_in_steps(&pause).unwrap();

        assert_eq!(during.get(), Some((0, 13)));
    }
}
