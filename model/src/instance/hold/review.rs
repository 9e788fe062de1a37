//! Finds out whether a restriction or a payment problem has ended, which a channel need not
//! announce.
//!
//! While the health of the number shows the problem, its messages wait. Otherwise, one waiting
//! message is sent as a trial, and the others follow if it leaves. [`state`] has the transitions.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{HeldContent, Hold, HoldScope, Holds, REPAIR_INTERVAL};
use crate::message::refusal::{Failure, Reason};
use crate::time::Timestamp;

mod renewal;
mod state;
mod stored;

pub use renewal::{Backlog, Delays};
use state::{Block, Event, State};
use stored::StoredHistory;

/// Time between two reads for a hold. Twenty held numbers use 240 of Meta's 5,000 calls an hour.
pub const REVIEW_INTERVAL: Duration = Duration::from_secs(300);

/// Time between two trials of a restricted number, so that they put no pressure on the restriction.
/// Other holds follow once they have lasted this long, so that a night costs few messages.
const TRIAL_INTERVAL: Duration = Duration::from_secs(3_600);

/// How long a block counts while the health cannot be read. A single failed read causes no trial.
const BLOCK_COUNTS_FOR: Duration = Duration::from_secs(600);

/// Whether a number may send, in the words of its channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    Available,
    /// The limit may be the restriction, or another, such as that of an unverified business.
    Limited,
    /// The reason is `PaymentRequired` or `Restricted`. The code is 0 if the channel names none.
    Blocked(Failure),
}

#[derive(Clone, Copy, Debug)]
pub struct HealthRead {
    /// `None` if the read failed, or the channel did not say.
    pub health: Option<Health>,
    pub begun_at: Timestamp,
    /// Whether an operator asked for the read.
    pub is_asked: bool,
}

impl HealthRead {
    /// Returns the hold for a block that an operator's read has found before any message failed.
    pub fn new_hold(&self, holds: &Holds, now: Timestamp) -> Option<Hold> {
        let Some(Health::Blocked(failure)) = self.health else {
            return None;
        };
        let hold = Hold {
            scope: HoldScope::FirstContacts,
            template: None,
            failure,
            until: now + REPAIR_INTERVAL,
        };
        (self.is_asked && hold.awaits_evidence() && !holds.has_wide_review(now)).then_some(hold)
    }
}

/// What happens next with the reviewed holds of a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NextStep {
    Confirmed,
    /// A message is being tried, or the next one will be.
    Trial,
    TrialAt(Timestamp),
}

/// What an instance has to remember about its holds through a restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "StoredHistory", into = "StoredHistory")]
pub struct HoldHistory {
    /// Holds that have ended early. The channel may repeat the callbacks that caused them.
    ended: Holds,
    state: State,
    /// The time of the refusal that began the holds under review.
    begun_at: Option<Timestamp>,
    /// The time of the last such refusal.
    restricted_at: Option<Timestamp>,
    tried_at: Option<Timestamp>,
    /// Whether the holds that await evidence need no [conversion](Self::upgrade).
    is_upgraded: bool,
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

    /// Notes a reviewed hold that is about to be added to `holds`.
    pub fn on_restricted(&mut self, holds: &Holds, now: Timestamp) {
        let is_first = holds.reviewed(now).next().is_none();
        self.restricted_at = Some(now);
        self.begun_at = self.begun_at.filter(|_| !is_first).or(Some(now));
        self.state = self.state.after(Event::Refused { is_first });
        self.is_upgraded = true;
    }

    /// Whether only the health speaks for the hold.
    pub const fn is_unproven(&self) -> bool {
        matches!(self.state, State::Suspected(_))
    }

    /// Notes that the hold that was just added is a [`HealthRead::new_hold`].
    pub const fn on_unproven(&mut self, hold: &Hold, now: Timestamp) {
        let block = Block::new(hold.failure.reason, now);
        (self.state, self.tried_at) = (self.state.after(Event::Found(block)), None);
    }

    pub const fn on_tried(&mut self, now: Timestamp) {
        (self.state, self.tried_at) = (self.state.after(Event::Tried), Some(now));
    }

    pub fn on_health(&mut self, read: HealthRead, holds: &Holds, now: Timestamp) {
        let event = match read.health {
            Some(Health::Blocked(failure)) => Event::Blocked {
                block: Block::new(failure.reason, now),
                may_try: read.is_asked && holds.await_only_repairs(now),
            },
            Some(_) if self.is_current(read) => Event::Healthy(now),
            _ => return,
        };
        self.state = self.state.after(event);
    }

    /// Returns the announced restrictions that a read ends. Call this before
    /// [`Self::on_health`].
    ///
    /// The health does not show every restriction, and a wrong end would send a whole campaign
    /// into one. So it counts only if it has shown this one before.
    pub fn lifted_by(&self, read: HealthRead, holds: &Holds, now: Timestamp) -> Vec<Hold> {
        let is_lifted = self.state.block().is_some()
            && self.is_current(read)
            && read.health == Some(Health::Available);
        let lifted = holds.restrictions(now).filter(|hold| hold.is_announced());
        lifted.filter(|_| is_lifted).cloned().collect()
    }

