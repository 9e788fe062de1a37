//! What all requests about one address amount to.
//!
//! A [`OptOutState`] keeps only the latest request of each author and scope. Merging takes the later of
//! two, so any order and any repetition of the same requests give the same result. That is why
//! nodes need neither a lock nor a conditional write to agree.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::request::{OptOutRequest, Wish};
use super::{Mark, OptOutScope};
use crate::time::Timestamp;

/// For how long Meta repeats a notice. No phone number gets a new owner that soon.
const NOTICE_DELAY: Duration = Duration::from_hours(7 * 24);

/// The person and the account opt out independently: neither can lift the entry of the other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OptOutState {
    pub person: Wishes,
    pub account: Wishes,
    #[serde(default)]
    erased: Latest,
    /// The latest possible opt-out, or its dismissal.
    #[serde(default)]
    possible: Latest,
    /// The id of its reply, or 0.
    #[serde(default)]
    reply: u64,
    #[serde(default)]
    pub mark: Mark,
    /// The latest move away from the phone number, or the return to it.
    #[serde(default)]
    left: Latest,
}

/// The latest wishes of one author.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Wishes {
    all: Latest,
    marketing: Latest,
}

/// Twice the time of a wish in microseconds, plus one for a stop. So of two wishes with the same
/// time, the stop counts as the later.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Latest(u64);

impl OptOutState {
    pub fn of(request: &OptOutRequest) -> Self {
        let (wishes, mut consent) = (Wishes::of(request.wish, request.at), Self::default());
        if request.wish == Wish::Erase {
            consent.erased = Latest::new(request.at, true);
        } else if matches!(request.wish, Wish::PossibleStop(_) | Wish::Dismiss) {
            consent.possible = Latest::new(request.at, request.wish != Wish::Dismiss);
            if let Wish::PossibleStop(Some(reply)) = request.wish {
                consent.reply = reply.get();
            }
        } else if request.wish == Wish::Mark {
            consent.mark = Mark::of(request);
        } else if matches!(request.wish, Wish::Leave | Wish::Return) {
            consent.left = Latest::new(request.at, request.wish == Wish::Leave);
        } else if request.is_by_person() {
            consent.person = wishes;
        } else {
            consent.account = wishes;
        }
        consent
    }

    pub fn of_all<'a>(requests: impl IntoIterator<Item = &'a OptOutRequest>) -> Self {
        let consents = requests.into_iter().map(Self::of);
        consents.fold(Self::default(), Self::merged)
    }

    #[must_use]
    pub fn merged(self, other: Self) -> Self {
        let (possible, reply) = (self.possible, self.reply).max((other.possible, other.reply));
        Self {
            person: self.person.merged(other.person),
            account: self.account.merged(other.account),
            erased: self.erased.max(other.erased),
            possible,
            reply,
            mark: self.mark.max(other.mark),
            left: self.left.max(other.left),
        }
    }

    /// Returns the messages that the address does not get, if any.
    pub fn scope(self) -> Option<OptOutScope> {
        self.person.scope().max(self.account.scope())
    }

    /// Whether a list of people has the address. Somebody who has left it has taken their opt-out
    /// to their new address, so only a later request counts.
    pub fn is_listed(self) -> bool {
        let latest = self.person.merged(self.account);
        self.scope().is_some() && self.left_at() < Some(latest.all.max(latest.marketing).at())
    }

    pub fn is_marked(self) -> bool {
        self.mark.digest().is_some()
    }

    /// Whether more is stopped now than `remaining`, which an earlier lift of an opt-out had left.
    /// News of that lift would make another system subscribe the person again.
    pub fn outdates_lift(self, remaining: Option<OptOutScope>) -> bool {
        self.scope() > remaining
    }

    /// Returns the time of the possible opt-out that waits for a decision. A later STOP or START of
    /// the person is one, and nothing is left to decide while all messages are stopped.
    pub fn undecided_since(self) -> Option<Timestamp> {
        let is_latest = self.possible > self.person.all.max(self.person.marketing);
        let is_open =
            self.possible.is_stop() && is_latest && self.scope() != Some(OptOutScope::All);
        is_open.then(|| self.possible.at())
    }

    pub(super) const fn fields(&mut self) -> [&mut u64; 9] {
        let Self {
            person,
            account,
            erased,
            possible,
            reply,
            mark,
            left,
        } = self;
        [
            &mut person.all.0,
            &mut person.marketing.0,
            &mut account.all.0,
            &mut account.marketing.0,
            &mut erased.0,
            &mut possible.0,
            reply,
            &mut mark.0,
            &mut left.0,
        ]
    }

    pub(super) fn reply(self) -> Option<u64> {
        (self.reply != 0).then_some(self.reply)
    }

    /// Whether a request is the possible opt-out that waits for a decision.
    pub fn is_undecided(self, request: &OptOutRequest) -> bool {
        matches!(request.wish, Wish::PossibleStop(_)) && self.undecided_since() == Some(request.at)
    }

    /// Returns the time up to which the data of the address is erased.
    pub fn erased_at(self) -> Option<Timestamp> {
        self.erased.is_stop().then(|| self.erased.at())
    }

    /// Returns the time up to which the phone number meant somebody who has left it.
    pub fn left_at(self) -> Option<Timestamp> {
        self.left.is_stop().then(|| self.left.at())
    }

    /// Returns the request to store, if it is news that the phone number was left at `moved_at`, or
    /// that nobody has left it for good. A move counts from when it becomes known, because whoever
    /// has used the phone number until then meant its former owner.
    pub fn news_of_move(
        self,
        moved_at: Option<Timestamp>,
        now: Timestamp,
    ) -> Option<(Wish, Timestamp)> {
        let (wish, at) = match moved_at {
            Some(at) if self.left_at() < moved_at => {
                (Wish::Leave, now.clamp(at, at + NOTICE_DELAY))
            }
            None if self.left.is_stop() => (Wish::Return, now),
            _ => return None,
        };
        Some((wish, at.max(self.left.at() + Duration::from_micros(1))))
    }

    /// Whether a request is a stop, and the latest wish of its author for its scope.
    pub fn rests_on(self, request: &OptOutRequest) -> bool {
        let Wish::Stop(scope) = request.wish else {
            return false;
        };
        let wishes = if request.is_by_person() {
            self.person
        } else {
            self.account
        };
        wishes.stopped_at(scope) == Some(Latest::new(request.at, true).at())
    }
}

