//! Rows of the store that record leases, owners of shards, and members of a cluster.

use std::sync::Arc;

use zajil_cluster::{CasResult, Member, OwnershipStore, OwnershipStoreError};
use zajil_model::id::{Epoch, Shard};
use zajil_model::lease::shard::ShardRow;
use zajil_model::lease::{EXPIRY_TIMEOUT, LeaseRow, NodeId, NodeState, RENEW_INTERVAL};
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::{RowWrite, Store, StoreError, Table, WriteResult};
use zajil_tasks::boxed;

use crate::rows::{Kept, Personal, TypedRow, TypedTable};

pub const MEMBERS: TypedTable<(), NodeId, Member> = TypedTable::new(
    Table::Members,
    "member",
    Kept::Forever("a cluster has few rows, which are replaced"),
    Personal::No,
);
pub const CLUSTER: TypedTable<(), (), String> = TypedTable::new(
    Table::Members,
    "name of the cluster",
    Kept::Forever("a cluster has few rows, which are replaced"),
    Personal::No,
)
.prefixed("cluster");
pub const AUTHORITY: TypedTable<(), (), String> = TypedTable::new(
    Table::Members,
    "certificate authority",
    Kept::Forever("a cluster has few rows, which are replaced"),
    Personal::No,
)
.prefixed("authority");
pub const LEASES: TypedTable<NodeId, (), LeaseRow> = TypedTable::new(
    Table::Leases,
    "lease",
    Kept::Forever("a cluster has few rows, which are replaced"),
    Personal::No,
);

/// Owners of shards, in partitions of [`SHARDS_TOGETHER`].
pub const OWNERS: TypedTable<u16, Shard, ShardRow> = TypedTable::new(
    Table::ShardOwners,
    "owner of a shard",
    Kept::Forever("a cluster has few rows, which are replaced"),
    Personal::No,
);

/// Number of shard rows per partition. With 16, few writes compete for the same partition, and a
/// scan of all shards takes only 64 reads.
const SHARDS_TOGETHER: u16 = 16;

/// Maximum number of members that are read: more than a cluster has.
const MAX_MEMBERS: usize = 1_000;

#[derive(Debug)]
pub struct StoredOwnership {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
}

impl StoredOwnership {
    pub const fn new(store: Arc<dyn Store>, clock: Arc<dyn Clock>) -> Self {
        Self { store, clock }
    }

    /// Returns the name of the cluster that uses this store. The first caller sets it to `first`.
    ///
    /// # Errors
    /// The store did not respond.
    #[boxed]
    pub async fn cluster(&self, first: &str) -> Result<String, OwnershipStoreError> {
        let row = CLUSTER.row((), ());
        self.read_or_set("read the name of the cluster", &row, first)
            .await
    }

    /// Returns the fingerprint of the authority that signed the certificates of the cluster. The
    /// first caller sets it to `mine`. A node also replaces it if no other node has a lease, so
    /// that the keys of the cluster can be changed while all nodes are stopped.
    ///
    /// # Errors
    /// The store did not respond.
    #[boxed]
    pub async fn authority(&self, me: NodeId, mine: &str) -> Result<String, OwnershipStoreError> {
        const ACTION: &str = "read the certificate authority of the cluster";
        let row = AUTHORITY.row((), ());
        let named = self.read_or_set(ACTION, &row, mine).await?;
        let others = |(member, _): &(Member, LeaseRow)| member.node != me;
        if named == mine || self.leases().await?.iter().any(others) {
            return Ok(named);
        }
        match self.cas(ACTION, &row, Some(named), mine.to_owned()).await {
            CasResult::Applied => Ok(mine.to_owned()),
            CasResult::Conflict(named) => Ok(named.unwrap_or_default()),
            CasResult::Unknown(error) => Err(error),
        }
    }

    /// Reads a row. If it is missing, sets it to `first`.
    async fn read_or_set(
        &self,
        action: &'static str,
        row: &TypedRow<String>,
        first: &str,
    ) -> Result<String, OwnershipStoreError> {
        if let Some(named) = self.read(action, row).await? {
            return Ok(named);
        }
        match self.cas(action, row, None, first.to_owned()).await {
            CasResult::Applied => Ok(first.to_owned()),
            CasResult::Conflict(named) => Ok(named.unwrap_or_default()),
            CasResult::Unknown(error) => Err(error),
        }
    }

    /// Returns the leases that nodes have not released.
    ///
    /// # Errors
    /// The store did not respond.
    #[boxed]
    pub async fn leases(&self) -> Result<Vec<(Member, LeaseRow)>, OwnershipStoreError> {
        let mut leases = Vec::new();
        for member in self.members().await? {
            let lease = self.read_lease(member.node).await?;
            let lease = lease.filter(is_held);
            leases.extend(lease.map(|lease| (member, lease)));
        }
        Ok(leases)
    }

    /// Returns a node that renews its lease, if any. A crashed node leaves its lease behind, so
    /// this function watches the leases until every live node must have renewed its own.
    ///
    /// # Errors
    /// The store did not respond.
    #[boxed]
    pub async fn find_live(
        &self,
        leases: &[(Member, LeaseRow)],
    ) -> Result<Option<Member>, OwnershipStoreError> {
        let mut ticks = tokio::time::interval(RENEW_INTERVAL);
        let since = self.clock.mono();
        while !leases.is_empty() && self.clock.mono().since(since) < EXPIRY_TIMEOUT {
            ticks.tick().await;
            for (member, lease) in leases {
                // The node may also have released its lease since.
                let current = self.read_lease(member.node).await?.filter(is_held);
                if current.is_some_and(|current| current != *lease) {
                    return Ok(Some(*member));
                }
            }
        }
        Ok(None)
    }

