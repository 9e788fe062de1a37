//! The queries that are split among owners: ids of a list, totals, and messages by id.

use std::sync::Arc;

use zajil_cluster::link::Method;
use zajil_model::id::MessageId;
use zajil_model::message::Chunk;
use zajil_storage::{ListRequest, MessageQueries, MessageRecord, StoreError, Totals, TotalsFilter};

use super::split::{ReadOwned, Shards, SplitQuery};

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

    fn pack(messages: &mut Self::Part) {
        messages.iter_mut().flatten().for_each(detach);
    }
}

/// Gives a message a chunk of its own. Its real chunk has up to 64 KiB.
fn detach(record: &mut MessageRecord) {
    record.chunk = Arc::new(Chunk {
        first: record.id(),
        messages: vec![record.message().clone()],
        ..*record.chunk
    });
    record.index = 0;
}
