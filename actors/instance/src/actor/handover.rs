//! Pacing state of an instance. A node that hands a shard over sends this state to the next owner.

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};
use zajil_model::id::{Epoch, InstanceId, Shard};
use zajil_model::pace::PacerHandover;
use zajil_model::time::Mono;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceHandover {
    pub instance: InstanceId,
    pub pace: PacerHandover,
}

/// State from former owners, for the actors that are about to start.
#[derive(Debug, Default)]
pub struct ReceivedHandovers(Mutex<FxHashMap<InstanceId, ReceivedHandover>>);

/// State with the time of its arrival, and the epoch (ownership period of the shard) that it is
/// for.
#[derive(Debug)]
pub struct ReceivedHandover {
    pub(crate) handed: InstanceHandover,
    pub at: Mono,
    epoch: Epoch,
}

impl ReceivedHandovers {
    pub fn insert(&self, all: Vec<InstanceHandover>, epoch: Epoch, at: Mono) {
        let arrived =
            |handed: InstanceHandover| (handed.instance, ReceivedHandover { handed, at, epoch });
        self.0.lock().extend(all.into_iter().map(arrived));
    }

    /// Returns the state for the first actor of an instance in an epoch. For later actors, the
    /// state would be outdated, so they read the store instead.
    pub fn take(&self, instance: InstanceId, epoch: Option<Epoch>) -> Option<ReceivedHandover> {
        let arrived = self.0.lock().remove(&instance);
        arrived.filter(|arrived| Some(arrived.epoch) == epoch)
    }

    pub fn forget(&self, shard: Shard) {
        self.0
            .lock()
            .retain(|instance, _| instance.shard() != shard);
    }
}
