//! Applies changed settings to the running actor of an instance.

use std::sync::Arc;

use tokio::sync::oneshot;
use tokio::time::timeout;
use zajil_actors_records::directory::DirectoryError;
use zajil_actors_runtime::shard_router::{CONFIRM_TIMEOUT, owner_request};
use zajil_actors_runtime::{Barrier, EngineError};
use zajil_model::instance::Instance;
use zajil_tasks::boxed;

use crate::Instances;
use crate::actor::InstanceMsg;

owner_request!(
    pub struct ApplyInstance(pub Arc<Instance>);

    #[number(7)]
    #[retry(Always)]
    async fn execute(self, instances: &Instances) -> Result<Barrier, EngineError> {
        let changed = self.0;
        let is_applied = match instances.pass_stored(&changed).await {
            // If the actor ends without a reply, the next one reads the settings.
            Ok(Some(reply)) => timeout(CONFIRM_TIMEOUT, reply).await.is_ok(),
            Ok(None) => true,
            Err(error) => {
                tracing::warn!(instance = %changed.id, %error, "cannot apply a change yet");
                false
            }
        };
        let is_confirmed = is_applied && instances.node.may_answer(changed.id.shard());
        Ok(Barrier::of_instance(is_confirmed, &changed.name))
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

    /// Reads the settings of a changed instance from the store, and passes them to its actor on this
    /// node. Returns the reply of that actor. An instance without an actor needs no notification,
    /// because its next actor reads the stored settings.
    pub(crate) async fn pass_stored(
        &self,
        changed: &Instance,
    ) -> Result<Option<oneshot::Receiver<()>>, DirectoryError> {
        let _in_turn = self.context.directory.lock_instance(changed.id).await;
        let instance = self.context.directory.reload_instance(changed).await?;
        let (running, (reply, applied)) = (self.registry.running(instance.id), oneshot::channel());
        if running.is_some_and(|handle| handle.send(InstanceMsg::Apply(instance.clone(), reply))) {
            return Ok(Some(applied));
        }
        let session = self.known_status(&instance).session;
        self.context.totals.on_changed(&instance, session);
        Ok(None)
    }
}
