//! Tells callbacks whether the changes of Meta are to be stored, and lets a status wait for one.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use zajil_actors_records::feed::FeedEvent;
use zajil_actors_records::inbound::changes::{self, ChangeKey, StoredChange};
use zajil_actors_records::inbound::status_bodies::{self, release_key};
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_model::id::AccountId;
use zajil_model::lifecycle::Status;
use zajil_model::webhook::{EventKind, Selection, WebhookFormat};
use zajil_storage::{MessageRecord, StatusChange, StoreError};
use zajil_tasks::boxed;

use super::context::EndpointContext;
use super::list::EndpointList;
use super::sent_patience::LastReplies;
use super::{EndpointRecord, EventDetails, Webhooks};

/// Enough for 5,000 numbers that each have an account of their own.
const CACHED_ACCOUNTS: usize = 20_000;

/// How long a callback waits for a current value before it takes the last known one. A STOP must
/// hold within a second, also while the database hangs.
const PATIENCE: Duration = Duration::from_millis(200);

/// Meta's bodies for the statuses on a page of the feed. `None` if the endpoint gets none of them.
pub(super) struct PageBodies(Option<BTreeMap<ChangeKey, StoredChange>>);

impl PageBodies {
    /// Whether the endpoint skips the event `sent` of a message, because Meta holds the message back
    /// or has done so. The endpoint gets Meta's own status when the message is
    /// [released](zajil_actors_records::feed::events::AccountEvent::Released).
    pub(super) fn replaces_sent(&self, message: &MessageRecord) -> bool {
        self.0.as_ref().is_some_and(|bodies| {
            message.state.held_back || bodies.contains_key(&release_key(message.id()))
        })
    }

    pub(super) fn take(&mut self, change: &StatusChange) -> Option<StoredChange> {
        self.0
            .as_mut()?
            .remove(&changes::key(change.id, Some(change.status)))
    }
}

pub(super) struct RelayCache {
    selections: ReadCache<AccountId, Arc<[Selection]>>,
    pub(super) replies: LastReplies,
}

impl RelayCache {
    pub(super) fn new(node: &NodeContext) -> Self {
        let (lifetime, clock, tasks) = (Lifetime::SETTINGS, &node.clock, &node.tasks);
        Self {
            selections: ReadCache::new(CACHED_ACCOUNTS, lifetime, clock, tasks),
            replies: LastReplies::new(),
        }
    }

    /// Other nodes notice the change when their copy expires.
    pub(super) fn on_endpoint_changed(&self, account: AccountId) {
        self.selections.forget(&account);
    }
}

impl Webhooks {
    /// Returns what the account's endpoints in Meta's format select. Disabled endpoints count too,
    /// because they get what they have missed when they are enabled.
    #[boxed]
    pub async fn meta_selections(
        &self,
        account: AccountId,
    ) -> Result<Arc<[Selection]>, StoreError> {
        let context = &self.0.context;
        let read = || read_selections(Arc::clone(&context.node), account);
        let cache = &context.relay.selections;
        cache.get_or_last(&account, PATIENCE, read).await
    }

    /// Whether an account has no webhook in Meta's format. Returns `false` if that needs a read.
    pub fn relays_nothing(&self, account: AccountId) -> bool {
        let selections = self.0.context.relay.selections.fresh(&account);
        selections.is_some_and(|selections| selections.is_empty())
    }
}

impl EndpointContext {
    /// Whether an event is the status `sent`, and Meta's own body for it is probably on its way.
    ///
    /// A message is `sent` as soon as Meta responds to the request, which is before Meta posts that
    /// status. Every later status has its body first, because the callback stores the body before
    /// it.
    pub(super) fn expects_change(&self, event: &EventDetails) -> bool {
        let (Some(record), Some(instance)) = (&event.message, &event.instance) else {
            return false;
        };
        let (replies, person) = (&self.relay.replies, &record.message().recipient);
        event.format == WebhookFormat::Meta
            && event.kind == EventKind::MessageSent
            && event.change.is_none()
            && record.state.status == Status::Sent
            && self.now() < replies.end_of_wait(instance.account, person, event.event.at())
            && self.channels.route_of(instance).is_some()
    }

    /// `messages` has an entry for each status among `events`.
    pub(super) async fn page_bodies(
        &self,
        endpoint: &EndpointRecord,
        events: &[(EventKind, FeedEvent)],
        messages: &[Option<MessageRecord>],
    ) -> Result<PageBodies, StoreError> {
        if endpoint.format != WebhookFormat::Meta || !self.node.is_upgraded().await {
            return Ok(PageBodies(None));
        }
        let (selection, mut messages, mut keys) =
            (&endpoint.selection, messages.iter(), Vec::new());
        for (kind, event) in events {
            if let FeedEvent::Status(_, change) = event
                && let Some(Some(MessageRecord { chunk, .. })) = messages.next()
                && selection.wants_instance(chunk.instance)
                && !(selection.skip_batch_statuses && chunk.queue.batch().is_some())
            {
                keys.push(changes::key(change.id, Some(change.status)));
                keys.extend((*kind == EventKind::MessageSent).then_some(release_key(change.id)));
            }
        }
        let bodies = status_bodies::find_all(&*self.node.store, keys).await?;
        Ok(PageBodies(Some(bodies)))
    }
}

async fn read_selections(
    node: Arc<NodeContext>,
    account: AccountId,
) -> Result<Arc<[Selection]>, StoreError> {
    let mut records = match EndpointList::read(&*node.store, account).await {
        // A damaged endpoint must not stop the callbacks of its account.
        Err(StoreError::Corrupt { .. }) => Vec::new(),
        list => list?.records,
    };
    records.retain(|record| record.format == WebhookFormat::Meta);
    Ok(records.into_iter().map(|record| record.selection).collect())
}
