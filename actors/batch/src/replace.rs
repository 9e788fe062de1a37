//! Gives a draft another text, audience or exclusion, by replacing it with a new batch.
//!
//! A row is a message in the log, with its text filled in, so it cannot change. A replacement takes
//! three steps, and at no moment can both batches send:
//!
//! 1. The new batch is created and filled. It is marked as unfinished, so it cannot be started.
//! 2. The old batch gives way: its actor cancels it, unless it has begun or changed meanwhile. Its
//!    rows are discarded, so they appear in no event, total or list.
//! 3. The new batch gets the start time of the old one. If the old batch was sealed (closed to
//!    further rows), the new one is sealed too.
//!
//! An interruption before the second step leaves the old batch as it was. If the interruption comes
//! later, the next request that changes the old batch carries out the missing third step.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::audience::{Audience, Inherited};
use zajil_model::batch::{Batch, BatchCommand, BatchState, CommandEffect, DeletedGroups};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

use super::command::JOB_TIMEOUT;
use super::job::BatchJob;
use super::{BatchError, BatchRecord, BatchText, BatchUpdate, BatchView, Batches, Progress};

mod kept_rows;

pub use kept_rows::KeptRows;

/// Why another batch stands for this one. Stored from format 5 on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Replacement {
    /// This batch was cancelled, and the named one has taken its place.
    By(BatchId),
    /// This batch is meant to replace the named one, and has not taken over.
    Unfinished(BatchId),
}

/// What a replacement has in place of the old batch's own.
#[derive(Debug)]
pub struct Revision {
    pub text: BatchText,
    pub audience: Audience,
    pub exclude: Audience,
    pub deleted_groups: DeletedGroups,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum ReplaceStep {
    /// `commands` and `rows_received` are those of the batch when its replacement began.
    GiveWay {
        to: BatchId,
        commands: u64,
        rows_received: u64,
    },
    TakeOver {
        start_at: Option<Timestamp>,
        sealed: bool,
    },
}

impl Batches {
    /// Returns the draft that a change of this batch replaces. That is the batch itself, unless an
    /// earlier change was interrupted before its last step.
    ///
    /// # Errors
    /// `NotPossible` if the batch cannot be replaced.
    #[boxed]
    pub async fn replaceable(&self, record: &BatchRecord) -> Result<BatchView, BatchError> {
        let view = if let Some(Replacement::By(new)) = record.replacement
            && self.record(record.account, new).await?.replacement
                == Some(Replacement::Unfinished(record.id))
        {
            self.take_over(record, new).await?.view
        } else {
            self.get(record.account, record.id).await?
        };
        view.record.check_replaceable()?;
        Ok(view)
    }

    /// Creates the replacement of a draft, without rows.
    #[boxed]
    pub async fn begin_replacement(
        &self,
        old: &BatchRecord,
        revision: Revision,
    ) -> Result<BatchRecord, BatchError> {
        let mut record = BatchRecord {
            id: self.0.ports.ids.allocate().await?,
            earlier_draft: (revision.audience == old.audience).then_some(old.id),
            text: revision.text,
            audience: revision.audience,
            exclude: revision.exclude,
            deleted_groups: revision.deleted_groups,
            inherited: Inherited::default(),
            start_at: None,
            // The file of the batch is kept for a time that counts from the first creation.
            life: Batch::draft(old.life.created_at),
            is_spread: true,
            replacement: Some(Replacement::Unfinished(old.id)),
            ..old.clone()
        };
        record.set_refused_start(None);
        self.store_new(&record).await?;
        Ok(record)
    }

    /// Cancels the old draft, and lets its replacement take over.
    ///
    /// # Errors
    /// `Outdated` or `NotPossible` if the old batch has begun or changed, and stays.
    #[boxed]
    pub async fn end_replacement(
        &self,
        old: &BatchView,
        new: BatchId,
    ) -> Result<BatchUpdate, BatchError> {
        let (account, id) = (old.record.account, old.record.id);
        let step = ReplaceStep::GiveWay {
            to: new,
            commands: old.record.life.commands,
            rows_received: old.progress.rows_received,
        };
        let replaced = self
            .ask_owner(id, ReplaceBatch { account, id, step })
            .await?;
        self.take_over(&replaced.view.record, new).await
    }

