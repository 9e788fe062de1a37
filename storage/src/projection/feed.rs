//! Change feed: status changes of the messages of each account, ordered by log position.

use std::ops::ControlFlow;

use zajil_model::id::{AccountId, MessageId};
use zajil_model::lifecycle::Status;
use zajil_model::time::Timestamp;

use super::{key, load};
use crate::StoreError;
use crate::codec::varint::{self, Reader};
use crate::kv::{Direction, KeyRange, Kv, KvSpace};
use crate::query::{Cursor, StatusChange};

const VERSION: u8 = 1;

/// Maximum number of changes in a row, so that a page reads little more than it returns.
pub(super) const ROW_CHANGES: usize = 512;

/// Maximum number of unread rows for a reader that counts as near the end of the feed. A flush
/// writes a row every few seconds, and such readers poll at least every two seconds.
const NEWEST_ROWS: usize = 3;

pub(crate) type FeedEntry = (Cursor, StatusChange);

pub(crate) fn encode(changes: &[FeedEntry]) -> Vec<u8> {
    let mut out = Vec::with_capacity(4 + changes.len() * 12);
    out.push(VERSION);
    varint::put(&mut out, changes.len() as u64);
    let (mut record, mut id, mut at) = (0_u64, 0_i64, 0_i64);
    for (cursor, change) in changes {
        varint::put(&mut out, cursor.record.wrapping_sub(record));
        varint::put(&mut out, u64::from(cursor.within));
        varint::put_signed(&mut out, change.id.get() as i64 - id);
        varint::put_signed(&mut out, change.at.as_micros() - at);
        out.push(change.status as u8);
        (record, id, at) = (cursor.record, change.id.get() as i64, change.at.as_micros());
    }
    out
}

pub(crate) fn decode(bytes: &[u8]) -> Result<Vec<FeedEntry>, StoreError> {
    let mut reader = Reader::new("change feed", bytes);
    if reader.byte()? != VERSION {
        return Err(reader.fault("unknown version"));
    }
    let count = reader.small()? as usize;
    let mut changes = Vec::with_capacity(count.min(ROW_CHANGES));
    let (mut record, mut id, mut at) = (0_u64, 0_i64, 0_i64);
    for _ in 0..count {
        record = record.wrapping_add(reader.number()?);
        let within = reader.small()?;
        id = id.wrapping_add(reader.signed()?);
        at = at.wrapping_add(reader.signed()?);
        let message = u64::try_from(id).ok().and_then(MessageId::new);
        let message = message.ok_or_else(|| reader.fault("an id out of range"))?;
        let status = Status::from_number(reader.byte()?).ok_or_else(|| reader.fault("a status"))?;
        let at = Timestamp::from_micros(at);
        changes.push((
            Cursor { record, within },
            StatusChange {
                id: message,
                status,
                at,
            },
        ));
    }
    Ok(changes)
}

/// Reads at most `limit` changes of an account, from `from` (inclusive) to `below` (exclusive).
pub(crate) fn read<K: Kv>(
    kv: &K,
    account: AccountId,
    from: Cursor,
    below: Option<Cursor>,
    limit: usize,
) -> Result<Vec<FeedEntry>, StoreError> {
    let all = key::feeds(account);
    let mut start = all.from.clone();
    let before = crate::kv::after_prefix(&key::feed(account, from.record, from.within));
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

/// Reads the changes of an account from `from` (inclusive) to `below` (exclusive), if they are in
/// the newest rows. Otherwise returns `None`. Needs one scan; [`read`] needs two.
pub(crate) fn read_newest<K: Kv>(
    kv: &K,
    account: AccountId,
    from: Cursor,
    below: Option<Cursor>,
) -> Result<Option<Vec<FeedEntry>>, StoreError> {
    let first = key::feed(account, from.record, from.within);
    let (mut rows, mut is_cut) = (Vec::new(), false);
    let all = key::feeds(account);
    kv.scan(KvSpace::Main, &all, Direction::Down, &mut |key, value| {
        is_cut = rows.len() == NEWEST_ROWS;
        if is_cut {
            return ControlFlow::Break(());
        }
        rows.push(value.to_vec());
        // A row that begins at `from` or before is the oldest one with changes in the range.
        if key <= first.as_slice() {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    })?;
    if is_cut {
        return Ok(None);
    }
    let is_in_range = |cursor: Cursor| cursor >= from && below.is_none_or(|below| cursor < below);
    let mut changes = Vec::new();
    for row in rows.iter().rev() {
        let row = decode(row)?.into_iter();
        changes.extend(row.filter(|(cursor, _)| is_in_range(*cursor)));
    }
    Ok(Some(changes))
}

/// Returns every account with changes. Needs one short scan per account.
pub(crate) fn accounts<K: Kv>(kv: &K) -> Result<Vec<AccountId>, StoreError> {
    let mut accounts = Vec::new();
    let mut range = key::all_feeds();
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
        range.from = key::feeds(account).to;
    }
}

/// Expired rows of an account's feed.
#[derive(Debug, Default)]
pub(crate) struct ExpiredEntries {
    pub(crate) keys: Vec<Vec<u8>>,
    /// Log position at which the next remaining row begins; `None` if no row remains.
    pub(crate) next: Option<u64>,
    /// Whether `limit` was reached and more rows have expired.
    pub(crate) is_cut: bool,
}

/// Finds at most `limit` rows of an account, from record `first` on, whose changes are all older
/// than record `below`. Rows are ordered, so this reads only one row more than it returns.
pub(crate) fn outdated<K: Kv>(
    kv: &K,
    account: AccountId,
    first: u64,
    below: u64,
    limit: usize,
) -> Result<ExpiredEntries, StoreError> {
    let mut expired = ExpiredEntries::default();
    let mut fault = None;
    let range = KeyRange {
        from: key::feed(account, first, 0),
        to: key::feeds(account).to,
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
