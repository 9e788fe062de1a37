//! Upload of rows to a batch, through the node that owns it.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::id::{AccountId, BatchId};

use super::row_conversion::{NewRow, RowErrors};
use super::source::{RowSource, UploadRow};
use super::upload::{LocalUpload, UploadProgress};
use super::{BatchError, Batches, SHOWN_REFUSALS};
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy, Routed, ShardRouter};

/// The owner has waited for a while, and wants to be asked again.
const STILL_READING: BatchError = BatchError::unavailable("the excluded people are being read");

#[derive(Debug, Serialize, Deserialize)]
pub struct AppendBatchRows {
    /// Account that must own the batch.
    pub account: AccountId,
    pub id: BatchId,
    /// Number of the first row.
    pub from: u64,
    /// Without rows, the request only returns the progress of the upload.
    pub rows: Vec<Result<NewRow, RowErrors>>,
    /// Origin of each row.
    pub sources: Vec<RowSource>,
}

impl AppendBatchRows {
    fn new((account, id): (AccountId, BatchId), from: u64, rows: Vec<UploadRow>) -> Self {
        let (rows, sources) = rows.into_iter().map(|row| (row.row, row.source)).unzip();
        Self {
            account,
            id,
            from,
            rows,
            sources,
        }
    }

    fn into_rows(self) -> Vec<UploadRow> {
        let row = |(row, source)| UploadRow { row, source };
        self.rows.into_iter().zip(self.sources).map(row).collect()
    }
}

impl OwnerRequest for AppendBatchRows {
    const METHOD: Method = Method(32);
    /// The owner skips rows that it has already processed.
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Result<UploadProgress, BatchError>;
    type Owner = Batches;

    async fn execute(self, batches: &Batches) -> Self::Response {
        let begun = batches.begin_upload(self.account, self.id, self.from);
        let mut upload = begun.await?;
        let excluded = tokio::time::timeout(READ_TIMEOUT, upload.read_excluded()).await;
        excluded.map_err(|_| STILL_READING)??;
        if self.rows.is_empty() {
            return Ok(upload.progress());
        }
        upload.append_rows(self.into_rows()).await
    }

    fn is_redirect(response: &Self::Response) -> bool {
        matches!(response, Err(BatchError::Moved))
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

impl Batches {
    /// Starts an upload whose first row has the number `from_row`, counted from 0. A batch has one
    /// upload at a time.
    ///
    /// # Errors
    /// `RowGap` if another upload is running or rows before `from_row` are missing, `TakesNoRows`
    /// if the batch is sealed or has ended, `Unavailable` if the node has too many uploads.
    pub async fn upload(
        &self,
        account: AccountId,
        id: BatchId,
        from_row: u64,
    ) -> Result<Upload, BatchError> {
        if self.0.ports.shard_router.ownership().owns(id.shard()) {
            let upload = self.begin_upload(account, id, from_row).await?;
            return Ok(Upload::Local(Box::new(upload)));
        }
        let shard_router = self.0.ports.shard_router.clone();
        let upload = RemoteUpload::begin(shard_router, account, id, from_row).await?;
        Ok(Upload::Remote(upload))
    }

    pub(super) async fn begin_upload(
        &self,
        account: AccountId,
        id: BatchId,
        from_row: u64,
    ) -> Result<LocalUpload, BatchError> {
        let permit = Arc::clone(&self.0.uploads).try_acquire_owned();
        let permit = permit.map_err(|_| BatchError::unavailable("too many uploads at once"))?;
        let open = self.find(account, id).await?;
        LocalUpload::begin(self.clone(), &open, permit, from_row).await
    }
}

/// Permission to add rows to a batch.
#[derive(Debug)]
pub enum Upload {
    Local(Box<LocalUpload>),
    Remote(RemoteUpload),
}

impl Upload {
    /// Adds the next rows, at most [`BLOCK_ROWS`](super::BLOCK_ROWS). They are durable when this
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
        let rows = rows.into_iter().map(Into::into).collect();
        match self {
            Self::Local(upload) => upload.append_rows(rows).await,
            Self::Remote(upload) => upload.append_rows(rows).await,
        }
    }

    pub fn progress(&self) -> UploadProgress {
        match self {
            Self::Local(upload) => upload.progress(),
            Self::Remote(upload) => upload.progress.clone(),
        }
    }
}

/// Upload to a batch of another node. Each block is a separate request, so the upload can continue
/// when the batch moves.
pub struct RemoteUpload {
    shard_router: ShardRouter,
    account: AccountId,
    id: BatchId,
    next: u64,
    progress: UploadProgress,
}

impl fmt::Debug for RemoteUpload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RemoteUpload")
            .field("batch", &self.id)
            .field("next", &self.next)
            .finish_non_exhaustive()
    }
}

impl RemoteUpload {
    /// Requests the progress of the upload from the owner. Fails if the owner does not accept rows
    /// from `next` on.
    pub(super) async fn begin(
        shard_router: ShardRouter,
        account: AccountId,
        id: BatchId,
        next: u64,
    ) -> Result<Self, BatchError> {
        let progress = loop {
            let request = AppendBatchRows::new((account, id), next, Vec::new());
            match call_owner(&shard_router, request).await {
                Err(error) if error == STILL_READING => {}
                answer => break answer?,
            }
        };
        Ok(Self {
            progress,
            shard_router,
            account,
            id,
            next,
        })
    }

    async fn append_rows(&mut self, rows: Vec<UploadRow>) -> Result<UploadProgress, BatchError> {
        let count = rows.len() as u64;
        let request = AppendBatchRows::new((self.account, self.id), self.next, rows);
        let added = call_owner(&self.shard_router, request).await?;
        self.next += count;
        self.progress.progress = added.progress;
        let first_refusals = &mut self.progress.first_refusals;
        let room = SHOWN_REFUSALS.saturating_sub(first_refusals.len());
        first_refusals.extend(added.first_refusals.into_iter().take(room));
        Ok(self.progress.clone())
    }
}

async fn call_owner(
    shard_router: &ShardRouter,
    request: AppendBatchRows,
) -> Result<UploadProgress, BatchError> {
    match shard_router.call(request.id.shard(), request).await? {
        // The batch has moved to this node. The client must resume its upload.
        Routed::Local(_) => Err(BatchError::Moved),
        Routed::Remote(answer) => answer,
    }
}
