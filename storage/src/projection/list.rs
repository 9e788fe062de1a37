//! Message lists: pages over several instances and queues, newest first.

use std::collections::{BTreeMap, BinaryHeap};
use std::time::Duration;

use rustc_hash::FxHashSet;
use zajil_model::id::{InstanceId, MessageId, SHARD_BITS, Tick};
use zajil_model::lifecycle::Status;
use zajil_model::message::Queue;

use super::block::Slot;
use super::chunk_cache::ChunkSource;
use super::count::{READ_TOGETHER, ascending};
use super::key::{self, BlockKey, QueueKey};
use super::pending_cancel::{PendingCancel, effective};
use super::queue_head::QueueHead;
use super::search::Term;
use super::{Projection, load};
use crate::StoreError;
use crate::kv::Kv;
use crate::query::{ListFilter, ListPage, ListRequest, MessageRecord};

/// The time in an id is at most this much earlier than the creation time of the message. Normally,
/// the difference is only the time between two readings of the clock. Ids may also run ahead of the
/// clock, which does not matter here.
const ID_SLACK: Duration = Duration::from_secs(60);

/// Reading position of a list in one queue. The queue is read from the newest message to the
/// oldest. Positions are ordered by the id to read next.
#[derive(Debug)]
struct QueueWalk {
    /// The next message has this id or a lower one.
    at: MessageId,
    /// No message below this id has the status of the filter.
    low: MessageId,
    queue: QueueKey,
    /// First id of the current block, which contains messages that are stored together; `None`
    /// until it is located.
    block: Option<MessageId>,
    cancels: Vec<PendingCancel>,
}

impl PartialEq for QueueWalk {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for QueueWalk {}

impl PartialOrd for QueueWalk {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for QueueWalk {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.at, self.queue).cmp(&(other.at, other.queue))
    }
}

pub(super) struct ListBuilder<'a> {
    pub(super) request: &'a ListRequest,
    skipped: u64,
    messages: Vec<MessageRecord>,
    pub(super) full: bool,
}

