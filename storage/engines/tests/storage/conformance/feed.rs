//! Events in the change feed of every kind of store.

use std::ops::Range;
use std::time::Duration;

use zajil_model::id::{SHARD_BITS, Tick};
use zajil_storage::{
    Blob, Cursor, Entry, FEED_RETENTION, FeedItem, FeedQuery, FeedStream, LoggedEvent, Store,
};

use crate::conformance::transfer::{Origin, file, imported};
use crate::conformance::world::{
    Ending, Kind, SMALL, START, World, account, database, runtime, status_page,
};

#[cfg(feature = "cql")]
mod shared;

const DAY: Duration = Duration::from_secs(86_400);

fn durable_kinds() -> Vec<Kind> {
    let cql = database().map(|_| Kind::Cql(SMALL));
    [Kind::Embedded(SMALL)].into_iter().chain(cql).collect()
}

/// Later events have earlier times, as if the clock were set back.
fn events(numbers: Range<u64>) -> Vec<LoggedEvent> {
    let event = |number| LoggedEvent {
        at: START - Duration::from_secs(number),
        body: Blob(format!("reply {number}").into()),
    };
    numbers.map(event).collect()
}

fn entries(numbers: Range<u64>) -> Vec<Entry> {
    let (account, events) = (account(), events(numbers));
    vec![Entry::Events { account, events }]
}

fn query(from: Option<Cursor>, limit: usize) -> FeedQuery {
    FeedQuery::new(FeedStream::Events.of(account()), from, limit)
}

/// Returns the events from a cursor on, and the cursor behind them.
async fn read(store: &dyn Store, mut from: Option<Cursor>) -> (Vec<LoggedEvent>, Option<Cursor>) {
    let mut found = Vec::new();
    loop {
        let page = store.feed(&query(from, 300)).await.unwrap();
        if page.changes.is_empty() {
            return (found, from);
        }
        from = page.next;
        found.extend(page.changes.into_iter().map(|(_, item)| match item {
            FeedItem::Event(event) => event,
            FeedItem::Status(change) => panic!("{change:?} is no event"),
        }));
    }
}

/// Returns a position that is ahead of the clock of the store.
fn days_ahead() -> u64 {
    Tick::at(START + DAY * 2).0 << SHARD_BITS
}

#[test]
fn append_fires_only_the_signal_of_its_stream() {
    for kind in durable_kinds() {
        runtime().block_on(async {
            let world = World::new(kind);
            let signals = world.store.feed_signals();
            let next = |stream: FeedStream| signals.next(stream.of(account()));
            let [statuses, others] = FeedStream::ALL.map(next);

            world.append(1, entries(0..2)).await.unwrap();

            let fired =
                [others, statuses, next(FeedStream::Events)].map(|signal| signal.has_fired());
            assert_eq!(fired, [true, false, false], "{kind:?}");
        });
    }
}

#[test]
fn events_keep_their_order_and_cursors_after_a_crash() {
    for kind in durable_kinds() {
        runtime().block_on(async {
            let mut world = World::new(kind);
            world.append(1, entries(0..1_200)).await.unwrap();
            let (first, cursor) = read(&*world.store, None).await;
            world.append(2, entries(1_200..1_210)).await.unwrap();

            world.reopen(Ending::Dropped).await;

            assert_eq!(first, events(0..1_200), "{kind:?}");
            assert_eq!(read(&*world.store, cursor).await.0, events(1_200..1_210));
            assert_eq!(read(&*world.store, None).await.0, events(0..1_210));
            let statuses = status_page(&*world.store, None, 1).await.unwrap();
            assert_eq!(statuses.changes, []);
        });
    }
}

#[test]
fn events_leave_the_feed_after_seven_days() {
    runtime().block_on(async {
        let mut world = World::new(Kind::Embedded(SMALL));
        world.append(1, entries(0..3)).await.unwrap();
        world.apply_retention(DAY * 45).await;
        world.reopen(Ending::Closed).await;
        world.append(1, entries(3..5)).await.unwrap();

        world.later(FEED_RETENTION);
        world.apply_retention(DAY * 45).await;

        assert_eq!(read(&*world.store, None).await.0, events(3..5));
    });
}

#[test]
fn cursor_ahead_of_the_clock_stays_valid_after_an_import() {
    for from in durable_kinds() {
        for to in durable_kinds() {
            runtime().block_on(async {
                let ((_folder, file), mut origin) = (file(), Origin::new(from));
                let world = &origin.both.world;
                world.store.advance_logs(None, days_ahead()).await.unwrap();
                world.append(1, entries(0..3)).await.unwrap();
                let (_, cursor) = read(&*world.store, None).await;
                world.append(2, entries(3..5)).await.unwrap();
                origin.fill_rows().await;

                origin.export(&file).await;
                let moved = imported(&file, to).await;
                moved.append(3, entries(5..6)).await.unwrap();

                let rest = read(&*moved.store, cursor).await.0;
                assert_eq!(rest, events(3..6), "{from:?} to {to:?}");
                assert_eq!(read(&*moved.store, None).await.0, events(0..6));
            });
        }
    }
}
