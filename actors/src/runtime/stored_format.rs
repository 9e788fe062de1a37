//! Checks that all nodes can read the newest stored format, before the store writes it.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::barrier::Confirmations;
use zajil_storage::StoredFormat;

use super::SUPPORT_TIMEOUT;
use crate::engine::Engine;
use crate::requests::EngineError;
use crate::shard_router::{OwnerRequest, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct GetStoredFormat {}

impl OwnerRequest for GetStoredFormat {
    /// Nodes of the first release do not know this request and refuse it.
    const METHOD: Method = Method(113);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = u32;
    type Owner = Engine;

    async fn execute(self, _engine: &Engine) -> Self::Response {
        StoredFormat::NEWEST.number()
    }
}

impl Engine {
    /// Lets the store write the newest format if every live node can read it. Returns `false` if a
    /// node cannot.
    ///
    /// # Errors
    /// The store failed. The call can be repeated.
    pub async fn allow_newest_format(&self) -> Result<bool, EngineError> {
        if !self.is_newest_format_readable().await? {
            return Ok(false);
        }
        self.store().allow_format(StoredFormat::NEWEST);
        if !self.ownership().is_alone() {
            self.0.idempotency.let_owners_decide().await?;
        }
        Ok(true)
    }

    /// Whether every live node can read the newest format.
    ///
    /// # Errors
    /// The leases of the nodes cannot be read.
    pub(in crate::engine) async fn is_newest_format_readable(&self) -> Result<bool, EngineError> {
        if self.ownership().is_alone() {
            return Ok(true);
        }
        let rows = self.lease_rows().await?;
        let me = self.ownership().node();
        if !rows.contains_key(&me) {
            // Before this node has joined its cluster, it does not know all other nodes.
            return Ok(false);
        }
        for (node, _) in Confirmations::required(&rows).missing() {
            if node == me {
                continue;
            }
            let request = GetStoredFormat {};
            let shard_router = &self.0.shard_router;
            let format = shard_router
                .call_node(node, &request, SUPPORT_TIMEOUT)
                .await;
            if !format.is_ok_and(|format| format >= StoredFormat::NEWEST.number()) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
