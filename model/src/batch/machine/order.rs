//! The changes that an [order](crate::batch::order) makes to its batch. Each is stored as one step.

use super::Rejection;
use crate::batch::auto_retry::AutoRetry;
use crate::batch::check::{Checked, CountedStart, TooManyPeople};
use crate::batch::order::{Order, Source, Start};
use crate::batch::{BatchCommand, BatchRecord, BatchState, CommandEffect, Progress};
use crate::problem::Problem;
use crate::time::Timestamp;

#[derive(Clone, Debug)]
pub enum OrderStep {
    /// With the number of commands that the batch had when the order was given.
    Place(Box<Order>, u64),
    /// All rows are copied.
    Finish {
        /// When the copy began, if it has read everything that a check of the audience would.
        checked_at: Option<Timestamp>,
        may_start: bool,
    },
    /// The order cannot be carried out.
    Fail { why: Problem, cancels: bool },
    /// A step that applies only while the copy is still abandoned.
    Adopt(Box<Self>),
}

impl OrderStep {
    pub(super) fn notifies_instances(&self) -> bool {
        match self {
            Self::Place(..) => false,
            Self::Finish { may_start, .. } => *may_start,
            Self::Fail { cancels, .. } => *cancels,
            Self::Adopt(step) => step.notifies_instances(),
        }
    }

    pub(super) fn apply(
        &self,
        record: &mut BatchRecord,
        progress: Progress,
        now: Timestamp,
    ) -> Result<CommandEffect, Rejection> {
        match self {
            Self::Place(order, after) => return record.place(order, *after),
            Self::Adopt(step) if record.lacks_order() => {
                // Its sender may have given up on a start that is overdue, and sent another batch.
                if record.life.state == BatchState::Draft {
                    record.drop_due_start(now);
                }
                return step.apply(record, progress, now);
            }
            Self::Adopt(_) => return Ok(CommandEffect::Unchanged),
            _ if record.life.state.is_ended() => return Ok(CommandEffect::Unchanged),
            Self::Finish { checked_at, .. } => record.finish_order(*checked_at, progress, now)?,
            Self::Fail { why, cancels } => {
                // Nobody is waiting for the result of an automatic retry, so its campaign must tell.
                if record.open_order().is_some_and(Order::is_automatic_retry) {
                    record.auto_retry = Some(AutoRetry::Refused(why.clone()));
                }
                (record.order, record.copy_failure) = (None, Some(why.clone()));
                if *cancels && record.life.state == BatchState::Draft {
                    record.life.cancel(now)?;
                }
                record.life.count_change();
            }
        }
        Ok(CommandEffect::Changed)
    }
}

impl BatchRecord {
    /// Pauses or resumes a draft that starts after its copy. Returns `None` for any other command.
    pub(super) fn command_during_copy(
        &mut self,
        command: BatchCommand,
        after: u64,
        now: Timestamp,
    ) -> Option<Result<CommandEffect, Rejection>> {
        let is_draft = self.life.state == BatchState::Draft;
        let order = self.order.as_deref_mut().filter(|_| is_draft)?;
        let start_at = order.replaces.map_or(self.start_at, |old| old.start_at);
        let start = order.start_after(command, start_at.map(|at| at <= now))?;
        if start != order.start && after != self.life.commands {
            return Some(Err(Rejection::Outdated));
        }
        order.start = start;
        self.life.count_change();
        Some(Ok(CommandEffect::Changed))
    }

    fn place(&mut self, order: &Order, after: u64) -> Result<CommandEffect, Rejection> {
        self.check_confirmed()?;
        let is_retry = order.source == Source::Retry;
        match self.open_order() {
            Some(open) if open.source == order.source => return Ok(CommandEffect::Unchanged),
            Some(_) => return Err(self.why_incomplete().into()),
            None if is_retry && self.life.sealed => return Ok(CommandEffect::Unchanged),
            None => {}
        }
        if !self.life.takes_rows() || is_retry != self.retry_of.is_some() {
            return Err(Rejection::TakesNoRows);
        }
        let audience = order.source.audience();
        if self
            .copying
            .as_ref()
            .is_some_and(|begun| *begun != audience)
        {
            return Err(self.why_incomplete().into());
        }
        if after != self.life.commands {
            return Err(Rejection::Outdated);
        }
        (self.order, self.copy_failure) = (Some(Box::new(order.clone())), None);
        // This ends a check that runs, which would not know the sources of the new rows.
        self.life.revision += 1;
        Ok(CommandEffect::Changed)
    }

    fn finish_order(
        &mut self,
        checked_at: Option<Timestamp>,
        progress: Progress,
        now: Timestamp,
    ) -> Result<(), Rejection> {
        let order = self.order.take().ok_or(Rejection::Outdated)?;
        self.copying = None;
        self.life.sealed |= order.seals;
        if let Some(retry) = &mut self.retry_of {
            retry.is_automatic = order.is_automatic_retry();
        }
        self.life.revision += 1;
        if let Some(old) = order.replaces {
            (self.replacement, self.start_at) = (None, old.start_at);
        }
        if order.is_addition() {
            // A late copy of the request must not add the audience again.
            self.life.count_change();
        } else if order.start != Start::Separate && self.life.state == BatchState::Draft {
            // A pause that was sent during the copy must still apply after it.
            let commands = self.life.commands;
            self.start_after_copy(order.start, checked_at, progress, now)?;
            self.life.commands = commands;
        }
        Ok(())
    }

    fn start_after_copy(
        &mut self,
        start: Start,
        checked_at: Option<Timestamp>,
        progress: Progress,
        now: Timestamp,
    ) -> Result<(), Rejection> {
        let is_scheduled = self.start_at.is_some_and(|at| at > now);
        let people = progress.without_withdrawn().accepted;
        // Without a fresh copy, a check may still find that enough people have left.
        if let Some(refusal) = TooManyPeople::of(people, self.rules.max_people)
            && (is_scheduled || checked_at.is_some())
        {
            (self.life.counted_start, self.start_at) = (Some(CountedStart::Refused(refusal)), None);
            return Ok(());
        }
        if is_scheduled {
            return Ok(());
        }
        self.start_by_hand(self.life.commands, None, progress, now)?;
        let has_begun = self.life.is_counting() || self.life.state == BatchState::Running;
        let needs_check = self.life.is_counting() || self.is_checked();
        if let Some(began_at) = checked_at.filter(|_| has_begun && needs_check) {
            let checked = Checked {
                revision: self.life.revision,
                began_at,
                refusal: None,
                pause: None,
            };
            self.on_checked(checked, now)?;
        }
        if start == Start::Paused && self.life.is_counting() {
            self.withdraw_start(now);
        } else if start == Start::Paused && has_begun {
            self.life.pause(now)?;
            self.life.awaits_first_check = true;
        }
        Ok(())
    }
}
