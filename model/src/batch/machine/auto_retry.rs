//! Plans, moves and cancels the [automatic retry](crate::batch::auto_retry) of a batch.

use crate::batch::auto_retry::{AutoRetry, RETRY_AFTER};
use crate::batch::{BatchRecord, BatchState, CommandEffect};
use crate::problem;
use crate::time::Timestamp;

/// What an attempt makes of a plan that is due.
#[derive(Clone, Debug)]
pub struct RetryStep {
    /// The step applies only while the retry is planned for this time.
    pub planned_at: Timestamp,
    /// `None` if nothing is left to retry.
    pub next: Option<AutoRetry>,
}

impl RetryStep {
    pub(super) fn apply(&self, record: &mut BatchRecord) -> CommandEffect {
        if record.retry_planned_at() != Some(self.planned_at) {
            return CommandEffect::Unchanged;
        }
        record.auto_retry.clone_from(&self.next);
        CommandEffect::Changed
    }
}

impl BatchRecord {
    /// Returns when the batch is going to retry its declined rows.
    pub fn retry_planned_at(&self) -> Option<Timestamp> {
        let planned_at = self.auto_retry.as_ref()?.planned_at();
        planned_at.filter(|_| self.life.state == BatchState::Finished)
    }

    /// Call this when the batch finishes. A restore may have refused the retry before.
    pub(super) fn plan_auto_retry(&mut self, now: Timestamp) {
        if self.auto_retry.is_none() {
            self.auto_retry = AutoRetry::after_finish(&self.rules, self.retry_of, now);
        }
    }

    /// Gives up a retry that the old installation may have made after the backup. The operator who
    /// confirms the batch is only asked what people have done.
    pub(super) fn doubt_auto_retry(&mut self, lost_until: Timestamp) {
        let sending = self.life.doubt.and_then(|doubt| doubt.due);
        let sending = sending.filter(|_| self.rules.retry_declined);
        let earliest = sending.map(|(from, _)| from + RETRY_AFTER);
        let earliest = self.retry_planned_at().or(earliest);
        if earliest.is_some_and(|at| at <= lost_until) {
            self.auto_retry = Some(AutoRetry::Refused(problem::auto_retry_restored()));
        }
    }

    /// Whether a cancel of the batch means its planned retry. Such a cancel can be repeated.
    pub(super) fn has_retry_to_cancel(&self) -> bool {
        self.retry_planned_at().is_some()
            || (self.life.state == BatchState::Finished && self.has_cancelled_retry())
    }

    pub(super) fn cancel_auto_retry(&mut self) -> CommandEffect {
        (self.auto_retry, self.rules.retry_declined) = (Some(AutoRetry::Cancelled), false);
        CommandEffect::Changed
    }

    /// Call this before the rules change. To take the rule from a retry, or to cancel a retry that
    /// has the rule, is to cancel the next one.
    pub(super) fn switch_auto_retry(&mut self, is_wanted: bool) {
        let is_refused = matches!(self.auto_retry, Some(AutoRetry::Refused(_)));
        if self.retry_of.is_some() && is_wanted != self.rules.retry_declined && !is_refused {
            self.auto_retry = (!is_wanted).then_some(AutoRetry::Cancelled);
        }
    }

    /// Whether a cancel of the batch also concerns the automatic retries of its campaign. Whoever
    /// discards a retry of their own does not mean those.
    pub fn shares_auto_retry(&self) -> bool {
        match self.retry_of {
            None => self.life.state.is_ended(),
            Some(_) => self.rules.retry_declined || self.auto_retry.is_some(),
        }
    }

    pub fn has_cancelled_retry(&self) -> bool {
        self.auto_retry == Some(AutoRetry::Cancelled)
    }

    /// Whether the batch plans a retry, or is going to when it finishes.
    pub fn may_retry_by_itself(&self) -> bool {
        if self.life.state.is_ended() {
            return self.retry_planned_at().is_some();
        }
        let plan = AutoRetry::after_finish(&self.rules, self.retry_of, self.life.created_at);
        self.auto_retry.is_none() && plan.is_some()
    }
}
