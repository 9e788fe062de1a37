//! Log of a group: how records become rows of the table `log`, and how a replay finds them again.
//!
//! One write adds one row to the partition of the group, with the records of all its shards. The
//! row only refers to chunks, which have the bodies of messages. These go to the partitions of their
//! shards at the same time, and stay there for months. The row itself is needed only until the next
//! flush. A single has no such rows: all its records are in the partition of its shard.

use std::collections::BTreeMap;

use zajil_model::id::{Epoch, MessageId, Shard};
use zajil_storage::StoreError;
use zajil_tasks::{try_join_all, try_join_some_at_a_time};

use super::context::{GroupContext, stored_number};
use super::group_head::GroupHead;
use super::log_clock::{hour, shard_of};
use super::log_table::{self, LogRecord};
use super::shared_requests::Urgency;
use crate::codec::varint::{self, Reader};
use crate::projection::key;

const VERSION: u8 = 1;

/// Maximum number of partitions that a replay reads at the same time: one for each shard.
const MAX_CONCURRENT_READS: usize = 16;

#[derive(Debug)]
pub(super) struct NewRecord {
    pub(super) lsn: u64,
    pub(super) payload: Vec<u8>,
    pub(super) is_chunk: bool,
}

/// What all records of a write have in common.
#[derive(Clone, Copy, Debug)]
pub(super) struct LogWrite {
    pub(super) epoch: Epoch,
    /// See [`LogRecord::at`].
    pub(super) at: i64,
    pub(super) ttl: i32,
    pub(super) urgency: Urgency,
}

/// Writes records of one hour, and retries until they are durable.
///
/// # Errors
/// The reason why this node no longer serves the group. The outcome of the write is then unknown.
pub(super) async fn write(
    context: &GroupContext,
    write: LogWrite,
    records: Vec<NewRecord>,
) -> Result<(), StoreError> {
    let is_single = context.group.is_single();
    let mut partitions: BTreeMap<i16, Vec<_>> = BTreeMap::new();
    if !is_single {
        partitions.insert(stored_number(context.group), vec![encode(&records)]);
    }
    for record in records {
        if is_single || record.is_chunk {
            let rows = partitions.entry(shard_of(record.lsn).number() as i16);
            rows.or_default().push((record.lsn, record.payload));
        }
    }
    let put = |(number, rows)| log_table::write(context, number, write, rows);
    try_join_all(partitions.into_iter().map(put))
        .await
        .map(drop)
}

/// Reads the valid records after the last flush, in the order of their writes. `only` leaves out
/// the records of other shards.
pub(super) async fn tail(
    context: &GroupContext,
    head: &GroupHead,
    only: Option<Shard>,
) -> Result<Vec<LogRecord>, StoreError> {
    let (group, first) = (context.group, hour(head.flushed_to).max(head.floor));
    let hours = first..=hour(head.log_ceiling.id(group.first()));
    let starts = hours.map(|hour| ((stored_number(group), hour), head.flushed_to));
    let starts = BTreeMap::from_iter(starts);
    let mut rows = read(context, starts).await?;
    rows.retain(|row| {
        MessageId::new(row.lsn).is_some_and(|lsn| !head.seals.is_fenced(row.epoch, lsn))
    });
    if group.is_single() {
        return Ok(rows);
    }
    let (mut writes, mut starts) = (Vec::new(), BTreeMap::new());
    for row in &rows {
        let mut records = decode(row)?;
        records.retain(|record| only.is_none_or(|shard| shard == shard_of(record.lsn)));
        for chunk in records.iter().filter(|record| record.payload.is_empty()) {
            let partition = (shard_of(chunk.lsn).number() as i16, hour(chunk.lsn));
            starts.entry(partition).or_insert(chunk.lsn);
        }
        writes.push(records);
    }
    with_chunks(head, writes, read(context, starts).await?)
}

/// Reads partitions, each from a position on.
async fn read(
    context: &GroupContext,
    starts: BTreeMap<(i16, u32), u64>,
) -> Result<Vec<LogRecord>, StoreError> {
    let read = |((number, hour), from)| log_table::records(context, number, hour, from);
    let parts = try_join_some_at_a_time(starts.into_iter().map(read), MAX_CONCURRENT_READS);
    Ok(parts.await?.into_iter().flatten().collect())
}

