//! Writes large rows with a short life straight to fjall, whose journal makes them durable.
//!
//! The log has the texts of messages, so whatever enters it stays for the whole retention period.
//! These rows go there only while the disk is nearly full or fjall is behind. A replay can then
//! bring back a row that was deleted here, and the next sweep deletes it again.

use std::sync::Arc;

use zajil_storage::{
    Condition, DiskPressure, Result, RowStore as _, RowWrite, StoreError, Table, WriteResult,
};

use super::EmbeddedStore;
use crate::kv::{KvSpace, KvWrite};
use crate::projection::key;

impl EmbeddedStore {
    pub(super) fn may_skip_log(&self, rows: &[RowWrite]) -> bool {
        let is_unlogged = |row: &RowWrite| {
            row.key.table == Table::StatusBodies && row.condition == Condition::None
        };
        !rows.is_empty()
            && rows.iter().all(is_unlogged)
            && self.disk_pressure() == DiskPressure::None
            && self.shared.projection.kv().is_ready()
    }

    pub(super) async fn write_unlogged(&self, rows: Vec<RowWrite>) -> Result<WriteResult> {
        let shared = Arc::clone(&self.shared);
        let written = zajil_tasks::spawn_blocking(move || {
            let writes = rows.into_iter().map(|row| KvWrite {
                space: KvSpace::Main,
                key: key::row(&row.key),
                value: row.value,
            });
            // After a failure, fjall refuses every write until it is opened again.
            let written = shared.projection.kv().write(writes.collect());
            written.inspect_err(|error| shared.fail("flush the projection", error))
        });
        written.await.unwrap_or(Err(StoreError::Closed))?;
        Ok(WriteResult::Applied)
    }
}
