//! Lists of messages, merged from the nodes that own the messages.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};
use zajil_cluster::{Ownership, ShardLocation};
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::lease::NodeId;
use zajil_storage::{ListPage, ListRequest, MessageRecord, StoreError};

use super::RoutedStore;
use crate::runtime::context::NodeContext;
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy};

/// Number of messages that each node returns at a time while lists are merged.
const PAGE: usize = 200;

/// Reads a list of messages of instances that the called node owns.
#[derive(Debug, Serialize, Deserialize)]
pub struct ReadList(pub ListRequest);

impl OwnerRequest for ReadList {
    const METHOD: Method = Method(100);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Result<ListPage, StoreError>;
    type Owner = NodeContext;

    async fn execute(self, node: &NodeContext) -> Self::Response {
        owns_all(&node.ownership, &self.0.filter.instances)?;
        node.store.list(self.0).await
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

/// Fails if another node owns one of the instances.
pub(super) fn owns_all(ownership: &Ownership, instances: &[InstanceId]) -> Result<(), StoreError> {
    let mut shards = instances.iter().map(|instance| instance.shard());
    let other = shards.find(|shard| !ownership.owns(*shard));
    other.map_or(Ok(()), |shard| Err(StoreError::NotOpen(shard)))
}

/// Location of the newest state of some instances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ReadLocation {
    /// This node owns the instances, or no node does.
    Local,
    Remote(NodeId),
}

/// List of one node that is being merged with others.
struct ListSource {
    location: ReadLocation,
    instances: Vec<InstanceId>,
    /// Messages that are not merged yet, oldest first.
    page: Vec<MessageRecord>,
    before: Option<MessageId>,
    has_ended: bool,
}

impl ListSource {
    const fn is_exhausted(&self) -> bool {
        self.page.is_empty() && !self.has_ended
    }

    async fn fill(&mut self, store: &RoutedStore, request: &ListRequest) -> Result<(), StoreError> {
        let mut filter = request.filter.clone();
        filter.instances.clone_from(&self.instances);
        let part = ListRequest::new(filter, self.before, PAGE);
        let page = store.list_at(self.location, part).await?;
        self.has_ended = page.next.is_none();
        self.before = page.next;
        self.page = page.messages;
        self.page.reverse();
        Ok(())
    }
}

impl RoutedStore {
    pub(super) async fn list_of_all(&self, request: ListRequest) -> Result<ListPage, StoreError> {
        let mut locations = self.locations(&request.filter.instances);
        if locations.len() > 1 {
            return self.merge(locations, request).await;
        }
        let location = locations
            .pop_first()
            .map_or(ReadLocation::Local, |(location, _)| location);
        self.list_at(location, request).await
    }

    pub(super) fn locations(
        &self,
        instances: &[InstanceId],
    ) -> BTreeMap<ReadLocation, Vec<InstanceId>> {
        let mut locations: BTreeMap<ReadLocation, Vec<InstanceId>> = BTreeMap::new();
        for instance in instances {
            let location = match self.shard_router.ownership().locate(instance.shard()) {
                ShardLocation::Remote(node, _) => ReadLocation::Remote(node),
                ShardLocation::Local(_) | ShardLocation::Moving | ShardLocation::Unowned => {
                    ReadLocation::Local
                }
            };
            locations.entry(location).or_default().push(*instance);
        }
        locations
    }

    /// Reads from the owner, or from the store if the owner does not respond.
    async fn list_at(
        &self,
        location: ReadLocation,
        request: ListRequest,
    ) -> Result<ListPage, StoreError> {
        if let ReadLocation::Remote(node) = location {
            let request = ReadList(request);
            match self
                .shard_router
                .call_node(node, &request, READ_TIMEOUT)
                .await
            {
                Ok(Ok(page)) => return Ok(page),
                Ok(Err(StoreError::NotOpen(_))) | Err(_) => {}
                Ok(Err(error)) => return Err(error),
            }
            return self.inner.list(request.0).await;
        }
        self.inner.list(request).await
    }

    /// Merges the lists of several nodes, newest first, one page of each at a time.
    async fn merge(
        &self,
        locations: BTreeMap<ReadLocation, Vec<InstanceId>>,
        request: ListRequest,
    ) -> Result<ListPage, StoreError> {
        let begin = |(location, instances)| ListSource {
            location,
            instances,
            page: Vec::new(),
            before: request.before,
            has_ended: false,
        };
        let mut sources: Vec<ListSource> = locations.into_iter().map(begin).collect();
        let (mut skip, mut merged) = (request.skip, ListPage::default());
        loop {
            let exhausted = sources.iter_mut().filter(|source| source.is_exhausted());
            let filled = join_all(exhausted.map(|source| source.fill(self, &request))).await;
            filled.into_iter().collect::<Result<(), StoreError>>()?;
            let newest = |source: &&mut ListSource| source.page.last().map(MessageRecord::id);
            let Some(source) = sources.iter_mut().max_by_key(newest) else {
                return Ok(merged);
            };
            let Some(record) = source.page.pop() else {
                return Ok(merged);
            };
            if merged.messages.len() == request.limit {
                // There are more messages. The next page starts below the last one of this page.
                merged.next = merged.messages.last().map(MessageRecord::id);
                return Ok(merged);
            }
            if skip > 0 {
                skip -= 1;
            } else {
                merged.messages.push(record);
            }
        }
    }
}
