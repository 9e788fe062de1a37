//! Appends for callers that wait for the result.

use tokio::sync::oneshot;
use zajil_model::id::{Epoch, Shard};
use zajil_storage::{Append, Entry, StoreError};
use zajil_tasks::boxed;

use super::EngineError;
use super::context::NodeContext;

impl NodeContext {
    /// Returns the epoch for appends to a shard that this node owns. A single node opens the shard
    /// if necessary.
    #[boxed]
    pub async fn open_epoch(&self, shard: Shard) -> Result<Epoch, StoreError> {
        match self.clocks.epoch(shard) {
            Some(epoch) => Ok(epoch),
            None => self.clocks.ensure_available(shard, 1).await,
        }
    }

    /// Appends entries to the log of a shard that this node owns in `epoch`. Succeeds only if every
    /// later owner finds them.
    #[boxed]
    pub async fn append(
        &self,
        shard: Shard,
        epoch: Epoch,
        entries: Vec<Entry>,
    ) -> Result<(), EngineError> {
        let (reply, appended) = oneshot::channel();
        let append = Append {
            shard,
            epoch,
            entries,
        };
        // The caller may have stopped waiting.
        let done = move |result| drop(reply.send(result));
        self.store.append(append, Box::new(done));
        appended.await.map_err(|_| EngineError::OutcomeUnknown)??;
        let now = self.clock.mono();
        if self.ownership.may_answer_for(shard, epoch, now) {
            Ok(())
        } else {
            Err(EngineError::OutcomeUnknown)
        }
    }
}
