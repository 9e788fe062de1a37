//! Binary format of message states: status, attempts, times and failure.
//!
//! A message needs a few bytes. Consecutive messages without outcomes share one entry.

use zajil_model::message::lifecycle::{CountedDays, MessageState, Status};
use zajil_model::reports::results::{MessageResult, MessageResults};
use zajil_model::time::Timestamp;
use zajil_storage::Result;

use crate::codec::outcomes::{
    put_days_later, put_failure, put_result, read_days_later, read_failure, read_result,
};
use crate::codec::varint::{self, Reader};

/// Stored instead of a status. Begins a run of messages without outcomes.
const RUN: u8 = 15;

/// Stored instead of a status. The days on which a message counts follow, and then its state.
const DATED: u8 = 14;

/// Stored instead of a status, and before [`DATED`]: the message has a changed text.
const TEXT_CHANGED: u8 = 13;

/// Flag: the channel reported the failure, or a cancelled row is discarded.
const BY_CHANNEL: u8 = 16;

/// Flag: a failure follows.
const FAILURE: u8 = 32;

/// Flag: an attempt without an outcome was followed by another attempt, so the message may have
/// been sent.
const DOUBTFUL: u8 = 64;

/// Flag: the number of forgiven attempts follows. These attempts do not count towards the maximum
/// number of attempts.
const FORGIVEN: u8 = 128;

/// Flag beside those of the six times: the channel holds the message back.
const HELD_BACK: u8 = 64;

/// Flag beside it: results follow.
const RESULTS: u8 = 128;

/// Encodes times relative to `base`.
pub(crate) fn encode(out: &mut Vec<u8>, states: &[MessageState], base: Timestamp) {
    let untouched = MessageState::default();
    let mut rest = states;
    while let Some(state) = rest.first() {
        let run = rest.iter().take_while(|state| **state == untouched).count();
        if run > 0 {
            out.push(RUN);
            varint::put(out, run as u64);
            rest = &rest[run..];
        } else {
            encode_one(out, state, base);
            rest = &rest[1..];
        }
    }
}

fn times(state: &MessageState) -> [Option<Timestamp>; 6] {
    [
        state.first_attempt_at,
        state.next_at,
        state.sent_at,
        state.delivered_at,
        state.read_at,
        state.ended_at,
    ]
}

fn encode_one(out: &mut Vec<u8>, state: &MessageState, base: Timestamp) {
    if state.has_changed_text {
        out.push(TEXT_CHANGED);
    }
    if !state.days.is_day_of_acceptance() {
        out.push(DATED);
        put_days_later(out, state.days.sent);
        put_days_later(out, state.days.billed);
    }
    let mut head = state.status as u8;
    if state.by_channel || state.discarded {
        head |= BY_CHANNEL;
    }
    if state.failure.is_some() {
        head |= FAILURE;
    }
    if state.doubtful {
        head |= DOUBTFUL;
    }
    if state.forgiven > 0 {
        head |= FORGIVEN;
    }
    let times = times(state);
    let present = (0..6).fold(0_u8, |bits, i| bits | u8::from(times[i].is_some()) << i);
    let held_back = if state.held_back { HELD_BACK } else { 0 };
    let results = if state.results == MessageResults::default() {
        0
    } else {
        RESULTS
    };
    out.extend([head, state.attempts, present | held_back | results]);
    let mut from = base.as_micros();
    for time in times.into_iter().flatten() {
        varint::put_signed(out, time.as_micros() - from);
        from = time.as_micros();
    }
    if let Some(why) = state.failure {
        put_failure(out, why);
    }
    if state.forgiven > 0 {
        out.push(state.forgiven);
    }
    if results != 0 {
        put_results(out, state.results);
    }
}

fn put_results(out: &mut Vec<u8>, results: MessageResults) {
    varint::put_signed(out, results.replied_at().unwrap_or_default().as_seconds());
    out.push(results.all().count() as u8);
    for result in results.all() {
        put_result(out, result);
        if let MessageResult::LastTap { .. } = result {
            let tapped_at = results.time_for(result).unwrap_or_default();
            varint::put_signed(out, tapped_at.as_seconds());
        }
    }
}

fn read_results(reader: &mut Reader<'_>) -> Result<MessageResults> {
    let (mut results, at) = (
        MessageResults::default(),
        Timestamp::from_seconds(reader.signed()?),
    );
    for _ in 0..reader.byte()? {
        match read_result(reader)? {
            tap @ MessageResult::LastTap { .. } => {
                results.add(tap, Timestamp::from_seconds(reader.signed()?));
            }
            result => results.add(result, at),
        }
    }
    Ok(results)
}

pub(crate) fn decode(
    reader: &mut Reader<'_>,
    count: usize,
    base: Timestamp,
) -> Result<Vec<MessageState>> {
    let mut states = Vec::with_capacity(count);
    while states.len() < count {
        let head = reader.byte()?;
        if head == RUN {
            let run = reader.number()? as usize;
            if run == 0 || run > count - states.len() {
                return Err(reader.fault("a run that is too long"));
            }
            states.resize(states.len() + run, MessageState::default());
        } else {
            states.push(decode_one(reader, head, base)?);
        }
    }
    Ok(states)
}

fn decode_one(reader: &mut Reader<'_>, mut head: u8, base: Timestamp) -> Result<MessageState> {
    let (has_changed_text, mut days) = (head == TEXT_CHANGED, CountedDays::default());
    if has_changed_text {
        head = reader.byte()?;
    }
    if head == DATED {
        (days.sent, days.billed) = (read_days_later(reader)?, read_days_later(reader)?);
        head = reader.byte()?;
    }
    let status = Status::from_number(head & 15).ok_or_else(|| reader.fault("a status"))?;
    let attempts = reader.byte()?;
    let present = reader.byte()?;
    let mut times = [None; 6];
    let mut from = base.as_micros();
    for (i, time) in times.iter_mut().enumerate() {
        if present & 1 << i != 0 {
            from = from.wrapping_add(reader.signed()?);
            *time = Some(Timestamp::from_micros(from));
        }
    }
    let failure = if head & FAILURE != 0 {
        Some(read_failure(reader)?)
    } else {
        None
    };
    let forgiven = if head & FORGIVEN != 0 {
        reader.byte()?
    } else {
        0
    };
    let [
        first_attempt_at,
        next_at,
        sent_at,
        delivered_at,
        read_at,
        ended_at,
    ] = times;
    Ok(MessageState {
        status,
        attempts,
        forgiven,
        doubtful: head & DOUBTFUL != 0,
        by_channel: head & BY_CHANNEL != 0 && status != Status::Cancelled,
        discarded: head & BY_CHANNEL != 0 && status == Status::Cancelled,
        held_back: present & HELD_BACK != 0,
        has_changed_text,
        failure,
        first_attempt_at,
        next_at,
        sent_at,
        delivered_at,
        read_at,
        ended_at,
        days,
        results: if present & RESULTS == 0 {
            MessageResults::default()
        } else {
            read_results(reader)?
        },
    })
}
