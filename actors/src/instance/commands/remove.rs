//! Stops a deleted instance (a WhatsApp number), and cancels its unsettled messages.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::instance::{DesiredSession, Instance};

use super::apply::ApplyInstance;
use super::purge::PurgeInstance;
use crate::engine::Engine;
use crate::requests::{Barrier, EngineError};
use crate::shard_router::{OwnerRequest, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct RemoveInstance(pub Arc<Instance>);

impl OwnerRequest for RemoveInstance {
    const METHOD: Method = Method(10);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Result<Barrier, EngineError>;
    type Owner = Engine;

    async fn execute(self, engine: &Engine) -> Self::Response {
        let instance = self.0;
        let purged = PurgeInstance(instance.clone()).execute(engine).await?;
        let stopped = Instance {
            wanted: DesiredSession::Disconnected,
            ..instance.as_ref().clone()
        };
        let applied = ApplyInstance(Arc::new(stopped)).execute(engine).await?;
        engine.directory().forget_instance(&instance);
        engine.0.context.totals.forget(instance.id);
        engine.delete_channel_ids(&instance);
        Ok(if purged.is_confirmed() {
            applied
        } else {
            purged
        })
    }
}

impl Engine {
    /// Stops a deleted instance and cancels its unsettled messages. If the owner does not respond,
    /// the returned barrier lists the instance as missing. The next owner of the shard then cancels
    /// the messages.
    ///
    /// # Errors
    /// The cancel could not be stored.
    pub async fn remove_instance(&self, instance: &Arc<Instance>) -> Result<Barrier, EngineError> {
        let (shard, request) = (instance.id.shard(), RemoveInstance(instance.clone()));
        let removed = self.0.shard_router.execute(shard, request, self).await;
        removed.unwrap_or_else(|error| Ok(self.unconfirmed(&instance.name, error)))
    }
}
