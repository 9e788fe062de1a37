//! Appends the rows of a list to a batch, block by block.

use std::time::Duration;

use zajil_actors::batch::{Upload, UploadProgress};
use zajil_lists::Row;
use zajil_model::phone::Country;

use super::block::RowBlock;
use super::rows;
use super::text_list::TextList;
use super::workbook::WorkbookRows;
use crate::body::BodyReader;
use crate::error::ApiError;
use crate::state::ApiState;

pub(super) enum ListSource {
    Text(Box<(BodyReader, TextList)>),
    Workbook(WorkbookRows),
}

pub(super) struct RowTarget<'a> {
    pub(super) api: &'a ApiState,
    pub(super) upload: Upload,
    /// For phone numbers without a country code.
    pub(super) country: Option<Country>,
    /// Number of rows that were read so far. Some of them may have been skipped or refused.
    pub(super) rows: u64,
}

impl RowTarget<'_> {
    /// Appends all rows. Returns the progress of the batch, and the number of rows that were read.
    /// Each block is stored durably before the next one is appended.
    pub(super) async fn add_all(
        mut self,
        rows: ListSource,
    ) -> Result<(UploadProgress, u64), ApiError> {
        match rows {
            ListSource::Text(text) => self.add_text(text.0, text.1).await?,
            ListSource::Workbook(rows) => self.add_workbook(rows).await?,
        }
        Ok((self.upload.progress(), self.rows))
    }

    async fn add_text(
        &mut self,
        mut reader: BodyReader,
        mut list: TextList,
    ) -> Result<(), ApiError> {
        let mut block = RowBlock::default();
        loop {
            let piece = reader.next().await?;
            list.push(piece.as_deref());
            while let Some(row) = list.next_row()? {
                if let Some(rows) = block.push(row) {
                    reader.exclude_time(self.add(rows).await?);
                }
            }
            if piece.is_none() {
                break;
            }
        }
        if let Some(rows) = block.finish() {
            self.add(rows).await?;
        }
        Ok(())
    }

    async fn add_workbook(&mut self, mut rows: WorkbookRows) -> Result<(), ApiError> {
        while let Some(block) = rows.next().await {
            self.add(block).await?;
        }
        rows.finish().await
    }

    /// Appends a block. Returns how long that took.
    async fn add(&mut self, block: Vec<Row>) -> Result<Duration, ApiError> {
        let began = self.api.engine.clock().mono();
        let count = block.len() as u64;
        self.api.metrics.rows(count);
        let country = self.country;
        let rows = block.into_iter().map(|row| rows::read_row(row, country));
        self.upload.append_rows(rows.collect()).await?;
        self.rows += count;
        Ok(self.api.engine.clock().mono().since(began))
    }
}
