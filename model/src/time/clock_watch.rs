//! Detects jumps of the wall clock, after which retention pauses.
//!
//! Retention deletes by the wall clock, so a clock that is far ahead deletes everything. While a
//! node runs, its monotonic clock shows a jump. At a start, a jump looks the same as a long stop.
//! So both pause retention, and a clock that lasts through the pause counts as right.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::time::{Mono, Timestamp};

pub mod steady;

/// Largest step of the wall clock that is no jump. NTP corrects far less, and a node of a cluster
/// may differ from its database by as much.
pub const MAX_STEP: Duration = Duration::from_mins(5);

/// Longest stop that is no jump. A clock that is ahead by less deletes data at most a day early.
pub const MAX_STOP: Duration = Duration::from_secs(86_400);

/// Longest time for which messages wait for a clock that was set back. Below it, a reading may merely
/// be stale.
const MAX_LAG: Duration = Duration::from_secs(10);

/// Whether the clock was set back since an earlier reading.
pub fn is_set_back(earlier: Timestamp, now: Timestamp) -> bool {
    earlier.since(now) > MAX_LAG
}

/// Whether the stored time of a past event is further ahead than the clocks of nodes may differ.
pub fn is_ahead(stored: Timestamp, now: Timestamp) -> bool {
    stored.since(now) > MAX_STEP
}

/// What a node keeps for its next start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockRecord {
    /// Last reading of the wall clock.
    pub seen: Timestamp,
    /// First reading after the last jump.
    pub steady_since: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockJump {
    pub from: Timestamp,
    pub to: Timestamp,
}

#[derive(Clone, Copy, Debug)]
pub struct ClockWatch {
    record: ClockRecord,
    /// Monotonic time of `record.seen`.
    seen_at: Mono,
}

impl ClockWatch {
    /// Starts with the record of the last run. Without one, nothing confirms the clock, so
    /// retention pauses as after a jump.
    pub fn start(
        last: Option<ClockRecord>,
        now: Timestamp,
        mono: Mono,
    ) -> (Self, Option<ClockJump>) {
        let record = last.unwrap_or(ClockRecord {
            seen: now,
            steady_since: now,
        });
        let mut watch = Self {
            record,
            seen_at: mono,
        };
        let jump = watch.compare(now, mono, MAX_STOP);
        (watch, jump)
    }

    /// Takes a reading of both clocks.
    pub fn observe(&mut self, now: Timestamp, mono: Mono) -> Option<ClockJump> {
        self.compare(now, mono, MAX_STEP)
    }

    /// Returns when retention resumes, or `None` if it may run with the last reading.
    pub fn paused_until(&self, pause: Duration) -> Option<Timestamp> {
        let ClockRecord { seen, steady_since } = self.record;
        (seen.since(steady_since) < pause).then(|| steady_since + pause)
    }

    pub const fn record(&self) -> ClockRecord {
        self.record
    }

    /// A jump back counts, too: retention would note the wrong time as the age of new changes.
    fn compare(&mut self, now: Timestamp, mono: Mono, max_ahead: Duration) -> Option<ClockJump> {
        let from = self.record.seen + mono.since(self.seen_at);
        (self.record.seen, self.seen_at) = (now, mono);
        if (from - MAX_STEP..=from + max_ahead).contains(&now) {
            return None;
        }
        self.record.steady_since = now;
        Some(ClockJump { from, to: now })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_795_392_000);
    const BOOT: Mono = Mono::from_nanos(0);
    const SECOND: Duration = Duration::from_secs(1);
    const DAY: Duration = Duration::from_secs(86_400);
    const PAUSE: Duration = Duration::from_secs(3 * 86_400);

    /// Starts a node that stopped at `NOW`, long after its last jump.
    fn start_at(now: Timestamp) -> (ClockWatch, Option<ClockJump>) {
        let last = ClockRecord {
            seen: NOW,
            steady_since: NOW - DAY * 100,
        };
        ClockWatch::start(Some(last), now, BOOT)
    }

    #[test]
    fn short_stop_does_not_pause_retention() {
        for now in [NOW - MAX_STEP, NOW, NOW + MAX_STOP] {
            let (watch, jump) = start_at(now);

            assert_eq!((jump, watch.paused_until(PAUSE)), (None, None));
        }
    }

    #[test]
    fn start_at_another_time_pauses_retention() {
        for to in [NOW - MAX_STEP - SECOND, NOW + MAX_STOP + SECOND] {
            let (watch, jump) = start_at(to);

            assert_eq!(jump, Some(ClockJump { from: NOW, to }));
            assert_eq!(watch.paused_until(PAUSE), Some(to + PAUSE));
            assert_eq!(watch.paused_until(Duration::ZERO), None);
        }
    }

    #[test]
    fn first_start_pauses_without_a_jump() {
        let (watch, jump) = ClockWatch::start(None, NOW, BOOT);

        assert_eq!((jump, watch.paused_until(PAUSE)), (None, Some(NOW + PAUSE)));
    }

    #[test]
    fn running_node_compares_with_its_monotonic_clock() {
        let from = NOW + DAY * 30;
        let jump_to = |to| start_at(NOW).0.observe(to, BOOT + DAY * 30);

        assert_eq!([from - MAX_STEP, from + MAX_STEP].map(jump_to), [None; 2]);
        for to in [from - MAX_STEP - SECOND, from + MAX_STEP + SECOND] {
            assert_eq!(jump_to(to), Some(ClockJump { from, to }));
        }
    }

    #[test]
    fn pause_outlasts_a_restart_and_then_ends() {
        let later = NOW + DAY * 400;
        let record = start_at(later).0.record();
        let (mut watch, _) = ClockWatch::start(Some(record), later + DAY, BOOT);

        watch.observe(later + PAUSE - SECOND, BOOT + (DAY * 2 - SECOND));
        assert_eq!(watch.paused_until(PAUSE), Some(later + PAUSE));
        watch.observe(later + PAUSE, BOOT + DAY * 2);
        assert_eq!(watch.paused_until(PAUSE), None);
    }

    #[test]
    fn second_jump_does_not_end_the_pause() {
        let (mut watch, _) = start_at(NOW + DAY * 400);

        watch.observe(NOW + DAY * 800, BOOT + SECOND);

        assert_eq!(watch.paused_until(PAUSE), Some(NOW + DAY * 800 + PAUSE));
    }
}
