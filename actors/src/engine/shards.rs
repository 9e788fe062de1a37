//! Implementation of `ShardHost`, through which the cluster opens, closes and hands over groups.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use zajil_cluster::link::LinkError;
use zajil_cluster::{ClosedShard, Handover, ShardError, ShardHost, ShardLocation};
use zajil_model::cluster::lease::NodeId;
use zajil_model::cluster::lease::shard::ShardOwner;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, Shard};
use zajil_tasks::{AbortOnDrop, boxed, join_all};

use super::Engine;
use crate::opt_outs::OptOuts;
use crate::runtime::duties::{self, Duty as _};
use crate::runtime::shard_router::encode;
use crate::runtime::shard_router::ownership_store::own_lease;
use accept_shard::AcceptShard;
use probe::{Probe, ProbeBulk};

pub(crate) mod accept_shard;
pub(crate) mod probe;

/// Time limit for the next owner to report that it opened a group. A stopping node offers all its
/// groups at once, and the database may be slow.
const OFFER_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub struct EngineShards(Engine);

impl Engine {
    /// Returns the interface through which the cluster opens and closes shards.
    pub fn shards(&self) -> EngineShards {
        EngineShards(self.clone())
    }

    /// Resumes the events and downloads of shards, and starts their webhook endpoints and batches.
    /// Each search reads all these shards together.
    pub(super) async fn resume_stored_work(&self, shards: Vec<Shard>) {
        self.webhooks().open_shards(&shards);
        self.batches().resume_batches(&shards);
        duties::resume_all(self.feed().clone(), shards.clone()).await;
        duties::resume_all(self.media().clone(), shards).await;
    }

    /// Waits until this node serves a group. Then starts its instances that have unsettled messages,
    /// and resumes its other work.
    async fn wake_when_served(self, group: ShardGroup, epoch: Epoch) {
        let (ownership, first) = (self.ownership(), group.first());
        let mut changed = ownership.changed();
        while ownership.locate(first) != ShardLocation::Local(epoch) {
            if ownership.epoch(first) != Some(epoch) {
                return;
            }
            changed.changed().await;
        }
        let woken = self.instances().wake_patiently(Some(group));
        let resumed = self.resume_stored_work(group.shards().collect());
        let late_events = self.feed().resume_when_decided(group.shards().collect());
        let all = futures_util::future::join3(woken, resumed, late_events);
        self.duties().while_held(first, all).await;
    }

    /// Ends the actors of a group, without waiting for their work.
    async fn end_actors(&self, group: ShardGroup) {
        let (parts, mut ending) = (&self.0, Vec::new());
        for shard in group.shards() {
            parts.webhooks.close_shard(shard);
            ending.push(parts.instances.close_shard(shard));
            ending.push(parts.batches.close_shard(shard));
            ending.push(parts.key_quotas.close_shard(shard));
        }
        join_all(ending).await;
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
        group: ShardGroup,
        owner: ShardOwner,
        epoch: Epoch,
        from: Option<Handover>,
    ) -> Result<(), ShardError> {
        let parts = &self.0.0;
        for shard in group.shards() {
            // Requests may have started actors while the shard was leaving this node. Such an actor
            // has opened no session, so stop it: the next actor opens one.
            parts.instances.close_shard(shard).await;
            // Clear cached instances. The former owner may have confirmed a pause that the cache
            // does not contain.
            parts.directory.forget_shard(shard);
        }
        parts.instances.receive_group(group, epoch, from.as_ref());
        let opened = parts.node.clocks.open(group, epoch, own_lease(owner)).await;
        opened.map_err(|error| ShardError(error.to_string()))?;
        // The former owner may have ended before it told this node of an opt-out. So apply its
        // pending opt-outs before anything is sent.
        let shards = group.shards().collect();
        for shard in OptOuts::ROWS.without_empty(self.0.rows(), shards).await {
            let resumed = duties::run_now(&parts.opt_outs, shard).await;
            resumed.map_err(|error| ShardError(error.to_string()))?;
        }
        let wake = self.0.clone().wake_when_served(group, epoch);
        parts.node.duties.spawn(wake);
        Ok(())
    }

    async fn stop_sending(&self, group: ShardGroup, _epoch: Epoch) {
        let stop = |shard| self.0.instances().stop_sending(shard);
        join_all(Vec::from_iter(group.shards().map(stop))).await;
    }

    async fn close(&self, group: ShardGroup, epoch: Epoch) -> Result<ClosedShard, ShardError> {
        let parts = &self.0.0;
        let hand_over = |shard| parts.instances.hand_over(shard);
        let handed = join_all(Vec::from_iter(group.shards().map(hand_over)))
            .await
            .concat();
        self.0.end_actors(group).await;
        for shard in group.shards() {
            parts.node.clocks.close(shard).await;
        }
        // A database closes the whole group with its first shard, so all work must have ended.
        for shard in group.shards() {
            let closed = parts.node.store.close_shard(shard, epoch).await;
            closed.map_err(|error| ShardError(error.to_string()))?;
            parts.instances.forget_handover(shard);
        }
        let state = if handed.is_empty() {
            Bytes::new()
        } else {
            encode(&handed)
        };
        Ok(ClosedShard { state })
    }

    fn check(&self, group: ShardGroup, epoch: Epoch) -> Result<(), ShardError> {
        let check = |shard| self.0.0.node.store.check_shard(shard, epoch);
        let served = group.shards().try_for_each(check);
        served.map_err(|error| ShardError(error.to_string()))
    }

    async fn drop_shard(&self, group: ShardGroup, epoch: Epoch) {
        let parts = &self.0.0;
        for shard in group.shards() {
            // Without an epoch, nothing of the shard can be sent or written any more.
            parts.node.clocks.lose(shard);
            // Do not wait for writes in progress. The next owner reads those that are stored before
            // it acquires the group, and ignores those that are stored later.
            parts.node.store.drop_shard(shard, epoch);
        }
        self.0.end_actors(group).await;
        for shard in group.shards() {
            parts.instances.forget_handover(shard);
        }
    }

    async fn offer(&self, next: NodeId, group: ShardGroup, hand_over: Handover) -> Option<Epoch> {
        let request = AcceptShard {
            shard: group.first().number(),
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

    async fn probe(&self, node: NodeId, timeout: Duration) -> Result<(), LinkError> {
        let router = &self.0.0.node.shard_router;
        let control = router.send(node, &Probe {}, timeout);
        let bulk = router.send(node, &ProbeBulk {}, timeout);
        let (control, bulk) = futures_util::future::join(control, bulk).await;
        let errors = control.err().into_iter().chain(bulk.err());
        errors
            .max_by_key(LinkError::is_disconnected)
            .map_or(Ok(()), Err)
    }
}

impl EngineShards {
    /// Returns the trait object that the cluster needs.
    pub fn shared(self) -> Arc<dyn ShardHost> {
        Arc::new(self)
    }
}
