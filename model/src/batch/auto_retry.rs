//! Decides when a finished batch retries, by itself, the rows that its channel has declined.
//!
//! The retry is created only when it is due, because the channel reports many failures after the
//! batch has finished. Until then, the batch stores nothing but the time.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::BatchRules;
use super::retry::{MAX_LIMITED_GENERATION, RetryOf};
use crate::message::Purpose;
use crate::problem::{self, Problem};
use crate::time::Timestamp;

/// Time from the end of a batch to its automatic retry: the wait that Meta asks for.
pub const RETRY_AFTER: Duration = Duration::from_hours(24);

/// How much longer the retry waits for rows that were declined after the end. Most such reports
/// come within seconds. The rows of later ones get a retry of their own.
const PATIENCE: Duration = Duration::from_hours(1);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AutoRetry {
    Planned {
        at: Timestamp,
        /// What has prevented the last attempt.
        obstacle: Option<Problem>,
    },
    Cancelled,
    /// Zajil does not make the retry, for this reason.
    Refused(Problem),
}

/// The declined rows of a finished batch that no attempt has taken yet.
#[derive(Clone, Copy, Debug)]
pub struct DeclinedWaits {
    pub finished_at: Timestamp,
    /// When unsent rows of the batch and of its retries expire.
    pub end_at: Option<Timestamp>,
    /// Whether the wait of at least one row is over.
    pub has_due_rows: bool,
    /// When the wait of the last row is over.
    pub last_due_at: Timestamp,
}

/// A message that Zajil has tried to send to the person of a row.
#[derive(Clone, Copy, Debug)]
pub struct PastMessage {
    pub attempted_at: Timestamp,
    pub purpose: Purpose,
    /// Whether it is the row itself, or one of its copies.
    pub is_of_row: bool,
}

/// Returns whether other marketing was attempted after the last attempt of a row.
pub fn is_overtaken(messages: impl Iterator<Item = PastMessage>) -> bool {
    let counted = messages.filter(|past| past.is_of_row || past.purpose == Purpose::Marketing);
    let last = counted.max_by_key(|past| (past.attempted_at, past.is_of_row));
    last.is_some_and(|past| !past.is_of_row)
}

impl AutoRetry {
    /// Returns the plan of a batch that finishes at this time, if it has one.
    pub fn after_finish(
        rules: &BatchRules,
        retry_of: Option<RetryOf>,
        finished_at: Timestamp,
    ) -> Option<Self> {
        let is_last = retry_of.is_some_and(|retry| retry.generation >= MAX_LIMITED_GENERATION);
        let plan = || Self::at(finished_at + RETRY_AFTER, rules.end_at);
        (rules.retry_declined && !is_last).then(plan)
    }

    /// Plans a retry, unless the end time of the batch comes first.
    pub fn at(at: Timestamp, end_at: Option<Timestamp>) -> Self {
        match end_at.filter(|end| *end <= at) {
            Some(end) => Self::Refused(problem::retry_after_end(end)),
            None => Self::Planned { at, obstacle: None },
        }
    }

    pub const fn planned_at(&self) -> Option<Timestamp> {
        match self {
            Self::Planned { at, .. } => Some(*at),
            Self::Cancelled | Self::Refused(_) => None,
        }
    }

    /// Says why the retry is late, or is not made.
    pub fn obstacle(&self) -> Option<Problem> {
        match self {
            Self::Planned { obstacle, .. } => obstacle.clone(),
            Self::Cancelled => Some(problem::auto_retry_cancelled()),
            Self::Refused(why) => Some(why.clone()),
        }
    }
}

impl DeclinedWaits {
    /// Returns until when to wait for more rows, or `None` to retry the due rows now.
    pub fn wait_until(self, now: Timestamp) -> Option<Timestamp> {
        let latest = self.finished_at + RETRY_AFTER + PATIENCE;
        // The wait for a few rows must not take the others so close to the end that they expire.
        let is_urgent = now >= latest || self.end_at.is_some_and(|end| end <= latest + PATIENCE);
        if self.last_due_at <= now || (self.has_due_rows && is_urgent) {
            None
        } else if now < latest {
            Some(self.last_due_at.min(latest))
        } else {
            Some(self.last_due_at)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::BatchId;

    fn minute(minutes: i64) -> Timestamp {
        Timestamp::from_seconds(minutes * 60)
    }

    const DAY: i64 = 24 * 60;

    fn plan(generation: Option<u8>, end_at: Option<Timestamp>) -> Option<AutoRetry> {
        let rules = BatchRules {
            retry_declined: true,
            end_at,
            ..BatchRules::default()
        };
        let retry_of = generation.map(|generation| RetryOf {
            once_left_out: 0,
            once_unknown: 0,
            is_automatic: true,
            batch: BatchId::new(1).unwrap(),
            generation,
            not_before: minute(0),
            not_after: minute(30 * DAY),
            unknown_until: None,
        });
        AutoRetry::after_finish(&rules, retry_of, minute(0))
    }

    #[test]
    fn only_the_first_two_attempts_plan_a_retry() {
        let times = [None, Some(1), Some(2)]
            .map(|generation| plan(generation, None).and_then(|plan| plan.planned_at()));

        assert_eq!(times, [Some(minute(DAY)), Some(minute(DAY)), None]);
        let by_default = AutoRetry::after_finish(&BatchRules::default(), None, minute(0));
        assert_eq!(by_default, None);
    }

    #[test]
    fn end_time_before_the_retry_is_named_at_once() {
        let refused = AutoRetry::Refused(problem::retry_after_end(minute(DAY)));

        assert_eq!(plan(None, Some(minute(DAY))), Some(refused));
    }

    #[test]
    fn late_declines_delay_the_others_by_an_hour_at_most() {
        // The times are minutes after the planned start.
        for (now, has_due_rows, last_due, end, expected) in [
            (0, true, 0, None, None),
            (0, true, 5, None, Some(5)),
            (0, true, 600, None, Some(60)),
            (0, false, 600, None, Some(60)),
            (60, true, 600, None, None),
            (60, false, 600, None, Some(600)),
            (0, true, 5, Some(30), None),
            (0, false, 5, Some(30), Some(5)),
        ] {
            let at = |minutes: i64| minute(DAY + minutes);
            let waits = DeclinedWaits {
                finished_at: minute(0),
                end_at: end.map(at),
                has_due_rows,
                last_due_at: at(last_due),
            };
            assert_eq!(waits.wait_until(at(now)), expected.map(at), "{waits:?}");
        }
    }
}
