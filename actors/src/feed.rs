//! Change feed of an account: new statuses of messages, merged with its other [`events`].
//!
//! Clients read it over HTTP, and webhook endpoints get it posted.

use serde::{Deserialize, Serialize};
use zajil_model::id::{AccountId, Shard};
use zajil_model::time::Timestamp;
use zajil_model::webhook::EventKind;
use zajil_storage::{Cursor, MessageQueries, RowStore, StatusChange, StoreError};

use crate::feed::events::{AccountEvent, EventCursor, EventPage};

mod cursor;
pub mod events;

pub use cursor::FeedCursor;

/// Types of events. Readers select which ones they want.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FeedType {
    /// A message has a new status.
    Status,
    Received,
    OptedOut,
    Instance,
    Batch,
    /// A webhook endpoint was disabled. Only the other endpoints of the account get this event.
    Endpoint,
}

impl FeedType {
    pub const ALL: [Self; 6] = [
        Self::Status,
        Self::Received,
        Self::OptedOut,
        Self::Instance,
        Self::Batch,
        Self::Endpoint,
    ];

    const fn of(event: &AccountEvent) -> Self {
        match event {
            AccountEvent::Received { .. } => Self::Received,
            AccountEvent::OptedOut { .. } => Self::OptedOut,
            AccountEvent::Instance { .. } => Self::Instance,
            AccountEvent::Batch(_) => Self::Batch,
            AccountEvent::EndpointDisabled { .. } => Self::Endpoint,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FeedEvent {
    Status(Cursor, StatusChange),
    Account(EventCursor, AccountEvent),
}

impl FeedEvent {
    pub const fn at(&self) -> Timestamp {
        match self {
            Self::Status(_, change) => change.at,
            Self::Account(cursor, _) => cursor.at,
        }
    }

    /// Returns `None` for a status before `sent`: webhook endpoints do not get such events.
    pub fn kind(&self) -> Option<EventKind> {
        match self {
            Self::Status(_, change) => EventKind::of_status(change.status),
            Self::Account(_, event) => Some(event.kind()),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct FeedRequest<'a> {
    pub account: AccountId,
    pub after: FeedCursor,
    /// At least 1.
    pub limit: usize,
    pub types: &'a [FeedType],
}

#[derive(Debug)]
pub struct FeedPage {
    /// Sorted by time, except where the clocks of nodes differ. The changes of a single message are
    /// always in order.
    pub events: Vec<FeedEvent>,
    /// Position behind the last event.
    pub next: FeedCursor,
    /// Position up to which everything was read. It advances even if there are no events.
    pub reached: FeedCursor,
    /// Whether the statuses of all shards were read. If even one shard has no owner, the page
    /// contains no statuses of any shard. Otherwise the reader would continue behind these
    /// statuses, and miss older ones of that shard.
    pub is_complete: bool,
}

/// Position behind all changes of status.
const BEHIND_ALL: Cursor = Cursor {
    record: u64::MAX,
    within: u32::MAX,
};

/// Returns the events after a cursor.
///
/// # Errors
/// An error of the store.
pub async fn read(
    rows: &dyn RowStore,
    queries: &dyn MessageQueries,
    request: FeedRequest<'_>,
    now: Timestamp,
) -> Result<FeedPage, StoreError> {
    let FeedRequest {
        account,
        after,
        limit,
        types,
    } = request;
    let has_statuses = types.contains(&FeedType::Status);
    let from = if has_statuses {
        after.statuses
    } else {
        Some(BEHIND_ALL)
    };
    let statuses = queries.changes(account, from, limit).await?;
    let mut page = FeedPage {
        events: Vec::new(),
        next: after,
        reached: after,
        is_complete: !has_statuses || statuses.upto > Cursor::default(),
    };
    let mut others = EventPage::default();
    let has_others = types.iter().any(|one| *one != FeedType::Status);
    if has_others {
        // Each node writes events with the time of its own clock, so read only up to the slowest
        // clock.
        let now = statuses.clock.map_or(now, |clock| clock.min(now));
        let mut from = after.events.unwrap_or_default();
        if from.at > now {
            // The slowest clock was set back, or belongs to a node that has just joined. Continue
            // shortly before its time, so that new events are not missed.
            from = EventCursor {
                at: now - events::SETTLES_AFTER,
                serial: 0,
            };
        }
        let filter = |event: &AccountEvent| types.contains(&FeedType::of(event));
        others = events::read(rows, account, from, now, limit, filter).await?;
        (page.next.events, page.reached.events) = (Some(from), Some(from));
    }
    let (mut changes_left, mut others_left) = (statuses.changes.len(), others.events.len());
    let has_all_changes = changes_left < limit;
    page.events = merge(statuses.changes, others.events, limit);
    for event in &page.events {
        match event {
            FeedEvent::Status(cursor, _) => {
                changes_left -= 1;
                page.next.statuses = Some(Cursor {
                    within: cursor.within + 1,
                    ..*cursor
                });
            }
            FeedEvent::Account(cursor, _) => {
                others_left -= 1;
                page.next.events = Some(*cursor);
            }
        }
    }
    page.reached = page.next;
    if has_statuses && changes_left == 0 && has_all_changes {
        // The reader has seen all statuses. From `upto`, a read costs the store nothing until there
        // is a new status.
        page.reached.statuses = page.next.statuses.max(Some(statuses.upto));
    }
    if has_others && others_left == 0 {
        page.next.events = Some(others.next);
        page.reached.events = Some(others.reached);
    }
    Ok(page)
}

/// Merges up to `limit` statuses and other events by time, so that a reader who catches up gets the
/// events of a person in order.
fn merge(
    changes: Vec<(Cursor, StatusChange)>,
    others: Vec<(EventCursor, AccountEvent)>,
    limit: usize,
) -> Vec<FeedEvent> {
    let mut merged = Vec::with_capacity(limit.min(changes.len() + others.len()));
    let mut changes = changes.into_iter().peekable();
    let mut others = others.into_iter().peekable();
    while merged.len() < limit {
        let is_other_next = match (changes.peek(), others.peek()) {
            (Some((_, change)), Some((other, _))) => other.at <= change.at,
            (None, Some(_)) => true,
            (Some(_), None) => false,
            (None, None) => break,
        };
        let next = if is_other_next {
            let other = others.next();
            other.map(|(cursor, event)| FeedEvent::Account(cursor, event))
        } else {
            let change = changes.next();
            change.map(|(cursor, change)| FeedEvent::Status(cursor, change))
        };
        merged.extend(next);
    }
    merged
}

/// Returns the position behind everything that has happened until now.
///
/// # Errors
/// An error of the store, or `NotOpen` while a shard has no owner.
pub(crate) async fn end(
    queries: &dyn MessageQueries,
    account: AccountId,
    now: Timestamp,
) -> Result<FeedCursor, StoreError> {
    let end = queries.changes(account, Some(BEHIND_ALL), 1).await?;
    if end.upto == Cursor::default() {
        return Err(StoreError::NotOpen(Shard::of(0)));
    }
    let at = end.clock.map_or(now, |clock| clock.min(now));
    Ok(FeedCursor {
        statuses: Some(end.upto),
        events: Some(EventCursor { at, serial: 0 }),
    })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use zajil_model::id::MessageId;
    use zajil_model::lifecycle::Status;
    use zajil_model::time::{Clock, Mono};
    use zajil_storage::{MemoryStore, RowKey, RowWrite, Table};

    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    /// A clock that never moves.
    #[derive(Debug)]
    struct Still;

    impl Clock for Still {
        fn now(&self) -> Timestamp {
            NOW
        }

        fn mono(&self) -> Mono {
            Mono::from_nanos(0)
        }
    }

    #[tokio::test]
    async fn reader_ahead_of_the_clock_goes_back() {
        let (store, account) = (MemoryStore::new(), AccountId::new(7).unwrap());
        let request = |after| FeedRequest {
            account,
            after,
            limit: 10,
            types: &[FeedType::Received],
        };
        let at = NOW + Duration::from_secs(3_600);
        let ahead = FeedCursor {
            statuses: None,
            events: Some(EventCursor { at, serial: 0 }),
        };

        let page = read(&store, &store, request(ahead), NOW).await.unwrap();
        let message = MessageId::new(1).unwrap();
        let received = AccountEvent::Received { message };
        let written = events::write(&store, &Still, account, &received).await;
        let later = NOW + events::SETTLES_AFTER;
        let next = read(&store, &store, request(page.next), later)
            .await
            .unwrap();

        assert_eq!((written, next.events.len()), (Ok(()), 1));
    }

    /// Merges statuses and other events with these times in seconds. Returns the times in order;
    /// those of statuses are negative.
    fn merged(changes: &[i64], others: &[i64], limit: usize) -> Vec<i64> {
        let message = MessageId::new(1).unwrap();
        let change = |second: &i64| {
            let change = StatusChange {
                id: message,
                status: Status::Sent,
                at: Timestamp::from_seconds(*second),
            };
            (Cursor::default(), change)
        };
        let other = |second: &i64| {
            let at = Timestamp::from_seconds(*second);
            (
                EventCursor { at, serial: 0 },
                AccountEvent::Received { message },
            )
        };
        let changes = changes.iter().map(change).collect();
        let merged = merge(changes, others.iter().map(other).collect(), limit);
        let second = |event: &FeedEvent| {
            let second = event.at().as_micros() / 1_000_000;
            match event {
                FeedEvent::Status(..) => -second,
                FeedEvent::Account(..) => second,
            }
        };
        merged.iter().map(second).collect()
    }

    #[test]
    fn statuses_and_other_events_are_merged_by_time() {
        assert_eq!(merged(&[1, 3, 5], &[2, 4, 6], 10), [-1, 2, -3, 4, -5, 6]);
        assert_eq!(merged(&[1, 3, 5], &[2, 4, 6], 4), [-1, 2, -3, 4]);
        assert_eq!(merged(&[5, 4], &[4, 6], 4), [4, -5, -4, 6]);
    }

    #[tokio::test]
    async fn position_advances_without_changes() {
        let (store, account) = (MemoryStore::new(), AccountId::new(7).unwrap());
        let key = RowKey::new(Table::Contacts, "other account", "name");
        let row = RowWrite::put(key, Vec::new());
        store.write(vec![row]).await.unwrap();
        let request = FeedRequest {
            account,
            after: FeedCursor::default(),
            limit: 10,
            types: &[FeedType::Status],
        };

        let page = read(&store, &store, request, Timestamp::default())
            .await
            .unwrap();

        let end = store.changes(account, None, 1).await.unwrap().upto;
        assert!(end > Cursor::default());
        assert_eq!(page.reached.statuses, Some(end));
        assert_eq!(page.next, FeedCursor::default());
    }
}
