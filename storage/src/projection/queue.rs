//! Queries for sending: queued messages in order, scheduled messages that are due, expiry times.

use zajil_model::address::Address;
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::lifecycle::Status;
use zajil_model::time::Timestamp;

use super::chunk_cache::{ChunkSource, bytes_of};
use super::key::{self, BlockKey, QueueKey};
use super::pending_cancel::effective_all;
use super::queue_head::QueueHead;
use super::read::{SCAN_STEP, after};
use super::{Projection, load, schedule};
use crate::kv::{Direction, Kv};
use crate::query::MessageRecord;
use crate::{ExpiryRange, QueuedChunk, StoreError};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ChunkFilter {
    /// Chunks with a pending or processing message.
    Ready,
    All,
}

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Reads chunks with pending or processing messages. A chunk contains messages that were
    /// accepted together.
    pub(crate) fn queued(
        &self,
        queue: QueueKey,
        after: Option<MessageId>,
        max_messages: usize,
        max_bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>), StoreError> {
        let Some(head) = self.head(queue)?.filter(|head| head.unsettled() > 0) else {
            return Ok((Vec::new(), None));
        };
        let first = self.start(queue, &head, after)?;
        let part = (after, max_messages, max_bytes);
        self.chunks_from(queue, first, part, ChunkFilter::Ready)
    }

    /// Reads all chunks of a queue, including settled ones.
    pub(crate) fn chunks(
        &self,
        queue: QueueKey,
        after: Option<MessageId>,
        max_messages: usize,
        max_bytes: usize,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>), StoreError> {
        let Some(mut head) = self.head(queue)? else {
            return Ok((Vec::new(), None));
        };
        let Some(oldest) = self.oldest(queue, &head)? else {
            return Ok((Vec::new(), None));
        };
        head.low = oldest;
        let first = self.start(queue, &head, after)?;
        let part = (after, max_messages, max_bytes);
        self.chunks_from(queue, first, part, ChunkFilter::All)
    }

    fn chunks_from(
        &self,
        queue: QueueKey,
        first: MessageId,
        (after, max_messages, max_bytes): (Option<MessageId>, usize, usize),
        filter: ChunkFilter,
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>), StoreError> {
        let cancels = self.pending_cancels_of(queue.instance);
        let mut next = Some(first);
        let mut chunks: Vec<QueuedChunk> = Vec::new();
        let (mut messages, mut bytes) = (0, 0);
        while let Some(first) = next {
            let Some(block) = self.block(BlockKey { queue, first })? else {
                break;
            };
            next = block.next;
            if block.unsettled == 0 && filter == ChunkFilter::Ready {
                continue;
            }
            for slot in block
                .slots
                .iter()
                .filter(|slot| after.is_none_or(|id| slot.last() > id))
            {
                let states = effective_all(&cancels, queue.queue, slot);
                let is_ready = |status| matches!(status, Status::Pending | Status::Processing);
                if filter == ChunkFilter::Ready
                    && !states.iter().any(|state| is_ready(state.status))
                {
                    continue;
                }
                let last = chunks.last().map(|last| last.chunk.last());
                messages += states.len();
                // Check this limit before the chunk is loaded, which costs more than the rest of
                // the read.
                if last.is_some() && messages > max_messages {
                    return Ok((chunks, last));
                }
                let chunk = self.chunk_cache.get(slot.lsn, slot.len)?;
                bytes += bytes_of(&chunk);
                if last.is_some() && bytes > max_bytes {
                    return Ok((chunks, last));
                }
                chunks.push(QueuedChunk { chunk, states });
            }
        }
        Ok((chunks, None))
    }

    /// Returns one range for each block with unsettled messages. A block contains messages that are
    /// stored together.
    pub(crate) fn expiries(
        &self,
        queue: QueueKey,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<(Vec<ExpiryRange>, Option<MessageId>), StoreError> {
        let Some(head) = self.head(queue)?.filter(|head| head.unsettled() > 0) else {
            return Ok((Vec::new(), None));
        };
        let mut next = Some(self.start(queue, &head, after)?);
        let mut ranges = Vec::new();
        for _ in 0..limit {
            let Some(first) = next else { break };
            let Some(block) = self.block(BlockKey { queue, first })? else {
                return Ok((ranges, None));
            };
            next = block.next;
            let last = block.last();
            if block.unsettled > 0 && after.is_none_or(|id| last > id) {
                ranges.push(ExpiryRange {
                    first,
                    last,
                    at: block.expires_at,
                });
            }
        }
        let more = next.and_then(|first| MessageId::new(first.get().saturating_sub(1)));
        Ok((ranges, more))
    }

    /// Returns the first id of the block from which to continue after an id.
    fn start(
        &self,
        queue: QueueKey,
        head: &QueueHead,
        after: Option<MessageId>,
    ) -> Result<MessageId, StoreError> {
        let Some(after) = after else {
            return Ok(head.low);
        };
        let located = self.locate(after)?.filter(|key| key.queue == queue);
        let block = match located {
            Some(key) => Some(key.first),
            None => self.seek(queue, after)?,
        };
        Ok(block.map_or(head.low, |first| first.max(head.low)))
    }

    pub(crate) fn scheduled(
        &self,
        instance: InstanceId,
        until: Timestamp,
        limit: usize,
    ) -> Result<(Vec<MessageRecord>, Option<Timestamp>), StoreError> {
        let mut records = Vec::new();
        let mut range = key::due_messages(instance);
        let (entered, from) = {
            let state = self.state.read();
            (state.scheduled, state.due_from.get(&instance).copied())
        };
        if let Some(from) = from {
            range.from = key::due(instance, from.at, key::lowest());
        }
        let mut first = None;
        let next = loop {
            let pairs = self.scan(&range, Direction::Up, SCAN_STEP)?;
            let Some((last, _)) = pairs.last() else {
                break None;
            };
            range.from = after(last);
            if let Some(next) = self.take_due(pairs, until, limit, &mut records, &mut first)? {
                break Some(next);
            }
        };
        if let Some(first) = first {
            let mut state = self.state.write();
            // The schedule now begins with the first entry that the scan has found, unless entries
            // were added during the scan. The added entries may be due earlier.
            if state.scheduled == entered {
                state.schedule_begins(instance, first);
            }
        }
        Ok((records, next))
    }

    /// Collects due messages from schedule entries. Stops at the first message that is due after
    /// `until` or exceeds `limit`, and returns its due time. If `first` is `None`, sets it to the
    /// due time of the first entry.
    fn take_due(
        &self,
        pairs: Vec<(Vec<u8>, Vec<u8>)>,
        until: Timestamp,
        limit: usize,
        records: &mut Vec<MessageRecord>,
        first: &mut Option<Timestamp>,
    ) -> Result<Option<Timestamp>, StoreError> {
        for (name, indexes) in pairs {
            let (due, chunk) = key::read_due(&name).ok_or_else(|| load::corrupt("schedule"))?;
            first.get_or_insert(due);
            let indexes = schedule::decode(&indexes)?.into_iter();
            let ids: Vec<_> = indexes.map(|index| chunk.plus(u64::from(index))).collect();
            let is_waiting = |record: &MessageRecord| {
                record.state.status == Status::Scheduled && record.state.next_at == Some(due)
            };
            let found = self.messages(&ids)?.into_iter().flatten();
            for record in found.filter(is_waiting) {
                if due > until || records.len() >= limit {
                    return Ok(Some(due));
                }
                records.push(record);
            }
        }
        Ok(None)
    }

    pub(crate) fn recipients(
        &self,
        queue: QueueKey,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>, StoreError> {
        let Some(mut head) = self.head(queue)? else {
            return Ok(Vec::new());
        };
        head.low = head.first;
        let mut next = Some(self.start(queue, &head, after)?);
        let mut recipients = Vec::new();
        while let Some(first) = next {
            let Some(block) = self.block(BlockKey { queue, first })? else {
                break;
            };
            next = block.next;
            for slot in block
                .slots
                .iter()
                .filter(|slot| after.is_none_or(|id| slot.last() > id))
            {
                let chunk = self.chunk_cache.get(slot.lsn, slot.len)?;
                for (index, message) in chunk.messages.iter().enumerate() {
                    let id = chunk.id(index);
                    if after.is_none_or(|after| id > after) {
                        recipients.push((id, message.recipient.clone()));
                    }
                }
                if recipients.len() >= limit {
                    recipients.truncate(limit);
                    return Ok(recipients);
                }
            }
        }
        Ok(recipients)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::super::testing::{NoChunks, START, chunk};
    use super::super::{Budgets, Positioned};
    use super::*;
    use crate::codec::Record;
    use crate::kv::map::MapKv;

    #[test]
    fn read_loads_no_chunk_beyond_its_limit() {
        let chunks = [0, 1].map(|number| chunk(START, number));
        // The cache has room for one chunk, and other chunks cannot be loaded.
        let budgets = Budgets {
            body_bytes: bytes_of(&chunks[0]),
            ..Budgets::default()
        };
        let projection = Projection::open(MapKv::default(), NoChunks, budgets).unwrap();
        for (lsn, chunk) in (1..).zip(&chunks) {
            let record = Record::Accept(Arc::clone(chunk));
            let len = 0;
            projection
                .apply(vec![Positioned { lsn, len, record }])
                .unwrap();
        }
        projection.chunk_cache.keep(1, Arc::clone(&chunks[0]));
        let queue = QueueKey {
            instance: chunks[0].instance,
            queue: chunks[0].queue,
        };

        let (read, next) = projection.queued(queue, None, 1, usize::MAX).unwrap();

        assert_eq!(read.len(), 1);
        assert_eq!(next, Some(chunks[0].last()));
    }
}
