//! Events of an account for its change feed: everything except the statuses of messages.
//!
//! The owner of an instance appends its events to the log of its shard, together with what they
//! report. Events of batches and endpoints go to the shard of the account, and are
//! [unsent](super::unsent) until then.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_actors_runtime::context::NodeContext;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_actors_runtime::{EngineError, rows};
use zajil_model::batch::BatchState;
use zajil_model::batch::auto_pause::PauseCause;
use zajil_model::batch::check::TooManyPeople;
use zajil_model::channel_templates::TemplateNews;
use zajil_model::id::{AccountId, BatchId, EndpointId, Epoch, InstanceId, MessageId, Shard};
use zajil_model::instance::CloseReason;
use zajil_model::instance::channel_warning::ChannelWarning;
use zajil_model::instance::hold::Hold;
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::address::Address;
use zajil_model::time::Timestamp;
use zajil_model::webhooks::{DisabledReason, EventKind, Gap};
use zajil_storage::{Blob, Cursor, Entry, LoggedEvent, StatusCounts, StoreError};
use zajil_tasks::boxed;

use super::FeedType;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccountEvent {
    Received {
        message: MessageId,
    },
    OptedOut {
        recipient: Address,
        scope: OptOutScope,
    },
    /// `scope` is that of the opt-out that has ended.
    OptOutLifted {
        recipient: Address,
        scope: OptOutScope,
        /// The scope of another opt-out that still applies.
        remaining: Option<OptOutScope>,
    },
    PossiblyOptedOut {
        recipient: Address,
        message: Option<MessageId>,
    },
    Instance {
        instance: InstanceId,
        event: InstanceEvent,
    },
    Batch(Box<BatchReport>),
    /// Zajil disabled a webhook endpoint.
    EndpointDisabled {
        endpoint: EndpointId,
        url: Box<str>,
        reason: DisabledReason,
    },
    /// A webhook endpoint may have missed events. Only that endpoint gets this event: it is never
    /// written to the feed.
    EndpointGap(Gap),
    /// Meta posted a [change](crate::inbound::changes) for which Zajil has no other event. Only
    /// webhooks in Meta's format get it, if they ask for all changes.
    Relayed {
        change: MessageId,
        /// `None` if it concerns a whole business account.
        instance: Option<InstanceId>,
    },
    /// Meta has sent a message that it had held back. Only webhooks in Meta's format get this, as
    /// their status `sent`.
    Released {
        message: MessageId,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InstanceEvent {
    Connected,
    Disconnected(CloseReason),
    /// The channel refuses some kinds of messages for a while.
    Restricted(Hold),
    Warned(ChannelWarning),
    Template(Box<TemplateNews>),
}

/// A new state of a batch, or its progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchReport {
    pub batch: BatchId,
    pub state: BatchState,
    /// Whether the batch was started just now.
    pub is_start: bool,
    /// Number of rows that became messages.
    pub total: u64,
    /// Messages by status. `None` if they were not counted yet.
    pub counts: Option<StatusCounts>,
    /// The `failed` messages that were left out on purpose.
    #[serde(default)]
    pub skipped: u64,
    /// Why the batch has paused by itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pause: Option<PauseCause>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused_start: Option<TooManyPeople>,
    /// Whether its start was refused because its template was edited.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_refused_by_edit: bool,
    /// Whether its start time has passed while its rows were not all copied.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_missed_start: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_by: Option<BatchId>,
}

impl AccountEvent {
    pub fn kind(&self) -> EventKind {
        match self {
            // A relayed change has no type of its own, because `all_changes` selects it.
            Self::Received { .. } | Self::Relayed { .. } => EventKind::MessageReceived,
            Self::Released { .. } => EventKind::MessageSent,
            Self::OptedOut { .. } => EventKind::RecipientOptedOut,
            Self::OptOutLifted { .. } => EventKind::RecipientOptOutLifted,
            Self::PossiblyOptedOut { .. } => EventKind::RecipientPossiblyOptedOut,
            Self::Instance { event, .. } => match event {
                InstanceEvent::Connected => EventKind::InstanceConnected,
                InstanceEvent::Disconnected(_) => EventKind::InstanceDisconnected,
                InstanceEvent::Restricted(_) => EventKind::InstanceRestricted,
                InstanceEvent::Warned(_) => EventKind::InstanceWarned,
                InstanceEvent::Template(_) => EventKind::TemplateChanged,
            },
            Self::Batch(report) => report.kind(),
            Self::EndpointDisabled { .. } => EventKind::EndpointDisabled,
            Self::EndpointGap(_) => EventKind::EndpointGap,
        }
    }
}

impl BatchReport {
    /// Whether a batch that is still a draft was meant to start.
    fn is_refused(&self) -> bool {
        self.refused_start.is_some() || self.is_refused_by_edit || self.has_missed_start
    }

    fn kind(&self) -> EventKind {
        match self.state {
            BatchState::Draft if self.is_refused() => EventKind::BatchNotStarted,
            BatchState::Finished | BatchState::Cancelled => EventKind::BatchFinished,
            BatchState::Running if self.is_start => EventKind::BatchStarted,
            BatchState::Draft | BatchState::Running | BatchState::Paused => {
                EventKind::BatchProgress
            }
        }
    }
}

/// Position behind an event of an account.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct EventCursor {
    /// Position in the logs. Without one, the other fields are a position in the rows of version
    /// 0.2, which come before all events in the logs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log: Option<Cursor>,
    /// Time of the event.
    pub at: Timestamp,
    /// Distinguishes events of the same time.
    pub serial: u64,
}

