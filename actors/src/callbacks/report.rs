//! The one way in for the events of every channel, on the owner of their instance.
//!
//! Plain statuses join the open group of their log. Other statuses and channel ids share the next
//! append of the instance's actor. What people sent is appended in groups by the
//! [`intake`](super::intake).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::{join, try_join};
use tokio::sync::mpsc;
use zajil_model::instance::Instance;
use zajil_model::problem;
use zajil_storage::StoreError;
use zajil_tasks::boxed;
use zajil_transport::{Change, TransportEvent};

use super::Callbacks;
use super::reply::Reply;
use super::warnings::take_warnings;
use crate::devices::Received;
use crate::runtime::EngineError;
use crate::runtime::shard_router::owner_request;

/// Time limit for storing the events of a callback. Events are only admitted if they are expected
/// to take a fraction of it, so that work which has begun ends with a 200.
pub const STORE_TIMEOUT: Duration = Duration::from_secs(3);

owner_request!(
    /// Stores events that the channel posted to any node.
    pub struct ReportEvents {
        pub instance: Arc<Instance>,
        /// In the order in which the channel reported them.
        pub events: Vec<TransportEvent>,
    }

    // Channels may report any event more than once.
    #[number(13)]
    #[retry(Always)]
    #[timeout(STORE_TIMEOUT)]
    #[traffic(Bulk)]
    #[redirect(Err(EngineError::Store(StoreError::NotOpen(_))))]
    async fn execute(self, callbacks: &Callbacks) -> Result<(), EngineError> {
        // The owner learns of a deletion before the node that got the post.
        let known = callbacks
            .directory
            .recent_instance(self.instance.account, self.instance.id);
        if matches!(known.await, Ok(None)) {
            return Err(EngineError::Unavailable(problem::instance_gone()));
        }
        let storing = callbacks.instances.watch_callback(self.instance.id);
        let stored = callbacks.store(&self.instance, self.events).await;
        storing.end(stored.is_ok());
        stored.or_else(|error| {
            callbacks
                .node
                .ensure_owned(self.instance.id.shard())
                .and(Err(error))
        })
    }
);

/// The events of a report, by the way in which they are stored.
#[derive(Default)]
pub(super) struct EventsByPath {
    /// What people sent, for the intake.
    pub(super) replies: Vec<Reply>,
    /// Statuses and news of the session, for the actor of the instance.
    for_actor: Vec<TransportEvent>,
    /// Meta's own words about all these, for the webhooks in its format.
    changes: Vec<Change>,
}

impl Callbacks {
    /// Stores events of an instance that this node owns. They are durable when this returns. An
    /// event that is reported again is stored once.
    ///
    /// # Errors
    /// Some events may not be stored, or too many wait already. Report all of them again.
    #[boxed]
    pub async fn store(
        &self,
        instance: &Arc<Instance>,
        mut events: Vec<TransportEvent>,
    ) -> Result<(), EngineError> {
        let channel = self.directory.channels().get(instance.transport);
        if let Some(callback) = channel.and_then(|channel| channel.callback()) {
            callback.on_events(instance.account, &instance.settings, &events);
        }
        for warning in take_warnings(&mut events) {
            Box::pin(self.store_warning(instance, warning)).await?;
        }
        if self.drop_known_recipients(&mut events) {
            Box::pin(self.complete_recipients(instance, &mut events)).await?;
        }
        let templates = self.read_templates(instance, take_templates(&mut events));
        let mut by_path = self.split(events);
        // If this fails, the other events are still stored, because a STOP may be among them.
        let relayed = if by_path.changes.is_empty() {
            Ok(())
        } else {
            Box::pin(self.keep_changes(instance, by_path.changes, &mut by_path.replies)).await
        };
        let is_message = |reply: &Reply| matches!(reply, Reply::Message(_));
        let has_message = by_path.replies.iter().any(is_message);
        let stored = try_join(
            self.store_replies(instance, by_path.replies),
            self.store_statuses(instance, by_path.for_actor),
        );
        let (stored, templates) = join(stored, templates).await;
        // Only now, because the reply may be the STOP of someone whose message waits.
        if has_message && stored.is_ok() {
            self.instances.on_reply(instance.id);
        }
        stored.and(templates).and(relayed)
    }

