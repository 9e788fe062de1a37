//! Binary format of message states and change feed entries from an import.

use zajil_model::id::{AccountId, MessageId};
use zajil_model::message::lifecycle::MessageState;
use zajil_storage::Result;

use super::varint::{self, Reader};
use super::{read_account, read_message};
use crate::projection::feed::{self, FeedEntry};
use crate::projection::state;

const VERSION: u8 = 1;

/// To keep the times short, encodes them relative to the time of the message id.
pub(super) fn put_states(out: &mut Vec<u8>, states: &[(MessageId, MessageState)]) {
    out.push(VERSION);
    varint::put(out, states.len() as u64);
    for (id, state) in states {
        varint::put(out, id.get());
        state::encode(out, &[*state], id.tick().time());
    }
}

pub(super) fn read_states(reader: &mut Reader<'_>) -> Result<Vec<(MessageId, MessageState)>> {
    check(reader)?;
    let count = reader.small()? as usize;
    let mut states = Vec::with_capacity(count.min(1 << 16));
    for _ in 0..count {
        let id = read_message(reader)?;
        let state = state::decode(reader, 1, id.tick().time())?;
        states.extend(state.into_iter().map(|state| (id, state)));
    }
    Ok(states)
}

pub(super) fn put_changes(out: &mut Vec<u8>, account: AccountId, changes: &[FeedEntry]) {
    out.push(VERSION);
    varint::put(out, account.get());
    out.extend(feed::encode(changes));
}

pub(super) fn read_changes(reader: &mut Reader<'_>) -> Result<(AccountId, Vec<FeedEntry>)> {
    check(reader)?;
    let account = read_account(reader)?;
    Ok((account, feed::decode(reader.rest())?))
}

fn check(reader: &mut Reader<'_>) -> Result<()> {
    match reader.byte()? {
        VERSION => Ok(()),
        other => Err(reader.fault(format!("version {other}"))),
    }
}
