//! Stores the events that a channel reported for an instance (a WhatsApp number).

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::id::MessageId;
use zajil_model::instance::Instance;
use zajil_storage::RowWrite;
use zajil_transport::TransportEvent;

use crate::channel_ids;
use crate::context::Report;
use crate::engine::Engine;
use crate::engine::instances::call_actor;
use crate::engine::suppressions::to_engine_error;
use crate::events::{self, AccountEvent};
use crate::inbound::{self, InboundRecord};
use crate::instance::InstanceMsg;
use crate::media::download_row;
use crate::requests::EngineError;
use crate::shard_router::{OwnerRequest, RetryPolicy};

/// Maximum number of attempts to store an event that did not arrive through a webhook. The channel
/// does not repeat such events.
const REPORT_ATTEMPTS: usize = 10;

const REPORT_RETRY_DELAY: Duration = Duration::from_secs(1);

/// Stores events that the channel posted to another node.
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
    /// The channel waits for the response, and repeats the webhook if it is late.
    const TIMEOUT: Duration = Duration::from_secs(1);
    type Response = Result<(), EngineError>;
    type Owner = Engine;

    async fn execute(self, engine: &Engine) -> Self::Response {
        let Self { instance, events } = self;
        let (to_store, for_actor): (Vec<_>, Vec<_>) = events.into_iter().partition(|event| {
            matches!(
                event,
                TransportEvent::Inbound(_)
                    | TransportEvent::Named { .. }
                    | TransportEvent::Template { .. }
                    | TransportEvent::Preference { .. }
            )
        });
        engine.store_events(&instance, to_store).await?;
        if for_actor.is_empty() {
            return Ok(());
        }
        let guard = engine.0.registry.acquire(&instance);
        let msg = |reply| InstanceMsg::Reported(for_actor.clone(), reply);
        let stored = call_actor(&guard, msg).await;
        stored.ok_or(EngineError::Unavailable("the events are not stored yet"))
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

/// Data of all events of a webhook, which is written together at the end. The channel repeats a
/// webhook if there is no response within a second. With separate writes for each event, a long
/// webhook would never be finished in time.
#[derive(Default)]
struct Deferred {
    rows: Vec<RowWrite>,
    /// Inbound messages whose files can be downloaded after the write.
    files: Vec<MessageId>,
    received: Vec<AccountEvent>,
}

impl Engine {
    /// Stores the events that transports report outside of webhooks, until the node stops.
    pub(in crate::engine) fn store_reports(&self, mut reports: mpsc::Receiver<Report>) {
        let (engine, stop) = (self.clone(), self.0.context.stop.clone());
        self.0.context.tasks.spawn(async move {
            while let Some(Some((instance, event))) = stop.run_until_cancelled(reports.recv()).await
            {
                for _ in 0..REPORT_ATTEMPTS {
                    let stored = engine.store_events(&instance, vec![event.clone()]).await;
                    let Err(error) = stored else { break };
                    tracing::warn!(instance = %instance.id, %error, "an event is not stored yet");
                    tokio::time::sleep(REPORT_RETRY_DELAY).await;
                }
            }
        });
    }

    /// Stores the events that do not concern the actor of the instance.
    async fn store_events(
        &self,
        instance: &Arc<Instance>,
        events: Vec<TransportEvent>,
    ) -> Result<(), EngineError> {
        let mut deferred = Deferred::default();
        for event in events {
            if let TransportEvent::Named {
                wa_id,
                channel_id,
                at,
            } = event
            {
                if let Some(id) = self.0.context.wa_key.message_id(wa_id) {
                    let day = at.day();
                    deferred.rows.push(channel_ids::put_message_id(
                        instance.id,
                        day,
                        &channel_id,
                        id,
                    ));
                    deferred.rows.push(channel_ids::put_channel_id(
                        instance.id,
                        day,
                        &channel_id,
                        id,
                    ));
                }
            } else {
                self.store_event(instance, event, &mut deferred).await?;
            }
        }
        let (store, clock) = (&self.0.context.store, self.clock());
        if !deferred.rows.is_empty() {
            store.write(deferred.rows).await?;
        }
        for message in deferred.files {
            self.media().download_soon(message);
        }
        if !deferred.received.is_empty() {
            let (account, received) = (instance.account, &deferred.received);
            events::write_all(store.as_ref(), clock.as_ref(), account, received).await?;
        }
        Ok(())
    }

    /// Stores an inbound message, a template status or a preference. Applies the opt-out or opt-in
    /// that the event contains.
    async fn store_event(
        &self,
        instance: &Arc<Instance>,
        event: TransportEvent,
        deferred: &mut Deferred,
    ) -> Result<(), EngineError> {
        match event {
            TransportEvent::Inbound(message) => {
                let (store, id) = (&self.0.context.store, instance.id);
                let _in_turn = self.directory().lock_instance(id).await;
                if let Some(stored_id) = inbound::stored_id(store.as_ref(), id, &message).await? {
                    // An earlier attempt stored the message. It may have failed before it stored
                    // the event and the row of the file, so store both again.
                    if message.media.is_some() {
                        deferred.rows.push(download_row(instance, stored_id));
                        deferred.files.push(stored_id);
                    }
                    let event = AccountEvent::Received { message: stored_id };
                    deferred.received.push(event);
                    return Ok(());
                }
                self.apply_reply(instance, &message).await?;
                self.keep_opt_outs(instance, &message).await?;
                let reply_to = match &message.reply_to {
                    Some(answered) => {
                        let day = message.at.day();
                        channel_ids::message_id_of(store.as_ref(), id, day, answered).await?
                    }
                    None => None,
                };
                if message.is_by_person() {
                    let sender = &message.sender;
                    self.link_addresses(instance.account, sender).await?;
                }
                let (tick, _) = self.0.context.clocks.allocate(id.shard(), 1).await?;
                let record = InboundRecord {
                    id: MessageId::from_tick(tick, id.shard()),
                    instance: id,
                    received_at: self.clock().now(),
                    message: *message,
                    reply_to,
                };
                let rows = inbound::rows_of(store.as_ref(), instance, &record).await?;
                store.write(rows).await?;
                self.0.context.metrics.inbound();
                if record.message.media.is_some() {
                    deferred.files.push(record.id);
                }
                let event = AccountEvent::Received { message: record.id };
                deferred.received.push(event);
                Ok(())
            }
            TransportEvent::Template {
                name,
                language,
                status,
            } => {
                let directory = self.directory();
                let changed =
                    directory.set_template_status(instance.id, (&name, &language), status);
                changed.await.map_err(|error| {
                    to_engine_error(error, "the status of the template was not changed")
                })
            }
            TransportEvent::Preference {
                sender,
                stop_marketing,
                at,
            } => {
                let _in_turn = self.directory().lock_instance(instance.id).await;
                self.apply_preference(instance, &sender, stop_marketing, at)
                    .await?;
                self.link_addresses(instance.account, &sender).await
            }
            _ => Ok(()),
        }
    }
}
