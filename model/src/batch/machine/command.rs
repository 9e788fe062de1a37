//! Decides what a start, a pause, a resume, a cancel or a seal means in the state of a batch.

use super::Rejection;
use crate::batch::{BatchCommand, BatchRecord, BatchState, CommandEffect, Progress};
use crate::time::Timestamp;

#[derive(Clone, Copy, Debug)]
pub struct Command {
    pub kind: BatchCommand,
    /// The number of commands that the batch had executed when this one was issued.
    pub after: u64,
    /// For a start: the largest number of people that it expects.
    pub max_people: Option<u64>,
}

impl Command {
    /// Whether the command asks the batch to send.
    pub const fn goes_on(self) -> bool {
        matches!(self.kind, BatchCommand::Start | BatchCommand::Resume)
    }
}

impl BatchRecord {
    pub(super) fn on_command(
        &mut self,
        command: Command,
        progress: Progress,
        now: Timestamp,
    ) -> Result<CommandEffect, Rejection> {
        let (
            Command {
                kind,
                after,
                max_people,
            },
            state,
        ) = (command, self.life.state);
        if let Some(effect) = self.command_during_copy(kind, after, now) {
            return effect;
        }
        // The cancel of a replaced batch would succeed while its replacement sends.
        if kind != BatchCommand::Cancel || self.replaced_by().is_some() {
            self.check_not_replaced()?;
        }
        match kind {
            BatchCommand::Start if state == BatchState::Draft => {
                return self.start_by_hand(after, max_people, progress, now);
            }
            BatchCommand::Pause if self.life.is_counting() => return Ok(self.withdraw_start(now)),
            BatchCommand::Cancel if self.has_retry_to_cancel() => {
                return Ok(self.cancel_auto_retry());
            }
            BatchCommand::Cancel if !state.is_ended() => self.switch_auto_retry(false),
            BatchCommand::Seal if self.copying.is_some() || self.order.is_some() => {
                self.check_complete()?;
            }
            BatchCommand::Resume if state == BatchState::Paused => self.prepare_resume()?,
            _ => {}
        }
        Ok(self.life.command_after(after, kind, now)?)
    }

    fn prepare_resume(&mut self) -> Result<(), Rejection> {
        if let Some(why) = self.why_template_stops() {
            return Err(why.into());
        }
        // Such a pause has not warned of missing people, so the next check may still pause for them.
        self.life.was_paused_by_check &= !self.is_paused_by_values();
        Ok(())
    }
}
