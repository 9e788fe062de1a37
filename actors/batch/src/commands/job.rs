//! Jobs of a batch actor: an event, and the caller who waits for its result.

use tokio::sync::oneshot;
use zajil_actors_runtime::Barrier;
use zajil_model::batch::machine::Event;
use zajil_storage::RowWrite;

use crate::types::BatchError;

pub(crate) struct BatchJob {
    pub(crate) event: Event,
    /// Rows that are written together with the changed batch.
    pub(crate) other_rows: Vec<RowWrite>,
    pub(crate) reply: Option<oneshot::Sender<Result<Barrier, BatchError>>>,
}

impl BatchJob {
    /// Sends the result to the caller. Logs the error of a job that has none.
    pub(crate) fn answer(self, answer: Result<Barrier, BatchError>) {
        match (self.reply, answer) {
            (Some(reply), answer) => drop(reply.send(answer)),
            (None, Err(error)) => tracing::warn!(%error, "cannot update a campaign"),
            (None, Ok(_)) => {}
        }
    }
}

impl From<Event> for BatchJob {
    fn from(event: Event) -> Self {
        Self {
            event,
            other_rows: Vec::new(),
            reply: None,
        }
    }
}
