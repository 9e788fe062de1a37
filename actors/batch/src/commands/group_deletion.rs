//! Deletes a group of contacts unless a batch needs it, and notes the deletion in the drafts that name
//! the group. Such a draft cannot start until it gets another audience or exclusion.

use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::machine::Event;
use zajil_model::id::{AccountId, BatchId};
use zajil_model::problem::{self, Problem};
use zajil_tasks::boxed;

use super::command::JOB_TIMEOUT;
use crate::Batches;
use crate::types::{BatchError, BatchUpdate};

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
        batches
            .submit((self.account, self.id), 0, Event::ReleaseGroup(self.group))
            .await
    }
);
