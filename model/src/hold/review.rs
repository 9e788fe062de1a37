//! Finds out whether a restriction has ended early, which a channel need not announce.
//!
//! The health of the number decides. Where it cannot tell, one waiting message is sent as a trial.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{HeldContent, Hold, HoldScope, Holds};
use crate::time::Timestamp;

/// Time between two reads for a hold. Twenty held numbers use 240 of Meta's 5,000 calls an hour.
pub const REVIEW_INTERVAL: Duration = Duration::from_secs(300);

/// Minimum time between two trials of a number, so that they put no pressure on a restriction.
const TRIAL_INTERVAL: Duration = Duration::from_secs(3_600);

/// Whether a number may send, in the words of its channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    Available,
    /// The limit may be the restriction, or another, such as that of an unverified business.
    Limited,
    Blocked,
}

#[derive(Clone, Copy, Debug)]
pub struct HealthRead {
    /// `None` if the read failed, or the channel did not say.
    pub health: Option<Health>,
    pub begun_at: Timestamp,
    /// Whether an operator asked for the read.
    pub is_asked: bool,
}

/// What happens next with the restrictions of a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NextStep {
    Confirmed,
    /// A message is being tried, or the next one will be.
    Trial,
    TrialAt(Timestamp),
}

/// What an instance has to remember about its holds through a restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HoldHistory {
    /// Holds that have ended early. The channel may repeat the callbacks that caused them.
    ended: Holds,
    restricted_at: Option<Timestamp>,
    tried_at: Option<Timestamp>,
    /// Whether the last known health was [`Health::Blocked`].
    is_confirmed: bool,
}

impl HoldHistory {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub fn on_ended(&mut self, hold: Hold, now: Timestamp) {
        if !self.has_ended(&hold) {
            let has_its_cause =
                |other: &Hold| other.is_same(&hold) && other.failure == hold.failure;
            self.ended.0.retain(|other| !has_its_cause(other));
            self.ended.push(hold, now);
        }
    }

    pub fn has_ended(&self, hold: &Hold) -> bool {
        self.ended.is_repeated_by(hold)
    }

    /// Notes a restriction that is about to be added to `holds`.
    pub fn on_restricted(&mut self, holds: &Holds, now: Timestamp) {
        self.restricted_at = Some(now);
        self.is_confirmed &= holds.restrictions(now).next().is_some();
    }

    pub const fn on_tried(&mut self, now: Timestamp) {
        self.tried_at = Some(now);
    }

    /// Returns the scopes whose restrictions have ended.
    ///
    /// The health does not show every restriction, and a wrong end would send a whole campaign
    /// into one. So it counts only if it has shown this one before.
    pub fn on_health(&mut self, read: HealthRead, holds: &Holds, now: Timestamp) -> Vec<HoldScope> {
        let is_current = self.restricted_at <= Some(read.begun_at);
        let Some(health) = read
            .health
            .filter(|health| is_current || *health == Health::Blocked)
        else {
            return Vec::new();
        };
        let was_confirmed = std::mem::replace(&mut self.is_confirmed, health == Health::Blocked);
        let is_shown = |hold: &Hold| {
            was_confirmed && (hold.is_announced() || hold.scope == HoldScope::Account)
        };
        holds
            .restrictions(now)
            .filter(|hold| health == Health::Available && is_shown(hold))
            .map(|hold| hold.scope)
            .collect()
    }

    /// Unless an operator asks, the start of a restriction counts as its first trial.
    pub fn next_step(&self, is_asked: bool, now: Timestamp) -> NextStep {
        let last = self.tried_at.max(self.restricted_at.filter(|_| !is_asked));
        match last.map(|at| at + TRIAL_INTERVAL) {
            _ if self.is_confirmed => NextStep::Confirmed,
            Some(at) if at > now => NextStep::TrialAt(at),
            _ => NextStep::Trial,
        }
    }
}

impl Holds {
    /// Returns the scopes that a message with this content would put to the test. `None` if it is
    /// no fit trial: its refusal as marketing would hide the end of a wider restriction.
    pub fn tested_by(&self, content: &HeldContent<'_>, now: Timestamp) -> Option<Vec<HoldScope>> {
        let holding = self.active(now).filter(|hold| hold.affects(content));
        let scopes = holding.map(|hold| hold.is_restriction().then_some(hold.scope));
        let scopes: Vec<HoldScope> = scopes.collect::<Option<_>>()?;
        (scopes.len() == 1 || !scopes.contains(&HoldScope::Marketing)).then_some(scopes)
    }

    /// Whether a hold would cut a restriction short by replacing it. Only an announcement may.
    pub fn outlast(&self, hold: &Hold, now: Timestamp) -> bool {
        let is_longer = |other: &Hold| other.is_same(hold) && other.until >= hold.until;
        !(hold.is_restriction() && hold.is_announced()) && self.restrictions(now).any(is_longer)
    }

    /// Whether a refusal only repeats an announced restriction of first contacts. Its code names
    /// the whole account, but replies are still allowed.
    pub fn explain(&self, hold: &Hold, now: Timestamp) -> bool {
        hold.is_restriction()
            && !hold.is_announced()
            && hold.scope == HoldScope::Account
            && self.of_first_contacts(now).is_some_and(Hold::is_announced)
    }
}
