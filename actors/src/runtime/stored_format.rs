//! Checks that all nodes can read the newest stored format, before the store writes it.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::barrier::Confirmations;
use zajil_storage::StoredFormat;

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

impl NodeContext {
    /// Whether all live nodes support webhooks. They came with the newest stored format.
    pub(crate) async fn all_have_webhooks(&self) -> bool {
        matches!(self.is_newest_format_readable().await, Ok(true))
    }

    /// Whether every live node can read the newest format.
    ///
    /// # Errors
    /// The leases of the nodes cannot be read.
    pub(crate) async fn is_newest_format_readable(&self) -> Result<bool, EngineError> {
        if self.ownership.is_alone() {
            return Ok(true);
        }
        let rows = self.lease_rows().await?;
        let me = self.ownership.node();
        if !rows.contains_key(&me) {
            // Before this node has joined its cluster, it does not know all other nodes.
            return Ok(false);
        }
        for (node, _) in Confirmations::required(&rows).missing() {
            if node == me {
                continue;
            }
            let request = GetStoredFormat {};
            let shard_router = &self.shard_router;
            let format = shard_router.call_node(node, &request, READ_TIMEOUT).await;
            if !format.is_ok_and(|format| format >= StoredFormat::NEWEST.number()) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
