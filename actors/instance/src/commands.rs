//! Requests to the owner of an instance.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::sync::oneshot;
use tokio::time::timeout;
use zajil_actors_runtime::retry::retry;
use zajil_actors_runtime::shard_router::{CONFIRM_TIMEOUT, OwnerError, OwnerRequest};
use zajil_actors_runtime::{Barrier, EngineError};
use zajil_model::cluster::barrier::log::BarrierEntry;
use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;
use zajil_model::problem;

use super::Instances;
use super::actor::InstanceMsg;
use super::actor::handle::InstanceHandle;

pub mod apply;
pub mod cancel;
pub mod device_call;
pub mod erase_in_device;
pub mod obstacle;
pub mod pairing;
pub mod parts;
pub mod purge;
pub mod remove;
pub mod session;
pub mod skip;
pub mod skip_wait;
pub mod unlink;
pub mod view;
pub mod wait_reason;

const NO_ANSWER: EngineError = EngineError::Unavailable(problem::instance_silent());

/// Delay before another call to an actor that is still starting.
const CALL_RETRY_DELAY: Duration = Duration::from_millis(10);

/// Sends a request to the actor of a handle. Waits for an actor that is still starting. Returns
/// `None` on timeout.
pub(crate) async fn call_actor<T>(
    handle: &Arc<InstanceHandle>,
    request: impl Fn(oneshot::Sender<T>) -> InstanceMsg,
) -> Option<T> {
    let call = || async {
        let (reply, answer) = oneshot::channel();
        handle.send(request(reply)).then_some(answer)?.await.ok()
    };
    timeout(CONFIRM_TIMEOUT, retry(CALL_RETRY_DELAY, call))
        .await
        .ok()
}

impl Instances {
    /// Executes a request on the node that owns an instance, which may be this node.
    pub(super) async fn ask_owner<Q: OwnerRequest<Owner = Self>>(
        &self,
        instance: InstanceId,
        request: Q,
    ) -> Result<Q::Response, OwnerError> {
        self.node
            .shard_router
            .execute(instance.shard(), request, self)
            .await
    }

    /// Awaits the owner's confirmation of a stored change, and uses the barrier log without it.
    async fn enforce(
        &self,
        instance: &Instance,
        asked: BoxFuture<'_, Result<Result<Barrier, EngineError>, OwnerError>>,
    ) -> Result<Barrier, EngineError> {
        let confirmed = async move {
            asked.await.unwrap_or_else(|error| {
                tracing::warn!(instance = instance.name, %error, "a stored change is not confirmed yet");
                Ok(Barrier::of_instance(false, &instance.name))
            })
        };
        let (log, entry) = (
            &self.node.barriers,
            BarrierEntry::Instance(instance.account, instance.id),
        );
        log.enforce(vec![entry], Box::pin(confirmed)).await
    }
}
