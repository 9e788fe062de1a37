//! Decides on which node the contacts of earlier versions get their index of groups.

use zajil_model::id::Shard;
use zajil_tasks::boxed;

use super::Engine;
use crate::directory::DirectoryError;

/// The owner of this shard does all accounts, one after the other, which spares the database.
const INDEXER: Shard = Shard::of(0);

impl Engine {
    /// Call this again until it returns `true`.
    #[boxed]
    pub async fn index_contact_groups(&self) -> Result<bool, DirectoryError> {
        if self.directory().are_all_groups_indexed().await? {
            return Ok(true);
        }
        if !self.ownership().owns(INDEXER) {
            return Ok(false);
        }
        self.directory().index_groups().await?;
        Ok(true)
    }
}
