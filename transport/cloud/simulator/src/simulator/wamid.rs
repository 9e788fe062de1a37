//! Message ids in Meta's format: `wamid.` and the base64 of the person's address and a random token.
//!
//! A message has two ids with the same token: one with the phone number, and one with the user id.

use std::hash::{BuildHasher, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::dice::mix;

/// The byte that says who wrote a message.
const BUSINESS: u8 = 0x11;
const PERSON: u8 = 0x12;

/// Generator of message ids. It starts at a random number, so that ids stay unique if several runs
/// write to the same ledger file.
#[derive(Debug)]
pub(crate) struct Wamids(AtomicU64);

impl Wamids {
    pub(crate) fn new() -> Self {
        Self(AtomicU64::new(RandomState::new().hash_one("wamid")))
    }

    /// Returns the id of a new message to a phone number or a user id.
    pub(crate) fn next(&self, address: &str) -> Box<str> {
        self.written_by(BUSINESS, address)
    }

    /// Returns the id of a new message that a person has written.
    pub(crate) fn next_inbound(&self, address: &str) -> Box<str> {
        self.written_by(PERSON, address)
    }

    fn written_by(&self, side: u8, address: &str) -> Box<str> {
        // `mix` is a bijection, so the ids of a run are unique.
        let token = format!("3A{:016X}", mix(self.0.fetch_add(1, Ordering::Relaxed)));
        encode(
            address,
            &[&[side, 0x18, 0x12][..], token.as_bytes(), &[0]].concat(),
        )
    }
}

/// Returns the form of an id that has another address. `None` if the id is not in Meta's format.
pub(crate) fn with_address(id: &str, address: &str) -> Option<Box<str>> {
    let bytes = STANDARD.decode(id.strip_prefix("wamid.")?).ok()?;
    let [0x1C, 0x18, length, rest @ ..] = &bytes[..] else {
        return None;
    };
    Some(encode(address, rest.get(usize::from(*length) + 3..)?))
}

/// `shared` is the end of the id, which both forms have.
fn encode(address: &str, shared: &[u8]) -> Box<str> {
    let (address, kind) = match address.strip_prefix('+') {
        Some(digits) => (digits, 0x02),
        None => (address, 0x14),
    };
    let length = u8::try_from(address.len()).unwrap_or(u8::MAX);
    let parts = [
        &[0x1C, 0x18, length][..],
        address.as_bytes(),
        &[0x15, kind, 0],
        shared,
    ];
    format!("wamid.{}", STANDARD.encode(parts.concat())).into()
}
