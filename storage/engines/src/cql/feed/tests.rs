//! Tests of the merge of shards, with logs that have no database.

use std::sync::atomic::AtomicUsize;

use zajil_model::message::lifecycle::{MessageEvent, Outcome};
use zajil_storage::{Blob, LoggedEvent};

use super::*;
use crate::codec::Record;
use crate::projection::testing::{CountingKv, NoChunks, START, chunk};
use crate::projection::{Budgets, Positioned, Projection};

/// A shard with at most one item. If it `is_lost`, its updates fail.
struct TestShard {
    log: LogClock,
    item: Option<Cursor>,
    is_lost: bool,
    /// Number of raised ceilings and of reads.
    requests: AtomicUsize,
}

#[boxed]
impl FeedSource for TestShard {
    fn log(&self) -> &LogClock {
        &self.log
    }

    fn feed_end(&self, _: FeedKey) -> Cursor {
        self.item.map_or_default(Cursor::behind)
    }

    async fn extend_log(&self) -> Result<(), StoreError> {
        if self.is_lost {
            return Err(StoreError::Closed);
        }
        tokio::task::yield_now().await;
        self.requests.fetch_add(1, Ordering::Relaxed);
        self.log.raise(self.log.next_ceiling(Tick(0).time()));
        Ok(())
    }

    async fn items(&self, _: &FeedQuery) -> Result<Vec<(Cursor, FeedItem)>, StoreError> {
        self.requests.fetch_add(1, Ordering::Relaxed);
        let (at, body) = (Tick(0).time(), Blob(Vec::new()));
        let item = FeedItem::Event(LoggedEvent { at, body });
        Ok(self.item.map(|cursor| (cursor, item)).into_iter().collect())
    }
}

/// Returns a shard with an item at tick 500, and two without items whose ceiling is tick 60.
fn shards(seen_tick: &Arc<AtomicU64>) -> [TestShard; 3] {
    [(1, 500), (2, 10), (3, 10)].map(|(number, last)| {
        let shard = Shard::new(number).unwrap();
        let record = Tick(last).id(shard);
        TestShard {
            log: LogClock::new(shard, Tick(last), Tick(last + 50), Arc::clone(seen_tick)),
            item: (number == 1).then_some(Cursor { record, within: 0 }),
            is_lost: false,
            requests: AtomicUsize::new(0),
        }
    })
}

fn query(from: Option<Cursor>) -> FeedQuery {
    FeedQuery::new(FeedStream::Events.of(AccountId::new(1).unwrap()), from, 10)
}

#[tokio::test]
async fn item_ahead_of_the_clock_advances_the_other_shards() {
    let seen_tick = Arc::default();
    let shards = shards(&seen_tick);

    let page = merge_changes(&shards, (&seen_tick, Tick(20).time()), &query(None)).await;

    let page = page.unwrap();
    assert_eq!(page.changes.len(), 1);
    assert_eq!(page.upto.record >> SHARD_BITS, 501);
    let quiet = &shards[1].log;
    assert!(quiet.last() == Tick(500) && quiet.covers(Tick(500)));
}

#[tokio::test]
async fn reader_at_the_end_causes_no_request() {
    let seen_tick = Arc::default();
    let shards = shards(&seen_tick);
    let at_end = query(shards[0].item.map(Cursor::behind));

    let days_later = Tick(1_000_000_000).time();
    let page = merge_changes(&shards, (&seen_tick, days_later), &at_end).await;

    assert_eq!(page.unwrap().next, at_end.from);
    assert_eq!(shards.map(|shard| shard.requests.into_inner()), [0; 3]);
    assert_eq!(seen_tick.load(Ordering::Relaxed), 0);
}

#[tokio::test]
async fn failed_shard_does_not_interrupt_updates_of_others() {
    let seen_tick = Arc::default();
    let mut shards = shards(&seen_tick);
    shards[2].is_lost = true;

    let page = merge_changes(&shards, (&seen_tick, Tick(20).time()), &query(None)).await;

    assert_eq!(page, Err(StoreError::Closed));
    assert!(shards[1].log.covers(Tick(500)));
}

/// A shard whose statuses are all in its key-value store, and the number of its reads.
struct StoredShard(LogClock, Projection<CountingKv, NoChunks>, AtomicUsize);

impl StoredShard {
    /// Has a status at each tick from 1 to `statuses`.
    fn new(number: u16, statuses: usize) -> Self {
        let (shard, chunk) = (Shard::new(number).unwrap(), chunk(START, 0));
        let projection =
            Projection::open(CountingKv::default(), NoChunks, Budgets::default()).unwrap();
        let ack = |index| {
            let (id, at, event) = (chunk.id(index), START, MessageEvent::Acked);
            Record::Outcomes(vec![Outcome { id, at, event }])
        };
        let accept = Record::Accept(Arc::clone(&chunk));
        let records = [accept].into_iter().chain((0..statuses).map(ack));
        let positioned = |(tick, record)| Positioned {
            lsn: Tick(tick).id(shard),
            len: 0,
            record,
        };
        projection
            .apply((0..).zip(records).map(positioned).collect())
            .unwrap();
        projection.flush().unwrap();
        projection
            .apply(vec![positioned((300, Record::Rows(Vec::new())))])
            .unwrap();
        projection.flush().unwrap();
        let log = LogClock::new(shard, Tick(300), Tick(300), Arc::default());
        Self(log, projection, AtomicUsize::new(0))
    }
}

#[boxed]
impl FeedSource for StoredShard {
    fn log(&self) -> &LogClock {
        &self.0
    }

    fn feed_end(&self, key: FeedKey) -> Cursor {
        self.1.feed_end(key)
    }

    async fn extend_log(&self) -> Result<(), StoreError> {
        Err(StoreError::Closed)
    }

    fn items_in_memory(
        &self,
        query: &FeedQuery,
        items: &mut Vec<(Cursor, FeedItem)>,
    ) -> Result<Option<Cursor>, StoreError> {
        self.1.feed_in_memory(query, items)
    }

    async fn items(&self, query: &FeedQuery) -> Result<Vec<(Cursor, FeedItem)>, StoreError> {
        self.2.fetch_add(1, Ordering::Relaxed);
        self.1.read_feed_ahead(query)
    }
}

#[tokio::test]
async fn reader_that_is_behind_reads_each_shard_once_for_a_window() {
    for (count, statuses, reads) in [(100, 200, 2), (1_000, 3, 1)] {
        let shards: Vec<_> = (1..=count)
            .map(|number| StoredShard::new(number, statuses))
            .collect();
        let mut query = FeedQuery::new(
            FeedStream::Statuses.of(AccountId::new(1).unwrap()),
            None,
            150,
        );
        let mut records = Vec::new();

        while let Ok(page) = first_items(&shards, &query, Cursor::BEHIND_ALL).await
            && let Some((last, _)) = page.last()
        {
            query.from = Some(last.behind());
            records.extend(page.iter().map(|(cursor, _)| cursor.record));
        }

        assert_eq!(records.len(), shards.len() * statuses);
        assert!(records.is_sorted_by(|one, next| one < next));
        let most = shards.into_iter().map(|shard| shard.2.into_inner()).max();
        assert_eq!(most, Some(reads));
    }
}
