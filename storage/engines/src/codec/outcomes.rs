//! Binary format of outcomes: attempts, acks, refusals and other events of messages.
//!
//! Outcomes are the most frequent records. To keep them short, the id and the time of each are
//! stored as differences from the previous outcome.

use zajil_model::id::MessageId;
use zajil_model::message::lifecycle::{DaysLater, MessageEvent, Outcome};
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::reports::results::{Amount, ButtonKey, Charge, Currency, MessageResult, Money};
use zajil_model::time::Timestamp;
use zajil_storage::Result;

use super::varint::{self, Reader};

const VERSION: u8 = 1;

pub(super) fn encode(out: &mut Vec<u8>, outcomes: &[Outcome]) {
    out.reserve(4 + outcomes.len() * 12);
    out.push(VERSION);
    varint::put(out, outcomes.len() as u64);
    let (mut id, mut at) = (0_i64, 0_i64);
    for outcome in outcomes {
        varint::put_signed(out, outcome.id.get() as i64 - id);
        varint::put_signed(out, outcome.at.as_micros() - at);
        (id, at) = (outcome.id.get() as i64, outcome.at.as_micros());
        put_event(out, outcome.event, at);
    }
}

fn put_event(out: &mut Vec<u8>, event: MessageEvent, at: i64) {
    match event {
        MessageEvent::Attempt(n) => out.extend([0, n]),
        MessageEvent::Refused {
            failure: why,
            retry_at,
        } => {
            out.push(1);
            put_failure(out, why);
            varint::put_signed(out, retry_at.as_micros() - at);
        }
        MessageEvent::Scheduled(due) => {
            out.push(2);
            varint::put_signed(out, due.as_micros() - at);
        }
        MessageEvent::Due => out.push(3),
        MessageEvent::Acked => out.push(4),
        MessageEvent::Delivered => out.push(5),
        MessageEvent::Read => out.push(6),
        MessageEvent::Rejected(why) => {
            out.push(7);
            put_failure(out, why);
        }
        MessageEvent::Failed(why) => {
            out.push(8);
            put_failure(out, why);
        }
        MessageEvent::Expired => out.push(9),
        MessageEvent::Cancelled => out.push(10),
        MessageEvent::Suppressed => out.push(11),
        MessageEvent::Unknown => out.push(12),
        MessageEvent::HeldBack => out.push(13),
        MessageEvent::Discarded => out.push(15),
        MessageEvent::TextChanged => out.push(17),
        MessageEvent::Dated { sent, billed } => {
            out.push(16);
            varint::put_optional(out, sent, put_days_later);
            varint::put_optional(out, billed, put_days_later);
        }
        MessageEvent::Result(result) => {
            out.push(14);
            put_result(out, result);
        }
    }
}

pub(crate) fn put_result(out: &mut Vec<u8>, result: MessageResult) {
    match result {
        MessageResult::Replied => out.push(0),
        MessageResult::OptedOut => out.push(1),
        MessageResult::Tapped(button) => {
            out.push(2);
            out.extend(button.0.get().to_be_bytes());
        }
        MessageResult::Billed(charge) => {
            out.push(3);
            out.extend(charge.to_bytes());
        }
        MessageResult::LastTap { first, last } => {
            out.push(4);
            out.extend(first.0.get().to_be_bytes());
            out.extend(last.0.get().to_be_bytes());
        }
        MessageResult::Cost(charge, cost) => {
            out.push(5);
            out.extend(charge.to_bytes());
            put_money(out, cost);
        }
        MessageResult::Wrote => out.push(6),
        MessageResult::Clicked => out.push(7),
        MessageResult::Converted => out.push(8),
        MessageResult::ConvertedByToken => out.push(9),
        MessageResult::Revenue(sum) => {
            out.push(10);
            put_money(out, sum);
        }
        MessageResult::Reacted => out.push(11),
    }
}

fn put_money(out: &mut Vec<u8>, money: Money) {
    out.extend(money.currency.0.get().to_be_bytes());
    varint::put(out, money.amount().millionths());
}

