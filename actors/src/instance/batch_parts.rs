//! What batches ask of the instances that send their rows.

use std::sync::Arc;

use async_trait::async_trait;
use zajil_model::first_contacts::FirstContactUsage;
use zajil_model::id::{AccountId, BatchId, InstanceId};
use zajil_model::instance::Instance;
use zajil_model::message::MediaFile;

use super::Instances;
use super::commands::part_appended::PartAppended;
use super::commands::part_outlook::GetPartOutlook;
use super::commands::part_state::SetPartState;
use crate::batch::{BatchInstances, PartContent, PartOutlook, PartState};
use crate::media::upload_ahead::UploadAhead;

#[async_trait]
impl BatchInstances for Instances {
    fn part_grew(&self, instance: InstanceId, batch: BatchId) {
        if self.node.shard_router.ownership().owns(instance.shard()) {
            return self.notify_in_background(instance, batch);
        }
        let instances = self.clone();
        let notify = async move {
            let request = PartAppended { instance, batch };
            let notified =
                instances
                    .node
                    .shard_router
                    .execute(instance.shard(), request, &instances);
            if let Err(error) = notified.await {
                // This does no harm: the next owner reads the new rows when it acquires the shard.
                tracing::debug!(%instance, %batch, %error, "owner not notified");
            }
        };
        self.node.tasks.spawn_on(notify, &self.node.runtimes.main);
    }

    fn upload_file(&self, instance: InstanceId, file: &MediaFile) {
        let (instances, file) = (self.clone(), file.clone());
        let upload = async move {
            let request = UploadAhead { instance, file };
            let (shard_router, media) = (&instances.node.shard_router, &instances.context.media);
            let started = shard_router.execute(instance.shard(), request, media);
            if let Err(error) = started.await {
                // This does no harm: the first message with the file uploads it.
                tracing::debug!(%instance, %error, "cannot upload the file of a batch ahead");
            }
        };
        self.node.tasks.spawn_on(upload, &self.node.runtimes.main);
    }

    async fn outlook(&self, instance: &Arc<Instance>, content: PartContent) -> Option<PartOutlook> {
        let (shard, instance) = (instance.id.shard(), Arc::clone(instance));
        let request = GetPartOutlook { instance, content };
        let outlook = self.node.shard_router.execute(shard, request, self).await;
        outlook.ok().flatten()
    }

    async fn daily_limit(&self, instance: &Instance) -> Option<FirstContactUsage> {
        self.context.daily_limits.usage(instance).await
    }

    async fn part_state(
        &self,
        account: AccountId,
        instance: InstanceId,
        batch: BatchId,
        state: PartState,
    ) -> bool {
        let request = SetPartState {
            account,
            instance,
            batch,
            state,
        };
        let confirmed = self
            .node
            .shard_router
            .execute(instance.shard(), request, self);
        confirmed.await.unwrap_or(false)
    }
}
