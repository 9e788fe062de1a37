//! Reads the stored list of an order on a thread of its own, because unpacking a workbook takes
//! seconds.

use std::ops::ControlFlow;

use zajil_actors_reading::{ListOrigin, RowBlock, RowReader, list_problem};
use zajil_lists::{Language, ListOptions, Row, read_list};
use zajil_model::batch::BatchRecord;
use zajil_model::batch::order::{Bookmark, StoredList};
use zajil_model::problem;
use zajil_storage::StoreError;

use super::copy::{Blocks, ReadRows};
use crate::Batches;
use crate::types::BatchError;

/// Maximum number of stored lists that a node reads at a time. Each is in memory as a whole, with up
/// to 256 MiB for the largest workbook.
pub(crate) const MAX_CONCURRENT_LISTS: usize = 2;

impl Batches {
    /// Sends the blocks that follow the bookmark.
    pub(super) async fn read_stored_list(
        &self,
        record: BatchRecord,
        list: StoredList,
        from: Bookmark,
        blocks: Blocks,
    ) -> Result<ReadRows, BatchError> {
        let (ports, _permit) = (&self.0.ports, self.0.lists.acquire().await);
        let file = ports.orders.read_list(record.account, &list).await?;
        let file = file.ok_or_else(problem::list_gone)?;
        let mut cells = RowReader::for_batch(record.country, &record.text);
        cells.origin = Some(ListOrigin {
            at: list.uploaded_at,
            opt_outs: ports.opt_outs.suppressions(record.account).await?,
        });
        let options = ListOptions {
            recipient_column: record.recipient_column.clone(),
            worksheet: list.worksheet,
            includes_hidden_rows: list.includes_hidden_rows,
            language: Language::stored(record.text.list_language.as_deref()),
            clarifies_values: false,
        };
        let reading = zajil_tasks::spawn_blocking(move || {
            let mut sender = BlockSender {
                cells,
                blocks,
                from,
                rows: 0,
            };
            let (mut block, mut sent) = (RowBlock::default(), Ok(ControlFlow::Continue(())));
            let summary = read_list(&file[..], &options, |row| {
                if let Some(rows) = block.push(row) {
                    sent = sender.send(rows);
                }
                sent.clone().unwrap_or(ControlFlow::Break(()))
            });
            let summary = summary.map_err(|error| list_problem(&error))?;
            if let (ControlFlow::Continue(()), Some(rows)) = (sent?, block.finish()) {
                // The receiver learns of the end when the sender is dropped.
                let _is_received = sender.send(rows)?;
            }
            let language = record.text.list_language.as_deref();
            let mut warnings = Vec::from_iter(summary.warnings());
            warnings.extend(sender.cells.warnings());
            warnings.extend(summary.language_warning(language, record.country));
            Ok(ReadRows {
                cells: sender.cells,
                warnings,
                missing_columns: Vec::new(),
            })
        });
        reading.await.map_err(|_| StoreError::Closed)?
    }
}

struct BlockSender {
    cells: RowReader,
    blocks: Blocks,
    from: Bookmark,
    rows: u64,
}

impl BlockSender {
    /// A file always has the same blocks, so the bookmark lies between two of them.
    fn send(&mut self, rows: Vec<Row>) -> Result<ControlFlow<()>, BatchError> {
        let rows = Vec::from_iter(rows.into_iter().map(|row| self.cells.read(row)));
        self.cells.check_only()?;
        self.rows += rows.len() as u64;
        let bookmark = Bookmark {
            rows: self.rows,
            ..self.from
        };
        if self.rows > self.from.rows && self.blocks.blocking_send((rows, bookmark)).is_err() {
            return Ok(ControlFlow::Break(()));
        }
        Ok(ControlFlow::Continue(()))
    }
}
