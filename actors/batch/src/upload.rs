//! Upload of rows to a batch that this node owns.
//!
//! Each block of rows becomes messages, cells, refused rows and the progress of the upload. On a
//! single node, one append stores them all. In a cluster, the progress is stored last. In both
//! cases, a client can resume an interrupted upload, or repeat it from the beginning. The messages
//! that one instance sends for the batch are a *part* of it.

pub mod copy;
pub(crate) mod preview;
pub mod remote;
mod report;
mod resume;
mod withdraw;
mod write;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use rustc_hash::{FxHashMap, FxHashSet};
use serde::{Deserialize, Serialize};
use tokio::sync::{OwnedMutexGuard, OwnedSemaphorePermit};
use zajil_actors_reading::{BLOCK_ROWS, UploadRow, Wording};
use zajil_actors_runtime::rows::Version;
use zajil_model::batch::order::Bookmark;
use zajil_model::batch::{BatchRecord, Progress};
use zajil_model::id::{Epoch, InstanceId};
use zajil_model::people::address::Address;
use zajil_model::problem;
use zajil_storage::{RowKey, StoreError};
use zajil_transport::TransportFactory;

use crate::audience::excluded::Excluded;
use crate::definition::store;
use crate::rows::conversion::{ConvertedRows, RowConverter, channels, check_columns};
use crate::rows::declined::DeclinedRow;
use crate::rows::notes::{RowNotes, RowWatch};
use crate::rows::people::{Person, TakenRows};
use crate::rows::receipts::Receipt;
use crate::rows::refusal_counts::RefusalCounts;
use crate::rows::refused::RefusedRow;
use crate::types::{BatchError, BatchPorts};
use crate::{BatchHandle, BatchShared, Batches};
use copy::CopiedRow;
use withdraw::MessageIndex;

pub use report::UploadReport;

/// Number of a batch's first messages in which the links of headers are checked. That shows a wrong
/// column, and takes a few hundredths of a second. A preview checks all.
const ROWS_WITH_CHECKED_LINKS: u64 = 10_000;

#[derive(Debug, Default)]
pub(super) struct UploadCache {
    /// `None` if the accepted rows must be read from the store.
    taken: Option<TakenRows>,
    /// Recipients of an interrupted block of an audience, who have a message that is not counted.
    /// The repeated audience brings them at other row numbers, where their part would add another.
    uncounted: FxHashSet<Address>,
    /// Refused rows that an interrupted block has stored, by their number.
    uncounted_refusals: BTreeMap<u64, RowKey>,
    excluded: Excluded,
    index: MessageIndex,
    watch: RowWatch,
    /// Content of the progress row, as last read or written.
    progress_row: Version,
}

impl UploadCache {
    /// Releases the memory. The next upload reads the recipients again.
    pub(super) fn forget(&mut self) {
        self.taken = None;
        self.excluded = Excluded::default();
        self.index = MessageIndex::default();
        self.watch = RowWatch::default();
    }
}

/// Lock of the block that is being added. On a single node, the append also holds the lock. So if
/// the client disconnects, the next upload begins only when the rows of this block are stored, and
/// does not store them again.
type BlockLock = Arc<OwnedMutexGuard<()>>;

/// Who adds rows to a batch.
#[derive(Clone, Copy, Debug)]
pub(super) enum Uploader {
    /// A client, with the number of its first row.
    Client(u64),
    /// The batch itself, which carries out its order.
    Copy,
    /// The check before a counted start, which adds new members also to a sealed batch.
    Check,
}

impl Uploader {
    fn may_add(self, shared: &BatchShared) -> Result<(), BatchError> {
        let record = shared.record();
        let may_add = match self {
            Self::Client(_) | Self::Copy => record.life().takes_rows(),
            Self::Check => record.life().is_counting(),
        };
        may_add.then_some(()).ok_or(BatchError::TakesNoRows)
    }
}

