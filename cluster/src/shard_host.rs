//! Interface for opening, closing and handing over shards. The `actors` crate implements it.

use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use zajil_model::cluster::lease::NodeId;
use zajil_model::cluster::lease::shard::ShardOwner;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::Epoch;
use zajil_tasks::boxed;

use crate::link::LinkError;

/// Opens and closes groups on this node. For each group, at most one of `open`, `stop_sending`
/// and `close` runs at a time.
#[boxed]
pub trait ShardHost: Send + Sync + fmt::Debug {
    /// Called when this node has joined the cluster, before it acquires shards. Has to discard
    /// cached data, which may be outdated: other nodes notify this one of changes only from now on.
    fn on_joined(&self);

    /// Reads what the node needs to serve any group, after it has joined. It gets no group until
    /// this returns, so this must not wait for one. Dropped when the incarnation ends.
    async fn prepare(&self) {}

    /// Starts to serve a group that this node owns in the store under `epoch`: reads its state,
    /// seals the log of previous owners, and starts the actors that have work. `from` is the state
    /// that the previous owner handed over, if any.
    ///
    /// [`drop_shard`](Self::drop_shard) may be called while this runs. In that case, it is called
    /// once more after this has returned.
    ///
    /// # Errors
    /// The group is not open. It is acquired again later, under a new epoch.
    async fn open(
        &self,
        group: ShardGroup,
        owner: ShardOwner,
        epoch: Epoch,
        from: Option<Handover>,
    ) -> Result<(), ShardError>;

    /// Waits until all submitted messages of a group have an ack or a refusal. No new messages are
    /// submitted ([`Ownership::is_leaving`](crate::Ownership::is_leaving)), but the group is still
    /// served. [`close`](Self::close) is called next, even if this wait times out.
    async fn stop_sending(&self, group: ShardGroup, epoch: Epoch);

    /// Stops a group: accepts and submits nothing more, writes everything to the store, and returns
    /// the state for the next owner.
    ///
    /// # Errors
    /// The group could not be closed gracefully. [`drop_shard`](Self::drop_shard) is called next.
    async fn close(&self, group: ShardGroup, epoch: Epoch) -> Result<ClosedShard, ShardError>;

    /// Drops a group that this node no longer owns. When this returns, nothing is sent, accepted or
    /// written for it. The node joins again only after this has returned for every group.
    async fn drop_shard(&self, group: ShardGroup, epoch: Epoch);

    /// Returns an error if an open group stopped because of a fault. The caller then drops the
    /// group and acquires it again, under a new epoch.
    fn check(&self, group: ShardGroup, epoch: Epoch) -> Result<(), ShardError>;

    /// Notifies the next owner that a group was released to it, and passes the state on. The next
    /// owner calls [`Cluster::accept_group`](crate::Cluster::accept_group). Returns the epoch under
    /// which the next owner opened the group, or `None` if it did not confirm that.
    async fn offer(&self, next: NodeId, group: ShardGroup, handover: Handover) -> Option<Epoch>;

    /// Sends a request without any effect over each connection to another node.
    ///
    /// # Errors
    /// A call failed. An error that shows a broken connection comes before any other.
    async fn probe(&self, node: NodeId, timeout: Duration) -> Result<(), LinkError>;
}

/// Result of closing a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClosedShard {
    /// State for the next owner: pacing, and attempts in flight. Encoded by the `actors` crate.
    pub state: Bytes,
}

/// State that the previous owner of a group passes to the next one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Handover {
    /// The previous owner.
    pub from: NodeId,
    /// Epoch of the released row. The state is valid only for the owner that directly follows this
    /// release.
    pub released: Epoch,
    /// Same as [`ClosedShard::state`].
    pub state: Bytes,
}

/// Why a group could not be opened or closed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ShardError(pub String);
