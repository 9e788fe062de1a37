//! Applies log records to the projection.
//!
//! One thread applies records under the write lock. It releases the lock while it reads from the
//! key-value store. The data that it has read stays valid, because no other thread changes the
//! state.

use parking_lot::RwLockWriteGuard;
use zajil_model::id::AccountId;
use zajil_storage::{Cursor, FeedItem, FeedKey, FeedStream, Result, StatusChange};

use super::Projection;
use super::change_states::Undated;
use super::chunk_cache::ChunkSource;
use super::feed::FeedEntry;
use super::key::{self, BlockKey};
use super::memory::{FeedRange, ProjectionState};
use crate::codec::{Record, RowChange};
use crate::kv::Kv;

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
    /// LSN of the current record.
    record: u64,
    /// Number of change feed entries that the current record has created.
    within: u32,
    /// Streams that have got items. A stream may be listed more than once.
    pub(super) grown: Vec<FeedKey>,
}

impl<'a, K: Kv, C: ChunkSource> Applier<'a, K, C> {
    pub(super) fn new(projection: &'a Projection<K, C>) -> Self {
        Self {
            state: projection.state.write(),
            projection,
            record: 0,
            within: 0,
            grown: Vec::new(),
        }
    }

    /// Applies the record at `lsn`, whose payload has `len` bytes.
    pub(super) fn apply(&mut self, lsn: u64, len: u32, record: Record) -> Result<()> {
        (self.record, self.within) = (lsn, 0);
        let applied = match record {
            Record::Accept(chunk) => self.accept(lsn, len, chunk),
            Record::Outcomes(outcomes) => self.change_states(&outcomes),
            Record::CancelAll(cancel) => self.cancel_all(lsn, &cancel, true),
            Record::UndatedOutcomes(outcomes) => {
                self.change_states(&Vec::from_iter(outcomes.into_iter().map(Undated)))
            }
            Record::UndatedCancelAll(cancel) => self.cancel_all(lsn, &cancel, false),
            Record::Rows(rows) => {
                rows.into_iter().for_each(|row| self.row(row));
                Ok(())
            }
            Record::ApplyCancel(instance) => self.apply_next_blocks(instance),
            Record::ApplyRetention(period) => self.retire(period),
            Record::ImportedStates(states) => self.change_states(&states),
            Record::ImportedChanges(account, changes) => {
                self.import_changes(account, changes);
                Ok(())
            }
            Record::Events(account, events) => {
                let items = events.into_iter().map(FeedItem::Event);
                self.record_items(FeedStream::Events.of(account), items);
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
    pub(super) fn without_lock<T>(&mut self, read: impl FnOnce(&K) -> Result<T>) -> Result<T> {
        let kv = &self.projection.kv;
        RwLockWriteGuard::unlocked(&mut self.state, || read(kv))
    }

    fn row(&mut self, (row, value): RowChange) {
        self.state.overlay.put(key::row(&row), value);
    }

    /// Adds changes of an account to the feed.
    pub(super) fn record_changes(&mut self, account: AccountId, changes: &[StatusChange]) {
        let items = changes.iter().copied().map(FeedItem::Status);
        self.record_items(FeedStream::Statuses.of(account), items);
    }

    fn record_items(&mut self, feed: FeedKey, items: impl ExactSizeIterator<Item = FeedItem>) {
        let (record, first) = (self.record, self.within);
        self.within += items.len() as u32;
        let cursors = (first..).map(|within| Cursor { record, within });
        self.insert_changes(feed, cursors.zip(items));
    }

    /// Returns the LSN of the newest item of a stream, or 0.
    pub(super) fn last_change(&self, feed: FeedKey) -> u64 {
        let feed_range = self.state.feed_ranges.get(&feed);
        feed_range.map_or(0, |feed_range| feed_range.end.record)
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

    /// Appends changes to the feed. No cursor may be lower than that of the change before it.
    pub(super) fn insert_changes(
        &mut self,
        feed: FeedKey,
        changes: impl IntoIterator<Item = FeedEntry>,
    ) {
        let mut changes = changes.into_iter().peekable();
        let Some(first) = changes.peek().map(|(cursor, _)| cursor.record) else {
            return;
        };
        if self.grown.last() != Some(&feed) {
            self.grown.push(feed);
        }
        let state = &mut *self.state;
        let feed_range = state.feed_ranges.entry(feed).or_insert_with(|| {
            let start = Some(first.to_be_bytes().to_vec());
            state.overlay.put(key::feed_start(feed), start);
            let end = Cursor::default();
            FeedRange { first, end }
        });
        let pending = state.feed.entry(feed).or_default();
        pending.earlier_end.get_or_insert(feed_range.end);
        for (cursor, change) in changes {
            state.dirty_bytes += CHANGE_BYTES;
            feed_range.end = cursor.behind();
            pending.push((cursor, change));
        }
    }

    /// Moves the start of the unsettled part of a queue (`QueueHead::low`) if its first block has
    /// no unsettled message left.
    pub(super) fn settle_block(&mut self, key: BlockKey) -> Result<()> {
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