/// Permission to add rows to a batch of this node, released when dropped.
#[derive(Debug)]
pub(super) struct LocalUpload {
    batches: Batches,
    ports: BatchPorts,
    shared: Arc<BatchShared>,
    /// Epoch (ownership period) of the batch's shard when the upload began.
    epoch: Epoch,
    cache: OwnedMutexGuard<UploadCache>,
    _permit: OwnedSemaphorePermit,
    uploader: Uploader,
    record: Arc<BatchRecord>,
    wording: Wording,
    channels: FxHashMap<InstanceId, Arc<dyn TransportFactory>>,
    /// Number of the client's next row.
    next: u64,
    /// Is stored with the next block.
    pub(super) bookmark: Option<Bookmark>,
    first_refusals: Vec<RefusedRow>,
    refusals: RefusalCounts,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct UploadProgress {
    /// Progress of the whole batch.
    pub progress: Progress,
    /// The first rows that this upload refused, at most 100.
    pub first_refusals: Vec<RefusedRow>,
    /// All rows that this upload refused.
    #[serde(default)]
    pub refusals: RefusalCounts,
    #[serde(default)]
    pub notes: RowNotes,
}

impl LocalUpload {
    pub(super) async fn begin(
        batches: Batches,
        open: &BatchHandle,
        permit: OwnedSemaphorePermit,
        uploader: Uploader,
    ) -> Result<Self, BatchError> {
        let (shared, epoch) = (Arc::clone(&open.shared), open.epoch);
        uploader.may_add(&shared)?;
        // After a restore, a carry-over may still bring the same rows.
        shared.record().check_confirmed()?;
        let cache = Arc::clone(&shared.upload)
            .try_lock_owned()
            .map_err(|_| shared.row_gap())?;
        // Whether rows get zones can change until the lock is held.
        let record = shared.record();
        let wording = Wording::parse(&record.text);
        let channels = channels(&batches.0.ports.directory, &record);
        let mut upload = Self {
            ports: batches.0.ports.clone(),
            batches,
            shared,
            epoch,
            cache,
            _permit: permit,
            uploader,
            record,
            wording,
            channels,
            next: 0,
            bookmark: None,
            first_refusals: Vec::new(),
            refusals: RefusalCounts::default(),
        };
        let _block = Arc::clone(&upload.shared.block).lock_owned().await;
        upload.load_progress().await?;
        let received = upload.shared.progress.lock().rows_received;
        upload.next = match uploader {
            Uploader::Client(from_row) => from_row,
            Uploader::Copy | Uploader::Check => received,
        };
        if upload.next > received {
            return Err(upload.shared.row_gap());
        }
        Ok(upload)
    }

    /// Adds the next rows, at most [`BLOCK_ROWS`]. They are durable when this returns. Rows with
    /// numbers below `rows_received` are skipped, because they were processed before.
    ///
    /// # Errors
    /// `TakesNoRows` if the batch was sealed or cancelled meanwhile, `NotPossible` if it has other
    /// rows at these positions. After an error of the store, the same rows can be added again.
    pub(super) async fn append_rows(
        &mut self,
        rows: Vec<UploadRow>,
    ) -> Result<UploadProgress, BatchError> {
        if rows.len() > BLOCK_ROWS {
            return Err(BatchError::Store(StoreError::Invalid(
                "more rows than a block holds".into(),
            )));
        }
        if self.record.retry_of.is_some() {
            return Err(BatchError::TakesNoRows);
        }
        self.read_excluded().await?;
        // Only this upload changes the progress, so a pause need not wait for the next steps.
        let before = self.begin_block().await?.1;
        let (from, count) = (self.next, rows.len() as u64);
        if from > before.rows_received {
            return Err(self.shared.row_gap());
        }
        let (id, first) = (self.record.id, before.rows_received);
        let (repeated, new) = rows.split_at((first - from).min(count) as usize);
        if !repeated.is_empty() {
            Box::pin(self.batches.check_repeated(id, from, repeated, first)).await?;
        }
        let mut declined = DeclinedRow::among(first, new);
        let people = Box::pin(self.batches.declining(&self.record, &declined)).await?;
        let withdrawn = Box::pin(self.withdraw(&people, &mut declined, first)).await?;
        let mut receipt = Receipt::new(new, declined);
        let (block, _) = self.begin_block().await?;
        let mut converted = self.convert(before, from, rows, &people).await?;
        converted.progress.withdrawn += withdrawn;
        converted.progress.bookmark = self.bookmark.or(before.bookmark);
        self.check_limit(before, converted.progress)?;
        receipt.left_out = std::mem::take(&mut converted.left_out);
        converted.receipt = Some(receipt.to_write(id, first));
        self.end_block(converted, &block).await?;
        self.next = from + count;
        Ok(self.progress())
    }

    /// Holds no lock for which a pause would wait.
    pub(super) async fn read_excluded(&mut self) -> Result<(), BatchError> {
        self.cache.excluded.read(&self.batches, &self.record).await
    }

    /// Adds copies of another batch's messages, in the order of their ids. Skips those that were
    /// added before.
    pub(super) async fn append_copies(&mut self, rows: Vec<CopiedRow>) -> Result<(), BatchError> {
        let (block, before) = self.begin_block().await?;
        let suppressed = self.ports.opt_outs.suppressions(self.record.account);
        let converted = copy::convert(&self.record, before, rows, &*suppressed.await?);
        self.next = before.rows_received;
        self.end_block(converted, &block).await
    }

