//! Holds of an instance: temporary restrictions by the messaging channel. Messages that a hold
//! affects wait, and all other messages are sent.

use std::time::Duration;

use zajil_model::first_contacts::FirstContacts;
use zajil_model::hold::{Hold, HoldScope, Holds};
use zajil_model::message::{MessageRef, Payload, Queue};
use zajil_model::refusal::{Failure, Reason};
use zajil_model::send_window::WindowEntry;
use zajil_model::time::Timestamp;

use crate::instance::actor::message_window::QueuedMessage;

/// How long nothing is sent after the channel reported that the instance cannot send. If the
/// channel reports before the end of this time that the instance can send again, sending continues
/// at once.
const BLOCK_TIME: Duration = Duration::from_secs(30);

/// Interval between checks of held batch rows, because the channel may lift a hold early. The rows
/// stay in memory, so a check costs almost nothing.
const ROW_CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Interval between checks of held single messages. It is longer than for rows, because each check
/// writes two records.
pub(super) const MESSAGE_CHECK_INTERVAL: Duration = Duration::from_secs(600);

/// Minimum length of a hold after the instance has reached its limit of first contacts: people to
/// whom it writes although they have not written to it. Each person counts for 24 hours, so the
/// limit makes room for one person at a time. With this minimum, several messages go out together
/// after a hold.
const MIN_LIMIT_HOLD: Duration = Duration::from_secs(300);

/// Holds of the instance, and the limit of first contacts, which causes a hold when it is reached.
#[derive(Debug)]
pub(super) struct ActiveHolds {
    holds: Holds,
    /// End of a pause after the channel reported that the instance cannot send.
    blocked_until: Option<Timestamp>,
    first_contacts: FirstContacts,
}

/// Where a message waits for the end of a hold, or for the next check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Delayed {
    /// Rows of a batch stay at the start of their queue.
    InQueue(Timestamp),
    /// Single messages go back to the schedule. So they do not block other messages, even if many
    /// of them wait.
    InSchedule(Timestamp),
}

impl ActiveHolds {
    pub(super) fn new(saved: Holds) -> Self {
        Self {
            holds: saved,
            blocked_until: None,
            first_contacts: FirstContacts::default(),
        }
    }

    /// Returns the holds that the next actor continues with.
    pub(super) const fn saved(&self) -> &Holds {
        &self.holds
    }

    pub(super) fn active(&self, now: Timestamp) -> Vec<Hold> {
        self.holds.active(now).cloned().collect()
    }

    pub(super) fn add(&mut self, hold: Hold, now: Timestamp) {
        self.holds.add(hold, now);
    }

    /// Ends a hold early. Returns whether it existed.
    pub(super) fn lift(&mut self, scope: HoldScope, template: Option<(&str, &str)>) -> bool {
        self.holds.lift(scope, template)
    }

    /// Blocks all messages for a while.
    pub(super) fn block(&mut self, now: Timestamp) {
        self.blocked_until = Some(now + BLOCK_TIME);
    }

    pub(super) fn unblock(&mut self) {
        self.blocked_until = None;
    }

    pub(super) fn is_blocked(&self, now: Timestamp) -> bool {
        self.blocked_until.is_some_and(|until| until > now)
    }

    /// Returns until when a hold affects the whole instance.
    pub(super) fn all_until(&self, now: Timestamp) -> Option<Timestamp> {
        self.holds.all_until(now)
    }

    /// Returns when the instance may be able to send again.
    pub(super) fn wakes_at(&self, now: Timestamp) -> Option<Timestamp> {
        let blocked = self.blocked_until.filter(|until| *until > now);
        [blocked, self.all_until(now)].into_iter().flatten().min()
    }

    /// Returns the hold that affects a message.
    pub(super) fn of(&self, message: &MessageRef, now: Timestamp) -> Option<&Hold> {
        self.holds.of(message.message(), message.purpose(), now)
    }

    pub(super) fn delay(
        &self,
        ready: &WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) -> Option<Delayed> {
        let until = self.of(&ready.item.message, now)?.until;
        Some(match ready.queue {
            Queue::Part(_) => Delayed::InQueue(until.min(now + ROW_CHECK_INTERVAL)),
            Queue::High | Queue::Normal => {
                Delayed::InSchedule(until.min(now + MESSAGE_CHECK_INTERVAL))
            }
        })
    }

    /// Counts the recipient of a template message as a first contact. If the instance has reached
    /// its limit of first contacts, returns a hold for template messages.
    pub(super) fn count_first_contact(
        &mut self,
        ready: &WindowEntry<QueuedMessage>,
        now: Timestamp,
    ) -> Option<Hold> {
        if !matches!(ready.item.message.message().payload, Payload::Template(_)) {
            return None;
        }
        let person = ready.recipient.stable_hash();
        let free_at = self.first_contacts.take(person, now).err()?;
        Some(Hold {
            scope: HoldScope::FirstContacts,
            template: None,
            failure: Failure {
                // Marks a hold that Zajil itself sets. A restriction by the channel has another
                // reason.
                reason: Reason::Throttled,
                code: 0,
            },
            until: free_at.max(now + MIN_LIMIT_HOLD),
        })
    }

    /// Sets the limit of first contacts. Returns whether messages that waited because of the old
    /// limit may be sent.
    pub(super) fn limit_first_contacts(&mut self, people: Option<u32>) -> bool {
        self.first_contacts.set_limit(people) && self.holds.lift_own_limit()
    }
}
