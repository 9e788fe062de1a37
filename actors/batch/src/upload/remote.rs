//! Upload of rows to a batch, through the node that owns it.

use std::sync::Arc;

use zajil_actors_reading::UploadRow;
use zajil_actors_runtime::shard_router::{READ_TIMEOUT, owner_request};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::problem;
use zajil_tasks::boxed;

use super::{LocalUpload, UploadProgress, Uploader};
use crate::types::BatchError;
use crate::{Batches, SHOWN_REFUSALS};

owner_request!(
    /// Passes a block of uploaded rows to the owner of their batch. Returns `None` if the owner
    /// is still reading the excluded people, and the request has to be repeated.
    pub struct AppendBatchRows {
        /// Account that must own the batch.
        pub account: AccountId,
        pub id: BatchId,
        /// Number of the first row.
        pub from: u64,
        /// Without rows, the request only returns the progress of the upload.
        pub rows: Vec<UploadRow>,
    }

    // The owner skips rows that it has already processed.
    #[number(32)]
    #[retry(Always)]
    #[traffic(Bulk)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<Option<UploadProgress>, BatchError> {
        let begun = batches.begin_upload(self.account, self.id, self.from);
        let mut upload = begun.await?;
        let excluded = tokio::time::timeout(READ_TIMEOUT, upload.read_excluded()).await;
        let Ok(excluded) = excluded else {
            return Ok(None);
        };
        excluded?;
        if self.rows.is_empty() {
            return Ok(Some(upload.progress()));
        }
        upload.append_rows(self.rows).await.map(Some)
    }
);

impl Batches {
    /// Starts an upload whose first row has the number `from_row`, counted from 0. A batch has one
    /// upload at a time.
    ///
    /// # Errors
    /// `RowGap` if another upload is running or rows before `from_row` are missing, `TakesNoRows`
    /// if the batch is sealed or has ended, `Unavailable` if the node has too many uploads.
    #[boxed]
    pub async fn upload(
        &self,
        account: AccountId,
        id: BatchId,
        from_row: u64,
    ) -> Result<Upload, BatchError> {
        let local = match self.begin_upload(account, id, from_row).await {
            Err(BatchError::Moved) => None,
            begun => Some(Box::new(begun?)),
        };
        let progress = match &local {
            Some(local) => local.progress(),
            None => {
                let request = AppendBatchRows {
                    account,
                    id,
                    from: from_row,
                    rows: Vec::new(),
                };
                self.send_rows(request).await?
            }
        };
        Ok(Upload {
            batches: self.clone(),
            account,
            id,
            next: from_row,
            local,
            progress,
        })
    }

    async fn send_rows(&self, request: AppendBatchRows) -> Result<UploadProgress, BatchError> {
        let (router, shard) = (&self.0.ports.shard_router, request.id.shard());
        loop {
            let answer = Box::pin(router.execute(shard, request.clone(), self)).await?;
            if let Some(progress) = answer? {
                return Ok(progress);
            }
        }
    }

    pub(crate) async fn begin_upload(
        &self,
        account: AccountId,
        id: BatchId,
        from_row: u64,
    ) -> Result<LocalUpload, BatchError> {
        let client = Uploader::Client(from_row);
        self.begin_upload_by(client, account, id).await
    }

    pub(crate) async fn begin_upload_by(
        &self,
        uploader: Uploader,
        account: AccountId,
        id: BatchId,
    ) -> Result<LocalUpload, BatchError> {
        self.0.ports.owned_epoch(id.shard())?;
        let permit = Arc::clone(&self.0.uploads).try_acquire_owned();
        let permit = permit.map_err(|_| BatchError::Unavailable(problem::too_many_uploads()))?;
        let open = self.find(account, id).await?;
        LocalUpload::begin(self.clone(), &open, permit, uploader).await
    }
}

/// Permission to add rows to a batch.
#[derive(Debug)]
pub struct Upload {
    batches: Batches,
    account: AccountId,
    id: BatchId,
    next: u64,
    /// While the batch stays on this node. Otherwise, each block is a request to its present owner.
    local: Option<Box<LocalUpload>>,
    progress: UploadProgress,
}

impl Upload {
    /// Adds the next rows, at most [`BLOCK_ROWS`](zajil_actors_reading::BLOCK_ROWS). They are durable when this
    /// returns. Rows with numbers below `rows_received` are skipped, because they were processed
    /// before.
    ///
    /// # Errors
    /// `TakesNoRows` if the batch was sealed or cancelled meanwhile. After an error of the store,
    /// the same rows can be added again.
    pub async fn append_rows(
        &mut self,
        rows: Vec<impl Into<UploadRow>>,
    ) -> Result<UploadProgress, BatchError> {
        let mut rows: Vec<UploadRow> = rows.into_iter().map(Into::into).collect();
        let end = self.next + rows.len() as u64;
        if let Some(local) = &mut self.local {
            let may_move = !self.batches.0.ports.shard_router.ownership().is_alone();
            let block = if may_move {
                rows.clone()
            } else {
                std::mem::take(&mut rows)
            };
            match local.append_rows(block).await {
                Err(BatchError::Moved) if may_move => {
                    let before = local.progress();
                    self.progress.first_refusals = before.first_refusals;
                    self.progress.refusals = before.refusals;
                }
                added => {
                    (self.progress, self.next) = (added?, end);
                    return Ok(self.progress());
                }
            }
        }
        self.local = None;
        let request = AppendBatchRows {
            account: self.account,
            id: self.id,
            from: self.next,
            rows,
        };
        let added = self.batches.send_rows(request).await?;
        (self.progress.progress, self.next) = (added.progress, end);
        self.progress.notes = added.notes;
        self.progress.refusals.append(added.refusals.into());
        let first_refusals = &mut self.progress.first_refusals;
        let room = SHOWN_REFUSALS.saturating_sub(first_refusals.len());
        first_refusals.extend(added.first_refusals.into_iter().take(room));
        Ok(self.progress())
    }

    pub fn progress(&self) -> UploadProgress {
        self.progress.clone()
    }
}
