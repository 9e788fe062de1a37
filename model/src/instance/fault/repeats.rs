//! Decides how long marketing waits for the callbacks that a channel has to repeat.
//!
//! Meta repeats a failed callback at growing intervals, so a STOP that was written during an outage
//! arrives some time after its end. For example, after 70 seconds without a running node, marketing
//! waits for 105 seconds.
//!
//! A [`Gap`] in the callbacks has one of three causes:
//! - No node was running, or none could write to the store. [`Uptime`] shows that for all numbers.
//! - The owner of a number could not store its callbacks: see [`RepeatWait::on_refused`].
//! - Most receipts of a number were missing, and now arrive again: see [`Silence`](super::Silence).

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;
use crate::time::clock_watch::is_ahead;

/// Interval at which nodes record that they take callbacks. A stop seems longer by up to this time.
pub const UPTIME_INTERVAL: Duration = Duration::from_secs(5);

/// Time after which a running node takes missing renewals or refused callbacks for a gap, and not for
/// a slow write. A takeover needs less than 15 seconds, to which [`UPTIME_INTERVAL`] may be added.
const OVERDUE_AFTER: Duration = Duration::from_secs(20);

/// Length of the wait as a multiple of the gap. If the intervals double, the last repeat comes one
/// length of the gap after its end. Meta does not publish its intervals, so half of that is added.
const WAIT_PER_GAP: f64 = 1.5;

/// Longest wait, which covers a gap of 20 minutes. After a night without a node, a full wait would
/// cost most campaigns their day.
pub const MAX_REPEAT_WAIT: Duration = Duration::from_mins(30);

/// A time in which callbacks were not taken. Of two gaps, the one with the longer wait is greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Gap {
    /// When the channel has probably repeated the callbacks of the gap.
    repeated_by: Timestamp,
    pub(super) since: Timestamp,
}

/// When a node last took callbacks. All nodes of a cluster share one record, so it shows a gap only
/// if none of them did.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Uptime {
    seen_at: Timestamp,
    gap: Option<Gap>,
}

/// What one number knows about gaps. It is part of the checkpoint of its instance.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepeatWait {
    gap: Option<Gap>,
    /// The gaps that existed at this time cause no wait.
    skipped_at: Option<Timestamp>,
    /// The first of the callbacks that were refused in a row.
    #[serde(skip)]
    refused_since: Option<Timestamp>,
}

impl Uptime {
    pub const fn new(now: Timestamp) -> Self {
        Self {
            seen_at: now,
            gap: None,
        }
    }

    /// Returns the record of a single node that is starting. Its gap is certain, however short.
    #[must_use]
    pub fn restarted(self, now: Timestamp) -> Self {
        let gap = Gap {
            repeated_by: now + wait_after(now.since(self.seen_at)),
            since: self.seen_at,
        };
        Self {
            gap: self.gap(now).max(Some(gap)),
            ..self.renewed(now)
        }
    }

    /// Returns the record after a node has taken callbacks now.
    #[must_use]
    pub fn renewed(self, now: Timestamp) -> Self {
        // The time of the fastest clock stays, or that node would see a gap after each other node.
        let is_kept = self.seen_at > now && !is_ahead(self.seen_at, now);
        Self {
            seen_at: if is_kept { self.seen_at } else { now },
            gap: self.gap(now),
        }
    }

    /// Returns the gap whose repeats are outstanding. A record that has not been renewed shows a gap
    /// that lasts until now, so nothing leaves between the end of a stop and the next renewal.
    pub fn gap(self, now: Timestamp) -> Option<Gap> {
        Gap::add(self.gap, self.seen_at, now)
    }
}

impl RepeatWait {
    pub const fn is_empty(&self) -> bool {
        self.gap.is_none() && self.skipped_at.is_none()
    }

    /// Adds what an earlier actor has stored.
    pub fn resume(&mut self, saved: Self) {
        self.gap = self.gap.max(saved.gap);
        self.skipped_at = self.skipped_at.max(saved.skipped_at);
    }

    /// Notes a callback that the owner could not store. Single refusals among stored callbacks are
    /// no gap, because the channel's first repeat follows at once.
    pub fn on_refused(&mut self, now: Timestamp) {
        let since = *self.refused_since.get_or_insert(now);
        self.on_gap(since, now);
    }

    pub const fn on_stored(&mut self) {
        self.refused_since = None;
    }

    /// Whether the last callback that had to be stored was refused.
    pub const fn is_refusing(&self) -> bool {
        self.refused_since.is_some()
    }

    /// Notes that callbacks were missing from `since` until now.
    pub(super) fn on_gap(&mut self, since: Timestamp, now: Timestamp) {
        self.gap = Gap::add(self.gap, since, now);
    }

    /// Ends the wait for the gaps that exist at this time. A stop just afterwards is not among them,
    /// although its gap is counted from the record of uptime before.
    pub(super) const fn skip(&mut self, up_to: Timestamp) {
        self.skipped_at = Some(up_to);
    }

