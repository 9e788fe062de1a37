//! Lets the marketing of an instance go on without waiting for callbacks or their repeats.

use std::sync::Arc;

use zajil_actors_runtime::EngineError;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::instance::Instance;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::NO_ANSWER;
use crate::actor::InstanceMsg;
use crate::{Instances, call_actor};

owner_request!(
    pub struct SkipWait(pub Arc<Instance>);

    #[number(263)]
    #[retry(Always)]
    #[redirect(Err(EngineError::Store(StoreError::NotOpen(_))))]
    async fn execute(self, instances: &Instances) -> Result<(), EngineError> {
        let guard = instances.owned_guard(&self.0)?;
        let skipped = call_actor(&guard, InstanceMsg::SkipWait).await;
        skipped.ok_or(NO_ANSWER)
    }
);

impl Instances {
    /// Ends the wait of an instance's marketing for callbacks. A later gap begins a new wait. Also
    /// ends a hold that only the health has caused, if its trial got no callback.
    ///
    /// # Errors
    /// The owner or the instance does not respond.
    #[boxed]
    pub async fn skip_wait(&self, instance: &Arc<Instance>) -> Result<(), EngineError> {
        self.ask_owner(instance.id, SkipWait(Arc::clone(instance)))
            .await?
    }
}
