//! Opt-outs, and the proof that a message was checked against them.
//!
//! A transport accepts only [`Cleared`] messages, and only [`Suppressions::clear`] creates them. So
//! no code path can skip the check by mistake.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::batch::LeftOut;
use crate::id::MessageId;
use crate::message::Purpose;
use crate::people::address::Address;
use crate::people::phone::Phone;
use crate::time::Timestamp;

mod consent;
mod decision;
mod lift;
mod mark;
mod missing_text;
mod packed;
mod packed_map;
mod request;
mod undecided;

pub use consent::{OptOutState, Wishes};
pub use decision::Decision;
pub use lift::Lift;
pub use mark::{Mark, MarkOverride};
pub use missing_text::PersonRequests;
use packed_map::PackedMap;
pub use request::{CHANNEL, OptOutRequest, REPLY, Wish};
use undecided::Undecided;

/// Proof that the recipient of `T` has not opted out.
#[derive(Clone, Debug)]
pub struct Cleared<T>(T);

impl<T> Cleared<T> {
    pub const fn get(&self) -> &T {
        &self.0
    }

    /// Returns the value without the proof.
    pub fn into_inner(self) -> T {
        self.0
    }
}

crate::listed_enum! {
    /// The messages that a recipient opted out of.
    #[derive(
        Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
    )]
    #[serde(rename_all = "snake_case")]
    pub enum OptOutScope {
        Marketing => "marketing",
        #[default]
        All => "all",
    }
}

impl OptOutScope {
    /// The default is not stored.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    pub const fn suppresses(self, purpose: Purpose) -> bool {
        matches!((self, purpose), (Self::All, _) | (_, Purpose::Marketing))
    }
}

/// Why a recipient does not get a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    OptOut,
    /// A possible opt-out.
    Undecided,
    /// With the digest of its columns.
    Mark(u16),
}

impl Obstacle {
    pub const fn is_mark(self) -> bool {
        matches!(self, Self::Mark(_))
    }

    /// A mark is not the person's own word, so no result calls it an opt-out.
    pub const fn left_out(self) -> LeftOut {
        if self.is_mark() {
            LeftOut::NoConsent
        } else {
            LeftOut::OptedOut
        }
    }
}

/// The opt-outs of one account. Also keeps the opt-ins, which a late opt-out must not undo.
#[derive(Clone, Debug, Default)]
pub struct Suppressions {
    /// By [`Address::consent_key`], so that an entry applies to all notations of a number.
    consents: PackedMap,
    opted_out: usize,
    /// Numbers of the phone numbers and of the user ids that are [listed](OptOutState::is_listed).
    pub listed: [usize; 2],
    /// By the time of their erasure, which their user ids share.
    erased_phones: BTreeMap<Timestamp, Phone>,
    has_marks: bool,
    last_erasure: Option<Timestamp>,
    last_move: Option<Timestamp>,
    /// The keys of `consents` with a possible opt-out, so that listing them reads no others.
    undecided: Undecided,
    /// The account's choice whether these get marketing. `None` until it is known.
    pub sends_while_undecided: Option<bool>,
    /// Whether the migration has still to enter the marks of contacts. `None` until it is known.
    pub awaits_marks: Option<bool>,
}

impl Suppressions {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn consent(&self, recipient: &Address) -> OptOutState {
        let consent = self.consents.get(&packed::key(&recipient.consent_key()));
        consent.map(packed::consent).unwrap_or_default()
    }

    pub fn merge(&mut self, recipient: &Address, consent: OptOutState) {
        if consent == OptOutState::default() {
            return;
        }
        let (address, mut old) = (recipient.consent_key(), OptOutState::default());
        self.consents.update(&packed::key(&address), |value| {
            old = packed::consent(value);
            packed::value(old.merged(consent))
        });
        let new = old.merged(consent);
        self.last_move = self.last_move.max(consent.left_at());
        self.last_erasure = self.last_erasure.max(consent.erased_at());
        self.has_marks |= new.is_marked();
        self.opted_out -= usize::from(old.scope().is_some());
        self.opted_out += usize::from(new.scope().is_some());
        let listed = &mut self.listed[usize::from(address.phone().is_none())];
        *listed = *listed + usize::from(new.is_listed()) - usize::from(old.is_listed());
        self.erased_phones
            .extend(consent.erased_at().zip(address.phone()));
        for (consent, waits) in [(old, false), (new, true)] {
            if consent.undecided_since().is_some() {
                self.undecided.set(address.clone(), consent.reply(), waits);
            }
        }
    }

    /// Whether the recipient gets no messages with this purpose.
    pub fn suppresses(&self, recipient: &Address, purpose: Purpose) -> bool {
        self.obstacle(recipient, purpose).is_some()
    }

