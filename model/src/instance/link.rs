//! Pauses after a pairing. They are ordinary pauses with a cause, so every version obeys them.

use serde::{Deserialize, Serialize};

use super::Instance;
use crate::people::phone::Phone;

/// What the instance of a linked phone remembers across pairings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PhoneLink {
    /// The number that was unlinked last.
    pub last_phone: Option<Phone>,
    /// A phone was logged out whose number is not recorded.
    pub had_unknown_phone: bool,
    pub awaits_history: bool,
    /// `None` during a pause that a user has asked for.
    pub pause_cause: Option<PauseCause>,
}

crate::listed_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum PauseCause {
        /// The phone's history may have stop words. The pause ends when it was read.
        AwaitsHistory => "awaits_history",
        /// Waiting messages were meant to leave from the earlier number.
        OtherNumber => "other_number",
        /// The earlier number is not known, so this may be another one.
        UnconfirmedNumber => "unconfirmed_number",
    }
}

impl PhoneLink {
    pub const fn was_linked(&self) -> bool {
        self.last_phone.is_some() || self.had_unknown_phone
    }

    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

impl Instance {
    /// Follows a user. A resume ends only the pause that they were shown, so that nobody gives up
    /// the wait for the history without knowing.
    pub fn set_paused(&mut self, paused: bool) {
        let is_for_history = self.link.pause_cause == Some(PauseCause::AwaitsHistory);
        if !paused {
            self.link.awaits_history &= !is_for_history;
            self.paused = self.link.awaits_history;
            self.link.pause_cause = self.paused.then_some(PauseCause::AwaitsHistory);
        } else if is_for_history {
            self.link.pause_cause = None;
        } else {
            self.paused = true;
        }
    }

    pub fn on_paired(&mut self, phone: Phone, awaits_history: bool) {
        let is_other = |last: Phone| last.opt_out_key() != phone.opt_out_key();
        (self.phone, self.link.awaits_history) = (Some(phone), awaits_history);
        if self.link.last_phone.is_some_and(is_other) {
            (self.paused, self.link.pause_cause) = (true, Some(PauseCause::OtherNumber));
        } else if self.link.had_unknown_phone && self.link.last_phone.is_none() {
            (self.paused, self.link.pause_cause) = (true, Some(PauseCause::UnconfirmedNumber));
        } else if awaits_history && !self.paused {
            (self.paused, self.link.pause_cause) = (true, Some(PauseCause::AwaitsHistory));
        }
    }

    pub fn on_unlinked(&mut self) {
        self.link.last_phone = self.phone.take().or(self.link.last_phone);
        self.end_wait_for_history();
    }

    pub fn end_wait_for_history(&mut self) {
        self.link.awaits_history = false;
        if self.link.pause_cause == Some(PauseCause::AwaitsHistory) {
            self.set_paused(false);
        }
    }
}
