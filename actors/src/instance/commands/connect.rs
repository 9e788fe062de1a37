//! Opens the session of an instance with its channel again.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::instance::Instance;

use crate::instance::Instances;
use crate::instance::actor::InstanceMsg;
use crate::runtime::EngineError;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct ConnectInstance(pub Arc<Instance>);

impl OwnerRequest for ConnectInstance {
    const METHOD: Method = Method(8);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = ();
    type Owner = Instances;

    async fn execute(self, instances: &Instances) {
        let guard = instances.registry.acquire(&self.0);
        if !guard.send(InstanceMsg::Connect) {
            instances.registry.retry_quarantined(self.0.id);
        }
    }
}

impl Instances {
    /// Opens the session of an instance again, regardless of why it was closed.
    ///
    /// # Errors
    /// The owner cannot be reached.
    pub async fn connect(&self, instance: &Arc<Instance>) -> Result<(), EngineError> {
        let (shard, request) = (instance.id.shard(), ConnectInstance(instance.clone()));
        Ok(self.node.shard_router.execute(shard, request, self).await?)
    }
}
