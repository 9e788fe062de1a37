//! Opens the session of an instance (a WhatsApp number) with its channel again.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::instance::Instance;

use crate::engine::Engine;
use crate::instance::InstanceMsg;
use crate::requests::EngineError;
use crate::shard_router::{OwnerRequest, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct ConnectInstance(pub Arc<Instance>);

impl OwnerRequest for ConnectInstance {
    const METHOD: Method = Method(8);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = ();
    type Owner = Engine;

    async fn execute(self, engine: &Engine) {
        let guard = engine.0.registry.acquire(&self.0);
        if !guard.send(InstanceMsg::Connect) {
            engine.0.registry.retry_quarantined(self.0.id);
        }
    }
}

impl Engine {
    /// Opens the session of an instance again, regardless of why it was closed.
    ///
    /// # Errors
    /// The owner cannot be reached.
    pub async fn connect(&self, instance: &Arc<Instance>) -> Result<(), EngineError> {
        let (shard, request) = (instance.id.shard(), ConnectInstance(instance.clone()));
        Ok(self.0.shard_router.execute(shard, request, self).await?)
    }
}
