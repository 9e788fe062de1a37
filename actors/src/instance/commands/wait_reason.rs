//! Returns why an unsettled message was not sent yet.

use zajil_model::lifecycle::Status;
use zajil_model::wait::{WaitReason, WaitStatus};
use zajil_storage::MessageRecord;

use crate::instance::actor::InstanceMsg;
use crate::instance::{Instances, call_actor};
use crate::runtime::shard_router::{READ_TIMEOUT, owner_request};

owner_request!(
    pub struct GetWaitReason(pub MessageRecord);

    #[retry(Always)]
    #[timeout(READ_TIMEOUT)]
    #[traffic(Bulk)]
    async fn execute(self, instances: &Instances) -> Option<WaitStatus> {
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
);

impl Instances {
    /// Returns why an unsettled message was not sent yet. `None` if it is settled or being sent, or
    /// if its owner does not respond.
    pub async fn waiting_for(&self, record: &MessageRecord) -> Option<WaitStatus> {
        if record.state.status.is_settled() {
            return None;
        }
        self.ask_owner(record.chunk.instance, GetWaitReason(record.clone()))
            .await
            .ok()?
    }
}
