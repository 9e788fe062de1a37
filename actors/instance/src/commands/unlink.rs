//! Removes a linked device from its phone, and deletes its keys.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::instance::Instance;
use zajil_tasks::boxed;
use zajil_transport::device::DeviceCall;

use super::NO_ANSWER;
use super::device_call::CallDevice;
use crate::actor::InstanceMsg;
use crate::{Instances, call_actor};

/// Time limit for telling WhatsApp. It leaves time to delete the keys within the same request.
const TELL_TIMEOUT: Duration = Duration::from_secs(4);

owner_request!(
    pub struct UnlinkDevice(pub Arc<Instance>);

    /// Returns whether the phone no longer lists the device.
    #[number(19)]
    #[retry(Always)]
    async fn execute(self, instances: &Instances) -> Result<bool, EngineError> {
        let was_paired = instances
            .context
            .devices
            .phone_of(self.0.id)
            .await?
            .is_some();
        let tell = CallDevice(Arc::clone(&self.0), DeviceCall::Unlink).execute(instances);
        let is_told = matches!(tokio::time::timeout(TELL_TIMEOUT, tell).await, Ok(Ok(_)));
        call_actor(&instances.guard(&self.0), InstanceMsg::Discard)
            .await
            .ok_or(NO_ANSWER)?;
        Ok(is_told || !was_paired)
    }
);

impl Instances {
    /// Returns `false` if the keys are deleted, but WhatsApp could not be told. Does nothing with an
    /// instance that is no linked device.
    ///
    /// # Errors
    /// The keys may still exist.
    #[boxed]
    pub async fn unlink(&self, instance: &Arc<Instance>) -> Result<bool, EngineError> {
        if !self.context.channels.is_device(instance) {
            return Ok(true);
        }
        let (instances, request) = (self.clone(), UnlinkDevice(Arc::clone(instance)));
        let unlink = async move { instances.ask_owner(request.0.id, request).await? };
        self.node.run_to_end(unlink).await?
    }
}
