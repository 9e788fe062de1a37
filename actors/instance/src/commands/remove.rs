//! Stops a deleted instance, and cancels its unsettled messages.

use std::sync::Arc;

use zajil_actors_runtime::shard_router::owner_request;
use zajil_actors_runtime::{Barrier, EngineError};
use zajil_model::instance::{DesiredSession, Instance};
use zajil_tasks::boxed;

use super::apply::ApplyInstance;
use super::purge::PurgeInstance;
use super::unlink::UnlinkDevice;
use crate::Instances;

owner_request!(
    pub struct RemoveInstance(pub Arc<Instance>);

    #[number(10)]
    #[retry(Always)]
    async fn execute(self, instances: &Instances) -> Result<Barrier, EngineError> {
        let instance = self.0;
        let purged = PurgeInstance(instance.clone()).execute(instances).await?;
        if instances.context.channels.is_device(&instance) {
            // A device whose instance is not found loses its record, too.
            instances.context.directory.forget_instance(&instance);
            UnlinkDevice(instance.clone()).execute(instances).await?;
        }
        let stopped = Instance {
            wanted: DesiredSession::Disconnected,
            ..instance.as_ref().clone()
        };
        let applied = ApplyInstance(Arc::new(stopped)).execute(instances).await?;
        instances.context.directory.forget_instance(&instance);
        instances.context.totals.forget(instance.id);
        instances.context.faults.forget(instance.id);
        instances.delete_channel_ids(&instance);
        // The deletion of an account scans the tables, and would miss Meta's newest ids.
        let shard = instance.id.shard();
        instances.node.store.write_deferred(shard).await?;
        Ok(if purged.is_confirmed() {
            applied
        } else {
            purged
        })
    }
);

impl Instances {
    /// Deletes those channel ids of a deleted instance that would not expire, in the background.
    fn delete_channel_ids(&self, instance: &Instance) {
        if self
            .context
            .directory
            .channels()
            .route_of(instance)
            .is_none()
        {
            return;
        }
        let (instances, id) = (self.clone(), instance.id);
        self.node.tasks.spawn(async move {
            // Delete the channel's ids of files here, because the regular deletion only reads
            // existing instances.
            if let Err(error) = instances.context.media.delete_ids(id).await {
                tracing::warn!(%error, instance = %id, "cannot delete the ids of a number's files");
            }
        });
    }

    /// Stops a deleted instance and cancels its unsettled messages. If the owner does not respond,
    /// the returned barrier lists the instance as missing. The owner then finds the deletion in the
    /// barrier log, or the next owner cancels the messages.
    ///
    /// # Errors
    /// The cancel could not be stored.
    #[boxed]
    pub async fn remove_instance(&self, instance: &Arc<Instance>) -> Result<Barrier, EngineError> {
        let asked = self.ask_owner(instance.id, RemoveInstance(instance.clone()));
        self.enforce(instance, Box::pin(asked)).await
    }
}
