//! Applies log records to the projection.
//!
//! One thread applies records under the write lock. It releases the lock while it reads from the
//! key-value store. The data that it has read stays valid, because no other thread changes the
//! state.

use parking_lot::RwLockWriteGuard;
use zajil_model::id::{AccountId, MessageId};
use zajil_model::lifecycle::{MessageState, Outcome, Status};
use zajil_model::time::{Day, Timestamp};

use super::Projection;
use super::chunk_cache::ChunkSource;
use super::key::{self, BlockKey, QueueKey};
use super::memory::{FeedRange, ProjectionState};
use super::queue_head::QueueHead;
use crate::StoreError;
use crate::codec::{Record, RowChange};
use crate::kv::Kv;
use crate::query::{Cursor, StatusChange};

/// Maximum number of settled blocks that one call skips to find the first unsettled message of a
/// queue. A block contains messages that are stored together. The limit bounds how long the write
/// lock is held.
const LOW_STEPS: usize = 256;

/// Approximate size of a change feed entry, in memory and on disk.
const CHANGE_BYTES: usize = 64;

/// Applies records while it holds the write lock.
pub(crate) struct Applier<'a, K: Kv, C: ChunkSource> {
    pub(super) state: RwLockWriteGuard<'a, ProjectionState>,
    pub(super) projection: &'a Projection<K, C>,
    /// The block that was located last. The outcomes of an append are mostly in one block.
    pub(super) recent_block: Option<BlockKey>,
    /// LSN of the current record.
    record: u64,
    /// Number of change feed entries that the current record has created.
    within: u32,
}

impl<'a, K: Kv, C: ChunkSource> Applier<'a, K, C> {
    pub(super) fn new(projection: &'a Projection<K, C>) -> Self {
        Self {
            state: projection.state.write(),
            projection,
            recent_block: None,
            record: 0,
            within: 0,
        }
    }

    /// Applies the record at `lsn`, whose payload has `len` bytes.
    pub(super) fn apply(&mut self, lsn: u64, len: u32, record: Record) -> Result<(), StoreError> {
        (self.record, self.within) = (lsn, 0);
        let applied = match record {
            Record::Accept(chunk) => self.accept(lsn, len, chunk),
            Record::Outcomes(outcomes) => outcomes
                .into_iter()
                .try_for_each(|outcome| self.outcome(outcome)),
            Record::CancelAll(cancel) => self.cancel_all(lsn, &cancel),
            Record::Rows(rows) => {
                rows.into_iter().for_each(|row| self.row(row));
                Ok(())
            }
            Record::ApplyCancel(instance) => self.apply_next_blocks(instance),
            Record::ApplyRetention(period) => self.retire(period),
            Record::ImportedStates(states) => states
                .into_iter()
                .try_for_each(|(id, state)| self.import_state(id, state)),
            Record::ImportedChanges(account, changes) => {
                self.import_changes(account, changes);
                Ok(())
            }
        };
        applied?;
        // Set this only after all changes of the record are in the feed. While the lock is
        // released, others can read the feed, and later they continue after the last applied
        // record. If this record already counted as applied, they would miss its remaining changes.
        self.state.applied = lsn;
        Ok(())
    }

    /// Releases the lock, reads from the key-value store, and acquires the lock again.
    pub(super) fn without_lock<T>(
        &mut self,
        read: impl FnOnce(&K) -> Result<T, StoreError>,
    ) -> Result<T, StoreError> {
        let kv = &self.projection.kv;
        RwLockWriteGuard::unlocked(&mut self.state, || read(kv))
    }

    fn row(&mut self, (row, value): RowChange) {
        self.state.overlay.put(key::row(&row), value);
    }

    fn outcome(&mut self, outcome: Outcome) -> Result<(), StoreError> {
        let changed = self.change(outcome.id, |state| {
            state.apply(outcome.event, outcome.at);
        })?;
        if let Some((account, status)) = changed {
            self.record_change(account, outcome.id, status, outcome.at);
        }
        Ok(())
    }

