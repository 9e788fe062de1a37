//! The trait [`MessageQueries`]: what customers ask about their messages.

use std::fmt;

use zajil_model::id::{BatchId, InstanceId, MessageId};
use zajil_model::people::address::Address;
use zajil_tasks::boxed;

use crate::{ListPage, ListRequest, MessageRecord, Result, Totals, TotalsFilter};

/// Reads the messages of any shard. For a shard that another node owns, a store returns the stored
/// state, which may be slightly older than the state in the memory of the owner.
#[warn(missing_docs)]
#[boxed]
pub trait MessageQueries: Send + Sync + fmt::Debug {
    /// Returns a message with its state.
    async fn message(&self, id: MessageId) -> Result<Option<MessageRecord>>;

    /// Returns messages with their states, in the order of `ids`, and `None` for each that is not
    /// stored. This costs less than a call of [`message`](Self::message) for each.
    async fn messages(&self, ids: &[MessageId]) -> Result<Vec<Option<MessageRecord>>> {
        let mut messages = Vec::with_capacity(ids.len());
        for id in ids {
            messages.push(self.message(*id).await?);
        }
        Ok(messages)
    }

    /// Returns a page of messages, newest first. A filter by recipient or `client_ref` uses an
    /// index, and reads only the messages that have them.
    async fn list(&self, request: ListRequest) -> Result<ListPage>;

    /// Returns only the ids of such a page. In a database, that reads no message unless it searches.
    async fn list_ids(&self, request: ListRequest) -> Result<Vec<MessageId>> {
        let page = self.list(request).await?;
        Ok(page.messages.iter().map(MessageRecord::id).collect())
    }

    /// Counts messages by status, exactly.
    async fn totals(&self, filter: TotalsFilter) -> Result<Totals>;

    /// Returns the recipients of a batch part in the order of acceptance, starting after `after`. A
    /// resumed upload reads them to recognize duplicates.
    async fn recipients(
        &self,
        instance: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>>;
}

impl ListPage {
    /// Lists ids, and then reads only the messages of the page. Leaves out those that have lost the
    /// status of the filter in between, so only `next` tells whether more follow.
    pub async fn by_ids(queries: &dyn MessageQueries, mut request: ListRequest) -> Result<Self> {
        let (status, limit) = (request.filter.status, request.limit);
        request.limit = limit.saturating_add(1);
        let mut ids = queries.list_ids(request).await?;
        let has_more = ids.len() > limit;
        ids.truncate(limit);
        let mut messages = Vec::from_iter(queries.messages(&ids).await?.into_iter().flatten());
        messages.retain(|record| status.is_none_or(|status| record.state.status == status));
        let next = ids.pop().filter(|_| has_more);
        Ok(Self { messages, next })
    }
}
