//! Pages of the change feed, from memory and from stored rows.

use zajil_model::id::AccountId;
use zajil_storage::{ChangePage, Cursor, FeedItem, FeedKey, Result};

use super::chunk_cache::ChunkSource;
use super::feed::FeedEntry;
use super::{Projection, feed};
use crate::kv::Kv;

#[cfg(feature = "cql")]
pub(super) mod windows;

impl<K: Kv, C: ChunkSource> Projection<K, C> {
    /// Returns a cursor above all items of a stream.
    pub(crate) fn feed_end(&self, key: FeedKey) -> Cursor {
        let feed_range = self.state.read().feed_ranges.get(&key).copied();
        feed_range.map_or_default(|range| range.end)
    }

    /// Returns the account of each stream that has or had items.
    pub(crate) fn feed_accounts(&self) -> Vec<AccountId> {
        let state = self.state.read();
        state.feed_ranges.keys().map(|key| key.account).collect()
    }

    /// Returns items of a stream, starting at a cursor.
    pub(crate) fn feed(
        &self,
        key: FeedKey,
        from: Option<Cursor>,
        limit: usize,
    ) -> Result<ChangePage<FeedItem>> {
        let tail = self.feed_tail(key, from, limit)?;
        let stored = match tail.stored {
            Some((start, below)) => feed::read(&self.kv, key, start, below, limit)?,
            None => Vec::new(),
        };
        Ok(self.feed_page(tail, stored))
    }

    /// Like [`feed`](Self::feed), but returns `None` if the page is not in memory.
    pub(crate) fn newest_feed(
        &self,
        key: FeedKey,
        from: Option<Cursor>,
        limit: usize,
    ) -> Result<Option<ChangePage<FeedItem>>> {
        let tail = self.feed_tail(key, from, limit)?;
        Ok(tail
            .stored
            .is_none()
            .then(|| self.feed_page(tail, Vec::new())))
    }

    fn feed_tail(&self, key: FeedKey, from: Option<Cursor>, limit: usize) -> Result<FeedTail> {
        let state = self.state.read();
        let feed_range = state.feed_ranges.get(&key);
        let begins = Cursor {
            record: feed_range.map_or(0, |feed_range| feed_range.first),
            within: 0,
        };
        let start = from.unwrap_or_default().max(begins);
        let end = feed_range.map_or_default(|range| range.end);
        let mut changes: Vec<FeedEntry> = Vec::new();
        let mut is_stored = start < end;
        let sources = [state.frozen_feed.get(&key), state.feed.get(&key)];
        for unflushed in sources.into_iter().flatten() {
            is_stored &= unflushed.earlier_end.is_none_or(|end| end > start);
            unflushed.read(start, limit, &mut changes)?;
        }
        let upto = Cursor {
            record: state.applied + 1,
            within: 0,
        };
        // The last row may grow after a slow scan has read it, so the scan must not take later ones.
        let below = Some(changes.first().map_or(upto, |(cursor, _)| *cursor));
        Ok(FeedTail {
            key,
            from,
            limit,
            stored: is_stored.then_some((start, below)),
            changes,
            upto,
            end,
        })
    }

    /// Creates the page. `changes` are the items before the tail, from the key-value store.
    fn feed_page(&self, tail: FeedTail, mut changes: Vec<FeedEntry>) -> ChangePage<FeedItem> {
        changes.extend(tail.changes);
        changes.truncate(tail.limit);
        let mut page = ChangePage::new(changes, tail.from, tail.upto, tail.end);
        let found_end = page.next.unwrap_or_default();
        if page.changes.len() < tail.limit && found_end < tail.end {
            page.end = found_end;
            self.lower_feed_end(tail.key, tail.end, found_end);
        }
        page
    }

    /// Remembers where a read has found the end, so that the next one needs no scan.
    fn lower_feed_end(&self, key: FeedKey, before: Cursor, found: Cursor) {
        // Some readers must not block. The next read tries again.
        if let Some(mut state) = self.state.try_write()
            && let Some(feed_range) = state.feed_ranges.get_mut(&key)
            && feed_range.end == before
        {
            feed_range.end = found;
        }
    }
}

