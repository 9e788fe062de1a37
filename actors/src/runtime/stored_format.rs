//! Checks that all nodes can read the newest stored format, before the store writes it.

use std::sync::atomic::{AtomicU32, Ordering};

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::barrier::Confirmations;
use zajil_storage::{Store, StoreError, StoredFormat, Table};

use crate::rows::TypedTable;
use crate::runtime::EngineError;
use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct GetStoredFormat {}

impl OwnerRequest for GetStoredFormat {
    /// Nodes of version 0.1 do not know this request and refuse it.
    const METHOD: Method = Method(113);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = u32;
    type Owner = NodeContext;

    async fn execute(self, _node: &NodeContext) -> Self::Response {
        StoredFormat::NEWEST.number()
    }
}

/// Number of the newest format that any node has begun to write. Nodes of version 0.2 store none.
const WRITTEN_FORMAT: TypedTable<(), (), u32> =
    TypedTable::plain(Table::Meta, "stored format").prefixed("written_format");

/// The format that this node writes. It only rises.
#[derive(Debug)]
pub struct WrittenFormat(AtomicU32);

impl WrittenFormat {
    /// A single node writes the newest format. A node of a cluster continues with the stored one.
    pub(crate) async fn read(store: &dyn Store, is_alone: bool) -> Result<Self, StoreError> {
        let format = if is_alone {
            StoredFormat::NEWEST
        } else {
            let stored = WRITTEN_FORMAT.row((), ()).get(store).await?;
            StoredFormat::up_to(stored.unwrap_or_default())
        };
        store.allow_format(format);
        Ok(Self(AtomicU32::new(format.number())))
    }
}

impl NodeContext {
    /// Returns the newest format that this node may write, because all nodes read it.
    pub(crate) fn format(&self) -> StoredFormat {
        StoredFormat::up_to(self.written_format.0.load(Ordering::Acquire))
    }

    /// Begins to write a format that every live node reads.
    pub(crate) async fn allow_format(&self, format: StoredFormat) -> Result<(), StoreError> {
        if format <= self.format() {
            return Ok(());
        }
        if format >= StoredFormat::V3 {
            let row = WRITTEN_FORMAT.row((), ());
            row.set(self.store.as_ref(), &format.number()).await?;
        }
        self.store.allow_format(format);
        let written = &self.written_format.0;
        written.fetch_max(format.number(), Ordering::AcqRel);
        Ok(())
    }

    /// Begins to write the format that another node has begun.
    pub(crate) async fn adopt_stored_format(&self) -> Result<(), StoreError> {
        let stored = WRITTEN_FORMAT.row((), ()).get(self.store.as_ref()).await?;
        let format = StoredFormat::up_to(stored.unwrap_or_default());
        self.allow_format(format).await
    }

    /// Whether all live nodes support webhooks. They came with format 2.
    pub(crate) async fn all_have_webhooks(&self) -> bool {
        let readable = self.readable_format().await;
        readable.is_ok_and(|format| format >= StoredFormat::V2)
    }

    /// Returns the newest format that every live node can read.
    ///
    /// # Errors
    /// The leases of the nodes cannot be read.
    pub(crate) async fn readable_format(&self) -> Result<StoredFormat, EngineError> {
        if self.format() == StoredFormat::NEWEST {
            return Ok(StoredFormat::NEWEST);
        }
        let rows = self.lease_rows().await?;
        let me = self.ownership.node();
        if !rows.contains_key(&me) {
            // Before this node has joined its cluster, it does not know all other nodes.
            return Ok(StoredFormat::V1);
        }
        let mut readable = StoredFormat::NEWEST;
        for (node, _) in Confirmations::required(&rows).missing() {
            if node == me {
                continue;
            }
            let request = GetStoredFormat {};
            let shard_router = &self.shard_router;
            let number = shard_router.call_node(node, &request, READ_TIMEOUT).await;
            readable = readable.min(StoredFormat::up_to(number.unwrap_or_default()));
        }
        Ok(readable)
    }
}
