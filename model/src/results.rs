//! What became of a sent message beside its status: replies, button taps, opt-outs and charges.

mod attribution;
mod charge;
mod prices;

use std::collections::BTreeMap;
use std::num::{NonZeroU16, NonZeroU32};

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;
pub use attribution::{REPLY_WITHIN, may_be_answered};
pub use charge::{Charge, PriceCategory};
pub use prices::{Amount, MAX_PRICES, Prices};

/// Maximum number of different buttons that are counted. A carousel has up to 20.
const MAX_BUTTONS: usize = 32;

/// A message has at most one of each kind. Stored from format 3 on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum MessageResult {
    Replied,
    OptedOut,
    Tapped(ButtonKey),
    Billed(Charge),
}

/// A hash of the label of a button, which is too long to be kept with each message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ButtonKey(pub NonZeroU16);

impl ButtonKey {
    /// FNV-1a. It is stored, so it must never change.
    pub fn of(label: &str) -> Self {
        let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
        let hash = label.trim().bytes().fold(0x811C_9DC5, step);
        Self(NonZeroU16::new((hash ^ (hash >> 16)) as u16).unwrap_or(NonZeroU16::MIN))
    }
}

/// The first result of each kind, in ten bytes: every message in memory has them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MessageResults {
    /// Seconds since 1970, which last until 2106. As bytes, they need no padding.
    replied_at: [u8; 4],
    pub opted_out: bool,
    pub button: Option<ButtonKey>,
    pub charge: Option<Charge>,
}

impl MessageResults {
    pub fn add(&mut self, result: MessageResult, at: Timestamp) {
        match result {
            MessageResult::Replied => {
                let first = self.replied_at().map_or(at, |before| before.min(at));
                self.replied_at =
                    (first.as_seconds().clamp(1, u32::MAX.into()) as u32).to_be_bytes();
            }
            MessageResult::OptedOut => self.opted_out = true,
            MessageResult::Tapped(button) => self.button = self.button.or(Some(button)),
            MessageResult::Billed(charge) => self.charge = self.charge.or(Some(charge)),
        }
    }

    pub fn replied_at(self) -> Option<Timestamp> {
        let seconds = NonZeroU32::new(u32::from_be_bytes(self.replied_at))?;
        Some(Timestamp::from_seconds(seconds.get().into()))
    }

    pub fn all(self) -> impl Iterator<Item = MessageResult> {
        let all = [
            self.replied_at().map(|_| MessageResult::Replied),
            self.opted_out.then_some(MessageResult::OptedOut),
            self.button.map(MessageResult::Tapped),
            self.charge.map(MessageResult::Billed),
        ];
        all.into_iter().flatten()
    }

    pub fn since(self, earlier: Self) -> impl Iterator<Item = MessageResult> {
        self.all()
            .filter(move |result| earlier.all().all(|other| other != *result))
    }
}

/// Numbers of messages by result.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ResultCounts(BTreeMap<MessageResult, u64>);

impl ResultCounts {
    pub fn add(&mut self, mut result: MessageResult, count: u64) {
        if matches!(result, MessageResult::Tapped(_))
            && self.of(result) == 0
            && self.taps().count() >= MAX_BUTTONS
        {
            result = MessageResult::Tapped(ButtonKey(NonZeroU16::MIN));
        }
        *self.0.entry(result).or_default() += count;
    }

    pub fn add_all(&mut self, other: &Self) {
        other
            .all()
            .for_each(|(result, count)| self.add(result, count));
    }

    pub fn of(&self, result: MessageResult) -> u64 {
        self.0.get(&result).copied().unwrap_or(0)
    }

    pub fn all(&self) -> impl Iterator<Item = (MessageResult, u64)> {
        self.0.iter().map(|(result, count)| (*result, *count))
    }

    pub fn taps(&self) -> impl Iterator<Item = (ButtonKey, u64)> {
        self.all().filter_map(|(result, count)| match result {
            MessageResult::Tapped(button) => Some((button, count)),
            _ => None,
        })
    }

    pub fn charges(&self) -> impl Iterator<Item = (Charge, u64)> {
        self.all().filter_map(|(result, count)| match result {
            MessageResult::Billed(charge) => Some((charge, count)),
            _ => None,
        })
    }
}
