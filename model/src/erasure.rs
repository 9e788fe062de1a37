//! When the store is scrubbed, so that the bytes of erased people leave its files.
//!
//! An erasure hides data at once. Rows that expire by themselves name the person for a further week,
//! and so do the log records of their deletion. A scrub in the next week ends that file of the log.
//! Retention deletes the file together with the week of messages in which it ended.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// Time beyond the retention after which no file has data of an erased person: three weeks as
/// described above, and a reserve for the intervals of the tasks and for a pause of retention.
pub const GONE_AFTER_RETENTION: Duration = Duration::from_secs(30 * 86_400);

/// A scrub rewrites all rows and begins a new file of the log, so it is as rare as retention.
const SCRUB_INTERVAL: Duration = Duration::from_secs(7 * 86_400);

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct ScrubSchedule {
    pub last_erasure: Option<Timestamp>,
    pub last_scrub: Timestamp,
}

impl ScrubSchedule {
    pub fn is_due(self, now: Timestamp, retention: Duration) -> bool {
        let is_needed = |at| self.last_scrub < at + retention + GONE_AFTER_RETENTION;
        self.last_erasure.is_some_and(is_needed) && now >= self.last_scrub + SCRUB_INTERVAL
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scrubs_are_weekly_until_the_last_erasure_is_gone() {
        let day = |n: i64| Timestamp::from_seconds((20_000 + n) * 86_400);
        let (mut schedule, mut days) = (ScrubSchedule::default(), Vec::new());

        for n in 0..200 {
            schedule.last_erasure = (n >= 10).then(|| day(10));
            if schedule.is_due(day(n), Duration::from_secs(45 * 86_400)) {
                schedule.last_scrub = day(n);
                days.push(n);
            }
        }

        assert_eq!(days, Vec::from_iter((10..=87).step_by(7)));
    }
}
