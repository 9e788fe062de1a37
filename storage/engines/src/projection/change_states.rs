//! Changes the states of messages, and the counts, schedule entries and feed that depend on them.
//!
//! Consecutive changes mostly concern one chunk (messages that were accepted together). Such a
//! *run* needs only one lookup of its block, its queue head and its counts.

use zajil_model::id::MessageId;
use zajil_model::message::lifecycle::{MessageEvent, MessageState, Outcome, Status};
use zajil_model::message::refusal::Failure;
use zajil_model::reports::failure_counts::FailureCount;
use zajil_model::reports::results::MessageResult;
use zajil_model::time::{Day, Timestamp};
use zajil_storage::query::StatusChange;
use zajil_storage::{Result, StatusCounts};

use super::apply::Applier;
use super::block::Block;
use super::chunk_cache::ChunkSource;
use super::key::{BlockKey, QueueKey};
use super::later_days::Share;
use super::schedule::due_of;
use super::sending_days::{DatedStatus, Departures};
use crate::kv::Kv;

pub(super) trait StateChange {
    fn id(&self) -> MessageId;
    fn apply_to(&self, state: &mut MessageState, accepted: Day);
    /// Time of the feed entry if the status changes. `None` if the change makes no entry.
    fn feed_time(&self) -> Option<Timestamp>;
}

impl StateChange for Outcome {
    fn id(&self) -> MessageId {
        self.id
    }

    fn apply_to(&self, state: &mut MessageState, accepted: Day) {
        state.apply_dated(self.event, self.at, accepted);
    }

    fn feed_time(&self) -> Option<Timestamp> {
        (self.event != MessageEvent::Discarded).then_some(self.at)
    }
}

/// See [`Record::UndatedOutcomes`](crate::codec::Record::UndatedOutcomes).
pub(super) struct Undated(pub(super) Outcome);

impl StateChange for Undated {
    fn id(&self) -> MessageId {
        self.0.id
    }

    fn apply_to(&self, state: &mut MessageState, _accepted: Day) {
        state.apply(self.0.event, self.0.at);
    }

    fn feed_time(&self) -> Option<Timestamp> {
        self.0.feed_time()
    }
}

/// What a run changes outside its block.
#[derive(Default)]
struct RunEffects {
    /// Number of changes in the run.
    len: usize,
    /// Number of messages that entered each status.
    entered: StatusCounts,
    /// Number of messages that left each status.
    left: StatusCounts,
    departures: Departures,
    /// The old and the new share of each message that counts on a later day.
    later: Vec<[Share; 2]>,
    /// Messages whose failure has changed, with the old and the new one.
    failures: Vec<(MessageId, Option<Failure>, Option<Failure>)>,
    /// Change of the number of messages that the channel holds back.
    held_back: i64,
    results: Vec<MessageResult>,
    /// Results that later ones have replaced: only last taps.
    replaced_results: Vec<MessageResult>,
    feed: Vec<StatusChange>,
    /// Messages whose place in the schedule has changed, with the old and the new due time.
    rescheduled: Vec<(MessageId, Option<Timestamp>, Option<Timestamp>)>,
    /// Whether the last unsettled message of the block was settled.
    settles_block: bool,
}

impl RunEffects {
    /// Drops the details that are counted only for batches.
    fn keep_results_and_skips(&mut self) {
        self.held_back = 0;
        self.failures.retain_mut(|(_, old, new)| {
            for failure in [&mut *old, &mut *new] {
                failure.take_if(|failure| !failure.reason.is_skip());
            }
            old != new
        });
    }
}

/// Applies changes to a chunk of a block, up to the first change of another chunk.
fn apply_run(block: &mut Block, slot_index: usize, changes: &[impl StateChange]) -> RunEffects {
    let mut effects = RunEffects::default();
    let slot = &mut block.slots[slot_index];
    let (first, count, created) = (slot.first, slot.count, slot.created_at.day());
    let states = slot.states_mut();
    let mut settled = 0;
    for change in changes {
        let id = change.id();
        let Some(index) = id.index_from(first).filter(|index| *index < count) else {
            break;
        };
        effects.len += 1;
        let state = &mut states[index as usize];
        let (before, was_due) = (state.status, due_of(state));
        let (failure, was_held_back) = (state.final_failure(), state.held_back);
        let (results, dated) = (state.results, DatedStatus::of(state, created));
        let was_counted = !state.discarded;
        let (was_skipped, days) = (state.is_skipped(), state.days);
        change.apply_to(state, created);
        if !days.is_day_of_acceptance() || !state.days.is_day_of_acceptance() {
            let old = Share {
                days,
                status: was_counted.then_some(before),
                is_skipped: was_skipped,
                results,
            };
            effects.later.push([old, Share::of(state)]);
        }
        effects
            .departures
            .note(id, dated, DatedStatus::of(state, created));
        if state.results != results {
            effects.results.extend(state.results.since(results));
            effects
                .replaced_results
                .extend(results.since(state.results));
        }
        if state.final_failure() != failure {
            effects.failures.push((id, failure, state.final_failure()));
        }
        effects.held_back += i64::from(state.held_back) - i64::from(was_held_back);
        let (status, due) = (state.status, due_of(state));
        if due != was_due {
            effects.rescheduled.push((id, was_due, due));
        }
        if status != before {
            effects.left[before as usize] += u64::from(was_counted);
            effects.entered[status as usize] += u64::from(!state.discarded);
            settled += u32::from(!before.is_settled() && status.is_settled());
            let entry = change.feed_time().map(|at| StatusChange { id, status, at });
            effects.feed.extend(entry);
        }
    }
    block.states_dirty = true;
    block.unsettled = block.unsettled.saturating_sub(settled);
    effects.settles_block = settled > 0 && block.unsettled == 0;
    effects
}

