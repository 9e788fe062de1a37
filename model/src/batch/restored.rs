//! Transitions of a batch after a restore.

use super::{Batch, BatchState};
use crate::time::Timestamp;

impl Batch {
    /// Pauses a batch that was sending when the hold ends.
    pub fn release(&mut self, resend: bool, now: Timestamp) {
        let Some(mut doubt) = self.doubt.filter(|doubt| doubt.outlasts(resend)) else {
            return self.confirm(now);
        };
        if let Some((from, _)) = doubt.due.take()
            && matches!(self.state, BatchState::Draft | BatchState::Running)
        {
            self.enter(BatchState::Paused);
            self.started_at.get_or_insert(from);
            (self.paused_since, doubt.resumes) = (Some(now), true);
        }
        doubt.is_imported = false;
        self.doubt = Some(doubt);
    }

    pub fn confirm(&mut self, now: Timestamp) {
        let resumes = self.doubt.take().is_some_and(|doubt| doubt.resumes);
        if resumes && self.state == BatchState::Paused {
            self.end_pause(now);
            self.enter(BatchState::Running);
        }
    }

    /// Takes the state that the old store has. A cancel or pause during the hold stays.
    pub fn adopt(&mut self, former: &Self) {
        let was_running = self.doubt.is_none_or(|doubt| doubt.due.is_some());
        let stays = match self.state {
            BatchState::Draft | BatchState::Running => false,
            BatchState::Paused => was_running && !former.state.is_ended(),
            BatchState::Finished => !former.state.is_ended(),
            BatchState::Cancelled => true,
        };
        self.sealed |= former.sealed;
        if !stays {
            *self = Self {
                revision: self.revision.max(former.revision),
                commands: self.commands.max(former.commands),
                ..former.clone()
            };
        }
        self.doubt = former.doubt;
    }
}
