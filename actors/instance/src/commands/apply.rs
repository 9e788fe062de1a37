//! Applies changed settings to the running actor of an instance.

use std::sync::Arc;

use zajil_actors_records::directory::DirectoryError;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_actors_runtime::{Barrier, EngineError};
use zajil_model::instance::Instance;
use zajil_tasks::boxed;

use crate::actor::InstanceMsg;
use crate::{Instances, call_actor};

owner_request!(
    pub struct ApplyInstance(pub Arc<Instance>);

    #[number(7)]
    #[retry(Always)]
    async fn execute(self, instances: &Instances) -> Result<Barrier, EngineError> {
        let changed = self.0;
        let applied = instances.apply_stored(&changed).await;
        Ok(applied.unwrap_or_else(|error| {
            tracing::warn!(instance = %changed.id, %error, "cannot apply a change yet");
            Barrier::of_instance(false, &changed.name)
        }))
    }
);

impl Instances {
    /// Applies the stored settings of a changed instance: pace, pause and session. If the owner
    /// does not respond, the returned barrier lists the instance as missing. The owner then finds
    /// the change in the barrier log.
    ///
    /// # Errors
    /// The owner refused the request, or the change has reached neither the owner nor the log.
    #[boxed]
    pub async fn apply_instance(&self, instance: Arc<Instance>) -> Result<Barrier, EngineError> {
        let asked = self.ask_owner(instance.id, ApplyInstance(instance.clone()));
        self.enforce(&instance, Box::pin(asked)).await
    }

    /// Reads the settings of a changed instance from the store, and applies them on this node.
    pub(crate) async fn apply_stored(&self, changed: &Instance) -> Result<Barrier, DirectoryError> {
        let _in_turn = self.context.directory.lock_instance(changed.id).await;
        let instance = self.context.directory.reload_instance(changed).await?;
        Ok(self.apply_now(instance).await)
    }

    /// Applies settings on this node. An instance without an actor needs no notification, because
    /// its next actor reads the stored settings.
    async fn apply_now(&self, instance: Arc<Instance>) -> Barrier {
        let running = self.registry.running(instance.id);
        let Some(handle) = running.filter(|handle| handle.actor().is_some()) else {
            let session = self.known_status(&instance).session;
            self.context.totals.on_changed(&instance, session);
            return Barrier::of_instance(self.node.may_answer(instance.id.shard()), &instance.name);
        };
        let applied = call_actor(&handle, |reply| InstanceMsg::Apply(instance.clone(), reply))
            .await
            .is_some();
        Barrier::of_instance(
            applied && self.node.may_answer(instance.id.shard()),
            &instance.name,
        )
    }
}
