//! Events of an account for its change feed: everything except the statuses of messages.
//!
//! Every node writes events with the time of its own clock, and readers get them in order of time.
//! A reader must not pass a time for which an event may still be written, so readers stay
//! [`SETTLES_AFTER`] behind the slowest clock. If a write takes longer than [`WRITE_TIMEOUT`], it
//! is repeated with a new time: readers may get the event twice, but do not miss it.
//!
//! If a node ends before it has written an event:
//!
//! - Inbound messages and opt-outs are not lost, because the channel repeats them until they are
//!   stored.
//! - The new state of a batch is stored in the same write as its event. The same applies to an
//!   endpoint that Zajil disables.
//! - The state of an instance is reported when the instance next starts. States that it had for a
//!   short time may be missing.
//! - The progress of a batch may be missing. The next event contains it.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_model::address::Address;
use zajil_model::batch::BatchState;
use zajil_model::hold::Hold;
use zajil_model::id::{AccountId, BatchId, EndpointId, Epoch, InstanceId, MessageId, Shard};
use zajil_model::instance::CloseReason;
use zajil_model::suppression::OptOutScope;
use zajil_model::time::{Clock, Day, Mono, Timestamp};
use zajil_model::webhook::EventKind;
use zajil_storage::{
    Entry, FEED_RETENTION, RowStore, RowWrite, StatusCounts, StoreError, Table, WriteResult,
};

use zajil_model::webhook::DisabledReason;

use crate::rows::{SCAN_ROWS, TypedTable};
use crate::runtime::EngineError;
use crate::runtime::context::NodeContext;

/// Time by which readers stay behind the slowest known clock. It covers the duration of a write,
/// and the clock of a node that does not respond, which may be even slower.
pub(crate) const SETTLES_AFTER: Duration = Duration::from_secs(3);

/// Maximum duration of a write. A slower write is repeated with a new time of its event.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum number of writes of one event. If all of them are too slow, the caller gets an error.
const ATTEMPTS: usize = 4;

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
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InstanceEvent {
    Connected,
    Disconnected(CloseReason),
    /// The channel refuses some kinds of messages for a while.
    Restricted(Hold),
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
}

impl AccountEvent {
    pub fn kind(&self) -> EventKind {
        match self {
            Self::Received { .. } => EventKind::MessageReceived,
            Self::OptedOut { .. } => EventKind::RecipientOptedOut,
            Self::Instance { event, .. } => match event {
                InstanceEvent::Connected => EventKind::InstanceConnected,
                InstanceEvent::Disconnected(_) => EventKind::InstanceDisconnected,
                InstanceEvent::Restricted(_) => EventKind::InstanceRestricted,
            },
            Self::Batch(report) => report.kind(),
            Self::EndpointDisabled { .. } => EventKind::EndpointDisabled,
        }
    }
}

impl BatchReport {
    const fn kind(&self) -> EventKind {
        match self.state {
            BatchState::Finished | BatchState::Cancelled => EventKind::BatchFinished,
            BatchState::Running if self.is_start => EventKind::BatchStarted,
            BatchState::Draft | BatchState::Running | BatchState::Paused => {
                EventKind::BatchProgress
            }
        }
    }
}

/// Position among the events of an account.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct EventCursor {
    pub at: Timestamp,
    /// Distinguishes events of the same time.
    pub serial: u64,
}

#[derive(Debug, Default)]
pub struct EventPage {
    /// Oldest first.
    pub events: Vec<(EventCursor, AccountEvent)>,
    /// Cursor for the next page.
    pub next: EventCursor,
    /// Position up to which everything was read. It advances even if there are no events, so that a
    /// reader that continues there need not search the same days again.
    pub reached: EventCursor,
}

/// Events by the fields of their [`EventCursor`].
pub(crate) const EVENTS: TypedTable<(AccountId, Day), (Timestamp, u64), AccountEvent> =
    TypedTable::new(Table::Events, "event");

fn put(account: AccountId, at: Timestamp, event: &AccountEvent) -> RowWrite {
    let row = EVENTS.row((account, at.day()), (at, rand::random()));
    row.put(event)
}

