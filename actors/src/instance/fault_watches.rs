//! The faults of the instances of this node. They outlive an idle actor, so that a number with few
//! messages is judged too, and its alert lasts.

use std::sync::Arc;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use zajil_model::fault::{Fault, FaultWatch};
use zajil_model::id::{InstanceId, Shard};
use zajil_model::time::Timestamp;

use super::Instances;
use super::actor::InstanceMsg;

pub(crate) type SharedWatch = Arc<Mutex<FaultWatch>>;

/// About 250 bytes for each instance that has run since this node got its shard.
#[derive(Debug, Default)]
pub(crate) struct FaultWatches(Mutex<FxHashMap<Shard, FxHashMap<InstanceId, SharedWatch>>>);

impl FaultWatches {
    pub(crate) fn open(&self, instance: InstanceId) -> SharedWatch {
        let mut shards = self.0.lock();
        Arc::clone(
            shards
                .entry(instance.shard())
                .or_default()
                .entry(instance)
                .or_default(),
        )
    }

    pub(crate) fn of(&self, instance: InstanceId, now: Timestamp) -> Vec<Fault> {
        self.get(instance)
            .iter()
            .flat_map(|watch| watch.lock().faults(now))
            .collect()
    }

    pub(crate) fn all(&self, now: Timestamp) -> Vec<(InstanceId, Fault)> {
        let mut all = Vec::new();
        for (instance, watch) in self.0.lock().values().flatten() {
            all.extend(watch.lock().faults(now).map(|fault| (*instance, fault)));
        }
        all
    }

    pub(crate) fn forget(&self, instance: InstanceId) {
        if let Some(watches) = self.0.lock().get_mut(&instance.shard()) {
            watches.remove(&instance);
        }
    }

    pub(crate) fn forget_shard(&self, shard: Shard) {
        self.0.lock().remove(&shard);
    }

    fn get(&self, instance: InstanceId) -> Option<SharedWatch> {
        self.0
            .lock()
            .get(&instance.shard())?
            .get(&instance)
            .cloned()
    }
}

impl Instances {
    /// Notes that callbacks arrive. Replies do not pass through the actor of their instance.
    pub(crate) fn on_reply(&self, instance: InstanceId) {
        let Some(watch) = self.context.faults.get(instance) else {
            return;
        };
        let waited = watch
            .lock()
            .silence
            .trial_at(self.node.clock.now())
            .is_some();
        watch.lock().silence.on_callback();
        if waited && let Some(handle) = self.registry.running(instance) {
            handle.send(InstanceMsg::Due);
        }
    }
}
