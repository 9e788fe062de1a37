//! Marks all instances of an account as held or not, many with each write.

use std::sync::Arc;

use zajil_actors_runtime::rows::SCAN_ROWS;
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::instance::Instance;
use zajil_storage::{StoreError, WriteResult};
use zajil_tasks::boxed;

use super::Directory;
use super::instances::INSTANCES;

/// Instances in one write: about 100 KiB with their old values. A database makes the conditional
/// writes of an account one after the other, whatever their size.
const WRITE_ROWS: usize = 50;

impl Directory {
    /// Returns each instance as stored, or only its id if it has to be changed on its own.
    #[boxed]
    pub async fn set_held(
        &self,
        account: AccountId,
        held: bool,
    ) -> Result<Vec<Result<Arc<Instance>, InstanceId>>, StoreError> {
        let (mut scan, mut rows, mut results) = (INSTANCES.scan(account), Vec::new(), Vec::new());
        while let Some(page) = scan.next(self.store(), SCAN_ROWS).await? {
            for row in page {
                match row.value() {
                    Ok(instance) => {
                        rows.push((Arc::new(Instance { held, ..instance }), row.raw.value))
                    }
                    Err(_) => results.extend(row.sort().map(Err)),
                }
            }
        }
        for group in rows.chunks(WRITE_ROWS) {
            let writes = group.iter().map(|(instance, before)| {
                INSTANCES
                    .row(account, instance.id)
                    .replace(Some(before.clone()), instance)
            });
            let written = self.store().write(writes.collect());
            let is_stored = matches!(written.await, Ok(WriteResult::Applied));
            for (instance, _) in group {
                self.forget_instance(instance);
                results.push(is_stored.then(|| Arc::clone(instance)).ok_or(instance.id));
            }
        }
        Ok(results)
    }
}
