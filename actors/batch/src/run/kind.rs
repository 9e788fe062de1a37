//! Starts the actors of batches that have work, and sends them a regular tick.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use ractor::{ActorCell, ActorProcessingErr};
use zajil_actors_runtime::owned_actors::{
    ActorKind, AfterEnd, OwnedActors, ShardSupervisor, Started, spawn,
};
use zajil_actors_runtime::rows::Version;
use zajil_model::batch::{BatchRecord, BatchState, Progress};
use zajil_model::id::{AccountId, BatchId, Epoch, Shard};
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_storage::{RowStore, StoreError};

use super::actor::{BatchActor, BatchMsg};
use super::watch::{SAMPLES, Samples};
use crate::definition::store;
use crate::results::forecast::latest;
use crate::types::{BatchError, BatchPorts};
use crate::{BatchHandle, BatchShared, Batches, BatchesInner};

/// Interval of ticks, and so the maximum delay before a batch starts or finishes.
const REVIEW_INTERVAL: Duration = Duration::from_secs(1);

/// Number of ticks between two searches for batches with work. A search also restarts failed
/// actors, so a failed actor restarts after at most this many ticks.
const REVIEWS_PER_SEARCH: u32 = 30;

/// Delay before a search. If a node acquires many groups in this time, it searches only once.
const SEARCH_DEBOUNCE: Duration = Duration::from_millis(200);

/// A search ends when the store has failed to read this many batches in succession. The store
/// itself is then the likely cause, and each further read could take seconds.
const MAX_FAILURES: u32 = 10;

/// A batch as read from the store, with the epoch (ownership period) of its shard at that time.
pub(crate) struct LoadedBatch {
    epoch: Epoch,
    record: BatchRecord,
    stored: Version,
    progress: Progress,
    samples: Option<Samples>,
}

impl LoadedBatch {
    pub(crate) async fn load(
        store: &dyn RowStore,
        epoch: Epoch,
        account: AccountId,
        id: BatchId,
    ) -> Result<Box<Self>, BatchError> {
        let row = store::BATCHES.row(account, id);
        let (record, stored) = row.get_with_version(store).await?;
        let record = record.ok_or(BatchError::NotFound)?;
        let progress = store::PROGRESS.row(id, ()).get(store).await?;
        let mut samples = None;
        if matches!(
            record.life().state,
            BatchState::Running | BatchState::Paused
        ) {
            samples = SAMPLES.row(id, ()).get_if_intact(store).await?;
        }
        Ok(Box::new(Self {
            epoch,
            record,
            stored,
            progress: progress.unwrap_or_default(),
            samples,
        }))
    }

    /// Whether the batch needs an actor even without a request: it was started, has a start time,
    /// has rows to copy, or has reached its maximum age.
    fn has_work(&self, now: Timestamp) -> bool {
        let life = self.record.life();
        life.state != BatchState::Draft
            || life.is_counting()
            || self.record.has_order()
            || self.record.lacks_order()
            || self.record.lacks_review()
            || self.record.start_at().is_some()
            || life.times_out_at() <= now
    }
}

pub(crate) struct BatchKind {
    ports: BatchPorts,
    batches: Weak<BatchesInner>,
    reviews: AtomicU32,
    /// Shards of the search that is about to start. Empty if there is none.
    due_shards: Mutex<BTreeSet<Shard>>,
    /// Locked while forecasts are renewed.
    forecasting: Arc<tokio::sync::Mutex<()>>,
}

impl BatchKind {
    pub(crate) fn new(ports: BatchPorts, batches: Weak<BatchesInner>) -> Self {
        Self {
            ports,
            batches,
            reviews: AtomicU32::new(0),
            due_shards: Mutex::default(),
            forecasting: Arc::default(),
        }
    }
}

impl ActorKind for BatchKind {
    const TICK: Option<Duration> = Some(REVIEW_INTERVAL);
    type Key = BatchId;
    type Handle = BatchHandle;
    type Start = Box<LoadedBatch>;

    fn shard(batch: BatchId) -> Shard {
        batch.shard()
    }

    fn start(
        &self,
        _batch: BatchId,
        loaded: Box<LoadedBatch>,
        supervisor: &ShardSupervisor,
    ) -> Started<BatchHandle> {
        let LoadedBatch {
            epoch,
            record,
            stored,
            progress,
            samples,
        } = *loaded;
        let now = self.ports.clock.mono();
        let shared = BatchShared::new(Arc::new(record), progress, now);
        let actor = BatchActor {
            ports: self.ports.clone(),
            batches: self.batches.clone(),
            epoch,
            shared: Arc::clone(&shared),
        };
        spawn(actor, (stored, samples), supervisor, |actor| BatchHandle {
            epoch,
            actor,
            shared,
        })
    }

    /// Stops the actor at once. A pending update is still stored, and the next actor notifies the
    /// instances.
    fn stop(_open: &BatchHandle, actor: &ActorCell) {
        actor.stop(None);
    }

