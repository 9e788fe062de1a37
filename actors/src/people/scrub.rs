//! Scrubs the store after erasures. [`zajil_model::erasure`] says when.

use std::time::Duration;

use zajil_model::erasure::ScrubSchedule;
use zajil_model::time::Timestamp;
use zajil_storage::Table;

use super::People;
use crate::directory::DirectoryError;
use crate::rows::TypedTable;

const SCHEDULE: TypedTable<(), (), ScrubSchedule> =
    TypedTable::new(Table::Meta, "schedule of scrubs").prefixed("scrubs");

impl People {
    pub(crate) async fn scrub_when_due(
        &self,
        now: Timestamp,
        retention: Duration,
    ) -> Result<(), DirectoryError> {
        let schedule = SCHEDULE.row((), ()).get(&*self.node.store).await?;
        if schedule.is_some_and(|schedule| schedule.is_due(now, retention)) {
            self.node.store.scrub().await?;
            self.change_schedule(|schedule| schedule.last_scrub = now)
                .await?;
        }
        Ok(())
    }

    pub(super) async fn schedule_scrubs(&self) -> Result<(), DirectoryError> {
        let now = Some(self.node.clock.now());
        self.change_schedule(|schedule| schedule.last_erasure = now)
            .await
    }

    async fn change_schedule(
        &self,
        change: impl Fn(&mut ScrubSchedule) + Send + Sync,
    ) -> Result<(), DirectoryError> {
        let change = |schedule: &mut ScrubSchedule| {
            change(schedule);
            Ok::<_, DirectoryError>(())
        };
        SCHEDULE
            .row((), ())
            .update_default(&*self.node.store, change)
            .await?;
        Ok(())
    }
}
