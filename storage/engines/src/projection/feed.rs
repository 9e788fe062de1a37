//! Stored rows of the change feed: the items of each stream of an account, by log position.

use std::ops::ControlFlow;

use zajil_model::id::{AccountId, MessageId};
use zajil_model::message::lifecycle::Status;
use zajil_model::time::Timestamp;
use zajil_storage::query::{Cursor, StatusChange};
use zajil_storage::{FeedItem, FeedKey, FeedStream, Result};

use super::{key, load};
use crate::codec::events::{put_event, read_event};
use crate::codec::varint::{self, Reader};
use crate::kv::{Direction, KeyRange, Kv, KvSpace};

/// First byte of a row of statuses.
const STATUSES: u8 = 1;

/// First byte of a row of events.
const EVENTS: u8 = 2;

/// Maximum number of changes in a row, so that a page reads little more than it returns.
pub(super) const ROW_CHANGES: usize = 512;

pub(crate) type FeedEntry = (Cursor, FeedItem);

/// Returns the stream of the first item.
pub(crate) fn stream_of(changes: &[FeedEntry]) -> FeedStream {
    let first = changes.first().map(|(_, item)| item.stream());
    first.unwrap_or(FeedStream::Statuses)
}

pub(crate) fn is_one_stream(changes: &[FeedEntry]) -> bool {
    let stream = stream_of(changes);
    changes.iter().all(|(_, item)| item.stream() == stream)
}

/// Encodes items of one stream.
pub(crate) fn encode(changes: &[FeedEntry]) -> Vec<u8> {
    let mut out = Vec::with_capacity(4 + changes.len() * 12);
    out.push(match stream_of(changes) {
        FeedStream::Statuses => STATUSES,
        FeedStream::Events => EVENTS,
    });
    varint::put(&mut out, changes.len() as u64);
    let (mut record, mut id, mut at, mut before) = (0_u64, 0_i64, 0_i64, None);
    for (cursor, item) in changes {
        varint::put(&mut out, cursor.record.wrapping_sub(record));
        varint::put(&mut out, u64::from(cursor.within));
        record = cursor.record;
        match item {
            FeedItem::Status(change) => {
                varint::put_signed(&mut out, change.id.get() as i64 - id);
                varint::put_signed(&mut out, change.at.as_micros() - at);
                out.push(change.status as u8);
                (id, at) = (change.id.get() as i64, change.at.as_micros());
            }
            FeedItem::Event(event) => put_event(&mut out, before.replace(event), event),
        }
    }
    out
}

pub(crate) fn decode(bytes: &[u8]) -> Result<Vec<FeedEntry>> {
    let mut reader = Reader::new("change feed", bytes);
    let kind = reader.byte()?;
    if kind != STATUSES && kind != EVENTS {
        return Err(reader.fault("unknown version"));
    }
    let count = reader.small()? as usize;
    let mut changes: Vec<FeedEntry> = Vec::with_capacity(count.min(ROW_CHANGES));
    let mut record = 0_u64;
    for _ in 0..count {
        record = record.wrapping_add(reader.number()?);
        let within = reader.small()?;
        let item = match changes.last().map(|(_, before)| before) {
            Some(FeedItem::Status(before)) => read_status(&mut reader, Some(before))?,
            Some(FeedItem::Event(before)) => {
                FeedItem::Event(read_event(&mut reader, Some(before))?)
            }
            None if kind == STATUSES => read_status(&mut reader, None)?,
            None => FeedItem::Event(read_event(&mut reader, None)?),
        };
        changes.push((Cursor { record, within }, item));
    }
    Ok(changes)
}

fn read_status(reader: &mut Reader<'_>, before: Option<&StatusChange>) -> Result<FeedItem> {
    let (id, at) = before.map_or((0, 0), |change| {
        (change.id.get() as i64, change.at.as_micros())
    });
    let id = u64::try_from(id.wrapping_add(reader.signed()?));
    let id = id.ok().and_then(MessageId::new);
    let id = id.ok_or_else(|| reader.fault("an id out of range"))?;
    let at = Timestamp::from_micros(at.wrapping_add(reader.signed()?));
    let status = Status::from_number(reader.byte()?).ok_or_else(|| reader.fault("a status"))?;
    Ok(FeedItem::Status(StatusChange { id, status, at }))
}

