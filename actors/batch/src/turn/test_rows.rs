//! Finds messages among the first rows of a batch, for a test send.

use zajil_actors_reading::BLOCK_ROWS;
use zajil_model::batch::BatchRecord;
use zajil_model::batch::turn::CurrentText;
use zajil_model::message::MessageRef;
use zajil_model::problem;
use zajil_storage::MessageRecord;
use zajil_tasks::boxed;

use super::RowJudge;
use crate::Batches;
use crate::rows::list_order::row_of;
use crate::types::BatchError;

impl Batches {
    /// Returns the message of a row. Without `row`, returns the first message of each language in the
    /// first block. Each has the current values of its contact.
    ///
    /// # Errors
    /// `Field` if there is none.
    #[boxed]
    pub async fn messages_to_test(
        &self,
        record: &BatchRecord,
        row: Option<u32>,
    ) -> Result<Vec<MessageRef>, BatchError> {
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
                return self.with_current_values(record, &found).await;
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

    async fn with_current_values(
        &self,
        record: &BatchRecord,
        rows: &[MessageRecord],
    ) -> Result<Vec<MessageRef>, BatchError> {
        let rows = Vec::from_iter(rows.iter().map(MessageRecord::to_ref));
        let texts = RowJudge::new(self, record)
            .await?
            .current_texts(&rows)
            .await?;
        let current = |(row, text): (MessageRef, _)| match text {
            CurrentText::Same => Ok(row),
            CurrentText::Changed(text) => Ok(row.with_message(row.message().with_text(&text))),
            CurrentText::Invalid => {
                Err(BatchError::Field(problem::test_values_invalid().at("row")))
            }
        };
        rows.into_iter().zip(texts).map(current).collect()
    }
}
