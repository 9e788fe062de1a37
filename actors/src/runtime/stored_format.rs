//! Finds out whether all nodes read the newest stored format.
//!
//! Format 5 adds what a node of 0.4 would misread: relayed changes in the feed, and echoes and
//! calls among the inbound messages. Nothing of it is written while such a node is running.
//! The same holds for the last tap of a row, and for the option `only` of a batch.

use std::sync::Arc;
use std::time::Duration;

use super::EngineError;
use super::context::NodeContext;
use super::shard_router::owner_request;
use crate::rows::read_all;

/// Number of the newest stored format that this version reads.
const NEWEST_FORMAT: u32 = 5;

/// Short, because a callback may wait for the response.
const TIMEOUT: Duration = Duration::from_millis(500);

owner_request!(
    /// Asks a node for the newest stored format that it reads.
    pub struct GetStoredFormat {}

    #[retry(Always)]
    async fn execute(self, _node: &NodeContext) -> u32 {
        NEWEST_FORMAT
    }
);

/// Asks every other node that has a lease.
///
/// # Errors
/// The leases cannot be read, or a node does not respond.
pub(crate) async fn all_nodes_read_newest(node: Arc<NodeContext>) -> Result<bool, EngineError> {
    let mut calls = Vec::new();
    for other in node.other_live_nodes().await? {
        calls.push(
            node.shard_router
                .call_node(other, &GetStoredFormat {}, TIMEOUT),
        );
    }
    let formats = read_all(calls).await?;
    Ok(formats.into_iter().all(|format| format >= NEWEST_FORMAT))
}
