//! Interface to the lease rows, the shard rows and the list of nodes in the database.
//!
//! Rows change by compare-and-set and are read at serial consistency. Every response may be late,
//! and the outcome of an update may stay unknown.

use std::fmt;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use zajil_model::cluster::lease::shard::ShardRow;
use zajil_model::cluster::lease::{LeaseRow, NodeId};
use zajil_model::cluster::placement::reach::Reach;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

/// Store for the rows that decide ownership.
#[boxed]
pub trait OwnershipStore: Send + Sync + fmt::Debug {
    /// Reads the lease row of a node.
    ///
    /// # Errors
    /// The store did not respond.
    async fn read_lease(&self, node: NodeId) -> Result<Option<LeaseRow>, OwnershipStoreError>;

    /// Updates the lease row of a node from `before` to `after`. `before` is `None` if there is no
    /// row yet.
    async fn cas_lease(
        &self,
        node: NodeId,
        before: Option<LeaseRow>,
        after: LeaseRow,
    ) -> CasResult<LeaseRow>;

    /// Returns every node that has ever joined.
    ///
    /// # Errors
    /// The store did not respond.
    async fn members(&self) -> Result<Vec<Member>, OwnershipStoreError>;

    /// Adds a node, or updates its row.
    ///
    /// # Errors
    /// The store did not confirm that the node was written.
    async fn add_member(&self, member: Member) -> Result<(), OwnershipStoreError>;

    /// Reads the rows of some groups. A row that is not stored has the default value. This read is
    /// not serial, so it may miss a change in progress.
    ///
    /// # Errors
    /// The store did not respond.
    async fn owner_rows(
        &self,
        groups: Vec<ShardGroup>,
    ) -> Result<Vec<(ShardGroup, ShardRow)>, OwnershipStoreError>;

    /// Reads the row of one group.
    ///
    /// # Errors
    /// The store did not respond.
    async fn read_group(&self, group: ShardGroup) -> Result<Option<ShardRow>, OwnershipStoreError>;

    /// Updates the row of a group from `before` to `after`. `before` is `None` if there is no row
    /// yet.
    async fn cas_group(
        &self,
        group: ShardGroup,
        before: Option<ShardRow>,
        after: ShardRow,
    ) -> CasResult<ShardRow>;

    /// Reads the wall clock of the store.
    ///
    /// # Errors
    /// The store did not respond.
    async fn clock(&self) -> Result<Timestamp, OwnershipStoreError>;
}

/// Result of a compare-and-set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CasResult<T> {
    Applied,
    /// The current row differs from the expected one.
    Conflict(Option<T>),
    /// The update may have been applied. If not, it may still be applied later.
    Unknown(OwnershipStoreError),
}

/// The store did not respond, or its response was invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("cannot {action}: {reason}")]
pub struct OwnershipStoreError {
    /// The action that failed, such as "read the shard rows".
    pub action: &'static str,
    pub reason: String,
}

impl OwnershipStoreError {
    pub fn timeout(action: &'static str) -> Self {
        let reason = "the store did not respond in time".to_owned();
        Self { action, reason }
    }
}

/// What a node publishes about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    pub node: NodeId,
    pub link: SocketAddr,
    /// Address of the API. `None` if it is not published to other nodes.
    pub api: Option<SocketAddr>,
    /// Which nodes it cannot reach. A row without a report means that there is no trouble.
    #[serde(default)]
    pub reach: Reach,
}
