//! Decides what a check does about contacts whose values have changed since their rows were made.

use crate::batch::auto_pause::PauseRule;
use crate::batch::{BatchRecord, BatchState};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ValueCheck {
    /// The rows keep their values.
    #[default]
    Keep,
    /// The check replaces the rows of the contacts that have changed.
    Renew,
    /// The batch was stored in a pause for changed values, and stays there while a contact differs.
    Pause,
}

impl BatchRecord {
    /// `has_sent` says whether a message of the batch has left. From then on, all its people get the
    /// values of the same moment.
    pub fn value_check(&self, has_sent: bool) -> ValueCheck {
        if !self.is_paused_by_values() {
            if self.follows_values() && !has_sent {
                return ValueCheck::Renew;
            }
        } else if self.awaits_first_values() {
            return ValueCheck::Pause;
        }
        ValueCheck::Keep
    }

    /// Whether its checks may compare the rows with their contacts. A retry repeats the same
    /// messages on purpose.
    pub fn follows_values(&self) -> bool {
        self.is_checked()
            && self.audience.has_contacts()
            && self.retry_of.is_none()
            && !self.life.keeps_values
            && !self.life.state.is_ended()
    }

    pub fn is_paused_by_values(&self) -> bool {
        let rule = self.pause_cause.map(|cause| cause.shown_rule());
        self.life.state == BatchState::Paused && rule == Some(PauseRule::ValuesChanged)
    }

    /// Whether the batch follows its contacts, and no check has let a row leave yet.
    pub(in crate::batch) fn awaits_first_values(&self) -> bool {
        let is_draft = self.life.state == BatchState::Draft;
        (is_draft || self.life.awaits_first_check) && self.follows_values()
    }
}
