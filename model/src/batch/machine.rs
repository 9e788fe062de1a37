//! The state machine of a batch. Pure: its actor does the I/O, and the results return as events.
//!
//! [`BatchRecord::on`] is the only way to change a stored batch, and [`BatchRecord::work`] says what
//! the batch does by itself next. `docs/internals/ARCHITECTURE.md` has the diagram.

use super::auto_pause::PauseCause;
use super::check::Checked;
use super::{
    BatchCommand, BatchRecord, BatchState, CommandEffect, CommandError, Progress, WrongState,
};
use crate::problem::Problem;
use crate::time::Timestamp;

mod auto_retry;
mod command;
mod copy;
mod create;
mod groups;
mod order;
mod plan;
mod replace;
mod restore;
mod settings;
mod start;
mod template;

pub use auto_retry::RetryStep;
pub use command::Command;
pub use copy::CopyMark;
pub use create::{Definition, NewRetry};
pub use order::OrderStep;
pub use plan::{Edited, KeptPeople, PlannedBatch, Recipients, Revision};
pub use replace::{ReplaceStep, Replacement};
pub use restore::RestoreStep;
pub use settings::BatchSettings;
pub use template::TemplateReview;

#[derive(Clone, Debug)]
pub enum Event {
    Command(Command),
    /// New settings, and the number of commands that the batch had when the caller read it.
    Change(Box<BatchSettings>, u64),
    MarkCopy(Box<CopyMark>),
    Order(OrderStep),
    Restore(RestoreStep),
    Replace(ReplaceStep),
    AutoRetry(Box<RetryStep>),
    /// This group of contacts is about to be deleted.
    ReleaseGroup(i64),
    /// A request has read the templates of the instances.
    ReviewTemplate(TemplateReview),
    /// The batch has read those templates by itself.
    TemplateRead(TemplateReview),
    /// A check of the audience has ended.
    Checked(Checked),
    /// A [brake](super::turn::brake) is overdue. Its instance knows the check of this time.
    EndWait(Timestamp),
    /// The start time has come.
    StartTime,
    /// Every row is settled.
    Settled,
    /// The batch has reached its maximum age.
    TimedOut,
    /// A rule demands a pause.
    Pause(PauseCause),
    /// Some instances have not confirmed the state.
    NotifyAgain,
}

/// What the actor has to do after an event, in this order.
#[derive(Clone, Debug, PartialEq)]
pub struct Effects {
    /// The batch to store, by compare-and-set.
    pub record: BatchRecord,
    /// Whether the same write takes the batch off the list of those with work.
    pub is_done: bool,
    /// What the same write tells the account.
    pub news: Option<News>,
    /// Whether the instances must then confirm the stored state.
    pub notifies_instances: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum News {
    Started,
    /// The batch has another state, or its start was refused.
    Changed,
}

/// Why an event has changed nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rejection {
    WrongState(WrongState),
    /// Another command changed the batch after this one was issued.
    Outdated,
    /// The batch is sealed, finished or cancelled.
    TakesNoRows,
    Problem(Problem),
}

/// What a batch does by itself, beside its order and the check of its audience.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Work {
    /// [`Event::TimedOut`] is due.
    TimeOut,
    /// [`Event::StartTime`] is due.
    Start,
    /// The draft waits for its start time, for the count of its people, or for the operator.
    Wait,
    /// The rows are counted, which may end in [`Event::Settled`] or [`Event::Pause`].
    CountRows,
    /// The batch makes its automatic retry, as soon as that is due.
    Retry,
    /// Only a request changes the batch.
    Nothing,
}

impl BatchRecord {
    /// Returns the effects of an event, or `None` if it has none.
    pub fn on(
        &self,
        event: &Event,
        progress: Progress,
        now: Timestamp,
    ) -> Result<Option<Effects>, Rejection> {
        let mut record = self.clone();
        let effect = record.apply(event, progress, now)?;
        if effect == CommandEffect::Unchanged && !event.is_always_stored() {
            return Ok(None);
        }
        let is_finished = record.life.state == BatchState::Finished;
        Ok(Some(Effects {
            is_done: is_finished && record.retry_planned_at().is_none(),
            news: record.news_since(self),
            notifies_instances: event.notifies_instances(),
            record,
        }))
    }

