//! Watches the counts and the instances of a running batch for a reason to pause it.
//!
//! The rules compare the present counts with earlier ones. The store has the present counts anyway,
//! so a few earlier ones are enough for the next actor to go on after a restart or a takeover.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use zajil_actors_records::channel::Channels;
use zajil_actors_runtime::rows::{Kept, Personal, TypedTable};
use zajil_model::batch::auto_pause::{AutoPause, OutcomeWatch, PauseCause, Sample};
use zajil_model::batch::{BatchRecord, BatchState};
use zajil_model::id::{BatchId, InstanceId};
use zajil_model::message::lifecycle::Status;
use zajil_model::reports::failure_counts::FailureCounts;
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::{RowWrite, StatusCounts, Table, Totals};

use crate::results::outlook::{Outlooks, with_held_languages};

/// Counts after an automatic pause that are not judged, even if the batch is resumed at once. They
/// bring the failures of the rows that were sent before it, which come a second or two late.
const COUNTS_AFTER_PAUSE: u8 = 3;

/// Interval at which changed samples are stored. A crash loses no outcome of that time, but only
/// their order.
const STORE_INTERVAL: Duration = Duration::from_secs(10);

pub const SAMPLES: TypedTable<BatchId, (), Samples> = TypedTable::new(
    Table::Checkpoints,
    "recent counts of a batch",
    Kept::Until("the batch has ended"),
    Personal::No,
)
.prefixed("watch");

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Samples {
    /// The total of the batch's pauses, which tells whether it was paused after these samples.
    /// `None` if they are not judged.
    paused_for: Option<Duration>,
    /// What the instances showed last. Only a new sign pauses the batch.
    signs: BTreeSet<(InstanceId, Sign)>,
    whole: OutcomeWatch,
    /// For the default rule: the other numbers must not hide one whose rows all fail.
    parts: BTreeMap<InstanceId, OutcomeWatch>,
}

#[derive(Debug, Default)]
pub(crate) struct BatchWatch {
    samples: Samples,
    stored: Samples,
    /// `None` if the samples are stored as soon as they are judged.
    stored_at: Option<Mono>,
    /// The count of opt-outs that each instance gave last.
    opt_outs: FxHashMap<InstanceId, u64>,
    /// What is left of [`COUNTS_AFTER_PAUSE`].
    counts_to_skip: u8,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Sign {
    Restricted,
    RatedLow,
}

impl BatchWatch {
    pub(crate) fn new(record: &BatchRecord, stored: Option<Samples>, now: Timestamp) -> Self {
        let (mut watch, paused_for) = (Self::default(), record.life().paused_total(now));
        watch.stored = stored.unwrap_or_default();
        watch.samples.signs.clone_from(&watch.stored.signs);
        if watch.stored.paused_for == Some(paused_for) {
            watch.samples = watch.stored.clone();
        } else if paused_for.is_zero() {
            // Rows may fail between the start and the first count.
            watch.samples.whole.restart(Sample::default());
        } else {
            watch.counts_to_skip = COUNTS_AFTER_PAUSE;
        }
        watch
    }

    /// Returns the write that stores the samples, if it is due. Call this after a count.
    pub(crate) fn checkpoint(
        &mut self,
        record: &BatchRecord,
        now: Timestamp,
        mono: Mono,
    ) -> Option<RowWrite> {
        let is_judged = record.life().state == BatchState::Running && self.counts_to_skip == 0;
        self.stored_at
            .take_if(|at| !is_judged || mono.since(*at) >= STORE_INTERVAL);
        let is_due = is_judged && self.stored_at.is_none();
        if !is_due && self.samples.signs == self.stored.signs {
            return None;
        }
        let parts = self.samples.parts.iter();
        let samples = Samples {
            paused_for: is_judged.then(|| record.life().paused_total(now)),
            signs: self.samples.signs.clone(),
            whole: self.samples.whole.condensed(),
            parts: parts.map(|(id, part)| (*id, part.condensed())).collect(),
        };
        let write = (samples != self.stored).then(|| SAMPLES.row(record.id, ()).put(&samples));
        (self.stored, self.stored_at) = (samples, is_judged.then_some(mono));
        write
    }

    /// Whether the rules of a batch depend on what its instances say.
    pub(crate) const fn needs_outlooks(record: &BatchRecord) -> bool {
        record.rules.auto_pause.on_restriction || record.rules.auto_pause.opt_out_percent.is_some()
    }

    /// Returns why the batch must pause now. What happens during a pause causes no further one.
    pub(crate) fn judge(
        &mut self,
        (record, channels): (&BatchRecord, &Channels),
        totals: &Totals,
        outlooks: &Outlooks,
    ) -> Option<PauseCause> {
        let whole = sample(&totals.all, totals.held_back, totals.failures.clone());
        let is_running = record.life().state == BatchState::Running;
        let restriction = self
            .note(outlooks, totals)
            .filter(|_| is_running && record.rules.auto_pause.on_restriction);
        if !is_running || self.counts_to_skip > 0 {
            self.counts_to_skip = self.counts_to_skip.saturating_sub(1);
            self.samples.whole.restart(whole);
            self.samples.parts.clear();
            return restriction;
        }
        let advice = |failure| channels.advice(record.transport(), failure);
        let mut cause = self
            .samples
            .whole
            .judge(whole, &record.rules.auto_pause, advice);
        for (instance, counts) in totals
            .by_instance
            .iter()
            .filter(|_| record.senders.len() > 1)
        {
            let failures = totals
                .failures_by_instance
                .iter()
                .find(|counted| counted.0 == *instance);
            // The default rule ignores the other failures, which would only fill the stored row.
            let mut judged = FailureCounts::default();
            for kind in failures.iter().flat_map(|counted| counted.1.iter()) {
                if !advice(kind.failure).is_about_person {
                    judged.add(*kind);
                }
            }
            let part = sample(counts, 0, judged);
            let watch = self.samples.parts.entry(*instance).or_default();
            cause = cause.or(watch.judge(part, &AutoPause::default(), advice));
        }
        let cause = restriction.or(cause)?;
        self.counts_to_skip = COUNTS_AFTER_PAUSE;
        Some(cause)
    }

    /// Counts new opt-outs, and returns a restriction that is new.
    fn note(&mut self, outlooks: &Outlooks, totals: &Totals) -> Option<PauseCause> {
        let mut cause = None;
        for (instance, outlook) in outlooks.0.iter().filter(|(_, outlook)| outlook.has_actor) {
            let restriction =
                with_held_languages(outlook, instance.id, totals).find_map(|one| one.restriction);
            let before = self.opt_outs.insert(instance.id, outlook.opt_outs);
            let added = before.map_or(0, |before| outlook.opt_outs.saturating_sub(before));
            self.samples.whole.add_opt_outs(added);
            for (sign, is_shown) in [
                (Sign::Restricted, restriction.is_some()),
                (Sign::RatedLow, outlook.is_rated_low),
            ] {
                if !is_shown {
                    self.samples.signs.remove(&(instance.id, sign));
                } else if self.samples.signs.insert((instance.id, sign)) {
                    cause = Some(PauseCause::restriction(restriction));
                }
            }
        }
        cause
    }
}

fn sample(counts: &StatusCounts, held_back: u64, failures: FailureCounts) -> Sample {
    let delivered = counts[Status::Delivered as usize] + counts[Status::Read as usize];
    Sample {
        sent: delivered + counts[Status::Sent as usize].saturating_sub(held_back),
        delivered,
        failures,
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let key = SAMPLES.row(id(1), ()).key;
        assert_key(&key, Table::Checkpoints, &[b"watch", ONE], &[]);
    }
}
