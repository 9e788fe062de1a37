//! Request to the owner of a message for it.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::id::MessageId;
use zajil_storage::{MessageRecord, StoreError};

use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy};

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
