//! Applies accepted messages to the projection.
//!
//! A chunk (messages that were accepted together) is added to a block, which stores several chunks
//! of a queue. If no block has room, a new one is created.

use std::collections::btree_map::Entry;
use std::sync::Arc;

use zajil_model::id::MessageId;
use zajil_model::message::lifecycle::Status;
use zajil_model::message::limits::is_scheduled;
use zajil_model::message::{Chunk, Message};
use zajil_storage::Result;

use super::apply::Applier;
use super::block::{Block, Slot};
use super::chunk_cache::ChunkSource;
use super::id_index::IdIndexEntry;
use super::key::{self, BlockKey, QueueKey};
use super::queue_head::QueueHead;
use crate::kv::Kv;

/// Block that a chunk is added to.
enum BlockPlacement {
    /// An existing block.
    Block(BlockKey),
    /// A new block between those that begin with these ids. `None` is an end of the queue.
    Between(Option<MessageId>, Option<MessageId>),
}

impl<K: Kv, C: ChunkSource> Applier<'_, K, C> {
    pub(super) fn accept(&mut self, lsn: u64, len: u32, chunk: Arc<Chunk>) -> Result<()> {
        let queue = QueueKey {
            instance: chunk.instance,
            queue: chunk.queue,
        };
        let (first, count, last) = (chunk.first, chunk.len(), chunk.last());
        let placement = self.placement(queue, first, count)?;
        let target = self.ensure_block(queue, &chunk, &placement)?;
        let slot = new_slot(lsn, len, &chunk);
        let expires_at = chunk.earliest_expiry().unwrap_or(chunk.created_at);
        let Some(block) = self.state.block_mut(target) else {
            return Ok(());
        };
        if block.find(first).is_some() {
            return Ok(());
        }
        block.insert(slot.clone(), expires_at);
        let grown = slot.bytes();
        self.state.hot_bytes += grown;
        self.state.dirty_bytes += grown + self.state.search.add(&chunk);
        self.state.index(&slot, target);
        self.state.fresh_chunks.push(IdIndexEntry {
            first,
            count,
            block: target,
        });
        self.count_accepted(target, &slot, last)?;
        self.schedule_accepted(queue, &slot)?;
        let period = key::period_of(first);
        if let Entry::Vacant(vacant) = self.state.periods.entry(period) {
            vacant.insert(lsn);
            let start = Some(lsn.to_be_bytes().to_vec());
            self.state.overlay.put(key::period_start(period), start);
        }
        self.projection.chunk_cache.keep(lsn, chunk);
        Ok(())
    }

    fn placement(
        &mut self,
        queue: QueueKey,
        first: MessageId,
        count: u32,
    ) -> Result<BlockPlacement> {
        let Some(head) = self.head(queue)? else {
            return Ok(BlockPlacement::Between(None, None));
        };
        let (oldest, open, is_late) = (head.first, head.open, first <= head.last);
        // Chunks of a queue normally arrive in the order of their ids. A late chunk is inserted
        // where its id belongs. After a restore, a carry-over brings any number of them.
        let mut key = BlockKey { queue, first: open };
        if is_late {
            let Some(before) = self.seek(queue, first)? else {
                return Ok(BlockPlacement::Between(None, Some(oldest)));
            };
            key = before;
        }
        let Some(block) = self.block(key)? else {
            return Ok(BlockPlacement::Between(Some(key.first), None));
        };
        let is_closed = |slot: &Slot| slot.lsn < self.state.blocks_closed_below;
        let fits = block.has_room_for(count)
            && key::period_of(key.first) == key::period_of(first)
            && !block.slots.last().is_some_and(is_closed);
        Ok(if fits || first <= block.last() {
            BlockPlacement::Block(key)
        } else {
            BlockPlacement::Between(Some(key.first), block.next)
        })
    }

    /// Creates the block if necessary, and links it with its neighbours.
    fn ensure_block(
        &mut self,
        queue: QueueKey,
        chunk: &Chunk,
        placement: &BlockPlacement,
    ) -> Result<BlockKey> {
        let (first, key_of) = (chunk.first, |first| BlockKey { queue, first });
        let (prev, next) = match *placement {
            BlockPlacement::Block(key) => return self.block(key).map(|_| key),
            BlockPlacement::Between(prev, next) => (prev, next),
        };
        let mut block = Block::new(key_of(first), chunk.account, prev);
        block.next = next;
        self.state.cache_block(block);
        for neighbour in prev.into_iter().chain(next) {
            self.block(key_of(neighbour))?;
            if let Some(block) = self.state.block_mut(key_of(neighbour)) {
                if Some(neighbour) == prev {
                    block.next = Some(first);
                } else {
                    block.prev = Some(first);
                }
                block.index_dirty = true;
            }
        }
        if prev.or(next).is_none() {
            self.state
                .heads
                .insert(queue, QueueHead::new(chunk.account, first));
        } else if let Some(head) = self.head(queue)? {
            if prev.is_none() {
                head.first = first;
            }
            if next.is_none() {
                head.open = first;
            }
            head.dirty = true;
        }
        self.block(key_of(first))?;
        Ok(key_of(first))
    }

    fn count_accepted(
        &mut self,
        BlockKey { queue, first }: BlockKey,
        slot: &Slot,
        last: MessageId,
    ) -> Result<()> {
        let scheduled = slot.states.as_ref().map_or(0, |states| {
            states
                .iter()
                .filter(|state| state.status == Status::Scheduled)
                .count() as u64
        });
        let pending = u64::from(slot.count) - scheduled;
        if let Some(head) = self.head(queue)? {
            let idle = head.unsettled() == 0;
            if idle || first < head.low {
                head.low = first;
            }
            head.last = head.last.max(last);
            head.dirty = true;
            head.add(Status::Scheduled, scheduled);
            head.add(Status::Pending, pending);
        }
        let of_day = self.day_counts(queue, slot.created_at.day())?;
        of_day.counts[Status::Scheduled as usize] += scheduled;
        of_day.counts[Status::Pending as usize] += pending;
        if last.tick().time().day() > slot.created_at.day() {
            of_day.sending.last_ahead = of_day.sending.last_ahead.max(Some(last));
        }
        of_day.dirty = true;
        Ok(())
    }
}

/// Creates the entry of a chunk. It needs states only if a message is scheduled: without states,
/// all messages are pending.
fn new_slot(lsn: u64, len: u32, chunk: &Chunk) -> Slot {
    let starts_scheduled = |message: &Message| is_scheduled(message.send_at, chunk.created_at);
    let states = chunk.messages.iter().any(starts_scheduled).then(|| {
        let states =
            (0..chunk.messages.len()).map(|index| zajil_storage::initial_state(chunk, index));
        Arc::new(states.collect())
    });
    Slot {
        first: chunk.first,
        count: chunk.len(),
        lsn,
        len,
        created_at: chunk.created_at,
        bulk: chunk.bulk,
        seen: lsn,
        states,
    }
}
