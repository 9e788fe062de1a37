//! Queries over many messages: backlogs, totals and the change feed.

use std::collections::BTreeMap;

use zajil_model::id::{AccountId, BatchId};
use zajil_model::lifecycle::Status;
use zajil_model::message::Queue;
use zajil_model::time::Day;

use super::chunk_cache::ChunkSource;
use super::feed::FeedEntry;
use super::key::{self, QueueKey};
use super::queue_head::DayCounts;
use super::{Projection, feed, load};
use crate::kv::{Direction, KeyRange, Kv};
use crate::query::{ChangePage, Cursor, Totals, TotalsFilter};
use crate::{QueueBacklog, StoreError};

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    pub(crate) fn backlogs(&self) -> Vec<QueueBacklog> {
        let state = self.state.read();
        let live = state
            .heads
            .range(..)
            .filter(|(_, head)| head.unsettled() > 0);
        live.map(|(key, head)| QueueBacklog {
            instance: key.instance,
            queue: key.queue,
            unsettled: head.unsettled(),
            counts: head.counts,
            since: head.low.tick().time(),
        })
        .collect()
    }

    pub(crate) fn processing(&self, queue: QueueKey) -> u64 {
        let state = self.state.read();
        let head = state.heads.get(&queue);
        head.map_or(0, |head| head.counts[Status::Processing as usize])
    }

    /// Returns the message counts in a range, by queue and day. `range` has the form of keys in the
    /// key-value store, and `cached` is the same range in the form of keys in memory.
    pub(super) fn cells(
        &self,
        range: &KeyRange,
        cached: std::ops::RangeInclusive<(QueueKey, Day)>,
    ) -> Result<BTreeMap<(QueueKey, Day), DayCounts>, StoreError> {
        let (cached, deleted) = {
            let state = self.state.read();
            let cached: Vec<_> = state
                .cells
                .range(cached)
                .map(|(key, cell)| (*key, *cell))
                .collect();
            let changes = state
                .overlay
                .first_changes(range, Direction::Up, usize::MAX - 1)
                .changes;
            let gone = changes.into_iter().filter(|(_, value)| value.is_none());
            (
                cached,
                gone.filter_map(|(key, _)| key::read_totals(&key))
                    .collect::<Vec<_>>(),
            )
        };
        let mut cells = load::cells(&self.kv, range)?;
        cells.retain(|key, _| !deleted.contains(key));
        cells.extend(cached);
        Ok(cells)
    }

    pub(crate) fn totals(&self, filter: &TotalsFilter) -> Result<Totals, StoreError> {
        let mut totals = Totals::default();
        for instance in &filter.instances {
            let instance = *instance;
            let (range, first, last) = match filter.batch {
                Some(batch) => {
                    let queue = QueueKey {
                        instance,
                        queue: Queue::Part(batch),
                    };
                    (key::totals_of_queue(queue), queue, queue)
                }
                None => {
                    let newest = BatchId::new(key::highest().get()).expect("below the limit");
                    let first = QueueKey {
                        instance,
                        queue: Queue::High,
                    };
                    let last = QueueKey {
                        instance,
                        queue: Queue::Part(newest),
                    };
                    (key::totals_of_instance(instance), first, last)
                }
            };
            let cells = self.cells(&range, (first, Day(i32::MIN))..=(last, Day(i32::MAX)))?;
            let mut sum = [0; Status::COUNT];
            for ((_, day), cell) in cells {
                let inside = filter.from.is_none_or(|from| day >= from)
                    && filter.to.is_none_or(|to| day < to);
                if inside {
                    sum.iter_mut()
                        .zip(cell.counts)
                        .for_each(|(sum, count)| *sum += count);
                }
            }
            if sum.iter().any(|count| *count > 0) {
                totals
                    .all
                    .iter_mut()
                    .zip(sum)
                    .for_each(|(all, count)| *all += count);
                totals.by_instance.push((instance, sum));
            }
        }
        Ok(totals)
    }

    /// Whether the change feed may have entries of an account.
    pub(crate) fn may_have_changes(&self, account: AccountId) -> bool {
        self.state.read().feed_ranges.contains_key(&account)
    }

    /// Returns changes of an account, starting at a cursor.
    pub(crate) fn changes(
        &self,
        account: AccountId,
        from: Option<Cursor>,
        limit: usize,
    ) -> Result<ChangePage, StoreError> {
        let tail = self.feed_tail(account, from, limit)?;
        let stored = match tail.stored {
            Some((start, below)) => feed::read(&self.kv, account, start, below, limit)?,
            None => Vec::new(),
        };
        Ok(tail.into_page(stored, from, limit))
    }

    /// Like [`changes`](Self::changes), but only for readers that are near the end of the feed.
    /// Returns `None` if the reader is far behind. Reads at most a few small rows, and none if
    /// there are no new changes.
    pub(crate) fn newest_changes(
        &self,
        account: AccountId,
        from: Option<Cursor>,
        limit: usize,
    ) -> Result<Option<ChangePage>, StoreError> {
        let tail = self.feed_tail(account, from, limit)?;
        let stored = match tail.stored {
            Some((start, below)) => feed::read_newest(&self.kv, account, start, below)?,
            None => Some(Vec::new()),
        };
        Ok(stored.map(|stored| tail.into_page(stored, from, limit)))
    }

    fn feed_tail(
        &self,
        account: AccountId,
        from: Option<Cursor>,
        limit: usize,
    ) -> Result<FeedTail, StoreError> {
        let state = self.state.read();
        let feed_range = state.feed_ranges.get(&account);
        let begins = Cursor {
            record: feed_range.map_or(0, |feed_range| feed_range.first),
            within: 0,
        };
        let start = from.unwrap_or_default().max(begins);
        let mut changes: Vec<FeedEntry> = Vec::new();
        let mut is_stored = feed_range.is_some_and(|feed_range| start.record <= feed_range.last);
        let sources = [state.frozen_feed.get(&account), state.feed.get(&account)];
        for unflushed in sources.into_iter().flatten() {
            // The feed is in order. So if an unflushed change is at `start` or before, the page
            // needs no changes from the key-value store.
            is_stored &= unflushed.first().is_none_or(|first| first > start);
            unflushed.read(start, limit, &mut changes)?;
        }
        let below = changes.first().map(|(cursor, _)| *cursor);
        Ok(FeedTail {
            stored: is_stored.then_some((start, below)),
            changes,
            upto: Cursor {
                record: state.applied + 1,
                within: 0,
            },
        })
    }
}

