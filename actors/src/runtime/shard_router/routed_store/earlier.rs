//! The requests for lists, totals and messages that nodes of version 0.3 send and understand.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::id::MessageId;
use zajil_storage::{ListPage, ListRequest, MessageRecord, StoreError, Totals, TotalsFilter};

use super::queries::detach;
use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct ReadList(pub ListRequest);

impl OwnerRequest for ReadList {
    const METHOD: Method = Method(100);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Result<ListPage, StoreError>;
    type Owner = NodeContext;

    async fn execute(self, node: &NodeContext) -> Self::Response {
        node.store.list(self.0).await
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ReadTotals(pub TotalsFilter);

impl OwnerRequest for ReadTotals {
    const METHOD: Method = Method(101);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Result<Totals, StoreError>;
    type Owner = NodeContext;

    async fn execute(self, node: &NodeContext) -> Self::Response {
        node.store.totals(self.0).await
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct ReadMessages(pub Vec<MessageId>);

impl OwnerRequest for ReadMessages {
    const METHOD: Method = Method(140);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Result<Vec<Option<MessageRecord>>, StoreError>;
    type Owner = NodeContext;

    async fn execute(self, node: &NodeContext) -> Self::Response {
        let mut messages = node.store.messages(&self.0).await?;
        messages.iter_mut().flatten().for_each(detach);
        Ok(messages)
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}
