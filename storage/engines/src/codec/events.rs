//! Binary format of the events for the change feed.
//!
//! Each event is stored as its difference from the one before, so a run of replies needs about six
//! bytes for each.

use zajil_model::id::AccountId;
use zajil_model::time::Timestamp;
use zajil_storage::{Blob, LoggedEvent, Result};

use super::read_account;
use super::varint::{self, Reader};

const VERSION: u8 = 1;

pub(super) fn encode(out: &mut Vec<u8>, account: AccountId, events: &[LoggedEvent]) {
    out.push(VERSION);
    varint::put(out, account.get());
    varint::put(out, events.len() as u64);
    let mut before = None;
    for event in events {
        put_event(out, before.replace(event), event);
    }
}

pub(super) fn decode(reader: &mut Reader<'_>) -> Result<(AccountId, Vec<LoggedEvent>)> {
    let version = reader.byte()?;
    if version != VERSION {
        return Err(reader.fault(format!("version {version}")));
    }
    let account = read_account(reader)?;
    let mut events = Vec::new();
    for _ in 0..reader.small()? {
        events.push(read_event(reader, events.last())?);
    }
    Ok((account, events))
}

pub(crate) fn put_event(out: &mut Vec<u8>, before: Option<&LoggedEvent>, event: &LoggedEvent) {
    let (at, body) = parts(before);
    let pairs = body.iter().zip(&event.body.0);
    let shared = pairs.take_while(|(one, other)| one == other).count();
    varint::put_signed(out, event.at.as_micros().wrapping_sub(at));
    varint::put(out, shared as u64);
    varint::put_bytes(out, &event.body.0[shared..]);
}

pub(crate) fn read_event(
    reader: &mut Reader<'_>,
    before: Option<&LoggedEvent>,
) -> Result<LoggedEvent> {
    let (at, body) = parts(before);
    let at = Timestamp::from_micros(at.wrapping_add(reader.signed()?));
    let shared = body.get(..reader.small()? as usize);
    let shared = shared.ok_or_else(|| reader.fault("the beginning of an event"))?;
    let body = Blob([shared, reader.bytes()?].concat());
    Ok(LoggedEvent { at, body })
}

fn parts(event: Option<&LoggedEvent>) -> (i64, &[u8]) {
    event.map_or((0, &[]), |event| (event.at.as_micros(), &event.body.0))
}
