//! Non-blocking lookup of messages: finds only those that are in memory.

use std::time::Duration;

use zajil_model::id::MessageId;
use zajil_storage::query::MessageRecord;

use super::ChunkSource;
use crate::kv::Kv;
use crate::projection::Projection;
use crate::projection::pending_cancel::effective;

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Whether the read lock on the state can be acquired within `limit`.
    pub(crate) fn is_free_within(&self, limit: Duration) -> bool {
        self.state.try_read_for(limit).is_some()
    }

    /// Returns a message if its state and its chunk are in memory. With `None`, the message may
    /// still exist on disk.
    pub(crate) fn cached_message(&self, id: MessageId) -> Option<MessageRecord> {
        let (lsn, index, state) = {
            let memory = self.state.read();
            let key = memory.locate(id)?;
            let block = &memory.blocks.get(&key)?.block;
            let (slot_index, index) = block.find(id)?;
            let slot = &block.slots[slot_index];
            let cancels = memory.pending_cancels_of(key.queue.instance);
            let state = effective(cancels, key.queue.queue, slot, index);
            (slot.lsn, index, state)
        };
        let chunk = self.chunk_cache.entries.lock().chunks.get(&lsn).cloned()?;
        Some(MessageRecord {
            chunk,
            index,
            state,
        })
    }
}
