//! The row in which the [migration](crate::migration) notes its progress. A feature that depends on
//! a step asks here whether that step is finished.

use zajil_model::migration::{MigrationRecord, Stage};
use zajil_storage::{RowStore, StoreError, Table};

use crate::rows::{Kept, Personal, TypedTable};

pub(crate) mod earlier;

pub const RECORD: TypedTable<(), (), MigrationRecord> = TypedTable::new(
    Table::Meta,
    "last finished step of the migration",
    Kept::Forever("a store has one such row"),
    Personal::No,
)
.prefixed("migration");

/// The step that copies the totals of deleted messages from their batches.
pub(crate) const EARLIER_TOTALS: u32 = 19;

/// Whether a step that runs while the node serves is finished.
pub(crate) async fn has_finished(store: &dyn RowStore, step: u32) -> Result<bool, StoreError> {
    let record = RECORD.row((), ()).get_if_intact(store).await?;
    Ok(record
        .unwrap_or_default()
        .position(Stage::WhileServing)
        .finished
        >= step)
}
