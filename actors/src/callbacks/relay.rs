//! Stores Meta's own changes, for the accounts that have a webhook in Meta's format.
//!
//! A change about a message or a status is stored beside the event that Zajil has for it anyway,
//! and takes the place of the translation when that event is posted. So nothing is posted twice,
//! and order and retries are those of every webhook. Any other change gets an event of its own.
//!
//! So does the status `sent` of a message that Meta has held back. It can come half an hour after
//! Zajil's own event, which these webhooks therefore skip.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use zajil_model::id::{AccountId, MessageId};
use zajil_model::instance::Instance;
use zajil_model::message::lifecycle::Status;
use zajil_model::problem::Problem;
use zajil_model::replies::inbound::{Completeness, InboundMessage};
use zajil_model::time::Timestamp;
use zajil_model::webhooks::{EventKind, Selection};
use zajil_storage::StoreError;
use zajil_transport::{Callback, Change, ChangeSubject, TransportEvent};

use super::Callbacks;
use super::answered::Reference;
use super::dispatch::{Dispatched, InstanceKey, Post, Verified};
use super::reply::Reply;
use crate::feed::events::{self, AccountEvent};
use crate::inbound::InboundRecord;
use crate::inbound::changes::{self, ChangeKey, StoredChange};
use crate::inbound::status_bodies::release_key;
use crate::rows::{RowGroup, read_all};
use crate::runtime::EngineError;

/// A change that a webhook wants.
#[derive(Debug)]
pub(super) struct NewChange {
    pub(super) stored: StoredChange,
    pub(super) at: Timestamp,
    place: Place,
}

#[derive(Debug, PartialEq, Eq)]
enum Place {
    /// Beside a status of a message that Zajil sent.
    Status(ChangeKey),
    /// In an event of its own, which says that Meta has sent this message after holding it back.
    Released(MessageId),
    /// Beside the inbound message or the echo that has this id of the channel. A placeholder and its
    /// content share the id.
    Message(Box<str>, Completeness),
    /// In an event of the instance.
    Instance,
    /// In an event of the account.
    Account,
}

impl Callbacks {
    /// Adds the changes of a post to the events of the accounts that relay them. For other
    /// accounts, this costs one lookup in memory.
    pub(super) async fn add_changes(
        &self,
        callback: &dyn Callback,
        post: &Post<'_>,
        verified: Verified,
        dispatched: &mut Dispatched,
    ) -> Result<(), Problem> {
        let mut relaying = BTreeSet::new();
        for (account, _) in dispatched.events.keys().chain(dispatched.statements.keys()) {
            let selections = self.webhooks.meta_selections(*account).await;
            let selections = selections.map_err(|error| self.not_stored(&error))?;
            if !selections.is_empty() {
                relaying.insert(*account);
            }
        }
        if !relaying.is_empty() {
            let notices = callback.read_changes(post.body);
            let changes = Box::pin(self.dispatch(post, verified, &notices)).await?;
            merge(dispatched, changes, &relaying);
        }
        Ok(())
    }

    /// Keeps the changes that a webhook wants. Those of statuses are stored now, so that they exist
    /// before their events. The others join the replies, whose intake recognizes repetitions.
    pub(super) async fn keep_changes(
        &self,
        instance: &Instance,
        changes: Vec<Change>,
        replies: &mut Vec<Reply>,
    ) -> Result<(), EngineError> {
        let selections = self.webhooks.meta_selections(instance.account).await?;
        let mut messages = BTreeMap::<_, VecDeque<_>>::new();
        for reply in &*replies {
            if let Reply::Message(message) = reply {
                let with_id = messages.entry(&*message.channel_id).or_default();
                with_id.push_back(&**message);
            }
        }
        let mut reads = Vec::new();
        for change in changes {
            if !self.has_access(instance, change.subject).await? {
                continue;
            }
            // Messages and their changes are both in the order of the post.
            let with_id = messages.get_mut(&*change.channel_id);
            let message = with_id.and_then(VecDeque::pop_front);
            reads.push(self.prepare_change(instance, change, message, &selections));
        }
        let (mut bodies, mut released) = (Vec::new(), BTreeSet::new());
        for change in read_all(reads).await?.into_iter().flatten() {
            match change.place {
                Place::Status(key) => bodies.push((key, change.stored)),
                Place::Released(message) => {
                    released.insert(message);
                    bodies.push((release_key(message), change.stored));
                }
                _ => replies.push(Reply::change(change)),
            }
        }
        if !bodies.is_empty() {
            self.store_bodies(instance, bodies).await?;
        }
        if !released.is_empty() {
            Box::pin(self.append_released(instance, released)).await?;
        }
        Ok(())
    }

    /// Like [`Self::keep_changes`], for the change of a plain status. Returns `false`, and stores
    /// nothing, if the change needs an event of its own or something cannot be read.
    pub(super) async fn keep_plain_change(
        &self,
        (account, id): InstanceKey,
        change: Change,
    ) -> Result<bool, EngineError> {
        let prepared = async {
            let selections = self.webhooks.meta_selections(account).await.ok()?;
            let instance = self.directory.recent_instance(account, id).await.ok()??;
            let subject = change.subject;
            let change = self
                .prepare_change(&instance, change, None, &selections)
                .await
                .ok()?;
            let has_access = change.is_some() && self.has_access(&instance, subject).await.ok()?;
            Some((instance, change.filter(|_| has_access)))
        };
        match prepared.await {
            Some((
                instance,
                Some(NewChange {
                    place: Place::Status(key),
                    stored,
                    ..
                }),
            )) => {
                self.store_bodies(&instance, vec![(key, stored)]).await?;
                Ok(true)
            }
            Some((_, None)) => Ok(true),
            _ => Ok(false),
        }
    }