impl Wishes {
    fn of(wish: Wish, at: Timestamp) -> Self {
        let (none, stop, start) = (
            Latest::default(),
            Latest::new(at, true),
            Latest::new(at, false),
        );
        let (all, marketing) = match wish {
            Wish::Stop(OptOutScope::All) => (stop, none),
            Wish::Stop(OptOutScope::Marketing) => (none, stop),
            Wish::Start(OptOutScope::All) => (start, start),
            Wish::Start(OptOutScope::Marketing) => (none, start),
            Wish::Erase
            | Wish::PossibleStop(_)
            | Wish::Dismiss
            | Wish::Mark
            | Wish::Leave
            | Wish::Return => (none, none),
        };
        Self { all, marketing }
    }

    fn merged(self, other: Self) -> Self {
        Self {
            all: self.all.max(other.all),
            marketing: self.marketing.max(other.marketing),
        }
    }

    /// Returns the widest scope that this author has stopped.
    pub fn scope(self) -> Option<OptOutScope> {
        let scopes = [OptOutScope::All, OptOutScope::Marketing];
        let is_stopped = |scope: &OptOutScope| self.stopped_at(*scope).is_some();
        scopes.into_iter().find(is_stopped)
    }

    /// Returns the time of the stop that is in force for exactly this scope.
    pub fn stopped_at(self, scope: OptOutScope) -> Option<Timestamp> {
        let latest = match scope {
            OptOutScope::All => self.all,
            OptOutScope::Marketing => self.marketing,
        };
        latest.is_stop().then(|| latest.at())
    }

    /// Returns the time for a new wish that must count as later than all of these, even if they
    /// were made on a node whose clock is ahead of `now`.
    pub fn next_time(self, now: Timestamp) -> Timestamp {
        let latest = self.all.max(self.marketing).at();
        now.max(Timestamp::from_micros(latest.as_micros().saturating_add(1)))
    }
}

impl Latest {
    fn new(at: Timestamp, is_stop: bool) -> Self {
        Self(at.as_micros().max(0).unsigned_abs() << 1 | u64::from(is_stop))
    }

    const fn is_stop(self) -> bool {
        self.0 & 1 == 1
    }

    const fn at(self) -> Timestamp {
        Timestamp::from_micros((self.0 >> 1).cast_signed())
    }
}
