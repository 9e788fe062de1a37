//! The queries that are split among owners: ids of a list, totals, and messages by id.

use std::sync::Arc;

use zajil_cluster::link::Method;
use zajil_model::id::MessageId;
use zajil_model::lease::NodeId;
use zajil_model::message::Chunk;
use zajil_storage::{ListRequest, MessageQueries, MessageRecord, StoreError, Totals, TotalsFilter};

use super::RoutedStore;
use super::earlier::{ReadList, ReadMessages, ReadTotals};
use super::split::{ReadError, ReadOwned, Shards, SplitQuery};

/// Messages that fit into a response of version 0.3, where each has its chunk of up to 64 KiB.
const EARLIER_PAGE: usize = 200;

pub type ReadOwnedIds = ReadOwned<ListRequest>;
pub type ReadOwnedTotals = ReadOwned<TotalsFilter>;
pub type ReadOwnedMessages = ReadOwned<Vec<MessageId>>;

impl SplitQuery for ListRequest {
    const METHOD: Method = Method(158);
    type Part = Vec<MessageId>;

    fn shards(&self) -> Shards {
        self.filter.instances.iter().map(|id| id.shard()).collect()
    }

    fn only(&self, shards: &Shards) -> Self {
        let mut part = self.clone();
        part.filter
            .instances
            .retain(|id| shards.contains(&id.shard()));
        part
    }

    async fn read(self, store: &dyn MessageQueries) -> Result<Self::Part, StoreError> {
        store.list_ids(self).await
    }

    async fn read_earlier(
        self,
        store: &RoutedStore,
        node: NodeId,
    ) -> Result<Self::Part, ReadError> {
        let (limit, mut request, mut ids) = (self.limit, ReadList(self), Vec::new());
        loop {
            request.0.limit = EARLIER_PAGE.min(limit - ids.len());
            let page = store.ask(node, &request).await?;
            ids.extend(page.messages.iter().map(MessageRecord::id));
            if page.next.is_none() || ids.len() >= limit {
                return Ok(ids);
            }
            request.0.before = page.next;
        }
    }
}

impl SplitQuery for TotalsFilter {
    const METHOD: Method = Method(156);
    type Part = Totals;

    fn shards(&self) -> Shards {
        self.instances.iter().map(|id| id.shard()).collect()
    }

    fn only(&self, shards: &Shards) -> Self {
        let mut part = self.clone();
        part.instances.retain(|id| shards.contains(&id.shard()));
        part
    }

    async fn read(self, store: &dyn MessageQueries) -> Result<Totals, StoreError> {
        store.totals(self).await
    }

    async fn read_earlier(self, store: &RoutedStore, node: NodeId) -> Result<Totals, ReadError> {
        store.ask(node, &ReadTotals(self)).await
    }
}

impl SplitQuery for Vec<MessageId> {
    const METHOD: Method = Method(157);
    type Part = Vec<Option<MessageRecord>>;

    fn shards(&self) -> Shards {
        self.iter().map(|id| id.issuing_shard()).collect()
    }

    fn only(&self, shards: &Shards) -> Self {
        let is_kept = |id: &MessageId| shards.contains(&id.issuing_shard());
        self.iter().copied().filter(is_kept).collect()
    }

    async fn read(self, store: &dyn MessageQueries) -> Result<Self::Part, StoreError> {
        store.messages(&self).await
    }

    async fn read_earlier(
        self,
        store: &RoutedStore,
        node: NodeId,
    ) -> Result<Self::Part, ReadError> {
        store.ask(node, &ReadMessages(self)).await
    }

    fn pack(messages: &mut Self::Part) {
        messages.iter_mut().flatten().for_each(detach);
    }
}

/// Gives a message a chunk of its own. Its real chunk has up to 64 KiB.
pub(super) fn detach(record: &mut MessageRecord) {
    record.chunk = Arc::new(Chunk {
        first: record.id(),
        messages: vec![record.message().clone()],
        ..*record.chunk
    });
    record.index = 0;
}
