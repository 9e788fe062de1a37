//! Flushes: write all changes of the projection atomically to the key-value store.
//!
//! The log position that the changes reflect is part of the same write, so a restart replays only
//! later records.
//!
//! The lock is held only while the changes are collected, and for a moment after they are written.
//! A block (the states of messages that are stored together) is not copied: the flush and the
//! projection share it. Encoding and writing run without the lock, and can pause between small
//! steps.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use zajil_model::time::Day;
use zajil_storage::{Result, StoreError};

use super::block::Block;
use super::chunk_cache::ChunkSource;
use super::id_index::{IdIndexEntry, NewestEntries};
use super::key::{self, QueueKey};
use super::load::ProjectionPosition;
use super::memory::{PendingFeeds, ProjectionState};
use super::overlay::KeyChanges;
use super::pending_feed::OpenRows;
use super::queue_head::{DayCounts, QueueHead};
use super::search::{Roots, SearchChanges};
use super::{PARTIAL_APPEND, Projection, id_index};
use crate::kv::{Kv, KvSpace, KvWrite};

/// Number of blocks that are encoded between two pauses: less than half a millisecond of work.
const BLOCKS_PER_STEP: usize = 64;

/// What the last flushes have written, so that the next one does not have to read it.
#[derive(Debug, Default)]
pub(super) struct NewestRows {
    ids: NewestEntries,
    pub(super) feeds: OpenRows,
}

struct ChangedBlock {
    block: Arc<Block>,
    index_changed: bool,
}

/// Changes that one flush writes.
struct FlushBatch {
    projected: ProjectionPosition,
    format: u8,
    blocks: Vec<ChangedBlock>,
    heads: Vec<(QueueKey, QueueHead)>,
    counts_by_day: Vec<((QueueKey, Day), DayCounts)>,
    chunks: Vec<IdIndexEntry>,
    search: SearchChanges,
    feed: Arc<PendingFeeds>,
    changes: Arc<KeyChanges>,
    drops: Vec<u32>,
}

impl FlushBatch {
    /// Collects the changes and marks them as clean.
    fn begin(state: &mut ProjectionState, format: u8) -> Self {
        state.flushing = true;
        state.flushes += 1;
        state.dirty_bytes = 0;
        let dirty_blocks = std::mem::take(&mut state.dirty_blocks);
        let mut blocks = Vec::with_capacity(dirty_blocks.len());
        for key in dirty_blocks {
            let cached = state.blocks.get_mut(&key);
            let Some(cached) = cached.filter(|cached| cached.block.is_dirty()) else {
                continue;
            };
            cached.flush = state.flushes;
            let block = Arc::make_mut(&mut cached.block);
            let index_changed = std::mem::take(&mut block.index_dirty);
            block.states_dirty = false;
            blocks.push(ChangedBlock {
                block: Arc::clone(&cached.block),
                index_changed,
            });
        }
        let heads = state
            .heads
            .unordered_mut()
            .filter(|(_, head)| head.dirty)
            .map(|(key, head)| {
                head.dirty = false;
                (*key, head.clone())
            });
        let counts_by_day = state
            .counts_by_day
            .unordered_mut()
            .filter(|(_, of_day)| of_day.dirty)
            .map(|(key, of_day)| {
                of_day.dirty = false;
                (*key, of_day.clone())
            });
        let (heads, counts_by_day) = (heads.collect(), counts_by_day.collect());
        // Start with room for as many chunks, so that the list is not copied under the lock.
        let room = Vec::with_capacity(state.fresh_chunks.len().next_power_of_two());
        let chunks = std::mem::replace(&mut state.fresh_chunks, room);
        state.frozen_feed = Arc::new(std::mem::take(&mut state.feed));
        Self {
            projected: ProjectionPosition {
                applied: state.applied,
                position: state.position,
                retired: state.retired,
            },
            format,
            blocks,
            heads,
            counts_by_day,
            chunks,
            search: SearchChanges {
                entries: state.search.freeze(),
                backfill: state.backfill,
            },
            feed: Arc::clone(&state.frozen_feed),
            changes: state.overlay.freeze(),
            drops: std::mem::take(&mut state.drops),
        }
    }

