//! Stores the events that a channel reported for an instance.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use zajil_cluster::link::{Method, TrafficClass};
use zajil_model::id::MessageId;
use zajil_model::instance::Instance;
use zajil_storage::{Entry, RowWrite};
use zajil_transport::TransportEvent;

use crate::callbacks::Callbacks;
use crate::channel;
use crate::directory::to_engine_error;
use crate::feed::events::{self, AccountEvent};
use crate::inbound::{self, InboundRecord};
use crate::instance::actor::InstanceMsg;
use crate::instance::call_actor;
use crate::instance::context::Report;
use crate::media::download_row;
use crate::runtime::EngineError;
use crate::runtime::shard_router::{OwnerRequest, RetryPolicy};

/// Maximum number of attempts to store an event that did not arrive through a callback. The channel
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
    /// The channel waits for the response, and repeats the callback if it is late.
    const TIMEOUT: Duration = Duration::from_secs(1);
    type Response = Result<(), EngineError>;
    type Owner = Callbacks;

    async fn execute(self, callbacks: &Callbacks) -> Self::Response {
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
        callbacks.store_events(&instance, to_store).await?;
        if for_actor.is_empty() {
            return Ok(());
        }
        let guard = callbacks.instances.guard(&instance);
        let msg = |reply| InstanceMsg::Reported(for_actor.clone(), reply);
        let stored = call_actor(&guard, msg).await;
        stored.ok_or(EngineError::Unavailable("the events are not stored yet"))
    }

    fn traffic_class(&self) -> TrafficClass {
        TrafficClass::Bulk
    }
}

/// Data of all events of a callback, which is written together at the end. The channel repeats a
/// callback if there is no response within a second. With separate writes for each event, a long
/// callback would never be finished in time.
#[derive(Default)]
struct Deferred {
    rows: Vec<RowWrite>,
    /// Inbound messages whose files can be downloaded after the write.
    files: Vec<MessageId>,
    received: Vec<AccountEvent>,
}

impl Callbacks {
    /// Stores the events that transports report outside of callbacks, until the node stops.
    pub(crate) fn store_reports(&self, mut reports: mpsc::Receiver<Report>) {
        let (callbacks, stop) = (self.clone(), self.node.stop.clone());
        self.node.tasks.spawn(async move {
            while let Some(Some((instance, event))) = stop.run_until_cancelled(reports.recv()).await
            {
                for _ in 0..REPORT_ATTEMPTS {
                    let stored = callbacks.store_events(&instance, vec![event.clone()]).await;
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
                if let Some(id) = self.node.wa_key.message_id(wa_id) {
                    let day = at.day();
                    deferred.rows.push(channel::ids::put_message_id(
                        instance.id,
                        day,
                        &channel_id,
                        id,
                    ));
                    deferred.rows.push(channel::ids::put_channel_id(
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
        let shard = instance.id.shard();
        let epoch = self.node.clocks.ensure_available(shard, 1).await?;
        let rows = Some(deferred.rows).filter(|rows| !rows.is_empty());
        let entries = rows.into_iter().map(Entry::Rows).collect();
        let (account, received) = (instance.account, &deferred.received);
        events::append_with(&self.node, (shard, epoch), entries, account, received).await?;
        for message in deferred.files {
            self.media.download_soon(message);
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
                let (store, id) = (&self.node.store, instance.id);
                let _in_turn = self.directory.lock_instance(id).await;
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
                self.opt_outs.apply_reply(instance, &message).await?;
                self.opt_outs.keep_opt_outs(instance, &message).await?;
                let reply_to = match &message.reply_to {
                    Some(answered) => {
                        let day = message.at.day();
                        channel::ids::message_id_of(store.as_ref(), id, day, answered).await?
                    }
                    None => None,
                };
                if message.is_by_person() {
                    let sender = &message.sender;
                    self.opt_outs
                        .link_addresses(instance.account, sender)
                        .await?;
                }
                let (tick, _) = self.node.clocks.allocate(id.shard(), 1).await?;
                let record = InboundRecord {
                    id: MessageId::from_tick(tick, id.shard()),
                    instance: id,
                    received_at: self.node.clock.now(),
                    message: *message,
                    reply_to,
                };
                let mut rows = inbound::rows_of(store.as_ref(), instance, &record).await?;
                let media = record.message.media.as_ref();
                rows.extend(media.map(|_| download_row(instance, record.id)));
                store.write(rows).await?;
                self.node.metrics.inbound();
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
                let directory = &self.directory;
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
                let _in_turn = self.directory.lock_instance(instance.id).await;
                self.opt_outs
                    .apply_preference(instance, &sender, stop_marketing, at)
                    .await?;
                self.opt_outs
                    .link_addresses(instance.account, &sender)
                    .await
            }
            _ => Ok(()),
        }
    }
}
