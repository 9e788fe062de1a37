//! Log of a group: how records become rows of the table `log`, and how a replay finds them again.
//!
//! One write adds one row to the partition of the group, with the records of all its shards. The
//! row only refers to chunks, which have the bodies of messages. These go to the partitions of their
//! shards at the same time, and stay there for months. The row itself is needed only until the next
//! flush. A single has no such rows: all its records are in the partition of its shard.

use std::collections::BTreeMap;

use zajil_model::id::{Epoch, MessageId, Shard};
use zajil_storage::Result;
use zajil_tasks::{try_join_all, try_join_some_at_a_time};

use super::context::GroupContext;
use super::group_head::GroupHead;
use super::log_clock::{hour, shard_of};
use super::log_table::{self, LogRecord};
use super::missing;
use super::shared_requests::Urgency;
use crate::codec;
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

/// The valid records after the last flush, in the order of their writes.
#[derive(Debug, Default)]
pub(super) struct Tail {
    pub(super) records: Vec<LogRecord>,
    /// Positions of the chunks that the database lacks. Their records have no effect.
    pub(super) missing: Vec<u64>,
}

/// Writes records of one hour, and retries until they are durable.
///
/// # Errors
/// The reason why this node no longer serves the group. The outcome of the write is then unknown.
pub(super) async fn write(
    context: &GroupContext,
    write: LogWrite,
    records: Vec<NewRecord>,
) -> Result<()> {
    let mut partitions = BTreeMap::from([(context.group.stored_number(), vec![encode(&records)])]);
    for record in records.into_iter().filter(|record| record.is_chunk) {
        let rows = partitions.entry(shard_of(record.lsn).number() as i16);
        rows.or_default().push((record.lsn, record.payload));
    }
    let put = |(number, rows)| log_table::write(context, number, write, rows);
    try_join_all(partitions.into_iter().map(put))
        .await
        .map(drop)
}

/// Reads the records of a [`Tail`] that lacks nothing. `only` leaves out those of other shards.
pub(super) async fn tail(
    context: &GroupContext,
    head: &GroupHead,
    only: Option<Shard>,
) -> Result<Vec<LogRecord>> {
    let tail = tail_with_gaps(context, head, only).await?;
    match tail.missing.first() {
        Some(lsn) => Err(missing::chunk(*lsn)),
        None => Ok(tail.records),
    }
}

pub(super) async fn tail_with_gaps(
    context: &GroupContext,
    head: &GroupHead,
    only: Option<Shard>,
) -> Result<Tail> {
    let mut rows = rows(context, head).await?;
    rows.retain(|row| {
        MessageId::new(row.lsn).is_some_and(|lsn| !head.seals.is_fenced(row.epoch, lsn))
    });
    if context.group.is_single() {
        let (records, missing) = (rows, Vec::new());
        return Ok(Tail { records, missing });
    }
    let (mut writes, mut starts) = (Vec::new(), BTreeMap::new());
    for row in &rows {
        let mut records = decode(row)?;
        records.retain(|record| only.is_none_or(|shard| shard == shard_of(record.lsn)));
        for chunk in records.iter().filter(|record| record.payload.is_empty()) {
            let partition = (shard_of(chunk.lsn).number() as i16, hour(chunk.lsn));
            starts.entry(partition).or_insert(chunk.lsn);
        }
        writes.push((row.epoch, records));
    }
    Ok(with_chunks(head, writes, read(context, starts).await?))
}

/// Reads the rows between the last flush and the ceiling, including those that a seal excludes.
pub(super) async fn rows(context: &GroupContext, head: &GroupHead) -> Result<Vec<LogRecord>> {
    let (group, first) = (context.group, hour(head.flushed_to).max(head.floor));
    let hours = first..=hour(head.log_ceiling.id(group.first()));
    let starts = hours.map(|hour| ((group.stored_number(), hour), head.flushed_to));
    let starts = BTreeMap::from_iter(starts);
    read(context, starts).await
}

