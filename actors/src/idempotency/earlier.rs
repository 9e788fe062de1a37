//! Idempotency keys of earlier versions: the mark that 0.3 looks for.

use zajil_storage::{Condition, RowKey, RowWrite, StoreError, Table};

use super::Idempotency;

impl Idempotency {
    /// Stores the mark from which nodes of version 0.3 write responses as this version does: without
    /// a condition, in a row for each epoch.
    pub(crate) async fn mark_owners_decide(&self) -> Result<(), StoreError> {
        let key = RowKey::new(Table::Meta, "owners decide about keys", []);
        if self.0.store.row(&key).await?.is_none() {
            // A conflict means that another node was faster.
            let mark = RowWrite::put(key, Vec::new()).when(Condition::Absent);
            self.0.store.write(vec![mark]).await?;
        }
        Ok(())
    }
}
