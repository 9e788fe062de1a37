//! Starts the actors of the instances that have unsettled messages or await receipts, and those of
//! linked devices.

use std::time::Duration;

use futures_util::stream::{self, StreamExt as _};
use rustc_hash::FxHashMap;
use zajil_actors_runtime::EngineError;
use zajil_model::cluster::shard_group::{GROUP_SHARDS, ShardGroup};
use zajil_model::id::{BatchId, InstanceId, Shard};
use zajil_tasks::boxed;

use super::Instances;
use super::devices::record::RECORDS;

/// Delay before another attempt to start the actors of instances that have work.
const WAKE_AGAIN: Duration = Duration::from_secs(1);

/// Number of instances that are read at a time. The actors of one shard start one after the other,
/// so more would not start a group sooner.
const WAKES_AT_ONCE: usize = GROUP_SHARDS as usize;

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

    /// Starts the instances of one group, or of all shards, and retries until all have started.
    #[boxed]
    pub async fn wake_patiently(&self, only: Option<ShardGroup>) {
        let wake = || async {
            // A shard that is being handed over must not get new actors.
            only.map_or(Ok(()), |group| self.node.ensure_owned(group.first()))?;
            self.wake_all(only).await
        };
        let job = self.node.duties.job("instance_start");
        job.retry(WAKE_AGAIN, wake).await;
    }

    /// Starts the instances that have work, then those that await receipts, and then the linked
    /// devices, of one group or of all shards.
    ///
    /// # Errors
    /// One of the errors. The other instances were started in spite of it.
    pub(crate) async fn wake_all(&self, only: Option<ShardGroup>) -> Result<(), EngineError> {
        let mut shards: Vec<Shard> = match only {
            Some(group) => group.shards().collect(),
            None => Shard::all().collect(),
        };
        let is_chosen = |shard| only.is_none() || shards.contains(&shard);
        let mut woken = self.wake_with_work(is_chosen).await;
        shards.retain(|shard| self.node.ownership.owns(*shard));
        for shard in &shards {
            woken = woken.and(self.wake_for_receipts(*shard).await);
        }
        for shard in RECORDS.without_empty(&*self.node.store, shards).await {
            woken = woken.and(self.wake_devices(shard).await);
        }
        woken
    }

    /// Connects the instances that have sent just before their shard was handed over to this node.
    async fn wake_for_receipts(&self, shard: Shard) -> Result<(), EngineError> {
        let now = self.node.clock.now();
        for id in self.context.handovers.awaiting_receipts(shard, now) {
            if let Some(instance) = self.instance(id).await? {
                self.registry.wake(&instance, Vec::new());
            }
        }
        Ok(())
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
        let (mut wakes, mut woken) = (Vec::new(), Ok(()));
        for (id, parts) in parts {
            wakes.push(async move { (id, self.wake_one(id, parts).await) });
        }
        let mut wakes = stream::iter(wakes).buffer_unordered(WAKES_AT_ONCE);
        while let Some((id, result)) = wakes.next().await {
            if let Err(error) = result {
                tracing::warn!(instance = %id, %error, "cannot start a number that has work");
                woken = Err(error);
            }
        }
        if count > 0 && woken.is_ok() {
            tracing::info!(instances = count, "started the numbers that have work");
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
