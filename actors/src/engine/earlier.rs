//! Meets earlier versions: refuses to join nodes of 0.1 or 0.2, and converts what they stored.
//!
//! This version writes at least format 3. A node of 0.3 begins to write it when the store has a
//! mark, or when all live nodes have said that they read it.

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use zajil_cluster::OwnershipStoreError;
use zajil_cluster::link::{HandshakeError, LinkError, Method};
use zajil_model::lease::NodeId;
use zajil_storage::{Room, StoreError, Table};

use super::Engine;
use crate::directory::{Account, DirectoryError};
use crate::inbound;
use crate::rows::TypedTable;
use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy, StoredOwnership};

/// Number of the stored format of version 0.3.
const FORMAT: u32 = 3;

/// Number of the stored format of this version.
pub(super) const NEWEST_FORMAT: u32 = 4;

/// The format that nodes of 0.3 write. Versions 0.1 and 0.2 store none.
const WRITTEN_FORMAT: TypedTable<(), (), u32> =
    TypedTable::plain(Table::Meta, "stored format").prefixed("written_format");

/// Why a node must not join its cluster.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    #[error(
        "node {} runs version 0.1 or 0.2: upgrade a running cluster one version at a time, to 0.3 \
         before this one, or stop all older nodes first",
        .0.0
    )]
    TooOld(NodeId),
    #[error(
        "node {} is running and may have version 0.1 or 0.2, but it does not tell ({reason}): let \
         this node reach its cluster.link, or stop it",
        node.0
    )]
    UnknownVersion { node: NodeId, reason: LinkError },
    #[error("cannot check the versions of the other nodes")]
    Leases(#[from] OwnershipStoreError),
    #[error("cannot check or raise the stored format")]
    Store(#[from] StoreError),
}

/// Asks a node for the newest stored format that it reads.
#[derive(Debug, Serialize, Deserialize)]
pub struct GetStoredFormat {}

impl OwnerRequest for GetStoredFormat {
    const METHOD: Method = Method(113);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = u32;
    type Owner = NodeContext;

    async fn execute(self, _node: &NodeContext) -> Self::Response {
        NEWEST_FORMAT
    }
}

impl Engine {
    /// Checks that no node of version 0.1 or 0.2 is running, and then marks the store as format 3.
    /// Call this before the node joins its cluster.
    ///
    /// # Errors
    /// Such a node runs, or a running node does not tell its version. Nothing was written then.
    pub async fn prepare_to_join(&self) -> Result<(), JoinError> {
        let node = &self.0.node;
        let ownership = StoredOwnership::new(node.store.clone(), node.clock.clone());
        let leases = ownership.leases().await?;
        let asked = leases
            .iter()
            .map(|(member, _)| self.ask_version(member.node));
        let mut silent = Vec::new();
        for (lease, response) in leases.iter().zip(join_all(asked).await) {
            match response {
                Ok(()) => {}
                Err(JoinError::UnknownVersion { .. }) => silent.push(*lease),
                Err(error) => return Err(error),
            }
        }
        // With the mark, the old nodes have left: a silent node must not prevent every restart.
        // Without it, only the leases tell a node that has crashed from one that is cut off.
        while !self.has_format_mark().await?
            && let Some(live) = ownership.find_live(&silent).await?
        {
            if !self.has_format_mark().await? {
                self.ask_version(live.node).await?;
            }
            silent.retain(|(member, _)| member.node != live.node);
        }
        self.idempotency().mark_owners_decide().await?;
        if !self.has_format_mark().await? {
            WRITTEN_FORMAT.row((), ()).set(self.rows(), &FORMAT).await?;
        }
        Ok(())
    }

    /// Converts the opt-outs and indexes the inbound messages that earlier versions stored. Call
    /// this again until it returns `true`. Each node does the accounts whose shard it owns.
    ///
    /// # Errors
    /// The store failed for an account. The others are done all the same.
    pub async fn convert_earlier_data(&self) -> Result<bool, DirectoryError> {
        let mut result = Ok(true);
        for account in self.directory().accounts().await? {
            match self.convert_account(&account).await {
                Ok(true) => {}
                Ok(false) => result = result.and(Ok(false)),
                Err(error) => result = Err(error.into()),
            }
        }
        result
    }

    /// The link compares the versions when it connects, so any response will do.
    async fn ask_version(&self, node: NodeId) -> Result<(), JoinError> {
        let router = &self.0.node.shard_router;
        match router.send(node, &GetStoredFormat {}, READ_TIMEOUT).await {
            Ok(_) => Ok(()),
            Err(LinkError::HandshakeFailed {
                error: HandshakeError::TooOld,
                ..
            }) => Err(JoinError::TooOld(node)),
            Err(reason) => Err(JoinError::UnknownVersion { node, reason }),
        }
    }

    async fn has_format_mark(&self) -> Result<bool, StoreError> {
        let written = WRITTEN_FORMAT.row((), ()).get(self.rows()).await?;
        Ok(written >= Some(FORMAT))
    }

    async fn convert_account(&self, account: &Account) -> Result<bool, StoreError> {
        if !self.ownership().owns(account.id.shard()) || self.rows().room() > Room::Ample {
            return inbound::is_indexed(self.rows(), account.id).await;
        }
        self.people().convert_earlier(account).await?;
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rows::testing::assert_key;

    #[test]
    fn stored_keys_stay_the_same() {
        let mark = WRITTEN_FORMAT.row((), ()).key;
        assert_key(&mark, Table::Meta, &[b"written_format"], &[]);
    }
}
