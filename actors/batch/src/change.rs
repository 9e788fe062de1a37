//! Changes the name, the times and the rules of a batch that has not ended.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::order::Start;
use zajil_model::batch::{BatchRules, BatchState, CommandEffect};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::message::limits::check_due;
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

use super::command::JOB_TIMEOUT;
use super::create::check_end;
use super::job::BatchJob;
use super::{BatchError, BatchRecord, BatchUpdate, Batches, retry};

/// What can change after the creation of a batch. Texts and people cannot, because each row is
/// stored with its text: they need a [replacement](super::replace).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BatchSettings {
    pub name: String,
    pub start_at: Option<Timestamp>,
    pub deadline: Option<Timestamp>,
    pub rules: BatchRules,
}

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
        let (account, id, after) = (record.account, record.id, record.life.commands);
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
                .totals(record.totals_filter())
                .await?;
            if no_upload.is_none() || totals.sum() > 0 {
                return Err(zones_are_fixed(&record));
            }
        }
        let job = |reply| BatchJob::Change(Box::new(self.clone()), reply);
        let update = batches
            .run_job((self.account, self.id), self.after, job)
            .await;
        drop(no_upload);
        update
    }
);

impl ChangeBatch {
    pub(super) fn apply(
        &self,
        record: &mut BatchRecord,
        now: Timestamp,
    ) -> Result<CommandEffect, BatchError> {
        let (new, state) = (self.settings.clone(), record.life.state);
        if state.is_ended() {
            return Err(problem::batch_ended(state).into());
        }
        if new != record.settings() && self.after != record.life.commands {
            return Err(BatchError::Outdated);
        }
        if new.start_at != record.start_at {
            check_new_start(record, new.start_at, now)?;
        }
        let has_use_for_limit = state == BatchState::Draft || record.life.takes_rows();
        if new.rules.max_people != record.rules.max_people && !has_use_for_limit {
            return Err(problem::batch_started().at("max_people").into());
        }
        if (new.start_at, new.rules.end_at) != (record.start_at, record.rules.end_at) {
            check_end(
                new.rules.end_at,
                new.start_at.filter(|_| state == BatchState::Draft),
                now,
            )?;
        }
        if (new.start_at, new.rules.max_people) != (record.start_at, record.rules.max_people) {
            // A start that is being counted, or was refused, was meant for the former settings.
            record.life.counted_start = None;
            record.set_refused_start(None);
        }
        if let Some(order) = record
            .order
            .as_mut()
            .filter(|_| new.start_at != record.start_at)
        {
            // Above all, a draft that has lost its start time must not start at once.
            order.start = Start::Separate;
        }
        record.has_zones |= new.rules.needs_zones();
        (record.name, record.start_at, record.deadline) = (new.name, new.start_at, new.deadline);
        record.switch_auto_retry(new.rules.retry_declined);
        record.rules = new.rules;
        record.life.count_change();
        Ok(CommandEffect::Changed)
    }
}

impl BatchRecord {
    pub fn settings(&self) -> BatchSettings {
        BatchSettings {
            name: self.name.clone(),
            start_at: self.start_at,
            deadline: self.deadline,
            rules: self.rules.clone(),
        }
    }

    fn changes_zones(&self, new: &BatchRules) -> bool {
        match (&self.rules.hours, &new.hours) {
            (Some(old), Some(new)) => (old.by_recipient, old.zone) != (new.by_recipient, new.zone),
            _ => new.needs_zones() && !self.has_zones,
        }
    }
}

fn zones_are_fixed(record: &BatchRecord) -> BatchError {
    let problem = match record.rules.hours {
        Some(_) => problem::zones_fixed(),
        None => problem::one_zone_needed(),
    };
    BatchError::Field(problem.at("sending_hours.time_zone"))
}

fn check_new_start(
    record: &BatchRecord,
    at: Option<Timestamp>,
    now: Timestamp,
) -> Result<(), BatchError> {
    if record.life.state != BatchState::Draft {
        return Err(problem::batch_started().at("start_at").into());
    }
    let Some(at) = at else { return Ok(()) };
    // The batch is cancelled at a fixed age, so the limit counts from its creation.
    check_due("start_at", at, record.ttl_seconds, record.life.created_at)?;
    retry::check_start(record, at.max(now))
}
