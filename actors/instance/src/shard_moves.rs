//! Stops the instances of a shard that leaves this node, and hands their state to the next owner.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use zajil_actors_runtime::retry::wait_until;
use zajil_cluster::Handover;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, Shard};
use zajil_tasks::{boxed, join_all};

use super::Instances;
use super::actor::InstanceMsg;
use super::actor::handle::InstanceHandle;
use super::actor::handover::InstanceHandover;

/// Time limit for messages that are being accepted when their shard leaves this node. The outcome
/// of slower requests is reported as unknown.
const ACCEPT_TIMEOUT: Duration = Duration::from_secs(2);

/// Time limit for the instances of a leaving shard to return their handover state. They get the
/// same time again to stop. A second is enough, because they wait only for the store and not for
/// the channel.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(1);

/// Interval between checks whether a closing shard is idle.
const CLOSE_POLL_INTERVAL: Duration = Duration::from_millis(5);

impl Instances {
    /// Waits until the instances of a shard have no message in flight, and have got the receipts
    /// that were on their way.
    #[boxed]
    pub async fn stop_sending(&self, shard: Shard) {
        join_all(self.call_instances(shard, InstanceMsg::StopSending)).await;
    }

    /// Lets the instances of a shard finish their work. Returns their state for the next owner.
    #[boxed]
    pub async fn hand_over(&self, shard: Shard) -> Vec<InstanceHandover> {
        self.wait_guards_released(shard).await;
        let handed = self.collect_handovers(shard).await;
        self.drain_shard(shard).await;
        self.context
            .devices
            .wait_stopped(|other| other == shard)
            .await;
        handed
    }

    /// Ends the actors of a shard at once.
    #[boxed]
    pub async fn close_shard(&self, shard: Shard) {
        self.registry.close_shard(shard).await;
        self.context.faults.forget_shard(shard);
    }

    /// Drops the state that the former owner of a shard handed over, and that of its devices.
    pub fn forget_handover(&self, shard: Shard) {
        self.context.handovers.forget(shard);
        self.context.devices.forget_shard(shard);
    }

    /// Sends a request to every running instance of a shard.
    fn call_instances<T>(
        &self,
        shard: Shard,
        request: fn(oneshot::Sender<T>) -> InstanceMsg,
    ) -> Vec<oneshot::Receiver<T>> {
        let call = |handle: &Arc<InstanceHandle>| {
            let (reply, answer) = oneshot::channel();
            // An instance without an actor has nothing in flight.
            handle.send(request(reply)).then_some(answer)
        };
        self.registry
            .of_shard(shard)
            .iter()
            .filter_map(call)
            .collect()
    }

    /// Collects the handover state of the instances that return it in time.
    async fn collect_handovers(&self, shard: Shard) -> Vec<InstanceHandover> {
        let replies = self
            .call_instances(shard, InstanceMsg::Handover)
            .into_iter();
        let in_time = replies.map(|answer| tokio::time::timeout(LEAVE_TIMEOUT, answer));
        // Ignore an actor that failed meanwhile. It has no state to hand over, and the actor that
        // replaces it opens no session while the shard is leaving.
        join_all(in_time)
            .await
            .into_iter()
            .flatten()
            .flatten()
            .collect()
    }

    /// Waits until no request holds a guard of an instance of the shard.
    async fn wait_guards_released(&self, shard: Shard) {
        let left = wait_until(CLOSE_POLL_INTERVAL, || {
            !self.registry.of_shard(shard).iter().any(|h| h.has_guards())
        });
        if tokio::time::timeout(ACCEPT_TIMEOUT, left).await.is_err() {
            tracing::warn!(%shard, "moving a shard while messages are being accepted");
        }
    }

    /// Stops the instances of a shard after they have written their outcomes.
    async fn drain_shard(&self, shard: Shard) {
        let leaving = wait_until(CLOSE_POLL_INTERVAL, || {
            // `count` sends the message to every instance. One without an actor has nothing to
            // finish.
            let handles = self.registry.of_shard(shard);
            handles
                .iter()
                .filter(|h| h.send(InstanceMsg::Drain))
                .count()
                == 0
        });
        if tokio::time::timeout(LEAVE_TIMEOUT, leaving).await.is_err() {
            tracing::warn!(%shard, "moving a shard before all outcomes are written");
        }
    }

    /// Notes that this node has acquired a group, and keeps the state of the former owner for the
    /// actors of this epoch. Reads their instances in the background, while the store opens the group.
    pub fn receive_group(&self, group: ShardGroup, epoch: Epoch, from: Option<&Handover>) {
        let is_valid = |from: &&Handover| from.released.next() == epoch && !from.state.is_empty();
        let all = from.filter(is_valid).map_or_default(decode);
        let (instances, now) = (self.clone(), self.node.clock.mono());
        self.context.handovers.insert(group, &all, epoch, now);
        self.node.tasks.spawn(async move {
            for handed in all {
                // This only fills the cache. The actor reads the instance again and reports errors.
                drop(instances.instance(handed.instance).await);
            }
        });
    }
}

/// Without the state, the pacing restarts and is slower at first. That delays messages and
/// receipts, but does no harm.
fn decode(handover: &Handover) -> Vec<InstanceHandover> {
    zajil_msgpack::from_slice(&handover.state).unwrap_or_else(|error| {
        tracing::warn!(node = handover.from.0, %error, "cannot read a handover state");
        Vec::new()
    })
}
