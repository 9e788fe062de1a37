//! Spaces the requests with which a command watches long work, so that they leave the quota of an
//! API key to the programs that share it.

use std::time::Duration;

/// Interval without a quota, and the shortest one with a quota.
const SHORTEST: Duration = Duration::from_secs(1);

const HOUR: Duration = Duration::from_secs(3_600);

/// In the long run, a command uses one of this many requests of the quota. In its first hour, it
/// uses up to twice as many.
const QUOTA_SHARE: u64 = 40;

/// With fewer requests in an hour, the end of the work would be noticed too late.
const MIN_PER_HOUR: u64 = 4;

/// Returns the time until the next request of a command that has watched for `elapsed`.
///
/// The intervals grow with the time, because most work is short: the end of a batch of ten rows is
/// noticed after seconds, and that of a million after minutes.
pub(super) fn delay(hourly_quota: Option<u64>, elapsed: Duration) -> Duration {
    let Some(quota) = hourly_quota else {
        return SHORTEST;
    };
    let per_hour = (quota / QUOTA_SHARE).max(MIN_PER_HOUR) as f64;
    // With this growth, `per_hour` requests lead from the first second to the end of the hour.
    let growth = HOUR.as_secs_f64().powf(1.0 / per_hour) - 1.0;
    let longest = HOUR.div_f64(per_hour);
    elapsed.mul_f64(growth).min(longest).max(SHORTEST)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn requests_within(quota: Option<u64>, time: Duration) -> usize {
        let next = |at: &Duration| Some(*at + delay(quota, *at));
        std::iter::successors(Some(Duration::ZERO), next)
            .take_while(|at| *at < time)
            .count()
    }

    #[test]
    fn watching_uses_a_small_part_of_the_quota() {
        let in_an_hour = |quota| requests_within(quota, HOUR);

        assert!(in_an_hour(Some(50)) <= 8);
        assert!(in_an_hour(Some(1_000)) <= 50);
        assert!(requests_within(Some(1_000), HOUR * 24) <= 25 * 25);
        assert_eq!([Some(1_000_000), None].map(in_an_hour), [3_600; 2]);
    }

    #[test]
    fn short_work_is_watched_closely() {
        let after_ten_seconds = delay(Some(1_000), Duration::from_secs(10));

        assert_eq!(after_ten_seconds.as_secs(), 3);
    }
}
