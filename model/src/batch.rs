//! Lifecycle of a batch: `draft → running ⇄ paused → finished | cancelled`.
//!
//! *Sealed* (the batch accepts no more rows) is a flag in addition to the state. [`Phase`] says more
//! exactly where a batch stands, and the [`machine`] has all rules that change it.
//!
//! A transition is stored first. Then it is sent to all parts of the batch until each has confirmed
//! it. A part is the rows that one instance (a WhatsApp number) sends. While some parts have not
//! confirmed, clients may repeat their command. So a command is not an error if the batch already
//! has the requested state.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::restore::Doubt;
use crate::time::Timestamp;
use check::CountedStart;

pub mod attempts;
pub mod audience;
pub mod auto_pause;
pub mod auto_retry;
pub mod check;
pub mod cohort;
mod conditions;
mod deleted_groups;
mod distribution;
mod earlier;
mod forecast;
pub mod hours;
pub mod languages;
pub mod machine;
pub mod order;
pub mod pauses;
mod phase;
mod progress;
mod prominence;
pub mod rate;
mod record;
mod restored;
pub mod retry;
pub mod review;
mod rules;
pub mod shared_words;
mod start_time;
mod text;
pub mod turn;

pub use deleted_groups::DeletedGroups;
pub use distribution::pick_instance;
pub use forecast::{Forecast, RemainingPart, forecast};
pub use phase::Phase;
pub use progress::{LeftOut, Progress};
pub use prominence::Prominence;
pub use record::{BatchRecord, Sender};
pub use rules::BatchRules;
pub use start_time::{Requester, check_end};
pub use text::{BatchText, ChosenTemplate};

/// Age at which an unfinished batch is cancelled. A batch may start up to 30 days after its
/// creation, and its messages live for up to 7 more days.
pub const MAX_BATCH_AGE: Duration = Duration::from_secs(37 * 86_400);

/// Default time to live of a row, counted from the start of its batch: 7 days.
pub const DEFAULT_ROW_TTL_SECONDS: u32 = 7 * 86_400;

/// Maximum number of instances of a batch. Each has its own part of the batch, and must confirm
/// every transition.
pub const MAX_INSTANCES: usize = 100;

/// Highest row that can be tested. Rows have no index, so all before it are read.
pub const MAX_TEST_ROW: u32 = 9_999;

crate::listed_enum! {
    /// What to do with a recipient that occurs twice.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Duplicates {
        /// Skip the later row, and count it.
        #[default]
        Skip => "skip",
        /// Accept both rows.
        Keep => "keep",
    }
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum BatchState {
        /// Accepts rows and sends none.
        #[default]
        Draft => "draft",
        Running => "running",
        /// Sends nothing. The time to live of the rows does not run.
        Paused => "paused",
        /// Sealed, and every row is settled: its message has a final status.
        Finished => "finished",
        /// Cancelled by a person, or automatically because it became too old.
        Cancelled => "cancelled",
    }
}

impl BatchState {
    pub const fn is_ended(self) -> bool {
        matches!(self, Self::Finished | Self::Cancelled)
    }
}

impl fmt::Display for BatchState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.label())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BatchCommand {
    Start,
    Pause,
    Resume,
    /// Cancel every row that is not settled.
    Cancel,
    /// Accept no more rows.
    Seal,
}

