//! Batches: messages for the rows of uploaded lists, started, paused and cancelled as one.
//!
//! A batch has one actor. The messages that one instance sends for the batch are a *part* of it. An
//! upload appends rows directly to the queues of the parts. When the state of the batch changes,
//! the actor stores the new state, and then sends it to the instances until all have confirmed it.
//!
//! A folder imports only those above it in this table.
//!
//! | folder | content |
//! |---|---|
//! | `definition` | creates and stores a batch |
//! | `rows` | makes messages of rows, and stores their cells and the rows that are left out |
//! | `attempts` | joins a batch with its retries and follow-ups |
//! | `audience` | reads contacts and earlier batches as rows |
//! | `turn` | judges rows shortly before they leave |
//! | `results` | views, forecasts, totals and events |
//! | `upload` | adds rows, and previews them |
//! | `commands` | the requests that change a batch |
//! | `retry` | plans, copies and cancels retries |
//! | `start` | the copy and the check before a batch sends |
//! | `run` | the actor |

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::{Mutex, RwLock};
use ractor::ActorRef;
use tokio::sync::Semaphore;
use zajil_actors_limits::opt_outs::WithoutErased;
use zajil_actors_records::directory::{Page, PageRequest};
use zajil_actors_runtime::owned_actors::OwnedActors;
use zajil_model::id::{AccountId, BatchId, Epoch, MessageId, Shard};
use zajil_model::message::lifecycle::Status;
use zajil_model::reports::results::ResultCounts;
use zajil_model::time::Mono;
use zajil_storage::query::ListPage;
use zajil_storage::{ListFilter, ListRequest, MessageQueries, RowStore, StatusCounts};
use zajil_tasks::boxed;

use commands::job::BatchJob;
use results::forecast::latest::LatestForecast;
use results::forecast::neighbours::NeighbourCache;
use results::rate::RateMeter;
use run::actor::BatchMsg;
use run::kind::{BatchKind, LoadedBatch};
use start::check::MAX_CONCURRENT_CHECKS;
use start::order::list::MAX_CONCURRENT_LISTS;
use start::order::wait::OrderStatus;
use turn::history::AccountInstances;
use upload::UploadCache;

pub mod attempts;
mod audience;
pub mod commands;
pub mod definition;
pub mod results;
pub mod retry;
pub mod rows;
pub mod run;
pub mod start;
mod turn;
mod types;
pub mod upload;

pub use attempts::{Campaign, Retried};
pub use audience::contacts::ContactTest;
pub use audience::{AudienceReader, Gaps};
pub use commands::restore::batches_with_groups;
pub use definition::provenance::Provenance;
pub use results::events::BatchEvents;
pub use results::events::BatchReporter;
pub use results::figures::BatchFigures;
pub use results::listing::BatchFilter;
pub use retry::{RetryOption, RetryPlan, RetryRequest};
pub use rows::cells::{CellReader, Cells};
pub use rows::left_out::{LeftOutRow, LeftOutRows};
pub use rows::list_order::ListOrder;
pub use rows::notes::RowNotes;
pub use rows::refusal_counts::RefusalCounts;
pub use rows::refused::RefusedRow;
pub use run::reader::BatchReader;
pub use start::check::CheckProgress;
pub use start::order::request::CampaignRequest;
pub use start::order::rows::AudienceRows;
pub use start::order::{NodeOrderPorts, OrderPorts};
pub use upload::preview::{BatchPreview, LanguageRows, SAMPLED_PEOPLE};
pub use upload::remote::Upload;
pub use zajil_actors_reading::{
    BLOCK_BYTES, BLOCK_ROWS, NewRow, RowErrors, RowSource, UploadRow, Wording,
};
pub use zajil_actors_records::batch_parts::{
    BatchInstances, PartContent, PartOutlook, PartPhase, PartRules, PartState,
};
pub use zajil_model::batch::machine::{
    BatchSettings, KeptPeople, PlannedBatch, Recipients, Revision,
};
pub use zajil_model::batch::{
    BatchRecord, BatchText, ChosenTemplate, Duplicates, Progress, Sender,
};