impl ListBuilder<'_> {
    /// No message below this id matches the filter.
    pub(super) fn oldest_id(&self) -> MessageId {
        let from = self.request.filter.from;
        let id = from.and_then(|from| MessageId::new(Tick::at(from - ID_SLACK).0 << SHARD_BITS));
        id.unwrap_or_else(key::lowest)
    }
}

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    pub(crate) fn list(&self, request: &ListRequest) -> Result<ListPage, StoreError> {
        let before = request.before.unwrap_or_else(key::highest);
        let mut page = ListBuilder {
            request,
            skipped: 0,
            messages: Vec::new(),
            full: false,
        };
        let rest = match Term::of(&request.filter).next() {
            Some(term) => self.search(term, before, &mut page)?,
            None => Some(before),
        };
        if let Some(before) = rest {
            self.walk_queues(before, &mut page)?;
        }
        page.messages.truncate(request.limit);
        let next = page
            .messages
            .last()
            .filter(|_| page.full)
            .map(MessageRecord::id);
        Ok(ListPage {
            messages: page.messages,
            next,
        })
    }

    /// Reads the queues from below `before` until the page is full.
    fn walk_queues(&self, before: MessageId, page: &mut ListBuilder<'_>) -> Result<(), StoreError> {
        let request = page.request;
        let mut walks = BinaryHeap::new();
        let mut queues = self.listed_queues(&request.filter)?;
        queues.retain(|(_, head)| head.first < before);
        if let Some(status) = request.filter.status {
            self.keep_those_with(status, &mut queues)?;
        }
        for (queue, head) in queues {
            let is_unsettled = request
                .filter
                .status
                .is_some_and(|status| !status.is_settled());
            let below = before.get().checked_sub(1).and_then(MessageId::new);
            walks.extend(below.map(|below| QueueWalk {
                at: below.min(head.last),
                low: if is_unsettled {
                    head.low
                } else {
                    key::lowest()
                },
                queue,
                block: (before > head.last).then_some(head.open),
                cancels: self.pending_cancels_of(queue.instance),
            }));
        }
        while let Some(mut walk) = walks.pop() {
            let bound = walks.peek().map(|other| other.at);
            if self.walk(&mut walk, bound, page)? {
                walks.push(walk);
            }
            if page.full {
                break;
            }
        }
        Ok(())
    }

    /// Adds messages of a queue to the page until another queue has a newer one. Returns whether
    /// the queue has more.
    fn walk(
        &self,
        walk: &mut QueueWalk,
        bound: Option<MessageId>,
        page: &mut ListBuilder<'_>,
    ) -> Result<bool, StoreError> {
        let oldest = page.oldest_id().max(walk.low);
        let start = match walk.block {
            Some(block) => Some(block),
            None => self.seek(walk.queue, walk.at)?,
        };
        let Some(first) = start else { return Ok(false) };
        walk.block = start;
        let Some(block) = self.block(BlockKey {
            queue: walk.queue,
            first,
        })?
        else {
            return Ok(false);
        };
        for slot in block
            .slots
            .iter()
            .rev()
            .filter(|slot| slot.first <= walk.at)
        {
            if slot.last() < oldest {
                return Ok(false);
            }
            let top = walk.at.min(slot.last());
            for index in (0..slot.count).rev() {
                let id = slot.first.plus(u64::from(index));
                if id > top {
                    continue;
                }
                if bound.is_some_and(|bound| id < bound) {
                    walk.at = id;
                    return Ok(true);
                }
                self.add_if_matching(&walk.cancels, walk.queue.queue, slot, index, page)?;
                if page.full {
                    return Ok(false);
                }
            }
        }
        let Some(prev) = block.prev else {
            return Ok(false);
        };
        walk.block = Some(prev);
        // The previous block ends below the first id of this one.
        let Some(at) = first.get().checked_sub(1).and_then(MessageId::new) else {
            return Ok(false);
        };
        walk.at = at;
        Ok(true)
    }

    /// Adds a message to the page if it matches the filter, or counts it as skipped.
    pub(super) fn add_if_matching(
        &self,
        cancels: &[PendingCancel],
        queue: Queue,
        slot: &Slot,
        index: u32,
        page: &mut ListBuilder<'_>,
    ) -> Result<(), StoreError> {
        let filter = &page.request.filter;
        if !slot_matches(filter, slot, queue) {
            return Ok(());
        }
        let has_status = |status: Status| filter.status.is_none_or(|only| only == status);
        if !has_status(effective(cancels, queue, slot, index).status) {
            return Ok(());
        }
        let reads_body = Term::of(filter).next().is_some();
        let is_skipped = page.skipped < page.request.skip;
        if reads_body || !is_skipped {
            let record = self.record(cancels, queue, slot, index)?;
            if !Term::of(filter).all(|term| term.matches(record.message())) {
                return Ok(());
            }
            if !is_skipped {
                page.messages.push(record);
                // One message above the limit shows that there is a next page.
                page.full = page.messages.len() > page.request.limit;
                return Ok(());
            }
        }
        page.skipped += 1;
        Ok(())
    }

    /// Returns the queues that may contain matches, in ascending order.
    fn listed_queues(&self, filter: &ListFilter) -> Result<Vec<(QueueKey, QueueHead)>, StoreError> {
        let mut queues = Vec::new();
        if let Some(batch) = filter.batch {
            // A bulk request also has a batch id. It is one tick below the id of the request's
            // first message.
            let bulk = MessageId::new(batch.plus(1).get());
            if let Some(block_key) = bulk.map(|id| self.locate(id)).transpose()?.flatten()
                && filter.instances.contains(&block_key.queue.instance)
            {
                queues.extend(
                    self.head(block_key.queue)?
                        .map(|head| (block_key.queue, head)),
                );
            }
            for instance in &filter.instances {
                queues.extend(self.queues_of_part(*instance, batch)?);
            }
            queues.sort_unstable_by_key(|(key, _)| *key);
            queues.dedup_by_key(|(key, _)| *key);
            return Ok(queues);
        }
        for group in ascending(&filter.instances).chunks(READ_TOGETHER) {
            queues.extend(self.queues_of(group)?);
        }
        Ok(queues)
    }

    fn queues_of(
        &self,
        instances: &[InstanceId],
    ) -> Result<BTreeMap<QueueKey, QueueHead>, StoreError> {
        let cached: Vec<(QueueKey, QueueHead)> = {
            let state = self.state.read();
            let heads = instances
                .iter()
                .flat_map(|instance| state.queues_of(*instance));
            heads.map(|(key, head)| (key, head.clone())).collect()
        };
        let mut heads = load::heads(&self.kv, instances)?;
        heads.extend(cached);
        Ok(heads)
    }

    /// Keeps the queues that have a message with this status.
    fn keep_those_with(
        &self,
        status: Status,
        queues: &mut Vec<(QueueKey, QueueHead)>,
    ) -> Result<(), StoreError> {
        let mut kept = FxHashSet::default();
        for group in queues.chunks(READ_TOGETHER) {
            let spans = Vec::from_iter(group.iter().map(|(queue, _)| [*queue; 2]));
            let counts_by_day = self.counts_by_day(&spans)?.into_iter();
            let matching = counts_by_day.filter(|(_, of_day)| of_day.counts[status as usize] > 0);
            kept.extend(matching.map(|((queue, _), _)| queue));
        }
        queues.retain(|(queue, _)| kept.contains(queue));
        Ok(())
    }
}

fn slot_matches(filter: &ListFilter, slot: &Slot, queue: Queue) -> bool {
    filter.from.is_none_or(|from| slot.created_at >= from)
        && filter.to.is_none_or(|to| slot.created_at < to)
        && filter
            .batch
            .is_none_or(|batch| queue.batch() == Some(batch) || slot.bulk == Some(batch))
}
