//! Log of attempts to deliver webhook events, in which people can look for errors. It is kept as
//! long as the change feed.
//!
//! An endpoint writes its latest attempts in blocks, together with its progress. A row for each
//! attempt would cost more than the attempt.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use zajil_model::id::EndpointId;
use zajil_model::time::{Day, Timestamp};
use zajil_model::webhook::DeliveryOutcome;
use zajil_storage::{FEED_RETENTION, RowStore, RowWrite, StoreError, Table};

use super::event::EndpointEvent;
use super::post::ResponseSummary;
use crate::rows::{TypedRow, TypedTable, encode};

/// Maximum number of attempts in a block. With the longest responses, it has about 130 KB.
pub(super) const BLOCK_SIZE: usize = 100;

/// Number of blocks that are read at a time: about a megabyte.
const BLOCKS_AT_ONCE: usize = 8;

/// Blocks of attempts by their time and a random number.
const BLOCKS: TypedTable<(EndpointId, Day), BlockKey, Vec<LoggedDelivery>> =
    TypedTable::new(Table::Deliveries, "log of webhook deliveries");

type BlockKey = (Timestamp, u64);

/// An attempt to deliver an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoggedDelivery {
    pub event: EndpointEvent,
    /// End of the attempt.
    pub at: Timestamp,
    #[serde(rename = "answer")]
    pub response: ResponseSummary,
    pub outcome: DeliveryOutcome,
}

/// Identifies an attempt in the log of its endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct DeliveryRef {
    block_at: Timestamp,
    /// Distinguishes blocks of the same time.
    serial: u64,
    /// Index within the block.
    index: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("not the id of a delivery")]
pub struct InvalidDeliveryRef;

impl DeliveryRef {
    /// Returns the position before everything that was logged at this time or later.
    pub const fn at(time: Timestamp) -> Self {
        Self {
            block_at: time,
            serial: 0,
            index: 0,
        }
    }

    const fn block(self) -> BlockKey {
        (self.block_at, self.serial)
    }

    fn row(self, endpoint: EndpointId) -> TypedRow<Vec<LoggedDelivery>> {
        BLOCKS.row((endpoint, self.block_at.day()), self.block())
    }
}

impl fmt::Display for DeliveryRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = self.block_at.as_micros();
        write!(f, "{at:x}-{:x}-{:x}", self.serial, self.index)
    }
}

impl FromStr for DeliveryRef {
    type Err = InvalidDeliveryRef;

    fn from_str(text: &str) -> Result<Self, InvalidDeliveryRef> {
        let number = |part: Option<&str>| u64::from_str_radix(part?, 16).ok();
        let mut parts = text.splitn(3, '-');
        let at = number(parts.next()).and_then(|at| i64::try_from(at).ok());
        let serial = number(parts.next());
        let index = number(parts.next()).and_then(|index| u32::try_from(index).ok());
        match (at, serial, index) {
            (Some(at), Some(serial), Some(index)) => Ok(Self {
                block_at: Timestamp::from_micros(at),
                serial,
                index,
            }),
            _ => Err(InvalidDeliveryRef),
        }
    }
}

/// Returns the rows for new attempts. `attempts` must be in the order in which the attempts ended.
pub(super) fn put(
    endpoint: EndpointId,
    attempts: &[LoggedDelivery],
    now: Timestamp,
) -> Vec<RowWrite> {
    let blocks = (0..).zip(attempts.chunks(BLOCK_SIZE));
    let put = blocks.map(|(turn, block)| {
        let first = DeliveryRef {
            block_at: now + Duration::from_micros(turn),
            serial: rand::random(),
            index: 0,
        };
        // A slice is encoded like a `Vec`, and needs no copy of the attempts.
        first.row(endpoint).put_bytes(encode(&block))
    });
    put.collect()
}

pub(super) async fn find(
    store: &dyn RowStore,
    endpoint: EndpointId,
    id: DeliveryRef,
) -> Result<Option<LoggedDelivery>, StoreError> {
    let attempts = id.row(endpoint).get(store).await?;
    Ok(attempts.into_iter().flatten().nth(id.index as usize))
}

