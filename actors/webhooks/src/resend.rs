//! Sends events to a webhook endpoint again at the request of a user: one event, or all events
//! since a time.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::id::{AccountId, EndpointId};
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;
use zajil_storage::{FEED_RETENTION, StoreError};
use zajil_tasks::boxed;

use super::actor::EndpointMsg;
use super::{DeliveryRef, EndpointEvent, Webhooks, delivery_log};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventsToResend {
    One(Box<EndpointEvent>),
    /// Everything since this time.
    Since(Timestamp),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ResendResponse {
    Accepted,
    /// Too many events wait to be sent again.
    Full,
    /// The endpoint has no actor: it is starting, or was disabled.
    NotRunning,
}

owner_request!(
    /// Makes the owner of an endpoint send events again.
    pub struct ResendEvents {
        pub account: AccountId,
        pub id: EndpointId,
        pub events: EventsToResend,
    }

    // Receivers recognize repetitions by their id.
    #[number(61)]
    #[retry(Always)]
    #[redirect(Ok(ResendResponse::NotRunning))]
    async fn execute(self, endpoints: &Webhooks) -> Result<ResendResponse, StoreError> {
        let running = endpoints.0.actors.read(self.id, Arc::clone);
        let running = running.filter(|running| running.record.account == self.account);
        let Some(running) = running else {
            return Ok(ResendResponse::NotRunning);
        };
        let (reply, answer) = oneshot::channel();
        let message = match self.events {
            EventsToResend::One(event) => {
                let EndpointEvent { kind, event, .. } = *event;
                let (context, record) = (&endpoints.0.context, &running.record);
                let event = context.locate(record, kind, event).await?;
                EndpointMsg::Resend(Box::new(event), reply)
            }
            EventsToResend::Since(since) => EndpointMsg::ResendSince(since, reply),
        };
        // An error means that the actor has stopped. Then there is no answer either.
        running.actor.send_message(message).ok();
        Ok(match answer.await {
            Ok(true) => ResendResponse::Accepted,
            Ok(false) => ResendResponse::Full,
            Err(_) => ResendResponse::NotRunning,
        })
    }
);

impl Webhooks {
    /// Sends the event of a logged delivery again, under the same `webhook-id`.
    ///
    /// # Errors
    /// The endpoint or the delivery is unknown, the endpoint is disabled, or too many events wait.
    #[boxed]
    pub async fn resend(
        &self,
        account: AccountId,
        id: EndpointId,
        delivery: DeliveryRef,
    ) -> Result<(), Problem> {
        let store = &*self.0.context.node.store;
        self.check_enabled(account, id).await?;
        let logged = delivery_log::find(store, id, delivery).await?;
        let logged = logged.ok_or_else(|| problem::unknown_delivery().in_field("delivery_id"))?;
        let events = EventsToResend::One(Box::new(logged.event));
        self.request_resend(account, id, events).await
    }

    /// Repeats all selected events from `since` until now, in the background. Goes back at most
    /// seven days. New events are still sent meanwhile. If the job of an earlier call is still
    /// running, the new job replaces it.
    ///
    /// # Errors
    /// The endpoint is unknown, disabled, or moving to another node.
    #[boxed]
    pub async fn resend_since(
        &self,
        account: AccountId,
        id: EndpointId,
        since: Timestamp,
    ) -> Result<(), Problem> {
        self.check_enabled(account, id).await?;
        let since = since.max(self.0.context.now() - FEED_RETENTION);
        let events = EventsToResend::Since(since);
        self.request_resend(account, id, events).await
    }

    async fn check_enabled(&self, account: AccountId, id: EndpointId) -> Result<(), Problem> {
        if self.record(account, id).await?.is_enabled() {
            Ok(())
        } else {
            Err(problem::webhook_disabled())
        }
    }

    async fn request_resend(
        &self,
        account: AccountId,
        id: EndpointId,
        events: EventsToResend,
    ) -> Result<(), Problem> {
        let request = ResendEvents {
            account,
            id,
            events,
        };

        match self.0.shard_router.execute(id.shard(), request, self).await {
            Ok(Ok(ResendResponse::Accepted)) => Ok(()),
            Ok(Ok(ResendResponse::Full)) => Err(problem::too_many_resends()),
            Ok(Ok(ResendResponse::NotRunning)) => Err(problem::webhook_starting()),
            Ok(Err(error)) => Err(error.into()),
            Err(_) => Err(problem::owner_unreachable()),
        }
    }
}
