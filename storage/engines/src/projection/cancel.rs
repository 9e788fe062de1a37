//! Mass cancels: one log record cancels all waiting messages of an instance or queue.
//!
//! Applying the record takes little time, even for ten million messages. It updates the counts and
//! stores a *pending cancel*, which every read takes into account. Later records, called *sweeps*,
//! write the cancel into the states of the messages. Each sweep visits a few blocks, which contain
//! the states of messages that are stored together.

use std::collections::BTreeMap;

use zajil_model::id::{InstanceId, MessageId};
use zajil_model::message::lifecycle::{MessageState, Status};
use zajil_model::time::Day;
use zajil_storage::Result;
use zajil_storage::query::StatusChange;

use super::apply::Applier;
use super::block::{Block, is_waiting};
use super::chunk_cache::ChunkSource;
use super::key::{self, BlockKey, QueueKey};
use super::later_days::Share;
use super::pending_cancel::{PendingCancel, effective};
use super::sending_days::{DatedStatus, Departures};
use crate::codec::MassCancel;
use crate::kv::Kv;

/// Maximum number of blocks per sweep: about a millisecond of work.
const SWEEP_BLOCKS: usize = 16;

/// Number of scheduled and pending messages by day of acceptance.
type WaitingByDay = BTreeMap<Day, [u64; 2]>;

