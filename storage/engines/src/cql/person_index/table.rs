//! Rows of the index of people. They are in the table of the projections, under negative shard
//! numbers.
//!
//! The entries of a week are spread over [`BUCKETS`] partitions by the hash of their person. So many
//! entries share a partition when thousands are written together. Older entries are in a partition
//! for each person. They expire by themselves, so they are read where they are.

use std::collections::BTreeSet;
use std::ops::{ControlFlow, Range, RangeInclusive};

use zajil_model::id::{MessageId, Shard};
use zajil_model::time::Timestamp;
use zajil_storage::Result;

use crate::codec::Record;
use crate::cql::db::CqlDatabase;
use crate::cql::row_table::{MAX_PARTITIONS, MAX_READ_PARTITIONS, ROW_OVERHEAD, pack_sizes};
use crate::cql::statements::RequestKind;
use crate::projection::key::{PERIOD_DAYS, period_of};
use crate::projection::search::Term;

/// A row for each message. Its key has the whole hash of the person, so it does no harm that the
/// two forms can name the same partition.
const ENTRIES: i16 = -1;

/// A partition for each shard, with the log position up to which it is indexed.
const POSITIONS: i16 = -2;

/// One partition that lists the weeks with entries. Its rows expire after their entries.
const WEEKS: i16 = -3;

/// Number of partitions of a week. With 100 million messages a day, each has 170,000 small rows.
const BUCKETS: u32 = 4_096;

/// Maximum number of ids that a search reads, in eight pages. Few people get a tenth as many messages.
const MAX_IDS: usize = 2_048;

/// Maximum number of rows in a request: about 64 KiB, if one person has so many messages.
const MAX_REQUEST_ROWS: usize = 1_024;

/// Shard, space, key, value, timestamp and time to live.
pub(super) type IndexRow = (i16, i32, Vec<u8>, Vec<u8>, i64, i32);

#[derive(Clone, Copy, Debug)]
pub(super) struct IndexEntry {
    pub(super) person: u64,
    pub(super) id: MessageId,
    pub(super) lsn: u64,
    /// The timestamp of the row. So an erasure deletes exactly the entries of the messages that it
    /// hides, also those that are written after it.
    stored_since: Timestamp,
    /// That of the log record, so the entry lives as long as its message can be read.
    ttl: i32,
}

impl IndexEntry {
    fn row(&self, space: i32) -> IndexRow {
        let (key, at) = (
            key(self.person, self.id.get()),
            self.stored_since.as_micros(),
        );
        (ENTRIES, space, key, Vec::new(), at, self.ttl)
    }
}

pub(super) fn entries_of(lsn: u64, record: &Record, ttl: i32) -> Vec<IndexEntry> {
    let Record::Accept(chunk) = record else {
        return Vec::new();
    };
    let entries = (0..)
        .zip(&chunk.messages)
        .map(|(index, message)| IndexEntry {
            person: Term::Recipient(&message.recipient).long_hash(chunk.account),
            id: chunk.first.plus(index),
            lsn,
            stored_since: message.stored_since(chunk.created_at),
            ttl,
        });
    entries.collect()
}

/// A late write of a former owner does no harm: its lower position is true, too.
pub(super) fn position_row(db: &CqlDatabase, shard: Shard, position: u64) -> IndexRow {
    let value = position.to_be_bytes().to_vec();
    (
        POSITIONS,
        shard.number().into(),
        vec![0],
        value,
        db.stamp(),
        0,
    )
}

pub(super) async fn position(db: &CqlDatabase, shard: Shard) -> Result<u64> {
    let values = (POSITIONS, i32::from(shard.number()), vec![0_u8]);
    let row = db
        .read_first::<(Vec<u8>,)>(&db.statements.kv.get, values)
        .await;
    let row = row.map_err(|failed| failed.of("read the index of people"))?;
    Ok(row.and_then(|(value,)| last_number(&value)).unwrap_or(0))
}

/// Writes entries by week and bucket.
pub(super) async fn put_entries(db: &CqlDatabase, entries: &[IndexEntry]) -> Result<()> {
    put(db, &week_rows(db, entries)).await?;
    let space_of = |entry: &IndexEntry| space(entry.person, period_of(entry.id));
    let mut placed = Vec::from_iter(entries.iter().map(|entry| (space_of(entry), entry)));
    placed.sort_unstable_by_key(|(space, _)| *space);
    for part in placed.chunks(MAX_REQUEST_ROWS) {
        let rows = part.iter().map(|(space, entry)| entry.row(*space));
        put(db, &Vec::from_iter(rows)).await?;
    }
    Ok(())
}

/// Writes rows that are sorted by partition. Makes one request at a time, so that the index does
/// not slow down the sending of messages.
pub(super) async fn put(db: &CqlDatabase, mut rows: &[IndexRow]) -> Result<()> {
    let is_neighbour = |row: &IndexRow, next: &IndexRow| (row.0, row.1) == (next.0, next.1);
    let size_of = |row: &IndexRow| row.2.len() + row.3.len() + ROW_OVERHEAD;
    let sizes = rows.chunk_by(is_neighbour);
    let sizes = sizes.map(|partition| (partition.len(), partition.iter().map(size_of).sum()));
    for count in pack_sizes(Vec::from_iter(sizes)) {
        let (own, rest) = rows.split_at(count);
        let statement = &db.statements.kv.put_expiring;
        let writes = Vec::from_iter(own.iter().map(|row| (statement, row.clone())));
        let partitions = own.chunk_by(is_neighbour).count();
        let written = db.batch(RequestKind::Append, partitions, writes).await;
        written.map_err(|failed| failed.of("write the index of people"))?;
        rows = rest;
    }
    Ok(())
}

