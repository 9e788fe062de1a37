//! Gives a draft another text, audience or exclusion, by replacing it with a new batch.
//!
//! A row is a message in the log, with its text filled in, so all rows change. The new batch has an
//! [order](crate::start::order) with three steps, and at no moment can both batches send:
//!
//! 1. The new batch is filled. It is marked as unfinished, so it cannot be started.
//! 2. The old batch gives way: its actor cancels it, unless it has begun or changed meanwhile. Its
//!    rows are discarded, so they appear in no event, total or list. If it stays, the new batch is
//!    cancelled instead.
//! 3. The new batch takes over, with its start time.

use std::sync::Arc;

use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::BatchRecord;
use zajil_model::batch::machine::{Event, PlannedBatch, ReplaceStep, Revision};
use zajil_model::batch::order::Predecessor;
use zajil_model::id::{AccountId, BatchId};
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

use super::command::JOB_TIMEOUT;
use crate::Batches;
use crate::definition::store;
use crate::types::{BatchError, BatchUpdate, BatchView};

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
        let id = self.new_id(id).await?;
        Ok(PlannedBatch::revised(
            &view.record,
            view.progress,
            id,
            revision,
        ))
    }

    /// Cancels the old draft in favour of a batch that has all its rows.
    ///
    /// # Errors
    /// `NotPossible` if the old batch stays: it has begun or changed, or nobody would be left.
    #[boxed]
    pub(crate) async fn displace(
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
    pub(crate) async fn current_record(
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
    pub(crate) async fn take_over(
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
        batches
            .submit((self.account, self.id), 0, Event::Replace(self.step))
            .await
    }
);
