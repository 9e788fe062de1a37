//! Blocks: consecutive chunks of one queue with the states of their messages.
//!
//! A block is loaded, cached, written and evicted as a whole. So a flush writes only one row for
//! many messages that were accepted one by one.

use std::sync::Arc;

use zajil_model::id::{AccountId, BatchId, MessageId};
use zajil_model::message::lifecycle::{MessageState, Status};
use zajil_model::time::Timestamp;
use zajil_storage::Result;

use super::key::BlockKey;
use super::state;
use crate::codec::varint::{self, Reader};
use crate::codec::{read_account, read_message};

/// A chunk is added to a block only if the block then has at most this many messages.
const BLOCK_MESSAGES: u32 = 256;

/// A chunk is added to a block only if the block has fewer chunks than this. The limit is small,
/// because one new message makes a flush rewrite the whole block, and a change during the flush has
/// to copy the block. It is large enough that many single messages share a row.
const BLOCK_CHUNKS: usize = 64;

const INDEX_VERSION: u8 = 2;
const STATES_VERSION: u8 = 1;

/// A chunk within its block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Slot {
    /// Id of the first message.
    pub(crate) first: MessageId,
    /// Number of messages.
    pub(crate) count: u32,
    /// Log position (LSN) of the record with the messages.
    pub(crate) lsn: u64,
    /// Length of the record's payload in bytes.
    pub(crate) len: u32,
    pub(crate) created_at: Timestamp,
    /// Bulk request that the chunk belongs to.
    pub(crate) bulk: Option<BatchId>,
    /// `states` includes mass cancels up to this LSN.
    pub(crate) seen: u64,
    /// `None` if no message has an outcome yet: all are pending.
    pub(crate) states: Option<Arc<Vec<MessageState>>>,
}

impl Slot {
    pub(crate) fn last(&self) -> MessageId {
        self.first.plus(u64::from(self.count.saturating_sub(1)))
    }

    /// Returns the index of an id in the chunk; `None` if the id belongs to another chunk.
    pub(crate) fn index_of(&self, id: MessageId) -> Option<u32> {
        id.index_from(self.first)
            .filter(|index| *index < self.count)
    }

    pub(crate) fn state(&self, index: u32) -> MessageState {
        self.states
            .as_ref()
            .and_then(|states| states.get(index as usize))
            .copied()
            .unwrap_or_default()
    }

    pub(crate) fn states_mut(&mut self) -> &mut Vec<MessageState> {
        let count = self.count as usize;
        let states = self
            .states
            .get_or_insert_with(|| Arc::new(vec![MessageState::default(); count]));
        Arc::make_mut(states)
    }

    /// Estimates the memory for the chunk, including its entry in the id index, which is about as
    /// large as this slot.
    pub(crate) fn bytes(&self) -> usize {
        let states = self.states.as_ref().map_or(0, |states| states.len());
        size_of::<Self>() * 2 + states * size_of::<MessageState>()
    }

