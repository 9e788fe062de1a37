//! Makes a new draft of the rows of an ended batch that can be sent again.
//!
//! The batch lists its [attempts](super::attempts), and that list changes together with the
//! creation of each retry. The retry then copies its rows like any other [order](crate::start::order).

use std::sync::Arc;

use zajil_actors_reading::BLOCK_ROWS;
use zajil_model::batch::BatchRecord;
use zajil_model::batch::attempts::MAX_ATTEMPTS;
use zajil_model::batch::machine::NewRetry;
use zajil_model::batch::retry::{Ending, MAX_RETRIES, RETRY_WITHIN, RetryOf, too_old};
use zajil_model::instance::Instance;
use zajil_model::message::Message;
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_storage::{MessageQueries, MessageRecord, WriteResult};
use zajil_tasks::boxed;

use crate::Batches;
use crate::definition::{notify, store};
use crate::types::BatchError;
use crate::upload::copy::{CopiedRow, CopyRows};

pub(super) mod automatic;
pub mod cancel;
mod options;
mod plan;

pub use options::RetryOption;
pub use plan::RetryPlan;

#[derive(Debug, Default)]
pub struct RetryRequest {
    pub endings: Vec<Ending>,
    pub start_at: Option<Timestamp>,
    /// If set, takes the place of the end of the batch.
    pub end_at: Option<Option<Timestamp>>,
    /// If empty: those of the batch that still exist.
    pub instances: Vec<Arc<Instance>>,
    /// As in [`Selection`](zajil_model::batch::retry::Selection).
    pub is_automatic: bool,
}

impl Batches {
    /// Creates the retry without rows, or returns the interrupted one.
    ///
    /// # Errors
    /// `NotPossible` if the plan has no rows, `Field` if `start_at` is too early or too late.
    #[boxed]
    pub async fn begin_retry(&self, plan: &RetryPlan) -> Result<BatchRecord, BatchError> {
        if let Some(interrupted) = &plan.interrupted {
            return Ok(BatchRecord::clone(interrupted));
        }
        let record = self.new_retry(plan).await?;
        if self.store().write(plan.rows_that_create(&record)).await? != WriteResult::Applied {
            return Err(BatchError::Outdated);
        }
        notify::upload_file(&self.0.ports, &record);
        Ok(record)
    }

    /// Returns the retry of a plan, and stores nothing.
    #[boxed]
    async fn new_retry(&self, plan: &RetryPlan) -> Result<BatchRecord, BatchError> {
        let (source, start_at) = (&*plan.source, plan.start_at);
        let now = self.0.ports.clock.now();
        let retry_of = check(plan, now)?;
        let retry = NewRetry {
            id: self.new_id(plan.id).await?,
            of: retry_of,
            senders: plan.senders.clone(),
            start_at,
            end_at: plan.end_at,
            is_automatic: plan.selection.is_automatic,
        };
        Ok(source.retry(retry, now))
    }

    /// Copies the rows that the retry does not have yet.
    #[boxed]
    pub async fn copy_retry(
        &self,
        plan: &RetryPlan,
        retry: &BatchRecord,
    ) -> Result<(), BatchError> {
        let (account, id) = (retry.account, retry.id);
        Box::pin(crate::attempts::link(
            self.store(),
            &plan.attempt(retry),
            plan.source.id,
            true,
        ))
        .await?;
        let now = self.0.ports.clock.now();
        crate::attempts::reminders::link(self.store(), retry, &retry.audience, now).await?;
        let progress = store::PROGRESS.row(id, ()).get(self.store()).await?;
        let copied = progress.and_then(|progress| progress.copied);
        let first = plan.rows.partition_point(|id| Some(*id) <= copied);
        for block in plan.rows[first..].chunks(BLOCK_ROWS) {
            let mut records = self.shown().messages(block).await?;
            self.restore_texts(&mut records).await?;
            let rows = records
                .iter()
                .flatten()
                .filter_map(|record| self.copy_of(plan, record))
                .collect();
            let (router, request) = (&self.0.ports.shard_router, CopyRows { account, id, rows });
            router.execute(id.shard(), request, self).await??;
        }
        Ok(())
    }

    /// A retry shares the cells of its list, so its rows begin with the texts that fit those cells.
    async fn restore_texts(&self, records: &mut [Option<MessageRecord>]) -> Result<(), BatchError> {
        let changed = records
            .iter_mut()
            .flatten()
            .filter(|row| row.state.has_changed_text);
        let (ids, changed): (Vec<_>, Vec<_>) = changed.map(|row| (row.id(), row)).unzip();
        let accepted = self.0.ports.as_accepted.messages(&ids).await?;
        for (row, accepted) in changed.into_iter().zip(accepted) {
            if let Some(accepted) = accepted {
                (row.chunk, row.index) = (accepted.chunk, accepted.index);
            }
        }
        Ok(())
    }

    fn copy_of(&self, plan: &RetryPlan, record: &MessageRecord) -> Option<CopiedRow> {
        if record.message().is_lost() {
            return None;
        }
        // Check again: a failed message may have been delivered meanwhile.
        self.due_at(plan, &record.state)?;
        // The original of an older retry's row is searched when its copy is sent.
        let own_id = plan.source.retry_of.is_none().then(|| record.id());
        Some(CopiedRow {
            source: record.id(),
            instance: plan.sender_of(record)?,
            message: Message {
                origin_at: Some(record.stored_since()),
                copy_of: record.message().copy_of.or(own_id),
                ..record.message().clone()
            },
            cohort: record.chunk.queue.cohort(),
        })
    }
}

fn check(plan: &RetryPlan, now: Timestamp) -> Result<RetryOf, BatchError> {
    if plan.rows.is_empty() {
        if let Some(why) = plan.why_left_to_follow_up() {
            return Err(BatchError::NotPossible(why));
        }
        let retries = plan.relatives.retries();
        let taken = retries.map(|retry| format!(" {}", problem::earlier_retry(retry.batch)));
        return Err(problem::retry_empty(String::from_iter(taken)).into());
    }
    check_count(plan)?;
    let (not_before, not_after) = (plan.not_before, not_after(&plan.source));
    if not_before > not_after {
        return Err(too_old().into());
    }
    if plan
        .start_at
        .is_some_and(|at| at.max(now) < not_before || at > not_after)
    {
        let from = not_before.max(now);
        return Err(problem::out_of_span(from, not_after)
            .in_field("start_at")
            .into());
    }
    plan.check_end(not_before)?;
    Ok(RetryOf {
        batch: plan.source.id,
        generation: plan.selection.generation,
        not_before,
        not_after,
        unknown_until: plan.takes_unknown().then_some(plan.selection.ended_by),
        once_left_out: plan.once_left_out,
        once_unknown: plan.once_unknown,
        is_automatic: false,
    })
}

fn check_count(plan: &RetryPlan) -> Result<(), BatchError> {
    let relatives = &plan.relatives;
    if relatives.retries().count() >= MAX_RETRIES || relatives.attempts.len() >= MAX_ATTEMPTS {
        return Err(problem::too_many_retries(MAX_RETRIES).into());
    }
    Ok(())
}

fn not_after(source: &BatchRecord) -> Timestamp {
    let own = source.life().created_at + RETRY_WITHIN;
    source.retry_of.map_or(own, |retry| retry.not_after)
}
