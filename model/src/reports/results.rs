//! What became of a sent message beside its status: replies, button taps, opt-outs, clicks,
//! purchases and charges.

mod attribution;
mod bill;
mod charge;
mod conversion;
mod money;
mod price_history;
mod prices;
mod reach;

use std::collections::BTreeMap;
use std::num::{NonZeroU16, NonZeroU32};

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;
pub use attribution::{REPLY_WITHIN, may_be_answered};
pub use bill::{Bill, BillLine};
pub use charge::{Charge, PriceCategory};
pub use conversion::{
    AttributedBy, CONVERSION_WITHIN, ConversionKind, MAX_EVENT_LEAD, MAX_VALUE_DIGITS,
    may_have_led_to, parse_value,
};
pub use money::{Currency, Money};
pub use price_history::{EarlierPrices, MAX_DAYS_AHEAD, MAX_EARLIER_PRICES, Prices};
pub use prices::{Amount, MAX_PRICES, PriceList};
pub use reach::{AttemptCounts, not_reached};

/// Maximum number of different buttons that are counted. A carousel has up to 20.
const MAX_BUTTONS: usize = 32;

/// Number of counts from which no further pair of a first and a last tap is added. The buttons of
/// a real template give far fewer pairs.
const MAX_COUNTS: usize = 2 * MAX_BUTTONS * MAX_BUTTONS;

/// Number of counts from which no further sum of reported amounts is begun, so that the price list
/// applies instead. It leaves room for every category and country in three currencies.
const MAX_COUNTS_WITH_SUMS: usize = MAX_COUNTS + 4 * MAX_PRICES;

/// A message has at most one of each kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum MessageResult {
    Replied,
    OptedOut,
    Tapped(ButtonKey),
    Billed(Charge),
    /// The button that was tapped last, beside the one of `Tapped`. Unlike the other results, a
    /// later one replaces it. Stored from format 5 on, so earlier taps have only `Tapped`.
    LastTap {
        first: ButtonKey,
        last: ButtonKey,
    },
    /// The amount that the channel has reported for a billed message. It implies `Billed`.
    Cost(Charge, Money),
    /// A reply that is no tap, reaction or opt-out.
    Wrote,
    /// A reaction, a vote, or a tap on something other than a button of the template.
    Reacted,
    Clicked,
    Converted,
    /// A purchase has named the token of the message. It implies `Converted`.
    ConvertedByToken,
    /// The sum of all purchases so far. A higher sum replaces it, so sums can arrive repeatedly and
    /// in any order. A message has only the currency of its first sum.
    Revenue(Money),
}

impl MessageResult {
    /// Returns the result of a status that says that its message costs money.
    pub const fn billed(charge: Charge, cost: Option<Money>) -> Self {
        match cost {
            Some(cost) => Self::Cost(charge, cost),
            None => Self::Billed(charge),
        }
    }

    pub const fn is_charge(self) -> bool {
        matches!(self, Self::Billed(_) | Self::Cost(..))
    }

    fn amount(self) -> Amount {
        match self {
            Self::Cost(_, money) | Self::Revenue(money) => money.amount(),
            _ => Amount::default(),
        }
    }

    const fn with_amount(self, amount: Amount) -> Self {
        match self {
            Self::Cost(charge, cost) => Self::Cost(charge, Money::new(amount, cost.currency)),
            Self::Revenue(sum) => Self::Revenue(Money::new(amount, sum.currency)),
            other => other,
        }
    }

    fn less(self, part: Self) -> Self {
        let [all, part] = [self, part].map(|result| result.amount().millionths());
        self.with_amount(Amount::from_millionths(all.saturating_sub(part)))
    }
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

/// The first result of each kind and the last tap, in 40 bytes: every message in memory has them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MessageResults {
    /// Seconds since 1970, which last until 2106. As bytes, they need no padding.
    replied_at: [u8; 4],
    pub opted_out: bool,
    /// The first tap that has arrived.
    pub button: Option<ButtonKey>,
    pub charge: Option<Charge>,
    /// The first amount that the channel has reported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost: Option<Money>,
    /// With its time, in the form of `replied_at`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    last_tap: Option<(ButtonKey, [u8; 4])>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    wrote: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    reacted: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub clicked: bool,
    /// `Token` if any purchase has named the token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub converted: Option<AttributedBy>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revenue: Option<Money>,
}

