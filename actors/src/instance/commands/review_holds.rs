//! Asks the channel whether the restrictions of an instance still apply.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::hold::review::Verdict;
use zajil_model::instance::Instance;

use crate::instance::actor::InstanceMsg;
use crate::instance::{Instances, call_actor};
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct ReviewHolds(pub Arc<Instance>);

impl OwnerRequest for ReviewHolds {
    const METHOD: Method = Method(205);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    type Response = Option<Verdict>;
    type Owner = Instances;

    async fn execute(self, instances: &Instances) -> Self::Response {
        let guard = instances.guard(&self.0);
        call_actor(&guard, InstanceMsg::ReviewHolds).await?
    }
}

impl Instances {
    /// Ends the restrictions that the channel has lifted. Returns `None` if none was verified: the
    /// instance has none, or its owner does not respond.
    pub async fn review_holds(&self, instance: &Arc<Instance>) -> Option<Verdict> {
        let (shard, request) = (instance.id.shard(), ReviewHolds(Arc::clone(instance)));
        self.node
            .shard_router
            .execute(shard, request, self)
            .await
            .ok()?
    }
}