/// A query, and the part of its page that is in memory.
struct FeedTail {
    key: FeedKey,
    from: Option<Cursor>,
    limit: usize,
    changes: Vec<FeedEntry>,
    /// Range of earlier changes that the key-value store may contain: begin (inclusive) and end
    /// (exclusive). `None` if it contains none.
    stored: Option<(Cursor, Option<Cursor>)>,
    upto: Cursor,
    end: Cursor,
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::Ordering;

    use zajil_model::message::lifecycle::{MessageEvent, Outcome};
    use zajil_storage::FeedStream;

    use super::*;
    use crate::codec::Record;
    use crate::kv::map::MapKv;
    use crate::projection::testing::{CountingKv, NoChunks, START, chunk};
    use crate::projection::{Budgets, Positioned};

    #[test]
    fn reader_that_follows_the_feed_scans_nothing() {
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
            let page = projection.newest_feed(FeedStream::Statuses.of(chunk.account), position, 10);
            let page = page.unwrap().unwrap();
            position = Some(page.upto);
            let reads = projection.kv.reads.load(Ordering::Relaxed) - before;
            (page.changes.len(), reads)
        };
        apply(1, Record::Accept(Arc::clone(&chunk)));
        assert_eq!(read(), (0, 0));

        apply(2, ack(0));
        projection.flush().unwrap();
        assert_eq!(read(), (1, 0));
        assert_eq!(read(), (0, 0));

        apply(3, Record::Rows(Vec::new()));
        apply(4, ack(1));
        apply(5, ack(2));
        assert_eq!(read(), (2, 0));
        apply(6, ack(3));
        assert_eq!(read(), (1, 0));
    }

    #[test]
    fn reader_at_the_end_scans_only_once_after_a_start() {
        let open = |kv| Projection::open(kv, NoChunks, Budgets::default()).unwrap();
        let (projection, chunk) = (open(CountingKv::default()), chunk(START, 0));
        let (id, at, event) = (chunk.id(0), START, MessageEvent::Acked);
        let records = [
            Record::Accept(Arc::clone(&chunk)),
            Record::Outcomes(vec![Outcome { id, at, event }]),
            Record::Rows(Vec::new()),
        ];
        for (lsn, record) in (1..).zip(records) {
            let len = 0;
            let records = vec![Positioned { lsn, len, record }];
            projection.apply(records).unwrap();
        }
        projection.flush().unwrap();
        let next = projection.changes(chunk.account, None, 10).unwrap().next;
        let scans = |projection: &Projection<CountingKv, NoChunks>| {
            let before = projection.kv.reads.load(Ordering::Relaxed);
            projection.changes(chunk.account, next, 10).unwrap();
            projection.kv.reads.load(Ordering::Relaxed) - before
        };

        assert_eq!(scans(&projection), 0);
        let restarted = open(projection.kv);
        assert_eq!([scans(&restarted), scans(&restarted)], [2, 0]);
        let all = restarted.changes(chunk.account, None, 10).unwrap();
        assert_eq!(all.changes.len(), 1);
    }

    #[test]
    fn newest_changes_are_refused_to_readers_far_behind() {
        let kv = MapKv::default();
        let projection = Projection::open(kv, NoChunks, Budgets::default()).unwrap();
        let chunk = chunk(START, 0);
        let newest = |from| {
            let page = projection.newest_feed(FeedStream::Statuses.of(chunk.account), from, 100);
            let changes = page.unwrap()?.into_statuses().changes;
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
        assert_eq!(newest(of_record(6)), Some(vec![chunk.id(4)]));
        assert_eq!(newest(of_record(5)), None);
        assert_eq!(newest(None), None);
        let all = projection.changes(chunk.account, None, 100).unwrap();
        assert_eq!(all.changes.len(), 5);
    }
}