    /// Has events stored by the owner of their instance, on any node. Opt-outs among them hold
    /// whatever the result is.
    ///
    /// # Errors
    /// Those of [`Self::store`], or the owner does not respond.
    #[boxed]
    pub async fn send_to_owner(&self, request: ReportEvents) -> Result<(), EngineError> {
        let standby = self.stand_by(&request.instance, &request.events);
        self.ask_owner(request).await.map(|()| standby.end())
    }

    pub(super) async fn ask_owner(&self, request: ReportEvents) -> Result<(), EngineError> {
        let (router, shard) = (&self.node.shard_router, request.instance.id.shard());
        if super::times::are_about_messages(&request.events) {
            self.note_arrival(request.instance.id);
        }
        router.execute(shard, request, self).await?
    }

    /// Starts the task that stores what linked devices receive. Each waits for its answer, which
    /// bounds the tasks.
    pub(crate) fn store_received(&self, mut received: mpsc::Receiver<Received>) {
        let (shared, stop) = (self.clone(), self.node.stop.clone());
        self.node
            .tasks
            .spawn(stop.run_until_cancelled_owned(async move {
                while let Some((instance, events, caller)) = received.recv().await {
                    let callbacks = shared.clone();
                    shared.node.tasks.spawn(async move {
                        let standby = callbacks.stand_by(&instance, &events);
                        let stored = callbacks.store(&instance, events).await;
                        // The caller may have stopped waiting.
                        drop(caller.send(stored.map(|()| standby.end())));
                    });
                }
            }));
    }

    pub(super) fn split(&self, events: Vec<TransportEvent>) -> EventsByPath {
        let mut by_path = EventsByPath::default();
        for event in events {
            match event {
                TransportEvent::Inbound(message) => by_path.replies.push(Reply::Message(message)),
                TransportEvent::Preference {
                    sender,
                    stop_marketing,
                    at,
                } => {
                    let preference = Reply::preference(&sender, stop_marketing, at);
                    by_path.replies.push(preference);
                }
                TransportEvent::Linked(sender) => {
                    by_path.replies.push(Reply::link(
                        sender.addresses().collect(),
                        self.node.clock.now(),
                    ));
                }
                TransportEvent::SamePerson(addresses) => {
                    by_path
                        .replies
                        .push(Reply::link(addresses, self.node.clock.now()));
                }
                TransportEvent::Change(change) => by_path.changes.push(*change),
                _ => by_path.for_actor.push(event),
            }
        }
        by_path
    }

    async fn store_statuses(
        &self,
        instance: &Arc<Instance>,
        mut events: Vec<TransportEvent>,
    ) -> Result<(), EngineError> {
        if events.is_empty() {
            return Ok(());
        }
        if events
            .iter()
            .any(|event| matches!(event, TransportEvent::Refused { .. }))
        {
            events = Box::pin(self.resolve_effects(instance, events)).await?;
        }
        self.instances.report(instance, events).await
    }

    async fn read_templates(
        &self,
        instance: &Arc<Instance>,
        names: BTreeSet<Option<Box<str>>>,
    ) -> Result<(), EngineError> {
        if names.is_empty() {
            return Ok(());
        }
        // Boxed, because every callback awaits this function, and nearly none gets here.
        Box::pin(self.templates.on_changed(instance, names)).await
    }
}

/// Removes the changes of templates, and returns their names.
fn take_templates(events: &mut Vec<TransportEvent>) -> BTreeSet<Option<Box<str>>> {
    let mut names = BTreeSet::new();
    events.retain_mut(|event| {
        let TransportEvent::Template { name } = event else {
            return true;
        };
        names.insert(name.take());
        false
    });
    names
}