impl<K: Kv, C: ChunkSource> Applier<'_, K, C> {
    /// Counts the cancelled messages and stores the pending cancel.
    pub(super) fn cancel_all(
        &mut self,
        lsn: u64,
        cancel: &MassCancel,
        is_dated: bool,
    ) -> Result<()> {
        let mut pending = PendingCancel {
            lsn,
            queue: cancel.queue,
            last: cancel.last,
            at: cancel.at,
            discards: cancel.discards,
            is_dated,
            todo: Vec::new(),
        };
        for queue in self.queues_of(cancel.instance)? {
            if cancel.queue.is_some_and(|only| !only.includes(queue.queue)) {
                continue;
            }
            let Some(head) = self.head(queue)? else {
                continue;
            };
            let (low, newest, waiting) = (head.low, head.last, head.waiting());
            if waiting == 0 {
                continue;
            }
            let above = if cancel.last < newest {
                self.waiting_above(queue, cancel.last)?
            } else {
                WaitingByDay::new()
            };
            self.count_cancelled(queue, &above, &pending)?;
            pending
                .todo
                .push((queue.queue, low, cancel.last.min(newest)));
        }
        if !pending.todo.is_empty() {
            self.state.overlay.put(
                key::pending_cancel(cancel.instance, lsn),
                Some(pending.encode()),
            );
            self.state
                .pending_cancels
                .entry(cancel.instance)
                .or_default()
                .push(pending);
        }
        Ok(())
    }

    /// Counts waiting messages with ids above `last`. There are few, because `last` was the newest
    /// id when the cancel was requested.
    fn waiting_above(&mut self, queue: QueueKey, last: MessageId) -> Result<WaitingByDay> {
        let mut waiting = WaitingByDay::new();
        let mut next = self.head(queue)?.map(|head| head.open);
        while let Some(first) = next {
            let key = BlockKey { queue, first };
            let Some(block) = self.block(key)? else { break };
            let cancels = self.state.pending_cancels_of(queue.instance);
            for slot in block.slots.iter().filter(|slot| slot.last() > last) {
                let day = waiting.entry(slot.created_at.day()).or_default();
                let above = (0..slot.count).filter(|i| slot.first.plus(u64::from(*i)) > last);
                for state in above.map(|i| effective(cancels, queue.queue, slot, i)) {
                    if is_waiting(state.status) {
                        day[state.status as usize] += 1;
                    }
                }
            }
            next = block.prev.filter(|_| first > last);
        }
        Ok(waiting)
    }

    /// Counts the waiting messages of a queue as cancelled, except those in `above`, which the
    /// cancel does not cover.
    fn count_cancelled(
        &mut self,
        queue: QueueKey,
        above: &WaitingByDay,
        cancel: &PendingCancel,
    ) -> Result<()> {
        for day in self.days_of(queue)? {
            let kept = above.get(&day).copied().unwrap_or_default();
            for status in [Status::Scheduled, Status::Pending] {
                let of_day = self.day_counts(queue, day)?;
                let cancelled =
                    of_day.counts[status as usize].saturating_sub(kept[status as usize]);
                if cancelled > 0 {
                    of_day.shift(status, Status::Cancelled, cancelled);
                    of_day
                        .later
                        .add_cancelled(cancel.days_after(day), cancelled);
                    if cancel.discards {
                        of_day.counts[Status::Cancelled as usize] -= cancelled;
                    }
                    if let Some(head) = self.head(queue)? {
                        head.sub(status, cancelled);
                    }
                }
            }
        }
        Ok(())
    }

    /// Applies pending cancels to the states of one chunk. Its block must be in memory.
    pub(super) fn apply_to_states(&mut self, key: BlockKey, slot_index: usize) -> Result<()> {
        let Some(newest) = self
            .state
            .pending_cancels_of(key.queue.instance)
            .last()
            .map(|pending| pending.lsn)
        else {
            return Ok(());
        };
        let cancels = self.state.pending_cancels_of(key.queue.instance).to_vec();
        let Some(block) = self.state.block_mut(key) else {
            return Ok(());
        };
        let slot = &mut block.slots[slot_index];
        let day = slot.created_at.day();
        if slot.seen >= newest {
            return Ok(());
        }
        let untouched = slot.states.is_none();
        let (mut cancelled, mut departures) = (Vec::new(), Departures::default());
        for pending in &cancels {
            for index in 0..slot.count {
                let (id, before) = (slot.first.plus(u64::from(index)), slot.state(index));
                if is_waiting(before.status) && pending.covers(key.queue.queue, slot, id) {
                    let state = &mut slot.states_mut()[index as usize];
                    pending.apply_to(state, day);
                    departures.note(
                        id,
                        DatedStatus::of(&before, day),
                        DatedStatus::of(state, day),
                    );
                    cancelled.push((id, before, *state, pending.at));
                }
            }
        }
        slot.seen = newest;
        let grown = if untouched && slot.states.is_some() {
            slot.count as usize
        } else {
            0
        };
        let (chunk, count) = (slot.first, cancelled.len() as u32);
        block.unsettled = block.unsettled.saturating_sub(count);
        block.states_dirty = true;
        let account = block.account;
        self.state.hot_bytes += grown * size_of::<MessageState>();
        self.state.dirty_bytes += grown * size_of::<MessageState>();
        for (id, before, after, at) in cancelled {
            let status = after.status;
            if !after.discarded {
                self.record_changes(account, &[StatusChange { id, status, at }]);
            }
            if status != Status::Cancelled {
                // An earlier attempt may have been delivered, so this message became `unknown`
                // instead of `cancelled`. `cancel_all` has counted it as cancelled, so correct the
                // count.
                let of_day = self.day_counts(key.queue, day)?;
                of_day.shift(Status::Cancelled, status, 1);
                let counted = Share {
                    status: Some(Status::Cancelled),
                    ..Share::of(&after)
                };
                of_day.later.replace(&counted, &Share::of(&after));
                let is_batch = key.queue.queue.batch().is_some();
                of_day
                    .sending
                    .add(&std::mem::take(&mut departures), is_batch);
            }
            if let Some(due) = before
                .next_at
                .filter(|_| before.status == Status::Scheduled)
            {
                self.unschedule(key.queue.instance, due, chunk, id)?;
            }
        }
        self.settle_block(key)
    }

    /// Applies the oldest pending cancel of an instance to the next few blocks, and adds the
    /// cancelled messages to the change feed. Sweeps are log records, so that a replay has the same
    /// result.
    pub(super) fn apply_next_blocks(&mut self, instance: InstanceId) -> Result<()> {
        let Some(pending) = self.state.pending_cancels_of(instance).first() else {
            return Ok(());
        };
        let (lsn, task) = (pending.lsn, pending.todo.first().copied());
        let mut rest = None;
        if let Some((queue, from, to)) = task {
            let queue = QueueKey { instance, queue };
            rest = self.sweep_blocks(queue, from, to)?;
        }
        let Some(cancels) = self.state.pending_cancels.get_mut(&instance) else {
            return Ok(());
        };
        let pending = &mut cancels[0];
        match (rest, pending.todo.first_mut()) {
            (Some(next), Some(task)) => task.1 = next,
            (None, Some(_)) => drop(pending.todo.remove(0)),
            (_, None) => {}
        }
        let value = if pending.todo.is_empty() {
            cancels.remove(0);
            None
        } else {
            Some(pending.encode())
        };
        if cancels.is_empty() {
            self.state.pending_cancels.remove(&instance);
        }
        self.state
            .overlay
            .put(key::pending_cancel(instance, lsn), value);
        Ok(())
    }

    /// Applies pending cancels to the next [`SWEEP_BLOCKS`] blocks. Returns the block to continue
    /// with, or `None` if no block remains.
    fn sweep_blocks(
        &mut self,
        queue: QueueKey,
        from: MessageId,
        to: MessageId,
    ) -> Result<Option<MessageId>> {
        let mut next = Some(from);
        for _ in 0..SWEEP_BLOCKS {
            let Some(first) = next.filter(|first| *first <= to) else {
                return Ok(None);
            };
            let key = BlockKey { queue, first };
            let Some(block) = self.block(key)? else {
                return Ok(None);
            };
            next = block.next;
            for slot_index in 0..block.slots.len() {
                if self.has_pending_cancel(key, &block, slot_index) {
                    self.block(key)?;
                    self.apply_to_states(key, slot_index)?;
                }
            }
        }
        Ok(next.filter(|first| *first <= to))
    }

    /// Whether a pending cancel still has to be applied to a chunk.
    fn has_pending_cancel(&self, key: BlockKey, block: &Block, slot_index: usize) -> bool {
        let slot = &block.slots[slot_index];
        let cancels = self.state.pending_cancels_of(key.queue.instance);
        cancels
            .iter()
            .any(|pending| pending.covers(key.queue.queue, slot, slot.first))
            && (0..slot.count).any(|index| is_waiting(slot.state(index).status))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use zajil_model::message::lifecycle::MessageEvent;
    use zajil_model::message::lifecycle::Outcome;
    use zajil_model::message::refusal::{Failure, Reason};
    use zajil_storage::TotalsFilter;

    use super::*;
    use crate::codec::Record;
    use crate::kv::map::MapKv;
    use crate::projection::testing::{NoChunks, START, chunk};
    use crate::projection::{Budgets, Positioned, Projection};

    fn status(projection: &Projection<MapKv, NoChunks>, id: MessageId) -> Status {
        let key = projection.locate(id).unwrap().unwrap();
        let cancels = projection.pending_cancels_of(key.queue.instance);
        let block = projection.block(key).unwrap().unwrap();
        let (slot_index, index) = block.find(id).unwrap();
        effective(&cancels, key.queue.queue, &block.slots[slot_index], index).status
    }

    type Opened = Projection<MapKv, NoChunks>;

    fn opened() -> Opened {
        Projection::open(MapKv::default(), NoChunks, Budgets::default()).unwrap()
    }

    fn apply(projection: &Opened, lsn: u64, record: Record) {
        let records = vec![Positioned {
            lsn,
            len: 0,
            record,
        }];
        projection.apply(records).unwrap();
    }

    fn counted(projection: &Opened, instance: InstanceId, status: Status) -> u64 {
        let filter = TotalsFilter {
            instances: vec![instance],
            ..TotalsFilter::default()
        };
        projection.totals(&filter).unwrap().of(status)
    }

    #[test]
    fn cancel_after_an_ambiguous_attempt_gives_unknown() {
        let waiting = chunk(START, 0);
        let (instance, doubtful) = (waiting.instance, waiting.id(3));
        let projection = opened();
        apply(&projection, 1, Record::Accept(Arc::clone(&waiting)));
        for (lsn, event) in [
            (2, MessageEvent::Attempt(1)),
            (3, MessageEvent::Attempt(2)),
            (4, MessageEvent::Due),
        ] {
            let outcome = Outcome {
                id: doubtful,
                at: START,
                event,
            };
            apply(&projection, lsn, Record::Outcomes(vec![outcome]));
        }

        let all = MassCancel {
            account: waiting.account,
            instance,
            queue: None,
            last: waiting.last(),
            at: START,
            discards: false,
        };
        apply(&projection, 5, Record::CancelAll(all));
        assert_eq!(status(&projection, doubtful), Status::Unknown);
        apply(&projection, 6, Record::ApplyCancel(instance));

        assert_eq!(status(&projection, doubtful), Status::Unknown);
        assert_eq!(counted(&projection, instance, Status::Unknown), 1);
        assert_eq!(counted(&projection, instance, Status::Cancelled), 255);
    }

    #[test]
    fn mass_cancel_ignores_messages_that_arrive_or_return_later() {
        for restarts in [false, true] {
            let (old, new) = (chunk(START, 0), chunk(START, 1));
            let (instance, under_way) = (old.instance, old.id(3));
            let mut projection = opened();
            let mut lsn = 0;
            let mut apply = |projection: &Opened, record| {
                lsn += 1;
                super::tests::apply(projection, lsn, record);
            };
            let outcome = |event| {
                let (id, at) = (under_way, START);
                Record::Outcomes(vec![Outcome { id, at, event }])
            };
            let failure = Failure {
                reason: Reason::Temporary,
                code: 503,
            };
            let retry_at = START + Duration::from_secs(9);

            apply(&projection, Record::Accept(Arc::clone(&old)));
            apply(&projection, outcome(MessageEvent::Attempt(1)));
            apply(
                &projection,
                Record::CancelAll(MassCancel {
                    account: old.account,
                    instance,
                    queue: None,
                    last: new.last(),
                    at: START,
                    discards: false,
                }),
            );
            apply(
                &projection,
                outcome(MessageEvent::Refused { failure, retry_at }),
            );
            apply(&projection, Record::Accept(Arc::clone(&new)));
            if restarts {
                projection.flush().unwrap();
                let Projection { kv, .. } = projection;
                projection = Projection::open(kv, NoChunks, Budgets::default()).unwrap();
            }
            for _ in 0..2 {
                let marked = !projection.pending_cancels().is_empty();
                assert_eq!(status(&projection, under_way), Status::Pending, "{marked}");
                assert_eq!(status(&projection, new.first), Status::Pending, "{marked}");
                assert_eq!(
                    status(&projection, old.first),
                    Status::Cancelled,
                    "{marked}"
                );
                apply(&projection, Record::ApplyCancel(instance));
            }

            assert!(projection.pending_cancels().is_empty());
            assert_eq!(counted(&projection, instance, Status::Cancelled), 255);
            assert_eq!(counted(&projection, instance, Status::Pending), 257);
        }
    }
}