/// Puts the chunks into the records that refer to them. If a chunk of the very last write is
/// missing, a crash has interrupted that write. It was never acknowledged, so it is left out, and
/// the seal will exclude it.
fn with_chunks(
    head: &GroupHead,
    writes: Vec<Vec<LogRecord>>,
    chunks: Vec<LogRecord>,
) -> Result<Vec<LogRecord>, StoreError> {
    let mut chunks = BTreeMap::from_iter(chunks.into_iter().map(|row| (row.lsn, row.payload)));
    let (mut tail, count) = (Vec::new(), writes.len());
    for (number, mut records) in (1..).zip(writes) {
        for record in records
            .iter_mut()
            .filter(|record| record.payload.is_empty())
        {
            let is_sealed = head.seals.is_fenced(record.epoch, key::highest());
            record.payload = match chunks.remove(&record.lsn) {
                Some(chunk) => chunk,
                None if number == count && !is_sealed => return Ok(tail),
                None => {
                    let detail = format!("no record {}", record.lsn);
                    return Err(StoreError::corrupt("log", detail));
                }
            };
        }
        tail.append(&mut records);
    }
    Ok(tail)
}

/// Returns the position and the value of a row. The position is that of its highest record.
fn encode(records: &[NewRecord]) -> (u64, Vec<u8>) {
    let highest = records.iter().map(|record| record.lsn).max();
    let (highest, mut out) = (highest.unwrap_or_default(), vec![VERSION]);
    for record in records {
        varint::put(&mut out, highest - record.lsn);
        let payload = (!record.is_chunk).then_some(&record.payload[..]);
        varint::put_bytes(&mut out, payload.unwrap_or_default());
    }
    (highest, out)
}

/// Returns the records of a row. Chunks have no payload yet.
fn decode(row: &LogRecord) -> Result<Vec<LogRecord>, StoreError> {
    let mut reader = Reader::versioned("log of a group", VERSION, &row.payload)?;
    let mut records = Vec::new();
    while !reader.is_empty() {
        let lsn = row.lsn.checked_sub(reader.number()?);
        records.push(LogRecord {
            lsn: lsn.ok_or_else(|| reader.fault("invalid position"))?,
            payload: reader.bytes()?.to_vec(),
            ..*row
        });
    }
    Ok(records)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(lsn: u64, payload: Vec<u8>) -> LogRecord {
        let (epoch, at) = (Epoch(1), 0);
        LogRecord {
            lsn,
            epoch,
            at,
            payload,
        }
    }

    /// Replays two writes, which have their chunks at the positions 10 and 20.
    fn replayed(head: &GroupHead, stored_chunks: &[u8]) -> Option<Vec<u8>> {
        let write = |first: u8| {
            let (lsn, value) = encode(&[first, first + 1].map(|lsn| NewRecord {
                lsn: lsn.into(),
                payload: vec![lsn],
                is_chunk: lsn == first,
            }));
            decode(&row(lsn, value)).unwrap()
        };
        let chunks = stored_chunks.iter().map(|&lsn| row(lsn.into(), vec![lsn]));
        let tail = with_chunks(head, vec![write(10), write(20)], chunks.collect());
        Some(tail.ok()?.iter().map(|record| record.payload[0]).collect())
    }

    #[test]
    fn only_the_last_unsealed_write_may_lack_a_chunk() {
        let (open, mut sealed) = (GroupHead::default(), GroupHead::default());
        let last = MessageId::new(21).map(|lsn| (Epoch(1), lsn));
        sealed.seals.seal_below(Epoch(2), last);

        assert_eq!(replayed(&open, &[10, 20, 30]), Some(vec![10, 11, 20, 21]));
        assert_eq!(replayed(&open, &[10]), Some(vec![10, 11]));
        assert_eq!(replayed(&open, &[20]), None);
        assert_eq!(replayed(&sealed, &[10]), None);
    }
}
