//! The one way in for the events of every channel, on the owner of their instance.
//!
//! Statuses and channel ids share the next append of the instance's actor. What people sent is
//! appended in groups by the [`intake`](super::intake).

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join3;
use serde::{Deserialize, Serialize};
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::instance::Instance;
use zajil_transport::TransportEvent;

use super::Callbacks;
use super::reply::Reply;
use crate::channel::ids::ChannelId;
use crate::directory::to_engine_error;
use crate::rows::RowGroup;
use crate::runtime::EngineError;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

/// Time limit for storing the events of a callback. Events are only admitted if they are expected
/// to take a fraction of it, so that work which has begun ends with a 200.
pub const STORE_TIMEOUT: Duration = Duration::from_secs(3);

/// Stores events that the channel posted to any node.
#[derive(Debug, Serialize, Deserialize)]
pub struct ReportEvents {
    pub instance: Arc<Instance>,
    /// In the order in which the channel reported them.
    pub events: Vec<TransportEvent>,
}

impl OwnerRequest for ReportEvents {
    const METHOD: Method = Method(13);
    /// Channels may report any event more than once.
    const RETRY: RetryPolicy = RetryPolicy::Always;
    const TIMEOUT: Duration = STORE_TIMEOUT;
    type Response = Result<(), EngineError>;
    type Owner = Callbacks;

    async fn execute(self, callbacks: &Callbacks) -> Self::Response {
        callbacks.store(&self.instance, self.events).await
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

/// The events of a report, by the way in which they are stored.
#[derive(Default)]
struct Sorted {
    replies: Vec<Reply>,
    templates: Vec<TransportEvent>,
    for_actor: Vec<TransportEvent>,
    channel_ids: RowGroup,
}

impl Callbacks {
    /// Stores events of an instance that this node owns. They are durable when this returns. An
    /// event that is reported again is stored once.
    ///
    /// # Errors
    /// Some events may not be stored, or too many wait already. Report all of them again.
    pub async fn store(
        &self,
        instance: &Arc<Instance>,
        events: Vec<TransportEvent>,
    ) -> Result<(), EngineError> {
        let sorted = self.sort(instance, events);
        let stored = try_join3(
            self.store_replies(instance, sorted.replies),
            self.store_statuses(instance, sorted.for_actor, sorted.channel_ids),
            self.store_templates(instance, sorted.templates),
        );
        stored.await.map(drop)
    }

    /// Has events stored by the owner of their instance, on any node.
    ///
    /// # Errors
    /// Those of [`Self::store`], or the owner does not respond.
    pub async fn send_to_owner(&self, request: ReportEvents) -> Result<(), EngineError> {
        let shard = request.instance.id.shard();
        self.node.shard_router.execute(shard, request, self).await?
    }

    fn sort(&self, instance: &Instance, events: Vec<TransportEvent>) -> Sorted {
        let (mut sorted, format) = (Sorted::default(), self.node.format());
        for event in events {
            match event {
                TransportEvent::Inbound(message) => sorted.replies.push(Reply::Message(message)),
                TransportEvent::Preference {
                    sender,
                    stop_marketing,
                    at,
                } => {
                    let preference = Reply::preference(sender, stop_marketing, at);
                    sorted.replies.push(preference);
                }
                TransportEvent::Named {
                    wa_id,
                    channel_id,
                    at,
                } => {
                    let (instance, day, text) = (instance.id, at.day(), &*channel_id);
                    let channel_id = ChannelId {
                        instance,
                        day,
                        text,
                    };
                    if let Some(id) = self.node.wa_key.message_id(wa_id) {
                        channel_id.put_ours(id, format, &mut sorted.channel_ids);
                        channel_id.put_theirs(id, format, &mut sorted.channel_ids);
                    }
                }
                TransportEvent::Template { .. } => sorted.templates.push(event),
                _ => sorted.for_actor.push(event),
            }
        }
        sorted
    }

    async fn store_statuses(
        &self,
        instance: &Arc<Instance>,
        events: Vec<TransportEvent>,
        channel_ids: RowGroup,
    ) -> Result<(), EngineError> {
        let rows = channel_ids
            .prepare(&*self.node.store, &self.periods)
            .await?;
        if events.is_empty() && rows.is_empty() {
            return Ok(());
        }
        self.instances.report(instance, events, rows).await
    }

    async fn store_templates(
        &self,
        instance: &Instance,
        events: Vec<TransportEvent>,
    ) -> Result<(), EngineError> {
        for event in events {
            if let TransportEvent::Template {
                name,
                language,
                status,
            } = event
            {
                let directory = &self.directory;
                let changed =
                    directory.set_template_status(instance.id, (&name, &language), status);
                // Boxed, because every callback awaits this function, and nearly none gets here.
                Box::pin(changed).await.map_err(|error| {
                    to_engine_error(error, "the status of the template was not changed")
                })?;
            }
        }
        Ok(())
    }
}
