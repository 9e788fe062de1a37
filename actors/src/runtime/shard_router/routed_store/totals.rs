//! Numbers of messages by status, summed up over the nodes that own the messages.

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};
use zajil_storage::{StoreError, Totals, TotalsFilter};

use super::RoutedStore;
use super::lists::{ReadLocation, owns_all};
use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy};

/// Counts messages of instances that the called node owns.
#[derive(Debug, Serialize, Deserialize)]
pub struct ReadTotals(pub TotalsFilter);

impl OwnerRequest for ReadTotals {
    const METHOD: Method = Method(101);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Result<Totals, StoreError>;
    type Owner = NodeContext;

    async fn execute(self, node: &NodeContext) -> Self::Response {
        owns_all(&node.ownership, &self.0.instances)?;
        node.store.totals(self.0).await
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

impl RoutedStore {
    pub(super) async fn totals_of_all(&self, filter: TotalsFilter) -> Result<Totals, StoreError> {
        let parts = self.locations(&filter.instances).into_iter();
        let parts = parts.map(|(location, instances)| {
            let mut part = filter.clone();
            part.instances = instances;
            self.totals_at(location, part)
        });
        let mut all = Totals::default();
        for part in join_all(parts).await {
            all.add(part?);
        }
        Ok(all)
    }

    async fn totals_at(
        &self,
        location: ReadLocation,
        filter: TotalsFilter,
    ) -> Result<Totals, StoreError> {
        if let ReadLocation::Remote(node) = location {
            let request = ReadTotals(filter);
            match self
                .shard_router
                .call_node(node, &request, READ_TIMEOUT)
                .await
            {
                Ok(Ok(totals)) => return Ok(totals),
                Ok(Err(StoreError::NotOpen(_))) | Err(_) => {}
                Ok(Err(error)) => return Err(error),
            }
            return self.inner.totals(request.0).await;
        }
        self.inner.totals(filter).await
    }
}
