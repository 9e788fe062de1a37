//! Holds a queue of rows back while most of the next ones are suspect.
//!
//! A skip is final, and rows can be skipped as fast as they are read. So a group that a nightly job
//! clears and fills again, or a broken import, would otherwise use up a list within seconds.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::Tally;
use crate::time::Timestamp;

/// Number of rows that count as the next ones. A few deleted contacts in a row stop nothing.
pub const SAMPLED_ROWS: usize = 100;

/// How long a queue waits for its contacts to be repaired. Millions are imported in this time.
pub const BRAKE_PATIENCE: Duration = Duration::from_mins(15);

/// Interval at which a waiting queue asks again.
const ASK_AGAIN: Duration = Duration::from_secs(3);

/// A repair counts as finished when no row has come back for this long. Otherwise the queue would
/// go on when half of a group is back, and skip the other half, which may be in a second file.
const REPAIR_PAUSE: Duration = Duration::from_mins(2);

/// A queue that has not asked for this long waits for something else.
const SHOWN_FOR: Duration = Duration::from_mins(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BrakeCause {
    LeftAudience,
    InvalidValues,
    /// The contacts, or the person's earlier messages, cannot be read.
    Unreadable,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Brake {
    cause: BrakeCause,
    asked_at: Timestamp,
    /// Since when most rows are suspect.
    since: Option<Timestamp>,
    suspects: u64,
    /// When their number has last fallen.
    repaired_at: Option<Timestamp>,
}

impl Brake {
    /// Returns the brake of a queue after the verdicts on its next rows. `found` is `None` if the
    /// rows could not be judged.
    pub fn after(before: Option<Self>, found: Option<Tally>, now: Timestamp) -> Option<Self> {
        // A wait that ended with the sending hours says nothing about the next morning.
        let before = before.filter(|brake| now < brake.asked_at + BRAKE_PATIENCE);
        let mut brake = before.unwrap_or(Self {
            cause: BrakeCause::Unreadable,
            asked_at: now,
            since: None,
            suspects: 0,
            repaired_at: None,
        });
        brake.asked_at = now;
        let Some(found) = found else {
            brake.cause = BrakeCause::Unreadable;
            return Some(brake);
        };
        if found.suspects() < brake.suspects {
            brake.repaired_at = Some(now);
        }
        brake.suspects = found.suspects();
        brake.since.get_or_insert(now);
        brake.cause = if (found.invalid + found.unclear) * 2 > brake.suspects {
            BrakeCause::InvalidValues
        } else {
            BrakeCause::LeftAudience
        };
        let is_in_repair = brake.repaired_at.is_some_and(|at| now < at + REPAIR_PAUSE);
        (found.is_mostly_suspect() || (is_in_repair && brake.suspects > 0)).then_some(brake)
    }

    /// Returns until when the queue does not ask again.
    pub fn waits_until(self, now: Timestamp) -> Option<Timestamp> {
        let until = self.asked_at + ASK_AGAIN;
        (self.asked_at..until).contains(&now).then_some(until)
    }

    pub fn cause(self, now: Timestamp) -> Option<BrakeCause> {
        (now < self.asked_at + SHOWN_FOR).then_some(self.cause)
    }

    /// Whether a [check](crate::batch::check) has to end the wait, by skipping rows or by a pause.
    pub fn is_overdue(self) -> bool {
        let has_waited = |since| self.asked_at >= since + BRAKE_PATIENCE;
        self.cause != BrakeCause::Unreadable && self.since.is_some_and(has_waited)
    }
}
