//! Cancels all messages of an instance (a WhatsApp number), except those that are being sent.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::instance::Instance;

use crate::engine::Engine;
use crate::engine::instances::call_actor;
use crate::instance::InstanceMsg;
use crate::requests::{Barrier, EngineError};
use crate::shard_router::{OwnerRequest, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct PurgeInstance(pub Arc<Instance>);

impl OwnerRequest for PurgeInstance {
    const METHOD: Method = Method(9);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Result<Barrier, EngineError>;
    type Owner = Engine;

    async fn execute(self, engine: &Engine) -> Self::Response {
        let (instance, shard) = (&self.0, self.0.id.shard());
        let guard = engine.0.registry.acquire(instance);
        // The cancel is stored under a new id. Make sure that one is available, because the actor
        // does not wait for ids.
        engine.0.context.clocks.ensure_available(shard, 1).await?;
        match call_actor(&guard, InstanceMsg::Purge).await {
            Some(result) => {
                result?;
                Ok(engine.barrier(engine.may_answer_now(shard), &instance.name))
            }
            None => Ok(engine.barrier(false, &instance.name)),
        }
    }
}

impl Engine {
    /// Cancels all messages of an instance that are not being sent.
    ///
    /// # Errors
    /// The owner cannot be reached, or the cancel could not be stored.
    pub async fn purge(&self, instance: &Arc<Instance>) -> Result<Barrier, EngineError> {
        let (shard, request) = (instance.id.shard(), PurgeInstance(instance.clone()));
        self.0.shard_router.execute(shard, request, self).await?
    }
}
