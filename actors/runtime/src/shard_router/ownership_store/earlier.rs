//! What earlier versions have stored about a cluster: single shards, and a note in its name.
//!
//! Versions up to 0.5 gave each shard an owner of its own. Such a shard is called a *single*.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use zajil_model::cluster::lease::shard::ShardRow;
use zajil_model::cluster::shard_group::{GROUP_SHARDS, ShardGroup};
use zajil_model::id::{Epoch, Shard};
use zajil_storage::earlier::Singles;
use zajil_storage::{Store, StoreError, Table, WriteResult};
use zajil_tasks::try_join_some_at_a_time;

use super::{owner_row, read_owners, replace};
use crate::rows::{Kept, Personal, TypedTable};

/// Owners of singles, by the number of their group. The row of the group follows them in the same
/// partition.
pub const SINGLE_OWNERS: TypedTable<u16, Shard, ShardRow> = TypedTable::new(
    Table::ShardOwners,
    "owner of a shard",
    Kept::Forever("a cluster has few rows, which are replaced"),
    Personal::No,
);

/// Number of groups that are merged together. Each holds the unflushed logs of its singles in
/// memory, and sends sixteen requests at a time.
const GROUPS_AT_ONCE: usize = 4;

/// How often the merge starts. A write that a killed node has left in progress can make it start
/// again. More conflicts mean that another node is merging.
const MAX_ATTEMPTS: u32 = 3;

/// Merges all singles into their groups, which then have no owner. No node may serve before this
/// has succeeded. `progress` gets the number of merged groups, and of all that had singles. A group
/// with a damaged single is logged and left out, so that the others can serve.
///
/// The call can be repeated after an interruption. It changes nothing in a group that another call
/// has merged, even if it was frozen meanwhile.
///
/// # Errors
/// The store has failed, or [`StoreError::Fenced`] if another node is merging too.
pub async fn merge_singles(
    store: &Arc<dyn Store>,
    progress: &(dyn Fn(u64, u64) + Send + Sync),
) -> Result<(), StoreError> {
    let Some(singles) = store.singles() else {
        return Ok(());
    };
    let mut attempts = 1;
    loop {
        match merge_all(&**store, singles, progress).await {
            Err(StoreError::Fenced { .. }) if attempts < MAX_ATTEMPTS => attempts += 1,
            result => return result,
        }
    }
}

/// Returns the name of a cluster without the note that versions 0.6 to 0.8 have stored behind it.
pub(super) fn plain_name(stored: &str) -> &str {
    let plain = stored.strip_suffix(" (version 0.6 or later)");
    plain.unwrap_or(stored)
}

async fn merge_all(
    store: &dyn Store,
    singles: &dyn Singles,
    progress: &(dyn Fn(u64, u64) + Send + Sync),
) -> Result<(), StoreError> {
    // The rows are read first. So the row of a group that is still unmerged afterwards is older
    // than any owner of the merged group, and a write that expects it takes the group from nobody.
    let rows = BTreeMap::from_iter(read_owners(store, ShardGroup::all().collect()).await?);
    let unmerged = singles.unmerged_groups().await?;
    let (all, done) = (unmerged.len() as u64, &AtomicU64::new(0));
    let mut merges = Vec::with_capacity(unmerged.len());
    for (group, stored) in unmerged {
        let row = rows[&group];
        merges.push(async move {
            let epoch = reserve_epoch(store, group, row, stored).await?;
            match singles.merge(group, epoch).await {
                Err(error @ StoreError::Corrupt { .. }) => tracing::error!(
                    %group,
                    %error,
                    "a damaged group stays closed: repair the database, stop all nodes, and run \
                     `zajil restore hold`"
                ),
                merged => merged?,
            }
            progress(done.fetch_add(1, Ordering::Relaxed) + 1, all);
            Ok::<(), StoreError>(())
        });
    }
    let merged = try_join_some_at_a_time(merges, GROUPS_AT_ONCE);
    merged.await.map(drop)
}

/// Replaces the row of a group by one without an owner, and returns its epoch. That epoch is above
/// `stored` and the rows of all singles, and the next owner gets a higher one.
async fn reserve_epoch(
    store: &dyn Store,
    group: ShardGroup,
    before: ShardRow,
    stored: Epoch,
) -> Result<Epoch, StoreError> {
    let mut scan = SINGLE_OWNERS.scan(group.number());
    let rows = scan.next(store, GROUP_SHARDS.into()).await?;
    let mut highest = stored;
    // If a row is damaged, the head of its single still has the epoch.
    for row in rows.iter().flatten().filter_map(|row| row.value().ok()) {
        highest = highest.max(row.epoch);
    }
    let (row, after) = (owner_row(group), before.restored_above(highest));
    // A group that never had an owner has no row.
    let before = (before.epoch > Epoch(0)).then_some(before);
    match store.write(vec![replace(&row, before, &after)]).await? {
        WriteResult::Applied => Ok(after.epoch),
        WriteResult::Conflict { current, .. } => Err(StoreError::Fenced {
            shard: group.first(),
            ours: after.epoch,
            current: row.decode(&current)?.unwrap_or_default().epoch,
        }),
    }
}

