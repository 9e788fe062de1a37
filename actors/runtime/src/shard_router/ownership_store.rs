//! Rows of the store that record leases, owners of shards, and members of a cluster.

use std::sync::Arc;

use zajil_cluster::{CasResult, Member, OwnershipStore, OwnershipStoreError};
use zajil_model::cluster::lease::shard::{ShardOwner, ShardRow};
use zajil_model::cluster::lease::{EXPIRY_TIMEOUT, LeaseRow, NodeId, NodeState, RENEW_INTERVAL};
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::Epoch;
use zajil_model::time::clock_watch::ClockRecord;
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::{OwnLease, RowWrite, Store, StoreError, Table, WriteResult};
use zajil_tasks::boxed;

use crate::rows::{Kept, Personal, TypedRow, TypedTable};

pub mod earlier;

pub const MEMBERS: TypedTable<(), NodeId, Member> = TypedTable::new(
    Table::Members,
    "member",
    Kept::Forever("a cluster has few rows, which are replaced"),
    Personal::No,
)
.prefixed("nodes");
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
pub const CLOCK: TypedTable<(), (), ClockRecord> = TypedTable::new(
    Table::Members,
    "clock of the cluster",
    Kept::Forever("a cluster has few rows, which are replaced"),
    Personal::No,
)
.prefixed("clock");
pub const LEASES: TypedTable<NodeId, (), LeaseRow> = TypedTable::new(
    Table::Leases,
    "lease",
    Kept::Forever("a cluster has few rows, which are replaced"),
    Personal::No,
)
.named("lease");

/// Owners of groups. Each has its own partition, so the writes of a takeover do not obstruct each
/// other.
pub const GROUP_OWNERS: TypedTable<u16, (), ShardRow> = TypedTable::new(
    Table::ShardOwners,
    "owner of a group of shards",
    Kept::Forever("a cluster has few rows, which are replaced"),
    Personal::No,
)
.named("group");

/// Maximum number of members that are read: more than a cluster has.
pub const MAX_MEMBERS: usize = 1_000;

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
        let name = self
            .read_or_set("read the name of the cluster", &row, first)
            .await?;
        Ok(earlier::plain_name(&name).to_owned())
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
                    return Ok(Some(member.clone()));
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
        let written = self.store.write(vec![replace(row, before, &after)]).await;
        let result = written.and_then(|written| match written {
            WriteResult::Applied => Ok(CasResult::Applied),
            WriteResult::Conflict { current, .. } => row.decode(&current).map(CasResult::Conflict),
        });
        result.unwrap_or_else(|error| CasResult::Unknown(failed(action, &error)))
    }
}

/// Returns the lease with which the store confirms the appends of an owner.
pub fn own_lease(owner: ShardOwner) -> OwnLease {
    OwnLease {
        key: LEASES.row(owner.node, ()).key,
        owner,
        decode: |bytes| LEASES.decode(bytes),
    }
}

/// Returns the group rows of an import: without owners, and with the first epoch, so that every
/// later owner has a higher one.
pub fn free_shards() -> Vec<RowWrite> {
    let row = ShardRow {
        owner: None,
        epoch: Epoch(1),
        next: None,
    };
    ShardGroup::all()
        .map(|group| owner_row(group).put(&row))
        .collect()
}

fn is_held(lease: &LeaseRow) -> bool {
    lease.state != NodeState::Dead
}

fn failed(action: &'static str, error: &StoreError) -> OwnershipStoreError {
    let reason = error.to_string();
    OwnershipStoreError { action, reason }
}

fn owner_row(group: ShardGroup) -> TypedRow<ShardRow> {
    GROUP_OWNERS.row(group.number(), ())
}

/// Reads the rows of these groups with one request, which is not serial.
async fn read_owners(
    store: &dyn Store,
    groups: Vec<ShardGroup>,
) -> Result<Vec<(ShardGroup, ShardRow)>, StoreError> {
    let just_before = |group: &ShardGroup| {
        let mut key = owner_row(*group).key;
        key.sort.pop();
        key
    };
    let starts = groups.iter().map(just_before).collect();
    let mut owners = Vec::with_capacity(groups.len());
    for (group, rows) in groups.into_iter().zip(store.rows_behind(starts, 1).await?) {
        let row = rows.first().map(|row| GROUP_OWNERS.decode(&row.value));
        owners.push((group, row.transpose()?.unwrap_or_default()));
    }
    Ok(owners)
}

fn replace<T>(row: &TypedRow<T>, before: Option<T>, after: &T) -> RowWrite {
    row.replace(before.and_then(|before| row.put(&before).value), after)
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

    async fn owner_rows(
        &self,
        groups: Vec<ShardGroup>,
    ) -> Result<Vec<(ShardGroup, ShardRow)>, OwnershipStoreError> {
        let owners = read_owners(&*self.store, groups).await;
        owners.map_err(|error| failed("read the owners of the shards", &error))
    }

    async fn read_group(&self, group: ShardGroup) -> Result<Option<ShardRow>, OwnershipStoreError> {
        self.read("read the owner of a shard", &owner_row(group))
            .await
    }

    async fn cas_group(
        &self,
        group: ShardGroup,
        before: Option<ShardRow>,
        after: ShardRow,
    ) -> CasResult<ShardRow> {
        let row = owner_row(group);
        self.cas("change the owner of a shard", &row, before, after)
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
    use zajil_model::id::Shard;

    use super::*;
    use crate::rows::testing::{ONE, assert_key};

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(
            &MEMBERS.row((), NodeId(1)).key,
            Table::Members,
            &[b"nodes"],
            &[ONE],
        );
        assert_key(&CLOCK.row((), ()).key, Table::Members, &[b"clock"], &[]);
        assert_key(&CLUSTER.row((), ()).key, Table::Members, &[b"cluster"], &[]);
        let authority = AUTHORITY.row((), ()).key;
        assert_key(&authority, Table::Members, &[b"authority"], &[]);
        assert_key(
            &LEASES.row(NodeId(1), ()).key,
            Table::Leases,
            &[ONE],
            &[b"lease"],
        );
        let shard = Shard::new(258).unwrap();
        let group = owner_row(ShardGroup::of(shard)).key;
        assert_key(&group, Table::ShardOwners, &[&[0, 16]], &[b"group"]);
    }
}
