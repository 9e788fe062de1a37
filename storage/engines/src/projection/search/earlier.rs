//! Backfill: adds the messages that a version before 0.3 has stored to the search index.
//!
//! Each flush stores up to which record the index follows the log. If the projection is further,
//! another version has flushed since, as it does before an upgrade, or as the owner of a shard
//! during one. Then all blocks are indexed, from the newest period to the oldest. Entries that
//! exist already are repeated, which does no harm.

use zajil_storage::Result;

use crate::codec::varint::{self, Reader};
use crate::kv::{Direction, KeyRange, Kv, KvSpace, KvWrite, continue_if};
use crate::projection::Projection;
use crate::projection::chunk_cache::ChunkSource;
use crate::projection::key::{self, BlockKey};
use crate::projection::memory::ProjectionState;

/// Key of the progress, in the main key space.
pub(super) const PROGRESS: &[u8] = b"Msearch";

const VERSION: u8 = 1;

/// Number of blocks in a step: about 1,000 messages, and at most 256 reads of the log.
const STEP_BLOCKS: usize = 4;

/// Where the backfill continues. Later periods are complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Backfill {
    pub(super) period: u32,
    /// This block of the period, and those with higher keys, are done.
    done: Option<BlockKey>,
}

impl Backfill {
    /// Returns where the backfill of a projection continues after a start, or `None` if its index
    /// is complete.
    pub(crate) fn load<K: Kv>(kv: &K, state: &ProjectionState) -> Result<Option<Self>> {
        if state.periods.is_empty() {
            return Ok(None);
        }
        let stored = kv.get(KvSpace::Main, PROGRESS)?;
        Ok(match stored.as_deref().map(decode).transpose()? {
            Some((applied, backfill)) if applied == state.applied => backfill,
            _ => Self::below(u32::MAX, state),
        })
    }

    /// Begins with the newest period below this one.
    pub(super) fn below(period: u32, state: &ProjectionState) -> Option<Self> {
        let (&period, _) = state.periods.range(..period).next_back()?;
        Some(Self { period, done: None })
    }
}

/// Stores the progress of a flush up to the record `applied`.
pub(super) fn write(applied: u64, backfill: Option<Backfill>) -> KvWrite {
    let mut value = vec![VERSION];
    varint::put(&mut value, applied);
    if let Some(Backfill { period, done }) = backfill {
        varint::put(&mut value, u64::from(period));
        value.extend(done.into_iter().flat_map(key::block_index));
    }
    KvWrite {
        space: KvSpace::Main,
        key: PROGRESS.to_vec(),
        value: Some(value),
    }
}

fn decode(bytes: &[u8]) -> Result<(u64, Option<Backfill>)> {
    let mut reader = Reader::versioned("progress of the search index", VERSION, bytes)?;
    let applied = reader.number()?;
    if reader.is_empty() {
        return Ok((applied, None));
    }
    let (period, done) = (reader.small()?, key::read_block(reader.rest()));
    Ok((applied, Some(Backfill { period, done })))
}

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Whether the search index lacks messages, and memory has room for their entries. If it has
    /// none, the next flush makes room.
    pub(crate) fn can_backfill(&self) -> bool {
        let state = self.state.read();
        state.backfill.is_some() && state.unflushed_bytes() <= self.budgets.flush_bytes / 2
    }

    /// Adds a few blocks to the search index. The next flush stores their entries together with the
    /// progress. After an error, the next call repeats the step.
    pub(crate) fn backfill_step(&self) -> Result<()> {
        let Some(backfill) = self.state.read().backfill else {
            return Ok(());
        };
        let blocks = self.next_blocks(backfill)?;
        let mut chunks = Vec::new();
        for key in &blocks {
            for slot in self.block(*key)?.iter().flat_map(|block| &block.slots) {
                // Not through the cache, which is for the messages that wait to be sent.
                chunks.push(self.source().chunk(slot.lsn, slot.len)?);
            }
        }
        let mut state = self.state.write();
        // A caller that stopped waiting for its step may have started the same one again.
        if state.backfill != Some(backfill) {
            return Ok(());
        }
        let added: usize = chunks.iter().map(|chunk| state.search.add(chunk)).sum();
        state.dirty_bytes += added + size_of::<Backfill>();
        state.backfill = match blocks.last().copied() {
            None => Backfill::below(backfill.period, &state),
            done => Some(Backfill { done, ..backfill }),
        };
        if state.backfill.is_none() {
            drop(state);
            tracing::debug!("the search index contains all older messages");
        }
        Ok(())
    }

    fn next_blocks(&self, backfill: Backfill) -> Result<Vec<BlockKey>> {
        let all = key::blocks();
        let range = KeyRange {
            from: all.from,
            to: backfill.done.map_or(all.to, key::block_index),
        };
        let mut blocks = Vec::with_capacity(STEP_BLOCKS);
        let space = KvSpace::Period(backfill.period);
        self.kv
            .scan(space, &range, Direction::Down, &mut |key, _| {
                blocks.extend(key::read_block(key));
                continue_if(blocks.len() < STEP_BLOCKS)
            })?;
        Ok(blocks)
    }
}