impl MessageResults {
    pub fn add(&mut self, result: MessageResult, at: Timestamp) {
        match result {
            MessageResult::Replied => {
                let first = self.replied_at().map_or(at, |before| before.min(at));
                self.replied_at = seconds_of(first);
            }
            MessageResult::OptedOut => self.opted_out = true,
            MessageResult::Tapped(button) => self.button = self.button.or(Some(button)),
            MessageResult::Billed(charge) => self.charge = self.charge.or(Some(charge)),
            MessageResult::Cost(charge, cost) => {
                self.charge = self.charge.or(Some(charge));
                self.cost = self.cost.or(Some(cost));
            }
            // Taps can arrive in any order. Of two in the same second, the later arrival counts.
            MessageResult::LastTap { first, last } => {
                self.button = self.button.or(Some(first));
                if self
                    .last_tap
                    .is_none_or(|(_, before)| before <= seconds_of(at))
                {
                    self.last_tap = Some((last, seconds_of(at)));
                }
            }
            MessageResult::Wrote => self.wrote = true,
            MessageResult::Reacted => self.reacted = true,
            MessageResult::Clicked => self.clicked = true,
            MessageResult::Converted => {
                self.converted = self.converted.or(Some(AttributedBy::Recipient));
            }
            MessageResult::ConvertedByToken => self.converted = Some(AttributedBy::Token),
            MessageResult::Revenue(sum) => {
                let is_replaced = |before: Money| before.currency == sum.currency && before < sum;
                if self.revenue.is_none_or(is_replaced) {
                    self.revenue = Some(sum);
                }
            }
        }
    }

    pub fn replied_at(self) -> Option<Timestamp> {
        time_of(self.replied_at)
    }

    /// Returns the button that was tapped last. If only the first tap is known, it is that one.
    pub fn last_button(self) -> Option<ButtonKey> {
        self.last_tap.map(|(button, _)| button).or(self.button)
    }

    /// Returns the time with which one of [`Self::all`] must be added to give the same results
    /// again.
    pub fn time_for(self, result: MessageResult) -> Option<Timestamp> {
        match result {
            MessageResult::LastTap { .. } => time_of(self.last_tap?.1),
            _ => self.replied_at(),
        }
    }

    pub fn all(self) -> impl Iterator<Item = MessageResult> {
        let taps = self.button.zip(self.last_tap);
        let cost = self.charge.zip(self.cost);
        let is_by_token = self.converted == Some(AttributedBy::Token);
        let all = [
            self.replied_at().map(|_| MessageResult::Replied),
            self.opted_out.then_some(MessageResult::OptedOut),
            self.button.map(MessageResult::Tapped),
            self.charge.map(MessageResult::Billed),
            taps.map(|(first, (last, _))| MessageResult::LastTap { first, last }),
            cost.map(|(charge, cost)| MessageResult::Cost(charge, cost)),
            self.wrote.then_some(MessageResult::Wrote),
            self.reacted.then_some(MessageResult::Reacted),
            self.clicked.then_some(MessageResult::Clicked),
            self.converted.map(|_| MessageResult::Converted),
            is_by_token.then_some(MessageResult::ConvertedByToken),
            self.revenue.map(MessageResult::Revenue),
        ];
        all.into_iter().flatten()
    }

    pub fn since(self, earlier: Self) -> impl Iterator<Item = MessageResult> {
        self.all()
            .filter(move |result| earlier.all().all(|other| other != *result))
    }
}

