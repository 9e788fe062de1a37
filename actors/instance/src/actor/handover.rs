//! What a node that hands a shard over tells the next owner about each running instance: its
//! pacing, and whether it awaits receipts.
//!
//! After a crash there is no such state. The first interval then counts from the last record in the
//! log of the shard, or from the takeover if the former owner may have sent after that record.

use parking_lot::Mutex;
use rustc_hash::{FxHashMap, FxHashSet};
use serde::{Deserialize, Serialize};
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, InstanceId, Shard};
use zajil_model::instance::pace::PacerHandover;
use zajil_model::time::{Mono, Timestamp};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstanceHandover {
    pub instance: InstanceId,
    pub pace: PacerHandover,
    /// Until this time, the next owner connects the instance even if it has nothing to send.
    pub receipts_until: Option<Timestamp>,
}

/// What this node knows about the former owners of its shards, for the actors that will start.
#[derive(Debug, Default)]
pub struct ReceivedHandovers(Mutex<FxHashMap<Shard, AcquiredShard>>);

/// Where the first actor of an instance continues.
#[derive(Clone, Copy, Debug)]
pub struct ReceivedHandover {
    /// `None` if the former owner has crashed, or had no actor for the instance.
    pub(crate) pace: Option<PacerHandover>,
    /// When this node acquired the shard, or earlier. No former owner has sent since.
    pub(crate) at: Mono,
    pub(crate) receipts_until: Option<Timestamp>,
}

#[derive(Debug)]
struct AcquiredShard {
    epoch: Epoch,
    at: Mono,
    /// The states that no actor has taken yet.
    handed: FxHashMap<InstanceId, InstanceHandover>,
    /// Instances that have had an actor in this epoch.
    started: FxHashSet<InstanceId>,
}

impl ReceivedHandovers {
    pub fn insert(&self, group: ShardGroup, all: &[InstanceHandover], epoch: Epoch, at: Mono) {
        for shard in group.shards() {
            let own = all.iter().filter(|handed| handed.instance.shard() == shard);
            let acquired = AcquiredShard {
                epoch,
                at,
                handed: own
                    .map(|handed| (handed.instance, handed.clone()))
                    .collect(),
                started: FxHashSet::default(),
            };
            self.0.lock().insert(shard, acquired);
        }
    }

    /// Returns the state for the first actor of an instance in an epoch. For later actors, the
    /// state would be outdated, so they read the store instead.
    pub fn take(&self, instance: InstanceId, epoch: Epoch) -> Option<ReceivedHandover> {
        let mut shards = self.0.lock();
        let shard = shards.get_mut(&instance.shard())?;
        if shard.epoch != epoch || !shard.started.insert(instance) {
            return None;
        }
        let handed = shard.handed.remove(&instance);
        Some(ReceivedHandover {
            pace: handed.as_ref().map(|handed| handed.pace),
            at: shard.at,
            receipts_until: handed.and_then(|handed| handed.receipts_until),
        })
    }

    /// Returns the instances of a shard that await receipts, and have had no actor on this node.
    pub(crate) fn awaiting_receipts(&self, shard: Shard, now: Timestamp) -> Vec<InstanceId> {
        self.0.lock().get(&shard).map_or_default(|shard| {
            let handed = shard.handed.values();
            let awaiting = handed.filter(|handed| handed.receipts_until > Some(now));
            awaiting.map(|handed| handed.instance).collect()
        })
    }

    pub fn forget(&self, shard: Shard) {
        self.0.lock().remove(&shard);
    }
}

#[cfg(test)]
mod tests {
    use zajil_actors_runtime::rows::testing::id;

    use super::*;

    #[test]
    fn only_the_first_actor_counts_from_the_takeover() {
        let (received, at) = (ReceivedHandovers::default(), Mono::from_nanos(7));
        let instance: InstanceId = id(1);
        received.insert(ShardGroup::of(instance.shard()), &[], Epoch(2), at);

        let taken = [1, 2, 2].map(|epoch| Some(received.take(instance, Epoch(epoch))?.at));

        assert_eq!(taken, [None, Some(at), None]);
    }
}