    /// Returns the holds that end without a trial: the health has shown their cause and no longer
    /// does, and no message waits that could be one. It never shows complaints about marketing.
    pub fn repaired(&self, holds: &Holds, backlog: Backlog, now: Timestamp) -> Vec<Hold> {
        let reason = self.state.recovery().map(|block| block.reason);
        let is_repaired = |hold: &&Hold| {
            hold.awaits_evidence()
                && hold.scope != HoldScope::Marketing
                && Some(hold.failure.reason) == reason
                && !backlog.waits_for(hold, now)
        };
        holds.active(now).filter(is_repaired).cloned().collect()
    }

    /// Whether the health says that every trial would fail.
    pub fn is_blocked(&self, holds: &Holds, now: Timestamp) -> bool {
        (self.state.block().is_some() && holds.has_announced_restriction(now))
            || holds.reviewed(now).all(|hold| self.blocks(hold, now))
    }

    /// Unless an operator asks, the refusal that began a hold counts as its first trial. An
    /// announced restriction gets one trial an hour, however often an operator asks.
    pub fn next_step(&self, is_asked: bool, holds: &Holds, now: Timestamp) -> NextStep {
        let is_blocked = self.is_blocked(holds, now);
        match self.state {
            State::Doubted(_) => return NextStep::Trial,
            State::Blocked(_) if is_blocked => return NextStep::Confirmed,
            _ => {}
        }
        let has_recovered = self.state.recovery().map(|block| block.read_at) > self.tried_at;
        let is_due = has_recovered || (is_asked && !holds.has_announced_restriction(now));
        let refused_at = self
            .restricted_at
            .filter(|_| !is_asked && !self.is_unproven());
        let is_restricted = is_blocked || holds.restrictions(now).next().is_some();
        let next_after = |last: Timestamp| {
            let is_young = |begun| last + REPAIR_INTERVAL <= begun + TRIAL_INTERVAL;
            if !is_restricted && self.begun_at.is_none_or(is_young) {
                last + REPAIR_INTERVAL
            } else {
                last + TRIAL_INTERVAL
            }
        };
        match self.tried_at.max(refused_at).map(next_after) {
            Some(at) if at > now && !is_due => NextStep::TrialAt(at),
            _ => NextStep::Trial,
        }
    }

    /// Returns the scopes that a message with this content would put to the test. `None` if it is
    /// no fit trial: the health says that it would fail, or its refusal as marketing would hide the
    /// end of a wider restriction.
    pub fn tested_by(
        &self,
        content: &HeldContent<'_>,
        holds: &Holds,
        now: Timestamp,
    ) -> Option<Vec<HoldScope>> {
        let may_test = |hold: &Hold| {
            hold.is_reviewed() && (self.state.allows_trial() || !self.blocks(hold, now))
        };
        let holding = holds.active(now).filter(|hold| hold.affects(content));
        let scopes = holding.map(|hold| may_test(hold).then_some(hold.scope));
        let scopes: Vec<HoldScope> = scopes.collect::<Option<_>>()?;
        (scopes.len() == 1 || !scopes.contains(&HoldScope::Marketing)).then_some(scopes)
    }

    /// Whether the health says that all messages of a hold would fail. A payment problem says
    /// nothing about replies that wait for another reason.
    fn blocks(&self, hold: &Hold, now: Timestamp) -> bool {
        let is_of_templates = matches!(hold.scope, HoldScope::FirstContacts | HoldScope::Marketing);
        self.state.block().is_some_and(|Block { reason, read_at }| {
            now < read_at + BLOCK_COUNTS_FOR
                && (reason != Reason::PaymentRequired
                    || reason == hold.failure.reason
                    || is_of_templates)
        })
    }

    fn is_current(&self, read: HealthRead) -> bool {
        self.restricted_at <= Some(read.begun_at)
    }
}

impl Holds {
    /// Whether a hold would cut a reviewed one short by replacing it. Only an announcement may, and
    /// a hold that awaits evidence also gives way to another that is reviewed.
    pub fn outlast(&self, hold: &Hold, now: Timestamp) -> bool {
        let is_longer = |other: &Hold| {
            (other.is_restriction() && other.until >= hold.until)
                || (other.awaits_evidence() && !hold.is_reviewed())
        };
        let mut same = self.active(now).filter(|other| other.is_same(hold));
        !(hold.is_restriction() && hold.is_announced()) && same.any(is_longer)
    }

    /// Whether there are reviewed holds, and none of them is a restriction.
    pub fn await_only_repairs(&self, now: Timestamp) -> bool {
        self.reviewed(now).next().is_some() && self.restrictions(now).next().is_none()
    }

    fn has_announced_restriction(&self, now: Timestamp) -> bool {
        self.restrictions(now).any(Hold::is_announced)
    }

    /// Whether a reviewed hold affects all templates.
    pub fn has_wide_review(&self, now: Timestamp) -> bool {
        let mut reviewed = self.reviewed(now);
        reviewed.any(|hold| hold.scope != HoldScope::Marketing)
    }

    /// Whether a refusal only repeats an announced restriction of first contacts. Its code names
    /// the whole account, but replies are still allowed.
    pub fn explain(&self, hold: &Hold, now: Timestamp) -> bool {
        let is_cause =
            |other: &Hold| other.scope == HoldScope::FirstContacts && other.is_announced();
        hold.is_restriction()
            && !hold.is_announced()
            && hold.scope == HoldScope::Account
            && self.restrictions(now).any(is_cause)
    }
}
