//! Checks that a node has owned its shards during a whole read of the feed.

use zajil_actors_runtime::context::NodeContext;
use zajil_cluster::ShardLocation;
use zajil_model::id::{Epoch, Shard};
use zajil_storage::StoreError;

/// Shards that this node owned when a read began, with their epochs. What it read of a shard counts
/// only if it still owns the shard afterwards, under a valid lease.
pub(super) struct OwnedShards(Vec<(Shard, Epoch)>);

impl OwnedShards {
    pub(super) fn all(node: &NodeContext) -> Self {
        let owned = |shard| Some((shard, local_epoch(node, shard)?));
        Self(Shard::all().filter_map(owned).collect())
    }

    pub(super) fn of(node: &NodeContext, shards: &[Shard]) -> Result<Self, StoreError> {
        let owned = |shard: &Shard| match local_epoch(node, *shard) {
            Some(epoch) => Ok((*shard, epoch)),
            None => Err(StoreError::NotOpen(*shard)),
        };
        shards.iter().map(owned).collect::<Result<_, _>>().map(Self)
    }

    pub(super) fn epoch_of(&self, shard: Shard) -> Option<Epoch> {
        let owned = self.0.iter().find(|(owned, _)| *owned == shard);
        owned.map(|(_, epoch)| *epoch)
    }

    pub(super) fn still_owned(&self, node: &NodeContext) -> impl Iterator<Item = Shard> {
        let owned = self.0.iter().filter(|owned| is_still_owned(node, owned));
        owned.map(|(shard, _)| *shard)
    }

    pub(super) fn confirm(&self, node: &NodeContext) -> Result<(), StoreError> {
        let lost = self.0.iter().find(|owned| !is_still_owned(node, owned));
        lost.map_or(Ok(()), |(shard, _)| Err(StoreError::NotOpen(*shard)))
    }
}

fn is_still_owned(node: &NodeContext, &(shard, epoch): &(Shard, Epoch)) -> bool {
    let now = node.clock.mono();
    local_epoch(node, shard) == Some(epoch) && node.ownership.may_answer_for(shard, epoch, now)
}

fn local_epoch(node: &NodeContext, shard: Shard) -> Option<Epoch> {
    match node.ownership.locate(shard) {
        ShardLocation::Local(epoch) => Some(epoch),
        ShardLocation::Remote(..) | ShardLocation::Moving | ShardLocation::Unowned => None,
    }
}
