//! Starts, restarts or ends the actor of a webhook endpoint after the stored endpoint has changed.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors_runtime::owned_actors::ActorKind as _;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::id::{AccountId, EndpointId};
use zajil_storage::StoreError;

use super::Webhooks;
use super::kind::EndpointKind;
use super::record::ENDPOINTS;

owner_request!(
    /// Notifies the owner of an endpoint that the endpoint was changed.
    pub struct RefreshEndpoint {
        pub account: AccountId,
        pub id: EndpointId,
    }

    #[number(60)]
    #[retry(Always)]
    // The old actor may take two seconds to end.
    #[timeout(Duration::from_secs(5))]
    async fn execute(self, endpoints: &Webhooks) -> Result<(), StoreError> {
        endpoints.refresh(self.account, self.id).await
    }
);

impl Webhooks {
    /// Notifies the owner of a changed endpoint. If that fails, the owner finds the change at its
    /// next search.
    pub(super) async fn notify_owner(&self, account: AccountId, id: EndpointId) {
        let request = RefreshEndpoint { account, id };
        let notified = self.0.shard_router.execute(id.shard(), request, self).await;
        if !matches!(notified, Ok(Ok(()))) {
            tracing::warn!(endpoint = %id, ?notified, "a change of a webhook endpoint applies later");
        }
    }

    pub(super) async fn refresh(
        &self,
        account: AccountId,
        id: EndpointId,
    ) -> Result<(), StoreError> {
        let (context, actors) = (&self.0.context, &self.0.actors);
        let _turn = self.0.refresh_locks.lock(id.shard()).await;
        let row = ENDPOINTS.row(account, id);
        self.0.due.add_with_endpoints(id.shard());
        let stored = row.get(&*context.node.store).await?;
        let desired = stored.filter(|record| record.is_enabled() && self.may_run(id));
        if let Some(running) = actors.read(id, Arc::clone) {
            if desired.as_ref() == Some(&*running.record) {
                return Ok(());
            }
            EndpointKind::stop(&running, &running.actor);
            actors.wait_ended(id, &running.actor).await;
        }
        if let Some(record) = desired {
            actors.open(id, Arc::new(record));
            if !self.may_run(id) {
                // The shard was closed before this endpoint was added to the running ones.
                self.close_shard(id.shard());
            }
        }
        Ok(())
    }

    fn may_run(&self, id: EndpointId) -> bool {
        let (context, shard) = (&self.0.context, id.shard());
        let ownership = &context.node.ownership;
        let is_served = ownership.owns(shard) && !ownership.is_leaving(shard);
        is_served && context.ports.get().is_some()
    }
}
