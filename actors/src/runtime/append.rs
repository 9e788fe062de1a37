//! Appends for callers that wait for the result.

use tokio::sync::oneshot;
use zajil_model::id::{Epoch, Shard};
use zajil_storage::{Append, Entry};

use super::EngineError;
use super::context::NodeContext;

impl NodeContext {
    /// Appends entries to the log of a shard that this node owns in `epoch`. Succeeds only if every
    /// later owner finds them.
    pub(crate) async fn append(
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
