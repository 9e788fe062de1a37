//! Carries out the [automatic retry](zajil_model::batch::auto_retry) of a finished batch.
//!
//! The batch keeps its actor, and its row among the unfinished batches, as long as it plans a
//! retry. When the retry is due, a task of the actor chooses the rows. The actor then stores the end
//! of the plan and the new retry in one write, so neither a crash nor a cancel can come between
//! them. The retry has an [order](crate::start::order), which copies its rows and starts it.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::batch::BatchRecord;
use zajil_model::batch::auto_retry::{AutoRetry, DeclinedWaits};
use zajil_model::batch::machine::{Event, RetryStep};
use zajil_model::id::BatchId;
use zajil_model::message::advice::Resend;
use zajil_model::problem::{self, Problem, code};
use zajil_model::time::Timestamp;
use zajil_storage::RowWrite;
use zajil_tasks::{AbortOnDrop, boxed};

use super::{RetryRequest, not_after};
use crate::Batches;
use crate::types::BatchError;

/// Pause after an attempt that has met an obstacle. A person must remove most obstacles, and each
/// attempt may read all failed rows.
const AFTER_OBSTACLE: Duration = Duration::from_mins(5);

/// Pause before the next attempt if the result of an attempt cannot be stored.
const AFTER_FAILURE: Duration = Duration::from_secs(30);

/// What an attempt has chosen to do.
#[derive(Debug, Default)]
struct Choice {
    /// `None` if nothing is left to retry.
    next: Option<AutoRetry>,
    /// The new retry, with the rows that create it.
    created: Option<(BatchId, Vec<RowWrite>)>,
}

impl Batches {
    /// Begins an attempt if the planned retry is due, and no attempt is running.
    pub(crate) fn follow_auto_retry(
        &self,
        record: Arc<BatchRecord>,
        running: &mut Option<AbortOnDrop<()>>,
    ) {
        running.take_if(|task| task.is_finished());
        let now = self.0.ports.clock.now();
        if let Some(planned_at) = record.retry_planned_at().filter(|at| *at <= now)
            && running.is_none()
            // A carry-over may still bring the retry, or the outcomes of its rows.
            && !self.0.ports.instances.is_sending_held()
        {
            let batches = self.clone();
            *running = Some(AbortOnDrop::new(self.0.ports.tracker.spawn(async move {
                if let Err(error) = batches.attempt_auto_retry(&record, planned_at).await {
                    tracing::warn!(batch = %record.id, %error, "cannot make the planned retry of a campaign; retrying");
                    tokio::time::sleep(AFTER_FAILURE).await;
                }
            })));
        }
    }

    #[boxed]
    async fn attempt_auto_retry(
        &self,
        record: &BatchRecord,
        planned_at: Timestamp,
    ) -> Result<(), BatchError> {
        let choice = self
            .choose_step(record)
            .await
            .unwrap_or_else(|error| Choice {
                next: Some(after_error(record, error, self.0.ports.clock.now())),
                created: None,
            });
        let (next, (created, rows)) = (choice.next, choice.created.unzip());
        let event = Event::AutoRetry(Box::new(RetryStep { planned_at, next }));
        let rows = rows.unwrap_or_default();
        self.submit_with((record.account, record.id), 0, event, rows)
            .await?;
        if let Some(id) = created {
            // This starts the actor of the retry. Otherwise, the next search for work does.
            self.view_after_order(record.account, id).await.ok();
        }
        Ok(())
    }

    /// Stores nothing.
    #[boxed]
    async fn choose_step(&self, record: &BatchRecord) -> Result<Choice, BatchError> {
        if !self.has_declined_rows(record).await? {
            return Ok(Choice::default());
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
            return Ok(Choice::default());
        }
        let (now, end_at) = (self.0.ports.clock.now(), record.rules.end_at);
        let rest_due_at = plan.waiting.map(|(_, until)| until);
        let waits = DeclinedWaits {
            finished_at: record.life().ended_at.unwrap_or(now),
            end_at,
            has_due_rows: plan.not_before <= now,
            last_due_at: rest_due_at.unwrap_or(plan.not_before),
        };
        let wait = waits.wait_until(now);
        let mut created = None;
        if wait.is_none() {
            let retry = self.new_retry(&plan).await?;
            created = Some((retry.id, plan.rows_that_create(&retry)));
        }
        let next = wait.or(rest_due_at).map(|at| AutoRetry::at(at, end_at));
        Ok(Choice { next, created })
    }

    async fn has_declined_rows(&self, record: &BatchRecord) -> Result<bool, BatchError> {
        let failures = self.totals(record).await?.failures;
        let channels = self.0.ports.directory.channels();
        let resend = |failure| channels.advice(record.transport(), failure).resend;
        let mut kinds = failures.iter();
        Ok(kinds.any(|kind| matches!(resend(kind.failure), Resend::After(_))))
    }
}

/// The plan waits for an obstacle that can pass, as long as the batch is young enough for a retry.
fn after_error(record: &BatchRecord, error: BatchError, now: Timestamp) -> AutoRetry {
    let is_refusal = matches!(error, BatchError::Field(_) | BatchError::NotPossible(_));
    let why = Problem::from(error);
    let awaits_person = record.life().doubt.is_some()
        || [code::RETRY_EXISTS, code::FOLLOW_UP_INCOMPLETE].contains(&why.code());
    if (is_refusal && !awaits_person) || now > not_after(record) {
        return AutoRetry::Refused(why);
    }
    AutoRetry::Planned {
        at: now + AFTER_OBSTACLE,
        obstacle: Some(why),
    }
}
