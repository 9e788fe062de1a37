//! Starts a draft, by hand or at its time, or has its people counted first.

use zajil_model::batch::auto_pause::PauseCause;
use zajil_model::batch::check::{Checked, TooManyPeople};
use zajil_model::batch::{BatchCommand, BatchState, CommandEffect};
use zajil_model::problem::Problem;
use zajil_model::time::Timestamp;

use super::create::check_end;
use super::{BatchError, BatchRecord, Progress, retry};

impl BatchRecord {
    /// Says why the last start was refused, or why every start would be.
    pub fn why_not_started(&self) -> Option<Problem> {
        let refused = self.life.refused_start().map(TooManyPeople::problem);
        let edited = self
            .why_template_stops()
            .filter(|_| self.is_refused_by_edit());
        self.check_not_replaced().err().or(edited).or(refused)
    }

    /// `after` is the number of commands that the draft had when the start was issued.
    pub(super) fn start_by_hand(
        &mut self,
        after: u64,
        max_people: Option<u64>,
        progress: Progress,
        now: Timestamp,
    ) -> Result<CommandEffect, BatchError> {
        self.check_complete()?;
        retry::check_start(self, now)?;
        check_end(self.rules.end_at, None, now)?;
        let max_people = max_people.or(self.rules.max_people);
        if self.edited_template().is_some() {
            if after != self.life.commands && !self.is_refused_by_edit() {
                return Err(BatchError::Outdated);
            }
            return Ok(self.refuse_start_for_edit(max_people, now));
        }
        if !self.must_count(max_people, progress) {
            return Ok(self.life.command_after(after, BatchCommand::Start, now)?);
        }
        let effect = self.life.begin_counting(max_people);
        if effect == CommandEffect::Changed {
            if after != self.life.commands {
                return Err(BatchError::Outdated);
            }
            self.life.count_change();
        }
        Ok(effect)
    }

    pub(super) fn start_as_scheduled(
        &mut self,
        progress: Progress,
        now: Timestamp,
    ) -> Result<CommandEffect, BatchError> {
        // Another node may have moved the start.
        if self.is_incomplete() || self.start_at.is_none_or(|at| at > now) {
            return Ok(CommandEffect::Unchanged);
        }
        let max_people = self.rules.max_people;
        let is_draft = self.life.state == BatchState::Draft;
        if is_draft && self.edited_template().is_some() {
            return Ok(self.refuse_start_for_edit(max_people, now));
        }
        if is_draft && self.must_count(max_people, progress) {
            return Ok(self.life.begin_counting(max_people));
        }
        Ok(self.life.start(now)?)
    }

    /// Turns a batch whose people are being counted back into an ordinary draft.
    pub(super) fn withdraw_start(&mut self, now: Timestamp) -> CommandEffect {
        self.life.counted_start = None;
        self.life.count_change();
        self.drop_due_start(now);
        CommandEffect::Changed
    }

    /// The pause counts as a command, so that a late copy of a resume cannot undo it.
    pub(super) fn pause_for(
        &mut self,
        cause: PauseCause,
        now: Timestamp,
    ) -> Result<CommandEffect, BatchError> {
        self.pause_cause = Some(cause);
        let life = &mut self.life;
        Ok(life.command_after(life.commands, BatchCommand::Pause, now)?)
    }

    pub(super) fn on_checked(
        &mut self,
        checked: Checked,
        now: Timestamp,
    ) -> Result<CommandEffect, BatchError> {
        match self.life.on_checked(checked, now) {
            CommandEffect::Unchanged => return Ok(CommandEffect::Unchanged),
            _ if checked.refusal.is_some() => self.drop_due_start(now),
            _ if self.life.was_paused_by_check => {
                let cause = PauseCause {
                    by_check: checked.pause,
                    ..PauseCause::restriction(None)
                };
                self.pause_for(cause, now)?;
            }
            CommandEffect::Changed => {}
        }
        Ok(CommandEffect::Changed)
    }

    /// Without new members, a check can only lower the number of people. So a batch whose rows are
    /// within the limit need not wait for it.
    fn must_count(&self, max_people: Option<u64>, progress: Progress) -> bool {
        self.adds_new_members() || TooManyPeople::of(progress.accepted, max_people).is_some()
    }

    /// A start time that has passed would start the batch again at once. A later one stays.
    fn drop_due_start(&mut self, now: Timestamp) {
        self.start_at = self.start_at.filter(|at| *at > now);
    }
}
