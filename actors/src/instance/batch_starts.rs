//! Start times of batches with unsettled messages, to compute how long the messages have waited.
//!
//! Messages of a batch wait from its start. Those of a draft (a batch that was not started) do not
//! count as backlog.

use futures_util::future::join_all;
use parking_lot::Mutex;
use rustc_hash::{FxHashMap, FxHashSet};
use zajil_model::id::BatchId;
use zajil_model::message::Queue;
use zajil_model::time::Timestamp;
use zajil_storage::{QueueBacklog, RowStore};

use crate::batch::{PartPhase, part_state};

/// Number of batches that are read at the same time.
const READ_BATCH_SIZE: usize = 32;

/// Known start times. A start time never changes, so only drafts are read again.
#[derive(Debug, Default)]
pub(super) struct BatchStarts(Mutex<FxHashMap<BatchId, Timestamp>>);

impl BatchStarts {
    /// Returns when the batches with a backlog started. Drafts are not included.
    pub(super) async fn read(
        &self,
        store: &dyn RowStore,
        work: &[QueueBacklog],
    ) -> FxHashMap<BatchId, Timestamp> {
        let batches = work.iter().filter_map(|work| match work.queue {
            Queue::Part(batch) => Some(batch),
            Queue::High | Queue::Normal => None,
        });
        let batches: FxHashSet<BatchId> = batches.collect();
        let mut starts = std::mem::take(&mut *self.0.lock());
        starts.retain(|batch, _| batches.contains(batch));
        let is_unknown = |batch: &BatchId| !starts.contains_key(batch);
        let unknown: Vec<BatchId> = batches.into_iter().filter(is_unknown).collect();
        for some in unknown.chunks(READ_BATCH_SIZE) {
            let reads = some.iter().map(|batch| started_at(store, *batch));
            let read = some.iter().copied().zip(join_all(reads).await);
            starts.extend(read.filter_map(|(batch, start)| Some((batch, start?))));
        }
        self.0.lock().clone_from(&starts);
        starts
    }
}

/// Returns when a batch started. `None` for a draft, or if its row cannot be read now.
async fn started_at(store: &dyn RowStore, batch: BatchId) -> Option<Timestamp> {
    match part_state(store, batch).await {
        Ok(Some(part)) if part.phase == PartPhase::Held => None,
        // A draft that was cancelled has no start. Use the earliest possible time, so that its rows
        // count as backlog until they are settled, which happens soon.
        Ok(part) => Some(part.and_then(|part| part.started_at).unwrap_or_default()),
        Err(error) => {
            tracing::warn!(%batch, %error, "cannot read the start of a batch");
            None
        }
    }
}
