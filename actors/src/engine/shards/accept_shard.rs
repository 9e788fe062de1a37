//! Request to another node to acquire a group of shards that was released for it.

use serde::{Deserialize, Serialize};
use zajil_cluster::Handover;
use zajil_model::cluster::lease::NodeId;
use zajil_model::cluster::shard_group::ShardGroup;
use zajil_model::id::{Epoch, Shard};

use crate::engine::Engine;
use crate::runtime::shard_router::owner_request;

/// Serialized form of [`Handover`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct HandoverMessage {
    pub from: NodeId,
    /// Epoch of the released shard row.
    pub released: Epoch,
    /// State for the next owner.
    #[serde(default)]
    pub state: Vec<u8>,
}

impl From<Handover> for HandoverMessage {
    fn from(hand_over: Handover) -> Self {
        Self {
            from: hand_over.from,
            released: hand_over.released,
            state: hand_over.state.to_vec(),
        }
    }
}

impl From<HandoverMessage> for Handover {
    fn from(handover: HandoverMessage) -> Self {
        Self {
            from: handover.from,
            released: handover.released,
            state: handover.state.into(),
        }
    }
}

owner_request!(
    /// Offers a released group to the node that was chosen as its next owner.
    pub struct AcceptShard {
        /// The first shard of the group.
        pub shard: u16,
        pub hand_over: HandoverMessage,
    }

    /// Returns the epoch under which the group was opened, or `None` if it was not opened.
    #[number(111)]
    #[retry(Always)]
    async fn execute(self, engine: &Engine) -> Option<Epoch> {
        let (cluster, shard) = (engine.cluster()?, Shard::new(self.shard)?);
        let group = ShardGroup::of(shard);
        let acquired = cluster.accept_group(group, self.hand_over.into()).await;
        if let Err(error) = &acquired {
            tracing::debug!(%group, %error, "cannot acquire a group that was released for this node");
        }
        acquired.ok()
    }
);
