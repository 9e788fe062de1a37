//! What batches ask of the instances that send their rows.

use std::sync::Arc;

use zajil_actors_records::batch_parts::{BatchInstances, PartContent, PartOutlook, PartState};
use zajil_actors_records::media::upload_ahead::UploadAhead;
use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::instance::first_contacts::FirstContactUsage;
use zajil_model::message::MediaFile;
use zajil_model::message::refusal::Reason;
use zajil_model::problem::Problem;
use zajil_tasks::boxed;

use super::Instances;
use super::commands::parts::{GetPartOutlook, PartAppended, SetPartState};

#[boxed]
impl BatchInstances for Instances {
    fn is_sending_held(&self) -> bool {
        self.node.is_sending_held()
    }

    fn part_grew(&self, instance: InstanceId, batch: BatchId) {
        if self.node.shard_router.ownership().owns(instance.shard()) {
            return self.notify_in_background(instance, batch);
        }
        let instances = self.clone();
        let notify = async move {
            let request = PartAppended { instance, batch };
            if let Err(error) = instances.ask_owner(instance, request).await {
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
                tracing::debug!(%instance, %error, "cannot upload the file of a campaign ahead");
            }
        };
        self.node.tasks.spawn_on(upload, &self.node.runtimes.main);
    }

    async fn outlook(&self, instance: &Arc<Instance>, content: PartContent) -> Option<PartOutlook> {
        let (id, instance) = (instance.id, Arc::clone(instance));
        self.ask_owner(id, GetPartOutlook { instance, content })
            .await
            .ok()?
    }

    async fn daily_limit(&self, instance: &Instance) -> Option<FirstContactUsage> {
        self.context.daily_limits.usage(instance).await
    }

    async fn skip_rows(
        &self,
        instance: InstanceId,
        rows: Vec<(MessageId, Reason)>,
    ) -> Result<(), Problem> {
        self.skip(instance, rows).await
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
        self.ask_owner(instance, request).await.unwrap_or(false)
    }
}