    pub(crate) fn unsettled(&self) -> u32 {
        match &self.states {
            None => self.count,
            Some(states) => states
                .iter()
                .filter(|state| !state.status.is_settled())
                .count() as u32,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Block {
    pub(crate) key: BlockKey,
    pub(crate) account: AccountId,
    /// First id of the previous block in the queue.
    pub(crate) prev: Option<MessageId>,
    /// First id of the next block in the queue.
    pub(crate) next: Option<MessageId>,
    /// Chunks in the order of their ids.
    pub(crate) slots: Vec<Slot>,
    /// Number of messages in all chunks.
    pub(crate) messages: u32,
    /// Number of unsettled messages. Pending mass cancels are not subtracted yet.
    pub(crate) unsettled: u32,
    /// Earliest expiry of all messages, settled or not.
    pub(crate) expires_at: Timestamp,
    /// Whether the next flush has to write the chunks.
    pub(crate) index_dirty: bool,
    /// Whether the next flush has to write the states.
    pub(crate) states_dirty: bool,
}

impl Block {
    pub(crate) const fn new(key: BlockKey, account: AccountId, prev: Option<MessageId>) -> Self {
        Self {
            key,
            account,
            prev,
            next: None,
            slots: Vec::new(),
            messages: 0,
            unsettled: 0,
            expires_at: Timestamp::from_micros(i64::MAX),
            index_dirty: true,
            states_dirty: true,
        }
    }

    /// Returns the index of the chunk that contains an id, and the index of the id in the chunk.
    pub(crate) fn find(&self, id: MessageId) -> Option<(usize, u32)> {
        let slot_index = self.slots_up_to(id).checked_sub(1)?;
        Some((slot_index, self.slots[slot_index].index_of(id)?))
    }

    /// Counts the chunks that begin at or before an id. Most ids are in the last chunk, so that no
    /// search is needed.
    fn slots_up_to(&self, id: MessageId) -> usize {
        match self.slots.last() {
            Some(last) if last.first <= id => self.slots.len(),
            _ => self.slots.partition_point(|slot| slot.first <= id),
        }
    }

    /// Whether the block takes another chunk with this number of messages at its end.
    pub(crate) fn has_room_for(&self, messages: u32) -> bool {
        self.messages + messages <= BLOCK_MESSAGES && self.slots.len() < BLOCK_CHUNKS
    }

    /// Inserts a chunk in the order of ids. `expires_at` is the earliest expiry of its messages.
    pub(crate) fn insert(&mut self, slot: Slot, expires_at: Timestamp) {
        self.expires_at = self.expires_at.min(expires_at);
        self.messages += slot.count;
        self.unsettled += slot.unsettled();
        self.index_dirty = true;
        self.states_dirty = true;
        let slot_index = self.slots_up_to(slot.first);
        self.slots.insert(slot_index, slot);
    }

    pub(crate) fn last(&self) -> MessageId {
        self.slots.last().map_or(self.key.first, Slot::last)
    }

    pub(crate) const fn is_dirty(&self) -> bool {
        self.index_dirty || self.states_dirty
    }

    pub(crate) fn bytes(&self) -> usize {
        256 + self.slots.iter().map(Slot::bytes).sum::<usize>()
    }

    pub(crate) fn encode_index(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(32 + self.slots.len() * 16);
        out.push(INDEX_VERSION);
        varint::put(&mut out, self.account.get());
        varint::put(&mut out, self.prev.map_or(0, MessageId::get));
        varint::put(&mut out, self.next.map_or(0, MessageId::get));
        varint::put_signed(&mut out, self.expires_at.as_micros());
        varint::put(&mut out, self.slots.len() as u64);
        let (mut first, mut lsn, mut at) = (0_u64, 0_i64, 0_i64);
        for slot in &self.slots {
            varint::put(&mut out, slot.first.get() - first);
            varint::put(&mut out, u64::from(slot.count));
            varint::put_signed(&mut out, slot.lsn as i64 - lsn);
            varint::put(&mut out, u64::from(slot.len));
            varint::put_signed(&mut out, slot.created_at.as_micros() - at);
            varint::put(&mut out, slot.bulk.map_or(0, BatchId::get));
            (first, lsn, at) = (
                slot.first.get(),
                slot.lsn as i64,
                slot.created_at.as_micros(),
            );
        }
        out
    }

    pub(crate) fn encode_states(&self) -> Vec<u8> {
        let touched = self.slots.iter().filter(|slot| slot.states.is_some());
        let touched: usize = touched.map(|slot| slot.count as usize).sum();
        // A chunk without outcomes needs two bytes. Reserving more would waste memory when millions
        // of messages wait.
        let mut out = Vec::with_capacity(16 + self.slots.len() * 4 + touched * 8);
        out.push(STATES_VERSION);
        for slot in &self.slots {
            varint::put(&mut out, slot.seen.saturating_sub(slot.lsn));
            match &slot.states {
                None => out.push(0),
                Some(states) => {
                    out.push(1);
                    state::encode(&mut out, states, slot.created_at);
                }
            }
        }
        out
    }

    pub(crate) fn decode(key: BlockKey, index: &[u8], states: Option<&[u8]>) -> Result<Self> {
        let mut reader = Reader::new("block", index);
        if reader.byte()? != INDEX_VERSION {
            return Err(reader.fault("unknown version"));
        }
        let account = read_account(&mut reader)?;
        let prev = Some(read_message(&mut reader)?).filter(|id| id.get() != 0);
        let next = Some(read_message(&mut reader)?).filter(|id| id.get() != 0);
        let expires_at = Timestamp::from_micros(reader.signed()?);
        let count = reader.small()? as usize;
        let mut block = Self::new(key, account, prev);
        (block.next, block.expires_at) = (next, expires_at);
        let (mut first, mut lsn, mut at) = (0_u64, 0_i64, 0_i64);
        for _ in 0..count {
            first = first.wrapping_add(reader.number()?);
            let count = reader.small()?;
            lsn = lsn.wrapping_add(reader.signed()?);
            let len = reader.small()?;
            at = at.wrapping_add(reader.signed()?);
            let bulk = BatchId::new(reader.number()?).filter(|id| id.get() != 0);
            let id = MessageId::new(first).ok_or_else(|| reader.fault("an id out of range"))?;
            block.slots.push(Slot {
                first: id,
                count,
                lsn: lsn as u64,
                len,
                created_at: Timestamp::from_micros(at),
                bulk,
                seen: lsn as u64,
                states: None,
            });
        }
        if let Some(states) = states {
            block.read_states(states)?;
        }
        block.messages = block.slots.iter().map(|slot| slot.count).sum();
        block.unsettled = block.slots.iter().map(Slot::unsettled).sum();
        block.index_dirty = false;
        block.states_dirty = false;
        Ok(block)
    }

    fn read_states(&mut self, bytes: &[u8]) -> Result<()> {
        let mut reader = Reader::new("states", bytes);
        if reader.byte()? != STATES_VERSION {
            return Err(reader.fault("unknown version"));
        }
        for slot in &mut self.slots {
            slot.seen = slot.lsn + reader.number()?;
            if reader.byte()? != 0 {
                let states = state::decode(&mut reader, slot.count as usize, slot.created_at)?;
                slot.states = Some(Arc::new(states));
            }
        }
        Ok(())
    }
}

/// Whether a mass cancel applies to messages in this status.
pub(crate) const fn is_waiting(status: Status) -> bool {
    matches!(status, Status::Scheduled | Status::Pending)
}

#[cfg(test)]
mod tests {
    use zajil_model::message::Chunk;

    use super::super::testing::{NoChunks, START, chunk};
    use super::super::{Budgets, Positioned, Projection};
    use super::*;
    use crate::codec::Record;
    use crate::kv::map::MapKv;

    #[test]
    fn single_messages_fill_a_block_early() {
        let projection = Projection::open(MapKv::default(), NoChunks, Budgets::default()).unwrap();

        let mut blocks = Vec::new();
        for number in 0..=BLOCK_CHUNKS as u64 {
            let mut single = Chunk::clone(&chunk(START, number));
            single.messages.truncate(1);
            let record = Record::Accept(Arc::new(single));
            let (lsn, len) = (number + 1, 0);
            projection
                .apply(vec![Positioned { lsn, len, record }])
                .unwrap();
            blocks.push(projection.state.read().blocks.len());
        }

        assert_eq!(blocks.pop(), Some(2));
        assert_eq!(blocks.pop(), Some(1));
    }
}
