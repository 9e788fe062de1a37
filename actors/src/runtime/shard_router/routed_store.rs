//! Queries that read messages, lists and totals from the nodes that own them.
//!
//! The owner of a shard has its newest state in memory. If no owner responds in time, the stored
//! state is read, which may be slightly older.

use std::sync::Arc;

use async_trait::async_trait;
use zajil_model::address::Address;
use zajil_model::id::{BatchId, InstanceId, MessageId};
use zajil_storage::{
    ListPage, ListRequest, MessageQueries, MessageRecord, StoreError, Totals, TotalsFilter,
};

use super::{Routed, ShardRouter};
use message::ReadMessage;
use recipients::ReadRecipients;

pub(crate) mod lists;
pub(crate) mod message;
pub(crate) mod recipients;
pub(crate) mod totals;

#[derive(Debug)]
pub struct RoutedStore {
    inner: Arc<dyn MessageQueries>,
    shard_router: ShardRouter,
}

impl RoutedStore {
    pub const fn new(inner: Arc<dyn MessageQueries>, shard_router: ShardRouter) -> Self {
        Self {
            inner,
            shard_router,
        }
    }
}

#[async_trait]
impl MessageQueries for RoutedStore {
    async fn message(&self, id: MessageId) -> Result<Option<MessageRecord>, StoreError> {
        match self
            .shard_router
            .call(id.issuing_shard(), ReadMessage(id))
            .await
        {
            Ok(Routed::Remote(answer)) => answer,
            Ok(Routed::Local(_)) | Err(_) => self.inner.message(id).await,
        }
    }

    async fn messages(&self, ids: &[MessageId]) -> Result<Vec<Option<MessageRecord>>, StoreError> {
        self.messages_of_all(ids).await
    }

    async fn list(&self, request: ListRequest) -> Result<ListPage, StoreError> {
        self.list_of_all(request).await
    }

    async fn totals(&self, filter: TotalsFilter) -> Result<Totals, StoreError> {
        self.totals_of_all(filter).await
    }

    async fn recipients(
        &self,
        instance: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>, StoreError> {
        let request = ReadRecipients {
            instance,
            batch,
            after,
            limit,
        };
        match self.shard_router.call(instance.shard(), request).await {
            Ok(Routed::Remote(answer)) => answer,
            Ok(Routed::Local(_)) | Err(_) => {
                let inner = &self.inner;
                inner.recipients(instance, batch, after, limit).await
            }
        }
    }
}