pub use definition::recent::RecentBatches;
pub use definition::store::part_state;
pub use results::zone_warnings::zone_warnings;
pub use results::zones::ZoneRows;
pub use rows::shown_columns::ShownColumns;
pub use types::{BatchError, BatchFailure, BatchPorts, BatchUpdate, BatchView, NewBatch, PartWait};
pub use upload::{UploadProgress, UploadReport};

/// Maximum number of concurrent uploads on a node. Each holds up to 1,000 rows in memory, and
/// writes as fast as the disk allows.
const MAX_CONCURRENT_UPLOADS: usize = 16;

/// Maximum number of refused rows in a response. All refused rows are stored.
const SHOWN_REFUSALS: usize = 100;

#[derive(Clone, derive_more::Debug)]
#[debug("Batches(open: {})", _0.open.count())]
pub struct Batches(Arc<BatchesInner>);

struct BatchesInner {
    ports: BatchPorts,
    open: OwnedActors<BatchKind>,
    uploads: Arc<Semaphore>,
    checks: Semaphore,
    lists: Semaphore,
    parts: rows::part_append::PartLocks,
    neighbours: NeighbourCache,
    instances: AccountInstances,
    retried_totals: attempts::retried::TotalsCache,
}

struct BatchHandle {
    /// Epoch (ownership period) of the shard when the batch was read.
    epoch: Epoch,
    actor: ActorRef<BatchMsg>,
    shared: Arc<BatchShared>,
}

impl BatchHandle {
    /// Returns whether the actor has got the job, which it has not if it has stopped.
    fn offer(&self, job: BatchJob) -> bool {
        self.actor.send_message(BatchMsg::Command(job)).is_ok()
    }
}

/// State that the actor of a batch shares with its upload and its readers.
#[derive(Debug)]
struct BatchShared {
    /// Written only by the actor.
    record: RwLock<Arc<BatchRecord>>,
    /// Written only by the upload.
    progress: Mutex<Progress>,
    /// Number of messages by status, as last counted. All are 0 until the first count.
    counts: Mutex<StatusCounts>,
    results: Mutex<ResultCounts>,
    rate: Mutex<RateMeter>,
    forecast: Mutex<LatestForecast>,
    /// Of the check of the audience that runs, or that ran last.
    check: Mutex<CheckProgress>,
    order: Mutex<OrderStatus>,
    /// Locked by the running upload.
    upload: Arc<tokio::sync::Mutex<UploadCache>>,
    /// Locked while a block (up to 1,000 rows, stored as a whole) is added, so that a change of
    /// state waits for the block. On a single node, the lock is held until the block is stored,
    /// even if the client disconnects before that.
    block: Arc<tokio::sync::Mutex<()>>,
    /// Monotonic time of the last request, in nanoseconds.
    used_at: AtomicU64,
    /// Set when the actor stops. A running upload must end then: the next actor has another
    /// `BatchShared`, so the upload would miss changes of state.
    closed: AtomicBool,
}

impl BatchShared {
    fn new(record: Arc<BatchRecord>, progress: Progress, now: Mono) -> Arc<Self> {
        Arc::new(Self {
            record: RwLock::new(record),
            progress: Mutex::new(progress),
            counts: Mutex::default(),
            results: Mutex::default(),
            rate: Mutex::default(),
            forecast: Mutex::default(),
            check: Mutex::default(),
            order: Mutex::default(),
            upload: Arc::default(),
            block: Arc::default(),
            used_at: AtomicU64::new(now.as_nanos()),
            closed: AtomicBool::new(false),
        })
    }

    /// Ends the running upload, and waits for the block that it is adding.
    async fn close(&self) {
        self.closed.store(true, Ordering::Release);
        drop(self.block.lock().await);
    }

    fn used_at(&self) -> Mono {
        Mono::from_nanos(self.used_at.load(Ordering::Relaxed))
    }

