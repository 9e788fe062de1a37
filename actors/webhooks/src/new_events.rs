//! Reads events from the change feed, and filters them by the selection of a webhook endpoint.

use std::sync::Arc;

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use zajil_actors_records::feed::events::AccountEvent;
use zajil_actors_records::feed::{FeedCursor, FeedEvent, FeedRequest, FeedType};
use zajil_actors_records::inbound::changes::{self, StoredChange};
use zajil_model::id::{AccountId, InstanceId, MessageId};
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_model::webhooks::{EventKind, QueuedEvent, WebhookFormat};
use zajil_storage::{MessageRecord, StoreError};

use super::context::{EndpointContext, or_missing};
use super::event::EndpointEvent;
use super::record::EndpointRecord;

/// Maximum number of inbound messages that an endpoint reads at once.
const MAX_READS: usize = 8;

/// Events that an endpoint selects, from one page of the feed.
#[derive(Debug)]
pub(super) struct NewEvents<E = Located> {
    pub(super) events: Vec<E>,
    /// Number of all events on the page, including those that the endpoint does not select.
    pub(super) total: usize,
    /// Time of the oldest event on the page.
    pub(super) oldest: Option<Timestamp>,
    /// Position behind the page.
    pub(super) after: FeedCursor,
    /// Whether all shards were read. If a shard has no owner, the page contains no statuses, not
    /// even those of other shards: the missing statuses may be older, and must come first.
    pub(super) is_complete: bool,
}

/// An event, and what was read about it if it is the status of a stored message.
pub(super) type Located = (QueuedEvent<EndpointEvent>, Option<KnownStatus>);

#[derive(Debug)]
pub(super) struct KnownStatus {
    pub(super) message: MessageRecord,
    /// Meta's own body, if the endpoint has Meta's format.
    pub(super) change: Option<StoredChange>,
    /// Whether that body is probably on its way.
    pub(super) expects_change: bool,
}

impl EndpointContext {
    /// Reads up to `limit` events of some types after a cursor, and returns those that the endpoint
    /// and `filter` select.
    pub(super) async fn read_events(
        &self,
        record: &EndpointRecord,
        from: (FeedCursor, &[FeedType]),
        limit: usize,
        filter: impl Fn(&FeedEvent) -> bool,
    ) -> Result<NewEvents, StoreError> {
        let page = self.read_page(record, from, limit, filter).await?;
        Ok(NewEvents {
            events: self.locate_all(record, page.events).await?,
            total: page.total,
            oldest: page.oldest,
            after: page.after,
            is_complete: page.is_complete,
        })
    }

    /// Like [`Self::read_events`], but also returns events of instances that the endpoint does not
    /// select. So it need not read the messages to find their instances.
    pub(super) async fn read_page(
        &self,
        record: &EndpointRecord,
        (after, types): (FeedCursor, &[FeedType]),
        limit: usize,
        filter: impl Fn(&FeedEvent) -> bool,
    ) -> Result<NewEvents<(EventKind, FeedEvent)>, StoreError> {
        let request = FeedRequest {
            account: record.account,
            after,
            limit,
            types,
        };
        let page = self.feed.follow(request).await?;
        let total = page.events.len();
        let oldest = page.events.iter().map(FeedEvent::at).min();
        let mut events = Vec::with_capacity(total);
        for event in page.events {
            let kind = selected_kind(record, &event).filter(|_| filter(&event));
            events.extend(kind.map(|kind| (kind, event)));
        }
        Ok(NewEvents {
            events,
            total,
            oldest,
            after: page.reached,
            is_complete: page.is_complete,
        })
    }

    /// Finds the instance and the person of each event. Returns the events of the instances that
    /// the endpoint selects.
    pub(super) async fn locate_all(
        &self,
        record: &EndpointRecord,
        events: Vec<(EventKind, FeedEvent)>,
    ) -> Result<Vec<Located>, StoreError> {
        let (mut ids, mut others) = (Vec::with_capacity(events.len()), Vec::new());
        for (_, event) in &events {
            match event {
                FeedEvent::Status(_, change) => ids.push(change.id),
                FeedEvent::Account(_, event) => others.push(self.subject(record.account, event)),
            }
        }
        let others = stream::iter(others).buffered(MAX_READS);
        let others: Vec<Subject> = others.try_collect().await?;
        let (mut others, messages) = (others.into_iter(), self.messages(&ids).await?);
        let mut bodies = self.page_bodies(record, &events, &messages).await?;
        let mut messages = messages.into_iter();
        let mut located = Vec::with_capacity(events.len());
        for (kind, event) in events {
            let (subject, known) = match &event {
                FeedEvent::Status(_, change) => {
                    let message = messages.next().flatten();
                    if kind == EventKind::MessageSent
                        && message
                            .as_ref()
                            .is_some_and(|sent| bodies.replaces_sent(sent))
                    {
                        continue;
                    }
                    let subject = self.subject_of_status(change.id, message.as_ref()).await?;
                    let change = bodies.take(change);
                    let lacks_body = kind == EventKind::MessageSent
                        && record.format == WebhookFormat::Meta
                        && change.is_none();
                    let expects_change = match &message {
                        Some(message) if lacks_body => self.expects_callback(message).await,
                        _ => false,
                    };
                    let known = message.map(|message| KnownStatus {
                        message,
                        change,
                        expects_change,
                    });
                    (subject, known)
                }
                FeedEvent::Account(..) => (others.next().unwrap_or_default(), None),
            };
            let is_skipped = record.selection.skip_batch_statuses && subject.is_of_batch;
            let queued = queued(kind, event, subject);
            if record.wants(&queued.event) && !is_skipped {
                located.push((queued, known));
            }
        }
        Ok(located)
    }