    /// Returns the end of the wait for the number's own gap and for that of all numbers.
    pub(super) fn until(&self, of_all: Option<Gap>, now: Timestamp) -> Option<Timestamp> {
        let skipped_at = self.skipped_at.filter(|at| !is_ahead(*at, now));
        let gaps = self.gap.into_iter().chain(of_all);
        gaps.filter(|gap| gap.is_awaited(now) && Some(gap.noticed_at()) > skipped_at)
            .map(|gap| gap.repeated_by)
            .max()
    }
}

impl Gap {
    /// Returns the end of a short gap, or the time at which a long one became overdue.
    pub(super) fn noticed_at(self) -> Timestamp {
        let length = self
            .repeated_by
            .since(self.since)
            .div_f64(1.0 + WAIT_PER_GAP);
        self.since + length.min(OVERDUE_AFTER)
    }

    /// Returns the gap to wait for after callbacks were missing from `since` until now.
    fn add(earlier: Option<Self>, since: Timestamp, now: Timestamp) -> Option<Self> {
        if now.since(since) < OVERDUE_AFTER {
            return earlier.filter(|gap| gap.is_awaited(now));
        }
        // The repeats of the earlier gap may have failed again, and then come later still.
        let earlier = earlier.filter(|gap| gap.is_awaited(since));
        let first = earlier.map_or(since, |gap| gap.since.min(since));
        let repeated_by = now + wait_after(now.since(first));
        earlier.max(Some(Self { repeated_by, since }))
    }

    /// A clock that was set back does not prolong the wait.
    fn is_awaited(self, now: Timestamp) -> bool {
        now < self.repeated_by && !is_ahead(self.repeated_by, now + MAX_REPEAT_WAIT)
    }
}

fn wait_after(gap: Duration) -> Duration {
    gap.mul_f64(WAIT_PER_GAP).min(MAX_REPEAT_WAIT)
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn at(seconds: i64) -> Timestamp {
        Timestamp::from_seconds(1_800_000_000 + seconds)
    }

    /// Returns the record of nodes that took callbacks at these times.
    fn seen_at(times: impl IntoIterator<Item = i64>) -> Uptime {
        let times = times.into_iter().map(at);
        times.fold(Uptime::new(at(0)), Uptime::renewed)
    }

    fn waits_until(uptime: Uptime, now: i64) -> Option<Timestamp> {
        RepeatWait::default().until(uptime.gap(at(now)), at(now))
    }

    #[test]
    fn wait_outlasts_repeats_at_doubling_intervals() {
        for (down_for, first_interval) in [(20, 1), (70, 1), (70, 10), (300, 60), (1_200, 5)] {
            let until = waits_until(seen_at([down_for]), down_for).unwrap();
            for written in 0..down_for {
                let mut attempts = (0..).map(|n| written + first_interval * ((1 << n) - 1));
                let arrives = attempts.find(|time| *time >= down_for).unwrap();

                assert!(at(arrives) < until, "{down_for} s, written at {written}");
            }
        }
    }

    #[test]
    fn short_restart_has_a_short_wait_that_can_be_skipped() {
        let (uptime, mut wait) = (seen_at([]).restarted(at(10)), RepeatWait::default());
        assert_eq!(waits_until(uptime, 11), Some(at(25)));

        wait.skip(at(11));

        assert_eq!(wait.until(uptime.gap(at(11)), at(11)), None);
    }

    #[test]
    fn late_renewal_costs_nothing_and_the_wait_is_bounded() {
        let after = |down_for| waits_until(seen_at([down_for]), down_for);

        assert_eq!([after(19), after(70)], [None, Some(at(175))]);
        assert_eq!(after(86_400), Some(at(86_400) + MAX_REPEAT_WAIT));
    }

    #[test]
    fn wait_begins_before_the_first_renewal_and_ends() {
        assert_eq!(waits_until(seen_at([]), 70), Some(at(175)));
        assert_eq!(waits_until(seen_at((70..=170).step_by(5)), 175), None);
    }

    #[test]
    fn second_stop_prolongs_the_wait_only_if_long() {
        assert_eq!(waits_until(seen_at([70, 85]), 85), Some(at(175)));
        assert_eq!(waits_until(seen_at([70, 100]), 100), Some(at(250)));
    }

    #[test]
    fn clocks_that_differ_cause_no_lasting_wait() {
        // The second node is a minute behind the first.
        assert_eq!(waits_until(seen_at([5, -53, 10, -48]), 15), None);
        assert_eq!(waits_until(seen_at([86_400, 5]), 10), None);
    }

    #[test]
    fn only_refusals_in_a_row_are_a_gap() {
        let until = |are_others_stored| {
            let mut wait = RepeatWait::default();
            for time in 0..=60 {
                wait.on_refused(at(time));
                if are_others_stored {
                    wait.on_stored();
                }
            }
            wait.until(None, at(60))
        };

        assert_eq!([until(false), until(true)], [Some(at(150)), None]);
    }

    #[test]
    fn skip_does_not_cover_the_next_gap() {
        let mut wait = RepeatWait::default();

        wait.skip(at(72));

        let until = |uptime: Uptime, now| wait.until(uptime.gap(at(now)), at(now));
        assert_eq!(until(seen_at([70, 75]), 75), None);
        assert_eq!(until(seen_at([70, 75, 100]), 100), Some(at(250)));
        assert_eq!(until(seen_at([70, 100]), 100), Some(at(250)));
    }
}
