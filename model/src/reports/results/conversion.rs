//! Clicks and purchases, which the sender's site reports, and the revenue that they add up to.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::attribution::CLOCK_SLACK;
use super::{Amount, MessageResult, MessageResults, Money, ResultCounts};
use crate::message::lifecycle::MessageState;
use crate::message::{Message, Purpose, Queue};
use crate::time::Timestamp;

/// Time after a delivery in which an event that names only the person counts for the row.
pub const CONVERSION_WITHIN: Duration = Duration::from_secs(7 * 86_400);

/// How far the clock of a site may be ahead. More is usually a local time that is written as UTC.
pub const MAX_EVENT_LEAD: Duration = Duration::from_mins(5);

/// Digits before the point of a value. That is enough for a car in rupiah or dong.
pub const MAX_VALUE_DIGITS: usize = 12;

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    pub enum ConversionKind {
        #[default]
        Clicked => "clicked",
        Converted => "converted",
    }
}

crate::listed_enum! {
    /// How an event has found its message.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum AttributedBy {
        Token => "token",
        Recipient => "recipient",
    }
}

impl ConversionKind {
    /// Returns the result that an event gives its message, apart from the revenue.
    pub const fn result(self, by: AttributedBy) -> MessageResult {
        match (self, by) {
            (Self::Clicked, _) => MessageResult::Clicked,
            (Self::Converted, AttributedBy::Recipient) => MessageResult::Converted,
            (Self::Converted, AttributedBy::Token) => MessageResult::ConvertedByToken,
        }
    }
}

/// Reads the value of a purchase. It is rounded to millionths, because sites add up prices in
/// floating point.
pub fn parse_value(text: &str) -> Option<Amount> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
    let is_digits = |part: &str| part.bytes().all(|byte| byte.is_ascii_digit());
    if whole.len() > MAX_VALUE_DIGITS || !is_digits(whole) || !is_digits(fraction) {
        return None;
    }
    let whole = Amount::rounded(1.0)?.times(whole.parse().ok()?);
    let fraction = Amount::rounded(format!("0.{fraction}0").parse().ok()?)?;
    Some([whole, fraction].into_iter().sum())
}

/// Returns when a message was delivered, if an event at `event_at` that names only its recipient
/// can count for it. Of several such messages, the one that was delivered last gets the event.
pub fn may_have_led_to(
    queue: Queue,
    message: &Message,
    state: &MessageState,
    event_at: Timestamp,
) -> Option<Timestamp> {
    let purpose = message.purpose.unwrap_or(Purpose::default_for(queue));
    let is_marketing_row = queue.batch().is_some() && purpose == Purpose::Marketing;
    // A receipt for the reading can come without one for the delivery, or before it.
    let delivered_at = state.delivered_at.into_iter().chain(state.read_at).min()?;
    let is_in_time =
        delivered_at <= event_at + CLOCK_SLACK && event_at.since(delivered_at) <= CONVERSION_WITHIN;
    (is_marketing_row && is_in_time).then_some(delivered_at)
}

impl MessageResults {
    pub const fn has_conversions(self) -> bool {
        self.clicked || self.converted.is_some() || self.revenue.is_some()
    }

    /// Adds the results of one event of the site. A purchase in a second currency is not counted,
    /// so it adds none.
    pub fn add_event(&mut self, results: &[MessageResult], at: Timestamp) {
        let kept = self.revenue;
        let is_other_currency = |result: &MessageResult| match (result, kept) {
            (MessageResult::Revenue(sum), Some(kept)) => sum.currency != kept.currency,
            _ => false,
        };
        if !results.iter().any(is_other_currency) {
            for result in results {
                self.add(*result, at);
            }
        }
    }

    /// Adds the clicks and purchases of another message of the same row. Like a message, a row has
    /// revenue in only one currency.
    pub fn add_conversions(&mut self, other: Self) {
        self.clicked |= other.clicked;
        if self.converted != Some(AttributedBy::Token) {
            self.converted = other.converted.or(self.converted);
        }
        self.revenue = match (self.revenue, other.revenue) {
            (Some(own), Some(more)) if own.currency == more.currency => {
                Some(own.plus(more.amount()))
            }
            (own, more) => own.or(more),
        };
    }
}

impl ResultCounts {
    /// Returns one sum for each currency, in the order of the alphabet.
    pub fn revenue(&self) -> Vec<Money> {
        let sums = self.all().filter_map(|(result, _)| match result {
            MessageResult::Revenue(sum) => Some(sum),
            _ => None,
        });
        sums.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::Currency;
    use super::*;
    use crate::id::BatchId;

    fn revenue(value: &str, currency: &str) -> MessageResult {
        let currency = Currency::parse(currency).unwrap();
        MessageResult::Revenue(Money::new(parse_value(value).unwrap(), currency))
    }

    /// Counts as a store does: it adds what is new in a message, and takes back what was replaced.
    fn sums(messages: &[&[MessageResult]]) -> Vec<String> {
        let mut counts = ResultCounts::default();
        for events in messages {
            let mut results = MessageResults::default();
            for event in *events {
                let before = results;
                results.add(*event, Timestamp::default());
                results.since(before).for_each(|new| counts.add(new, 1));
                before.since(results).for_each(|old| counts.remove(old, 1));
            }
        }
        counts.revenue().iter().map(Money::to_string).collect()
    }

    #[test]
    fn highest_total_of_a_message_counts_in_any_order() {
        let [first, both] = [revenue("10", "SAR"), revenue("25.5", "SAR")];

        let all = sums(&[&[first, both, both], &[both, first], &[first]]);

        assert_eq!(all, ["61.00 SAR"]);
    }

    #[test]
    fn currencies_are_never_added() {
        let [riyals, dollars] = [revenue("10", "SAR"), revenue("30", "USD")];

        let all = sums(&[&[dollars], &[riyals, dollars], &[dollars]]);

        assert_eq!(all, ["10.00 SAR", "60.00 USD"]);
    }

    #[test]
    fn values_may_be_large_or_inexact() {
        let read = |text| parse_value(text).map(|value| value.to_string());

        assert_eq!(read("999999999999.99").unwrap(), "999999999999.99");
        assert_eq!(read("59.970000000000006").unwrap(), "59.97");
        assert_eq!(read("0.99999999").unwrap(), "1.00");
        for wrong in ["", ".", "-5", "+5", "1e3", "1,50", "1.5.0", "1000000000000"] {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn event_counts_for_marketing_rows_of_seven_days() {
        let at = Timestamp::from_seconds(1_800_000_000);
        let (row, minute) = (
            Queue::Part(BatchId::new(1).unwrap()),
            Duration::from_secs(60),
        );
        let json = r#"{"to": 966501234567, "p": {"text": "Sale"}}"#;
        let offer: Message = serde_json::from_str(json).unwrap();
        let notice = Message {
            purpose: Some(Purpose::Service),
            ..offer.clone()
        };
        let read = MessageState {
            read_at: Some(at),
            ..MessageState::default()
        };
        let sent = MessageState {
            sent_at: Some(at),
            ..MessageState::default()
        };

        for (queue, message, state, event_at, expected) in [
            (row, &offer, read, at + CONVERSION_WITHIN, Some(at)),
            (row, &offer, read, at + CONVERSION_WITHIN + minute, None),
            (row, &offer, read, at - minute, None),
            (row, &offer, sent, at, None),
            (row, &notice, read, at, None),
            (Queue::Normal, &offer, read, at, None),
        ] {
            assert_eq!(may_have_led_to(queue, message, &state, event_at), expected);
        }
    }
}
