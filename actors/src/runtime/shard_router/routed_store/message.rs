//! Reads of single messages from the nodes that own them.

use std::time::Duration;

use futures_util::stream::{self, StreamExt as _};
use serde::{Deserialize, Serialize};
use zajil_cluster::ShardLocation;
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::id::MessageId;
use zajil_storage::{MessageQueries as _, MessageRecord, StoreError};

use super::RoutedStore;
use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy};

/// Maximum number of messages that one call requests from other nodes at once.
const MAX_REMOTE_READS: usize = 8;

#[derive(Debug, Serialize, Deserialize)]
pub struct ReadMessage(pub MessageId);

impl OwnerRequest for ReadMessage {
    const METHOD: Method = Method(40);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    const TIMEOUT: Duration = READ_TIMEOUT;
    type Response = Result<Option<MessageRecord>, StoreError>;
    type Owner = NodeContext;

    async fn execute(self, node: &NodeContext) -> Self::Response {
        node.store.message(self.0).await
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }

    fn is_redirect(response: &Self::Response) -> bool {
        matches!(response, Err(StoreError::NotOpen(_)))
    }
}

impl RoutedStore {
    /// Reads the messages of this node in one call, and requests each of the others from its owner.
    pub(super) async fn messages_of_all(
        &self,
        ids: &[MessageId],
    ) -> Result<Vec<Option<MessageRecord>>, StoreError> {
        let ownership = self.shard_router.ownership();
        let (mut local, mut local_ids, mut reads) = (Vec::new(), Vec::new(), Vec::new());
        for (index, id) in ids.iter().copied().enumerate() {
            if let ShardLocation::Local(_) = ownership.locate(id.issuing_shard()) {
                local.push(index);
                local_ids.push(id);
            } else {
                reads.push(async move { (index, self.message(id).await) });
            }
        }
        let mut messages = vec![None; ids.len()];
        let read = self.inner.messages(&local_ids).await?;
        for (index, message) in local.into_iter().zip(read) {
            messages[index] = message;
        }
        let mut reads = stream::iter(reads).buffer_unordered(MAX_REMOTE_READS);
        while let Some((index, message)) = reads.next().await {
            messages[index] = message?;
        }
        Ok(messages)
    }
}
