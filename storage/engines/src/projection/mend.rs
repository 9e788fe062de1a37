//! Makes the head of a queue agree with its blocks.
//!
//! Heads and blocks are in different partitions of a database, and a snapshot can contain a flush
//! for only one of them. The queue would then stop at a block that does not exist, or hide waiting
//! messages from the release. The blocks have the states of the messages, so they decide.

use zajil_model::id::MessageId;
use zajil_storage::Result;

use super::apply::Applier;
use super::block::Block;
use super::chunk_cache::ChunkSource;
use super::key::{self, BlockKey, QueueKey};
use super::pending_cancel::{PendingCancel, effective_all};
use super::queue_head::QueueHead;
use super::{Projection, load};
use crate::kv::Kv;

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Returns whether anything was wrong. All blocks must be flushed, and nothing else may change
    /// the projection meanwhile.
    pub(crate) fn mend(&self, queue: QueueKey) -> Result<bool> {
        let stored = self.head(queue)?;
        let (found, is_relinked) = self.recount(queue, stored.as_ref())?;
        let summary = |head: &QueueHead| (head.open, head.last, head.counts);
        let is_low_wrong = found
            .as_ref()
            .zip(stored.as_ref())
            .is_some_and(|(found, stored)| found.low < stored.low);
        if !is_relinked
            && !is_low_wrong
            && found.as_ref().map(summary) == stored.as_ref().map(summary)
        {
            return Ok(false);
        }
        let mut state = self.state.write();
        state.dirty_bytes += size_of::<QueueHead>();
        if let Some(head) = found {
            state.heads.insert(queue, head);
        } else {
            state.heads.remove(&queue);
            state.overlay.put(key::head(queue), None);
            state.overlay.put(key::live(queue), None);
        }
        Ok(true)
    }

    /// Reads the blocks from the newest to the last that may be unsettled, and links them. Returns
    /// the head that describes them, and whether a link was wrong.
    fn recount(
        &self,
        queue: QueueKey,
        stored: Option<&QueueHead>,
    ) -> Result<(Option<QueueHead>, bool)> {
        let cancels = self.pending_cancels_of(queue.instance);
        let (mut found, mut is_relinked, mut next) = (None, false, None);
        let mut current = load::seek(&self.kv, queue, key::highest())?;
        while let Some(block) = current.map(|key| self.block(key)).transpose()?.flatten() {
            let first = block.key.first;
            let below = MessageId::new(first.get().saturating_sub(1)).unwrap_or_else(key::lowest);
            current = load::seek(&self.kv, queue, below)?;
            // Without an earlier block, the link stays, because retention leaves it, too.
            let prev = current.map(|key| key.first).or(block.prev);
            if (block.prev, block.next) != (prev, next) {
                self.link(block.key, prev, next)?;
                is_relinked = true;
            }
            next = Some(first);
            let head = found.get_or_insert_with(|| QueueHead {
                last: block.last(),
                ..QueueHead::new(block.account, first)
            });
            head.first = stored.map_or(first, |stored| stored.first.min(first));
            if count(head, &block, &cancels) {
                head.low = first;
            } else if stored.is_some_and(|stored| first < stored.low) {
                break;
            }
        }
        Ok((found, is_relinked))
    }

    fn link(&self, key: BlockKey, prev: Option<MessageId>, next: Option<MessageId>) -> Result<()> {
        let mut applier = Applier::new(self);
        applier.block(key)?;
        if let Some(block) = applier.state.block_mut(key) {
            (block.prev, block.next, block.index_dirty) = (prev, next, true);
        }
        Ok(())
    }
}

/// Adds the unsettled messages of a block to a head, and returns whether there are any.
fn count(head: &mut QueueHead, block: &Block, cancels: &[PendingCancel]) -> bool {
    let before = head.unsettled();
    for slot in &block.slots {
        for state in effective_all(cancels, block.key.queue.queue, slot) {
            head.add(state.status, 1);
        }
    }
    head.unsettled() > before
}