impl BatchCommand {
    /// Completes the sentence "a draft batch cannot be …".
    pub const fn participle(self) -> &'static str {
        match self {
            Self::Start => "started",
            Self::Pause => "paused",
            Self::Resume => "resumed",
            Self::Cancel => "cancelled",
            Self::Seal => "sealed",
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandEffect {
    /// Store the batch, then notify its parts.
    Changed,
    /// Notify the parts that have not confirmed the state yet.
    Unchanged,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[error("a {state} campaign cannot be {}", .command.participle())]
pub struct WrongState {
    pub state: BatchState,
    pub command: BatchCommand,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    #[error(transparent)]
    WrongState(#[from] WrongState),
    /// The batch received other commands after this one was issued.
    #[error("the campaign changed after the command was issued")]
    Outdated,
}

/// State of one batch, as stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    pub state: BatchState,
    /// Whether the batch accepts no more rows. Only a sealed batch can finish.
    #[serde(default)]
    pub sealed: bool,
    pub created_at: Timestamp,
    #[serde(default)]
    pub started_at: Option<Timestamp>,
    #[serde(default)]
    pub paused_since: Option<Timestamp>,
    /// Microseconds of earlier pauses.
    #[serde(default)]
    paused_micros: u64,
    /// When the batch finished or was cancelled.
    #[serde(default)]
    pub ended_at: Option<Timestamp>,
    /// Rises with each change of state, so that the newer of two copies can be recognized.
    #[serde(default)]
    pub revision: u64,
    /// Number of start, pause, resume and cancel commands so far, including those without effect.
    /// Because this number rises, each command changes the stored row. So a delayed compare-and-set
    /// fails if it expects the row as it was before the last command.
    #[serde(default)]
    pub commands: u64,
    /// Set while the batch is unconfirmed after a restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub doubt: Option<Doubt>,
    /// When the last complete check of the audience began. A pause clears it, so that a batch is
    /// checked whenever it resumes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checked_at: Option<Timestamp>,
    /// Whether a check has paused the batch because of its people. The next one skips them instead.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_paused_by_check: bool,
    /// The same for rows that have become invalid.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_paused_by_invalid_values: bool,
    /// Whether rows have waited in vain for their contacts, so that the next check skips them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_waited: bool,
    /// Whether a user has chosen to send the old values of the contacts, which version 0.8 offered.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_values: bool,
    /// Set from the start until a check of the audience lets the first row leave.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_first_check: bool,
    /// Only in a draft.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub counted_start: Option<CountedStart>,
}

impl Batch {
    pub const fn draft(now: Timestamp) -> Self {
        Self {
            state: BatchState::Draft,
            sealed: false,
            created_at: now,
            started_at: None,
            paused_since: None,
            paused_micros: 0,
            ended_at: None,
            revision: 0,
            commands: 0,
            doubt: None,
            checked_at: None,
            was_paused_by_check: false,
            was_paused_by_invalid_values: false,
            has_waited: false,
            keeps_values: false,
            awaits_first_check: false,
            counted_start: None,
        }
    }

    pub fn command(
        &mut self,
        command: BatchCommand,
        now: Timestamp,
    ) -> Result<CommandEffect, WrongState> {
        match command {
            BatchCommand::Start => self.start(now),
            BatchCommand::Pause => self.pause(now),
            BatchCommand::Resume => self.resume(now),
            BatchCommand::Cancel => self.cancel(now),
            BatchCommand::Seal => self.seal(),
        }
    }

    /// Applies a command that was issued when [`Self::commands`] had the value `commands`. If other
    /// commands were applied since then, this delayed command must not undo them: it cannot start,
    /// pause or resume the batch any more. It only succeeds if the batch already has the requested
    /// state. Cancel and seal are final, so they always apply.
    pub fn command_after(
        &mut self,
        commands: u64,
        command: BatchCommand,
        now: Timestamp,
    ) -> Result<CommandEffect, CommandError> {
        let mut changed = self.clone();
        let effect = changed.command(command, now)?;
        let is_final = matches!(command, BatchCommand::Cancel | BatchCommand::Seal);
        if effect == CommandEffect::Changed && !is_final && commands != self.commands {
            return Err(CommandError::Outdated);
        }
        *self = changed;
        if command != BatchCommand::Seal {
            self.commands += 1;
        }
        Ok(effect)
    }

    /// Whether a pause or cancel from the barrier log still has to be applied. It may have arrived
    /// over the link as well, and must not be counted twice.
    pub fn lacks_command(&self, commands: u64, command: BatchCommand) -> bool {
        !self.state.is_ended() && (commands == self.commands || command == BatchCommand::Cancel)
    }

    /// Counts a change of the settings like a command, so that a late copy cannot undo a newer one.
    pub(crate) const fn count_change(&mut self) {
        self.commands += 1;
        self.revision += 1;
    }

    pub fn start(&mut self, now: Timestamp) -> Result<CommandEffect, WrongState> {
        match self.state {
            BatchState::Draft => {
                self.enter(BatchState::Running);
                (self.started_at, self.awaits_first_check) = (Some(now), true);
                Ok(CommandEffect::Changed)
            }
            BatchState::Running => Ok(CommandEffect::Unchanged),
            BatchState::Paused | BatchState::Finished | BatchState::Cancelled => {
                Err(self.refuse(BatchCommand::Start))
            }
        }
    }

    pub fn pause(&mut self, now: Timestamp) -> Result<CommandEffect, WrongState> {
        if let Some(doubt) = &mut self.doubt {
            doubt.resumes = false;
        }
        match self.state {
            BatchState::Running => {
                self.enter(BatchState::Paused);
                self.paused_since = Some(now);
                Ok(CommandEffect::Changed)
            }
            BatchState::Paused => Ok(CommandEffect::Unchanged),
            BatchState::Draft | BatchState::Finished | BatchState::Cancelled => {
                Err(self.refuse(BatchCommand::Pause))
            }
        }
    }

    pub fn resume(&mut self, now: Timestamp) -> Result<CommandEffect, WrongState> {
        match self.state {
            BatchState::Paused => {
                self.end_pause(now);
                self.enter(BatchState::Running);
                Ok(CommandEffect::Changed)
            }
            BatchState::Running => Ok(CommandEffect::Unchanged),
            BatchState::Draft | BatchState::Finished | BatchState::Cancelled => {
                Err(self.refuse(BatchCommand::Resume))
            }
        }
    }

    pub fn cancel(&mut self, now: Timestamp) -> Result<CommandEffect, WrongState> {
        match self.state {
            BatchState::Draft | BatchState::Running | BatchState::Paused => {
                self.end(BatchState::Cancelled, now);
                Ok(CommandEffect::Changed)
            }
            BatchState::Cancelled => Ok(CommandEffect::Unchanged),
            BatchState::Finished => Err(self.refuse(BatchCommand::Cancel)),
        }
    }

    pub fn seal(&mut self) -> Result<CommandEffect, WrongState> {
        if self.state == BatchState::Cancelled {
            return Err(self.refuse(BatchCommand::Seal));
        }
        let effect = if self.sealed {
            CommandEffect::Unchanged
        } else {
            CommandEffect::Changed
        };
        self.sealed = true;
        Ok(effect)
    }

    /// Ends the batch if necessary. A started and sealed batch is finished when it has no unsettled
    /// row. A batch that is too old is cancelled.
    pub fn on_tick(&mut self, unsettled: u64, now: Timestamp) -> CommandEffect {
        let sends = matches!(self.state, BatchState::Running | BatchState::Paused);
        if sends && self.sealed && unsettled == 0 {
            self.end(BatchState::Finished, now);
        } else if !self.state.is_ended() && now >= self.times_out_at() {
            self.end(BatchState::Cancelled, now);
        } else {
            return CommandEffect::Unchanged;
        }
        CommandEffect::Changed
    }

    /// Returns when the batch is cancelled if it has not ended by then.
    pub fn times_out_at(&self) -> Timestamp {
        self.created_at + MAX_BATCH_AGE
    }

    pub const fn takes_rows(&self) -> bool {
        !self.sealed && !self.state.is_ended()
    }

    /// Returns the total time for which the batch was paused, including the current pause.
    pub fn paused_total(&self, now: Timestamp) -> Duration {
        let pause = self
            .paused_since
            .map_or(Duration::ZERO, |since| now.since(since));
        Duration::from_micros(self.paused_micros) + pause
    }

    /// Returns when a row with this time to live expires. The time runs from the start of the batch
    /// and stops during pauses. `None` if the batch is paused or was not started.
    pub fn row_expires_at(&self, ttl_seconds: u32) -> Option<Timestamp> {
        let started = self.started_at?;
        if self.paused_since.is_some() {
            return None;
        }
        let alive = Duration::from_secs(u64::from(ttl_seconds));
        Some(started + alive + Duration::from_micros(self.paused_micros))
    }

    fn end(&mut self, state: BatchState, now: Timestamp) {
        self.end_pause(now);
        self.enter(state);
        self.ended_at = Some(now);
        // An unconfirmed draft may have been started, so a retry does not give its rows back.
        self.started_at = self.started_at.or(self.doubt.map(|_| now));
    }

    fn enter(&mut self, state: BatchState) {
        self.state = state;
        self.counted_start = None;
        self.checked_at = self.checked_at.filter(|_| state != BatchState::Paused);
        self.revision += 1;
    }

    fn end_pause(&mut self, now: Timestamp) {
        let total = self.paused_total(now).as_micros();
        self.paused_micros = u64::try_from(total).unwrap_or(u64::MAX);
        self.paused_since = None;
    }

    const fn refuse(&self, command: BatchCommand) -> WrongState {
        WrongState {
            state: self.state,
            command,
        }
    }
}
