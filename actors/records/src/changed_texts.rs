//! The texts that rows of batches were sent with, if their contacts had changed.
//!
//! A stored message never changes. So its new text is stored here, in the same append as the attempt
//! that sends it, and a mark in the state of the message tells readers to look here.

use std::sync::Arc;

use zajil_actors_runtime::rows::{Export, Kept, OnErasure, Personal, TypedRow, TypedTable};
use zajil_model::batch::turn::ChangedText;
use zajil_model::id::{BatchId, InstanceId, MessageId};
use zajil_model::message::MessageRef;
use zajil_model::people::address::Address;
use zajil_storage::{
    ListPage, ListRequest, MessageQueries, MessageRecord, QueuedChunk, RowStore, RowWrite,
    StoreError, Table, Totals, TotalsFilter,
};
use zajil_tasks::boxed;

/// Rows of a list that share a partition. Part of the stored keys.
pub const PAGE_ROWS: u64 = 1_000;

/// By batch and page. A text is only found through its message, so an erasure hides both.
pub const CHANGED_TEXTS: TypedTable<(BatchId, u64), MessageId, ChangedText> = TypedTable::new(
    Table::Batches,
    "changed text of a row",
    Kept::Until("retention has passed since the end of the batch"),
    Personal::Yes(Export::Includes, OnErasure::Hidden),
)
.prefixed("changed");

/// Queries that return each message with the text that it was sent with.
#[derive(Debug)]
pub struct WithChangedTexts {
    pub accepted: Arc<dyn MessageQueries>,
    pub store: Arc<dyn RowStore>,
}

pub fn write(message: &MessageRef, text: &ChangedText) -> Option<RowWrite> {
    Some(row_of(message)?.put(text))
}

/// Returns the changed text of each message that has one. Others cost no request.
#[boxed]
pub async fn read(
    store: &dyn RowStore,
    records: &[MessageRecord],
) -> Result<Vec<Option<ChangedText>>, StoreError> {
    let mut texts = vec![None; records.len()];
    let marked = (0..)
        .zip(records)
        .filter(|(_, record)| record.state.has_changed_text);
    let (places, rows): (Vec<usize>, Vec<_>) = marked
        .filter_map(|(place, record)| Some((place, row_of(&record.to_ref())?)))
        .unzip();
    if !rows.is_empty() {
        let values = store
            .values(rows.iter().map(|row| &row.key).collect())
            .await?;
        for (place, value) in places.into_iter().zip(values) {
            texts[place] = value
                .map(|bytes| CHANGED_TEXTS.decode(&bytes))
                .transpose()?;
        }
    }
    Ok(texts)
}

/// Gives messages their changed texts. Leaves out those whose text retention has deleted.
pub async fn apply(
    store: &dyn RowStore,
    records: Vec<MessageRecord>,
) -> Result<Vec<MessageRecord>, StoreError> {
    if !records.iter().any(|record| record.state.has_changed_text) {
        return Ok(records);
    }
    let texts = read(store, &records).await?;
    let as_sent = |(mut record, text): (MessageRecord, Option<ChangedText>)| {
        let Some(text) = text else {
            let is_deleted = record.state.has_changed_text && record.state.status.is_settled();
            return (!is_deleted).then_some(record);
        };
        let changed = record
            .to_ref()
            .with_message(record.message().with_text(&text));
        (record.chunk, record.index) = (Arc::clone(changed.chunk()), changed.index());
        Some(record)
    };
    Ok(records.into_iter().zip(texts).filter_map(as_sent).collect())
}

/// The same for the waiting messages of a chunk.
pub async fn apply_to_chunk(
    store: &dyn RowStore,
    queued: &mut QueuedChunk,
) -> Result<(), StoreError> {
    let states = (0..).zip(queued.states.iter().copied());
    let marked = states.filter(|(_, state)| state.has_changed_text && !state.status.is_settled());
    let records = Vec::from_iter(marked.map(|(index, state)| MessageRecord {
        chunk: Arc::clone(&queued.chunk),
        index,
        state,
    }));
    for (record, text) in records.iter().zip(read(store, &records).await?) {
        if let Some(text) = text {
            let messages = &mut Arc::make_mut(&mut queued.chunk).messages;
            messages[record.index as usize] = record.message().with_text(&text);
        }
    }
    Ok(())
}

#[boxed]
impl MessageQueries for WithChangedTexts {
    async fn message(&self, id: MessageId) -> Result<Option<MessageRecord>, StoreError> {
        let record = Vec::from_iter(self.accepted.message(id).await?);
        Ok(apply(&*self.store, record).await?.pop())
    }

    async fn messages(&self, ids: &[MessageId]) -> Result<Vec<Option<MessageRecord>>, StoreError> {
        let found = self.accepted.messages(ids).await?.into_iter().flatten();
        let mut found = apply(&*self.store, found.collect())
            .await?
            .into_iter()
            .peekable();
        Ok(ids
            .iter()
            .map(|id| found.next_if(|record| record.id() == *id))
            .collect())
    }

    async fn list(&self, request: ListRequest) -> Result<ListPage, StoreError> {
        let mut page = self.accepted.list(request).await?;
        page.messages = apply(&*self.store, page.messages).await?;
        Ok(page)
    }

    async fn list_ids(&self, request: ListRequest) -> Result<Vec<MessageId>, StoreError> {
        self.accepted.list_ids(request).await
    }

    async fn totals(&self, filter: TotalsFilter) -> Result<Totals, StoreError> {
        self.accepted.totals(filter).await
    }

    async fn recipients(
        &self,
        instance: InstanceId,
        batch: BatchId,
        after: Option<MessageId>,
        limit: usize,
    ) -> Result<Vec<(MessageId, Address)>, StoreError> {
        self.accepted
            .recipients(instance, batch, after, limit)
            .await
    }
}

fn row_of(message: &MessageRef) -> Option<TypedRow<ChangedText>> {
    let row = message
        .message()
        .list_position
        .map_or(0, |position| position.0);
    let partition = (message.chunk().queue.batch()?, u64::from(row) / PAGE_ROWS);
    Some(CHANGED_TEXTS.row(partition, message.id()))
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::{ONE, TWO, assert_key, id};

    use super::*;

    #[test]
    fn stored_keys_stay_the_same() {
        let key = CHANGED_TEXTS.row((id(1), 2), id(1)).key;
        assert_key(&key, Table::Batches, &[b"changed", ONE, TWO], &[ONE]);
    }
}
