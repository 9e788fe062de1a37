//! Deletes a group of contacts unless a batch needs it, and notes the deletion in the drafts that name
//! the group. Such a draft cannot start until it gets another audience or exclusion.

use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::order::Start;
use zajil_model::batch::{BatchState, CommandEffect};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::problem::{self, Problem};
use zajil_tasks::boxed;

use super::command::JOB_TIMEOUT;
use super::job::BatchJob;
use super::{BatchError, BatchRecord, BatchUpdate, Batches};

impl Batches {
    /// Deletes the name of a group, and with `clears` also takes its members out. The name goes last,
    /// so that an interrupted deletion can be repeated. `on_doubt` is called if the clearing fails.
    ///
    /// # Errors
    /// The group has no name, or a batch still needs it.
    #[boxed]
    pub async fn delete_group(
        &self,
        account: AccountId,
        group: i64,
        clears: bool,
        on_doubt: &(dyn Fn() + Sync),
    ) -> Result<(), Problem> {
        let ports = &self.0.ports;
        let named = ports.contacts.groups(account).await?;
        if !named.iter().any(|own| own.id == group) {
            return Err(problem::not_found());
        }
        if clears {
            ports.rows.disk_pressure().require_none()?;
        }
        self.release_group(account, group).await?;
        if clears {
            let cleared = ports.contacts.clear_group(account, group).await;
            cleared.inspect_err(|_| on_doubt())?;
        }
        Ok(ports.contacts.delete_group_name(account, group).await?)
    }

    async fn release_group(&self, account: AccountId, group: i64) -> Result<(), BatchError> {
        let mut records = self.active_records(account).await?;
        records.retain(|record| record.depends_on(group));
        if let Some(record) = records.iter().find(|record| !record.is_idle_draft()) {
            return Err(problem::group_in_use(record.id).into());
        }
        for id in records.iter().map(|record| record.id) {
            self.ask_owner(id, ReleaseGroup { account, id, group })
                .await?;
        }
        Ok(())
    }
}

owner_request!(
    /// Asks the owner of a draft to note that a group is being deleted.
    pub struct ReleaseGroup {
        account: AccountId,
        id: BatchId,
        group: i64,
    }

    // A repetition finds the note.
    #[number(345)]
    #[retry(Always)]
    #[timeout(JOB_TIMEOUT)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<BatchUpdate, BatchError> {
        let job = |reply| BatchJob::ReleaseGroup(self.group, reply);
        batches.run_job((self.account, self.id), 0, job).await
    }
);

impl BatchRecord {
    /// The draft may have been started or scheduled since the caller read it.
    pub(super) fn release_group(&mut self, group: i64) -> Result<CommandEffect, BatchError> {
        if !self.depends_on(group) {
            return Ok(CommandEffect::Unchanged);
        }
        if !self.is_idle_draft() {
            return Err(problem::group_in_use(self.id).into());
        }
        let sources = [&self.checked_audience(), &self.inherited.exclude];
        if sources.iter().any(|people| people.groups.contains(&group)) {
            self.deleted_groups.of_audience = Some(group);
        }
        if self.exclude.groups.contains(&group) {
            self.deleted_groups.of_exclusion = Some(group);
        }
        self.life.count_change();
        Ok(CommandEffect::Changed)
    }

    pub(super) fn why_group_stops(&self) -> Option<Problem> {
        let refusal = self.deleted_groups.refusal(self.id);
        refusal.filter(|_| self.life.state == BatchState::Draft)
    }

    /// Refuses the result of a job that starts or schedules a draft whose group was deleted.
    pub(super) fn check_groups_after(
        &self,
        job: &BatchJob,
        was: BatchState,
    ) -> Result<(), Problem> {
        let is_launched =
            was == BatchState::Draft && !self.is_idle_draft() && !self.life.state.is_ended();
        // A restore only learns what has happened already.
        let is_refused = is_launched && !matches!(job, BatchJob::Restore(..));
        let refusal = self.deleted_groups.refusal(self.id);
        refusal.filter(|_| is_refused).map_or(Ok(()), Err)
    }

    fn depends_on(&self, group: i64) -> bool {
        let named = [self.checked_audience(), self.checked_exclusions()];
        self.may_read_audience() && named.iter().any(|people| people.groups.contains(&group))
    }

    /// Whether the batch starts only on a further request. An unfinished replacement may still get the
    /// start time of the draft that it replaces, unless that draft could not be scheduled.
    fn is_idle_draft(&self) -> bool {
        self.life.state == BatchState::Draft
            && self.start_at.is_none()
            && !self.life.is_counting()
            && self
                .open_order()
                .is_none_or(|order| order.start == Start::Separate)
            && (self.replaces().is_none() || !self.deleted_groups.is_empty())
    }
}
