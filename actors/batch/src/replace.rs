//! Gives a draft another text, audience or exclusion, by replacing it with a new batch.
//!
//! A row is a message in the log, with its text filled in, so it cannot change. The new batch has an
//! [order](super::order) with three steps, and at no moment can both batches send:
//!
//! 1. The new batch is filled. It is marked as unfinished, so it cannot be started.
//! 2. The old batch gives way: its actor cancels it, unless it has begun or changed meanwhile. Its
//!    rows are discarded, so they appear in no event, total or list. If it stays, the new batch is
//!    cancelled instead.
//! 3. The new batch takes over, with its start time.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::audience::{Audience, Inherited};
use zajil_model::batch::order::{Kept, Order, Predecessor, Source, Start};
use zajil_model::batch::{Batch, BatchCommand, BatchState, CommandEffect, DeletedGroups};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

use super::command::JOB_TIMEOUT;
use super::job::BatchJob;
use super::{
    BatchError, BatchRecord, BatchText, BatchUpdate, BatchView, Batches, PlannedBatch, Progress,
    store,
};

mod kept_rows;

pub(super) use kept_rows::KeptRows;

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
    pub people: KeptPeople,
    /// Whether the new batch starts if the old one has. Only a pause for old values ends.
    pub resumes: bool,
}

/// Which rows of the old batch a replacement keeps. Rows of earlier batches are always read again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeptPeople {
    /// Nobody who has joined a group since is added.
    All,
    /// The groups are read again, for those who now belong.
    OfLists,
    Nobody,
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
    /// Returns a batch that is about to be replaced.
    ///
    /// # Errors
    /// `NotPossible` if the batch cannot be replaced.
    #[boxed]
    pub async fn replaceable(&self, record: &BatchRecord) -> Result<BatchView, BatchError> {
        let view = self.get(record.account, record.id).await?;
        view.record.check_replaceable()?;
        Ok(view)
    }

    /// Plans a batch that differs from a draft only by the revision. Without an `id`, it gets a new
    /// one.
    #[boxed]
    pub async fn plan_replacement(
        &self,
        view: &BatchView,
        id: Option<BatchId>,
        revision: Revision,
    ) -> Result<PlannedBatch, BatchError> {
        let (old, people) = (&*view.record, revision.people);
        let kept = (people != KeptPeople::Nobody).then_some(Kept {
            batch: old.id,
            with_groups: people == KeptPeople::All,
        });
        let to_read = match people {
            KeptPeople::All => revision.audience.only_batches(),
            KeptPeople::OfLists | KeptPeople::Nobody => revision.audience.clone(),
        };
        let is_draft = old.life.state == BatchState::Draft;
        let mut record = BatchRecord {
            id: self.new_id(id).await?,
            text: revision.text,
            audience: revision.audience,
            exclude: revision.exclude,
            deleted_groups: revision.deleted_groups,
            inherited: Inherited::default(),
            start_at: old.start_at.filter(|_| is_draft),
            // The file of the batch is kept for a time that counts from the first creation.
            life: Batch::draft(old.life.created_at),
            is_spread: true,
            pause_cause: None,
            copies: 0,
            copy_failure: None,
            ..old.clone()
        };
        record.set_refused_start(None);
        let order = Order {
            source: Source::Audience(kept, to_read),
            seals: old.life.sealed,
            start: if is_draft || !revision.resumes {
                Start::Separate
            } else if old.is_paused_by_values() {
                Start::Wanted
            } else {
                Start::Paused
            },
            replaces: Some(record.prepare_to_replace(view, false)),
        };
        Ok(PlannedBatch { record, order })
    }

    /// Cancels the old draft in favour of a batch that has all its rows.
    ///
    /// # Errors
    /// `NotPossible` if the old batch stays: it has begun or changed, or nobody would be left.
    #[boxed]
    pub(super) async fn displace(
        &self,
        new: &BatchRecord,
        old: Predecessor,
    ) -> Result<(), BatchError> {
        let mut people = [0; 2];
        for (count, id) in people.iter_mut().zip([old.batch, new.id]) {
            let progress = store::PROGRESS.row(id, ()).get(self.store()).await?;
            *count = progress.unwrap_or_default().without_withdrawn().accepted;
        }
        if people[0] > 0 && people[1] == 0 {
            return Err(problem::nobody_left().into());
        }
        let step = ReplaceStep::GiveWay {
            to: new.id,
            commands: old.commands,
            rows_received: old.rows_received,
        };
        let (account, id) = (new.account, old.batch);
        match self.ask_owner(id, ReplaceBatch { account, id, step }).await {
            Err(BatchError::Outdated) => Err(problem::batch_outdated().into()),
            replaced => replaced.map(drop),
        }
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

    /// The third step, for a batch whose order is not stored.
    #[boxed]
    pub(super) async fn take_over(
        &self,
        new: &BatchRecord,
        start_at: Option<Timestamp>,
        sealed: bool,
    ) -> Result<(), BatchError> {
        let (account, id, step) = (
            new.account,
            new.id,
            ReplaceStep::TakeOver { start_at, sealed },
        );
        self.ask_owner(id, ReplaceBatch { account, id, step })
            .await
            .map(drop)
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
                // A batch that is paused at its start has sent nothing, like a draft.
                record.life.started_at = None;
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

    /// Whether the batch was cancelled as a draft, and no other stands for it.
    pub(super) fn was_given_up(&self) -> bool {
        let life = &self.life;
        life.state == BatchState::Cancelled
            && life.started_at.is_none()
            && self.replacement.is_none()
    }

    /// Marks a new batch as the unfinished replacement of a draft. Its start time waits in the
    /// result. Unless it has a new list, the same audience keeps what the draft knows of its people.
    pub(super) fn prepare_to_replace(&mut self, old: &BatchView, has_list: bool) -> Predecessor {
        let batch = old.record.id;
        self.replacement = Some(Replacement::Unfinished(batch));
        self.earlier_draft = (self.audience == old.record.audience && !has_list).then_some(batch);
        Predecessor {
            batch,
            commands: old.record.life.commands,
            rows_received: old.progress.rows_received,
            start_at: self.start_at.take(),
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
            BatchState::Paused if self.pauses_for_old_values() => return Ok(()),
            state if state != BatchState::Draft || self.life.is_counting() => {
                problem::batch_begun()
            }
            _ if self.retry_of.is_some() => problem::retry_not_replaceable(),
            _ => return Ok(()),
        };
        Err(problem.into())
    }
}