/// Returns up to `limit` attempts before a position, newest first.
pub(super) async fn read(
    store: &dyn RowStore,
    endpoint: EndpointId,
    before: Option<DeliveryRef>,
    now: Timestamp,
    limit: usize,
) -> Result<Vec<(DeliveryRef, LoggedDelivery)>, StoreError> {
    let mut deliveries = Vec::new();
    if let Some(before) = before
        && let Some(mut attempts) = before.row(endpoint).get(store).await?
    {
        attempts.truncate(before.index as usize);
        add(&mut deliveries, before.block(), attempts, limit);
    }
    let newest = before.map_or(now, |before| before.block_at).day();
    let oldest = (now - FEED_RETENTION).day();
    for day in (oldest.0..=newest.0).rev() {
        let scan = BLOCKS.scan((endpoint, Day(day))).reversed();
        let mut scan = scan.after(before.map(DeliveryRef::block));
        while deliveries.len() < limit
            && let Some(rows) = scan.next(store, BLOCKS_AT_ONCE).await?
        {
            for row in rows {
                if let Some(block) = row.sort() {
                    add(&mut deliveries, block, row.value()?, limit);
                }
            }
        }
    }
    Ok(deliveries)
}

/// Adds the attempts of a block, newest first, until the list has `limit` attempts.
fn add(
    deliveries: &mut Vec<(DeliveryRef, LoggedDelivery)>,
    (block_at, serial): BlockKey,
    attempts: Vec<LoggedDelivery>,
    limit: usize,
) {
    let attempts: Vec<_> = (0..).zip(attempts).collect();
    let room = limit.saturating_sub(deliveries.len());
    for (index, attempt) in attempts.into_iter().rev().take(room) {
        let id = DeliveryRef {
            block_at,
            serial,
            index,
        };
        deliveries.push((id, attempt));
    }
}

/// Deletes the log of one day.
pub(super) async fn delete_day(
    store: &dyn RowStore,
    endpoint: EndpointId,
    day: Day,
) -> Result<(), StoreError> {
    BLOCKS.delete_partition(store, (endpoint, day)).await
}

#[cfg(test)]
pub(super) mod tests {
    use zajil_model::id::InstanceId;
    use zajil_storage::MemoryStore;

    use super::*;
    use crate::feed::FeedEvent;
    use crate::feed::events::{AccountEvent, EventCursor, InstanceEvent};
    use crate::rows::testing::{ONE, THREE, TWO, assert_key, id};

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

    fn endpoint() -> EndpointId {
        EndpointId::new(7).unwrap()
    }

    pub(in crate::webhooks) fn attempt(serial: u64) -> LoggedDelivery {
        let instance = InstanceId::new(1).unwrap();
        let connected = AccountEvent::Instance {
            instance,
            event: InstanceEvent::Connected,
        };
        let event = FeedEvent::Account(
            EventCursor {
                serial,
                ..EventCursor::at(NOW)
            },
            connected,
        );
        LoggedDelivery {
            event: EndpointEvent {
                kind: event.kind().unwrap(),
                event,
                instance: Some(instance),
            },
            at: NOW,
            response: ResponseSummary::none("the server did not respond in time", Duration::ZERO),
            outcome: DeliveryOutcome::GivenUp,
        }
    }

    async fn write(store: &MemoryStore, attempts: &[LoggedDelivery], now: Timestamp) {
        let rows = put(endpoint(), attempts, now);
        store.write(rows).await.unwrap();
    }

    #[tokio::test]
    async fn pages_return_every_attempt_once_newest_first() {
        let store = MemoryStore::new();
        let attempts: Vec<_> = (0..250).map(attempt).collect();
        write(&store, &attempts[..30], NOW - Duration::from_secs(86_400)).await;
        write(&store, &attempts[30..], NOW).await;

        let (mut logged, mut before) = (Vec::new(), None);
        loop {
            let page = read(&store, endpoint(), before, NOW, 70).await.unwrap();
            let Some((last, _)) = page.last() else { break };
            before = Some(last.to_string().parse().unwrap());
            logged.extend(page.into_iter().map(|(_, attempt)| attempt));
        }

        logged.reverse();
        assert_eq!(logged, attempts);
    }

    #[tokio::test]
    async fn attempt_is_found_until_its_day_is_deleted() {
        let store = MemoryStore::new();
        write(&store, &[attempt(1), attempt(2)], NOW).await;
        let page = read(&store, endpoint(), None, NOW, 1).await.unwrap();
        let [(id, _)] = page[..] else {
            panic!("one attempt")
        };
        write(&store, &[attempt(3)], NOW).await;
        let logged = find(&store, endpoint(), id).await.unwrap();
        assert_eq!(logged, Some(attempt(2)), "a later one has another id");

        delete_day(&store, endpoint(), NOW.day()).await.unwrap();

        assert_eq!(find(&store, endpoint(), id).await, Ok(None));
    }

    #[test]
    fn stored_keys_stay_the_same() {
        let key = "2-3-0".parse::<DeliveryRef>().unwrap().row(id(1)).key;
        assert_key(&key, Table::Deliveries, &[ONE, &[0; 4]], &[TWO, THREE]);
    }
}