    pub fn obstacle(&self, recipient: &Address, purpose: Purpose) -> Option<Obstacle> {
        let has_guesses = self.has_marks || !self.undecided.people.is_empty();
        if purpose != Purpose::Marketing || !has_guesses {
            return self
                .has_opted_out(recipient, purpose)
                .then_some(Obstacle::OptOut);
        }
        let consent = self.consent(recipient);
        if consent.scope().is_some() {
            Some(Obstacle::OptOut)
        } else if self.sends_while_undecided != Some(true) && consent.undecided_since().is_some() {
            Some(Obstacle::Undecided)
        } else {
            consent.mark.digest().map(Obstacle::Mark)
        }
    }

    /// Whether anybody has ever had a mark.
    pub const fn has_marks(&self) -> bool {
        self.has_marks
    }

    /// One address of each person with a possible opt-out: a phone number, if they have one.
    pub const fn undecided(&self) -> &BTreeSet<Address> {
        &self.undecided.people
    }

    /// Returns all addresses that wait for a decision about the same reply as this one.
    pub fn undecided_with(&self, address: &Address) -> BTreeSet<Address> {
        let reply = self.consent(address).reply();
        let all = reply.and_then(|reply| self.undecided.by_reply.get(&reply));
        all.cloned().unwrap_or_default()
    }

    /// Whether a list of people has a user id under another address instead: one of the `linked`,
    /// or its phone number before an erasure. That address must have as wide an opt-out.
    pub fn is_listed_elsewhere(&self, user: &Address, mut linked: Vec<Address>) -> bool {
        let own = self.consent(user);
        let erased = own.erased_at().and_then(|at| self.erased_phones.get(&at));
        linked.extend(erased.copied().map(Address::Phone));
        linked
            .iter()
            .any(|other| self.consent(other).scope() >= own.scope())
    }

    /// Whether a reply is a possible opt-out that waits for a decision.
    pub fn is_listed(&self, reply: MessageId) -> bool {
        self.undecided.by_reply.contains_key(&reply.get())
    }

    /// Like [`Self::suppresses`], without possible opt-outs and marks.
    pub fn has_opted_out(&self, recipient: &Address, purpose: Purpose) -> bool {
        let suppresses = |scope: OptOutScope| scope.suppresses(purpose);
        let scope = |consent: OptOutState| match purpose {
            Purpose::OptOutConfirmation => consent.account.scope(),
            Purpose::Deletion => None,
            Purpose::Marketing | Purpose::Service => consent.scope(),
        };
        !self.is_empty() && scope(self.consent(recipient)).is_some_and(suppresses)
    }

    /// Whether anybody was erased at this time or later.
    pub fn has_erasure_since(&self, at: Timestamp) -> bool {
        self.last_erasure >= Some(at)
    }

    /// Whether an erasure covers what was stored about an address at this time.
    pub fn is_erased(&self, address: &Address, stored_at: Timestamp) -> bool {
        self.has_erasure_since(stored_at) && self.consent(address).erased_at() >= Some(stored_at)
    }

    /// Whether anybody has left a phone number at this time or later.
    pub fn has_move_since(&self, at: Timestamp) -> bool {
        self.last_move >= Some(at)
    }

    /// Whether the person whom an address meant at this time has left it.
    pub fn has_left(&self, address: &Address, stored_at: Timestamp) -> bool {
        self.has_move_since(stored_at) && self.consent(address).left_at() >= Some(stored_at)
    }

    /// Returns the addresses that are opted out: user ids, then phone numbers, both descending.
    pub fn opted_out_below(
        &self,
        below: Option<&Address>,
        skip: usize,
        limit: usize,
    ) -> Vec<Address> {
        self.page(below.map_or(vec![packed::END], packed::key), skip, limit)
    }

    /// Like [`Self::opted_out_below`], but the phone numbers come first.
    pub fn phones_first(&self, after: Option<&Address>, limit: usize) -> Vec<Address> {
        let user = after.filter(|after| after.phone().is_none());
        let mut page = match user {
            None => self.page(after.map_or(vec![packed::USERS], packed::key), 0, limit),
            Some(_) => Vec::new(),
        };
        let rest = self.opted_out_below(user, 0, limit - page.len());
        page.extend(rest.into_iter().filter(|user| user.phone().is_none()));
        page
    }

    fn page(&self, end: Vec<u8>, skip: usize, limit: usize) -> Vec<Address> {
        let all = self.consents.below(end);
        let opted_out = all.filter(|(_, value)| packed::consent(value).scope().is_some());
        let page = opted_out.skip(skip).take(limit);
        page.filter_map(|(key, _)| packed::address(&key.concat()))
            .collect()
    }

    /// Number of addresses that are opted out.
    pub const fn len(&self) -> usize {
        self.opted_out
    }

    pub const fn is_empty(&self) -> bool {
        self.opted_out == 0
    }

