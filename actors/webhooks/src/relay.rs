//! Tells callbacks whether the changes of Meta are to be stored, and lets a status wait for one.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use zajil_actors_records::feed::FeedEvent;
use zajil_actors_records::inbound::changes;
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::read_cache::{Lifetime, ReadCache};
use zajil_actors_runtime::rows::read_all;
use zajil_model::id::{AccountId, MessageId};
use zajil_model::lifecycle::Status;
use zajil_model::webhook::{EventKind, Selection, WebhookFormat};
use zajil_storage::{MessageRecord, StoreError};
use zajil_tasks::boxed;

use super::context::EndpointContext;
use super::list::EndpointList;
use super::{EndpointRecord, EventDetails, Webhooks};

/// Enough for 5,000 numbers that each have an account of their own.
const CACHED_ACCOUNTS: usize = 20_000;

/// How long a callback waits for a current value before it takes the last known one. A STOP must
/// hold within a second, also while the database hangs.
const PATIENCE: Duration = Duration::from_millis(200);

/// How long after Meta has accepted a message the event `sent` waits for Meta's own status. That
/// usually takes a second or two, and later events of the person wait meanwhile.
pub(super) const SENT_PATIENCE: Duration = Duration::from_secs(10);

pub(super) struct RelayCache {
    selections: ReadCache<AccountId, Arc<[Selection]>>,
}

impl RelayCache {
    pub(super) fn new(node: &NodeContext) -> Self {
        let (lifetime, clock, tasks) = (Lifetime::SETTINGS, &node.clock, &node.tasks);
        Self {
            selections: ReadCache::new(CACHED_ACCOUNTS, lifetime, clock, tasks),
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
        event.format == WebhookFormat::Meta
            && event.kind == EventKind::MessageSent
            && event.change.is_none()
            && record.state.status == Status::Sent
            && self.now().since(event.event.at()) < SENT_PATIENCE
            && self.channels.route_of(instance).is_some()
    }

    /// Returns the messages whose event `sent` an endpoint skips, because Meta holds them back or
    /// has done so. It gets Meta's own status when they are
    /// [released](zajil_actors_records::feed::events::AccountEvent::Released). `messages` has an
    /// entry for each status among `events`.
    pub(super) async fn replaced_by_release(
        &self,
        endpoint: &EndpointRecord,
        events: &[(EventKind, FeedEvent)],
        messages: &[Option<MessageRecord>],
    ) -> Result<BTreeSet<MessageId>, StoreError> {
        if endpoint.format != WebhookFormat::Meta || !self.node.is_upgraded().await {
            return Ok(BTreeSet::new());
        }
        let (mut messages, mut reads) = (messages.iter(), Vec::new());
        for (kind, event) in events {
            if let FeedEvent::Status(..) = event
                && let Some(Some(message)) = messages.next()
                && *kind == EventKind::MessageSent
            {
                reads.push(async move {
                    let release =
                        changes::find(&*self.node.store, changes::release_key(message.id()));
                    let was_held = message.state.held_back || release.await?.is_some();
                    Ok::<_, StoreError>(was_held.then(|| message.id()))
                });
            }
        }
        Ok(read_all(reads).await?.into_iter().flatten().collect())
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
