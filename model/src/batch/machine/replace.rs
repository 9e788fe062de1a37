//! Lets an edited batch take the place of a draft, so that at no moment both can send.
//!
//! The new batch cannot start until it takes over, and it takes over only after the old one has
//! given way, which cancels that one.

use serde::{Deserialize, Serialize};

use super::Rejection;
use crate::batch::{BatchRecord, BatchState, CommandEffect, Progress};
use crate::id::BatchId;
use crate::problem::{self, Problem};
use crate::time::Timestamp;

/// Why another batch stands for this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Replacement {
    /// This batch was cancelled, and the named one has taken its place.
    By(BatchId),
    /// This batch is meant to replace the named one, and has not taken over.
    Unfinished(BatchId),
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum ReplaceStep {
    /// `commands` and `rows_received` are those of the batch when its replacement began.
    GiveWay {
        to: BatchId,
        commands: u64,
        rows_received: u64,
    },
    TakeOver {
        start_at: Option<Timestamp>,
        sealed: bool,
    },
}

impl ReplaceStep {
    pub(super) fn apply(
        self,
        record: &mut BatchRecord,
        progress: Progress,
        now: Timestamp,
    ) -> Result<CommandEffect, Rejection> {
        match (self, record.replacement) {
            (
                Self::GiveWay {
                    to,
                    commands,
                    rows_received,
                },
                _,
            ) if record.replaced_by() != Some(to) => {
                record.check_replaceable()?;
                if (commands, rows_received) != (record.life.commands, progress.rows_received) {
                    return Err(Rejection::Outdated);
                }
                record.life.cancel(now)?;
                // A batch that is paused at its start has sent nothing, like a draft.
                record.life.started_at = None;
                record.replacement = Some(Replacement::By(to));
            }
            (Self::TakeOver { start_at, sealed }, Some(Replacement::Unfinished(_))) => {
                (record.start_at, record.life.sealed) = (start_at, sealed);
                record.replacement = None;
            }
            _ => return Ok(CommandEffect::Unchanged),
        }
        record.life.count_change();
        Ok(CommandEffect::Changed)
    }
}

impl BatchRecord {
    pub const fn replaced_by(&self) -> Option<BatchId> {
        match self.replacement {
            Some(Replacement::By(new)) => Some(new),
            _ => None,
        }
    }

    /// Whether the batch was cancelled as a draft, and no other stands for it.
    pub fn was_given_up(&self) -> bool {
        let life = &self.life;
        life.state == BatchState::Cancelled
            && life.started_at.is_none()
            && self.replacement.is_none()
    }

    /// Returns the draft whose place this batch is about to take.
    pub const fn replaces(&self) -> Option<BatchId> {
        match self.replacement {
            Some(Replacement::Unfinished(old)) => Some(old),
            _ => None,
        }
    }

    /// Refuses a batch for which another one stands. If its rows were sent, by a start, a retry or
    /// an audience, people would get both batches.
    pub fn check_not_replaced(&self) -> Result<(), Problem> {
        match self.replacement {
            Some(Replacement::By(new)) => Err(problem::batch_replaced(new)),
            Some(Replacement::Unfinished(old)) => Err(problem::replacement_unfinished(old)),
            None => Ok(()),
        }
    }

    /// Refuses a batch that has begun, or whose rows are not complete.
    pub fn check_replaceable(&self) -> Result<(), Rejection> {
        self.check_not_replaced()?;
        self.check_confirmed()?;
        self.check_complete()?;
        let has_sent_nothing = self.life.awaits_first_check && self.retry_of.is_none();
        let problem = match self.life.state {
            state if state.is_ended() => problem::batch_ended(state),
            BatchState::Paused if has_sent_nothing => return Ok(()),
            state if state != BatchState::Draft || self.life.is_counting() => {
                problem::batch_begun()
            }
            _ if self.retry_of.is_some() => problem::retry_not_replaceable(),
            _ => return Ok(()),
        };
        Err(problem.into())
    }
}
