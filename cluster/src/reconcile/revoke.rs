//! Drops groups that this node no longer owns or serves.

use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::Epoch;
use zajil_tasks::join_all;

use crate::ownership::ShardLocation;
use crate::shard_host::ShardError;
use crate::state::ClusterState;

/// Returns the groups that this node owns but no longer serves, because of a fault. This node must
/// drop and acquire them again, because no other node acquires them while this node renews its
/// lease.
pub(super) fn stopped_groups(
    shared: &ClusterState,
) -> impl Iterator<Item = (ShardGroup, ShardError)> {
    let ownership = &shared.ports.ownership;
    let has_stopped = move |(group, epoch): (ShardGroup, Epoch)| {
        if ownership.locate(group.first()) != ShardLocation::Local(epoch) {
            return None;
        }
        Some((group, shared.ports.shards.check(group, epoch).err()?))
    };
    ownership.held_groups().into_iter().filter_map(has_stopped)
}

pub(super) async fn drop_group(shared: &ClusterState, group: ShardGroup) {
    if let Some(epoch) = shared.ports.ownership.held_groups().remove(&group) {
        drop_epoch(shared, group, epoch).await;
    }
}

/// Drops a group under an epoch. If a group is lost while it opens, this is called twice: at once,
/// and when the shard host has finished opening the group.
pub(super) async fn drop_epoch(shared: &ClusterState, group: ShardGroup, epoch: Epoch) {
    if shared.ports.ownership.dropped(group, epoch) {
        shared.metrics.lost_group();
    }
    shared.ports.shards.drop_shard(group, epoch).await;
}

/// Drops all groups. When this returns, nothing is sent or written for any of them.
pub(crate) async fn drop_all(shared: &ClusterState) {
    let held = shared.ports.ownership.held_groups().into_iter();
    let drops = Vec::from_iter(held.map(|(group, epoch)| drop_epoch(shared, group, epoch)));
    join_all(drops).await;
}
