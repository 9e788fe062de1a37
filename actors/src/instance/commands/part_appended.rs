//! Notifies an instance of new rows that it must send for a batch.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use zajil_cluster::link::Method;
use zajil_model::id::{BatchId, InstanceId};
use zajil_model::problem;

use crate::instance::actor::InstanceMsg;
use crate::instance::actor::handle::InstanceGuard;
use crate::instance::{Instances, call_actor};
use crate::runtime::EngineError;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

/// Delay before another attempt to notify an instance. An attempt usually fails because the store
/// is unavailable, which lasts for seconds.
const NOTIFY_RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Debug, Serialize, Deserialize)]
pub struct PartAppended {
    pub instance: InstanceId,
    pub batch: BatchId,
}

impl OwnerRequest for PartAppended {
    const METHOD: Method = Method(33);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = ();
    type Owner = Instances;

    async fn execute(self, instances: &Instances) {
        instances.notify_in_background(self.instance, self.batch);
    }
}

impl Instances {
    /// Notifies an instance of this node that its part of a batch has new rows. Retries after an
    /// error, such as an unavailable store.
    pub(crate) fn notify_in_background(&self, instance: InstanceId, batch: BatchId) {
        let instances = self.clone();
        let notify = async move {
            let stop = instances.node.stop.clone();
            while instances
                .node
                .shard_router
                .ownership()
                .owns(instance.shard())
            {
                let Err(error) = instances.notify_part_appended(instance, batch).await else {
                    return;
                };
                tracing::warn!(%instance, %batch, %error, "cannot notify of new rows; retrying");
                if timeout(NOTIFY_RETRY_DELAY, stop.cancelled()).await.is_ok() {
                    return;
                }
            }
        };
        self.node.tasks.spawn_on(notify, &self.node.runtimes.main);
    }

    async fn notify_part_appended(
        &self,
        instance: InstanceId,
        batch: BatchId,
    ) -> Result<(), EngineError> {
        let Some(guard) = self.acquire(instance).await? else {
            // A deleted instance has no actor that would settle its new rows.
            return self.settle_deleted_instance(instance).await;
        };
        // The guard keeps the actor running until it has read the notification.
        let notified = call_actor(&guard, |reply| {
            guard.send(InstanceMsg::PartAppended(batch));
            InstanceMsg::Barrier(reply)
        });
        // Ignore a timeout: an actor that is still starting reads all its parts.
        notified.await;
        if self.instance(instance).await?.is_none() {
            // The instance was deleted, but its actor still runs. It does not send the new rows.
            self.cancel_late_messages(&guard).await?;
        }
        Ok(())
    }

    /// Cancels the messages that an instance got after it was deleted.
    async fn cancel_late_messages(&self, guard: &InstanceGuard) -> Result<(), EngineError> {
        // The cancel is stored under a new id. Make sure that one is available, because the actor
        // does not wait for ids.
        self.node.clocks.ensure_available(guard.shard(), 1).await?;
        match call_actor(guard, InstanceMsg::Purge).await {
            Some(result) => Ok(result?),
            None => Err(EngineError::Unavailable(problem::instance_silent())),
        }
    }
}
