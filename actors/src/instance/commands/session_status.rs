//! Returns the session status of an instance without a call to its actor.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_cluster::link::Method;
use zajil_model::instance::{CloseReason, DesiredSession, Instance, SessionState};
use zajil_transport::Quality;

use crate::instance::actor::InstanceMsg;
use crate::instance::{Instances, SessionStatus, call_actor};
use crate::runtime::shard_router::{OwnerRequest, READ_TIMEOUT, RetryPolicy};

#[derive(Debug, Serialize, Deserialize)]
pub struct GetSessionStatus(pub Arc<Instance>);

impl OwnerRequest for GetSessionStatus {
    const METHOD: Method = Method(5);
    const RETRY: RetryPolicy = RetryPolicy::Always;
    const TIMEOUT: Duration = READ_TIMEOUT;
    type Response = SessionStatus;
    type Owner = Instances;

    async fn execute(self, instances: &Instances) -> Self::Response {
        instances.start_device(&self.0).await;
        instances.known_status(&self.0)
    }
}

impl Instances {
    /// Returns the session status of an instance without a call to its actor.
    pub async fn session_status(&self, instance: &Arc<Instance>) -> SessionStatus {
        let (shard, request) = (instance.id.shard(), GetSessionStatus(instance.clone()));
        match self.node.shard_router.execute(shard, request, self).await {
            Ok(status) => status,
            // No owner responds: show the session that the account asked for.
            Err(_) => self.known_status(instance),
        }
    }

    /// Starts the actor of a linked device that has none yet, because only it knows the status.
    pub(super) async fn start_device(&self, instance: &Arc<Instance>) {
        if self.registry.running(instance.id).is_none() && self.context.channels.is_device(instance)
        {
            call_actor(&self.guard(instance), InstanceMsg::Barrier).await;
        }
    }

    /// Returns the status that this node knows.
    pub(in crate::instance) fn known_status(&self, instance: &Instance) -> SessionStatus {
        let faults = self.context.faults.of(instance.id, self.node.clock.now());
        if let Some(handle) = self.registry.running(instance.id) {
            return SessionStatus {
                faults,
                ..handle.status()
            };
        }
        // Except for a device, an instance without an actor connects when it has something to send.
        let session = match instance.wanted {
            DesiredSession::Connected if self.context.channels.is_device(instance) => {
                let reason = instance
                    .phone
                    .map_or(CloseReason::Unpaired, |_| CloseReason::Offline);
                SessionState::Closed { reason }
            }
            DesiredSession::Connected => SessionState::Open,
            DesiredSession::Disconnected => SessionState::Closed {
                reason: CloseReason::Disconnected,
            },
            DesiredSession::LoggedOut => SessionState::Closed {
                reason: CloseReason::LoggedOut,
            },
        };
        SessionStatus {
            session,
            since: instance.created_at,
            restricted_until: None,
            holds: Vec::new(),
            faults,
            quality: Quality::default(),
            phone: instance.phone,
        }
    }
}
