//! Makes a new draft of the rows of an ended batch that can be sent again.
//!
//! The batch keeps a list of its retries, which changes together with the creation of each. Only one
//! is copied at a time. If that is interrupted, the next request continues it.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_model::batch::audience::Audience;
use zajil_model::batch::retry::{Ending, MAX_RETRIES, RETRY_WITHIN, RetryOf, Selection};
use zajil_model::batch::{Batch, BatchCommand};
use zajil_model::id::BatchId;
use zajil_model::instance::Instance;
use zajil_model::message::Message;
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_storage::{MessageQueries, MessageRecord, Table, WriteResult};

use super::copy::{CopiedRow, CopyRows};
use super::create::{check_end, check_not_past};
use super::record::{BatchRecord, Duplicates};
use super::{BLOCK_ROWS, BatchError, BatchView, Batches, notify, store};
use crate::rows::{Kept, Personal, TypedTable};

mod copies;
pub(crate) mod follow_ups;
mod plan;

pub(super) use copies::Copies;
pub use plan::RetryPlan;

/// Oldest first. Only the last may be incomplete.
pub(crate) const RETRIES: TypedTable<BatchId, (), Vec<Retry>> = TypedTable::new(
    Table::Batches,
    "retries of a batch",
    Kept::With(&super::store::BATCHES.declaration),
    Personal::No,
)
.prefixed("retries");

#[derive(Debug, Default)]
pub struct RetryRequest {
    pub endings: Vec<Ending>,
    pub start_at: Option<Timestamp>,
    /// If empty: those of the batch that still exist.
    pub instances: Vec<Arc<Instance>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Retry {
    batch: BatchId,
    selection: Selection,
}

impl Batches {
    /// Creates the retry without rows, or returns the interrupted one.
    ///
    /// # Errors
    /// `NotPossible` if the plan has no rows, `Field` if `start_at` is too early or too late.
    pub async fn begin_retry(&self, plan: &RetryPlan) -> Result<BatchRecord, BatchError> {
        if let Some(interrupted) = &plan.interrupted {
            return Ok(BatchRecord::clone(interrupted));
        }
        let (ports, source, start_at) = (&self.0.ports, &*plan.source, plan.start_at);
        let now = ports.clock.now();
        let retry_of = check(plan, now)?;
        let mut rules = source.rules.clone();
        rules.end_at = rules.end_at.filter(|end| *end > now);
        check_not_past(start_at, now)?;
        check_end(rules.end_at, start_at, now)?;
        let record = BatchRecord {
            rules,
            id: ports.ids.allocate().await?,
            senders: plan.senders.clone(),
            start_at,
            deadline: None,
            // The upload of the first batch has decided about duplicates and exclusions.
            duplicates: Duplicates::Keep,
            exclude: Audience::default(),
            copying: Some(Audience::default()),
            life: Batch::draft(now),
            pause_cause: None,
            retry_of: Some(retry_of),
            ..source.clone()
        };
        let (batch, selection) = (record.id, plan.selection.clone());
        let mut retries = plan.earlier.clone();
        retries.push(Retry { batch, selection });
        let mut rows = store::new_rows(&record);
        let list = RETRIES.row(source.id, ());
        rows.push(list.replace(plan.version.clone(), &retries));
        if self.store().write(rows).await? != WriteResult::Applied {
            return Err(BatchError::Outdated);
        }
        notify::upload_file(ports, &record);
        Ok(record)
    }

    /// Copies the rows into the retry, and seals it.
    pub async fn fill_retry(
        &self,
        plan: &RetryPlan,
        retry: &BatchRecord,
    ) -> Result<BatchView, BatchError> {
        let (account, id) = (retry.account, retry.id);
        let progress = store::PROGRESS.row(id, ()).get(self.store()).await?;
        let copied = progress.and_then(|progress| progress.copied);
        let first = plan.rows.partition_point(|id| Some(*id) <= copied);
        for block in plan.rows[first..].chunks(BLOCK_ROWS) {
            let records = self.shown().messages(block).await?;
            let rows = records
                .iter()
                .flatten()
                .filter_map(|record| self.copy_of(plan, record))
                .collect();
            let (router, request) = (&self.0.ports.shard_router, CopyRows { account, id, rows });
            router.execute(id.shard(), request, self).await??;
        }
        match &retry.copying {
            Some(copying) => self.end_copy(retry, copying).await,
            None => Ok(self.command(account, id, BatchCommand::Seal).await?.view),
        }
    }

    pub async fn retries_of(&self, record: &BatchRecord) -> Result<Vec<BatchId>, BatchError> {
        if !record.life.state.is_ended() {
            return Ok(Vec::new());
        }
        let retries = RETRIES.row(record.id, ()).get(self.store()).await?;
        Ok(retries.iter().flatten().map(|retry| retry.batch).collect())
    }

    fn copy_of(&self, plan: &RetryPlan, record: &MessageRecord) -> Option<CopiedRow> {
        // Check again: a failed message may have been delivered meanwhile.
        self.due_at(plan, record)?;
        Some(CopiedRow {
            source: record.id(),
            instance: plan.sender_of(record)?,
            message: Message {
                origin_at: Some(record.stored_since()),
                ..record.message().clone()
            },
            zone: record.chunk.queue.zone(),
        })
    }
}

/// Refuses the start of a retry outside of its time.
pub(super) fn check_start(record: &BatchRecord, now: Timestamp) -> Result<(), BatchError> {
    match record.retry_of {
        Some(retry) if now < retry.not_before => {
            Err(problem::retry_too_soon(retry.not_before).into())
        }
        Some(retry) if now > retry.not_after => Err(too_old()),
        _ => Ok(()),
    }
}

fn check(plan: &RetryPlan, now: Timestamp) -> Result<RetryOf, BatchError> {
    if plan.rows.is_empty() {
        if let Some(why) = plan.why_left_to_follow_up() {
            return Err(BatchError::NotPossible(why));
        }
        let taken = plan
            .earlier
            .iter()
            .map(|retry| format!(" {}", problem::earlier_retry(retry.batch)));
        return Err(problem::retry_empty(String::from_iter(taken)).into());
    }
    if plan.earlier.len() >= MAX_RETRIES {
        return Err(problem::too_many_retries(MAX_RETRIES).into());
    }
    let (not_before, not_after) = (plan.not_before, not_after(&plan.source));
    if not_before > not_after {
        return Err(too_old());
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
    Ok(RetryOf {
        batch: plan.source.id,
        generation: plan.selection.generation,
        not_before,
        not_after,
    })
}

fn not_after(source: &BatchRecord) -> Timestamp {
    let own = source.life.created_at + RETRY_WITHIN;
    source.retry_of.map_or(own, |retry| retry.not_after)
}

fn too_old() -> BatchError {
    let days = RETRY_WITHIN.as_secs() / 86_400;
    BatchError::NotPossible(problem::retry_too_old(days))
}