    fn record(&self) -> Arc<BatchRecord> {
        Arc::clone(&self.record.read())
    }
}

impl Batches {
    /// Opens batches that are running or have a start time.
    #[boxed]
    pub async fn start(ports: BatchPorts) -> Self {
        let tasks = ports.tracker.clone();
        let inner = Arc::new_cyclic(|inner| BatchesInner {
            open: OwnedActors::start(BatchKind::new(ports.clone(), inner.clone()), tasks),
            neighbours: NeighbourCache::new(&ports),
            instances: AccountInstances::new(&ports),
            ports,
            uploads: Arc::new(Semaphore::new(MAX_CONCURRENT_UPLOADS)),
            checks: Semaphore::new(MAX_CONCURRENT_CHECKS),
            lists: Semaphore::new(MAX_CONCURRENT_LISTS),
            parts: rows::part_append::PartLocks::default(),
            retried_totals: attempts::retried::TotalsCache::default(),
        });
        BatchKind::open_due_batches(&inner.open, None).await;
        Self(inner)
    }

    /// Opens batches with work after this node has acquired their shards.
    pub fn resume_batches(&self, shards: &[Shard]) {
        BatchKind::search_soon(&self.0.open, shards);
    }

    /// Stops the batch actors of a shard that leaves this node.
    #[boxed]
    pub async fn close_shard(&self, shard: Shard) {
        self.0.open.end_shard(shard, None).await;
    }

    #[boxed]
    pub async fn stop(&self) {
        self.0.open.end_all(None).await;
    }

    /// Returns messages of a batch with ids below `before`, newest first.
    ///
    /// # Errors
    /// `NotFound` if the account has no such batch.
    #[boxed]
    pub async fn messages(
        &self,
        account: AccountId,
        id: BatchId,
        status: Option<Status>,
        before: Option<MessageId>,
        limit: usize,
    ) -> Result<ListPage, BatchError> {
        let record = self.record(account, id).await?;
        let filter = ListFilter {
            instances: record.instances(),
            status,
            batch: Some(id),
            ..ListFilter::default()
        };
        let request = ListRequest::new(filter, before, limit);
        Ok(self.shown().list(request).await?)
    }

    /// # Errors
    /// `NotFound` if the account has no such batch.
    #[boxed]
    pub async fn record(&self, account: AccountId, id: BatchId) -> Result<BatchRecord, BatchError> {
        let stored = definition::store::BATCHES
            .row(account, id)
            .get(self.store())
            .await?;
        stored.ok_or(BatchError::NotFound)
    }

    /// Returns the batches of an account, newest first, and their exact number.
    #[boxed]
    pub async fn list(
        &self,
        account: AccountId,
        page: PageRequest,
    ) -> Result<Page<BatchRecord>, BatchError> {
        Ok(definition::store::list(self.store(), account, page).await?)
    }

    fn shown(&self) -> WithoutErased {
        WithoutErased::new(&self.0.ports.queries, &self.0.ports.opt_outs)
    }

    fn store(&self) -> &dyn RowStore {
        &*self.0.ports.rows
    }

    /// Returns the actor of a batch, started if necessary.
    async fn find(&self, account: AccountId, id: BatchId) -> Result<Arc<BatchHandle>, BatchError> {
        let epoch = self.0.ports.owned_epoch(id.shard())?;
        if let Some(open) = self.0.open.read(id, Arc::clone) {
            if open.epoch == epoch {
                if open.shared.record.read().account != account {
                    return Err(BatchError::NotFound);
                }
                let now = self.0.ports.clock.mono();
                open.shared.used_at.store(now.as_nanos(), Ordering::Relaxed);
                return Ok(open);
            }
            // The shard has a new epoch. Another node may have owned the shard and changed the
            // batch since this actor read it.
            open.actor.stop(None);
            self.0.open.wait_ended(id, &open.actor).await;
        }
        let loaded = LoadedBatch::load(self.store(), epoch, account, id).await?;
        BatchKind::open_batch(&self.0.open, loaded)
    }
}
