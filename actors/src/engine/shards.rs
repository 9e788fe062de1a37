//! Implementation of `ShardHost`, through which the cluster opens, closes and hands over shards.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use zajil_cluster::{ClosedShard, Handover, ShardError, ShardHost, ShardLocation};
use zajil_model::id::{Epoch, Shard};
use zajil_model::lease::NodeId;
use zajil_tasks::{AbortOnDrop, boxed};

use super::Engine;
use crate::runtime::duties;
use crate::runtime::shard_router::encode;
use accept_shard::AcceptShard;

pub(crate) mod accept_shard;

/// Time limit for the next owner to report that it opened a shard.
const OFFER_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Debug)]
pub struct EngineShards(Engine);

impl Engine {
    /// Returns the interface through which the cluster opens and closes shards.
    pub fn shards(&self) -> EngineShards {
        EngineShards(self.clone())
    }

    /// Waits until this node serves a shard. Then resumes its events and downloads, and starts its
    /// webhook endpoints, its instances that have unsettled messages, and its batches.
    async fn wake_when_served(self, shard: Shard, epoch: Epoch) {
        let ownership = self.ownership();
        let mut changed = ownership.changed();
        while ownership.locate(shard) != ShardLocation::Local(epoch) {
            if ownership.epoch(shard) != Some(epoch) {
                return;
            }
            changed.changed().await;
        }
        duties::resume(self.feed(), shard);
        duties::resume(self.media(), shard);
        self.webhooks().open_shard(shard);
        let woken = self.instances().wake_patiently(Some(shard));
        if self.duties().while_held(shard, woken).await.is_some() {
            self.0.batches.resume_batches();
        }
    }
}

#[boxed]
impl ShardHost for EngineShards {
    fn on_joined(&self) {
        self.0.directory().forget_all();
        self.0.opt_outs().list().read_again();
        self.0.daily_limits().forget_blocks();
    }

    async fn prepare(&self) {
        let (node, opt_outs) = (&self.0.0.node, self.0.opt_outs().clone());
        let loading = opt_outs.load_all(self.0.directory().clone());
        let task = node
            .tasks
            .spawn(node.stop.clone().run_until_cancelled_owned(loading));
        // After a panic, each account is read when it is needed.
        drop(AbortOnDrop::new(task).await);
    }

    async fn open(
        &self,
        shard: Shard,
        epoch: Epoch,
        from: Option<Handover>,
    ) -> Result<(), ShardError> {
        let parts = &self.0.0;
        // Requests may have started actors while the shard was leaving this node. Such an actor has
        // opened no session, so stop it: the next actor opens one.
        parts.instances.close_shard(shard).await;
        // Clear cached instances. The former owner may have confirmed a pause that the cache does
        // not contain.
        parts.directory.forget_shard(shard);
        if let Some(from) = from {
            parts.instances.receive_handover(epoch, &from);
        }
        let opened = parts.node.clocks.open(shard, epoch).await;
        opened.map_err(|error| ShardError(error.to_string()))?;
        // The former owner may have ended before it told this node of an opt-out. So apply its
        // pending opt-outs before anything is sent.
        let resumed = duties::run_now(&parts.opt_outs, shard).await;
        resumed.map_err(|error| ShardError(error.to_string()))?;
        parts
            .node
            .duties
            .spawn(self.0.clone().wake_when_served(shard, epoch));
        Ok(())
    }

    async fn stop_sending(&self, shard: Shard, _epoch: Epoch) {
        self.0.instances().stop_sending(shard).await;
    }

    async fn close(
        &self,
        shard: Shard,
        epoch: Epoch,
        _next: Option<NodeId>,
    ) -> Result<ClosedShard, ShardError> {
        let parts = &self.0.0;
        let handed = parts.instances.hand_over(shard).await;
        parts.webhooks.close_shard(shard);
        tokio::join!(
            parts.batches.close_shard(shard),
            parts.key_quotas.close_shard(shard),
            parts.instances.close_shard(shard),
        );
        parts.node.clocks.close(shard).await;
        let closed = parts.node.store.close_shard(shard, epoch).await;
        closed.map_err(|error| ShardError(error.to_string()))?;
        parts.instances.forget_handover(shard);
        let state = if handed.is_empty() {
            Bytes::new()
        } else {
            encode(&handed)
        };
        Ok(ClosedShard { state })
    }

    fn check(&self, shard: Shard, epoch: Epoch) -> Result<(), ShardError> {
        let served = self.0.0.node.store.check_shard(shard, epoch);
        served.map_err(|error| ShardError(error.to_string()))
    }

    async fn drop_shard(&self, shard: Shard, epoch: Epoch) {
        let parts = &self.0.0;
        // Without an epoch, nothing of the shard can be sent or written any more.
        parts.node.clocks.lose(shard);
        // Do not wait for writes in progress. The next owner reads those that are stored before it
        // acquires the shard, and ignores those that are stored later.
        parts.node.store.drop_shard(shard, epoch);
        parts.webhooks.close_shard(shard);
        tokio::join!(
            parts.instances.close_shard(shard),
            parts.batches.close_shard(shard),
            parts.key_quotas.close_shard(shard),
        );
        parts.instances.forget_handover(shard);
    }

    async fn offer(&self, next: NodeId, shard: Shard, hand_over: Handover) -> Option<Epoch> {
        let request = AcceptShard {
            shard: shard.number(),
            hand_over: hand_over.into(),
        };
        let acquired = self
            .0
            .0
            .node
            .shard_router
            .call_node(next, &request, OFFER_TIMEOUT);
        acquired.await.ok().flatten()
    }
}

impl EngineShards {
    /// Returns the trait object that the cluster needs.
    pub fn shared(self) -> Arc<dyn ShardHost> {
        Arc::new(self)
    }
}
