//! Queries for sending: queued messages in order, scheduled messages that are due, expiry times.

use std::collections::BTreeMap;

use zajil_model::id::{BatchId, InstanceId, MessageId};
use zajil_model::message::lifecycle::Status;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_storage::query::MessageRecord;
use zajil_storage::{ExpiryRange, QueuedChunk, Result};

use super::chunk_cache::{ChunkSource, bytes_of};
use super::key::{self, BlockKey, QueueKey};
use super::pending_cancel::effective_all;
use super::queue_head::QueueHead;
use super::read::{SCAN_STEP, after};
use super::{Projection, load, schedule};
use crate::kv::{Direction, Kv};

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
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>)> {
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
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>)> {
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
    ) -> Result<(Vec<QueuedChunk>, Option<MessageId>)> {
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
    ) -> Result<(Vec<ExpiryRange>, Option<MessageId>)> {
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
    ) -> Result<MessageId> {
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
    ) -> Result<(Vec<MessageRecord>, Option<Timestamp>)> {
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
    ) -> Result<Option<Timestamp>> {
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

    /// Merges the queues of a part in the order of ids.
    pub(crate) fn recipients(
        &self,
        instance: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>> {
        let (mut unread, mut recipients) = (BTreeMap::new(), Vec::new());
        for (queue, mut head) in self.queues_of_part(instance, batch)? {
            head.low = head.first;
            unread.insert(self.start(queue, &head, after)?, Unread::Block(queue));
        }
        while recipients.len() < limit
            && let Some((first, next)) = unread.pop_first()
        {
            match next {
                Unread::Block(queue) => {
                    let Some(block) = self.block(BlockKey { queue, first })? else {
                        continue;
                    };
                    let slots = block.slots.iter().filter(|slot| Some(slot.last()) > after);
                    unread.extend(slots.map(|slot| {
                        (
                            slot.first,
                            Unread::Chunk {
                                lsn: slot.lsn,
                                len: slot.len,
                            },
                        )
                    }));
                    unread.extend(block.next.map(|next| (next, Unread::Block(queue))));
                }
                Unread::Chunk { lsn, len } => {
                    let chunk = self.chunk_cache.get(lsn, len)?;
                    let all = chunk
                        .messages
                        .iter()
                        .enumerate()
                        .map(|(at, message)| (chunk.id(at), message.recipient.clone()));
                    recipients.extend(all.filter(|(id, _)| Some(*id) > after));
                }
            }
        }
        recipients.truncate(limit);
        Ok(recipients)
    }
}

enum Unread {
    Block(QueueKey),
    Chunk { lsn: u64, len: u32 },
}
