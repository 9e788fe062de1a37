//! Cancels all messages of an instance, except those that are being sent.

use std::sync::Arc;

use zajil_actors_runtime::shard_router::owner_request;
use zajil_actors_runtime::{Barrier, EngineError};
use zajil_model::instance::Instance;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use crate::actor::InstanceMsg;
use crate::{Instances, call_actor};

owner_request!(
    pub struct PurgeInstance(pub Arc<Instance>);

    // A repetition finds the messages already cancelled.
    #[number(9)]
    #[retry(Always)]
    #[redirect(Err(EngineError::Store(StoreError::NotOpen(_))))]
    async fn execute(self, instances: &Instances) -> Result<Barrier, EngineError> {
        let (instance, shard) = (&self.0, self.0.id.shard());
        instances.settle_doubtful(instance.id).await?;
        let guard = instances.owned_guard(instance)?;
        // The cancel is stored under a new id. Make sure that one is available, because the actor
        // does not wait for ids.
        instances.node.clocks.ensure_available(shard, 1).await?;
        match call_actor(&guard, InstanceMsg::Purge).await {
            Some(result) => {
                result?;
                Ok(Barrier::of_instance(
                    instances.node.may_answer(shard),
                    &instance.name,
                ))
            }
            None => Ok(Barrier::of_instance(false, &instance.name)),
        }
    }
);

impl Instances {
    /// Cancels all messages of an instance that are not being sent.
    ///
    /// # Errors
    /// The owner cannot be reached, or the cancel could not be stored.
    #[boxed]
    pub async fn purge(&self, instance: &Arc<Instance>) -> Result<Barrier, EngineError> {
        self.ask_owner(instance.id, PurgeInstance(instance.clone()))
            .await?
    }
}
