//! Limit for first contacts: the number of people to whom an instance (a WhatsApp number) may write
//! in 24 hours although they have not written to it.
//!
//! The channel counts different people to whom it delivers a message. So a person counts from their
//! first attempt on, and no longer if that message ends without a delivery.
//!
//! Meta sets one limit for all numbers of a [`business`]. A linked phone counts by itself, in its
//! own budget.

use std::collections::VecDeque;
use std::time::Duration;

use rustc_hash::FxHashMap;
use serde::{Deserialize, Serialize};

use crate::id::MessageId;
use crate::time::Timestamp;

pub mod block;
pub mod business;

/// Period over which the channel counts people.
pub const COUNTED_FOR: Duration = Duration::from_hours(24);

/// The limit of a channel that has none.
pub const UNLIMITED: u32 = u32::MAX;

/// Number of people who are counted while the limit is not known: more than an instance writes to
/// before the channel has stated it. If it never does, counting all would be wasted.
const COUNTED_WITHOUT_LIMIT: usize = 256;

/// First contacts that the operator allows a linked phone. WhatsApp publishes no limit, and bans
/// numbers that write to many strangers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    pub per_minute: u32,
    pub per_day: u32,
}

impl Budget {
    /// About what a busy person does by hand.
    pub const DEFAULT: Self = Self {
        per_minute: 5,
        per_day: 50,
    };

    /// Highest value of both fields. It bounds the memory of the count.
    pub const MAX: u32 = 100_000;
}

/// WhatsApp's own quota of new chats for a linked phone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChatQuota {
    pub limit: u32,
    pub used: u32,
    pub resets_at: Option<Timestamp>,
}

/// People to whom the instance wrote first in the last 24 hours, by a hash of their address. Each
/// takes about 100 bytes, and Meta's highest limit is 100,000.
#[derive(Clone, Debug, Default)]
pub struct FirstContacts {
    limit: Option<u32>,
    people: FxHashMap<u64, Counted>,
    /// Oldest first. Entries of people who no longer count are skipped.
    order: VecDeque<(Timestamp, u64)>,
    /// The people whose only message may still fail.
    undelivered: FxHashMap<MessageId, u64>,
}

#[derive(Clone, Copy, Debug)]
struct Counted {
    at: Timestamp,
    only_message: Option<MessageId>,
}

/// Used part of the limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstContactUsage {
    pub limit: u32,
    pub used: u32,
    /// When the first and the last of the counted people stop counting.
    pub frees: (Timestamp, Timestamp),
}

impl FirstContactUsage {
    /// Returns the limit for messages that must leave `kept_percent` of it to others: at least 1.
    pub fn limit_beside(&self, kept_percent: u8) -> u32 {
        crate::instance::pace::beside_singles(self.limit.into(), kept_percent) as u32
    }

    /// Estimates how many places other messages have taken or will need at `start`. `batches` has
    /// the start and the unsent rows of each other batch. One that starts later is left out, and
    /// an earlier one sends as many rows a day as the limit allows.
    pub fn taken_at(&self, start: Timestamp, batches: &[(Timestamp, u64)]) -> u64 {
        let limit = u64::from(self.limit);
        let rows_left = |(from, rows): &(Timestamp, u64)| {
            let days = start.since(*from).as_secs() / COUNTED_FOR.as_secs();
            rows.saturating_sub(days * limit)
        };
        let earlier = batches.iter().filter(|(from, _)| *from <= start);
        let used = if start < self.frees.1 { self.used } else { 0 };
        limit.min(u64::from(used) + earlier.map(rows_left).sum::<u64>())
    }

    pub fn is_full(&self, kept_percent: u8) -> bool {
        self.used >= self.limit_beside(kept_percent)
    }
}

impl FirstContacts {
    /// Continues with the stored limit and people of an earlier actor.
    pub fn restored(limit: Option<u32>, mut people: Vec<(Timestamp, u64)>) -> Self {
        people.sort_unstable();
        let only_message = None;
        let counted = |&(at, person): &(Timestamp, u64)| (person, Counted { at, only_message });
        Self {
            limit,
            people: people.iter().map(counted).collect(),
            order: people.into(),
            undelivered: FxHashMap::default(),
        }
    }

    /// `None` until the channel has stated it.
    pub const fn limit(&self) -> Option<u32> {
        self.limit
    }

    /// Sets the limit, which may be [`UNLIMITED`]. Returns whether it has changed.
    pub fn set_limit(&mut self, limit: u32) -> bool {
        let is_new = self.limit != Some(limit);
        if limit == UNLIMITED {
            *self = Self::default();
        }
        self.limit = Some(limit);
        is_new
    }

    /// Stops counting the people of more than a day ago.
    pub fn advance(&mut self, now: Timestamp) {
        while let Some(&(at, person)) = self.order.front() {
            let is_counted = self
                .people
                .get(&person)
                .is_some_and(|counted| counted.at == at);
            if is_counted && at + COUNTED_FOR > now {
                return;
            }
            self.order.pop_front();
            if is_counted
                && let Some(counted) = self.people.remove(&person)
                && let Some(message) = counted.only_message
            {
                self.undelivered.remove(&message);
            }
        }
    }

