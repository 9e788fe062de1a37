//! Keeps the parts of an instance within the rates of their batches.
//!
//! While the store is slow, rows are taken [ahead of their slots](RowLead). The pacers then get a
//! time that is ahead by that lead, and the outbox keeps each row until its slot.

use std::time::Duration;

use rustc_hash::FxHashMap;
use zajil_actors_records::batch_parts::PartState;
use zajil_model::batch::rate::{PartPacer, RowLead};
use zajil_model::id::BatchId;
use zajil_model::message::Queue;
use zajil_model::time::Timestamp;

use crate::actor::message_window::MessageWindow;

#[derive(Debug, Default)]
pub(super) struct PartRates {
    pacers: FxHashMap<BatchId, PartPacer>,
    /// The parts that lose their turns, and until when, in the time of the pacers.
    slowed: FxHashMap<BatchId, Timestamp>,
    pub(super) lead: RowLead,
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
        self.slow_down(batch, self.lead.asking(), window, now);
    }

    pub(super) fn applies_to(&self, queue: Queue) -> bool {
        queue
            .batch()
            .is_some_and(|batch| self.pacers.contains_key(&batch))
    }

    /// Returns whether the next row of a queue has to be recorded `within` this time for its slot.
    /// If not, its part loses its turns.
    pub(super) fn has_slot(
        &mut self,
        queue: Queue,
        within: Duration,
        window: &mut MessageWindow,
        now: Timestamp,
    ) -> bool {
        let paced = queue.batch().filter(|_| self.applies_to(queue));
        paced.is_none_or(|batch| !self.slow_down(batch, within, window, now))
    }

    /// Uses a slot for a row of this queue. Returns its time, if the batch has a rate.
    pub(super) fn take(
        &mut self,
        queue: Queue,
        window: &mut MessageWindow,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let batch = queue.batch()?;
        let pacer = self.pacers.get_mut(&batch)?;
        let slot = pacer.next_at();
        pacer.take(now + self.lead.recording());
        self.slow_down(batch, self.lead.asking(), window, now);
        Some(slot)
    }

    pub(super) fn release_due(&mut self, window: &mut MessageWindow, now: Timestamp) {
        for (batch, pacer) in &mut self.pacers {
            if pacer.follow_clock(now) {
                self.slowed.insert(*batch, now);
            }
        }
        let ahead = now + self.lead.recording();
        for (batch, _) in self.slowed.extract_if(|_, until| *until <= ahead) {
            window.set_slowed(batch, false);
        }
    }

    pub(super) fn wakes_at(&self) -> Option<Timestamp> {
        let first = self.slowed.values().min();
        first.map(|until| *until - self.lead.recording())
    }

    /// Takes the turns of a part away until its next row has to be recorded `within` this time.
    fn slow_down(
        &mut self,
        batch: BatchId,
        within: Duration,
        window: &mut MessageWindow,
        now: Timestamp,
    ) -> bool {
        let (ahead, pacer) = (now + self.lead.recording(), self.pacers.get_mut(&batch));
        let slot = pacer.and_then(|pacer| pacer.waits_until(ahead));
        let until = slot.map(|at| at - within).filter(|at| *at > ahead);
        self.slowed.remove(&batch);
        self.slowed.extend(until.map(|until| (batch, until)));
        window.set_slowed(batch, until.is_some());
        until.is_some()
    }
}