    /// Encodes the changes. Calls `pause` after each step. Releases each block as soon as possible,
    /// because the next change of a shared block has to copy it.
    fn writes<K: Kv>(
        &mut self,
        kv: &K,
        newest: &mut NewestRows,
        roots: &Roots,
        pause: &dyn Fn(),
    ) -> Result<Vec<KvWrite>> {
        let main = |key, value| KvWrite {
            space: KvSpace::Main,
            key,
            value,
        };
        let retired = self.projected.retired;
        let chunks = self
            .chunks
            .iter()
            .filter(|chunk| key::period_of(chunk.first) >= retired);
        let mut writes = id_index::writes(kv, &mut newest.ids, chunks.copied().collect())?;
        pause();
        // These changes come first. They may delete a queue head or a count that was created again
        // later, under the same key.
        writes.extend(
            self.changes
                .iter()
                .map(|(key, value)| main(key.clone(), value.clone())),
        );
        for (number, changed) in (1_usize..).zip(std::mem::take(&mut self.blocks)) {
            let block = changed.block;
            let mut write = |key, value| {
                writes.push(KvWrite {
                    space: key::space_of(block.key.first),
                    key,
                    value: Some(value),
                });
            };
            // The states come first: a read between two steps must not find a chunk whose states
            // are missing.
            write(key::block_states(block.key), block.encode_states());
            if changed.index_changed {
                write(key::block_index(block.key), block.encode_index());
            }
            if number.is_multiple_of(BLOCKS_PER_STEP) {
                pause();
            }
        }
        writes.extend(self.search.writes(kv, roots, self.projected, pause)?);
        for (queue, head) in &self.heads {
            writes.push(main(key::head(*queue), Some(head.encode())));
            // Store a second copy of each head with unsettled messages, so that a start can load
            // all these heads with one scan.
            let live = (head.unsettled() > 0).then(|| head.encode());
            writes.push(main(key::live(*queue), live));
        }
        for ((queue, day), of_day) in &self.counts_by_day {
            let totals = key::totals(*queue, *day);
            if let Some(days) = of_day.sending.encode() {
                writes.push(main(key::sending_days(&totals), Some(days)));
            }
            writes.push(main(totals, Some(of_day.encode())));
        }
        for (feed, changes) in self.feed.iter() {
            writes.extend(changes.writes(*feed, &mut newest.feeds)?);
        }
        let position = self.projected.encode(self.format);
        writes.push(main(key::PROJECTED.to_vec(), Some(position)));
        Ok(writes)
    }
}

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Writes all changes since the last flush. Returns the log position from which a restart would
    /// now replay.
    ///
    /// # Errors
    /// The key-value store failed. The collected changes are lost, and the projection must not be
    /// used any more.
    pub(crate) fn flush(&self) -> Result<u64> {
        self.write_out(&mut self.flushes.lock(), None)
    }

    /// Like [`flush`](Self::flush), but in small steps, so that commits and requests never wait
    /// long for the disk or a processor. Calls `pause` after each step.
    ///
    /// # Errors
    /// See [`flush`](Self::flush).
    pub(crate) fn flush_in_steps(&self, pause: &dyn Fn()) -> Result<u64> {
        self.write_out(&mut self.flushes.lock(), Some(pause))
    }

    fn write_out(&self, newest: &mut NewestRows, pause: Option<&dyn Fn()>) -> Result<u64> {
        let nothing_half_applied = self.is_consistent.lock();
        if !*nothing_half_applied {
            return Err(PARTIAL_APPEND);
        }
        let mut state = self.state.write();
        // This flag is still set if the previous flush failed or released the shard. The changes of
        // a failed flush are only in the log: another flush would store a later log position, and
        // no restart would replay them. After a release, no other flush may follow.
        if state.flushing {
            return Err(StoreError::Closed);
        }
        let mut flush = FlushBatch::begin(&mut state, self.format.load(Ordering::Acquire));
        drop((state, nothing_half_applied));
        match pause {
            Some(pause) => {
                let writes = flush.writes(&self.kv, newest, &self.search_roots, pause)?;
                self.kv.commit_in_steps(writes, pause)?;
            }
            None => {
                let writes = flush.writes(&self.kv, newest, &self.search_roots, &|| {})?;
                self.kv.commit(writes)?;
            }
        }
        for period in &flush.drops {
            self.kv.drop_period(*period)?;
        }
        let position = flush.projected.position;
        // If reads do not see the commit yet, the collected changes stay in memory, and further
        // flushes fail.
        if self.kv.reads_see_last_commit() {
            let mut state = self.state.write();
            state.overlay.thaw();
            state.search.thaw();
            state.flushing = false;
            state.evict(&self.budgets);
            drop(state);
            drop(flush);
        }
        self.flushed.store(position, Ordering::Release);
        Ok(position)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
    use std::time::Duration;

    use parking_lot::Mutex;
    use zajil_model::id::MessageId;
    use zajil_model::message::Chunk;
    use zajil_model::message::lifecycle::{MessageEvent, Outcome, Status};

    use super::super::{Budgets, Positioned};
    use super::*;
    use crate::codec::Record;
    use crate::kv::map::MapKv;
    use crate::kv::{Direction, KeyRange, Visit};
    use crate::projection::testing::{NoChunks, START, chunk};

    /// Key-value store that reports a read and then waits for permission, at most 300 ms.
    #[derive(Debug)]
    struct SlowKv {
        inner: MapKv,
        stops: Mutex<Option<(SyncSender<()>, Receiver<()>)>>,
    }

    impl Kv for SlowKv {
        fn get(&self, space: KvSpace, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
            if let Some((reached, resume)) = self.stops.lock().take() {
                reached.send(()).expect("the test waits for it");
                resume.recv_timeout(Duration::from_millis(300)).ok();
            }
            self.inner.get(space, key)
        }

        fn scan(
            &self,
            space: KvSpace,
            range: &KeyRange,
            direction: Direction,
            visit: Visit<'_>,
        ) -> Result<(), StoreError> {
            self.inner.scan(space, range, direction, visit)
        }

        fn commit(&self, writes: Vec<KvWrite>) -> Result<(), StoreError> {
            self.inner.commit(writes)
        }

        fn periods(&self) -> Vec<u32> {
            self.inner.periods()
        }

        fn drop_period(&self, period: u32) -> Result<(), StoreError> {
            self.inner.drop_period(period)
        }
    }

    fn projection(kv: SlowKv) -> Projection<SlowKv, NoChunks> {
        let budgets = Budgets {
            hot_bytes: 0,
            ..Budgets::default()
        };
        Projection::open(kv, NoChunks, budgets).expect("it holds nothing that is corrupt")
    }

    fn apply(projection: &Projection<SlowKv, NoChunks>, lsn: u64, record: Record) {
        let records = vec![Positioned {
            lsn,
            len: 0,
            record,
        }];
        projection.apply(records).expect("it is applied");
    }

    /// Applies a record, and calls `meanwhile` when it first reads from the key-value store.
    fn apply_with_pause<T>(
        projection: &Projection<SlowKv, NoChunks>,
        lsn: u64,
        record: Record,
        meanwhile: impl FnOnce() -> T,
    ) -> T {
        let (reached, was_reached) = sync_channel(1);
        let (done, resume) = sync_channel(1);
        *projection.kv.stops.lock() = Some((reached, resume));
        std::thread::scope(|threads| {
            threads.spawn(move || apply(projection, lsn, record));
            was_reached.recv().expect("the block is read");
            let result = meanwhile();
            done.send(()).ok();
            result
        })
    }

    /// Returns a projection with two chunks. Only the block of the first chunk is in memory. So a
    /// record that changes both chunks changes the first one, and then has to load the block of the
    /// second one.
    fn projection_with_chunks() -> (Projection<SlowKv, NoChunks>, [Arc<Chunk>; 2]) {
        let (inner, stops) = (MapKv::default(), Mutex::new(None));
        let projection = projection(SlowKv { inner, stops });
        let chunks = [chunk(START, 0), chunk(START, 1)];
        for (lsn, chunk) in (1..).zip(&chunks) {
            apply(&projection, lsn, Record::Accept(Arc::clone(chunk)));
        }
        projection.flush().expect("it is flushed");
        apply(&projection, 3, acked(&[chunks[0].id(1)]));
        (projection, chunks)
    }

    fn acked(ids: &[MessageId]) -> Record {
        let (at, event) = (START, MessageEvent::Acked);
        let outcomes = ids.iter().map(|id| Outcome { id: *id, at, event });
        Record::Outcomes(outcomes.collect())
    }

    #[test]
    fn flush_never_writes_half_a_record() {
        let (projection, chunks) = projection_with_chunks();
        let record = acked(&[chunks[0].first, chunks[1].first]);
        apply_with_pause(&projection, 4, record, || {
            projection.flush().expect("it is flushed")
        });

        // Simulate a crash. The restart does not replay records that are marked as applied.
        let Projection { kv, .. } = projection;
        let reopened = self::projection(kv);
        assert_eq!(reopened.position().0, 4);
        for chunk in &chunks {
            let key = reopened.locate(chunk.first).unwrap().unwrap();
            let block = reopened.block(key).unwrap().unwrap();
            let (slot_index, index) = block.find(chunk.first).unwrap();
            assert_eq!(block.slots[slot_index].state(index).status, Status::Sent);
        }
    }

    #[test]
    fn feed_reader_never_skips_half_a_record() {
        let (projection, chunks) = projection_with_chunks();
        let read = |from| projection.changes(chunks[0].account, from, 10).unwrap();

        let record = acked(&[chunks[0].first, chunks[1].first]);
        let page = apply_with_pause(&projection, 4, record, || read(None));
        // Continue after the last position that was read, as a webhook does.
        let later = read(page.next.max(Some(page.upto)));

        assert_eq!((page.changes.len(), later.changes.len()), (2, 1));
    }
}