/// Part of a page of changes that is in memory.
struct FeedTail {
    changes: Vec<FeedEntry>,
    /// Range of earlier changes that the key-value store may contain: begin (inclusive) and end
    /// (exclusive). `None` if it contains none.
    stored: Option<(Cursor, Option<Cursor>)>,
    upto: Cursor,
}

impl FeedTail {
    /// Creates the page. `stored` are the changes before this part, from the key-value store.
    fn into_page(self, stored: Vec<FeedEntry>, from: Option<Cursor>, limit: usize) -> ChangePage {
        let mut changes = stored;
        changes.extend(self.changes);
        changes.truncate(limit);
        let next = changes.last().map(|(cursor, _)| Cursor {
            record: cursor.record,
            within: cursor.within + 1,
        });
        ChangePage {
            changes,
            next: next.or(from),
            upto: self.upto,
            clock: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::Ordering;

    use zajil_model::lifecycle::{MessageEvent, Outcome};

    use super::*;
    use crate::codec::Record;
    use crate::kv::map::MapKv;
    use crate::projection::testing::{CountingKv, NoChunks, START, chunk};
    use crate::projection::{Budgets, Positioned};

    #[test]
    fn reader_that_follows_the_feed_scans_each_flush_once() {
        let kv = CountingKv::default();
        let projection = Projection::open(kv, NoChunks, Budgets::default()).unwrap();
        let chunk = chunk(START, 0);
        let apply = |lsn, record| {
            let records = vec![Positioned {
                lsn,
                len: 0,
                record,
            }];
            projection.apply(records).unwrap();
        };
        let ack = |index: usize| {
            let (id, at, event) = (chunk.id(index), START, MessageEvent::Acked);
            Record::Outcomes(vec![Outcome { id, at, event }])
        };
        // Reads the next changes. Returns the number of changes and of reads.
        let mut position = None;
        let mut read = || {
            let before = projection.kv.reads.load(Ordering::Relaxed);
            let page = projection.newest_changes(chunk.account, position, 10);
            let page = page.unwrap().unwrap();
            position = Some(page.upto);
            let reads = projection.kv.reads.load(Ordering::Relaxed) - before;
            (page.changes.len(), reads)
        };
        apply(1, Record::Accept(Arc::clone(&chunk)));
        assert_eq!(read(), (0, 0));

        apply(2, ack(0));
        projection.flush().unwrap();
        assert_eq!(read(), (1, 1));
        assert_eq!(read(), (0, 0));

        apply(3, Record::Rows(Vec::new()));
        apply(4, ack(1));
        apply(5, ack(2));
        assert_eq!(read(), (2, 1), "one may have been flushed before");
        apply(6, ack(3));
        assert_eq!(read(), (1, 0));
    }

    #[test]
    fn newest_changes_are_refused_to_readers_far_behind() {
        let kv = MapKv::default();
        let projection = Projection::open(kv, NoChunks, Budgets::default()).unwrap();
        let chunk = chunk(START, 0);
        let newest = |from| {
            let page = projection.newest_changes(chunk.account, from, 100);
            let changes = page.unwrap()?.changes;
            let ids = changes.iter().map(|(_, change)| change.id);
            Some(ids.collect::<Vec<_>>())
        };
        let mut records = vec![Record::Accept(Arc::clone(&chunk))];
        records.extend((0..5).map(|index| {
            let (id, at, event) = (chunk.id(index), START, MessageEvent::Acked);
            Record::Outcomes(vec![Outcome { id, at, event }])
        }));
        for (lsn, record) in (1..).zip(records) {
            let len = 0;
            let records = vec![Positioned { lsn, len, record }];
            projection.apply(records).unwrap();
            projection.flush().unwrap();
        }

        let of_record = |record| Some(Cursor { record, within: 0 });
        let last = [2, 3, 4].map(|index| chunk.id(index));
        assert_eq!(newest(of_record(4)), Some(last.to_vec()));
        assert_eq!(newest(of_record(3)), None);
        assert_eq!(newest(None), None);
        let all = projection.changes(chunk.account, None, 100).unwrap();
        assert_eq!(all.changes.len(), 5);
    }
}
