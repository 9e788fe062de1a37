//! Carries out the [automatic retry](zajil_model::batch::auto_retry) of a finished batch.
//!
//! The batch keeps its actor, and its row among the unfinished batches, as long as it plans a
//! retry. When the retry is due, a task of the actor chooses the rows. The actor then stores the end
//! of the plan and the new retry in one write, so neither a crash nor a cancel can come between
//! them. The retry has an [order](crate::order), which copies its rows and starts it.

use std::time::Duration;

use zajil_model::advice::Resend;
use zajil_model::batch::auto_retry::{AutoRetry, DeclinedWaits, RETRY_AFTER};
use zajil_model::batch::order::{Order, Start};
use zajil_model::batch::{BatchState, CommandEffect};
use zajil_model::id::BatchId;
use zajil_model::problem::{self, Problem, code};
use zajil_model::time::Timestamp;
use zajil_storage::RowWrite;
use zajil_tasks::{AbortOnDrop, boxed};

use super::{RetryRequest, not_after};
use crate::actor::BatchActor;
use crate::job::BatchJob;
use crate::{BatchError, BatchRecord, Batches};

/// Pause after an attempt that has met an obstacle. A person must remove most obstacles, and each
/// attempt may read all failed rows.
const AFTER_OBSTACLE: Duration = Duration::from_mins(5);

/// Pause before the next attempt if the result of an attempt cannot be stored.
const AFTER_FAILURE: Duration = Duration::from_secs(30);

/// What an attempt makes of a plan that is due.
#[derive(Clone, Debug)]
pub(crate) struct RetryStep {
    /// The step applies only while the retry is planned for this time.
    planned_at: Timestamp,
    /// `None` if nothing is left to retry.
    next: Option<AutoRetry>,
    /// The new retry, with the rows that create it.
    created: Option<(BatchId, Vec<RowWrite>)>,
}

impl RetryStep {
    pub(crate) fn apply(&self, record: &mut BatchRecord) -> CommandEffect {
        if record.retry_planned_at() != Some(self.planned_at) {
            return CommandEffect::Unchanged;
        }
        record.auto_retry.clone_from(&self.next);
        CommandEffect::Changed
    }

    pub(crate) fn rows(&self) -> &[RowWrite] {
        match &self.created {
            Some((_, rows)) => rows,
            None => &[],
        }
    }
}

impl BatchRecord {
    /// Returns when the batch is going to retry its declined rows.
    pub fn retry_planned_at(&self) -> Option<Timestamp> {
        let planned_at = self.auto_retry.as_ref()?.planned_at();
        planned_at.filter(|_| self.life.state == BatchState::Finished)
    }

    /// Call this when the batch finishes. A restore may have refused the retry before.
    pub(crate) fn plan_auto_retry(&mut self, now: Timestamp) {
        if self.auto_retry.is_none() {
            self.auto_retry = AutoRetry::after_finish(&self.rules, self.retry_of, now);
        }
    }

    /// Gives up a retry that the old installation may have made after the backup. The operator who
    /// confirms the batch is only asked what people have done.
    pub(crate) fn doubt_auto_retry(&mut self, lost_until: Timestamp) {
        let sending = self.life.doubt.and_then(|doubt| doubt.due);
        let sending = sending.filter(|_| self.rules.retry_declined);
        let earliest = sending.map(|(from, _)| from + RETRY_AFTER);
        let earliest = self.retry_planned_at().or(earliest);
        if earliest.is_some_and(|at| at <= lost_until) {
            self.auto_retry = Some(AutoRetry::Refused(problem::auto_retry_restored()));
        }
    }
}

