//! Changes the name, the times and the rules of a batch that has not ended.

use std::sync::Arc;

use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::BatchRecord;
use zajil_model::batch::machine::{BatchSettings, Event};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::problem;
use zajil_storage::TotalsFilter;
use zajil_tasks::boxed;

use super::command::JOB_TIMEOUT;
use crate::Batches;
use crate::types::{BatchError, BatchUpdate};

impl Batches {
    /// Replaces the settings that a batch had in `record`. Returns when every instance has confirmed
    /// them, or is named as missing.
    ///
    /// # Errors
    /// `Field` if a setting cannot change now, `Outdated` if another command came first.
    #[boxed]
    pub async fn change(
        &self,
        record: &BatchRecord,
        settings: BatchSettings,
    ) -> Result<BatchUpdate, BatchError> {
        let (account, id, after) = (record.account, record.id, record.life().commands);
        self.ask_owner(
            id,
            ChangeBatch {
                account,
                id,
                settings,
                after,
            },
        )
        .await
    }
}

owner_request!(
    /// Asks the owner of a batch to replace its settings.
    pub struct ChangeBatch {
        account: AccountId,
        id: BatchId,
        settings: BatchSettings,
        /// The number of commands that the batch had when the caller read it, as in
        /// [`RunBatchCommand::after`](super::command::RunBatchCommand::after).
        after: u64,
    }

    #[number(37)]
    #[retry(Always)]
    #[timeout(JOB_TIMEOUT)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<BatchUpdate, BatchError> {
        let shared = Arc::clone(&batches.find(self.account, self.id).await?.shared);
        let record = shared.record();
        // While this is held, no upload adds the first rows.
        let mut no_upload = None;
        if record.changes_zones(&self.settings.rules) {
            no_upload = Arc::clone(&shared.upload).try_lock_owned().ok();
            let totals = batches
                .0
                .ports
                .queries
                .totals(TotalsFilter::of_batch(&record))
                .await?;
            if no_upload.is_none() || totals.sum() > 0 {
                return Err(zones_are_fixed(&record));
            }
        }
        let event = Event::Change(Box::new(self.settings), self.after);
        let update = batches
            .submit((self.account, self.id), self.after, event)
            .await;
        drop(no_upload);
        update
    }
);

fn zones_are_fixed(record: &BatchRecord) -> BatchError {
    let problem = match record.rules.hours {
        Some(_) => problem::zones_fixed(),
        None => problem::one_zone_needed(),
    };
    BatchError::Field(problem.at("sending_hours.time_zone"))
}
