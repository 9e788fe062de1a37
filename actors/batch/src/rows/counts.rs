//! Sums up the counts of a batch's rows by status.

use zajil_model::message::lifecycle::Status;
use zajil_storage::StatusCounts;

pub(crate) fn settled(counts: &StatusCounts) -> u64 {
    counts.iter().sum::<u64>() - unsettled(counts)
}

pub(crate) fn unsettled(counts: &StatusCounts) -> u64 {
    let unsettled = [Status::Scheduled, Status::Pending, Status::Processing];
    unsettled
        .into_iter()
        .map(|status| counts[status as usize])
        .sum()
}
