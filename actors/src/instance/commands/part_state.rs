//! Starts, pauses or cancels the part of a batch that one instance sends.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::id::{AccountId, BatchId, InstanceId};

use crate::batch::{PartPhase, PartState};
use crate::instance::actor::InstanceMsg;
use crate::instance::{Instances, call_actor};
use crate::runtime::EngineError;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct SetPartState {
    pub account: AccountId,
    pub instance: InstanceId,
    pub batch: BatchId,
    pub state: PartState,
}

impl OwnerRequest for SetPartState {
    const METHOD: Method = Method(34);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    /// Whether it is certain that the instance follows the new state.
    type Response = bool;
    type Owner = Instances;

    async fn execute(self, instances: &Instances) -> Self::Response {
        let (instance, batch) = (self.instance, self.batch);
        let stops_sending = matches!(self.state.phase, PartPhase::Held | PartPhase::Paused)
            && self.state.rules.ends_at.is_none();
        // An instance without an actor sends nothing, so a pause already applies. But rows need one
        // to expire.
        let confirmed = if self.state.rules.unconfirmed == Some(PartPhase::Cancelled) {
            instances.give_up_part(instance, batch).await.map(|_| true)
        } else if stops_sending && instances.registry.running(instance).is_none() {
            Ok(true)
        } else {
            instances.confirm(instance, batch, self.state).await
        };
        let confirmed = confirmed.unwrap_or_else(|error| {
            tracing::warn!(%instance, %batch, %error, "cannot apply the state of a batch part");
            false
        });
        confirmed && instances.node.may_answer(instance.shard())
    }
}

impl Instances {
    async fn confirm(
        &self,
        instance: InstanceId,
        batch: BatchId,
        state: PartState,
    ) -> Result<bool, EngineError> {
        let Some(guard) = self.acquire(instance).await? else {
            // A deleted instance sends nothing any more.
            self.settle_deleted_instance(instance).await?;
            return Ok(true);
        };
        // A cancel is stored under a new id. Make sure that one is available, because the actor
        // does not wait for ids.
        self.node.clocks.ensure_available(guard.shard(), 1).await?;
        let msg = |reply| InstanceMsg::Part(batch, Box::new(state.clone()), reply);
        Ok(call_actor(&guard, msg).await.unwrap_or(false))
    }
}