    /// Returns `None` if there is no limit, or none is known.
    pub fn usage(&self, now: Timestamp) -> Option<FirstContactUsage> {
        let frees =
            |entry: Option<&(Timestamp, u64)>| entry.map_or(now, |oldest| oldest.0 + COUNTED_FOR);
        Some(FirstContactUsage {
            limit: self.limit.filter(|limit| *limit != UNLIMITED)?,
            used: u32::try_from(self.people.len()).unwrap_or(u32::MAX),
            frees: (frees(self.order.front()), frees(self.order.back())),
        })
    }

    /// Returns until when no person may be added, if `per_minute` were added in the last minute.
    pub fn minute_full_until(&self, per_minute: u32, now: Timestamp) -> Option<Timestamp> {
        let oldest = self.order.len().checked_sub(per_minute as usize)?;
        let (at, _) = self.order.get(oldest)?;
        Some(*at + Duration::from_secs(60)).filter(|until| *until > now)
    }

    pub fn contains(&self, person: u64) -> bool {
        self.people.contains_key(&person)
    }

    /// Counts the recipient of a message, whatever the limit. Returns whether they are new.
    pub fn count(&mut self, person: u64, message: MessageId, now: Timestamp) -> bool {
        if let Some(counted) = self.people.get_mut(&person) {
            if let Some(other) = counted.only_message.take_if(|only| *only != message) {
                self.undelivered.remove(&other);
            }
            return false;
        }
        let is_counting = match self.limit {
            None => self.people.len() < COUNTED_WITHOUT_LIMIT,
            Some(limit) => limit != UNLIMITED,
        };
        if is_counting {
            let (at, only_message) = (now, Some(message));
            self.people.insert(person, Counted { at, only_message });
            self.undelivered.insert(message, person);
            self.order.push_back((now, person));
        }
        is_counting
    }

    pub fn on_delivered(&mut self, message: MessageId) {
        self.undelivered.remove(&message);
    }

    /// Stops counting the recipient of a message that was not delivered, unless they got another.
    /// Returns them, and when they were counted.
    pub fn on_undelivered(&mut self, message: MessageId) -> Option<(u64, Timestamp)> {
        let person = self.undelivered.remove(&message)?;
        let counted = self.people.remove(&person)?;
        if self.order.len() > 2 * self.people.len() + COUNTED_WITHOUT_LIMIT {
            let people = &self.people;
            self.order
                .retain(|(at, person)| people.get(person).is_some_and(|counted| counted.at == *at));
        }
        Some((person, counted.at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_seconds(1_800_000_000);
    const HOUR: Duration = Duration::from_secs(3_600);

    fn id(number: u64) -> MessageId {
        MessageId::new(number).unwrap()
    }

    fn used(contacts: &mut FirstContacts, now: Timestamp) -> u32 {
        contacts.advance(now);
        contacts.usage(now).unwrap().used
    }

    #[test]
    fn places_are_taken_by_sent_and_by_waiting_rows() {
        let usage = FirstContactUsage {
            limit: 250,
            used: 100,
            frees: (NOW + HOUR, NOW + 2 * HOUR),
        };
        let (soon, tomorrow) = (NOW + 3 * HOUR, NOW + 25 * HOUR);

        assert_eq!(usage.taken_at(NOW, &[(soon, 40)]), 100);
        assert_eq!(usage.taken_at(soon, &[(soon, 40)]), 40);
        assert_eq!(usage.taken_at(NOW, &[(NOW, 300)]), 250);
        assert_eq!(usage.taken_at(tomorrow, &[(NOW, 300)]), 50);
    }

    #[test]
    fn each_person_counts_once_for_a_day() {
        let mut contacts = FirstContacts::restored(Some(2), vec![(NOW, 1)]);

        let are_new = [1, 2].map(|person| contacts.count(person, id(person), NOW + HOUR));

        assert_eq!(are_new, [false, true]);
        let frees = (NOW + COUNTED_FOR, NOW + HOUR + COUNTED_FOR);
        assert_eq!(contacts.usage(NOW).unwrap().frees, frees);
        let counts = [NOW + HOUR, frees.0, frees.1].map(|at| used(&mut contacts, at));
        assert_eq!(counts, [2, 1, 0]);
    }

    #[test]
    fn failure_frees_only_people_without_another_message() {
        let mut contacts = FirstContacts::restored(Some(10), Vec::new());
        for (person, message) in [(1, 11), (2, 12), (2, 22), (3, 13)] {
            contacts.count(person, id(message), NOW);
        }
        contacts.on_delivered(id(13));

        let freed = [11, 11, 12, 13].map(|message| contacts.on_undelivered(id(message)));

        assert_eq!(freed, [Some((1, NOW)), None, None, None]);
        assert_eq!(used(&mut contacts, NOW), 2);
    }

    #[test]
    fn people_before_the_first_limit_count() {
        let mut contacts = FirstContacts::default();
        contacts.count(1, id(1), NOW);

        contacts.set_limit(250);

        assert_eq!(used(&mut contacts, NOW), 1);
        assert_eq!(contacts.usage(NOW).unwrap().limit_beside(10), 225);
    }

    #[test]
    fn nobody_is_counted_without_a_limit() {
        let mut contacts = FirstContacts::restored(Some(1), vec![(NOW, 1)]);

        contacts.set_limit(UNLIMITED);

        assert!(!contacts.count(2, id(2), NOW) && !contacts.contains(1));
        assert_eq!(contacts.usage(NOW), None);
    }
}
