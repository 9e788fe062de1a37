//! Conversion of what earlier versions have stored in a database.

use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::Epoch;
use zajil_tasks::boxed;

use crate::Result;

/// The *singles* of a database: shards that versions up to 0.5 have stored each with a log of its
/// own. Their group cannot be opened before they are merged into it.
#[boxed]
pub trait Singles: Send + Sync {
    /// Returns the groups that are not merged yet, each with the highest epoch in which the group or
    /// one of its singles was opened.
    async fn unmerged_groups(&self) -> Result<Vec<(ShardGroup, Epoch)>>;

    /// Merges the singles of a group in `epoch`, which no other call may use. The group can then be
    /// opened in any higher epoch. After an interruption, repeat the call with a higher epoch.
    ///
    /// Fails with [`StoreError::Fenced`](crate::StoreError::Fenced) if the group is already merged,
    /// or if it or one of its singles was opened in this epoch or a higher one.
    async fn merge(&self, group: ShardGroup, epoch: Epoch) -> Result<()>;
}