impl BatchActor {
    /// Begins an attempt if the planned retry is due, and no attempt is running.
    pub(crate) fn follow_auto_retry(&self, running: &mut Option<AbortOnDrop<()>>) {
        running.take_if(|task| task.is_finished());
        let (record, now) = (self.shared.record(), self.ports.clock.now());
        if let Some(planned_at) = record.retry_planned_at().filter(|at| *at <= now)
            && running.is_none()
            // A carry-over may still bring the retry, or the outcomes of its rows.
            && !self.ports.instances.is_sending_held()
            && let Some(batches) = self.batches.upgrade()
        {
            let batches = Batches(batches);
            *running = Some(AbortOnDrop::new(self.ports.tracker.spawn(async move {
                if let Err(error) = batches.attempt_auto_retry(&record, planned_at).await {
                    tracing::warn!(batch = %record.id, %error, "cannot make the planned retry of a campaign; retrying");
                    tokio::time::sleep(AFTER_FAILURE).await;
                }
            })));
        }
    }
}

impl Batches {
    #[boxed]
    async fn attempt_auto_retry(
        &self,
        record: &BatchRecord,
        planned_at: Timestamp,
    ) -> Result<(), BatchError> {
        let mut step = RetryStep {
            planned_at,
            next: None,
            created: None,
        };
        if let Err(error) = self.choose_step(record, &mut step).await {
            step.next = Some(after_error(record, error, self.0.ports.clock.now()));
        }
        let job = |reply| BatchJob::AutoRetry(Box::new(step.clone()), reply);
        Box::pin(self.run_job((record.account, record.id), 0, job)).await?;
        if let Some((id, _)) = step.created {
            // This starts the actor of the retry. Otherwise, the next search for work does.
            self.view_after_order(record.account, id).await.ok();
        }
        Ok(())
    }

    /// Fills in the step, and stores nothing.
    #[boxed]
    async fn choose_step(
        &self,
        record: &BatchRecord,
        step: &mut RetryStep,
    ) -> Result<(), BatchError> {
        if !self.has_declined_rows(record).await? {
            return Ok(());
        }
        let request = RetryRequest {
            is_automatic: true,
            ..RetryRequest::default()
        };
        let plan = self
            .plan_retry((record.account, record.id), request)
            .await?;
        if let Some(other) = &plan.interrupted {
            return Err(problem::retry_exists(other.id).into());
        }
        if plan.rows.is_empty() {
            return Ok(());
        }
        let (now, end_at) = (self.0.ports.clock.now(), record.rules.end_at);
        let rest_due_at = plan.waiting.map(|(_, until)| until);
        let waits = DeclinedWaits {
            finished_at: record.life.ended_at.unwrap_or(now),
            end_at,
            has_due_rows: plan.not_before <= now,
            last_due_at: rest_due_at.unwrap_or(plan.not_before),
        };
        let wait = waits.wait_until(now);
        if wait.is_none() {
            let mut retry = self.new_retry(&plan).await?;
            retry.order = Some(Box::new(Order {
                start: Start::Wanted,
                ..Order::retry()
            }));
            step.created = Some((retry.id, plan.rows_that_create(&retry)));
        }
        step.next = wait.or(rest_due_at).map(|at| AutoRetry::at(at, end_at));
        Ok(())
    }

    async fn has_declined_rows(&self, record: &BatchRecord) -> Result<bool, BatchError> {
        let failures = self.totals(record).await?.failures;
        let channels = self.0.ports.directory.channels();
        let resend = |failure| record.advice(channels, failure).resend;
        let mut kinds = failures.iter();
        Ok(kinds.any(|kind| matches!(resend(kind.failure), Resend::After(_))))
    }
}

/// The plan waits for an obstacle that can pass, as long as the batch is young enough for a retry.
fn after_error(record: &BatchRecord, error: BatchError, now: Timestamp) -> AutoRetry {
    let is_refusal = matches!(error, BatchError::Field(_) | BatchError::NotPossible(_));
    let why = Problem::from(error);
    let awaits_person = record.life.doubt.is_some()
        || [code::RETRY_EXISTS, code::FOLLOW_UP_INCOMPLETE].contains(&why.code());
    if (is_refusal && !awaits_person) || now > not_after(record) {
        return AutoRetry::Refused(why);
    }
    AutoRetry::Planned {
        at: now + AFTER_OBSTACLE,
        obstacle: Some(why),
    }
}
