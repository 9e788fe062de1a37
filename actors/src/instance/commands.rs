//! Engine requests about instances and existing messages, with one file for each request.

use std::sync::Arc;
use std::time::Duration;

use zajil_model::id::{InstanceId, Shard};
use zajil_model::instance::Instance;

use crate::directory::DirectoryError;
use crate::engine::Engine;
use crate::requests::{Barrier, EngineError};
use crate::shard_router::OwnerError;

pub(crate) mod apply;
pub(crate) mod cancel;
pub(crate) mod channel_support;
pub(crate) mod connect;
pub(crate) mod purge;
pub(crate) mod remove;
pub(crate) mod session_status;
pub(crate) mod stored_format;
pub(crate) mod view;
pub(crate) mod wait_reason;

/// Time limit for a node to report its channels or its stored format.
const SUPPORT_TIMEOUT: Duration = Duration::from_secs(2);

impl Engine {
    /// Runs a change in a separate task, which continues if the caller disconnects. Otherwise the
    /// change could be stored and never applied: an instance that is shown as paused would continue
    /// to send.
    ///
    /// # Errors
    /// The task panicked.
    pub(super) fn run_to_end<T: Send + 'static>(
        &self,
        change: impl Future<Output = T> + Send + 'static,
    ) -> impl Future<Output = Result<T, EngineError>> + Send {
        let task = self.0.context.tasks.spawn(change);
        async move { task.await.map_err(|_| EngineError::OutcomeUnknown) }
    }

    pub(super) async fn instance(
        &self,
        id: InstanceId,
    ) -> Result<Option<Arc<Instance>>, EngineError> {
        self.directory()
            .instance_by_id(id)
            .await
            .map_err(|error| match error {
                DirectoryError::Store(error) => EngineError::Store(error),
                _ => EngineError::Unavailable("the instance could not be read"),
            })
    }

    pub(super) fn may_answer_now(&self, shard: Shard) -> bool {
        self.0.context.may_answer(shard)
    }

    /// Returns the barrier of a stored change that the owner of the instance did not confirm.
    fn unconfirmed(&self, name: &str, error: OwnerError) -> Barrier {
        tracing::warn!(instance = name, %error, "a stored change is not confirmed yet");
        self.barrier(false, name)
    }

    fn barrier(&self, confirmed: bool, name: &str) -> Barrier {
        Barrier {
            missing: if confirmed {
                Vec::new()
            } else {
                vec![name.to_owned()]
            },
        }
    }
}
