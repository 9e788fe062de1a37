//! Returns why an unsettled message was not sent yet.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::lifecycle::Status;
use zajil_model::wait::{WaitReason, WaitStatus};
use zajil_storage::MessageRecord;

use crate::instance::actor::InstanceMsg;
use crate::instance::{Instances, call_actor};
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct GetWaitReason(pub MessageRecord);

impl OwnerRequest for GetWaitReason {
    const METHOD: Method = Method(11);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    const TIMEOUT: Duration = READ_TIMEOUT;
    type Response = Option<WaitStatus>;
    type Owner = Instances;

    async fn execute(self, instances: &Instances) -> Self::Response {
        let record = self.0;
        let Some(handle) = instances.registry.running(record.chunk.instance) else {
            let reason = if record.state.status == Status::Scheduled {
                WaitReason::Schedule
            } else {
                WaitReason::Paused
            };
            return Some(WaitStatus::new(reason, record.state.next_at));
        };
        let msg = |reply| InstanceMsg::Waiting(Box::new(record.clone()), reply);
        call_actor(&handle, msg).await.flatten()
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

impl Instances {
    /// Returns why an unsettled message was not sent yet. `None` if it is settled or being sent, or
    /// if its owner does not respond.
    pub async fn waiting_for(&self, record: &MessageRecord) -> Option<WaitStatus> {
        if record.state.status.is_settled() {
            return None;
        }
        let (shard, request) = (record.chunk.instance.shard(), GetWaitReason(record.clone()));
        let reason = self.node.shard_router.execute(shard, request, self).await;
        reason.ok().flatten()
    }
}
