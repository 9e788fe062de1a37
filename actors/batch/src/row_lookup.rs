//! Finds the message of one of the first rows of a batch, for a test send.

use zajil_model::problem;
use zajil_storage::MessageRecord;
use zajil_tasks::boxed;

use super::list_order::row_of;
use super::{BatchError, BatchRecord, Batches};

impl Batches {
    /// Returns the message of a row, or the first message.
    ///
    /// # Errors
    /// `Field` if there is none.
    #[boxed]
    pub async fn message_of_row(
        &self,
        record: &BatchRecord,
        row: Option<u32>,
    ) -> Result<MessageRecord, BatchError> {
        let mut messages = self.in_list_order(record);
        while let Some(message) = messages.next().await? {
            let number = row_of(&message);
            if row.is_none_or(|row| row == number.unwrap_or(0)) {
                return Ok(message);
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
