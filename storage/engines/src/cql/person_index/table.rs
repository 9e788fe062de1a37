//! Rows of the index of people. They are in the table of the projections, under negative shard
//! numbers, because earlier versions refuse a keyspace with a newer schema.

use std::ops::{ControlFlow, Range};

use zajil_model::address::Address;
use zajil_model::id::{AccountId, MessageId, Shard};
use zajil_model::time::Timestamp;
use zajil_storage::StoreError;

use crate::codec::Record;
use crate::cql::db::CqlDatabase;
use crate::cql::row_table::MAX_PARTITIONS;
use crate::cql::statements::RequestKind;
use crate::projection::search::Term;

/// A partition for each person, with a row for each message.
const ENTRIES: i16 = -1;

/// A partition for each shard, with the log position up to which it is indexed.
const POSITIONS: i16 = -2;

/// Maximum number of ids that a search reads, in eight pages. A person has a tenth of them.
const MAX_IDS: usize = 2_048;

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
    pub(super) fn row(&self) -> IndexRow {
        let (key, at) = (
            key(self.person, self.id.get()),
            self.stored_since.as_micros(),
        );
        (ENTRIES, space(self.person), key, Vec::new(), at, self.ttl)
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

pub(super) async fn position(db: &CqlDatabase, shard: Shard) -> Result<u64, StoreError> {
    let values = (POSITIONS, i32::from(shard.number()), vec![0_u8]);
    let row = db
        .read_first::<(Vec<u8>,)>(&db.statements.kv.get, values)
        .await;
    let row = row.map_err(|failed| failed.of("read the index of people"))?;
    Ok(row.and_then(|(value,)| last_number(&value)).unwrap_or(0))
}

/// Makes one request at a time, so that other work hardly notices.
pub(super) async fn put(db: &CqlDatabase, rows: &[IndexRow]) -> Result<(), StoreError> {
    for rows in rows.chunks(MAX_PARTITIONS) {
        let writes = Vec::from_iter(
            rows.iter()
                .map(|row| (&db.statements.kv.put_expiring, row.clone())),
        );
        let written = db.batch(RequestKind::Append, rows.len(), writes).await;
        written.map_err(|failed| failed.of("write the index of people"))?;
    }
    Ok(())
}

/// Returns `None` if the person has too many rows, live or expired.
pub(super) async fn ids_of(
    db: &CqlDatabase,
    person: u64,
    ids: Range<u64>,
) -> Result<Option<Vec<MessageId>>, StoreError> {
    let values = (
        ENTRIES,
        space(person),
        key(person, ids.start),
        key(person, ids.end),
    );
    let mut found = Vec::new();
    let visit = |(key, _): (Vec<u8>, Vec<u8>)| {
        found.extend(last_number(&key).and_then(MessageId::new));
        if found.len() < MAX_IDS {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    };
    match db
        .scan(&db.statements.kv.scan_down, MAX_IDS, values, visit)
        .await
    {
        Err(failed) if !failed.is_read_failure => Err(failed.of("read the index of people")),
        read => Ok((read.is_ok() && found.len() < MAX_IDS).then_some(found)),
    }
}

pub(in crate::cql) async fn forget(
    db: &CqlDatabase,
    account: AccountId,
    recipient: &Address,
    until: Timestamp,
) -> Result<(), StoreError> {
    let person = Term::Recipient(recipient).long_hash(account);
    let (from, to) = (key(person, 0), key(person, u64::MAX));
    let values = (until.as_micros(), ENTRIES, space(person), from, to);
    // ScyllaDB accepts timestamps in the future only in a batch.
    let deletion = vec![(&db.statements.kv.delete_range, values)];
    let deleted = db.batch(RequestKind::Append, 1, deletion).await;
    deleted
        .map(drop)
        .map_err(|failed| failed.of("delete from the index of people"))
}

const fn space(person: u64) -> i32 {
    (person >> 32) as i32
}

fn key(person: u64, id: u64) -> Vec<u8> {
    [person.to_be_bytes(), id.to_be_bytes()].concat()
}

fn last_number(bytes: &[u8]) -> Option<u64> {
    bytes.last_chunk().copied().map(u64::from_be_bytes)
}
