//! The blocks in which lists of ids have lately found messages. These messages are read next, and
//! would each cost a read of the id index.

use std::collections::VecDeque;

use parking_lot::Mutex;
use zajil_model::id::MessageId;

use crate::projection::block::Slot;
use crate::projection::id_index::IdIndexEntry;
use crate::projection::key::BlockKey;

/// Enough for a page of single messages from one shard, in 7 KiB.
const MAX_CHUNKS: usize = 128;

#[derive(Debug, Default)]
pub(crate) struct ListedChunks(Mutex<VecDeque<IdIndexEntry>>);

impl ListedChunks {
    pub(super) fn add(&self, block: BlockKey, slot: &Slot) {
        let (mut chunks, first, count) = (self.0.lock(), slot.first, slot.count);
        if chunks.front().is_none_or(|chunk| chunk.first != first) {
            chunks.truncate(MAX_CHUNKS - 1);
            chunks.push_front(IdIndexEntry {
                first,
                count,
                block,
            });
        }
    }

    pub(crate) fn locate(&self, id: MessageId) -> Option<BlockKey> {
        let has_id = |chunk: &&IdIndexEntry| {
            id.index_from(chunk.first)
                .is_some_and(|index| index < chunk.count)
        };
        self.0.lock().iter().find(has_id).map(|chunk| chunk.block)
    }
}
