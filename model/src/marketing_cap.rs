//! The marketing cap: how many marketing messages one person gets from an account in some days.
//!
//! A message takes one of its person's *places* before it is sent, and gives it back if it has
//! certainly not arrived. So whatever is lost on the way leaves a person below the cap.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::clock_watch::is_ahead;
use crate::id::MessageId;
use crate::lifecycle::{MessageState, Status};
use crate::problem::{self, Problem};
use crate::time::Timestamp;

/// Highest cap: a message every day of a month. Each place is stored.
pub const MAX_MESSAGES: u8 = 31;

/// Longest period: a quarter of a year.
pub const MAX_DAYS: u8 = 92;

/// Time in which a message may be submitted after it has asked for a place. Later it asks again.
pub const USE_WITHIN: Duration = Duration::from_secs(60);

/// Maximum number of messages of a queue that ask together. They need about 40 database requests.
pub const MAX_GROUP: usize = 640;

/// Time for which a queue takes places ahead. Places that it takes earlier would lie idle, while
/// other batches skip their people.
const AHEAD: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MarketingCap {
    pub messages: u8,
    pub days: u8,
}

/// A message that counts for a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// Hash of one of their addresses.
    pub person: u64,
    pub message: MessageId,
    /// The message is not submitted after this time, from which its days count.
    pub use_by: Timestamp,
}

impl Place {
    pub fn is_ahead(&self, now: Timestamp) -> bool {
        is_ahead(self.use_by - USE_WITHIN, now)
    }
}

impl MarketingCap {
    pub fn counts(self, place: &Place, now: Timestamp) -> bool {
        place.use_by + Duration::from_secs(u64::from(self.days) * 86_400) > now
    }

    /// Whether a person with these places gets no further message.
    pub fn is_reached<'a>(self, places: impl Iterator<Item = &'a Place>, now: Timestamp) -> bool {
        places.filter(|place| self.counts(place, now)).count() >= self.messages.into()
    }
}

impl FromStr for MarketingCap {
    type Err = Problem;

    fn from_str(text: &str) -> Result<Self, Problem> {
        let number = |text: &str, max| {
            text.parse()
                .ok()
                .filter(|number| (1..=max).contains(number))
        };
        let read = || {
            let (messages, days) = text.strip_suffix('d')?.split_once('/')?;
            Some(Self {
                messages: number(messages, MAX_MESSAGES)?,
                days: number(days, MAX_DAYS)?,
            })
        };
        read().ok_or_else(|| problem::not_a_cap(MAX_MESSAGES, MAX_DAYS))
    }
}

impl fmt::Display for MarketingCap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}d", self.messages, self.days)
    }
}

/// Whether a message has ended, and has certainly not reached its person.
pub const fn frees_place(state: &MessageState) -> bool {
    !state.doubtful
        && matches!(
            state.status,
            Status::Failed | Status::Expired | Status::Cancelled | Status::Suppressed
        )
}

/// Returns how many messages of a queue ask together, if its last group of `last` has lasted this
/// long. That follows every limit of its speed, and none has to be known.
pub fn group_size(last: usize, lasted: Duration) -> usize {
    let factor = AHEAD.div_duration_f64(lasted).min(4.0);
    ((last as f64 * factor) as usize).clamp(1, MAX_GROUP)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn misspelt_cap_is_refused() {
        assert_eq!(
            "2/7d".parse(),
            Ok(MarketingCap {
                messages: 2,
                days: 7
            })
        );
        for wrong in [
            "2/7", "2", "0/7d", "2/0d", "2/7h", "32/7d", "2/93d", "-1/7d", "1.5/7d", "",
        ] {
            assert_eq!(
                wrong.parse::<MarketingCap>(),
                Err(problem::not_a_cap(MAX_MESSAGES, MAX_DAYS)),
                "{wrong}"
            );
        }
    }

    #[test]
    fn groups_follow_the_speed_of_their_queue() {
        let sizes =
            [0, 500, 10_000, 900_000].map(|millis| group_size(100, Duration::from_millis(millis)));
        assert_eq!(sizes, [400, 200, 10, 1]);
        assert_eq!(group_size(MAX_GROUP, Duration::ZERO), MAX_GROUP);
    }
}