    async fn store_bodies(
        &self,
        instance: &Instance,
        bodies: Vec<(ChangeKey, StoredChange)>,
    ) -> Result<(), EngineError> {
        let shard = instance.id.shard();
        self.webhooks.store_status_bodies(shard, bodies).await
    }

    /// Does not use the intake, which may refuse: once the status is stored, the message is no
    /// longer held back, so a repeated post would not cause the event.
    async fn append_released(
        &self,
        instance: &Instance,
        released: BTreeSet<MessageId>,
    ) -> Result<(), EngineError> {
        let (account, shard) = (instance.account, instance.id.shard());
        let news = Vec::from_iter(
            released
                .into_iter()
                .map(|message| AccountEvent::Released { message }),
        );
        let epoch = self.node.open_epoch(shard).await?;
        events::append_with(&self.node, shard, epoch, Vec::new(), account, &news).await
    }

    /// Returns `None` if no webhook wants the change, or its message is erased. `message` is its
    /// inbound message. Zajil stores none for a message in a group, for example.
    async fn prepare_change(
        &self,
        instance: &Instance,
        change: Change,
        message: Option<&InboundMessage>,
        selections: &[Selection],
    ) -> Result<Option<NewChange>, StoreError> {
        let mut stored = StoredChange {
            body: change.body,
            ids: BTreeMap::new(),
            client_ref: None,
            people: change.people,
            received_at: self.node.clock.now(),
            account: None,
        };
        // `kind` is that of the event which Zajil has for the change anyway.
        let (mut place, mut kind, mut is_of_batch) = (Place::Instance, None, false);
        match (change.subject, message) {
            (ChangeSubject::Status(wa_id, status), _) => {
                if let Some(sent) = self.sent_by(instance.id, wa_id).await? {
                    let opt_outs = self.opt_outs.list().suppressions(instance.account).await?;
                    let message = sent.message();
                    if opt_outs.is_erased(&message.recipient, sent.stored_since()) {
                        return Ok(None);
                    }
                    stored.ids.insert(change.channel_id, sent.id());
                    stored.client_ref.clone_from(&message.client_ref);
                    stored.people = vec![message.recipient.clone()];
                    kind = status.and_then(EventKind::of_status);
                    is_of_batch = sent.chunk.queue.batch().is_some();
                    if status == Some(Status::Sent) && sent.state.held_back {
                        place = Place::Released(sent.id());
                    } else if kind.is_some() {
                        place = Place::Status(changes::key(sent.id(), status));
                    }
                }
            }
            (ChangeSubject::Message, Some(message)) => {
                place = Place::Message(change.channel_id, message.completeness());
                kind = message
                    .origin
                    .is_listed()
                    .then_some(EventKind::MessageReceived);
            }
            (ChangeSubject::Business, _) => place = Place::Account,
            (ChangeSubject::Message | ChangeSubject::Number, _) => {}
        }
        let is_wanted = |selection: &Selection| {
            kind.map_or(selection.all_changes, |kind| selection.wants_kind(kind))
                && !(is_of_batch && selection.skip_batch_statuses)
                && (place == Place::Account || selection.wants_instance(instance.id))
        };
        if !selections.iter().any(is_wanted) {
            return Ok(None);
        }
        for named in change.references {
            let reference = Reference {
                id: &named,
                at: change.at,
                person: &stored.people,
            };
            // Boxed, because a status names no other message, and its future should stay small.
            let id = Box::pin(self.our_id((instance.account, instance.id), reference)).await?;
            stored.ids.extend(id.map(|id| (named, id)));
        }
        let at = change.at;
        Ok(Some(NewChange { stored, at, place }))
    }
}

impl NewChange {
    /// Adds the rows of the change to the append of its group, and returns its event if it needs
    /// one. `id` is free for the change, and `records` has the new messages before it.
    pub(super) fn add_to(
        &self,
        group: &mut RowGroup,
        instance: &Instance,
        mut id: MessageId,
        records: &[InboundRecord],
    ) -> Option<AccountEvent> {
        let mut has_event = false;
        if let Place::Message(channel_id, completeness) = &self.place {
            // Without a new message, Meta has repeated one in other words.
            let record = records.iter().rfind(|InboundRecord { message, .. }| {
                message.channel_id == *channel_id && message.completeness() == *completeness
            })?;
            (id, has_event) = (record.id, record.message.origin.is_listed());
        }
        changes::put(
            group,
            instance.account,
            changes::key(id, None),
            &self.stored,
        );
        (!has_event).then_some(AccountEvent::Relayed {
            change: id,
            instance: (self.place != Place::Account).then_some(instance.id),
        })
    }
}

/// Adds changes to the other events. A change about a business account is addressed to each of its
/// numbers, but an account must get it once. So only the oldest instance keeps it.
fn merge(dispatched: &mut Dispatched, changes: Dispatched, relaying: &BTreeSet<AccountId>) {
    let mut seen = BTreeSet::new();
    dispatched.is_incomplete |= changes.is_incomplete;
    for (key @ (account, _), mut events) in BTreeMap::from_iter(changes.events) {
        events.retain(|event| match event {
            TransportEvent::Change(change) if change.subject == ChangeSubject::Business => {
                seen.insert((account, change.body.clone()))
            }
            _ => true,
        });
        if relaying.contains(&account) {
            dispatched.events.entry(key).or_default().extend(events);
        }
    }
}
