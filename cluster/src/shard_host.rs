//! Interface for opening, closing and handing over shards. The `actors` crate implements it.

use std::fmt;

use bytes::Bytes;
use zajil_model::id::{Epoch, Shard};
use zajil_model::lease::NodeId;
use zajil_tasks::boxed;

/// Opens and closes shards on this node. For each shard, at most one of `open`, `stop_sending`
/// and `close` runs at a time.
#[boxed]
pub trait ShardHost: Send + Sync + fmt::Debug {
    /// Called when this node has joined the cluster, before it acquires shards. Has to discard
    /// cached data, which may be outdated: other nodes notify this one of changes only from now on.
    fn on_joined(&self);

    /// Reads what the node needs to serve any shard, after it has joined. It gets no shard until
    /// this returns, so this must not wait for one. Dropped when the incarnation ends.
    async fn prepare(&self) {}

    /// Starts to serve a shard that this node owns in the store under `epoch`: reads its state,
    /// seals the log of previous owners, and starts the actors that have work. `from` is the state
    /// that the previous owner handed over.
    ///
    /// [`drop_shard`](Self::drop_shard) may be called while this runs. In that case, it is called
    /// once more after this has returned.
    ///
    /// # Errors
    /// The shard is not open. It is acquired again later, under a new epoch.
    async fn open(
        &self,
        shard: Shard,
        epoch: Epoch,
        from: Option<Handover>,
    ) -> Result<(), ShardError>;

    /// Waits until all submitted messages of a shard have an ack or a refusal. No new messages are
    /// submitted ([`Ownership::is_leaving`](crate::Ownership::is_leaving)), but the shard is still
    /// served. [`close`](Self::close) is called next, even if this wait times out.
    async fn stop_sending(&self, shard: Shard, epoch: Epoch);

    /// Stops a shard: accepts and submits nothing more, writes everything to the store, and returns
    /// the state for the next owner, which is `next`.
    ///
    /// # Errors
    /// The shard could not be closed gracefully. [`drop_shard`](Self::drop_shard) is called next.
    async fn close(
        &self,
        shard: Shard,
        epoch: Epoch,
        next: Option<NodeId>,
    ) -> Result<ClosedShard, ShardError>;

    /// Drops a shard that this node no longer owns. When this returns, nothing is sent, accepted or
    /// written for it. The node joins again only after this has returned for every shard.
    async fn drop_shard(&self, shard: Shard, epoch: Epoch);

    /// Returns an error if an open shard stopped because of a fault. The caller then drops the
    /// shard and acquires it again, under a new epoch.
    fn check(&self, shard: Shard, epoch: Epoch) -> Result<(), ShardError>;

    /// Notifies the next owner that a shard was released to it, and passes the state on. The next
    /// owner calls [`Cluster::accept_shard`](crate::Cluster::accept_shard). Returns the epoch under
    /// which the next owner opened the shard, or `None` if it did not confirm that.
    async fn offer(&self, next: NodeId, shard: Shard, handover: Handover) -> Option<Epoch>;
}

/// Result of closing a shard.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClosedShard {
    /// State for the next owner: pacing, and attempts in flight. Encoded by the `actors` crate.
    pub state: Bytes,
}

/// State that the previous owner of a shard passes to the next one.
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

/// Why a shard could not be opened or closed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ShardError(pub String);
