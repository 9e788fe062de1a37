//! How many people a campaign has not reached, from the totals of its attempts.
//!
//! Each message of a retry takes the place of an earlier message to the same person. So the totals
//! are enough, and no row has to be read.

use std::collections::BTreeMap;

use crate::batch::retry::RetryOf;
use crate::id::BatchId;

/// The messages that a campaign, or one of its retries, has in some period.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AttemptCounts {
    /// Messages that have failed or expired, or whose outcome is unknown.
    pub lost: u64,
    /// Those of `lost` whose outcome is unknown.
    pub unknown: u64,
    /// All messages, also those that still wait.
    pub messages: u64,
    pub cancelled: u64,
    pub retry_of: Option<RetryOf>,
}

/// What the retries of one attempt have taken from it.
#[derive(Clone, Copy, Debug, Default)]
struct Taken {
    failed: u64,
    unknown: u64,
    left_out: u64,
}

/// Returns the number of people whose last message is lost. The attempts are those that have
/// started, oldest first. A retry repairs only the losses of its own source, which may be in an
/// earlier period.
pub fn not_reached(attempts: &[(BatchId, AttemptCounts)]) -> u64 {
    let (mut taken, mut people) = (BTreeMap::<BatchId, Taken>::new(), 0);
    for (id, attempt) in attempts.iter().rev() {
        let own = taken.remove(id).unwrap_or_default();
        // A late receipt has taken its message out of `lost` already.
        let repaired = own.failed + own.unknown.min(attempt.unknown);
        people += attempt.lost.saturating_sub(repaired);
        if let Some(retry) = attempt.retry_of {
            // A cancelled message repairs nothing, unless a further retry sends it.
            let dropped = attempt.cancelled.saturating_sub(own.left_out);
            let messages = attempt.messages.saturating_sub(dropped);
            let left_out = retry.once_left_out.min(messages);
            let unknown = retry.once_unknown.min(messages - left_out);
            let of_source = taken.entry(retry.batch).or_default();
            of_source.failed += messages - left_out - unknown;
            of_source.unknown += unknown;
            of_source.left_out += left_out;
        }
    }
    people
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::Timestamp;

    type Attempt = (BatchId, AttemptCounts);

    /// `source` is 0 for the first attempt.
    fn attempt(id: u64, source: u64, messages: u64, lost: u64) -> Attempt {
        let retry_of = BatchId::new(source).map(|batch| RetryOf {
            batch,
            generation: 1,
            not_before: Timestamp::default(),
            not_after: Timestamp::default(),
            unknown_until: None,
            once_left_out: 0,
            once_unknown: 0,
            is_automatic: false,
        });
        let counts = AttemptCounts {
            lost,
            unknown: 0,
            cancelled: 0,
            messages,
            retry_of,
        };
        (BatchId::new(id).unwrap(), counts)
    }

    #[test]
    fn person_counts_once_however_often_they_were_tried() {
        let first = attempt(1, 0, 582, 135);
        let attempts = [first, attempt(2, 1, 120, 26), attempt(3, 2, 24, 13)];

        assert_eq!(not_reached(&attempts[..1]), 135);
        assert_eq!(not_reached(&attempts[..2]), 41);
        assert_eq!(not_reached(&attempts), 30);
    }

    #[test]
    fn retry_of_cancelled_rows_repairs_no_failure() {
        let mut retry = attempt(2, 1, 90, 5);
        retry.1.retry_of.as_mut().unwrap().once_left_out = 90;

        assert_eq!(not_reached(&[attempt(1, 0, 200, 10), retry]), 15);
    }

    #[test]
    fn cancelled_retry_repairs_only_through_a_further_one() {
        let first = attempt(1, 0, 100, 10);
        let (mut cancelled, mut further) = (attempt(2, 1, 10, 0), attempt(3, 2, 10, 4));
        cancelled.1.cancelled = 10;
        further.1.retry_of.as_mut().unwrap().once_left_out = 10;

        assert_eq!(not_reached(&[first, cancelled]), 10);
        assert_eq!(not_reached(&[first, cancelled, further]), 4);
    }

    #[test]
    fn retries_of_an_earlier_period_keep_their_own_losses() {
        let retries = [attempt(2, 1, 50, 20), attempt(3, 1, 100, 5)];

        assert_eq!(not_reached(&retries), 25);
        assert_eq!(not_reached(&[attempt(1, 0, 20, 3), retries[1]]), 5);
    }

    #[test]
    fn late_receipts_of_retried_messages_hide_no_failure() {
        let (mut first, mut retry) = (attempt(1, 0, 100, 30), attempt(2, 1, 20, 0));
        first.1.unknown = 20;
        retry.1.retry_of.as_mut().unwrap().once_unknown = 20;
        assert_eq!(not_reached(&[first, retry]), 10);

        (first.1.lost, first.1.unknown) = (10, 0);

        assert_eq!(not_reached(&[first, retry]), 10);
    }
}
