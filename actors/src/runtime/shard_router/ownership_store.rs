//! Rows of the store that record leases, owners of shards, and members of a cluster.

use std::sync::Arc;

use async_trait::async_trait;
use serde::Serialize;
use serde::de::DeserializeOwned;
use zajil_cluster::{CasResult, Member, OwnershipStore, OwnershipStoreError};
use zajil_model::id::{Epoch, Shard};
use zajil_model::lease::shard::ShardRow;
use zajil_model::lease::{EXPIRY_TIMEOUT, LeaseRow, NodeId, NodeState, RENEW_INTERVAL};
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::{Condition, RowKey, RowWrite, Store, StoreError, Table, WriteResult};

use super::encode;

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
    pub async fn cluster(&self, first: &str) -> Result<String, OwnershipStoreError> {
        let key = RowKey::new(Table::Members, *b"cluster", []);
        self.read_or_set("read the name of the cluster", key, first)
            .await
    }

    /// Returns the fingerprint of the authority that signed the certificates of the cluster. The
    /// first caller sets it to `mine`. A node also replaces it if no other node has a lease, so
    /// that the keys of the cluster can be changed while all nodes are stopped.
    ///
    /// # Errors
    /// The store did not respond.
    pub async fn authority(&self, me: NodeId, mine: &str) -> Result<String, OwnershipStoreError> {
        const ACTION: &str = "read the certificate authority of the cluster";
        let key = RowKey::new(Table::Members, *b"authority", []);
        let named = self.read_or_set(ACTION, key.clone(), mine).await?;
        let others = |(member, _): &(Member, LeaseRow)| member.node != me;
        if named == mine || self.leases().await?.iter().any(others) {
            return Ok(named);
        }
        match self.cas(ACTION, key, Some(named), mine.to_owned()).await {
            CasResult::Applied => Ok(mine.to_owned()),
            CasResult::Conflict(named) => Ok(named.unwrap_or_default()),
            CasResult::Unknown(error) => Err(error),
        }
    }

    /// Reads a row. If it is missing, sets it to `first`.
    async fn read_or_set(
        &self,
        action: &'static str,
        key: RowKey,
        first: &str,
    ) -> Result<String, OwnershipStoreError> {
        if let Some(named) = self.read(action, &key).await? {
            return Ok(named);
        }
        match self.cas(action, key, None, first.to_owned()).await {
            CasResult::Applied => Ok(first.to_owned()),
            CasResult::Conflict(named) => Ok(named.unwrap_or_default()),
            CasResult::Unknown(error) => Err(error),
        }
    }

    /// Returns the leases that nodes have not released.
    ///
    /// # Errors
    /// The store did not respond.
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

    async fn read<T: DeserializeOwned>(
        &self,
        action: &'static str,
        key: &RowKey,
    ) -> Result<Option<T>, OwnershipStoreError> {
        let row = self.store.row(key).await.map_err(|e| failed(action, &e))?;
        row.map(|row| decode(action, &row.value)).transpose()
    }

    async fn cas<T: Serialize + DeserializeOwned>(
        &self,
        action: &'static str,
        key: RowKey,
        before: Option<T>,
        after: T,
    ) -> CasResult<T> {
        let condition = match before {
            Some(before) => Condition::Is(encode(&before).to_vec()),
            None => Condition::Absent,
        };
        let write = RowWrite::put(key, encode(&after).to_vec()).when(condition);
        match self.store.write(vec![write]).await {
            Ok(WriteResult::Applied) => CasResult::Applied,
            Ok(WriteResult::Conflict { current: None, .. }) => CasResult::Conflict(None),
            Ok(WriteResult::Conflict {
                current: Some(current),
                ..
            }) => match decode(action, &current) {
                Ok(current) => CasResult::Conflict(Some(current)),
                Err(error) => CasResult::Unknown(error),
            },
            Err(error) => CasResult::Unknown(failed(action, &error)),
        }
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
    let value = encode(&row).to_vec();
    let free = |shard| RowWrite::put(shard_key(shard), value.clone());
    Shard::all().map(free).collect()
}

fn is_held(lease: &LeaseRow) -> bool {
    lease.state != NodeState::Dead
}

fn failed(action: &'static str, error: &StoreError) -> OwnershipStoreError {
    let reason = error.to_string();
    OwnershipStoreError { action, reason }
}

fn decode<T: DeserializeOwned>(
    action: &'static str,
    bytes: &[u8],
) -> Result<T, OwnershipStoreError> {
    rmp_serde::from_slice(bytes).map_err(|error| OwnershipStoreError {
        action,
        reason: error.to_string(),
    })
}

fn lease_key(node: NodeId) -> RowKey {
    RowKey::new(Table::Leases, node.0.to_be_bytes(), [])
}

fn shard_key(shard: Shard) -> RowKey {
    let number = shard.number();
    let partition = (number / SHARDS_TOGETHER).to_be_bytes();
    RowKey::new(Table::ShardOwners, partition, number.to_be_bytes())
}

#[async_trait]
impl OwnershipStore for StoredOwnership {
    async fn read_lease(&self, node: NodeId) -> Result<Option<LeaseRow>, OwnershipStoreError> {
        self.read("read the lease of a node", &lease_key(node))
            .await
    }

    async fn cas_lease(
        &self,
        node: NodeId,
        before: Option<LeaseRow>,
        after: LeaseRow,
    ) -> CasResult<LeaseRow> {
        self.cas("change the lease of a node", lease_key(node), before, after)
            .await
    }

    async fn members(&self) -> Result<Vec<Member>, OwnershipStoreError> {
        const ACTION: &str = "read the members of the cluster";
        let rows = self
            .store
            .rows(Table::Members, &[], None, MAX_MEMBERS, false);
        let rows = rows.await.map_err(|error| failed(ACTION, &error))?;
        rows.iter().map(|row| decode(ACTION, &row.value)).collect()
    }

    async fn add_member(&self, member: Member) -> Result<(), OwnershipStoreError> {
        let key = RowKey::new(Table::Members, [], member.node.0.to_be_bytes());
        let write = RowWrite::put(key, encode(&member).to_vec());
        let written = self.store.write(vec![write]).await;
        written
            .map(|_| ())
            .map_err(|error| failed("add a member to the cluster", &error))
    }

    async fn shard_rows(&self) -> Result<Vec<(Shard, ShardRow)>, OwnershipStoreError> {
        const ACTION: &str = "read the owners of the shards";
        let partitions = 0..zajil_model::id::SHARDS / SHARDS_TOGETHER;
        let reads = partitions.map(|partition| async move {
            let (table, partition) = (Table::ShardOwners, partition.to_be_bytes());
            let limit = usize::from(SHARDS_TOGETHER);
            self.store.rows(table, &partition, None, limit, false).await
        });
        let mut shards = Vec::new();
        for rows in futures_util::future::join_all(reads).await {
            for row in rows.map_err(|error| failed(ACTION, &error))? {
                let number = row.key.sort.as_slice().try_into().map(u16::from_be_bytes);
                let shard =
                    number
                        .ok()
                        .and_then(Shard::new)
                        .ok_or_else(|| OwnershipStoreError {
                            action: ACTION,
                            reason: "a row has an invalid shard number".to_owned(),
                        })?;
                shards.push((shard, decode(ACTION, &row.value)?));
            }
        }
        Ok(shards)
    }

    async fn read_shard(&self, shard: Shard) -> Result<Option<ShardRow>, OwnershipStoreError> {
        self.read("read the owner of a shard", &shard_key(shard))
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
            shard_key(shard),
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
