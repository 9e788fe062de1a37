//! Entries of the search index: what they are hashed from, and their binary format.

use zajil_model::id::{AccountId, MessageId};
use zajil_model::message::{Chunk, Message};
use zajil_model::people::address::Address;
use zajil_storage::{ListFilter, Result};

use crate::codec::varint::{self, Reader};

const VERSION: u8 = 1;

/// Something that a message is found by.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Term<'a> {
    /// A person, under every notation of their number.
    Recipient(&'a Address),
    ClientRef(&'a str),
}

impl<'a> Term<'a> {
    /// Returns the terms of a filter. The recipient comes first, because it has fewer matches if a
    /// whole campaign shares a `client_ref`.
    pub(crate) fn of(filter: &'a ListFilter) -> impl Iterator<Item = Self> {
        let recipient = filter.recipient.as_ref().map(Self::Recipient);
        let client_ref = filter.client_ref.as_deref().map(Self::ClientRef);
        recipient.into_iter().chain(client_ref)
    }

    pub(crate) fn matches(self, message: &Message) -> bool {
        match self {
            Self::Recipient(address) => person(address) == person(&message.recipient),
            Self::ClientRef(name) => message.client_ref.as_deref() == Some(name),
        }
    }

    /// Returns the stored hash, which must never change. It includes the account, so that a term
    /// that is frequent in one account does not slow down the searches of another. With 32 bits, a
    /// search reads one foreign message for every 4 billion entries.
    pub(super) fn hash(self, account: AccountId) -> u32 {
        (self.long_hash(account) >> 32) as u32
    }

    /// Also stored. With 64 bits, no two people are expected to share one.
    pub(crate) fn long_hash(self, account: AccountId) -> u64 {
        let value = match self {
            Self::Recipient(address) => person(address).stable_hash(),
            Self::ClientRef(name) => u64::from(crc32c::crc32c(name.as_bytes())) | 1 << 63,
        };
        mix(mix(account.get()) ^ value)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    pub(super) hash: u32,
    pub(super) id: MessageId,
}

/// Visits the entries of a chunk's messages.
pub(super) fn each_of(chunk: &Chunk, mut visit: impl FnMut(Entry)) {
    for (index, message) in (0..).zip(&chunk.messages) {
        let entry = |term: Term<'_>| Entry {
            hash: term.hash(chunk.account),
            id: chunk.first.plus(index),
        };
        visit(entry(Term::Recipient(&message.recipient)));
        if let Some(name) = &message.client_ref {
            visit(entry(Term::ClientRef(name)));
        }
    }
}

/// Encodes a row. An entry needs four bytes for its hash and about three for its id.
pub(super) fn encode(entries: &[Entry]) -> Vec<u8> {
    let mut out = Vec::with_capacity(16 + entries.len() * 8);
    out.push(VERSION);
    let mut last = 0;
    for entry in entries {
        out.extend(entry.hash.to_be_bytes());
        varint::put_signed(&mut out, entry.id.get() as i64 - last);
        last = entry.id.get() as i64;
    }
    out
}

/// Visits the entries of a row.
pub(super) fn decode(row: &[u8], mut visit: impl FnMut(Entry)) -> Result<()> {
    let mut reader = Reader::versioned("search index", VERSION, row)?;
    let mut last = 0_i64;
    while !reader.is_empty() {
        let hash = u32::from_be_bytes(reader.array()?);
        last = last.wrapping_add(reader.signed()?);
        let id = MessageId::new(last as u64).ok_or_else(|| reader.fault("an id out of range"))?;
        visit(Entry { hash, id });
    }
    Ok(())
}

/// Scatters the bits of a number (SplitMix64).
pub(super) const fn mix(mut number: u64) -> u64 {
    number = (number ^ (number >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    number = (number ^ (number >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    number ^ (number >> 31)
}

/// Returns the same address for all notations of a number.
fn person(address: &Address) -> Address {
    let key = address.phone().map(|phone| phone.opt_out_key().into());
    key.unwrap_or_else(|| address.clone())
}
