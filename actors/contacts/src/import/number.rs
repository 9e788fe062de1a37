//! Numbers the imports of an account as they begin, because only a later import lifts a no.

use std::collections::BTreeSet;
use std::time::Duration;

use zajil_actors_runtime::rows::{Age, ExpiringTable, Personal, RowGroup};
use zajil_model::contacts::column::consent::ImportNumber;
use zajil_model::id::AccountId;
use zajil_model::people::address::fnv1a;
use zajil_model::time::Day;
use zajil_storage::{StoreError, Table};
use zajil_tasks::boxed;

use super::Mode;
use crate::rows::{NAMES, read};
use crate::writer::{Job, Step};
use crate::{ContactError, Contacts};

/// Days between two requests of one import, so that a job can continue after a long weekend.
const MAX_PAUSE_DAYS: u8 = 7;

/// The order of an import, by the hash of its `import_id`, under each day on which it had a request.
pub const BEGUN_IMPORTS: ExpiringTable<(AccountId, u64), u64> = ExpiringTable::new(
    Table::People,
    "begun_imports",
    1,
    Age::Fixed(Duration::from_hours(24 * MAX_PAUSE_DAYS as u64)),
    Personal::No,
);

impl Contacts {
    /// Requests with the same `id` get the same number.
    #[boxed]
    pub async fn begin_import(
        &self,
        account: AccountId,
        id: Option<&str>,
        mode: Mode,
    ) -> Result<ImportNumber, ContactError> {
        if mode == Mode::Preview {
            return Ok(ImportNumber::PREVIEW);
        }
        self.store().disk_pressure().require_none()?;
        let job = Job::BeginImport(id.map(|id| fnv1a(id.as_bytes())));
        Ok(self.submit(account, job).await?.done?.import)
    }

    /// Works out the turn that begins or continues an import, on the writer.
    pub(crate) async fn begin_step(
        &self,
        account: AccountId,
        id: Option<u64>,
    ) -> Result<Step, StoreError> {
        let (now, mut step, mut known) = (self.0.node.clock.now(), Step::default(), None);
        if let Some(id) = id {
            let days = (0..=MAX_PAUSE_DAYS.into()).map(|ago| Day(now.day().0 - ago));
            let rows = days.map(|day| BEGUN_IMPORTS.row(day, id, (account, id)));
            for stored in read(self.store(), rows.collect()).await? {
                known = known.or(stored.value()?);
            }
        }
        let import = match known {
            Some(order) => ImportNumber::new(order, id),
            None => {
                let mut names = self.stored_names(account).await?;
                names.last_import = ImportNumber::new(names.last_import.next_order(now), id);
                step.writes.push(NAMES.row(account, ()).put(&names));
                names.last_import
            }
        };
        if let Some(id) = id {
            let mut rows = RowGroup::default();
            rows.put(&BEGUN_IMPORTS, now.day(), id, (account, id), &import.order);
            step.writes.extend(rows.with_periods(&mut BTreeSet::new()));
        }
        step.done.import = import;
        Ok(step)
    }
}
