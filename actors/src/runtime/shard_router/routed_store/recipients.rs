//! Request to the owner of an instance for the recipients of its part of a batch.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::address::Address;
use zajil_model::id::{BatchId, InstanceId, MessageId};
use zajil_storage::StoreError;

use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct ReadRecipients {
    pub instance: InstanceId,
    pub batch: BatchId,
    pub after: Option<MessageId>,
    pub limit: usize,
}

impl OwnerRequest for ReadRecipients {
    const METHOD: Method = Method(41);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Result<Vec<(MessageId, Address)>, StoreError>;
    type Owner = NodeContext;

    async fn execute(self, node: &NodeContext) -> Self::Response {
        let (instance, batch) = (self.instance, self.batch);
        let store = &node.store;
        store
            .recipients(instance, batch, self.after, self.limit)
            .await
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }

    fn is_redirect(response: &Self::Response) -> bool {
        matches!(response, Err(StoreError::NotOpen(_)))
    }
}
