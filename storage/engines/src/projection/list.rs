//! Message lists: pages over several instances and queues, newest first.

use std::collections::BTreeMap;
use std::time::Duration;

use rustc_hash::FxHashSet;
use zajil_model::id::{InstanceId, MessageId, SHARD_BITS, Tick};
use zajil_model::message::Queue;
use zajil_model::time::Day;
use zajil_storage::Result;
use zajil_storage::query::{ListFilter, ListPage, ListRequest, MessageRecord};

use super::block::Slot;
use super::chunk_cache::ChunkSource;
use super::count::{READ_TOGETHER, ascending};
use super::key::{self, BlockKey, QueueKey};
use super::pending_cancel::{PendingCancel, effective};
use super::queue_head::QueueHead;
use super::search::Term;
use super::sending_days::SendingDays;
use super::{Projection, load};
use crate::kv::Kv;

mod listed_chunks;
mod of_day;

pub(super) use listed_chunks::ListedChunks;

/// The time in an id is at most this much earlier than the creation time of the message. Normally,
/// the difference is only the time between two readings of the clock. Ids may also run ahead of the
/// clock, which does not matter here.
pub(super) const ID_SLACK: Duration = Duration::from_secs(60);

/// Reading position of a list in one queue. The queue is read from the newest message to the
/// oldest.
#[derive(Clone, Debug)]
struct QueueWalk {
    /// The next message has this id or a lower one.
    at: MessageId,
    /// No message below this id matches the filter.
    low: MessageId,
    queue: QueueKey,
    /// First id of the current block, which contains messages that are stored together; `None`
    /// until it is located.
    block: Option<MessageId>,
    cancels: Vec<PendingCancel>,
    /// In a list of one day of sending, each day of creation has its own walk.
    created: Option<Day>,
    sending: SendingDays,
}

pub(super) struct ListBuilder<'a> {
    pub(super) request: &'a ListRequest,
    skipped: u64,
    found: ListStep,
    /// `None` if only ids are listed.
    messages: Option<Vec<MessageRecord>>,
    /// Number of messages that may still be examined.
    effort: usize,
    pub(super) full: bool,
}

/// A part of a list of ids, newest first.
#[derive(Debug, Default)]
pub(crate) struct ListStep {
    pub(crate) ids: Vec<MessageId>,
    /// All further matches are below this id. `None` if there are none.
    pub(crate) next: Option<MessageId>,
}

