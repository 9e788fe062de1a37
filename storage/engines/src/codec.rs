//! Binary format of log records.
//!
//! A payload consists of a flags byte, a kind byte, and a body that begins with its version. An
//! append with several entries becomes several records, and the flags mark the first and the last
//! of them. If a crash interrupts an append, its last record is missing, and a replay skips the
//! whole append.

use std::sync::Arc;

use zajil_model::id::{AccountId, BatchId, InstanceId, MessageId};
use zajil_model::message::lifecycle::{MessageState, Outcome};
use zajil_model::message::{Chunk, Queue};
use zajil_model::time::Timestamp;
use zajil_storage::{Entry, LoggedEvent, Result, RowKey, RowWrite, StoreError, Table};

use crate::projection::feed::{self, FeedEntry};

mod chunk;
pub(crate) mod events;
mod imported;
pub(crate) mod outcomes;
pub(crate) mod varint;

use zajil_model::batch::cohort::Cohort;

use varint::Reader;

const FIRST: u8 = 1;

const LAST: u8 = 2;

/// Format version of [`Record::CancelAll`], [`Record::Rows`], [`Record::ApplyCancel`] and
/// [`Record::ApplyRetention`]. The other records have their own versions.
const VERSION: u8 = 1;

/// New value of a row; `None` deletes it.
pub(crate) type RowChange = (RowKey, Option<Vec<u8>>);

/// See [`Entry::CancelAll`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MassCancel {
    pub(crate) account: AccountId,
    pub(crate) instance: InstanceId,
    pub(crate) queue: Option<Queue>,
    pub(crate) last: MessageId,
    pub(crate) at: Timestamp,
    pub(crate) discards: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Record {
    Accept(Arc<Chunk>),
    Outcomes(Vec<Outcome>),
    CancelAll(MassCancel),
    /// Outcomes whose messages count on the day of their acceptance. Only older logs have this and
    /// the next record.
    UndatedOutcomes(Vec<Outcome>),
    UndatedCancelAll(MassCancel),
    Rows(Vec<RowChange>),
    /// Applies the oldest pending mass cancel of an instance to the states of the next few
    /// messages.
    ApplyCancel(InstanceId),
    /// Deletes the periods (weeks) before this number. The period of the oldest unsettled message
    /// and all later periods are kept.
    ApplyRetention(u32),
    /// Message states imported from another store.
    ImportedStates(Vec<(MessageId, MessageState)>),
    /// Change feed entries imported from another store.
    ImportedChanges(AccountId, Vec<FeedEntry>),
    Events(AccountId, Vec<LoggedEvent>),
}

#[derive(Clone, Debug)]
pub(crate) struct Encoded {
    pub(crate) record: Record,
    pub(crate) payload: Vec<u8>,
}

/// Flags of a record within its append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RecordFlags {
    pub(crate) first: bool,
    pub(crate) last: bool,
}

/// Encodes the entries of an append as records, in order. Empty entries make no record.
pub(crate) fn encode(entries: Vec<Entry>) -> Result<Vec<Encoded>> {
    let mut records = Vec::with_capacity(entries.len());
    for entry in entries {
        match entry {
            Entry::Accept(chunk) if chunk.is_empty() => {
                return Err(StoreError::Invalid("a chunk without messages".into()));
            }
            Entry::Accept(chunk) => chunk::encode(chunk, &mut records)?,
            Entry::Outcomes(outcomes) if outcomes.is_empty() => {}
            Entry::Outcomes(outcomes) => records.push(encode_record(Record::Outcomes(outcomes))),
            Entry::CancelAll {
                account,
                instance,
                queue,
                last,
                at,
                discards,
            } => {
                let cancel = MassCancel {
                    account,
                    instance,
                    queue,
                    last,
                    at,
                    discards,
                };
                records.push(encode_record(Record::CancelAll(cancel)));
            }
            Entry::Rows(rows) if rows.is_empty() => {}
            Entry::Rows(rows) => records.push(encode_record(Record::Rows(changes(rows)))),
            Entry::Events { events, .. } if events.is_empty() => {}
            Entry::Events { account, events } => {
                records.push(encode_record(Record::Events(account, events)));
            }
            Entry::ImportedStates(states) if states.is_empty() => {}
            Entry::ImportedStates(states) => {
                records.push(encode_record(Record::ImportedStates(states)))
            }
            Entry::ImportedChanges { changes, .. } if changes.is_empty() => {}
            Entry::ImportedChanges { account, changes } => {
                if !feed::is_one_stream(&changes) {
                    return Err(StoreError::Invalid("changes of several streams".into()));
                }
                records.push(encode_record(Record::ImportedChanges(account, changes)));
            }
        }
    }
    if let Some(first) = records.first_mut() {
        first.payload[0] |= FIRST;
    }
    if let Some(last) = records.last_mut() {
        last.payload[0] |= LAST;
    }
    Ok(records)
}