/// # Errors
/// The store fails, or is so slow that readers might miss the event.
pub(crate) async fn write(
    store: &dyn RowStore,
    clock: &dyn Clock,
    account: AccountId,
    event: &AccountEvent,
) -> Result<(), StoreError> {
    write_all(store, clock, account, std::slice::from_ref(event)).await
}

/// Writes events in their order, all at once.
///
/// # Errors
/// The store fails, or is so slow that readers might miss the events.
pub(crate) async fn write_all(
    store: &dyn RowStore,
    clock: &dyn Clock,
    account: AccountId,
    events: &[AccountEvent],
) -> Result<(), StoreError> {
    for _ in 0..ATTEMPTS {
        let (at, begun) = (clock.now(), clock.mono());
        // Readers sort events by time, so each event gets a later time than the one before.
        let rows = (0..).zip(events).map(|(index, event)| {
            let at = at + Duration::from_micros(index);
            put(account, at, event)
        });
        store.write(rows.collect()).await?;
        if !is_late(clock, at, begun) {
            return Ok(());
        }
    }
    Err(StoreError::Overloaded)
}

/// Appends entries to the log of a shard, with the events that report them.
///
/// # Errors
/// The entries or the events may not be stored.
pub(crate) async fn append_with(
    node: &NodeContext,
    (shard, epoch): (Shard, Epoch),
    entries: Vec<Entry>,
    account: AccountId,
    events: &[AccountEvent],
) -> Result<(), EngineError> {
    if !entries.is_empty() {
        node.append(shard, epoch, entries).await?;
    }
    if !events.is_empty() {
        write_all(node.store.as_ref(), node.clock.as_ref(), account, events).await?;
    }
    Ok(())
}

/// Whether readers may have passed the time of an event before it was written: the write was slow,
/// or the clock was set forward meanwhile.
fn is_late(clock: &dyn Clock, at: Timestamp, begun: Mono) -> bool {
    let took = clock.mono().since(begun);
    took.max(clock.now().since(at)) > WRITE_TIMEOUT
}

/// Writes rows together with the event that reports them. If a condition fails, writes neither.
///
/// # Errors
/// An error of the store.
pub(crate) async fn write_with(
    store: &dyn RowStore,
    clock: &dyn Clock,
    account: AccountId,
    event: &AccountEvent,
    mut rows: Vec<RowWrite>,
) -> Result<WriteResult, StoreError> {
    let (at, begun) = (clock.now(), clock.mono());
    rows.push(put(account, at, event));
    let written = store.write(rows).await?;
    if is_late(clock, at, begun)
        && written == WriteResult::Applied
        && let Err(error) = write(store, clock, account, event).await
    {
        tracing::warn!(%account, %error, "readers of the change feed may miss an event");
    }
    Ok(written)
}

