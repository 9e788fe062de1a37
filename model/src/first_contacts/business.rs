//! The one count of people that all numbers of a business share.
//!
//! A message takes the place of its person before it is sent, and must leave by a stated time. The
//! person counts for a day from that time, so never for less long than at the channel.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::{COUNTED_FOR, FirstContactUsage, UNLIMITED};
use crate::id::MessageId;
use crate::time::Timestamp;

/// Number of people who are counted while the limit is not known: Meta's highest limit.
const MAX_WITHOUT_LIMIT: usize = 100_000;

/// People by a hash of their address. Each takes about 70 bytes.
#[derive(Debug, Default)]
pub struct BusinessCount {
    /// `None` until the channel has stated it.
    pub limit: Option<u32>,
    people: FxHashMap<u64, Contact>,
    order: BTreeSet<(Timestamp, u64)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contact {
    /// The last moment at which a message to the person may leave.
    pub use_by: Timestamp,
    /// Only this message can free the place again.
    pub only_message: Option<MessageId>,
}

impl BusinessCount {
    /// Stops counting the people of more than a day ago.
    pub fn advance(&mut self, now: Timestamp) {
        while let Some(&(use_by, person)) = self.order.first()
            && use_by + COUNTED_FOR <= now
        {
            self.remove(person);
        }
    }

    /// Returns `None` if there is no limit, or none is known.
    pub fn usage(&self, now: Timestamp) -> Option<FirstContactUsage> {
        let frees =
            |entry: Option<&(Timestamp, u64)>| entry.map_or(now, |(at, _)| *at + COUNTED_FOR);
        Some(FirstContactUsage {
            limit: self.limit.filter(|limit| *limit != UNLIMITED)?,
            used: u32::try_from(self.people.len()).unwrap_or(u32::MAX),
            frees: (frees(self.order.first()), frees(self.order.last())),
        })
    }

    /// Whether a message may go to a person, if it must leave `kept_percent` of the limit to others.
    pub fn admits(&self, person: u64, kept_percent: u8, now: Timestamp) -> bool {
        self.people.contains_key(&person)
            || self
                .usage(now)
                .is_none_or(|usage| !usage.is_full(kept_percent))
    }

    /// Counts a person, even beyond the limit. Returns what to store, unless nobody is counted.
    pub fn count(&mut self, person: u64, mut contact: Contact) -> Option<Contact> {
        if let Some(before) = self.remove(person) {
            contact.use_by = contact.use_by.max(before.use_by);
            contact.only_message = contact
                .only_message
                .filter(|id| before.only_message == Some(*id));
        }
        let has_room = self.people.len() < MAX_WITHOUT_LIMIT;
        if !self.limit.map_or(has_room, |limit| limit != UNLIMITED) {
            return None;
        }
        self.people.insert(person, contact);
        self.order.insert((contact.use_by, person));
        Some(contact)
    }

    /// Frees the place of a message, unless its person got another one, or it has since been taken
    /// for a later time. Returns what was removed.
    pub fn give_back(
        &mut self,
        person: u64,
        message: MessageId,
        use_by: Timestamp,
    ) -> Option<Contact> {
        let contact = self.people.get(&person)?;
        if contact.only_message != Some(message) || contact.use_by > use_by {
            return None;
        }
        self.remove(person)
    }

    fn remove(&mut self, person: u64) -> Option<Contact> {
        let contact = self.people.remove(&person)?;
        self.order.remove(&(contact.use_by, person));
        Some(contact)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hour(hour: i64) -> Timestamp {
        Timestamp::from_seconds(1_800_000_000 + hour * 3_600)
    }

    /// Takes the person, the id and the hour of each message.
    fn counted(messages: &[(u64, u64, i64)]) -> BusinessCount {
        let mut count = BusinessCount::default();
        for &(person, id, at) in messages {
            count.count(
                person,
                Contact {
                    use_by: hour(at),
                    only_message: MessageId::new(id),
                },
            );
        }
        count.limit = Some(2);
        count
    }

    #[test]
    fn person_counts_for_a_day_after_their_last_message() {
        let mut count = counted(&[(1, 11, 0), (2, 12, 1), (1, 21, 5)]);
        assert_eq!(
            [1, 3].map(|person| count.admits(person, 0, hour(5))),
            [true, false]
        );

        let used = [24, 25, 29].map(|at| {
            count.advance(hour(at));
            count.usage(hour(at)).unwrap().used
        });

        assert_eq!(used, [2, 1, 0]);
    }

    #[test]
    fn place_that_was_taken_again_is_not_given_back() {
        let mut count = counted(&[(1, 11, 0), (1, 21, 0), (2, 12, 0), (2, 12, 1)]);

        let freed = [(1, 11, 0), (1, 21, 0), (2, 12, 0), (2, 12, 1)].map(|(person, id, at)| {
            count
                .give_back(person, MessageId::new(id).unwrap(), hour(at))
                .is_some()
        });

        assert_eq!(freed, [false, false, false, true]);
    }
}