    fn on_end(
        &self,
        batch: BatchId,
        open: &Arc<BatchHandle>,
        crash: Option<&ActorProcessingErr>,
    ) -> AfterEnd<Box<LoadedBatch>> {
        // If the actor was stopped, it has already set this. If it failed, it has not.
        open.shared.closed.store(true, Ordering::Release);
        if let Some(error) = crash {
            tracing::error!(%batch, %error, "the actor of a campaign failed");
        }
        AfterEnd::Forget
    }

    fn on_tick(batches: &OwnedActors<Self>) {
        for open in batches.collect(|open| Some(Arc::clone(open))) {
            // An error means that the actor has stopped.
            open.actor.send_message(BatchMsg::Tick).ok();
        }
        Self::renew_forecasts(batches);
        let reviews = batches.kind().reviews.fetch_add(1, Ordering::Relaxed) + 1;
        if reviews.is_multiple_of(REVIEWS_PER_SEARCH) {
            let all = batches.clone();
            let search = async move { Self::open_due_batches(&all, None).await };
            batches.kind().ports.tracker.spawn(search);
        }
    }
}

impl BatchKind {
    /// Starts the actor of a batch, unless it runs.
    pub(crate) fn open_batch(
        actors: &OwnedActors<Self>,
        loaded: Box<LoadedBatch>,
    ) -> Result<Arc<BatchHandle>, BatchError> {
        let (id, epoch) = (loaded.record.id, loaded.epoch);
        let served = || match actors.kind().ports.owned_epoch(id.shard())? {
            now if now == epoch => Ok(()),
            _ => Err(BatchError::Moved),
        };
        served()?;
        let opened = actors.open(id, loaded);
        let (open, _) = opened.ok_or(BatchError::Unavailable(problem::node_stopping()))?;
        // Check again: the shard may have been closed before this batch was added to the open ones.
        served().inspect_err(|_| open.actor.stop(None))?;
        Ok(open)
    }

    /// Opens every unfinished batch that needs an actor even without a request, in some shards or in
    /// all. If a batch cannot be read, skips it until the next search.
    pub(crate) async fn open_due_batches(
        actors: &OwnedActors<Self>,
        only: Option<BTreeSet<Shard>>,
    ) {
        let ports = &actors.kind().ports;
        if let Some(batches) = actors.kind().batches.upgrade() {
            let finish = async move { Batches(batches).finish_cancels().await };
            ports.tracker.spawn(finish);
        }
        let active = store::active(&*ports.rows, None).await;
        let active = active
            .inspect_err(|error| tracing::warn!(%error, "cannot search for campaigns with work"));
        let mut failures = 0;
        for (id, account) in active.unwrap_or_default() {
            let Ok(epoch) = ports.owned_epoch(id.shard()) else {
                continue;
            };
            let is_other = only
                .as_ref()
                .is_some_and(|only| !only.contains(&id.shard()));
            if is_other || actors.read(id, |_| ()).is_some() {
                continue;
            }
            let Err(error) = Self::open_if_due(actors, epoch, account, id).await else {
                failures = 0;
                continue;
            };
            tracing::error!(batch = %id, %error, "cannot read an unfinished campaign");
            // A corrupt row does not mean that the store has failed.
            let is_damaged = matches!(error, BatchError::Store(StoreError::Corrupt { .. }));
            failures += u32::from(!is_damaged);
            if failures == MAX_FAILURES {
                return;
            }
        }
    }

    async fn open_if_due(
        actors: &OwnedActors<Self>,
        epoch: Epoch,
        account: AccountId,
        id: BatchId,
    ) -> Result<(), BatchError> {
        let ports = &actors.kind().ports;
        match LoadedBatch::load(&*ports.rows, epoch, account, id).await {
            // An error means that the shard moves or the node stops.
            Ok(loaded) if loaded.has_work(ports.clock.now()) => {
                drop(Self::open_batch(actors, loaded))
            }
            Ok(_) | Err(BatchError::NotFound) => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Renews old forecasts in the background, unless the last round is still running.
    fn renew_forecasts(actors: &OwnedActors<Self>) {
        let kind = actors.kind();
        let Ok(alone) = Arc::clone(&kind.forecasting).try_lock_owned() else {
            return;
        };
        let now = kind.ports.clock.mono();
        let mut due = actors.collect(|open| Some(Arc::clone(&open.shared)));
        due.retain(|shared| shared.needs_forecast(now));
        if let Some(batches) = kind.batches.upgrade().filter(|_| !due.is_empty()) {
            kind.ports.tracker.spawn(async move {
                latest::renew(&Batches(batches), &due).await;
                drop(alone);
            });
        }
    }

    /// Searches in the background for batches with work.
    pub(crate) fn search_soon(actors: &OwnedActors<Self>, shards: &[Shard]) {
        let mut due = actors.kind().due_shards.lock();
        let is_planned = !due.is_empty();
        due.extend(shards);
        if is_planned {
            return;
        }
        let batches = actors.clone();
        actors.kind().ports.tracker.spawn(async move {
            tokio::time::sleep(SEARCH_DEBOUNCE).await;
            let shards = std::mem::take(&mut *batches.kind().due_shards.lock());
            Self::open_due_batches(&batches, Some(shards)).await;
        });
    }
}
