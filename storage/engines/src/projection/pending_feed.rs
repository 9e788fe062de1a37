//! Items of a stream of the change feed that are not flushed yet.
//!
//! A row is encoded as soon as it is full, while its changes are still in the processor caches. It
//! then needs a fifth of the memory. And no list grows to many megabytes, which would have to be
//! copied while the projection is locked.

use rustc_hash::FxHashMap;
use zajil_storage::{Cursor, FeedKey, Result};

use super::feed::{self, FeedEntry, ROW_CHANGES};
use super::key;
use crate::kv::{KvSpace, KvWrite};

/// Size up to which a row grows: about 200 statuses. A row for each flush would put 120,000 a week
/// into one partition of a database.
const OPEN_BYTES: usize = 2_048;

/// Bounds the memory to 512 KiB. A shard has far fewer busy streams.
const MAX_OPEN_ROWS: usize = 256;

/// The last stored row of each stream, while it is small.
#[derive(Debug, Default)]
pub(crate) struct OpenRows {
    rows: FxHashMap<FeedKey, Vec<u8>>,
    from: u64,
}

#[derive(Debug, Default)]
pub(crate) struct PendingFeed {
    /// All earlier items of the stream have lower cursors.
    pub(super) earlier_end: Option<Cursor>,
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

    /// Adds the changes from `start` on to `changes`, until it has `limit` entries.
    pub(crate) fn read(
        &self,
        start: Cursor,
        limit: usize,
        changes: &mut Vec<FeedEntry>,
    ) -> Result<()> {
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

    /// Adds a few changes to the open row of the stream, if it has one.
    pub(crate) fn writes(&self, feed: FeedKey, open: &mut OpenRows) -> Result<Vec<KvWrite>> {
        let write = |first: Cursor, bytes| KvWrite {
            space: KvSpace::Main,
            key: key::feed(feed, first.record, first.within),
            value: Some(bytes),
        };
        let mut writes = Vec::from_iter(
            self.full_rows
                .iter()
                .map(|row| write(row.first, row.bytes.to_vec())),
        );
        let mut last = open
            .rows
            .remove(&feed)
            .map_or(Ok(Vec::new()), |row| feed::decode(&row))?;
        if !writes.is_empty() || last.len() + self.newest.len() > ROW_CHANGES {
            last.clear();
        }
        last.extend_from_slice(&self.newest);
        if let Some((first, _)) = last.first() {
            let bytes = feed::encode(&last);
            if bytes.len() < OPEN_BYTES
                && first.record >= open.from
                && open.rows.len() < MAX_OPEN_ROWS
            {
                open.rows.insert(feed, bytes.clone());
            }
            writes.push(write(*first, bytes));
        }
        Ok(writes)
    }
}

impl OpenRows {
    /// From now on, no row grows that begins below this record. Only such rows may be deleted.
    pub(crate) fn close_below(&mut self, record: u64) {
        self.rows.clear();
        self.from = record;
    }
}

#[cfg(test)]
mod tests {
    use zajil_model::id::{AccountId, MessageId};
    use zajil_model::message::lifecycle::Status;
    use zajil_storage::{FeedItem, FeedStream, StatusChange};

    use super::super::testing::START;
    use super::*;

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
    fn small_flushes_share_a_row_until_it_is_closed() {
        let (stream, (_, all)) = (
            FeedStream::Statuses.of(AccountId::new(1).unwrap()),
            filled(600),
        );
        let (mut open, mut stored) = (OpenRows::default(), std::collections::BTreeMap::new());

        for (number, entry) in all.iter().enumerate() {
            if number == 10 {
                open.close_below(entry.0.record + 1);
            }
            let mut pending = PendingFeed::default();
            pending.push(entry.clone());
            for write in pending.writes(stream, &mut open).unwrap() {
                stored.insert(write.key, write.value.unwrap());
            }
        }

        let rows = Vec::from_iter(stored.values().map(|row| feed::decode(row).unwrap()));
        assert_eq!([rows.len(), rows[0].len(), rows[1].len()], [4, 10, 1]);
        assert_eq!(rows.concat(), all);
    }

    #[test]
    fn rows_contain_each_change_once() {
        for count in [1, ROW_CHANGES, 2 * ROW_CHANGES + 1] {
            let (pending, all) = filled(count);

            let stream = FeedStream::Statuses.of(AccountId::new(1).unwrap());
            let writes = pending.writes(stream, &mut OpenRows::default()).unwrap();
            let rows = writes
                .into_iter()
                .map(|write| feed::decode(&write.value.unwrap()).unwrap());

            assert!(rows.eq(all.chunks(ROW_CHANGES)), "{count} changes");
        }
    }
}