    pub fn work(&self, now: Timestamp) -> Work {
        let life = &self.life;
        match (life.state, self.start_at) {
            (state, _) if !state.is_ended() && now >= life.times_out_at() => Work::TimeOut,
            (BatchState::Draft, _) if life.doubt.is_some() || life.is_counting() => Work::Wait,
            (BatchState::Draft, Some(at)) if at <= now => Work::Start,
            (BatchState::Draft, Some(_)) => Work::Wait,
            (BatchState::Running | BatchState::Paused, _) => Work::CountRows,
            _ if self.retry_planned_at().is_some() => Work::Retry,
            _ => Work::Nothing,
        }
    }

    fn apply(
        &mut self,
        event: &Event,
        progress: Progress,
        now: Timestamp,
    ) -> Result<CommandEffect, Rejection> {
        let (was, pause) = (self.life.state, self.current_pause());
        self.admit(event)?;
        let effect = match event {
            Event::Command(command) => self.on_command(*command, progress, now)?,
            Event::Change(settings, after) => settings.apply(self, *after, now)?,
            Event::MarkCopy(mark) => mark.apply(self)?,
            Event::Order(step) => step.apply(self, progress, now)?,
            Event::Restore(step) => step.apply(self, now),
            Event::Replace(step) => step.apply(self, progress, now)?,
            Event::AutoRetry(step) => step.apply(self),
            Event::ReleaseGroup(group) => self.release_group(*group)?,
            Event::ReviewTemplate(review) | Event::TemplateRead(review) => {
                review.apply(self, progress, now)?
            }
            Event::Checked(checked) => self.on_checked(*checked, now)?,
            Event::EndWait(seen) => self.life.end_wait(*seen),
            Event::StartTime => self.start_as_scheduled(progress, now)?,
            Event::Settled => self.life.on_tick(0, now),
            Event::TimedOut => self.life.on_tick(u64::MAX, now),
            Event::Pause(cause) if was == BatchState::Running => self.pause_for(*cause, now)?,
            Event::Pause(_) | Event::NotifyAgain => CommandEffect::Unchanged,
        };
        self.check_groups_after(event, was)?;
        if was != BatchState::Finished && self.life.state == BatchState::Finished {
            self.plan_auto_retry(now);
        }
        if self.life.state != BatchState::Paused {
            if let Some(pause) = pause {
                self.end_pause(pause, now);
            }
            self.pause_cause = None;
            // The rows of a batch that is not checked leave at once.
            self.life.awaits_first_check &= self.is_checked();
        }
        Ok(effect)
    }

    /// Refuses what would let an unconfirmed batch send, or hide which of its rows were due. Also
    /// refuses new settings for a batch for which another one stands.
    fn admit(&self, event: &Event) -> Result<(), Rejection> {
        match event {
            Event::Command(command) if command.goes_on() => self.check_confirmed(),
            Event::Change(..) => {
                if self.life.doubt.is_some_and(|doubt| doubt.due.is_some()) {
                    self.check_confirmed()?;
                }
                Ok(self.check_not_replaced()?)
            }
            _ => Ok(()),
        }
    }

    fn news_since(&self, before: &Self) -> Option<News> {
        let is_new = |has: fn(&Self) -> bool| has(self) && !has(before);
        let is_refused = is_new(|record| record.life.refused_start().is_some())
            || is_new(Self::is_refused_by_edit)
            || is_new(Self::has_missed_start);
        match (before.life.state, self.life.state) {
            (BatchState::Draft, BatchState::Running) => Some(News::Started),
            (old, new) => (old != new || is_refused).then_some(News::Changed),
        }
    }
}

impl Event {
    fn notifies_instances(&self) -> bool {
        match self {
            Self::Command(command) => command.kind != BatchCommand::Seal,
            Self::MarkCopy(_) | Self::ReleaseGroup(_) | Self::AutoRetry(_) => false,
            Self::Order(step) => step.notifies_instances(),
            _ => true,
        }
    }

    /// Most events write the batch even if they change nothing. If another node has changed the
    /// batch, that write fails, and the event is applied to the stored state.
    fn is_always_stored(&self) -> bool {
        let is_routine = matches!(
            self,
            Self::Settled | Self::TimedOut | Self::EndWait(_) | Self::TemplateRead(_)
        );
        self.notifies_instances() && !is_routine
    }
}

impl From<Problem> for Rejection {
    fn from(problem: Problem) -> Self {
        Self::Problem(problem)
    }
}

impl From<WrongState> for Rejection {
    fn from(wrong: WrongState) -> Self {
        Self::WrongState(wrong)
    }
}

impl From<CommandError> for Rejection {
    fn from(error: CommandError) -> Self {
        match error {
            CommandError::WrongState(wrong) => wrong.into(),
            CommandError::Outdated => Self::Outdated,
        }
    }
}