impl EventCursor {
    /// Returns a position before all events from this time on.
    pub const fn at(at: Timestamp) -> Self {
        let (log, serial) = (None, 0);
        Self { log, at, serial }
    }

    pub(super) fn in_logs(position: Cursor) -> Self {
        Self {
            log: Some(position),
            ..Self::default()
        }
    }
}

#[derive(Debug)]
pub(super) struct EventPage {
    /// Oldest first.
    pub(super) events: Vec<(EventCursor, AccountEvent)>,
    /// The other fields are those of [`FeedPage`](super::FeedPage).
    pub(super) next: EventCursor,
    pub(super) reached: EventCursor,
    pub(super) is_complete: bool,
}

impl EventPage {
    pub(super) const fn new(after: EventCursor) -> Self {
        Self {
            events: Vec::new(),
            next: after,
            reached: after,
            is_complete: true,
        }
    }

    /// Moves the page behind an event, and adds the event if it has one of these types.
    pub(super) fn add(&mut self, cursor: EventCursor, event: AccountEvent, types: &[FeedType]) {
        if types.contains(&FeedType::of(&event)) {
            self.events.push((cursor, event));
        }
        (self.next, self.reached) = (cursor, cursor);
    }
}

/// Appends entries to the log of a shard, together with the events that report them. The shard must
/// be that of the account, or of one of its instances: readers ask no others.
///
/// # Errors
/// The entries or the events may not be stored.
#[boxed]
pub async fn append_with(
    node: &NodeContext,
    shard: Shard,
    epoch: Epoch,
    mut entries: Vec<Entry>,
    account: AccountId,
    events: &[AccountEvent],
) -> Result<(), EngineError> {
    if !events.is_empty() {
        let events = encode_all(node.clock.now(), events);
        entries.push(Entry::Events { account, events });
    }
    if entries.is_empty() {
        return Ok(());
    }
    node.append(shard, epoch, entries).await
}

/// Appends an event to the shard of its account.
#[cfg(feature = "test-util")]
#[boxed]
pub async fn write(
    node: &NodeContext,
    account: AccountId,
    event: &AccountEvent,
) -> Result<(), EngineError> {
    let events = encode_all(node.clock.now(), std::slice::from_ref(event));
    AppendEvents { account, events }.send(node).await
}

/// Returns the shard of an account. Its log has the events that concern no instance.
pub(super) fn home_shard(node: &NodeContext, account: AccountId) -> Shard {
    // Simulated clusters have only the first few shards.
    let number = account.shard().number() % node.ownership.shards();
    Shard::new(number).unwrap_or_else(|| account.shard())
}

impl AppendEvents {
    pub(super) async fn send(self, node: &NodeContext) -> Result<(), EngineError> {
        let shard = home_shard(node, self.account);
        node.shard_router.execute(shard, self, node).await?
    }
}

owner_request!(
    /// Request to the owner of an account's shard to append events.
    pub struct AppendEvents {
        pub account: AccountId,
        pub events: Vec<LoggedEvent>,
    }

    // A repeated event has the same time and serial, so its receiver recognizes it.
    #[number(150)]
    #[retry(Always)]
    async fn execute(self, node: &NodeContext) -> Result<(), EngineError> {
        let Self { account, events } = self;
        let shard = home_shard(node, account);
        let entries = vec![Entry::Events { account, events }];
        let epoch = node.open_epoch(shard).await?;
        node.append(shard, epoch, entries).await
    }
);

/// Encodes events with one random serial, which the log stores only once. Their times differ, so
/// time and serial still identify each.
pub(super) fn encode_all(now: Timestamp, events: &[AccountEvent]) -> Vec<LoggedEvent> {
    let serial = rand::random::<u64>().to_be_bytes();
    let encode = |(index, event)| LoggedEvent {
        at: now + Duration::from_micros(index),
        body: Blob([&serial[..], &rows::encode(event)].concat()),
    };
    (0..).zip(events).map(encode).collect()
}

/// Decodes the event at a position of the logs.
pub fn decode(
    position: Cursor,
    logged: &LoggedEvent,
) -> Result<(EventCursor, AccountEvent), StoreError> {
    let (serial, event) = logged.body.0.split_first_chunk().unwrap_or((&[0; 8], &[]));
    let cursor = EventCursor {
        log: Some(position.behind()),
        at: logged.at,
        serial: u64::from_be_bytes(*serial),
    };
    Ok((cursor, rows::decode("event", event)?))
}
