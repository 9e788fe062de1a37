//! Tests of the log of attempts: pages, single attempts and deletion.

use zajil_actors_records::feed::FeedEvent;
use zajil_actors_records::feed::events::{AccountEvent, EventCursor, InstanceEvent};
use zajil_actors_runtime::rows::testing::{ONE, THREE, TWO, assert_key, id};
use zajil_model::id::InstanceId;
use zajil_model::problem;
use zajil_storage_engines::MemoryStore;

use super::*;
use crate::post::PostResult;

const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);

fn endpoint() -> EndpointId {
    EndpointId::new(7).unwrap()
}

pub(crate) fn attempt(serial: u64) -> LoggedDelivery {
    let instance = InstanceId::new(1).unwrap();
    let connected = AccountEvent::Instance {
        instance,
        event: InstanceEvent::Connected,
    };
    let cursor = EventCursor {
        serial,
        ..EventCursor::at(NOW)
    };
    let event = FeedEvent::Account(cursor, connected);
    LoggedDelivery {
        event: EndpointEvent {
            kind: event.kind().unwrap(),
            event,
            instance: Some(instance),
        },
        at: NOW,
        response: PostResult::none(&problem::server_slow(), Duration::ZERO).summary,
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
    let attempts: Vec<_> = (0..400).map(attempt).collect();
    write(&store, &attempts[..30], NOW - Duration::from_secs(86_400)).await;
    // Version 0.2 stored any number of blocks in the partition of the day.
    for (number, block) in (0..).zip(attempts[30..150].chunks(BLOCK_SIZE)) {
        let at = NOW + Duration::from_micros(number);
        let row = BLOCKS.row((endpoint(), at.day()), (at, 7));
        row.set(&store, &block.to_vec()).await.unwrap();
    }
    write(&store, &attempts[150..], NOW + Duration::from_secs(1)).await;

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

#[tokio::test]
async fn large_write_adds_one_row_to_its_day() {
    let store = MemoryStore::new();
    let attempts: Vec<_> = (0..250).map(attempt).collect();
    write(&store, &attempts, NOW).await;
    let day = BLOCKS.scan((endpoint(), NOW.day()));
    assert_eq!(day.all(&store).await, Ok(vec![Vec::new()]));
    let page = read(&store, endpoint(), None, NOW, 100).await.unwrap();
    let (id, _) = page[99];
    assert_eq!(find(&store, endpoint(), id).await, Ok(Some(attempt(150))));

    delete_day(&store, endpoint(), NOW.day()).await.unwrap();

    let large = LARGE.scan((endpoint(), id.block()));
    assert_eq!(large.all(&store).await, Ok(Vec::new()));
}

#[test]
fn stored_keys_stay_the_same() {
    let key = "2-3-0".parse::<DeliveryRef>().unwrap().row(id(1)).key;
    assert_key(&key, Table::Deliveries, &[ONE, &[0; 4]], &[TWO, THREE]);
    let key = LARGE.row((id(1), (Timestamp::from_micros(2), 3)), 0).key;
    assert_key(&key, Table::Deliveries, &[ONE, TWO, THREE], &[&[0; 4]]);
}
