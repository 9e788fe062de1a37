//! Schedule: index of messages that are due later, ordered by instance and due time.
//!
//! An entry covers all messages of a chunk with the same due time. So a bulk request of 100
//! messages with one `send_at` is one entry.

use std::collections::BTreeMap;

use zajil_model::id::{InstanceId, MessageId};
use zajil_model::message::lifecycle::{MessageState, Status};
use zajil_model::time::Timestamp;
use zajil_storage::Result;

use super::apply::Applier;
use super::block::Slot;
use super::chunk_cache::ChunkSource;
use super::key::{self, QueueKey};
use crate::codec::varint::{self, Reader};
use crate::kv::{Kv, KvSpace};

const VERSION: u8 = 1;

/// Encodes ascending indexes as runs: distance from the start of the previous run, then length.
pub(crate) fn encode(indexes: &[u32]) -> Vec<u8> {
    let mut out = vec![VERSION];
    let mut previous_start = 0;
    for run in indexes.chunk_by(|a, b| a + 1 == *b) {
        varint::put(&mut out, u64::from(run[0] - previous_start));
        varint::put(&mut out, run.len() as u64);
        previous_start = run[0];
    }
    out
}

pub(crate) fn decode(bytes: &[u8]) -> Result<Vec<u32>> {
    let mut reader = Reader::versioned("schedule", VERSION, bytes)?;
    let mut indexes = Vec::new();
    let mut start = 0_u32;
    while !reader.is_empty() {
        start = start.wrapping_add(reader.small()?);
        indexes.extend(start..start.saturating_add(reader.small()?));
    }
    Ok(indexes)
}

/// Returns the due time of a scheduled message.
pub(super) fn due_of(state: &MessageState) -> Option<Timestamp> {
    state.next_at.filter(|_| state.status == Status::Scheduled)
}

fn index_of(chunk_first: MessageId, id: MessageId) -> u32 {
    (id.tick().0 - chunk_first.tick().0) as u32
}

impl<K: Kv, C: ChunkSource> Applier<'_, K, C> {
    /// Adds the scheduled messages of a new chunk.
    pub(super) fn schedule_accepted(&mut self, queue: QueueKey, slot: &Slot) -> Result<()> {
        // Without states, all messages are pending, so none is scheduled.
        let Some(states) = &slot.states else {
            return Ok(());
        };
        let mut dues: BTreeMap<Timestamp, Vec<u32>> = BTreeMap::new();
        for (index, due) in states.iter().map(due_of).enumerate() {
            if let Some(due) = due {
                dues.entry(due).or_default().push(index as u32);
            }
        }
        for (due, indexes) in dues {
            let key = key::due(queue.instance, due, slot.first);
            self.state.overlay.put(key, Some(encode(&indexes)));
            self.state.on_scheduled(queue.instance, due);
        }
        Ok(())
    }

    /// Adds, moves or removes the entry of a message after its due time has changed.
    pub(super) fn reschedule(
        &mut self,
        instance: InstanceId,
        chunk_first: MessageId,
        id: MessageId,
        old: Option<Timestamp>,
        new: Option<Timestamp>,
    ) -> Result<()> {
        if let Some(due) = old {
            self.unschedule(instance, due, chunk_first, id)?;
        }
        let Some(due) = new else { return Ok(()) };
        let index = index_of(chunk_first, id);
        self.state.on_scheduled(instance, due);
        self.update_entry(instance, due, chunk_first, |indexes| {
            if let Err(at) = indexes.binary_search(&index) {
                indexes.insert(at, index);
            }
        })
    }

    pub(super) fn unschedule(
        &mut self,
        instance: InstanceId,
        due: Timestamp,
        chunk_first: MessageId,
        id: MessageId,
    ) -> Result<()> {
        let index = index_of(chunk_first, id);
        self.update_entry(instance, due, chunk_first, |indexes| {
            indexes.retain(|other| *other != index)
        })
    }

    fn update_entry(
        &mut self,
        instance: InstanceId,
        due: Timestamp,
        chunk_first: MessageId,
        change: impl FnOnce(&mut Vec<u32>),
    ) -> Result<()> {
        let key = key::due(instance, due, chunk_first);
        let stored = match self.state.overlay.get(&key) {
            Some(stored) => stored.cloned(),
            None => self.without_lock(|kv| kv.get(KvSpace::Main, &key))?,
        };
        let mut indexes = stored
            .map(|stored| decode(&stored))
            .transpose()?
            .unwrap_or_default();
        change(&mut indexes);
        let value = (!indexes.is_empty()).then(|| encode(&indexes));
        self.state.overlay.put(key, value);
        Ok(())
    }
}
