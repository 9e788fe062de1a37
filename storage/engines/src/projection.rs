//! Projection of the log: queryable state of messages, queues and rows, in memory and on disk.
//!
//! One thread applies records in log order while others read. Changes stay in memory until a flush
//! writes them to a key-value store, all at once and together with the log position that they
//! reflect. So a start replays only the newest part of the log, however large the backlog is.
//!
//! Messages are stored in blocks. A block contains consecutive chunks of one queue, with the states
//! of their messages; a slot is one chunk within its block. Each queue has a head, which is a
//! summary of the queue, and counts of its messages for each day.

use std::borrow::Cow;
use std::sync::atomic::{AtomicU8, AtomicU64};

use parking_lot::{Mutex, RwLock};
use zajil_model::id::InstanceId;
use zajil_storage::{FeedKey, Result, StoreError};

use crate::codec::Record;
use crate::kv::Kv;

mod accept;
mod apply;
mod block;
mod cancel;
mod change_states;
pub(crate) mod chunk_cache;
mod count;
mod export;
pub(crate) mod feed;
mod feed_query;
mod fetch;
mod flush;
mod format;
mod id_index;
mod import;
mod indexed_map;
pub(crate) mod key;
mod later_days;
mod list;
pub(crate) mod load;
#[cfg(feature = "cql")]
pub(crate) mod lost_chunks;
mod memory;
#[cfg(feature = "cql")]
mod mend;
mod overlay;
mod pending_cancel;
mod pending_feed;
mod queue;
mod queue_head;
mod read;
mod retention;
mod rows_ahead;
mod schedule;
pub(crate) mod search;
mod sending_days;
pub(crate) mod state;
#[cfg(test)]
pub(crate) mod testing;

use apply::Applier;
use chunk_cache::{ChunkCache, ChunkSource};
use memory::ProjectionState;

/// Memory limits of a projection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budgets {
    /// Number of unflushed bytes that triggers a flush.
    pub flush_bytes: usize,
    /// Bytes for cached blocks, which contain the states of messages that are stored together.
    /// Unflushed blocks may exceed the limit.
    pub hot_bytes: usize,
    /// Bytes for cached chunks. New messages are sent from this cache, without a read of the log.
    pub body_bytes: usize,
    /// Maximum number of cached queue heads (summaries of queues). Above it, the heads of idle
    /// queues are evicted. The same limit applies to the cached message counts. A queue has one
    /// count for each day.
    pub idle_heads: usize,
}

/// Memory limits of one shard in the CQL store. 1,024 busy shards use about 400 MiB, idle ones
/// almost nothing.
pub const SHARD_MEMORY_BUDGETS: Budgets = Budgets {
    flush_bytes: 512 << 10,
    hot_bytes: 256 << 10,
    body_bytes: 128 << 10,
    idle_heads: 64,
};

impl Default for Budgets {
    /// For a node with 512 MiB: flushes of 32 MiB, 48 MiB of states (500,000 messages with
    /// outcomes), 64 MiB of chunks and about 4 MiB of queue heads.
    fn default() -> Self {
        Self {
            flush_bytes: 32 << 20,
            hot_bytes: 48 << 20,
            body_bytes: 64 << 20,
            idle_heads: 16_384,
        }
    }
}

/// Error of every apply and flush after an append was applied only partly.
const PARTIAL_APPEND: StoreError =
    StoreError::Invalid(Cow::Borrowed("an append was applied only partly"));

#[derive(Debug)]
pub(crate) struct Projection<K, C> {
    kv: K,
    budgets: Budgets,
    chunk_cache: ChunkCache<C>,
    state: RwLock<ProjectionState>,
    /// Whether every append was applied completely. If one fails halfway, this stays false, and
    /// nothing is flushed any more.
    ///
    /// Locked while an append is applied, and while a flush collects the changes. The lock on
    /// `state` is not enough for that, because it is released while the append reads from the
    /// key-value store. A flush at that moment would store the append as applied, but with only a
    /// part of its changes.
    is_consistent: Mutex<bool>,
    /// Locked while a flush is written, so that only one runs.
    flushes: Mutex<flush::NewestRows>,
    search_roots: search::Roots,
    listed_chunks: list::ListedChunks,
    /// Log position from which a restart would replay.
    flushed: AtomicU64,
    /// The format number that a flush stores.
    format: AtomicU8,
}