    /// Changes the state of a message, and the counts and schedule entries that depend on it.
    /// Returns the account and the new status if the status changed.
    pub(super) fn change(
        &mut self,
        id: MessageId,
        change: impl FnOnce(&mut MessageState),
    ) -> Result<Option<(AccountId, Status)>, StoreError> {
        let Some(key) = self.locate(id)? else {
            return Ok(None);
        };
        let Some(mut block) = self.block(key)? else {
            return Ok(None);
        };
        let Some((slot_index, index)) = block.find(id) else {
            return Ok(None);
        };
        if self.state.pending_cancels.contains_key(&key.queue.instance) {
            // Drop this reference first. Changing a block that is still referenced would copy it.
            drop(block);
            self.apply_to_states(key, slot_index)?;
            let Some(changed) = self.block(key)? else {
                return Ok(None);
            };
            block = changed;
        }
        let (account, slot) = (block.account, &block.slots[slot_index]);
        let (chunk, day, before) = (slot.first, slot.created_at.day(), slot.state(index));
        let grown = match slot.states {
            None => slot.count as usize * size_of::<MessageState>(),
            Some(_) => 0,
        };
        drop(block);
        let mut after = before;
        change(&mut after);
        if after == before {
            return Ok(None);
        }
        self.state.hot_bytes += grown;
        self.state.dirty_bytes += grown;
        let settled = !before.status.is_settled() && after.status.is_settled();
        let Some(block) = self.state.block_mut(key) else {
            return Ok(None);
        };
        block.slots[slot_index].states_mut()[index as usize] = after;
        block.states_dirty = true;
        block.unsettled = block.unsettled.saturating_sub(u32::from(settled));
        let is_done = settled && block.unsettled == 0;
        let is_other = after.status != before.status;
        if is_other {
            self.move_count(key.queue, day, before.status, after.status)?;
        }
        self.reschedule(key.queue.instance, chunk, id, before, after)?;
        if is_done {
            self.settle_block(key)?;
        }
        Ok(is_other.then_some((account, after.status)))
    }

    fn move_count(
        &mut self,
        queue: QueueKey,
        day: Day,
        from: Status,
        to: Status,
    ) -> Result<(), StoreError> {
        let shift = |head: &mut QueueHead| {
            head.sub(from, 1);
            head.add(to, 1);
        };
        // For most messages, the head (summary) of the queue and the counts of the day are in
        // memory, so that a single lookup finds each of them.
        match self.state.heads.get_mut(&queue) {
            Some(head) => shift(head),
            None => {
                if let Some(head) = self.head(queue)? {
                    shift(head);
                }
            }
        }
        match self.state.cells.get_mut(&(queue, day)) {
            Some(cell) => cell.shift(from, to, 1),
            None => self.cell(queue, day)?.shift(from, to, 1),
        }
        Ok(())
    }

    /// Adds a change to the feed.
    pub(super) fn record_change(
        &mut self,
        account: AccountId,
        id: MessageId,
        status: Status,
        at: Timestamp,
    ) {
        let cursor = self.next_cursor();
        self.insert_change(account, cursor, StatusChange { id, status, at });
    }

    /// Returns the LSN of the newest change of an account, or 0.
    pub(super) fn last_change(&self, account: AccountId) -> u64 {
        let feed_range = self.state.feed_ranges.get(&account);
        feed_range.map_or(0, |feed_range| feed_range.last)
    }

    /// Returns the cursor for the next change of the current record.
    pub(super) fn next_cursor(&mut self) -> Cursor {
        let cursor = Cursor {
            record: self.record,
            within: self.within,
        };
        self.within += 1;
        cursor
    }

    pub(super) const fn record(&self) -> u64 {
        self.record
    }

    /// Appends a change to the feed. The cursor must not be lower than that of the last change.
    pub(super) fn insert_change(
        &mut self,
        account: AccountId,
        cursor: Cursor,
        change: StatusChange,
    ) {
        self.state.dirty_bytes += CHANGE_BYTES;
        if let Some(feed_range) = self.state.feed_ranges.get_mut(&account) {
            feed_range.last = cursor.record;
        } else {
            let first = Some(cursor.record.to_be_bytes().to_vec());
            self.state.overlay.put(key::feed_start(account), first);
            let feed_range = FeedRange {
                first: cursor.record,
                last: cursor.record,
            };
            self.state.feed_ranges.insert(account, feed_range);
        }
        self.state
            .feed
            .entry(account)
            .or_default()
            .push((cursor, change));
    }

    /// Moves the start of the unsettled part of a queue (`QueueHead::low`) if its first block has
    /// no unsettled message left.
    pub(super) fn settle_block(&mut self, key: BlockKey) -> Result<(), StoreError> {
        if self.block(key)?.is_none_or(|block| block.unsettled > 0) {
            return Ok(());
        }
        let Some(head) = self.head(key.queue)? else {
            return Ok(());
        };
        if head.unsettled() == 0 {
            head.low = head.open;
            head.dirty = true;
            return Ok(());
        }
        if head.low != key.first {
            return Ok(());
        }
        let mut low = key.first;
        for _ in 0..LOW_STEPS {
            let block = self.block(BlockKey {
                queue: key.queue,
                first: low,
            })?;
            let Some(block) = block.filter(|block| block.unsettled == 0) else {
                break;
            };
            let Some(next) = block.next else { break };
            low = next;
        }
        if let Some(head) = self.head(key.queue)? {
            head.low = low;
            head.dirty = true;
        }
        Ok(())
    }
}
