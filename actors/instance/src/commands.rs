//! Requests to the owner of an instance.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::timeout;
use zajil_model::id::InstanceId;
use zajil_model::problem;

use super::Instances;
use super::actor::InstanceMsg;
use super::actor::handle::InstanceHandle;
use crate::runtime::retry::retry;
use crate::runtime::shard_router::{CONFIRM_TIMEOUT, OwnerError, OwnerRequest};
use crate::runtime::{Barrier, EngineError};

pub(crate) mod apply;
pub(crate) mod cancel;
pub(crate) mod device_call;
pub(crate) mod erase_in_device;
pub(crate) mod pairing;
pub(crate) mod parts;
pub(crate) mod purge;
pub(crate) mod remove;
pub(crate) mod session;
pub(crate) mod skip;
pub(crate) mod skip_wait;
pub(crate) mod unlink;
pub(crate) mod view;
pub(crate) mod wait_reason;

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
}

/// Returns the barrier of a stored change that the owner of the instance did not confirm.
fn unconfirmed(name: &str, error: OwnerError) -> Barrier {
    tracing::warn!(instance = name, %error, "a stored change is not confirmed yet");
    Barrier::of_instance(false, name)
}
