//! Tests of the merge of shards, with logs that have no database.

use std::sync::atomic::AtomicUsize;

use super::*;
use crate::{Blob, LoggedEvent};

/// A shard with at most one item. If it `is_lost`, its updates fail.
struct TestShard {
    log: LogClock,
    item: Option<Cursor>,
    is_lost: bool,
    /// Number of raised ceilings and of reads.
    requests: AtomicUsize,
}

#[async_trait]
impl FeedSource for TestShard {
    fn log(&self) -> &LogClock {
        &self.log
    }

    fn feed_end(&self, _: FeedKey) -> Cursor {
        self.item.map(Cursor::behind).unwrap_or_default()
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
