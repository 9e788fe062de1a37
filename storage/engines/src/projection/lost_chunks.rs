//! Finds the chunks that the projection refers to, and that the log lacks.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use zajil_model::id::{AccountId, MessageId, RequestId, SHARD_BITS, Tick};
use zajil_model::message::{Chunk, Message};
use zajil_storage::Result;

use super::block::{Block, Slot};
use super::chunk_cache::ChunkSource;
use super::key::{self, QueueKey};
use super::pending_cancel::effective_all;
use super::read::{SCAN_STEP, after};
use super::{Projection, load};
use crate::kv::{Direction, KeyRange, Kv, KvSpace, continue_if};

/// Time before the last record of a shard in which settled messages are checked, too. A snapshot
/// lacks only seconds, but after a power failure a cluster may have run on for a weekend. With 100
/// million messages a day, each day adds 400,000 requests.
const CHECKED_TIME: Duration = Duration::from_secs(3 * 86_400);

/// Returns those of some log positions that have no record.
pub(crate) type FindMissing<'a> = &'a dyn Fn(Vec<u64>) -> Result<Vec<u64>>;

#[derive(Debug, Default)]
pub(crate) struct ChunkCheck {
    pub(crate) lost: Vec<LostChunk>,
    /// The queues with unsettled or recent messages.
    pub(crate) queues: BTreeSet<QueueKey>,
    /// No checked message has a later id.
    pub(crate) last_id: Tick,
}

#[derive(Debug)]
pub(crate) struct LostChunk {
    account: AccountId,
    queue: QueueKey,
    slot: Slot,
    pub(crate) unsettled: Vec<MessageId>,
}

impl LostChunk {
    pub(crate) const fn lsn(&self) -> u64 {
        self.slot.lsn
    }

    pub(crate) const fn messages(&self) -> u32 {
        self.slot.count
    }

    /// Returns a chunk with the same ids, and without recipients and texts.
    pub(crate) fn replacement(&self) -> Chunk {
        Chunk {
            account: self.account,
            instance: self.queue.instance,
            queue: self.queue.queue,
            first: self.slot.first,
            created_at: self.slot.created_at,
            bulk: self.slot.bulk,
            request: RequestId(0),
            messages: vec![Message::lost(); self.slot.count as usize],
        }
    }
}

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Checks the chunks of all unsettled and all recent messages. The projection must be flushed.
    pub(crate) fn check_chunks(&self, missing: FindMissing<'_>) -> Result<ChunkCheck> {
        let state = self.state.read();
        let since = Tick(state.applied >> SHARD_BITS).time() - CHECKED_TIME;
        let live = state.heads.unordered();
        let live = live.filter(|(_, head)| head.unsettled() > 0);
        let lows = BTreeMap::from_iter(live.map(|(queue, head)| (*queue, head.low)));
        drop(state);
        let recent = key::first_id_at(since);
        let oldest = key::period_of(lows.values().copied().fold(recent, Ord::min));
        let (mut check, mut periods) = (ChunkCheck::default(), self.period_numbers());
        check.queues.extend(lows.keys());
        periods.retain(|period| *period >= oldest);
        for period in periods {
            let mut rest = key::blocks();
            while let Some(blocks) = self.next_indexes(period, &mut rest)? {
                for block in blocks {
                    let low = lows.get(&block.key.queue);
                    if block.last() >= low.map_or(recent, |low| recent.min(*low)) {
                        self.check_block(&block, missing, &mut check)?;
                    }
                }
            }
        }
        Ok(check)
    }

    /// Reads the next blocks of a range without their states, and takes them off the range.
    fn next_indexes(&self, period: u32, rest: &mut KeyRange) -> Result<Option<Vec<Block>>> {
        let (space, mut rows) = (KvSpace::Period(period), Vec::new());
        self.kv
            .scan(space, rest, Direction::Up, &mut |name, index| {
                rows.push((name.to_vec(), index.to_vec()));
                continue_if(rows.len() < SCAN_STEP)
            })?;
        let Some((last, _)) = rows.last() else {
            return Ok(None);
        };
        rest.from = after(last);
        let mut blocks = Vec::new();
        for (name, index) in rows {
            let key = key::read_block(&name).ok_or_else(|| load::corrupt("block"))?;
            blocks.push(Block::decode(key, &index, None)?);
        }
        Ok(Some(blocks))
    }

    fn check_block(
        &self,
        index: &Block,
        missing: FindMissing<'_>,
        check: &mut ChunkCheck,
    ) -> Result<()> {
        check.queues.insert(index.key.queue);
        check.last_id = check.last_id.max(index.last().tick());
        let lost = missing(index.slots.iter().map(|slot| slot.lsn).collect())?;
        if lost.is_empty() {
            return Ok(());
        }
        let (account, queue) = (index.account, index.key.queue);
        let cancels = self.pending_cancels_of(queue.instance);
        let block = self.block(index.key)?;
        let slots = block.iter().flat_map(|block| &block.slots);
        for slot in slots.filter(|slot| lost.contains(&slot.lsn)) {
            let states = (0..).zip(effective_all(&cancels, queue.queue, slot));
            let unsettled = states.filter(|(_, state)| !state.status.is_settled());
            check.lost.push(LostChunk {
                account,
                queue,
                slot: slot.clone(),
                unsettled: unsettled.map(|(at, _)| slot.first.plus(at)).collect(),
            });
        }
        Ok(())
    }
}
