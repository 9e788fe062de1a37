//! Erases a person from the sessions of the linked phones of an account.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::address::Address;
use zajil_model::id::AccountId;
use zajil_model::instance::Instance;
use zajil_model::problem::{self, Problem};

use crate::instance::Instances;
use crate::rows::{SCAN_ROWS, run_all};
use crate::runtime::EngineError;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct EraseInDevice(pub Arc<Instance>, pub Vec<Address>);

impl OwnerRequest for EraseInDevice {
    const METHOD: Method = Method(166);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Result<(), EngineError>;
    type Owner = Instances;

    async fn execute(self, instances: &Instances) -> Self::Response {
        let (instance, devices) = (self.0.id, Arc::clone(&instances.context.devices));
        devices.erase(self.0, self.1).await.map_err(|error| {
            tracing::warn!(%instance, %error, "cannot erase a person from a linked phone yet");
            EngineError::Unavailable(problem::device_rows_locked())
        })
    }
}

impl Instances {
    /// Goes on after one phone has failed.
    pub(crate) async fn erase_in_devices(
        &self,
        account: AccountId,
        person: &[Address],
    ) -> Result<(), Problem> {
        let (mut steps, mut after) = (Vec::new(), None);
        loop {
            let page = self
                .context
                .directory
                .instances(account, after, SCAN_ROWS)
                .await?;
            after = page.get(SCAN_ROWS - 1).map(|last| last.id);
            for instance in page {
                if self.context.channels.is_device(&instance) {
                    steps.push(self.erase_in_device(EraseInDevice(instance, person.to_vec())));
                }
            }
            if after.is_none() {
                break;
            }
        }
        Ok(run_all(steps)
            .await
            .into_iter()
            .collect::<Result<(), _>>()?)
    }

    async fn erase_in_device(&self, request: EraseInDevice) -> Result<(), EngineError> {
        let shard = request.0.id.shard();
        self.node.shard_router.execute(shard, request, self).await?
    }
}
