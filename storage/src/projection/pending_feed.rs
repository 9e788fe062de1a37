//! Items of a stream of the change feed that are not flushed yet.
//!
//! A row is encoded as soon as it is full, while its changes are still in the processor caches. It
//! then needs a fifth of the memory. And no list grows to many megabytes, which would have to be
//! copied while the projection is locked.

use super::feed::{self, FeedEntry, ROW_CHANGES};
use super::key;
use crate::kv::{KvSpace, KvWrite};
use crate::{Cursor, FeedKey, StoreError};

#[derive(Debug, Default)]
pub(crate) struct PendingFeed {
    full_rows: Vec<EncodedRow>,
    /// Changes after those of `full_rows`: at most [`ROW_CHANGES`].
    newest: Vec<FeedEntry>,
}

#[derive(Debug)]
struct EncodedRow {
    first: Cursor,
    last: Cursor,
    bytes: Box<[u8]>,
}

impl PendingFeed {
    /// The cursor must not be lower than that of the last change.
    pub(crate) fn push(&mut self, entry: FeedEntry) {
        if self.newest.len() == ROW_CHANGES {
            self.full_rows.push(EncodedRow {
                first: self.newest[0].0,
                last: self.newest[ROW_CHANGES - 1].0,
                bytes: feed::encode(&self.newest).into(),
            });
            self.newest.clear();
        }
        self.newest.push(entry);
    }

    pub(crate) fn first(&self) -> Option<Cursor> {
        let newest = self.newest.first().map(|(cursor, _)| *cursor);
        self.full_rows.first().map(|row| row.first).or(newest)
    }

    /// Adds the changes from `start` on to `changes`, until it has `limit` entries.
    pub(crate) fn read(
        &self,
        start: Cursor,
        limit: usize,
        changes: &mut Vec<FeedEntry>,
    ) -> Result<(), StoreError> {
        let add = |row: &[FeedEntry], changes: &mut Vec<FeedEntry>| {
            let begin = row.partition_point(|(cursor, _)| *cursor < start);
            let room = limit.saturating_sub(changes.len());
            changes.extend(row[begin..].iter().take(room).cloned());
        };
        let begin = self.full_rows.partition_point(|row| row.last < start);
        for row in &self.full_rows[begin..] {
            if changes.len() >= limit {
                break;
            }
            add(&feed::decode(&row.bytes)?, changes);
        }
        add(&self.newest, changes);
        Ok(())
    }

    pub(crate) fn writes(&self, feed: FeedKey) -> impl Iterator<Item = KvWrite> {
        let full = self.full_rows.iter();
        let full = full.map(|row| (row.first, row.bytes.to_vec()));
        let newest = self.newest.first();
        let newest = newest.map(|(first, _)| (*first, feed::encode(&self.newest)));
        full.chain(newest).map(move |(first, bytes)| KvWrite {
            space: KvSpace::Main,
            key: key::feed(feed, first.record, first.within),
            value: Some(bytes),
        })
    }
}

#[cfg(test)]
mod tests {
    use zajil_model::id::{AccountId, MessageId};
    use zajil_model::lifecycle::Status;

    use super::super::testing::START;
    use super::*;
    use crate::{FeedItem, FeedStream, StatusChange};

    fn filled(count: usize) -> (PendingFeed, Vec<FeedEntry>) {
        let entry = |number: u64| {
            let cursor = Cursor {
                record: number / 3,
                within: (number % 3) as u32,
            };
            let id = MessageId::new(number).unwrap();
            let (status, at) = (Status::Sent, START);
            (cursor, FeedItem::Status(StatusChange { id, status, at }))
        };
        let all: Vec<_> = (1..=count as u64).map(entry).collect();
        let mut pending = PendingFeed::default();
        all.iter().for_each(|entry| pending.push(entry.clone()));
        (pending, all)
    }

    #[test]
    fn pages_begin_and_end_anywhere() {
        let (pending, all) = filled(2 * ROW_CHANGES + 5);
        assert_eq!(pending.first(), Some(all[0].0));

        for from in [0, ROW_CHANGES - 1, ROW_CHANGES, 2 * ROW_CHANGES + 4] {
            for limit in [1, 2, ROW_CHANGES + 1, all.len() + 1] {
                let mut page = Vec::new();
                pending.read(all[from].0, limit, &mut page).unwrap();

                let end = all.len().min(from + limit);
                assert_eq!(page, all[from..end], "{limit} from {from}");
            }
        }
    }

    #[test]
    fn rows_contain_each_change_once() {
        for count in [1, ROW_CHANGES, 2 * ROW_CHANGES + 1] {
            let (pending, all) = filled(count);

            let writes = pending.writes(FeedStream::Statuses.of(AccountId::new(1).unwrap()));
            let rows = writes.map(|write| feed::decode(&write.value.unwrap()).unwrap());

            assert!(rows.eq(all.chunks(ROW_CHANGES)), "{count} changes");
        }
    }
}