    /// Returns a batch, or the one that has taken its place. So an audience that names a draft
    /// still means the same campaign after a change of that draft.
    pub(super) async fn current_record(
        &self,
        account: AccountId,
        id: BatchId,
    ) -> Result<BatchRecord, BatchError> {
        let mut record = self.record(account, id).await?;
        while let Some(new) = record.replaced_by() {
            record = self.record(account, new).await?;
        }
        Ok(record)
    }

    async fn take_over(&self, old: &BatchRecord, id: BatchId) -> Result<BatchUpdate, BatchError> {
        let step = ReplaceStep::TakeOver {
            start_at: old.start_at,
            sealed: old.life.sealed,
        };
        let account = old.account;
        self.ask_owner(id, ReplaceBatch { account, id, step }).await
    }
}

owner_request!(
    /// Asks the owner of a batch to apply a step of a replacement.
    pub struct ReplaceBatch {
        account: AccountId,
        id: BatchId,
        step: ReplaceStep,
    }

    // A repetition finds its step done.
    #[number(301)]
    #[retry(Always)]
    #[timeout(JOB_TIMEOUT)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<BatchUpdate, BatchError> {
        let shared = Arc::clone(&batches.find(self.account, self.id).await?.shared);
        // Rows that arrived during the step would be in neither batch.
        let _no_upload = shared.upload.lock().await;
        let job = |reply| BatchJob::Replace(self.step, reply);
        batches.run_job((self.account, self.id), 0, job).await
    }
);

impl ReplaceStep {
    pub(super) fn apply(
        self,
        record: &mut BatchRecord,
        progress: Progress,
        now: Timestamp,
    ) -> Result<CommandEffect, BatchError> {
        match (self, record.replacement) {
            (
                Self::GiveWay {
                    to,
                    commands,
                    rows_received,
                },
                _,
            ) if record.replaced_by() != Some(to) => {
                record.check_replaceable()?;
                if (commands, rows_received) != (record.life.commands, progress.rows_received) {
                    return Err(BatchError::Outdated);
                }
                record.life.cancel(now)?;
                record.replacement = Some(Replacement::By(to));
            }
            (Self::TakeOver { start_at, sealed }, Some(Replacement::Unfinished(_))) => {
                (record.start_at, record.life.sealed) = (start_at, sealed);
                record.replacement = None;
            }
            _ => return Ok(CommandEffect::Unchanged),
        }
        record.life.count_change();
        Ok(CommandEffect::Changed)
    }
}

impl BatchRecord {
    pub const fn replaced_by(&self) -> Option<BatchId> {
        match self.replacement {
            Some(Replacement::By(new)) => Some(new),
            _ => None,
        }
    }

    /// Returns the draft whose place this batch is about to take.
    pub(super) const fn replaces(&self) -> Option<BatchId> {
        match self.replacement {
            Some(Replacement::Unfinished(old)) => Some(old),
            _ => None,
        }
    }

    /// Refuses a batch for which another one stands. If its rows were sent, by a start, a retry or
    /// an audience, people would get both batches.
    pub fn check_not_replaced(&self) -> Result<(), Problem> {
        match self.replacement {
            Some(Replacement::By(new)) => Err(problem::batch_replaced(new)),
            Some(Replacement::Unfinished(old)) => Err(problem::replacement_unfinished(old)),
            None => Ok(()),
        }
    }

    /// Also refuses the cancel of a replaced batch, which would succeed while its replacement
    /// sends.
    pub(super) fn check_job_of_replacement(&self, job: &BatchJob) -> Result<(), Problem> {
        match job {
            BatchJob::Command(BatchCommand::Cancel, ..) if self.replaced_by().is_none() => Ok(()),
            BatchJob::Command(..) | BatchJob::Change(..) => self.check_not_replaced(),
            _ => Ok(()),
        }
    }

    fn check_replaceable(&self) -> Result<(), BatchError> {
        self.check_not_replaced()?;
        self.check_confirmed()?;
        self.check_complete()?;
        let problem = match self.life.state {
            state if state.is_ended() => problem::batch_ended(state),
            state if state != BatchState::Draft || self.life.is_counting() => {
                problem::batch_begun()
            }
            _ if self.retry_of.is_some() => problem::retry_not_replaceable(),
            _ => return Ok(()),
        };
        Err(problem.into())
    }
}
