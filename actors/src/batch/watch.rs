//! Watches the counts and the instances of a running batch for a reason to pause it.

use rustc_hash::FxHashMap;
use zajil_model::advice::Resend;
use zajil_model::batch::BatchState;
use zajil_model::batch::auto_pause::{OutcomeWatch, PauseCause, PauseRule, Sample};
use zajil_model::id::InstanceId;
use zajil_model::lifecycle::Status;
use zajil_storage::Totals;

use super::outlook::Outlooks;
use super::record::BatchRecord;
use crate::channel::Channels;

#[derive(Debug, Default)]
pub(super) struct BatchWatch {
    outcomes: OutcomeWatch,
    /// What each instance said last.
    instances: FxHashMap<InstanceId, Seen>,
}

#[derive(Clone, Copy, Debug)]
struct Seen {
    opt_outs: u64,
    is_restricted: bool,
}

impl BatchWatch {
    pub(super) fn new(state: BatchState) -> Self {
        let mut watch = Self::default();
        if state == BatchState::Draft {
            // Rows may fail between the start and the first count.
            watch.outcomes.restart(Sample::default());
        }
        watch
    }

    /// Whether the rules of a batch depend on what its instances say.
    pub(super) const fn needs_outlooks(record: &BatchRecord) -> bool {
        record.auto_pause.on_restriction || record.auto_pause.opt_out_percent.is_some()
    }

    /// Returns why the batch must pause now. What happens during a pause causes no further one.
    pub(super) fn judge(
        &mut self,
        (record, channels): (&BatchRecord, &Channels),
        totals: &Totals,
        outlooks: &Outlooks,
    ) -> Option<PauseCause> {
        let delivered = totals.of(Status::Delivered) + totals.of(Status::Read);
        let sample = Sample {
            sent: delivered + totals.of(Status::Sent).saturating_sub(totals.held_back),
            delivered,
            failures: totals.failures.clone(),
        };
        let restriction = self.note(outlooks);
        if record.life.state != BatchState::Running {
            self.outcomes.restart(sample);
            return None;
        }
        let is_limit = |it| matches!(record.advice(channels, it).resend, Resend::After(_));
        let by_outcomes = self.outcomes.judge(sample, &record.auto_pause, is_limit);
        let by_restriction = restriction.filter(|_| record.auto_pause.on_restriction);
        by_restriction.or(by_outcomes)
    }

    /// Counts new opt-outs, and returns a restriction that is new.
    fn note(&mut self, outlooks: &Outlooks) -> Option<PauseCause> {
        let mut cause = None;
        for (instance, outlook) in &outlooks.0 {
            let now = Seen {
                opt_outs: outlook.opt_outs,
                is_restricted: outlook.restriction.is_some() || outlook.is_rated_low,
            };
            let before = self.instances.insert(instance.id, now);
            let added = before.map(|before| now.opt_outs.saturating_sub(before.opt_outs));
            self.outcomes.add_opt_outs(added.unwrap_or(0));
            if now.is_restricted && !before.is_some_and(|before| before.is_restricted) {
                cause = Some(PauseCause {
                    rule: PauseRule::Restriction,
                    failure: outlook.restriction,
                    count: 0,
                    of: 0,
                });
            }
        }
        cause
    }
}
