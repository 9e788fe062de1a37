//! Request to another node to acquire a shard that was released for it.

use serde::{Deserialize, Serialize};
use zajil_cluster::Handover;
use zajil_cluster::link::Method;
use zajil_model::id::{Epoch, Shard};
use zajil_model::lease::NodeId;

use crate::engine::Engine;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct AcceptShard {
    pub shard: u16,
    pub hand_over: HandoverMessage,
}

/// Serialized form of [`Handover`].
#[derive(Debug, Serialize, Deserialize)]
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

impl OwnerRequest for AcceptShard {
    const METHOD: Method = Method(111);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    /// Epoch under which the shard was opened; `None` if it was not opened.
    type Response = Option<Epoch>;
    type Owner = Engine;

    async fn execute(self, engine: &Engine) -> Self::Response {
        let (cluster, shard) = (engine.cluster()?, Shard::new(self.shard)?);
        let acquired = cluster.accept_shard(shard, self.hand_over.into()).await;
        if let Err(error) = &acquired {
            tracing::debug!(%shard, %error, "cannot acquire a shard that was released for this node");
        }
        acquired.ok()
    }
}