/// Numbers of messages by result.
///
/// Every message can have a different reported amount. So all messages of one charge and currency
/// share one [`MessageResult::Cost`], whose amount is their sum. Likewise, each currency has one
/// [`MessageResult::Revenue`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ResultCounts(BTreeMap<MessageResult, u64>);

impl ResultCounts {
    pub fn add(&mut self, mut result: MessageResult, count: u64) {
        if matches!(result, MessageResult::Cost(..) | MessageResult::Revenue(_)) {
            return self.add_amount(result, count);
        }
        if matches!(result, MessageResult::Tapped(_))
            && self.of(result) == 0
            && self.taps().count() >= MAX_BUTTONS
        {
            result = MessageResult::Tapped(ButtonKey(NonZeroU16::MIN));
        }
        let is_pair = matches!(result, MessageResult::LastTap { .. });
        if !is_pair || self.0.len() < MAX_COUNTS || self.of(result) > 0 {
            *self.0.entry(result).or_default() += count;
        }
    }

    /// Takes back a result of so many messages. An amount in it is their sum.
    pub fn remove(&mut self, result: MessageResult, count: u64) {
        let (key, rest) = match result {
            MessageResult::Cost(..) | MessageResult::Revenue(_) => match self.sum_like(result) {
                Some(sum) => (sum, sum.less(result)),
                None => return,
            },
            other => (other, other),
        };
        if let Some(before) = self.0.remove(&key).filter(|before| *before > count) {
            self.0.insert(rest, before - count);
        }
    }

