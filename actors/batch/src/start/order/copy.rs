//! Copies the rows of an order into its batch. One task reads them while another stores them.

use rustc_hash::FxHashMap;
use tokio::sync::mpsc;
use zajil_actors_reading::{RowReader, UploadRow};
use zajil_model::batch::order::{Bookmark, Order, Source};
use zajil_model::batch::{BatchRecord, Duplicates};
use zajil_model::problem::{self, Problem};
use zajil_storage::StoreError;
use zajil_tasks::{AbortOnDrop, boxed};

use super::rows::explained;
use crate::Batches;
use crate::retry::RetryRequest;
use crate::types::BatchError;
use crate::upload::{UploadReport, Uploader};

/// Blocks that are read and wait to be stored. One is enough to keep both tasks busy.
const WAITING_BLOCKS: usize = 1;

pub(super) type Blocks = mpsc::Sender<(Vec<UploadRow>, Bookmark)>;

/// What the reading task has noticed.
pub(super) struct ReadRows {
    pub(super) cells: RowReader,
    pub(super) warnings: Vec<Problem>,
    pub(super) missing_columns: Vec<Problem>,
}

impl Batches {
    /// Adds the rows that the batch does not have yet. It stays marked as incomplete.
    #[boxed]
    pub(super) async fn copy(
        &self,
        record: &BatchRecord,
        order: &Order,
    ) -> Result<UploadReport, BatchError> {
        if order.source == Source::Retry {
            let source = record.retry_of.ok_or(BatchError::NotFound)?.batch;
            let request = RetryRequest {
                is_automatic: order.is_automatic_retry(),
                ..RetryRequest::default()
            };
            let plan = self.plan_retry((record.account, source), request).await?;
            // A database may show an automatic retry before the list that says which rows it takes.
            if plan.interrupted.is_none() && order.is_automatic_retry() {
                return Err(BatchError::Outdated);
            }
            self.copy_retry(&plan, record).await?;
            return Ok(UploadReport::default());
        }
        Box::pin(self.link_by_exclusion(record)).await?;
        let upload = self.begin_upload_by(Uploader::Copy, record.account, record.id);
        let mut target = Box::new(Box::pin(upload).await?);
        let (before, audience) = (target.progress().progress, order.source.audience());
        let continues = record.copying() == Some(&audience);
        let bookmark = before
            .bookmark
            .filter(|mark| continues && mark.copy == record.copies());
        let mut present = FxHashMap::default();
        if record.duplicates == Duplicates::Keep && before.rows_received > 0 && bookmark.is_none() {
            if !continues {
                return Err(problem::duplicates_with_rows().into());
            }
            present = self.count_recipients(record).await?;
        }

        let (blocks, mut read) = mpsc::channel(WAITING_BLOCKS);
        let reading = self.begin_reading(record, order, bookmark.unwrap_or_default(), blocks);
        let finish = async {
            reading
                .await
                .map_err(|_| BatchError::from(StoreError::Closed))?
        };
        let Some(first) = read.recv().await else {
            // A source that cannot be read leaves no mark on the batch.
            let rows: ReadRows = finish.await?;
            self.begin_copy(record, &audience).await?;
            return Ok(UploadReport::new(
                before,
                target.progress(),
                rows.cells,
                rows.warnings,
            ));
        };
        let copy = self.begin_copy(record, &audience).await?.record.copies();
        let mut next = Some(first);
        while let Some((mut block, bookmark)) = next {
            block.retain(|row| !take_present(&mut present, row));
            target.bookmark = (!block.is_empty()).then_some(Bookmark { copy, ..bookmark });
            if let Err(error) = Box::pin(target.append_rows(block)).await {
                let is_as_before =
                    !continues && target.progress().progress.accepted == before.accepted;
                // An audience that does not fit the text leaves the batch open for another.
                if is_as_before && matches!(error, BatchError::Field(_)) {
                    self.undo_copy(record, &audience).await?;
                }
                drop(read);
                let missing = finish.await.map(|rows| rows.missing_columns);
                return Err(explained(error, missing.unwrap_or_default()));
            }
            next = read.recv().await;
        }
        let rows = finish.await?;
        Ok(UploadReport::new(
            before,
            target.progress(),
            rows.cells,
            rows.warnings,
        ))
    }

    /// The task ends when it has read all rows, or when nobody receives them any more.
    fn begin_reading(
        &self,
        record: &BatchRecord,
        order: &Order,
        from: Bookmark,
        blocks: Blocks,
    ) -> AbortOnDrop<Result<ReadRows, BatchError>> {
        let (batches, record, source) = (self.clone(), record.clone(), order.source.clone());
        AbortOnDrop::new(self.0.ports.tracker.spawn(async move {
            let (kept, audience) = match source {
                Source::List(list) => {
                    return Box::pin(batches.read_stored_list(record, *list, from, blocks)).await;
                }
                Source::Audience(kept, audience) => (kept, audience),
                Source::Retry => return Err(BatchError::TakesNoRows),
            };
            let mut rows = batches.audience_rows(&record, kept, &audience).await?;
            rows.reader.continue_at(from);
            let mut next = rows.first_block().await?;
            while let Some(block) = next
                && blocks.send((block, rows.reader.bookmark())).await.is_ok()
            {
                next = rows.next_block().await?;
            }
            Ok(ReadRows {
                warnings: rows.warnings(),
                missing_columns: rows.missing_columns(),
                cells: rows.cells,
            })
        }))
    }

    /// Counts the rows of each recipient. A copy without a bookmark begins again, and a batch that
    /// keeps duplicates would otherwise get these rows twice.
    async fn count_recipients(
        &self,
        record: &BatchRecord,
    ) -> Result<FxHashMap<u64, u32>, StoreError> {
        let (mut pages, mut counts) = (self.row_pages(record, None), FxHashMap::default());
        while let Some(rows) = pages.next().await? {
            for row in rows {
                *counts
                    .entry(row.message().recipient.stable_hash())
                    .or_default() += 1;
            }
        }
        Ok(counts)
    }
}

/// Returns whether the batch has this row already, and counts it off.
fn take_present(present: &mut FxHashMap<u64, u32>, row: &UploadRow) -> bool {
    let row = row.row.as_ref().ok().filter(|_| !present.is_empty());
    let count = row.and_then(|row| present.get_mut(&row.recipient.stable_hash()));
    count
        .filter(|count| **count > 0)
        .map(|count| *count -= 1)
        .is_some()
}