    /// Refuses a block that would take a started batch above its `max_people`.
    fn check_limit(&mut self, before: Progress, after: Progress) -> Result<(), BatchError> {
        if !matches!(self.uploader, Uploader::Check)
            && after.accepted > before.accepted
            && let Some(max) = self.shared.record().upload_limit()
            && after.without_withdrawn().accepted > max
        {
            // The cache has the people of this block, who would be duplicates when it is repeated.
            self.cache.forget();
            let problem = problem::rows_above_max_people(max, before.rows_received);
            return Err(problem.at("max_people").into());
        }
        Ok(())
    }

    /// Returns the lock for the next block, and the progress before it.
    async fn begin_block(&mut self) -> Result<(BlockLock, Progress), BatchError> {
        let block = Arc::new(Arc::clone(&self.shared.block).lock_owned().await);
        if self.shared.closed.load(Ordering::Acquire) {
            return Err(if self.ports.shard_router.ownership().is_alone() {
                BatchError::Unavailable(problem::batch_closing())
            } else {
                BatchError::Moved
            });
        }
        self.uploader.may_add(&self.shared)?;
        self.load_progress().await?;
        Ok((block, *self.shared.progress.lock()))
    }

    async fn end_block(
        &mut self,
        converted: ConvertedRows,
        block: &BlockLock,
    ) -> Result<(), BatchError> {
        let before = *self.shared.progress.lock();
        if converted.progress != before {
            self.write(converted, block).await?;
        }
        // Confirm the block only with a valid lease. Otherwise the next owner may have read the
        // progress without this block.
        if self.ports.may_answer(self.record.id.shard(), self.epoch) {
            Ok(())
        } else {
            Err(BatchError::Moved)
        }
    }

    pub(super) fn progress(&self) -> UploadProgress {
        UploadProgress {
            progress: *self.shared.progress.lock(),
            first_refusals: self.first_refusals.clone(),
            refusals: self.refusals.clone(),
            notes: self.cache.watch.notes.clone(),
        }
    }

    async fn convert(
        &mut self,
        before: Progress,
        from: u64,
        rows: Vec<UploadRow>,
        declining: &[(u64, Person)],
    ) -> Result<ConvertedRows, BatchError> {
        let suppressed = self
            .ports
            .opt_outs
            .suppressions(self.record.account)
            .await?;
        let people = self.batches.people_of(self.record.account, &rows).await?;
        let senders = self.senders(before).await?;
        let cache = &mut *self.cache;
        Box::pin(cache.watch.prepare(&self.ports, self.record.account, &rows)).await?;
        let converter = RowConverter {
            record: &self.record,
            wording: &self.wording,
            senders: &senders,
            channels: &self.channels,
            suppressed: &suppressed,
            excluded: &cache.excluded.people,
        };
        if before.accepted == 0 {
            check_columns(&self.record, &rows)?;
        }
        let taken = cache.taken.get_or_insert_default();
        taken.declined.add(declining);
        let mut converted = converter.convert(before, from, rows, people, taken);
        let checks_links = before.accepted < ROWS_WITH_CHECKED_LINKS;
        cache.watch.note(&converted, checks_links);
        if !cache.uncounted.is_empty() {
            for rows in converted.messages.values_mut() {
                rows.retain(|(_, row)| !cache.uncounted.remove(&row.recipient.duplicate_key()));
            }
        }
        Ok(converted)
    }

    /// Returns the instances that get new rows, with their weights. A deleted one gets them only if
    /// it has rows of the block that is being repeated, is the last, or the channels differ.
    async fn senders(&self, before: Progress) -> Result<Vec<(InstanceId, f64)>, BatchError> {
        if let [only] = &self.record.senders[..] {
            return Ok(vec![(only.instance, only.weight)]);
        }
        let mut senders: Vec<_> = self.record.senders.iter().collect();
        for deleted in self.batches.deleted_senders(&self.record).await? {
            let part =
                store::load_part_progress(&self.ports, self.record.id, deleted.instance).await?;
            if part.is_none_or(|part| part.next_row <= before.rows_received)
                && senders.len() > 1
                && senders
                    .iter()
                    .all(|other| other.transport == deleted.transport)
            {
                senders.retain(|sender| sender.instance != deleted.instance);
            }
        }
        Ok(senders
            .iter()
            .map(|sender| (sender.instance, sender.weight))
            .collect())
    }
}

impl BatchShared {
    /// Returns the error for an upload that must continue with another row.
    pub(super) fn row_gap(&self) -> BatchError {
        BatchError::RowGap {
            expected: self.progress.lock().rows_received,
        }
    }
}