pub(crate) fn read_result(reader: &mut Reader<'_>) -> Result<MessageResult> {
    Ok(match reader.byte()? {
        0 => MessageResult::Replied,
        1 => MessageResult::OptedOut,
        2 => MessageResult::Tapped(read_button(reader)?),
        3 => MessageResult::Billed(Charge::from_bytes(reader.array()?)),
        4 => MessageResult::LastTap {
            first: read_button(reader)?,
            last: read_button(reader)?,
        },
        5 => MessageResult::Cost(Charge::from_bytes(reader.array()?), read_money(reader)?),
        6 => MessageResult::Wrote,
        7 => MessageResult::Clicked,
        8 => MessageResult::Converted,
        9 => MessageResult::ConvertedByToken,
        10 => MessageResult::Revenue(read_money(reader)?),
        11 => MessageResult::Reacted,
        kind => return Err(reader.fault(format!("result {kind}"))),
    })
}

fn read_money(reader: &mut Reader<'_>) -> Result<Money> {
    let letters = u16::from_be_bytes(reader.array()?).try_into();
    let currency = Currency(letters.map_err(|_| reader.fault("currency 0"))?);
    Ok(Money::new(
        Amount::from_millionths(reader.number()?),
        currency,
    ))
}

fn read_button(reader: &mut Reader<'_>) -> Result<ButtonKey> {
    let key = u16::from_be_bytes(reader.array()?).try_into();
    Ok(ButtonKey(key.map_err(|_| reader.fault("button 0"))?))
}

pub(crate) fn put_days_later(out: &mut Vec<u8>, days: DaysLater) {
    varint::put(out, days.0.into());
}

pub(crate) fn read_days_later(reader: &mut Reader<'_>) -> Result<DaysLater> {
    let days = u16::try_from(reader.number()?);
    days.map(DaysLater)
        .map_err(|_| reader.fault("too many days"))
}

pub(crate) fn put_failure(out: &mut Vec<u8>, failure: Failure) {
    out.push(failure.reason as u8);
    varint::put(out, u64::from(failure.code));
}

pub(crate) fn read_failure(reader: &mut Reader<'_>) -> Result<Failure> {
    let number = reader.byte()?;
    let reason =
        Reason::from_number(number).ok_or_else(|| reader.fault(format!("reason {number}")))?;
    let code = reader.small()?;
    Ok(Failure { reason, code })
}

pub(super) fn decode(reader: &mut Reader<'_>) -> Result<Vec<Outcome>> {
    let version = reader.byte()?;
    if version != VERSION {
        return Err(reader.fault(format!("version {version}")));
    }
    let count = reader.small()? as usize;
    let mut outcomes = Vec::with_capacity(count.min(1 << 16));
    let (mut id, mut at) = (0_i64, 0_i64);
    for _ in 0..count {
        id = id.wrapping_add(reader.signed()?);
        at = at.wrapping_add(reader.signed()?);
        let number = u64::try_from(id).ok().and_then(MessageId::new);
        let id = number.ok_or_else(|| reader.fault("an id out of range"))?;
        let event = read_event(reader, at)?;
        outcomes.push(Outcome {
            id,
            at: Timestamp::from_micros(at),
            event,
        });
    }
    Ok(outcomes)
}

fn read_event(reader: &mut Reader<'_>, at: i64) -> Result<MessageEvent> {
    Ok(match reader.byte()? {
        0 => MessageEvent::Attempt(reader.byte()?),
        1 => {
            let failure = read_failure(reader)?;
            let retry_at = Timestamp::from_micros(at.wrapping_add(reader.signed()?));
            MessageEvent::Refused { failure, retry_at }
        }
        2 => MessageEvent::Scheduled(Timestamp::from_micros(at.wrapping_add(reader.signed()?))),
        3 => MessageEvent::Due,
        4 => MessageEvent::Acked,
        5 => MessageEvent::Delivered,
        6 => MessageEvent::Read,
        7 => MessageEvent::Rejected(read_failure(reader)?),
        8 => MessageEvent::Failed(read_failure(reader)?),
        9 => MessageEvent::Expired,
        10 => MessageEvent::Cancelled,
        11 => MessageEvent::Suppressed,
        12 => MessageEvent::Unknown,
        13 => MessageEvent::HeldBack,
        14 => MessageEvent::Result(read_result(reader)?),
        15 => MessageEvent::Discarded,
        16 => MessageEvent::Dated {
            sent: reader.optional(read_days_later)?,
            billed: reader.optional(read_days_later)?,
        },
        17 => MessageEvent::TextChanged,
        kind => return Err(reader.fault(format!("event {kind}"))),
    })
}