impl<K: Kv, C: ChunkSource> Applier<'_, K, C> {
    /// Applies changes in order. Ignores those of unknown messages.
    pub(super) fn change_states(&mut self, mut changes: &[impl StateChange]) -> Result<()> {
        while let Some(first) = changes.first() {
            let done = match self.find_changed(first)? {
                Some((key, slot_index)) => self.change_run(key, slot_index, changes)?,
                None => 1,
            };
            changes = &changes[done..];
        }
        Ok(())
    }

    /// Loads the block of a message, and applies pending mass cancels to its chunk. Returns the
    /// block and the index of the chunk, or `None` if the change has no effect. So repeated
    /// outcomes do not make a flush write the block again.
    fn find_changed(&mut self, change: &impl StateChange) -> Result<Option<(BlockKey, usize)>> {
        let Some(key) = self.locate(change.id())? else {
            return Ok(None);
        };
        let Some(mut block) = self.block(key)? else {
            return Ok(None);
        };
        let Some((slot_index, index)) = block.find(change.id()) else {
            return Ok(None);
        };
        if self.state.pending_cancels.contains_key(&key.queue.instance) {
            // Drop this reference first. Changing a block that is still referenced would copy it.
            drop(block);
            self.apply_to_states(key, slot_index)?;
            let Some(changed) = self.block(key)? else {
                return Ok(None);
            };
            block = changed;
        }
        let slot = &block.slots[slot_index];
        let before = slot.state(index);
        let mut after = before;
        change.apply_to(&mut after, slot.created_at.day());
        Ok((after != before).then_some((key, slot_index)))
    }

    /// Applies the first run of `changes`, and returns its length.
    fn change_run(
        &mut self,
        key: BlockKey,
        slot_index: usize,
        changes: &[impl StateChange],
    ) -> Result<usize> {
        let Some(block) = self.state.block_mut(key) else {
            return Ok(1);
        };
        let slot = &block.slots[slot_index];
        let (account, chunk, day) = (block.account, slot.first, slot.created_at.day());
        let bytes = slot.bytes();
        let mut effects = apply_run(block, slot_index, changes);
        let grown = block.slots[slot_index].bytes() - bytes;
        self.state.hot_bytes += grown;
        self.state.dirty_bytes += grown;
        if effects.entered != effects.left || effects.departures.has_later() {
            self.move_counts(key.queue, day, &effects)?;
        }
        if !effects.later.is_empty() {
            let of_day = self.day_counts(key.queue, day)?;
            for [old, new] in &effects.later {
                of_day.later.replace(old, new);
            }
            of_day.dirty = true;
        }
        if key.queue.queue.batch().is_none() {
            effects.keep_results_and_skips();
        }
        if effects.held_back != 0 || !effects.failures.is_empty() || !effects.results.is_empty() {
            self.count_details(key.queue, day, &effects)?;
        }
        for (id, old, new) in effects.rescheduled {
            self.reschedule(key.queue.instance, chunk, id, old, new)?;
        }
        if effects.settles_block {
            self.settle_block(key)?;
        }
        self.record_changes(account, &effects.feed);
        Ok(effects.len)
    }

    /// Counts failures and results by their kind, and messages that the channel holds back.
    fn count_details(&mut self, queue: QueueKey, day: Day, effects: &RunEffects) -> Result<()> {
        let of_day = self.day_counts(queue, day)?;
        of_day.held_back = of_day.held_back.saturating_add_signed(effects.held_back);
        effects
            .results
            .iter()
            .for_each(|result| of_day.results.add(*result, 1));
        for result in &effects.replaced_results {
            of_day.results.remove(*result, 1);
        }
        for &(example, old, new) in &effects.failures {
            if let Some(failure) = old {
                of_day.failures.remove_one(failure);
            }
            if let Some(failure) = new {
                of_day.failures.add(FailureCount {
                    failure,
                    count: 1,
                    example,
                });
            }
        }
        of_day.dirty = true;
        Ok(())
    }

    fn move_counts(&mut self, queue: QueueKey, day: Day, effects: &RunEffects) -> Result<()> {
        if let Some(head) = self.head(queue)? {
            for status in Status::ALL {
                head.add(status, effects.entered[status as usize]);
                head.sub(status, effects.left[status as usize]);
            }
        }
        let of_day = self.day_counts(queue, day)?;
        of_day
            .sending
            .add(&effects.departures, queue.queue.batch().is_some());
        for (index, count) in of_day.counts.iter_mut().enumerate() {
            *count = (*count + effects.entered[index]).saturating_sub(effects.left[index]);
        }
        of_day.dirty = true;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use proptest::prelude::*;
    use zajil_model::message::Chunk;
    use zajil_storage::query::TotalsFilter;

    use super::super::testing::{NoChunks, START, chunk};
    use super::super::{Budgets, Positioned, Projection};
    use super::*;
    use crate::codec::Record;
    use crate::kv::map::MapKv;

    /// Messages in each of the two chunks.
    const MESSAGES: usize = 3;

    fn chunks() -> [Arc<Chunk>; 2] {
        [0, 1].map(|number| {
            let mut short = Chunk::clone(&chunk(START, number));
            short.messages.truncate(MESSAGES);
            Arc::new(short)
        })
    }

    /// The index `MESSAGES` gives an id that no message has.
    fn outcome() -> impl Strategy<Value = Outcome> {
        let events = vec![
            MessageEvent::Attempt(1),
            MessageEvent::Attempt(2),
            MessageEvent::Scheduled(START + Duration::from_secs(5)),
            MessageEvent::Scheduled(START + Duration::from_secs(9)),
            MessageEvent::Due,
            MessageEvent::Acked,
            MessageEvent::Read,
            MessageEvent::Expired,
        ];
        let chunks = chunks();
        let parts = (0..chunks.len(), 0..=MESSAGES, prop::sample::select(events));
        parts.prop_map(move |(chunk, index, event)| Outcome {
            id: chunks[chunk].id(index),
            at: START,
            event,
        })
    }

    proptest! {
        #[test]
        fn runs_have_the_effect_of_single_outcomes(
            outcomes in prop::collection::vec(outcome(), 1..40),
        ) {
            let chunks = chunks();
            let accepts = chunks.clone().map(Record::Accept);
            let records = accepts.into_iter().chain([Record::Outcomes(outcomes.clone())]);
            let records = (1..).zip(records).map(|(lsn, record)| Positioned { lsn, len: 0, record });
            let kv = MapKv::default();
            let projection = Projection::open(kv, NoChunks, Budgets::default()).unwrap();
            projection.apply(records.collect()).unwrap();

            let ids = chunks.iter().flat_map(|chunk| (0..MESSAGES).map(|index| chunk.id(index)));
            let mut states: Vec<_> = ids.map(|id| (id, MessageState::default())).collect();
            let mut feed = Vec::new();
            for Outcome { id, at, event } in outcomes {
                let state = states.iter_mut().find(|(other, _)| *other == id);
                let status = state.and_then(|(_, state)| state.apply(event, at));
                feed.extend(status.map(|status| StatusChange { id, status, at }));
            }
            let mut counts = StatusCounts::default();
            for (id, state) in &states {
                prop_assert_eq!(projection.message(*id).unwrap().unwrap().state, *state);
                counts[state.status as usize] += 1;
            }

            let (account, instance) = (chunks[0].account, chunks[0].instance);
            let page = projection.changes(account, None, 100).unwrap();
            prop_assert!(page.changes.is_sorted_by(|change, next| change.0 < next.0));
            prop_assert!(page.changes.iter().map(|(_, change)| change).eq(&feed));
            let filter = TotalsFilter { instances: vec![instance], ..TotalsFilter::default() };
            prop_assert_eq!(projection.totals(&filter).unwrap().all, counts);
            let unsettled = projection.backlogs().first().map_or([0; 3], |queue| queue.counts);
            prop_assert_eq!(&unsettled, &counts[..3]);
            let later = START + Duration::from_secs(60);
            let (scheduled, _) = projection.scheduled(instance, later, 100).unwrap();
            prop_assert_eq!(scheduled.len() as u64, counts[Status::Scheduled as usize]);
        }
    }
}