/// Reads at most `limit` items of a stream, from `from` (inclusive) to `below` (exclusive).
pub(crate) fn read<K: Kv>(
    kv: &K,
    feed: FeedKey,
    from: Cursor,
    below: Option<Cursor>,
    limit: usize,
) -> Result<Vec<FeedEntry>> {
    let all = key::feeds(feed);
    let mut start = all.from.clone();
    let before = crate::kv::after_prefix(&key::feed(feed, from.record, from.within));
    let range = KeyRange {
        from: all.from,
        to: before,
    };
    kv.scan(KvSpace::Main, &range, Direction::Down, &mut |key, _| {
        start = key.to_vec();
        ControlFlow::Break(())
    })?;
    let mut changes: Vec<FeedEntry> = Vec::new();
    let mut fault = None;
    let is_in_range = |cursor: Cursor| cursor >= from && below.is_none_or(|below| cursor < below);
    kv.scan(
        KvSpace::Main,
        &KeyRange {
            from: start,
            to: all.to,
        },
        Direction::Up,
        &mut |_, value| {
            match decode(value) {
                Ok(row) => {
                    changes.extend(row.into_iter().filter(|(cursor, _)| is_in_range(*cursor)))
                }
                Err(error) => fault = Some(error),
            }
            let done = changes.len() >= limit
                || fault.is_some()
                || below
                    .is_some_and(|below| changes.last().is_some_and(|(last, _)| *last >= below));
            if done {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        },
    )?;
    changes.truncate(limit);
    fault.map_or(Ok(changes), Err)
}

/// Returns every account with statuses. Needs one short scan per account.
pub(crate) fn accounts<K: Kv>(kv: &K) -> Result<Vec<AccountId>> {
    let mut accounts = Vec::new();
    let mut range = key::all_statuses();
    loop {
        let mut next = None;
        kv.scan(KvSpace::Main, &range, Direction::Up, &mut |key, _| {
            next = Some(key::read_feed(key));
            ControlFlow::Break(())
        })?;
        let Some(next) = next else {
            return Ok(accounts);
        };
        let (account, _) = next.ok_or_else(|| load::corrupt("change feed"))?;
        accounts.push(account);
        range.from = key::feeds(FeedStream::Statuses.of(account)).to;
    }
}

/// Expired rows of a stream.
#[derive(Debug, Default)]
pub(crate) struct ExpiredEntries {
    pub(crate) keys: Vec<Vec<u8>>,
    /// Log position at which the next remaining row begins; `None` if no row remains.
    pub(crate) next: Option<u64>,
    /// Whether `limit` was reached and more rows have expired.
    pub(crate) is_cut: bool,
}

/// Finds at most `limit` rows of a stream, from record `first` on, whose changes are all older
/// than record `below`. Rows are ordered, so this reads only one row more than it returns.
pub(crate) fn outdated<K: Kv>(
    kv: &K,
    feed: FeedKey,
    first: u64,
    below: u64,
    limit: usize,
) -> Result<ExpiredEntries> {
    let mut expired = ExpiredEntries::default();
    let mut fault = None;
    let range = KeyRange {
        from: key::feed(feed, first, 0),
        to: key::feeds(feed).to,
    };
    kv.scan(KvSpace::Main, &range, Direction::Up, &mut |key, value| {
        let begins = key::read_feed(key).map(|(_, begins)| begins);
        match (begins, decode(value)) {
            (None, _) => fault = Some(load::corrupt("change feed")),
            (_, Err(error)) => fault = Some(error),
            (Some(begins), Ok(row)) => {
                let is_old = row.iter().all(|(cursor, _)| cursor.record < below);
                if is_old && expired.keys.len() < limit {
                    expired.keys.push(key.to_vec());
                    return ControlFlow::Continue(());
                }
                expired.is_cut = is_old;
                expired.next = Some(begins);
            }
        }
        ControlFlow::Break(())
    })?;
    fault.map_or(Ok(expired), Err)
}