    /// Clears `item` for `recipient`, or returns it as an error if the person opted out.
    pub fn clear<T>(
        &self,
        recipient: &Address,
        purpose: Purpose,
        despite: &MarkOverride,
        item: T,
    ) -> Result<Cleared<T>, T> {
        let obstacle = self.obstacle(recipient, purpose);
        if obstacle.is_some_and(|obstacle| despite.obeys(obstacle)) {
            Err(item)
        } else {
            Ok(Cleared(item))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wish(wish: Wish, second: i64) -> OptOutState {
        OptOutState::of(&OptOutRequest {
            recipient: person("US.1"),
            wish,
            at: crate::time::Timestamp::from_seconds(second),
            source: REPLY.to_owned(),
            reason: None,
            is_copy: false,
        })
    }

    fn person(text: &str) -> Address {
        Address::parse(text).unwrap()
    }

    #[test]
    fn lift_is_outdated_only_by_a_wider_stop() {
        use OptOutScope::{All, Marketing};
        let stopped = |scope| wish(Wish::Stop(scope), 1);

        assert!(stopped(Marketing).outdates_lift(None));
        assert!(stopped(All).outdates_lift(Some(Marketing)));
        assert!(!stopped(Marketing).outdates_lift(Some(Marketing)));
        assert!(!OptOutState::default().outdates_lift(None));
    }

    #[test]
    fn message_for_opted_out_recipient_is_not_cleared() {
        let out = person("+966501234567");
        let mut suppressions = Suppressions::new();
        suppressions.merge(&out, wish(Wish::Stop(OptOutScope::All), 1));

        for purpose in [Purpose::Marketing, Purpose::Service] {
            let checked = suppressions.clear(&out, purpose, MarkOverride::NONE, "hello");
            assert_eq!(checked.map(Cleared::into_inner), Err("hello"));
        }
        let other = person("+966501234568");
        assert!(
            suppressions
                .clear(&other, Purpose::Marketing, MarkOverride::NONE, ())
                .is_ok()
        );
    }

    #[test]
    fn marketing_opt_out_stops_marketing_only() {
        let person = person("US.13491208655302741918");
        let mut suppressions = Suppressions::new();
        suppressions.merge(&person, wish(Wish::Stop(OptOutScope::Marketing), 1));

        assert!(suppressions.suppresses(&person, Purpose::Marketing));
        assert!(!suppressions.suppresses(&person, Purpose::Service));
    }

    #[test]
    fn opt_out_holds_for_other_numbers_of_person() {
        for (one, other) in [
            ("+5215512340000", "+525512340000"),
            ("+557588250000", "+5575988250000"),
            ("+5491123450000", "+541123450000"),
            ("+9660501234567", "+966501234567"),
            ("+22548123456", "+2250748123456"),
            ("+22996123456", "+2290196123456"),
        ] {
            for (out, recipient) in [(one, other), (other, one)] {
                let mut suppressions = Suppressions::new();
                suppressions.merge(&person(out), wish(Wish::Stop(OptOutScope::All), 1));
                assert!(suppressions.suppresses(&person(recipient), Purpose::Service));
            }
        }
    }

    #[test]
    fn possible_opt_out_is_listed_once_and_holds_for_all_addresses() {
        let all = ["SA.1", "+966501234568", "+966501234567"].map(person);
        let [first, second, others] =
            ["1", "2", "3"].map(|id| serde_json::from_str::<MessageId>(id).unwrap());
        let (mut set, other) = (Suppressions::new(), person("SA.2"));
        set.merge(&other, wish(Wish::PossibleStop(Some(others)), 1));
        for reply in [first, second, first] {
            for address in &all {
                set.merge(address, wish(Wish::PossibleStop(Some(reply)), 1));
            }
            assert_eq!(Vec::from_iter(set.undecided()), [&all[2], &other]);
        }
        assert!(all.iter().all(|to| set.suppresses(to, Purpose::Marketing)));
        assert_eq!([first, second].map(|id| set.is_listed(id)), [false, true]);

        // An address that a decision has not reached does not wait unseen.
        set.merge(&all[2], wish(Wish::Dismiss, 2));
        assert_eq!(Vec::from_iter(set.undecided()), [&all[1], &other]);
    }

    #[test]
    fn removed_opt_out_lets_messages_pass_again() {
        let mut suppressions = Suppressions::new();
        let person = person("+966501234567");
        suppressions.merge(&person, wish(Wish::Stop(OptOutScope::All), 1));

        assert_eq!(suppressions.len(), 1);
        suppressions.merge(&person, wish(Wish::Start(OptOutScope::All), 2));
        assert_eq!(suppressions.len(), 0);
        assert!(
            suppressions
                .clear(&person, Purpose::Marketing, MarkOverride::NONE, ())
                .is_ok()
        );
    }
}