/// A log record with its position.
#[derive(Clone, Debug)]
pub(crate) struct Positioned {
    pub(crate) lsn: u64,
    /// Length of the payload in bytes.
    pub(crate) len: u32,
    pub(crate) record: Record,
}

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Opens a projection with the data of the last flush.
    pub(crate) fn open(kv: K, source: C, budgets: Budgets) -> Result<Self> {
        let state = load::state(&kv)?;
        let flushed = AtomicU64::new(state.position);
        let chunk_cache = ChunkCache::new(source, budgets.body_bytes);
        Ok(Self {
            kv,
            budgets,
            chunk_cache,
            state: RwLock::new(state),
            is_consistent: Mutex::new(true),
            flushes: Mutex::default(),
            search_roots: search::Roots::default(),
            listed_chunks: list::ListedChunks::default(),
            flushed,
            format: AtomicU8::new(zajil_model::format::FORMAT),
        })
    }

    /// Returns the LSN of the last applied record and the position from which to replay.
    pub(crate) fn position(&self) -> (u64, u64) {
        let state = self.state.read();
        (state.applied, state.position)
    }

    /// Applies the records of an append. Other threads see either all changes of the append or
    /// none. The only exception is an append for which data has to be loaded, because that releases
    /// the lock. Only one thread at a time may call this.
    ///
    /// Returns the streams of the change feed that have grown.
    pub(crate) fn apply(&self, records: Vec<Positioned>) -> Result<Vec<FeedKey>> {
        // Prevents flushes until the whole append is applied.
        let mut is_consistent = self.is_consistent.lock();
        if !std::mem::take(&mut *is_consistent) {
            return Err(PARTIAL_APPEND);
        }
        let mut applier = Applier::new(self);
        for record in records {
            applier.apply(record.lsn, record.len, record.record)?;
        }
        if applier.state.hot_bytes > applier.state.evict_at {
            applier.state.evict(&self.budgets);
        }
        *is_consistent = true;
        Ok(applier.grown)
    }

    /// Marks the log before this position as applied.
    pub(crate) fn advance(&self, position: u64) {
        self.state.write().position = position;
    }

    /// Like [`advance`](Self::advance), but never moves the position back.
    pub(crate) fn raise_position(&self, position: u64) {
        let mut state = self.state.write();
        state.position = state.position.max(position);
    }

    /// Makes the next chunk of each queue begin a new block. A block is never split, so this leaves
    /// a place for any number of chunks whose ids are in between.
    pub(crate) fn close_blocks(&self) {
        let mut state = self.state.write();
        state.blocks_closed_below = state.applied + 1;
    }

    /// Estimates the size of the next flush.
    pub(crate) fn unflushed_bytes(&self) -> usize {
        self.state.read().unflushed_bytes()
    }

    /// Returns how many bytes of the log are applied but not flushed.
    pub(crate) fn lag(&self) -> u64 {
        let flushed = self.flushed.load(std::sync::atomic::Ordering::Acquire);
        self.state.read().position.saturating_sub(flushed)
    }

    pub(crate) const fn budgets(&self) -> &Budgets {
        &self.budgets
    }

    /// Whether a flush would write anything.
    pub(crate) fn is_behind(&self) -> bool {
        self.lag() > 0 || self.unflushed_bytes() > 0
    }

    /// Periods with data, in ascending order.
    pub(crate) fn period_numbers(&self) -> Vec<u32> {
        self.state.read().periods.keys().copied().collect()
    }

    pub(crate) fn kept_periods(&self) -> u32 {
        self.state.read().periods.len() as u32
    }

    /// Instances with a pending mass cancel.
    pub(crate) fn pending_cancels(&self) -> Vec<InstanceId> {
        self.state.read().pending_cancels.keys().copied().collect()
    }

    /// Whether no mass cancel is pending.
    pub(crate) fn cancels_applied(&self) -> bool {
        self.state.read().pending_cancels.is_empty()
    }

    pub(crate) const fn kv(&self) -> &K {
        &self.kv
    }

    /// Permanent storage of the chunks.
    pub(crate) const fn source(&self) -> &C {
        self.chunk_cache.source()
    }
}
