//! Decides when a running node believes a jump of its wall clock.
//!
//! Expiry, limits and ids all follow the time, and none of them can be undone. So after a jump, the
//! node counts on from its earlier time with the monotonic clock, until the new time has lasted.

use std::time::Duration;

use super::MAX_STEP;
use crate::time::{Mono, Timestamp};

/// How long a new time must last. NTP asks its servers every minute or so after a step. A longer
/// wait would prolong the wrong time of a machine whose clock was rightly corrected.
pub const PROBATION: Duration = Duration::from_mins(10);

/// Both clocks at one moment.
#[derive(Clone, Copy, Debug)]
pub struct Reading {
    pub wall: Timestamp,
    pub mono: Mono,
}

#[derive(Clone, Copy, Debug)]
pub struct SteadyTime {
    believed: Reading,
    /// The first reading after a jump that is not believed yet.
    doubted: Option<Reading>,
    /// The last time of the previous run, with the monotonic time of this start.
    last_run: Option<Reading>,
}

impl SteadyTime {
    pub fn start(now: Reading, last_run: Option<Timestamp>) -> Self {
        Self {
            believed: now,
            doubted: None,
            last_run: last_run.map(|wall| Reading { wall, ..now }),
        }
    }

    /// Returns the time by which the node acts.
    pub fn read(&mut self, now: Reading) -> Timestamp {
        let is_near = |earlier: &Reading| earlier.distance(now) <= MAX_STEP;
        let doubted = self.doubted.filter(is_near).unwrap_or(now);
        let has_lasted = now.mono.since(doubted.mono) >= PROBATION;
        if is_near(&self.believed) || has_lasted || self.corrects_the_start(now) {
            (self.believed, self.doubted) = (now, None);
        } else {
            self.doubted = Some(doubted);
        }
        self.believed.continued_to(now.mono)
    }

    pub const fn is_in_doubt(&self) -> bool {
        self.doubted.is_some()
    }

    /// A machine may boot with a wrong time. A jump towards the last run is then the correction.
    fn corrects_the_start(&self, now: Reading) -> bool {
        self.last_run.is_some_and(|last| {
            now.mono.since(last.mono) < PROBATION
                && last.distance(now) < last.distance(self.believed)
        })
    }
}

impl Reading {
    fn continued_to(self, mono: Mono) -> Timestamp {
        self.wall + mono.since(self.mono)
    }

    /// Returns by how much the wall clock was set until a later reading, in either direction.
    fn distance(self, later: Self) -> Duration {
        let expected = self.continued_to(later.mono);
        expected.since(later.wall).max(later.wall.since(expected))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START: i64 = 1_795_392_000;
    const YEAR: i64 = 365 * 86_400;

    /// Takes the second of each reading and the error of the wall clock. Returns the node's errors.
    fn errors<const N: usize>(readings: [(u32, i64); N]) -> [i64; N] {
        let reading = |(second, error): (u32, i64)| Reading {
            wall: Timestamp::from_seconds(START + i64::from(second) + error),
            mono: Mono::from_nanos(0) + Duration::from_secs(second.into()),
        };
        let last_run = Timestamp::from_seconds(START - 60);
        let mut time = SteadyTime::start(reading(readings[0]), Some(last_run));
        readings.map(|at| time.read(reading(at)).as_seconds() - START - i64::from(at.0))
    }

    #[test]
    fn short_jumps_are_ignored_however_often_they_come() {
        for by in [YEAR, -YEAR, 3_600] {
            assert_eq!(
                errors([(0, 0), (5, by), (30, by), (31, 0), (900, by)]),
                [0; 5]
            );
        }
    }

    #[test]
    fn small_step_and_lasting_jump_are_followed() {
        let readings = [(0, 0), (1, 9), (5, YEAR), (604, YEAR), (605, YEAR)];
        assert_eq!(errors(readings), [0, 9, 9, 9, YEAR]);
    }

    #[test]
    fn wrong_time_of_a_boot_is_corrected_at_once() {
        for by in [YEAR, -YEAR] {
            assert_eq!(errors([(0, by), (25, 0), (30, by)]), [by, 0, 0]);
        }
    }
}
