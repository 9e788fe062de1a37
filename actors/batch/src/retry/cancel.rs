//! Shows and cancels the automatic retry of a campaign, whichever of its attempts plans it.
//!
//! Each attempt stores only its own plan. So a cancel goes to every attempt that may still retry.

use zajil_actors_runtime::Barrier;
use zajil_model::batch::auto_retry::AutoRetry;
use zajil_model::batch::{BatchCommand, BatchState, CommandEffect};
use zajil_tasks::boxed;

use crate::{BatchError, BatchRecord, BatchUpdate, Batches};

/// How often a cancel reads the attempts. An attempt may finish or create its retry meanwhile, and
/// the last round only finds that nothing is left.
const MAX_ROUNDS: usize = 5;

impl BatchRecord {
    /// Whether a cancel of the batch means its planned retry. Such a cancel can be repeated.
    pub(crate) fn has_retry_to_cancel(&self) -> bool {
        self.retry_planned_at().is_some()
            || (self.life.state == BatchState::Finished && self.has_cancelled_retry())
    }

    pub(crate) fn cancel_auto_retry(&mut self) -> CommandEffect {
        (self.auto_retry, self.rules.retry_declined) = (Some(AutoRetry::Cancelled), false);
        CommandEffect::Changed
    }

    /// Call this before the rules change. To take the rule from a retry is to cancel the next one.
    pub(crate) fn switch_auto_retry(&mut self, is_wanted: bool) {
        let is_refused = matches!(self.auto_retry, Some(AutoRetry::Refused(_)));
        if self.retry_of.is_some() && is_wanted != self.rules.retry_declined && !is_refused {
            self.auto_retry = (!is_wanted).then_some(AutoRetry::Cancelled);
        }
    }

    /// Whether a cancel of the batch also concerns the plans of other attempts. Whoever discards a
    /// retry of their own does not mean those.
    pub(crate) fn shares_auto_retry(&self) -> bool {
        match self.retry_of {
            None => self.life.state.is_ended(),
            Some(_) => self.rules.retry_declined || self.auto_retry.is_some(),
        }
    }

    fn has_cancelled_retry(&self) -> bool {
        self.auto_retry == Some(AutoRetry::Cancelled)
    }

    /// Whether the batch plans a retry, or is going to when it finishes.
    fn may_retry_by_itself(&self) -> bool {
        if self.life.state.is_ended() {
            return self.retry_planned_at().is_some();
        }
        let plan = AutoRetry::after_finish(&self.rules, self.retry_of, self.life.created_at);
        self.auto_retry.is_none() && plan.is_some()
    }
}

impl Batches {
    /// Returns the attempt whose `auto_retry` stands for its campaign: the one with the next plan,
    /// or else the newest one that says why there is none, or that has yet to make its plan.
    #[boxed]
    pub async fn holder_of_auto_retry(
        &self,
        record: &BatchRecord,
    ) -> Result<Option<BatchRecord>, BatchError> {
        let attempts = self.with_retries(record).await?;
        let next = attempts
            .iter()
            .filter(|attempt| attempt.retry_planned_at().is_some())
            .min_by_key(|attempt| attempt.retry_planned_at());
        let newest = attempts
            .iter()
            .rfind(|attempt| attempt.auto_retry.is_some() || attempt.may_retry_by_itself());
        Ok(next.or(newest).cloned())
    }

    /// Cancels a batch, and all automatic retries of its campaign that are not created yet.
    #[boxed]
    pub(crate) async fn cancel_with_auto_retry(
        &self,
        record: &BatchRecord,
    ) -> Result<BatchUpdate, BatchError> {
        let own = self.command_with_limit(record, BatchCommand::Cancel, None);
        let own = own.await;
        let is_cancelled = self.end_auto_retry(record).await?;
        if is_cancelled && matches!(own, Err(BatchError::WrongState(_))) {
            return Ok(BatchUpdate {
                view: self.get(record.account, record.id).await?,
                barrier: Barrier::confirmed(),
            });
        }
        own
    }

    /// Returns whether this request or an earlier one has cancelled anything.
    #[boxed]
    async fn end_auto_retry(&self, record: &BatchRecord) -> Result<bool, BatchError> {
        let mut refusal = BatchError::Outdated;
        for _ in 0..MAX_ROUNDS {
            let current = self.record(record.account, record.id).await?;
            let mut attempts = self.with_retries(&current).await?;
            if !attempts.iter().any(BatchRecord::may_retry_by_itself) {
                return Ok(attempts.iter().any(BatchRecord::has_cancelled_retry));
            }
            attempts.retain(BatchRecord::may_retry_by_itself);
            for attempt in &attempts {
                match self.end_own_retry(attempt).await {
                    // The attempt may have changed since it was read.
                    Err(
                        error @ (BatchError::Outdated
                        | BatchError::WrongState(_)
                        | BatchError::NotPossible(_)),
                    ) => refusal = error,
                    ended => ended?,
                }
            }
        }
        Err(refusal)
    }

    /// An attempt that has not ended goes on sending.
    #[boxed]
    async fn end_own_retry(&self, attempt: &BatchRecord) -> Result<(), BatchError> {
        if attempt.life.state.is_ended() {
            self.command_with_limit(attempt, BatchCommand::Cancel, None)
                .await?;
        } else {
            let mut settings = attempt.settings();
            settings.rules.retry_declined = false;
            self.change(attempt, settings).await?;
        }
        Ok(())
    }
}
