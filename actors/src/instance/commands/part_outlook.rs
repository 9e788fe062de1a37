//! Returns how an instance is going to send the rows of a batch, or why it is not.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::instance::Instance;

use crate::batch::{PartContent, PartOutlook};
use crate::instance::actor::{InstanceMsg, stored_cap_usage};
use crate::instance::{Instances, call_actor};
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct GetPartOutlook {
    pub instance: Arc<Instance>,
    pub content: PartContent,
}

impl OwnerRequest for GetPartOutlook {
    const METHOD: Method = Method(16);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    const TIMEOUT: Duration = READ_TIMEOUT;
    type Response = Option<PartOutlook>;
    type Owner = Instances;

    async fn execute(self, instances: &Instances) -> Self::Response {
        let Self { instance, content } = self;
        let running = instances.registry.running(instance.id);
        let Some(guard) = running.and_then(|handle| handle.acquire()) else {
            return Some(PartOutlook {
                cap: stored_cap_usage(&instances.context, &instance).await,
                wait: instances.idle_wait(&instance),
                ..PartOutlook::of_settings(&instance)
            });
        };
        let msg = |reply| InstanceMsg::Outlook(Box::new(content.clone()), reply);
        call_actor(&guard, msg).await
    }
}