    async fn read<T>(
        &self,
        action: &'static str,
        row: &TypedRow<T>,
    ) -> Result<Option<T>, OwnershipStoreError> {
        let value = row.get(&*self.store).await;
        value.map_err(|error| failed(action, &error))
    }

    async fn cas<T>(
        &self,
        action: &'static str,
        row: &TypedRow<T>,
        before: Option<T>,
        after: T,
    ) -> CasResult<T> {
        let version = before.and_then(|before| row.put(&before).value);
        let written = self.store.write(vec![row.replace(version, &after)]).await;
        let result = written.and_then(|written| match written {
            WriteResult::Applied => Ok(CasResult::Applied),
            WriteResult::Conflict { current, .. } => row.decode(&current).map(CasResult::Conflict),
        });
        result.unwrap_or_else(|error| CasResult::Unknown(failed(action, &error)))
    }
}

/// Returns the shard rows of an import: without owners, and with the first epoch, so that every
/// later owner has a higher one.
pub fn free_shards() -> Vec<RowWrite> {
    let row = ShardRow {
        owner: None,
        epoch: Epoch(1),
        next: None,
    };
    Shard::all()
        .map(|shard| shard_row(shard).put(&row))
        .collect()
}

fn is_held(lease: &LeaseRow) -> bool {
    lease.state != NodeState::Dead
}

fn failed(action: &'static str, error: &StoreError) -> OwnershipStoreError {
    let reason = error.to_string();
    OwnershipStoreError { action, reason }
}

fn shard_row(shard: Shard) -> TypedRow<ShardRow> {
    OWNERS.row(shard.number() / SHARDS_TOGETHER, shard)
}

#[boxed]
impl OwnershipStore for StoredOwnership {
    async fn read_lease(&self, node: NodeId) -> Result<Option<LeaseRow>, OwnershipStoreError> {
        self.read("read the lease of a node", &LEASES.row(node, ()))
            .await
    }

    async fn cas_lease(
        &self,
        node: NodeId,
        before: Option<LeaseRow>,
        after: LeaseRow,
    ) -> CasResult<LeaseRow> {
        self.cas(
            "change the lease of a node",
            &LEASES.row(node, ()),
            before,
            after,
        )
        .await
    }

    async fn members(&self) -> Result<Vec<Member>, OwnershipStoreError> {
        let members = MEMBERS.scan(()).page(&*self.store, MAX_MEMBERS).await;
        members.map_err(|error| failed("read the members of the cluster", &error))
    }

    async fn add_member(&self, member: Member) -> Result<(), OwnershipStoreError> {
        let row = MEMBERS.row((), member.node);
        let written = row.set(&*self.store, &member).await;
        written.map_err(|error| failed("add a member to the cluster", &error))
    }

    async fn shard_rows(&self) -> Result<Vec<(Shard, ShardRow)>, OwnershipStoreError> {
        const ACTION: &str = "read the owners of the shards";
        let partitions = 0..zajil_model::id::SHARDS / SHARDS_TOGETHER;
        let reads = partitions.map(|partition| async move {
            let limit = usize::from(SHARDS_TOGETHER);
            OWNERS.scan(partition).next(&*self.store, limit).await
        });
        let mut shards = Vec::new();
        for rows in zajil_tasks::join_all(reads).await {
            let rows = rows.map_err(|error| failed(ACTION, &error))?;
            for row in rows.into_iter().flatten() {
                let shard = row.sort().ok_or_else(|| OwnershipStoreError {
                    action: ACTION,
                    reason: "a row has an invalid shard number".to_owned(),
                })?;
                shards.push((shard, row.value().map_err(|error| failed(ACTION, &error))?));
            }
        }
        Ok(shards)
    }

    async fn read_shard(&self, shard: Shard) -> Result<Option<ShardRow>, OwnershipStoreError> {
        self.read("read the owner of a shard", &shard_row(shard))
            .await
    }

    async fn cas_shard(
        &self,
        shard: Shard,
        before: Option<ShardRow>,
        after: ShardRow,
    ) -> CasResult<ShardRow> {
        self.cas(
            "change the owner of a shard",
            &shard_row(shard),
            before,
            after,
        )
        .await
    }

    async fn clock(&self) -> Result<Timestamp, OwnershipStoreError> {
        let time = self.store.clock().await;
        let time = time.map_err(|error| failed("read the clock of the store", &error))?;
        Ok(time.unwrap_or_else(|| self.clock.now()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, assert_key};

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(&MEMBERS.row((), NodeId(1)).key, Table::Members, &[], &[ONE]);
        assert_key(&CLUSTER.row((), ()).key, Table::Members, &[b"cluster"], &[]);
        let authority = AUTHORITY.row((), ()).key;
        assert_key(&authority, Table::Members, &[b"authority"], &[]);
        assert_key(&LEASES.row(NodeId(1), ()).key, Table::Leases, &[ONE], &[]);
        let owner = shard_row(Shard::new(258).unwrap()).key;
        assert_key(&owner, Table::ShardOwners, &[&[0, 16]], &[&[1, 2]]);
    }
}