/// Reads partitions, each from a position on.
async fn read(context: &GroupContext, starts: BTreeMap<(i16, u32), u64>) -> Result<Vec<LogRecord>> {
    let read = |((number, hour), from)| log_table::records(context, number, hour, from);
    let parts = try_join_some_at_a_time(starts.into_iter().map(read), MAX_CONCURRENT_READS);
    Ok(parts.await?.into_iter().flatten().collect())
}

/// Puts the chunks into the records that refer to them. If a chunk of an owner's very last write is
/// missing, a crash has interrupted that write. It was never acknowledged, so it is left out, and
/// the seal will exclude it.
fn with_chunks(
    head: &GroupHead,
    writes: Vec<(Epoch, Vec<LogRecord>)>,
    chunks: Vec<LogRecord>,
) -> Tail {
    let mut chunks = BTreeMap::from_iter(chunks.into_iter().map(|row| (row.lsn, row.payload)));
    let (mut tail, mut writes) = (Tail::default(), writes.into_iter().peekable());
    while let Some((epoch, records)) = writes.next() {
        let is_last = writes.peek().is_none_or(|(next, _)| *next != epoch);
        let is_sealed = head.seals.is_fenced(epoch, key::highest());
        let lacks =
            |record: &LogRecord| record.payload.is_empty() && !chunks.contains_key(&record.lsn);
        if is_last && !is_sealed && records.iter().any(lacks) {
            continue;
        }
        for mut record in records {
            if record.payload.is_empty() {
                let chunk = chunks.remove(&record.lsn);
                record.payload = chunk.unwrap_or_else(|| tail.add_gap(&record));
            }
            tail.records.push(record);
        }
    }
    tail
}

impl Tail {
    /// Notes that the chunk of the next record is missing, and returns what replaces it.
    fn add_gap(&mut self, record: &LogRecord) -> Vec<u8> {
        self.missing.push(record.lsn);
        let commit = |record: &LogRecord| (shard_of(record.lsn), record.at);
        codec::encode_gap(self.records.last().map(commit) != Some(commit(record)))
    }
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
pub(super) fn decode(row: &LogRecord) -> Result<Vec<LogRecord>> {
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

    /// Replays two writes, which have their chunks at the positions 10 and 20. Returns the
    /// positions of the records that count, and of the missing ones.
    fn replayed(head: &GroupHead, second: Epoch, stored_chunks: &[u8]) -> [Vec<u64>; 2] {
        let write = |epoch, first: u8| {
            let (lsn, value) = encode(&[first, first + 1].map(|lsn| NewRecord {
                lsn: lsn.into(),
                payload: vec![lsn],
                is_chunk: lsn == first,
            }));
            (epoch, decode(&row(lsn, value)).unwrap())
        };
        let chunks = stored_chunks.iter().map(|&lsn| row(lsn.into(), vec![lsn]));
        let writes = vec![write(Epoch(1), 10), write(second, 20)];
        let Tail {
            mut records,
            missing,
        } = with_chunks(head, writes, chunks.collect());
        records.retain(|record| record.payload == [record.lsn as u8]);
        [records.iter().map(|record| record.lsn).collect(), missing]
    }

    #[test]
    fn only_the_last_unsealed_write_may_lack_a_chunk() {
        let (open, mut sealed) = (GroupHead::default(), GroupHead::default());
        let last = MessageId::new(21).map(|lsn| (Epoch(1), lsn));
        sealed.seals.seal_below(Epoch(2), last);
        let (same, next) = (Epoch(1), Epoch(2));

        assert_eq!(
            replayed(&open, same, &[10, 20, 30]),
            [vec![10, 11, 20, 21], vec![]]
        );
        assert_eq!(replayed(&open, same, &[10]), [vec![10, 11], vec![]]);
        assert_eq!(replayed(&open, next, &[20]), [vec![20, 21], vec![]]);
        assert_eq!(replayed(&open, same, &[20]), [vec![11, 20, 21], vec![10]]);
        assert_eq!(replayed(&sealed, same, &[10]), [vec![10, 11, 21], vec![20]]);
    }
}
