//! The short forms that addresses and their consents have in memory. They are never stored.

use super::OptOutState;
use crate::people::address::Address;
use crate::people::phone::Phone;

/// Above the key of every address.
pub(super) const END: u8 = u8::MAX;

/// Above the keys of phone numbers, and below those of user ids.
pub(super) const USERS: u8 = 1;

/// A digit shares its byte with a digit after it. So it has ten codes for these pairs, and one each
/// for lower and for higher characters after it, which keep the order.
const DIGIT_CODES: u8 = 12;

/// What the codes of the characters above the digits add to ASCII.
const ABOVE_DIGITS: u8 = 10 * (DIGIT_CODES - 1);

/// A second in a field of a consent. Channels report whole seconds, which leave a small remainder.
pub(super) const SECOND: u64 = 2_000_000;

/// Returns bytes that sort like the addresses. Those of phone numbers begin with 0.
pub(super) fn key(address: &Address) -> Vec<u8> {
    let text = address.sort_key();
    if address.phone().is_some() {
        return text;
    }
    let (mut rest, mut key) = (
        text.iter().copied().peekable(),
        Vec::with_capacity(text.len()),
    );
    while let Some(character) = rest.next() {
        key.push(match character {
            ..b'0' => character,
            b'0'..=b'9' => {
                let after = match rest.next_if(u8::is_ascii_digit) {
                    Some(digit) => digit - b'0' + 1,
                    None if rest.peek() > Some(&b'9') => DIGIT_CODES - 1,
                    None => 0,
                };
                b'0' + (character - b'0') * DIGIT_CODES + after
            }
            _ => character + ABOVE_DIGITS,
        });
    }
    key
}

pub(super) fn address(key: &[u8]) -> Option<Address> {
    if key.first() == Some(&0) {
        return Phone::from_number(u64::from_be_bytes(key.try_into().ok()?)).map(Address::Phone);
    }
    let mut text = Vec::new();
    for &code in key {
        match code
            .checked_sub(b'0')
            .map(|code| (code / DIGIT_CODES, code % DIGIT_CODES))
        {
            None => text.push(code),
            Some((10.., _)) => text.push(code - ABOVE_DIGITS),
            Some((digit, after @ 1..=10)) => text.extend([b'0' + digit, b'0' + after - 1]),
            Some((digit, _)) => text.push(b'0' + digit),
        }
    }
    Address::parse(std::str::from_utf8(&text).ok()?).ok()
}

/// Writes two numbers in LEB128 for each field that is set: its index with its part of a second,
/// and the bits in which its seconds differ from those of the field before.
pub(super) fn value(mut consent: OptOutState) -> Vec<u8> {
    let (mut bytes, mut before) = (Vec::new(), 0);
    for (index, field) in (0_u64..)
        .zip(consent.fields())
        .filter(|(_, field)| **field != 0)
    {
        let seconds = *field / SECOND;
        for mut number in [(*field % SECOND) << 4 | index, seconds ^ before] {
            while number >= 0x80 {
                bytes.push(number as u8 | 0x80);
                number >>= 7;
            }
            bytes.push(number as u8);
        }
        before = seconds;
    }
    bytes
}

pub(super) fn consent(value: &[u8]) -> OptOutState {
    let number = |bytes: &[u8]| {
        bytes
            .iter()
            .rfold(0_u64, |high, byte| high << 7 | u64::from(byte & 0x7f))
    };
    let mut numbers = value.split_inclusive(|byte| *byte < 0x80).map(number);
    let (mut consent, mut seconds) = (OptOutState::default(), 0);
    while let Some((first, difference)) = numbers.next().zip(numbers.next()) {
        seconds ^= difference;
        *consent.fields()[(first & 15) as usize] = seconds * SECOND + (first >> 4);
    }
    consent
}
