//! Starts, pauses or cancels the part of a batch that one instance (a WhatsApp number) sends.

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::id::{AccountId, BatchId, InstanceId};

use super::{InstanceClient, call_actor};
use crate::batch::{PartPhase, PartState};
use crate::instance::InstanceMsg;
use crate::requests::EngineError;
use crate::shard_router::{OwnerRequest, RetryPolicy};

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
    type Owner = InstanceClient;

    async fn execute(self, instances: &InstanceClient) -> Self::Response {
        let (instance, batch) = (self.instance, self.batch);
        let stops_sending = matches!(self.state.phase, PartPhase::Held | PartPhase::Paused);
        // An instance without an actor sends nothing, so a pause already applies.
        let confirmed = if stops_sending && instances.registry.running(instance).is_none() {
            Ok(true)
        } else {
            instances.confirm(instance, batch, self.state).await
        };
        let confirmed = confirmed.unwrap_or_else(|error| {
            tracing::warn!(%instance, %batch, %error, "cannot apply the state of a batch part");
            false
        });
        confirmed && instances.context.may_answer(instance.shard())
    }
}

impl InstanceClient {
    async fn confirm(
        &self,
        instance: InstanceId,
        batch: BatchId,
        state: PartState,
    ) -> Result<bool, EngineError> {
        let Some(guard) = self.acquire(instance).await? else {
            // A deleted instance sends nothing any more.
            self.engine()?.settle_deleted_instance(instance).await?;
            return Ok(true);
        };
        // A cancel is stored under a new id. Make sure that one is available, because the actor
        // does not wait for ids.
        self.context
            .clocks
            .ensure_available(guard.shard(), 1)
            .await?;
        let msg = |reply| InstanceMsg::Part(batch, state, reply);
        Ok(call_actor(&guard, msg).await.unwrap_or(false))
    }
}
