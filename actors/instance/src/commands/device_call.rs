//! Passes a request to the live session of a linked device.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::instance::{CloseReason, Instance, SessionState};
use zajil_tasks::boxed;
use zajil_transport::device::{CallError, DeviceAnswer, DeviceCall};

use super::NO_ANSWER;
use crate::actor::InstanceMsg;
use crate::{Instances, call_actor};

/// Time limit for WhatsApp's answer. A request between nodes has ten seconds.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(8);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum DeviceCallError {
    /// The session does not open again by itself, or not soon.
    #[error("the session is closed: {}", .0.label())]
    Closed(CloseReason),
    #[error(transparent)]
    Channel(#[from] CallError),
    #[error(transparent)]
    Engine(#[from] EngineError),
}

owner_request!(
    pub struct CallDevice(pub Arc<Instance>, pub DeviceCall);

    #[number(18)]
    #[retry(Always)]
    async fn execute(self, instances: &Instances) -> Result<DeviceAnswer, DeviceCallError> {
        // No guard is kept: a shard must be able to leave while WhatsApp is silent.
        let handle = Arc::clone(&instances.guard(&self.0));
        let transport = call_actor(&handle, InstanceMsg::Transport).await;
        let Some(transport) = transport.ok_or(NO_ANSWER)? else {
            return Err(match handle.status().session {
                SessionState::Closed { reason } if reason != CloseReason::Offline => {
                    DeviceCallError::Closed(reason)
                }
                _ => CallError::Offline.into(),
            });
        };
        let answer = tokio::time::timeout(ANSWER_TIMEOUT, transport.call(self.1)).await;
        Ok(answer.unwrap_or(Err(CallError::Offline))?)
    }
);

impl Instances {
    /// # Errors
    /// The instance is no linked device, has no open session, or WhatsApp refuses.
    #[boxed]
    pub async fn call_device(
        &self,
        instance: &Arc<Instance>,
        call: DeviceCall,
    ) -> Result<DeviceAnswer, DeviceCallError> {
        if !self.context.channels.is_device(instance) {
            return Err(CallError::Unsupported.into());
        }
        let request = CallDevice(Arc::clone(instance), call);
        let answer = self.ask_owner(instance.id, request);
        answer.await.map_err(EngineError::from)?
    }
}
