//! Finds the message of one of the first rows of a batch, for a test send.

use zajil_model::id::{BatchId, InstanceId};
use zajil_storage::{MessageQueries, MessageRecord, StoreError};

use super::create::field;
use super::{BLOCK_ROWS, BatchError, BatchRecord, Batches};

/// Messages that are read at a time. With many instances, each has few of the first rows.
const PAGE: usize = 100;

impl Batches {
    /// Returns the message of a row, or the first message.
    ///
    /// # Errors
    /// `Field` if there is none.
    pub async fn message_of_row(
        &self,
        record: &BatchRecord,
        row: Option<u32>,
    ) -> Result<MessageRecord, BatchError> {
        let mut found = Vec::new();
        for sender in &record.senders {
            found.extend(
                self.first_from(sender.instance, record.id, row.unwrap_or(0))
                    .await?,
            );
        }
        match (found.into_iter().min_by_key(row_of), row) {
            (Some(first), _) if row.is_none_or(|row| row == row_of(&first)) => Ok(first),
            (_, None) => Err(field(
                "row",
                "The batch has no messages yet: upload its rows first.",
            )),
            (_, Some(_)) => Err(field(
                "row",
                "The row field must name a row that became a message, counted from 0.",
            )),
        }
    }

    /// Ids follow the order of the rows, except within a block.
    async fn first_from(
        &self,
        instance: InstanceId,
        batch: BatchId,
        row: u32,
    ) -> Result<Option<MessageRecord>, StoreError> {
        let (queries, mut after, mut first) = (self.shown(), None, None);
        loop {
            let page = queries.recipients(instance, batch, after, PAGE).await?;
            let ids: Vec<_> = page.into_iter().map(|(id, _)| id).collect();
            let records: Vec<_> = queries
                .messages(&ids)
                .await?
                .into_iter()
                .flatten()
                .collect();
            let is_last = |record: &MessageRecord| {
                record.message().list_position.is_none()
                    || row_of(record) == row
                    || row_of(record) > row + 2 * BLOCK_ROWS as u32
            };
            let is_done = ids.is_empty() || records.iter().any(is_last);
            first = records
                .into_iter()
                .filter(|record| row_of(record) >= row)
                .chain(first)
                .min_by_key(row_of);
            if is_done {
                return Ok(first);
            }
            after = ids.last().copied();
        }
    }
}

fn row_of(record: &MessageRecord) -> u32 {
    record
        .message()
        .list_position
        .map_or(0, |position| position.0)
}
