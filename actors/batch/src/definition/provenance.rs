//! Stores which user created a batch, and from which draft and list. Sending does not need these
//! facts, so they are kept in a row of their own instead of in the record of the batch.

use serde::{Deserialize, Serialize};
use zajil_actors_records::directory::DirectoryError;
use zajil_actors_records::drafts::DraftId;
use zajil_actors_runtime::rows::{Kept, Personal, TypedTable};
use zajil_model::id::BatchId;
use zajil_storage::{StoreError, Table};
use zajil_tasks::boxed;

use super::store;
use crate::Batches;

/// Retries have no row, nor have batches that are older than this table.
pub const PROVENANCE: TypedTable<BatchId, (), Provenance> = TypedTable::new(
    Table::Batches,
    "provenance of a batch",
    Kept::With(&store::BATCHES.declaration),
    Personal::OnlyOfUsers,
)
.prefixed("provenance");

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Provenance {
    /// The name that the user or the API key had when it created the batch.
    pub author: Option<String>,
    /// Whether the batch was a draft of the console, whose forms can express all its settings.
    pub is_from_console: bool,
    /// The name of the file from which the console took the rows.
    pub list_name: Option<String>,
    /// The draft in which somebody has gone on editing the batch. The batch itself is cancelled.
    pub reopened_as: Option<DraftId>,
}

impl Batches {
    #[boxed]
    pub async fn provenance(&self, id: BatchId) -> Result<Provenance, StoreError> {
        let stored = PROVENANCE.row(id, ()).get(self.store()).await?;
        Ok(stored.unwrap_or_default())
    }

    /// Stores the author of a batch that was just created.
    #[boxed]
    pub async fn note_author(&self, id: BatchId, author: String) -> Result<(), StoreError> {
        let provenance = Provenance {
            author: Some(author),
            ..Provenance::default()
        };
        PROVENANCE.row(id, ()).set(self.store(), &provenance).await
    }

    pub async fn change_provenance(
        &self,
        id: BatchId,
        change: impl Fn(&mut Provenance) + Send + Sync,
    ) -> Result<(), DirectoryError> {
        let apply = |provenance: &mut Provenance| {
            change(provenance);
            Ok::<_, DirectoryError>(())
        };
        let row = PROVENANCE.row(id, ());
        row.update_default(self.store(), apply).await?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let key = PROVENANCE.row(id(1), ()).key;
        assert_key(&key, Table::Batches, &[b"provenance", ONE], &[]);
    }
}
