//! Tells a request that sends a message whether a hold that needs a person will keep it back.
//!
//! Every send asks, so the answer comes from memory. A node that does not own the instance asks the
//! owner now and then.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_model::hold::{HeldContent, Hold};
use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;

use super::Instances;

/// More instances than a cluster has in use at a time.
const CAPACITY: usize = 8_192;

/// After a repair, other nodes refuse login codes for up to five more seconds.
const LIFETIME: Lifetime = Lifetime {
    fresh: Duration::from_secs(2),
    usable: Duration::from_secs(5),
};

/// Time after which a send goes on as if there were no hold. An owner answers from memory.
const PATIENCE: Duration = Duration::from_millis(250);

/// The holds of instances that other nodes own.
pub(super) type RemoteHolds = ReadCache<InstanceId, Vec<Hold>, ()>;

pub(super) fn remote_holds(node: &NodeContext) -> RemoteHolds {
    ReadCache::new(CAPACITY, LIFETIME, &node.clock, &node.tasks)
}

impl Instances {
    /// Returns the hold that keeps such messages back until somebody acts, if there is one.
    pub async fn lasting_hold(
        &self,
        instance: &Arc<Instance>,
        content: HeldContent<'_>,
    ) -> Option<Hold> {
        let now = self.node.clock.now();
        let applies =
            |hold: &Hold| hold.until > now && hold.affects(&content) && hold.needs_person(now);
        let holds = if self.node.ownership.owns(instance.id.shard()) {
            self.registry.running(instance.id)?.holds_where(applies)
        } else {
            let ask = || self.clone().ask_for_holds(Arc::clone(instance));
            self.remote_holds.get(&instance.id, ask).await.ok()?
        };
        // A hold of the whole number says more than one of its template.
        let holds = holds.into_iter().filter(applies);
        holds.min_by_key(|hold| hold.template.is_some())
    }

    /// Never fails, so that an owner that does not respond is not asked by every request.
    async fn ask_for_holds(self, instance: Arc<Instance>) -> Result<Vec<Hold>, ()> {
        let status = tokio::time::timeout(PATIENCE, self.session_status(&instance)).await;
        let (mut holds, now) = (
            status.map(|status| status.holds).unwrap_or_default(),
            self.node.clock.now(),
        );
        holds.retain(|hold| hold.needs_person(now));
        Ok(holds)
    }
}
