//! Finds messages among the first rows of a batch, for a test send.

use zajil_model::problem;
use zajil_storage::MessageRecord;
use zajil_tasks::boxed;

use super::list_order::row_of;
use super::{BLOCK_ROWS, BatchError, BatchRecord, Batches};

impl Batches {
    /// Returns the message of a row. Without `row`, returns the first message of each language in the
    /// first block.
    ///
    /// # Errors
    /// `Field` if there is none.
    #[boxed]
    pub async fn messages_to_test(
        &self,
        record: &BatchRecord,
        row: Option<u32>,
    ) -> Result<Vec<MessageRecord>, BatchError> {
        let mut messages = self.in_list_order(record);
        while let Some(message) = messages.next().await? {
            let number = row_of(&message);
            if row.is_none_or(|row| row == number.unwrap_or(0)) {
                let mut found = vec![message];
                if row.is_none() && record.text.language_column().is_some() {
                    found.extend(messages.next_rows(BLOCK_ROWS - 1).await?);
                    found.sort_by_key(|message| message.chunk.queue.language());
                    found.dedup_by_key(|message| message.chunk.queue.language());
                }
                return Ok(found);
            }
            if number.is_none() || number > row {
                break;
            }
        }
        let message = match row {
            None => problem::batch_empty(),
            Some(_) => problem::row_without_message().in_field("row"),
        };
        Err(BatchError::Field(message.at("row")))
    }
}
