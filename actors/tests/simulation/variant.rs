//! Variants of the simulation that each remove one safeguard, to show that the checks detect its
//! absence.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;
use zajil_actors::runtime::shard_router::StoredOwnership;
use zajil_cluster::membership::Membership;
use zajil_cluster::{CasResult, Member, OwnershipStore, OwnershipStoreError};
use zajil_model::cluster::lease::shard::ShardRow;
use zajil_model::cluster::lease::{LeaseRow, NodeId, NodeState, RENEWAL_TIMEOUT};
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::time::Timestamp;
use zajil_tasks::boxed;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Variant {
    /// With all safeguards.
    #[default]
    Whole,
    /// A node acquires the shards of nodes that are missing in its gossip, without waiting for the
    /// end of their leases.
    GossipDecides,
    /// A new owner does not seal the log, so late appends of the former owner still count.
    NoSeal,
    /// A node that gets no response to a lease renewal continues to send.
    NoLeaseCheck,
}

/// Ownership store of a node, without the safeguard that the variant removes.
#[derive(Debug)]
pub(crate) struct VariantRows {
    pub(crate) inner: StoredOwnership,
    pub(crate) node: NodeId,
    pub(crate) variant: Variant,
    pub(crate) membership: Arc<dyn Membership>,
}

#[boxed]
impl OwnershipStore for VariantRows {
    async fn read_lease(&self, node: NodeId) -> Result<Option<LeaseRow>, OwnershipStoreError> {
        let row = self.inner.read_lease(node).await?;
        let unheard = self.variant == Variant::GossipDecides
            && node != self.node
            && self.membership.peers().get(node).is_none();
        Ok(row.map(|row| LeaseRow {
            state: if unheard { NodeState::Dead } else { row.state },
            ..row
        }))
    }

    async fn cas_lease(
        &self,
        node: NodeId,
        before: Option<LeaseRow>,
        after: LeaseRow,
    ) -> CasResult<LeaseRow> {
        let renews = node == self.node && after.state != NodeState::Dead && before.is_some();
        if self.variant == Variant::NoLeaseCheck && renews {
            let within = RENEWAL_TIMEOUT - Duration::from_millis(100);
            let asked = self.inner.cas_lease(node, before, after);
            return match timeout(within, asked).await {
                Ok(CasResult::Unknown(_)) | Err(_) => CasResult::Applied,
                Ok(known) => known,
            };
        }
        self.inner.cas_lease(node, before, after).await
    }

    async fn members(&self) -> Result<Vec<Member>, OwnershipStoreError> {
        self.inner.members().await
    }

    async fn add_member(&self, member: Member) -> Result<(), OwnershipStoreError> {
        self.inner.add_member(member).await
    }

    async fn owner_rows(
        &self,
        groups: Vec<ShardGroup>,
    ) -> Result<Vec<(ShardGroup, ShardRow)>, OwnershipStoreError> {
        self.inner.owner_rows(groups).await
    }

    async fn read_group(&self, group: ShardGroup) -> Result<Option<ShardRow>, OwnershipStoreError> {
        self.inner.read_group(group).await
    }

    async fn cas_group(
        &self,
        group: ShardGroup,
        before: Option<ShardRow>,
        after: ShardRow,
    ) -> CasResult<ShardRow> {
        self.inner.cas_group(group, before, after).await
    }

    async fn clock(&self) -> Result<Timestamp, OwnershipStoreError> {
        self.inner.clock().await
    }
}