/// Returns events that were written after a cursor: at most `limit`, and only those that `filter`
/// selects. If the cursor is older than the stored events, starts with the oldest of them.
///
/// # Errors
/// An error of the store.
pub async fn read(
    store: &dyn RowStore,
    account: AccountId,
    after: EventCursor,
    now: Timestamp,
    limit: usize,
    filter: impl Fn(&AccountEvent) -> bool,
) -> Result<EventPage, StoreError> {
    let settled = now - SETTLES_AFTER;
    let first = after.at.day().max((now - FEED_RETENTION).day());
    let mut page = EventPage {
        events: Vec::new(),
        next: after,
        reached: after,
    };
    'days: for day in first.0..=settled.day().0 {
        let from = Some((page.next.at, page.next.serial));
        let mut scan = EVENTS.scan((account, Day(day))).after(from);
        // Read only one row first. Most readers find nothing new, and the store finds that out with
        // the least effort for a single row.
        let mut count = 1;
        while let Some(rows) = scan.next(store, count).await? {
            for row in rows {
                let cursor = row.sort().map(|(at, serial)| EventCursor { at, serial });
                let cursor = cursor.unwrap_or(page.next);
                if cursor.at > settled {
                    break 'days;
                }
                if page.events.len() >= limit {
                    page.reached = page.next;
                    return Ok(page);
                }
                let event = row.value()?;
                if filter(&event) {
                    page.events.push((cursor, event));
                }
                page.next = cursor;
            }
            count = SCAN_ROWS;
        }
    }
    let all_settled = EventCursor {
        at: settled,
        serial: u64::MAX,
    };
    page.reached = page.next.max(all_settled);
    Ok(page)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use zajil_storage::MemoryStore;

    use super::*;
    use crate::rows::testing::{ONE, THREE, TWO, assert_key, id};

    const ACCOUNT: u64 = 7;

    /// A clock that is set forward by a minute after it was read once.
    #[derive(Debug, Default)]
    struct CorrectedClock {
        was_read: AtomicBool,
    }

    impl Clock for CorrectedClock {
        fn now(&self) -> Timestamp {
            let minutes = i64::from(self.was_read.swap(true, Ordering::Relaxed));
            Timestamp::from_seconds(1_800_000_000 + minutes * 60)
        }

        fn mono(&self) -> Mono {
            Mono::from_nanos(0)
        }
    }

    fn received(id: u64) -> AccountEvent {
        let message = MessageId::new(id).unwrap();
        AccountEvent::Received { message }
    }

    const fn cursor(at: Timestamp) -> EventCursor {
        EventCursor { at, serial: 1 }
    }

    async fn put(store: &MemoryStore, at: Timestamp, event: &AccountEvent) {
        let account = AccountId::new(ACCOUNT).unwrap();
        let row = EVENTS.row((account, at.day()), (at, cursor(at).serial));
        row.set(store, event).await.unwrap();
    }

    async fn page(store: &MemoryStore, after: EventCursor, now: Timestamp) -> EventPage {
        let account = AccountId::new(ACCOUNT).unwrap();
        read(store, account, after, now, 2, |_| true).await.unwrap()
    }

    #[tokio::test]
    async fn settled_events_are_read_in_order_across_days() {
        let store = MemoryStore::new();
        let now = Timestamp::from_seconds(1_800_000_000);
        let day = Duration::from_secs(86_400);
        let times = [
            now - day * 8,
            now - day * 2,
            now - day,
            now - Duration::from_secs(4),
            now,
        ];
        for (id, at) in (1..).zip(times) {
            put(&store, at, &received(id)).await;
        }

        let event = |id: u64| (cursor(times[id as usize - 1]), received(id));

        let first = page(&store, EventCursor::default(), now).await;
        assert_eq!(first.events, [event(2), event(3)]);
        assert_eq!(first.reached, first.next, "there are more");
        let second = page(&store, first.next, now).await;
        assert_eq!(second.events, [event(4)]);
        let third = page(&store, second.next, now).await;
        assert_eq!(third.events, []);
        let later = page(&store, third.next, now + SETTLES_AFTER).await;
        assert_eq!(later.events, [event(5)]);
    }

    #[tokio::test]
    async fn event_is_repeated_if_the_clock_was_set_forward() {
        let (store, clock) = (MemoryStore::new(), CorrectedClock::default());
        let account = AccountId::new(ACCOUNT).unwrap();

        let written = write(&store, &clock, account, &received(1)).await;

        assert_eq!(written, Ok(()));
        let now = clock.now();
        let reached = cursor(now - SETTLES_AFTER);
        let later = page(&store, reached, now + SETTLES_AFTER).await;
        assert_eq!(later.events.len(), 1);
    }

    #[tokio::test]
    async fn reader_can_skip_the_time_without_events() {
        let store = MemoryStore::new();
        let now = Timestamp::from_seconds(1_800_000_000);

        let quiet = page(&store, EventCursor::default(), now).await;
        put(&store, now, &received(1)).await;
        let next = page(&store, quiet.reached, now + SETTLES_AFTER).await;

        assert_eq!(quiet.next, EventCursor::default());
        assert_eq!(quiet.reached.at, now - SETTLES_AFTER);
        assert_eq!(next.events, [(cursor(now), received(1))]);
    }

    #[test]
    fn stored_keys_stay_the_same() {
        let at = Timestamp::from_micros(2);
        let event = EVENTS.row((id(1), Day(2)), (at, 3)).key;
        assert_key(&event, Table::Events, &[ONE, &[0, 0, 0, 2]], &[TWO, THREE]);
    }
}
