//! Holds of an instance: temporary restrictions by the messaging channel. Messages that a hold
//! affects wait, and all other messages are sent.

use std::time::Duration;

use zajil_model::hold::{Hold, HoldScope, Holds};
use zajil_model::message::{MessageRef, Queue};
use zajil_model::time::Timestamp;

/// How long nothing is sent after the channel reported that the instance cannot send. If the
/// channel reports before the end of this time that the instance can send again, sending continues
/// at once.
const BLOCK_TIME: Duration = Duration::from_secs(30);

/// Interval between checks of held batch rows, because the daily limit frees its places one by one.
/// The rows stay in memory, so a check costs almost nothing.
const ROW_CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// Interval between checks of held single messages. It is longer than for rows, because each check
/// writes two records.
pub(super) const MESSAGE_CHECK_INTERVAL: Duration = Duration::from_secs(600);

#[derive(Debug)]
pub(super) struct ActiveHolds {
    holds: Holds,
    /// Holds that have ended early. The channel may repeat the callbacks that caused them.
    lifted: Holds,
    /// End of a pause after the channel reported that the instance cannot send.
    blocked_until: Option<Timestamp>,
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
            lifted: Holds::default(),
            blocked_until: None,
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
    pub(super) fn lift(
        &mut self,
        scope: HoldScope,
        template: Option<(&str, &str)>,
        now: Timestamp,
    ) -> bool {
        let lifted = self.holds.lift(scope, template);
        lifted.map(|hold| self.lifted.add(hold, now)).is_some()
    }

    pub(super) fn was_lifted(&self, hold: &Hold) -> bool {
        self.lifted.is_repeated_by(hold)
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

    /// Returns the hold that affects the whole instance.
    pub(super) fn of_all(&self, now: Timestamp) -> Option<&Hold> {
        self.holds.of_all(now)
    }

    /// Returns when the instance may be able to send again.
    pub(super) fn wakes_at(&self, now: Timestamp) -> Option<Timestamp> {
        let blocked = self.blocked_until.filter(|until| *until > now);
        let held = self.of_all(now).map(|hold| hold.until);
        [blocked, held].into_iter().flatten().min()
    }

    /// Returns the hold that affects a message.
    pub(super) fn of(&self, message: &MessageRef, now: Timestamp) -> Option<&Hold> {
        self.holds.of(message.message(), message.purpose(), now)
    }

    /// Ends the hold that shows the daily limit. Returns whether it existed.
    pub(super) fn lift_own_limit(&mut self) -> bool {
        self.holds.lift_own_limit()
    }
}

impl Delayed {
    pub(super) fn new(queue: Queue, until: Timestamp, now: Timestamp) -> Self {
        match queue {
            Queue::Part(_) | Queue::Zone(..) => Self::InQueue(until.min(now + ROW_CHECK_INTERVAL)),
            Queue::High | Queue::Normal => {
                // All are checked at the same times, so that they come back in their order.
                let step = MESSAGE_CHECK_INTERVAL.as_secs() as i64;
                Self::InSchedule(until.min(Timestamp::from_seconds(
                    (now.as_seconds() / step + 1) * step,
                )))
            }
        }
    }
}
