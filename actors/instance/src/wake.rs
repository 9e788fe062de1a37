//! Starts the actors of the instances that have unsettled messages, and those of linked devices.

use std::time::Duration;

use rustc_hash::FxHashMap;
use zajil_actors_runtime::EngineError;
use zajil_model::id::{BatchId, InstanceId, Shard};
use zajil_tasks::boxed;

use super::Instances;

/// Delay before another attempt to start the actors of instances that have work.
const WAKE_AGAIN: Duration = Duration::from_secs(1);

impl Instances {
    /// Starts the actors of all instances that have work. This runs in the background, so the node
    /// can already accept messages. In a cluster, the actors of a shard start when the shard is
    /// opened.
    pub(crate) fn wake_backlogs(&self) {
        if self.node.is_sending_held() {
            tracing::warn!(
                "sending is on hold after a restore or import; run `zajil restore release`"
            );
        }
        if !self.node.ownership.is_alone() {
            return;
        }
        let instances = self.clone();
        // Interrupting this is safe: the next start wakes the remaining instances.
        let wake = async move { instances.wake_patiently(None).await };
        self.node.duties.spawn(wake);
    }

    /// Starts the instances of one shard, or of all shards, and retries until all have started.
    #[boxed]
    pub async fn wake_patiently(&self, only: Option<Shard>) {
        let wake = || async {
            // A shard that is being handed over must not get new actors.
            only.map_or(Ok(()), |shard| self.node.ensure_owned(shard))?;
            self.wake_all(|shard| only.is_none_or(|only| only == shard))
                .await
        };
        let job = self.node.duties.job("instance_start");
        job.retry(WAKE_AGAIN, wake).await;
    }

    /// Starts the instances of the selected shards that have work, and then their linked devices.
    ///
    /// # Errors
    /// One of the errors. The other instances were started in spite of it.
    pub(crate) async fn wake_all(
        &self,
        of: impl Fn(Shard) -> bool + Sync,
    ) -> Result<(), EngineError> {
        let mut woken = self.wake_with_work(&of).await;
        for shard in Shard::all() {
            if of(shard) && self.node.ownership.owns(shard) {
                woken = woken.and(self.wake_devices(shard).await);
            }
        }
        woken
    }

    async fn wake_devices(&self, shard: Shard) -> Result<(), EngineError> {
        let devices = &self.context.devices;
        for id in devices.of_shard(shard).await? {
            match self.instance(id).await? {
                None => devices.discard(id, self.node.open_epoch(shard).await?, || {}),
                Some(_) if self.registry.running(id).is_some() => {}
                Some(instance) => {
                    devices.mark_idle(id);
                    self.registry.wake(&instance, Vec::new());
                }
            }
        }
        Ok(())
    }

    /// Starts each instance with its batch parts. Does nothing while sending is on hold.
    async fn wake_with_work(&self, of: impl Fn(Shard) -> bool) -> Result<(), EngineError> {
        if self.node.is_sending_held() {
            return Ok(());
        }
        let mut parts: FxHashMap<InstanceId, Vec<BatchId>> = FxHashMap::default();
        for work in self.node.store.backlogs().await? {
            if of(work.instance.shard()) {
                let parts = parts.entry(work.instance).or_default();
                if let Some(batch) = work.queue.batch().filter(|batch| !parts.contains(batch)) {
                    parts.push(batch);
                }
            }
        }
        let count = parts.len();
        let mut woken = Ok(());
        for (id, parts) in parts {
            if let Err(error) = self.wake_one(id, parts).await {
                tracing::warn!(instance = %id, %error, "cannot start an instance that has work");
                woken = Err(error);
            }
        }
        if count > 0 && woken.is_ok() {
            tracing::info!(instances = count, "started the instances that have work");
        }
        woken
    }

    async fn wake_one(&self, id: InstanceId, parts: Vec<BatchId>) -> Result<(), EngineError> {
        let Some(instance) = self.instance(id).await? else {
            self.settle_deleted_instance(id).await?;
            return Ok(());
        };
        let (_, started) = self.registry.wake(&instance, parts.clone());
        if !started {
            // The instance was already running, so its actor did not get these parts.
            parts
                .into_iter()
                .for_each(|batch| self.notify_in_background(instance.id, batch));
        }
        Ok(())
    }
}