    /// Takes back the results of some of the counted messages.
    pub fn remove_all(&mut self, part: &Self) {
        for (result, count) in part.all() {
            self.remove(result, count);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn add_all(&mut self, other: &Self) {
        other
            .all()
            .for_each(|(result, count)| self.add(result, count));
    }

    /// Like [`Self::add_all`], but leaves out what the recipients have done.
    pub fn add_charges(&mut self, other: &Self) {
        for (result, count) in other.all().filter(|(result, _)| result.is_charge()) {
            self.add(result, count);
        }
    }

    pub fn of(&self, result: MessageResult) -> u64 {
        self.0.get(&result).copied().unwrap_or(0)
    }

    pub fn all(&self) -> impl Iterator<Item = (MessageResult, u64)> {
        self.0.iter().map(|(result, count)| (*result, *count))
    }

    /// Returns the number of messages with a reply that is no tap, reaction or opt-out.
    ///
    /// Before format 7, that was not recorded. If the counts include such messages, the result is
    /// an estimate: who has replied in none of the other ways counts as having written.
    pub fn written_replies(&self) -> u64 {
        let taps: u64 = self.taps().map(|(_, count)| count).sum();
        let others = taps + self.of(MessageResult::OptedOut) + self.of(MessageResult::Reacted);
        let estimate = self.of(MessageResult::Replied).saturating_sub(others);
        estimate.max(self.of(MessageResult::Wrote))
    }

    pub fn taps(&self) -> impl Iterator<Item = (ButtonKey, u64)> {
        self.all().filter_map(|(result, count)| match result {
            MessageResult::Tapped(button) => Some((button, count)),
            _ => None,
        })
    }

    /// Returns the numbers of messages by the button that was tapped last.
    pub fn last_taps(&self) -> impl Iterator<Item = (ButtonKey, u64)> {
        let mut counts = BTreeMap::from_iter(self.taps());
        for (result, count) in self.all() {
            if let MessageResult::LastTap { first, last } = result {
                let of_first = counts.entry(first).or_default();
                *of_first = of_first.saturating_sub(count);
                *counts.entry(last).or_default() += count;
            }
        }
        counts.into_iter().filter(|(_, count)| *count > 0)
    }

    pub fn charges(&self) -> impl Iterator<Item = (Charge, u64)> {
        self.all().filter_map(|(result, count)| match result {
            MessageResult::Billed(charge) => Some((charge, count)),
            _ => None,
        })
    }

    /// Returns the number of messages that cost something.
    pub fn billed(&self) -> u64 {
        self.charges().map(|(_, count)| count).sum()
    }

    fn reported_costs(&self) -> impl Iterator<Item = BillLine> {
        self.all().filter_map(|(result, count)| match result {
            MessageResult::Cost(charge, sum) => Some(BillLine::reported(charge, count, sum)),
            _ => None,
        })
    }

    /// Returns the stored sum to which the amount in a result belongs.
    fn sum_like(&self, result: MessageResult) -> Option<MessageResult> {
        let lowest = result.less(result);
        let (sum, _) = self.0.range(lowest..).next()?;
        (sum.less(*sum) == lowest).then_some(*sum)
    }

    fn add_amount(&mut self, mut result: MessageResult, mut count: u64) {
        if let Some(sum) = self.sum_like(result) {
            count += self.0.remove(&sum).unwrap_or_default();
            result = result.with_amount([result.amount(), sum.amount()].into_iter().sum());
        } else if result.is_charge() && self.0.len() >= MAX_COUNTS_WITH_SUMS {
            return;
        }
        self.0.insert(result, count);
    }
}

/// The bytes are big-endian, so they compare as the times do.
fn seconds_of(time: Timestamp) -> [u8; 4] {
    (time.as_seconds().clamp(1, u32::MAX.into()) as u32).to_be_bytes()
}

fn time_of(seconds: [u8; 4]) -> Option<Timestamp> {
    let seconds = NonZeroU32::new(u32::from_be_bytes(seconds))?;
    Some(Timestamp::from_seconds(seconds.get().into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn yes_and_no() -> [ButtonKey; 2] {
        ["Yes", "No"].map(ButtonKey::of)
    }

    #[test]
    fn tap_that_arrives_late_does_not_become_the_last() {
        let ([yes, no], mut results) = (yes_and_no(), MessageResults::default());

        for (last, second) in [(no, 300), (yes, 255)] {
            let tap = MessageResult::LastTap { first: no, last };
            results.add(tap, Timestamp::from_seconds(second));
        }

        assert_eq!(results.last_button(), Some(no));
    }

    #[test]
    fn removing_a_part_leaves_the_amounts_of_the_rest() {
        let counted = |messages: u64, dollars: &str| {
            let charge = Charge::new(PriceCategory::Marketing, None);
            let sum = Money::reported(dollars, "USD").unwrap();
            let mut counts = ResultCounts::default();
            counts.add(MessageResult::Billed(charge), messages);
            counts.add(MessageResult::Cost(charge, sum), messages);
            counts.add(MessageResult::Revenue(sum), messages);
            counts
        };
        let mut rest = counted(5, "0.50");

        rest.remove_all(&counted(2, "0.15"));

        assert_eq!(rest, counted(3, "0.35"));
    }

    #[test]
    fn results_of_a_message_stay_small() {
        assert!(size_of::<MessageResults>() <= 40);
    }

    #[test]
    fn written_replies_of_earlier_versions_are_estimated() {
        let mut counts = ResultCounts::default();
        counts.add(MessageResult::Replied, 10);
        counts.add(MessageResult::Tapped(ButtonKey::of("Yes")), 6);
        counts.add(MessageResult::OptedOut, 1);
        assert_eq!(counts.written_replies(), 3);

        counts.add(MessageResult::Wrote, 5);
        assert_eq!(counts.written_replies(), 5);
    }

    #[test]
    fn rows_without_a_last_tap_count_with_their_first() {
        let ([yes, no], mut counts) = (yes_and_no(), ResultCounts::default());
        counts.add(MessageResult::Tapped(yes), 31);
        counts.add(MessageResult::Tapped(no), 2);

        for (last, rows) in [(yes, 20), (no, 3)] {
            counts.add(MessageResult::LastTap { first: yes, last }, rows);
        }

        let last = BTreeMap::from_iter(counts.last_taps());
        assert_eq!(last, [(yes, 28), (no, 5)].into());
    }
}
