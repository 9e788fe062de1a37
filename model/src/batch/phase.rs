//! Says where a batch stands, and why it waits. Nothing here is stored: it follows from the record.

use super::auto_pause::PauseCause;
use super::order::Start;
use super::{BatchRecord, BatchState};
use crate::problem::{self, Problem};

/// The phases up to `Blocked` are those of a draft.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Its client may add rows, and then has to start it.
    TakingRows,
    /// The batch copies its own rows.
    Copying,
    /// The copy goes on, but the batch is not going to send until somebody resumes it.
    CopyPaused,
    /// The batch has all its rows, and waits for a start.
    Ready,
    Scheduled,
    /// The batch starts as soon as a check has counted its people.
    Counting,
    /// The batch was meant to start, and has not.
    NotStarted,
    /// Every start would be refused.
    Blocked,
    /// The batch has started, and its rows wait for a check of the audience.
    Checking,
    Sending,
    /// Without a cause, a client has paused the batch.
    Paused(Option<PauseCause>),
    /// After a restore, the batch waits for the operator.
    Unconfirmed,
    /// The batch has finished, and is going to retry its declined rows.
    RetryPlanned,
    Finished,
    Cancelled,
    /// The batch was cancelled, because an edited one has taken its place.
    Replaced,
}

impl BatchRecord {
    pub fn phase(&self) -> Phase {
        match self.life.state {
            BatchState::Cancelled if self.replaced_by().is_some() => Phase::Replaced,
            BatchState::Cancelled => Phase::Cancelled,
            BatchState::Finished if self.retry_planned_at().is_some() => Phase::RetryPlanned,
            BatchState::Finished => Phase::Finished,
            _ if self.life.doubt.is_some() => Phase::Unconfirmed,
            BatchState::Paused => Phase::Paused(self.pause_cause),
            BatchState::Running if self.awaits_check() => Phase::Checking,
            BatchState::Running => Phase::Sending,
            BatchState::Draft => self.phase_of_draft(),
        }
    }

    /// Returns `None` if the batch is sending, or has ended for good.
    pub fn why_waiting(&self) -> Option<Problem> {
        match self.phase() {
            Phase::TakingRows => Some(problem::campaign_takes_rows(self.id)),
            Phase::Copying => Some(problem::copy_unfinished(self.id)),
            Phase::CopyPaused => Some(problem::copy_paused(self.id)),
            Phase::Ready => Some(problem::campaign_ready(self.id)),
            Phase::Scheduled => self.start_at.map(problem::campaign_scheduled),
            Phase::Counting => Some(problem::campaign_counting()),
            Phase::NotStarted | Phase::Blocked => Some(
                self.why_not_started()
                    .unwrap_or_else(|| self.why_incomplete()),
            ),
            Phase::Checking => Some(problem::campaign_checking()),
            Phase::Paused(_) => Some(self.why_paused()),
            Phase::Unconfirmed => self.why_unconfirmed(),
            Phase::RetryPlanned => {
                let obstacle = self.auto_retry.as_ref()?.obstacle();
                obstacle.or(self.retry_planned_at().map(problem::retry_planned))
            }
            Phase::Sending | Phase::Finished | Phase::Cancelled | Phase::Replaced => None,
        }
    }

    /// Explains the state `paused`.
    pub fn why_paused(&self) -> Problem {
        let is_restored = self.life.doubt.is_some_and(|doubt| doubt.resumes);
        let restored = || self.why_unconfirmed().filter(|_| is_restored);
        let why = self.pause_cause.map(PauseCause::sentence).or_else(restored);
        why.unwrap_or(problem::paused_by_client())
    }

    fn phase_of_draft(&self) -> Phase {
        let start = self.open_order().map(|order| order.start);
        if start == Some(Start::Paused) {
            Phase::CopyPaused
        } else if self.has_refused_start() {
            Phase::NotStarted
        } else if start.is_some() || self.lacks_order() {
            Phase::Copying
        } else if self.is_incomplete() || self.why_not_started().is_some() {
            Phase::Blocked
        } else if self.life.is_counting() {
            Phase::Counting
        } else if self.start_at.is_some() {
            Phase::Scheduled
        } else if self.life.sealed {
            Phase::Ready
        } else {
            Phase::TakingRows
        }
    }
}
