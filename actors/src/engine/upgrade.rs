//! Checks the versions of the other nodes before this node joins.
//!
//! This version and version 0.7 both read format 7, which older versions do not. A node joins only
//! if no older node is running, so the engine can use format 7 from its first write.
//!
//! A node of 0.7 behaves as if 0.6 were still running until it finds the mark [`FORMAT_7`]. This
//! version cannot do that, so it does not join such a node.

use zajil_cluster::OwnershipStoreError;
use zajil_cluster::link::{HandshakeError, LinkError};
use zajil_model::cluster::lease::NodeId;
use zajil_model::cluster::upgrade::NEWEST_FORMAT;
use zajil_storage::{StoreError, Table};
use zajil_tasks::{boxed, join_all};

use super::Engine;
use crate::rows::{Kept, Personal, TypedTable};
use crate::runtime::shard_router::{READ_TIMEOUT, StoredOwnership};
use crate::runtime::stored_format::GetStoredFormat;

/// Version 0.7 and this one store this mark when all nodes before 0.7 have left.
pub const FORMAT_7: TypedTable<(), (), ()> = TypedTable::plain(
    Table::Meta,
    "mark of the upgrade from 0.6",
    Kept::Forever("one row says that a step was done"),
    Personal::No,
)
.prefixed("format_7");

/// Why a node must not join its cluster.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    #[error(
        "node {} runs version 0.6 or older: upgrade a running cluster one version at a time, to 0.7 \
         before this one, or stop all older nodes first",
        .0.0
    )]
    TooOld(NodeId),
    #[error(
        "node {} runs version 0.7, and has not finished the upgrade from 0.6, which waits up to an \
         hour for stopped nodes: start this node again later, or stop all older nodes first",
        .0.0
    )]
    UnfinishedUpgrade(NodeId),
    #[error(
        "node {} is running and may have version 0.6 or older, but it does not tell ({reason}): let \
         this node reach its cluster.link, or stop it",
        node.0
    )]
    UnknownVersion { node: NodeId, reason: LinkError },
    #[error("cannot check the versions of the other nodes")]
    Leases(#[from] OwnershipStoreError),
    #[error("cannot check the stored format")]
    Store(#[from] StoreError),
}

impl Engine {
    /// Checks that no node of version 0.6 or older is running. Call this before the node joins its
    /// cluster, serves requests or runs its maintenance.
    ///
    /// # Errors
    /// Such a node runs, a running node does not tell its version, or a node of 0.7 still expects
    /// such nodes.
    #[boxed]
    pub async fn prepare_to_join(&self) -> Result<(), JoinError> {
        let node = &self.0.node;
        let ownership = StoredOwnership::new(node.store.clone(), node.clock.clone());
        let leases = ownership.leases().await?;
        let asked = leases
            .iter()
            .map(|(member, _)| self.check_version(member.node));
        let mut silent = Vec::new();
        for (lease, response) in leases.iter().zip(join_all(asked).await) {
            match response {
                Ok(()) => {}
                Err(JoinError::UnknownVersion { .. }) => silent.push(lease.clone()),
                Err(error) => return Err(error),
            }
        }
        // With the mark, the old nodes have left: a silent node must not prevent every restart.
        // Without it, only the leases tell a node that has crashed from one that is cut off.
        while !self.has_format_mark().await? {
            let Some(live) = ownership.find_live(&silent).await? else {
                // A node of 0.7 that starts from now on must not wait for nodes of 0.6.
                return Ok(FORMAT_7.row((), ()).set(self.rows(), &()).await?);
            };
            if !self.has_format_mark().await? {
                self.check_version(live.node).await?;
            }
            silent.retain(|(member, _)| member.node != live.node);
        }
        Ok(())
    }

    /// The link compares the versions when it connects, and refuses those before 0.7.
    async fn check_version(&self, node: NodeId) -> Result<(), JoinError> {
        let router = &self.0.node.shard_router;
        let reply = match router.send(node, &GetStoredFormat {}, READ_TIMEOUT).await {
            Ok(reply) => reply,
            Err(LinkError::HandshakeFailed {
                error: HandshakeError::TooOld,
                ..
            }) => return Err(JoinError::TooOld(node)),
            Err(reason) => return Err(JoinError::UnknownVersion { node, reason }),
        };
        let format = zajil_msgpack::from_slice::<u32>(&reply);
        if format.is_ok_and(|format| format >= NEWEST_FORMAT) || self.has_format_mark().await? {
            return Ok(());
        }
        Err(JoinError::UnfinishedUpgrade(node))
    }

    async fn has_format_mark(&self) -> Result<bool, StoreError> {
        Ok(FORMAT_7.row((), ()).get(self.rows()).await?.is_some())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::{ONE, assert_key};
    use crate::runtime::stored_format::{ABSENT_SINCE, UPGRADED};

    #[test]
    fn stored_keys_stay_the_same() {
        assert_key(&FORMAT_7.row((), ()).key, Table::Meta, &[b"format_7"], &[]);
        assert_key(&UPGRADED.row((), ()).key, Table::Meta, &[b"format_8"], &[]);
        let absent = ABSENT_SINCE.row((), (NodeId(1), 1)).key;
        assert_key(&absent, Table::Members, &[b"absent"], &[ONE, ONE]);
    }
}
