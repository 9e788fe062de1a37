//! Keeps the parts of an instance within the rates of their batches.

use rustc_hash::FxHashMap;
use zajil_actors_records::batch_parts::PartState;
use zajil_model::batch::rate::PartPacer;
use zajil_model::id::BatchId;
use zajil_model::message::Queue;
use zajil_model::time::Timestamp;

use crate::actor::message_window::MessageWindow;

#[derive(Debug, Default)]
pub(super) struct PartRates {
    pacers: FxHashMap<BatchId, PartPacer>,
    /// The parts that lose their turns, and until when.
    slowed: FxHashMap<BatchId, Timestamp>,
}

impl PartRates {
    /// Follows the rate of a part, which saves no slots from the time before.
    pub(super) fn set(
        &mut self,
        batch: BatchId,
        part: &PartState,
        window: &mut MessageWindow,
        now: Timestamp,
    ) {
        let before = self.pacers.remove(&batch);
        if let Some((rate, started_at)) = part.rules.rate.zip(part.started_at) {
            let same = before.filter(|pacer| pacer.rate() == rate);
            let mut pacer = same.unwrap_or_else(|| PartPacer::new(rate, started_at, now));
            pacer.skip_to(now);
            self.pacers.insert(batch, pacer);
        }
        self.slow_down(batch, window, now);
    }

    pub(super) fn applies_to(&self, queue: Queue) -> bool {
        queue
            .batch()
            .is_some_and(|batch| self.pacers.contains_key(&batch))
    }

    /// Returns whether the next row of a queue has a slot now. If not, its part loses its turns.
    pub(super) fn has_slot(
        &mut self,
        queue: Queue,
        window: &mut MessageWindow,
        now: Timestamp,
    ) -> bool {
        let paced = queue.batch().filter(|_| self.applies_to(queue));
        paced.is_none_or(|batch| !self.slow_down(batch, window, now))
    }

    /// Uses a slot for a row of this queue.
    pub(super) fn take(&mut self, queue: Queue, window: &mut MessageWindow, now: Timestamp) {
        if let Some(batch) = queue.batch()
            && let Some(pacer) = self.pacers.get_mut(&batch)
        {
            pacer.take(now);
            self.slow_down(batch, window, now);
        }
    }

    pub(super) fn release_due(&mut self, window: &mut MessageWindow, now: Timestamp) {
        for (batch, pacer) in &mut self.pacers {
            if pacer.follow_clock(now) {
                self.slowed.insert(*batch, now);
            }
        }
        for (batch, _) in self.slowed.extract_if(|_, until| *until <= now) {
            window.set_slowed(batch, false);
        }
    }

    pub(super) fn wakes_at(&self) -> Option<Timestamp> {
        self.slowed.values().copied().min()
    }

    fn slow_down(&mut self, batch: BatchId, window: &mut MessageWindow, now: Timestamp) -> bool {
        let until = self
            .pacers
            .get_mut(&batch)
            .and_then(|pacer| pacer.waits_until(now));
        self.slowed.remove(&batch);
        self.slowed.extend(until.map(|until| (batch, until)));
        window.set_slowed(batch, until.is_some());
        until.is_some()
    }
}