impl ListBuilder<'_> {
    /// No message below this id matches the filter.
    pub(super) fn oldest_id(&self) -> MessageId {
        let from = self.request.filter.from;
        let id = from.and_then(|from| MessageId::new(Tick::at(from - ID_SLACK).0 << SHARD_BITS));
        id.unwrap_or_else(key::lowest)
    }

    /// Ends the page if its effort is spent, so that the list continues below an id.
    const fn pauses_below(&mut self, id: MessageId) -> bool {
        if self.effort == 0 {
            (self.full, self.found.next) = (true, Some(id));
        }
        self.full
    }
}

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    pub(crate) fn list(&self, request: &ListRequest) -> Result<ListPage> {
        let page = self.build_list(request, Some(Vec::new()), usize::MAX)?;
        Ok(ListPage {
            messages: page.messages.unwrap_or_default(),
            next: page.found.next,
        })
    }

    /// Lists the ids of the matches among the next `effort` messages. With an effort of 0, the heads
    /// of the queues tell where matches may begin.
    pub(crate) fn list_step(&self, request: &ListRequest, effort: usize) -> Result<ListStep> {
        Ok(self.build_list(request, None, effort)?.found)
    }

    fn build_list<'a>(
        &self,
        request: &'a ListRequest,
        messages: Option<Vec<MessageRecord>>,
        effort: usize,
    ) -> Result<ListBuilder<'a>> {
        let before = request.before.unwrap_or_else(key::highest);
        let mut page = ListBuilder {
            request,
            skipped: 0,
            found: ListStep::default(),
            messages,
            effort,
            full: false,
        };
        let rest = match Term::of(&request.filter).next() {
            Some(_) if page.pauses_below(before) => None,
            Some(term) => self.search(term, before, &mut page)?,
            None => Some(before),
        };
        if let Some(before) = rest {
            self.walk_queues(before, &mut page)?;
        }
        Ok(page)
    }

    /// Reads the queues from below `before` until the page is full.
    fn walk_queues(&self, before: MessageId, page: &mut ListBuilder<'_>) -> Result<()> {
        let (filter, oldest) = (&page.request.filter, page.oldest_id());
        let Some(below) = before.get().checked_sub(1).and_then(MessageId::new) else {
            return Ok(());
        };
        let mut queues = self.listed_queues(filter)?;
        queues.retain(|(_, head)| head.first < before && head.last >= oldest);
        if filter.status.is_some() || filter.to.is_some() {
            self.keep_those_counted(filter, &mut queues)?;
        }
        let of_day = filter.of_day.as_ref();
        let statuses = of_day.map_or(filter.status.as_slice(), |of_day| &of_day.statuses);
        let is_unsettled =
            !statuses.is_empty() && statuses.iter().all(|status| !status.is_settled());
        let mut walks = Vec::new();
        for (queue, head) in queues {
            walks.push(QueueWalk {
                at: below.min(head.last),
                low: if is_unsettled {
                    head.low.max(oldest)
                } else {
                    oldest
                },
                queue,
                block: (before > head.open).then_some(head.open),
                cancels: self.pending_cancels_of(queue.instance),
                created: None,
                sending: SendingDays::default(),
            });
        }
        if let Some(of_day) = &filter.of_day {
            walks.retain(|walk| walk.queue.queue.batch() == filter.batch);
            walks = self.walks_of_day(&walks, of_day)?;
        }
        let place = |walk: &QueueWalk| (walk.at, walk.queue, walk.created);
        let mut walks = BTreeMap::from_iter(walks.into_iter().map(|walk| (place(&walk), walk)));
        while !page.full
            && let Some((_, mut walk)) = walks.pop_last()
            && !page.pauses_below(above(walk.at))
        {
            let bound = walks.last_key_value().map(|(_, other)| other.at);
            if self.walk(&mut walk, bound, page)? {
                walks.insert(place(&walk), walk);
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
    ) -> Result<bool> {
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
            if slot.last() < walk.low {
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
                if walk.selects(&page.request.filter, slot, index) {
                    self.add_if_matching(&walk.cancels, block.key, slot, index, page)?;
                } else if !page.pauses_below(above(id)) {
                    page.effort -= 1;
                }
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
        block: BlockKey,
        slot: &Slot,
        index: u32,
        page: &mut ListBuilder<'_>,
    ) -> Result<()> {
        let id = slot.first.plus(u64::from(index));
        if page.pauses_below(above(id)) {
            return Ok(());
        }
        page.effort -= 1;
        let (filter, queue) = (&page.request.filter, block.queue.queue);
        if !slot_matches(filter, slot, queue) {
            return Ok(());
        }
        let state = effective(cancels, queue, slot, index);
        if filter.status.is_some_and(|only| only != state.status)
            || (state.discarded && !filter.with_discarded)
        {
            return Ok(());
        }
        let mut record = None;
        if Term::of(filter).next().is_some() {
            let read = record.insert(self.record(cancels, queue, slot, index)?);
            if !Term::of(filter).all(|term| term.matches(read.message())) {
                return Ok(());
            }
        }
        if page.skipped < page.request.skip {
            page.skipped += 1;
        } else if page.found.ids.len() == page.request.limit {
            // One message above the limit shows that there is a next page.
            (page.full, page.found.next) = (true, page.found.ids.last().copied());
        } else {
            page.found.ids.push(id);
            match (&mut page.messages, record) {
                (None, _) => self.listed_chunks.add(block, slot),
                (Some(messages), Some(record)) => messages.push(record),
                (Some(messages), None) => messages.push(self.record(cancels, queue, slot, index)?),
            }
        }
        Ok(())
    }

    /// Returns the queues that may contain matches, in ascending order.
    fn listed_queues(&self, filter: &ListFilter) -> Result<Vec<(QueueKey, QueueHead)>> {
        let mut queues = Vec::new();
        if let Some(batch) = filter.batch {
            // A bulk request also has a batch id. It is one tick below the id of the request's
            // first message.
            let bulk = MessageId::new(batch.plus(1).get()).filter(|id| {
                let mut instances = filter.instances.iter();
                instances.any(|instance| instance.shard() == id.issuing_shard())
            });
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

    fn queues_of(&self, instances: &[InstanceId]) -> Result<BTreeMap<QueueKey, QueueHead>> {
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

    /// Keeps the queues that have a message with the status of a filter on one of its days.
    fn keep_those_counted(
        &self,
        filter: &ListFilter,
        queues: &mut Vec<(QueueKey, QueueHead)>,
    ) -> Result<()> {
        let mut kept = FxHashSet::default();
        for group in queues.chunks(READ_TOGETHER) {
            let spans = Vec::from_iter(group.iter().map(|(queue, _)| [*queue; 2]));
            let counts_by_day = self.counts_by_day(&spans, false)?.into_iter();
            let matching = counts_by_day.filter(|((_, day), of_day)| {
                filter
                    .status
                    .is_none_or(|status| of_day.counts[status as usize] > 0)
                    && filter.from.is_none_or(|from| *day >= from.day())
                    && filter.to.is_none_or(|to| day.start() < to)
            });
            kept.extend(matching.map(|((queue, _), _)| queue));
        }
        queues.retain(|(queue, _)| kept.contains(queue));
        Ok(())
    }
}

fn above(id: MessageId) -> MessageId {
    MessageId::new(id.get() + 1).unwrap_or(id)
}

fn slot_matches(filter: &ListFilter, slot: &Slot, queue: Queue) -> bool {
    filter.from.is_none_or(|from| slot.created_at >= from)
        && filter.to.is_none_or(|to| slot.created_at < to)
        && filter
            .batch
            .is_none_or(|batch| queue.batch() == Some(batch) || slot.bulk == Some(batch))
}