/// Returns `None` if the person has too many rows, live or expired.
pub(super) async fn ids_of(
    db: &CqlDatabase,
    person: u64,
    weeks: BTreeSet<u32>,
    ids: Range<u64>,
) -> Result<Option<Vec<MessageId>>> {
    let (from, to, mut found) = (key(person, ids.start), key(person, ids.end), Vec::new());
    for spaces in spaces(person, weeks).chunks(MAX_READ_PARTITIONS) {
        let values = (ENTRIES, spaces, &from, &to, MAX_IDS as i32);
        let visit = |(key,): (Vec<u8>,)| {
            found.extend(last_number(&key).and_then(MessageId::new));
            ControlFlow::Continue(())
        };
        let statement = &db.statements.kv.keys_of_many;
        let read = db.scan_partitions(statement, spaces.len(), MAX_IDS, values, visit);
        match read.await {
            Err(failed) if !failed.is_read_failure => {
                return Err(failed.of("read the index of people"));
            }
            read if read.is_err() || found.len() >= MAX_IDS => return Ok(None),
            _ => {}
        }
    }
    Ok(Some(found))
}

/// Returns the oldest week that may still have entries.
pub(super) async fn oldest_week(db: &CqlDatabase) -> Result<Option<u32>> {
    let (values, mut oldest) = ((WEEKS, 0_i32, vec![0_u8], vec![u8::MAX]), None);
    let visit = |(key, _): (Vec<u8>, Vec<u8>)| {
        oldest = key.first_chunk().copied().map(u32::from_be_bytes);
        ControlFlow::Break(())
    };
    let read = db.scan(&db.statements.kv.scan_up, 1, values, visit).await;
    read.map_err(|failed| failed.of("read the index of people"))?;
    Ok(oldest)
}

pub(super) async fn forget(
    db: &CqlDatabase,
    person: u64,
    weeks: RangeInclusive<u32>,
    until: Timestamp,
) -> Result<()> {
    let (from, to) = (key(person, 0), key(person, u64::MAX));
    for spaces in spaces(person, weeks.collect()).chunks(MAX_PARTITIONS) {
        let deletion = |space: &i32| {
            let values = (until.as_micros(), ENTRIES, *space, from.clone(), to.clone());
            (&db.statements.kv.delete_range, values)
        };
        // ScyllaDB accepts timestamps in the future only in a batch.
        let deletions = spaces.iter().map(deletion).collect();
        let deleted = db.batch(RequestKind::Append, spaces.len(), deletions).await;
        deleted.map_err(|failed| failed.of("delete from the index of people"))?;
    }
    Ok(())
}

/// Each time to live has a row of its own, so that a shorter one does not replace a longer one. It
/// is rounded up to more than a week, which leaves time to write the entries.
fn week_rows(db: &CqlDatabase, entries: &[IndexEntry]) -> Vec<IndexRow> {
    const WEEK: i32 = PERIOD_DAYS * 86_400;
    let listed = |entry: &IndexEntry| match entry.ttl {
        0 => (period_of(entry.id), 0),
        ttl => (period_of(entry.id), (ttl / WEEK + 2) * WEEK),
    };
    let row = |(week, ttl): (u32, i32)| {
        let key = [week.to_be_bytes(), ttl.to_be_bytes()].concat();
        (WEEKS, 0, key, Vec::new(), db.stamp(), ttl)
    };
    let all = BTreeSet::from_iter(entries.iter().map(listed));
    all.into_iter().map(row).collect()
}

/// Returns the partitions that have the entries of a person in some weeks.
fn spaces(person: u64, weeks: BTreeSet<u32>) -> Vec<i32> {
    let weekly = weeks.into_iter().map(|week| space(person, week));
    weekly.chain([earlier_space(person)]).collect()
}

const fn space(person: u64, week: u32) -> i32 {
    (week * BUCKETS + person as u32 % BUCKETS) as i32
}

const fn earlier_space(person: u64) -> i32 {
    (person >> 32) as i32
}

fn key(person: u64, id: u64) -> Vec<u8> {
    [person.to_be_bytes(), id.to_be_bytes()].concat()
}

fn last_number(bytes: &[u8]) -> Option<u64> {
    bytes.last_chunk().copied().map(u64::from_be_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cql::testing::TestKeyspace;

    #[test]
    #[ignore = "needs a CQL server: ./test cluster"]
    fn entry_in_the_partition_of_its_person_is_found() {
        TestKeyspace::with(async |keyspace| {
            let entry = IndexEntry {
                person: 0x0000_0007_1234_5678,
                id: MessageId::new(3).unwrap(),
                lsn: 1,
                stored_since: Timestamp::from_micros(1),
                ttl: 0,
            };
            put(&keyspace.db, &[entry.row(7)]).await.unwrap();

            let found = ids_of(&keyspace.db, entry.person, BTreeSet::new(), 0..9).await;

            assert_eq!(found, Ok(Some(vec![entry.id])));
        });
    }

    #[test]
    fn stored_partitions_stay_the_same() {
        let partitions = spaces(0x0000_0007_1234_5678, [2_975].into());

        assert_eq!(partitions, [2_975 * 4_096 + 0x678, 7]);
    }
}