    /// Finds the instance and the person that an event concerns.
    pub(super) async fn locate(
        &self,
        record: &EndpointRecord,
        kind: EventKind,
        event: FeedEvent,
    ) -> Result<QueuedEvent<EndpointEvent>, StoreError> {
        let subject = match &event {
            FeedEvent::Status(_, change) => {
                let message = self.message(change.id).await?;
                self.subject_of_status(change.id, message.as_ref()).await?
            }
            FeedEvent::Account(_, event) => self.subject(record.account, event).await?,
        };
        Ok(queued(kind, event, subject))
    }

    /// `message` is `None` if its recipient was erased. The event then names no person, but still
    /// belongs to its instance.
    async fn subject_of_status(
        &self,
        id: MessageId,
        message: Option<&MessageRecord>,
    ) -> Result<Subject, StoreError> {
        let chunk = match message {
            Some(message) => Some(Arc::clone(&message.chunk)),
            None => or_missing(self.node.queries.message(id).await)?.map(|erased| erased.chunk),
        };
        Ok(Subject {
            instance: chunk.as_ref().map(|chunk| chunk.instance),
            person: message.map(|message| message.message().recipient.clone()),
            is_of_batch: chunk.is_some_and(|chunk| chunk.queue.batch().is_some()),
        })
    }

    async fn subject(
        &self,
        account: AccountId,
        event: &AccountEvent,
    ) -> Result<Subject, StoreError> {
        let (instance, person) = match event {
            AccountEvent::Received { message } => {
                let message = self.inbound(account, *message).await?;
                message.map_or((None, None), |inbound| {
                    let person = inbound.message.sender.addresses().next();
                    (Some(inbound.instance), person)
                })
            }
            AccountEvent::OptedOut { recipient, .. }
            | AccountEvent::OptOutLifted { recipient, .. }
            | AccountEvent::PossiblyOptedOut { recipient, .. } => (None, Some(recipient.clone())),
            AccountEvent::Relayed { change, instance } => {
                let change = changes::find(&*self.node.store, changes::key(*change, None)).await?;
                (
                    *instance,
                    change.and_then(|change| change.people.into_iter().next()),
                )
            }
            AccountEvent::Released { message: id } => {
                let message = self.message(*id).await?;
                return self.subject_of_status(*id, message.as_ref()).await;
            }
            AccountEvent::Instance { instance, .. } => (Some(*instance), None),
            AccountEvent::Batch(_)
            | AccountEvent::EndpointDisabled { .. }
            | AccountEvent::EndpointGap(_) => (None, None),
        };
        Ok(Subject {
            instance,
            person,
            is_of_batch: false,
        })
    }
}

/// Instance and person that an event concerns.
#[derive(Default)]
struct Subject {
    instance: Option<InstanceId>,
    person: Option<Address>,
    is_of_batch: bool,
}

fn queued(kind: EventKind, event: FeedEvent, subject: Subject) -> QueuedEvent<EndpointEvent> {
    let instance = subject.instance;
    QueuedEvent {
        chat: subject.person,
        event: EndpointEvent {
            kind,
            event,
            instance,
        },
    }
}

/// Returns the kind of an event if the endpoint selects it.
fn selected_kind(record: &EndpointRecord, event: &FeedEvent) -> Option<EventKind> {
    if let FeedEvent::Account(_, AccountEvent::EndpointDisabled { endpoint, .. }) = event
        && *endpoint == record.id
    {
        // This endpoint need not be notified that it was disabled, because it was enabled again
        // since.
        return None;
    }
    let kind = event.kind()?;
    record.wants_kind(kind, event).then_some(kind)
}