/// Removes the conditions from row writes. The caller has already checked them.
pub(crate) fn changes(rows: Vec<RowWrite>) -> Vec<RowChange> {
    rows.into_iter()
        .map(|write| (write.key, write.value))
        .collect()
}

/// Encodes a record that is an append on its own.
pub(crate) fn encode_single(record: Record) -> Encoded {
    let mut encoded = encode_record(record);
    encoded.payload[0] |= FIRST | LAST;
    encoded
}

/// Returns a payload without effect, which takes the place of a missing record in a replay. The
/// flags of that record are lost, so this one ends its append, and the records before it count.
pub(crate) fn encode_gap(is_first: bool) -> Vec<u8> {
    let mut payload = encode_record(Record::Rows(Vec::new())).payload;
    payload[0] = if is_first { FIRST | LAST } else { LAST };
    payload
}

fn framed(record: Record, kind: u8, body: &[u8]) -> Encoded {
    let mut payload = Vec::with_capacity(2 + body.len());
    payload.extend([0, kind]);
    payload.extend_from_slice(body);
    Encoded { record, payload }
}

fn encode_record(record: Record) -> Encoded {
    let mut body = Vec::new();
    let kind = match &record {
        Record::Accept(_) => unreachable!("chunks are encoded with their split"),
        Record::UndatedOutcomes(list) => {
            outcomes::encode(&mut body, list);
            1
        }
        Record::UndatedCancelAll(cancel) => {
            body.push(VERSION);
            put_cancel(&mut body, cancel);
            2
        }
        Record::Rows(rows) => {
            body.push(VERSION);
            put_rows(&mut body, rows);
            3
        }
        Record::ApplyCancel(instance) => {
            body.push(VERSION);
            varint::put(&mut body, instance.get());
            4
        }
        Record::ApplyRetention(period) => {
            body.push(VERSION);
            varint::put(&mut body, u64::from(*period));
            5
        }
        Record::ImportedStates(states) => {
            imported::put_states(&mut body, states);
            6
        }
        Record::ImportedChanges(account, changes) => {
            imported::put_changes(&mut body, *account, changes);
            7
        }
        Record::Events(account, list) => {
            events::encode(&mut body, *account, list);
            8
        }
        Record::Outcomes(list) => {
            outcomes::encode(&mut body, list);
            9
        }
        Record::CancelAll(cancel) => {
            body.push(VERSION);
            put_cancel(&mut body, cancel);
            10
        }
    };
    framed(record, kind, &body)
}

pub(crate) fn decode(payload: &[u8]) -> Result<(RecordFlags, Record)> {
    let mut reader = Reader::new("log record", payload);
    let flags = reader.byte()?;
    let flags = RecordFlags {
        first: flags & FIRST != 0,
        last: flags & LAST != 0,
    };
    let kind = reader.byte()?;
    let record = match kind {
        0 => Record::Accept(chunk::decode(&mut reader)?),
        1 => Record::UndatedOutcomes(outcomes::decode(&mut reader)?),
        9 => Record::Outcomes(outcomes::decode(&mut reader)?),
        2..=5 | 10 => {
            let version = reader.byte()?;
            if version != VERSION {
                return Err(reader.fault(format!("version {version}")));
            }
            match kind {
                2 => Record::UndatedCancelAll(read_cancel(&mut reader)?),
                10 => Record::CancelAll(read_cancel(&mut reader)?),
                3 => Record::Rows(read_rows(&mut reader)?),
                4 => Record::ApplyCancel(read_instance(&mut reader)?),
                _ => Record::ApplyRetention(reader.small()?),
            }
        }
        6 => Record::ImportedStates(imported::read_states(&mut reader)?),
        7 => {
            let (account, changes) = imported::read_changes(&mut reader)?;
            Record::ImportedChanges(account, changes)
        }
        8 => {
            let (account, events) = events::decode(&mut reader)?;
            Record::Events(account, events)
        }
        _ => return Err(reader.fault(format!("kind {kind}"))),
    };
    Ok((flags, record))
}