#[cfg(test)]
mod tests {
    use parking_lot::Mutex;
    use zajil_model::cluster::lease::shard::ShardOwner;
    use zajil_model::cluster::lease::{Incarnation, NodeId};
    use zajil_storage::RowStore as _;
    use zajil_storage_engines::MemoryStore;
    use zajil_tasks::boxed;

    use super::*;
    use crate::rows::testing::assert_key;

    const GROUP: ShardGroup = ShardGroup::of(Shard::of(7));

    /// One group whose heads have epoch 5. Records the epochs of its merges.
    #[derive(Default)]
    struct OneGroup(Mutex<Vec<Epoch>>);

    #[boxed]
    impl Singles for OneGroup {
        async fn unmerged_groups(&self) -> Result<Vec<(ShardGroup, Epoch)>, StoreError> {
            let is_unmerged = self.0.lock().is_empty();
            Ok(Vec::from_iter(is_unmerged.then_some((GROUP, Epoch(5)))))
        }

        async fn merge(&self, _group: ShardGroup, epoch: Epoch) -> Result<(), StoreError> {
            self.0.lock().push(epoch);
            Ok(())
        }
    }

    fn owned(epoch: u64) -> ShardRow {
        let (node, incarnation) = (NodeId(1), Incarnation(1));
        ShardRow {
            owner: Some(ShardOwner { node, incarnation }),
            epoch: Epoch(epoch),
            next: None,
        }
    }

    #[tokio::test]
    async fn group_is_merged_once_above_all_its_epochs() {
        let single = SINGLE_OWNERS.row(GROUP.number(), GROUP.shards().last().unwrap());
        let cases = [
            (vec![], 6),
            (vec![single.put(&owned(8))], 9),
            (vec![owner_row(GROUP).put(&owned(11))], 12),
        ];
        for (rows, epoch) in cases {
            let (store, singles) = (MemoryStore::new(), OneGroup::default());
            store.write(rows).await.unwrap();
            let reports = Mutex::new(Vec::new());
            let progress = |done, all| reports.lock().push((done, all));

            merge_all(&store, &singles, &progress).await.unwrap();
            merge_all(&store, &singles, &progress).await.unwrap();

            let row = owner_row(GROUP).get(&store).await.unwrap().unwrap();
            assert_eq!((row.owner, row.epoch), (None, Epoch(epoch)));
            assert_eq!(*singles.0.lock(), [Epoch(epoch)]);
            assert_eq!(*reports.lock(), [(1, 1)]);
        }
    }

    /// All groups have singles, and those of [`GROUP`] are damaged.
    #[derive(Default)]
    struct OneDamaged(Mutex<Vec<ShardGroup>>);

    #[boxed]
    impl Singles for OneDamaged {
        async fn unmerged_groups(&self) -> Result<Vec<(ShardGroup, Epoch)>, StoreError> {
            Ok(ShardGroup::all().map(|group| (group, Epoch(5))).collect())
        }

        async fn merge(&self, group: ShardGroup, _epoch: Epoch) -> Result<(), StoreError> {
            if group == GROUP {
                return Err(StoreError::corrupt("log", "a record is missing"));
            }
            self.0.lock().push(group);
            Ok(())
        }
    }

    #[tokio::test]
    async fn damaged_group_keeps_no_other_from_its_merge() {
        let (store, singles) = (MemoryStore::new(), OneDamaged::default());

        merge_all(&store, &singles, &|_, _| {}).await.unwrap();

        assert_eq!(singles.0.lock().len(), ShardGroup::all().count() - 1);
    }

    #[tokio::test]
    async fn late_merge_takes_the_group_from_no_owner() {
        let (store, row) = (MemoryStore::new(), owner_row(GROUP));
        row.set(&store, &owned(7)).await.unwrap();

        let late = reserve_epoch(&store, GROUP, ShardRow::default(), Epoch(5)).await;

        assert!(matches!(late, Err(StoreError::Fenced { .. })));
        assert_eq!(row.get(&store).await, Ok(Some(owned(7))));
    }

    #[test]
    fn stored_key_stays_the_same() {
        let owner = SINGLE_OWNERS.row(16, Shard::new(258).unwrap()).key;

        assert_key(&owner, Table::ShardOwners, &[&[0, 16]], &[&[1, 2]]);
    }
}