pub(crate) fn put_queue(out: &mut Vec<u8>, queue: Queue) {
    match queue {
        Queue::High => out.push(0),
        Queue::Normal => out.push(1),
        Queue::Part(batch) => {
            out.push(2);
            varint::put(out, batch.get());
        }
        Queue::Cohort(batch, cohort) => {
            out.push(3);
            varint::put(out, batch.get());
            out.extend(cohort.0.to_be_bytes());
        }
    }
}

pub(crate) fn read_queue(reader: &mut Reader<'_>) -> Result<Queue> {
    Ok(match reader.byte()? {
        0 => Queue::High,
        1 => Queue::Normal,
        2 => Queue::Part(read_batch(reader)?),
        3 => Queue::Cohort(
            read_batch(reader)?,
            Cohort(u16::from_be_bytes(reader.array()?)),
        ),
        other => return Err(reader.fault(format!("queue {other}"))),
    })
}

fn read_batch(reader: &mut Reader<'_>) -> Result<BatchId> {
    let number = reader.number()?;
    BatchId::new(number).ok_or_else(|| reader.fault("a campaign id out of range"))
}

pub(crate) fn read_instance(reader: &mut Reader<'_>) -> Result<InstanceId> {
    let number = reader.number()?;
    InstanceId::new(number).ok_or_else(|| reader.fault("a number's id out of range"))
}

pub(crate) fn read_account(reader: &mut Reader<'_>) -> Result<AccountId> {
    let number = reader.number()?;
    AccountId::new(number).ok_or_else(|| reader.fault("an account id out of range"))
}

pub(crate) fn read_message(reader: &mut Reader<'_>) -> Result<MessageId> {
    let number = reader.number()?;
    MessageId::new(number).ok_or_else(|| reader.fault("a message id out of range"))
}

pub(crate) fn read_table(reader: &mut Reader<'_>) -> Result<Table> {
    let number = reader.byte()?;
    Table::from_number(number).ok_or_else(|| reader.fault(format!("table {number}")))
}

fn put_cancel(out: &mut Vec<u8>, cancel: &MassCancel) {
    varint::put(out, cancel.account.get());
    varint::put(out, cancel.instance.get());
    varint::put_optional(out, cancel.queue, put_queue);
    varint::put(out, cancel.last.get());
    varint::put_signed(out, cancel.at.as_micros());
    // Earlier versions do not read this far.
    out.extend(cancel.discards.then_some(1));
}

fn read_cancel(reader: &mut Reader<'_>) -> Result<MassCancel> {
    let account = read_account(reader)?;
    let instance = read_instance(reader)?;
    let queue = reader.optional(read_queue)?;
    let last = read_message(reader)?;
    let at = Timestamp::from_micros(reader.signed()?);
    let discards = reader.skip(1);
    Ok(MassCancel {
        account,
        instance,
        queue,
        last,
        at,
        discards,
    })
}

fn put_rows(out: &mut Vec<u8>, rows: &[RowChange]) {
    varint::put(out, rows.len() as u64);
    for (key, value) in rows {
        out.push(key.table as u8);
        varint::put_bytes(out, &key.partition);
        varint::put_bytes(out, &key.sort);
        varint::put_optional(out, value.as_deref(), varint::put_bytes);
    }
}

fn read_rows(reader: &mut Reader<'_>) -> Result<Vec<RowChange>> {
    let count = reader.small()? as usize;
    let mut rows = Vec::with_capacity(count.min(1 << 16));
    for _ in 0..count {
        let key = RowKey::new(read_table(reader)?, reader.bytes()?, reader.bytes()?);
        let value = reader.optional(Reader::bytes)?.map(Vec::from);
        rows.push((key, value));
    }
    Ok(rows)
}

#[cfg(test)]
mod tests;
