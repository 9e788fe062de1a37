//! Notices that a channel accepts messages and posts no callbacks, so that no STOP is heard.
//!
//! Any status or reply ends the silence, however old its message is: late callbacks are no fault.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Fault, FaultCause};
use crate::time::Timestamp;

/// Numbers of acks, each with the time after it in which a callback has to arrive. Few messages get
/// longer, because single statuses can be missing. Both times end before an idle actor does.
const DEADLINES: [(u8, Duration); 2] =
    [(5, Duration::from_secs(240)), (20, Duration::from_secs(90))];

/// Time after the last ack from which one marketing message may try to cause a callback. With the
/// time until waiting messages are checked, that is one a minute.
const TRIAL_AFTER: Duration = Duration::from_secs(50);

/// Time after the last ack for which the fault is shown. Else a retired number would alert for ever.
const SHOWN_FOR: Duration = Duration::from_secs(86_400);

/// What missing callbacks mean on a channel.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CallbackNeed {
    /// Statuses and replies come on the connection that sends.
    #[default]
    Unused,
    /// They are a fault.
    Expected,
    /// Marketing also waits, if callbacks have arrived before.
    Required,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct Silence {
    pub need: CallbackNeed,
    has_heard: bool,
    unreported: Option<Unreported>,
}

/// What the next owner of an instance continues with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedSilence {
    has_heard: bool,
    unreported: Option<Unreported>,
}

/// The acks since the last callback.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Unreported {
    count: u8,
    first: Timestamp,
    last: Timestamp,
    deadline: Option<Timestamp>,
}

impl Silence {
    /// Adds what is stored. `last_callback` may have arrived while no actor ran.
    pub fn resume(&mut self, saved: Option<SavedSilence>, last_callback: Option<Timestamp>) {
        let saved = saved.unwrap_or_default();
        self.has_heard |= saved.has_heard || last_callback.is_some();
        let unreported = self.unreported.or(saved.unreported);
        self.unreported = unreported.filter(|acks| last_callback <= Some(acks.last));
    }

    /// Leaves out a deadline that has not passed, because a node that is down hears nothing.
    pub fn saved(&self, now: Timestamp) -> Option<SavedSilence> {
        let saved = SavedSilence {
            has_heard: self.has_heard,
            unreported: self.overdue(now),
        };
        (saved != SavedSilence::default()).then_some(saved)
    }

    pub fn on_ack(&mut self, now: Timestamp) {
        if self.need == CallbackNeed::Unused {
            return;
        }
        let none = Unreported {
            count: 0,
            first: now,
            last: now,
            deadline: None,
        };
        let acks = self.unreported.get_or_insert(none);
        (acks.count, acks.last) = (acks.count.saturating_add(1), now);
        let reached = DEADLINES.iter().filter(|(count, _)| *count == acks.count);
        acks.deadline = reached
            .map(|(_, time)| now + *time)
            .chain(acks.deadline)
            .min();
    }

    pub fn on_callback(&mut self) {
        (self.has_heard, self.unreported) = (self.need != CallbackNeed::Unused, None);
    }

    /// Whether callbacks tell what becomes of a message after its ack.
    pub fn hears(&self, now: Timestamp) -> bool {
        self.has_heard && self.overdue(now).is_none()
    }

    /// Returns the earliest time of the next trial message, if marketing waits.
    pub fn trial_at(&self, now: Timestamp) -> Option<Timestamp> {
        let waits = self.has_heard && self.need == CallbackNeed::Required;
        self.overdue(now)
            .filter(|_| waits)
            .map(|acks| acks.last + TRIAL_AFTER)
    }

    pub(super) fn begins_at(&self) -> Option<Timestamp> {
        self.unreported?.deadline
    }

    pub(super) fn fault(&self, now: Timestamp) -> Option<Fault> {
        let acks = self
            .overdue(now)
            .filter(|acks| now < acks.last + SHOWN_FOR)?;
        Some(Fault {
            cause: if self.has_heard {
                FaultCause::CallbacksStopped
            } else {
                FaultCause::NoCallbacks
            },
            since: acks.first,
            delays: self.trial_at(now).is_some(),
            failure: None,
        })
    }

    fn overdue(&self, now: Timestamp) -> Option<Unreported> {
        self.unreported
            .filter(|acks| acks.deadline.is_some_and(|at| at <= now))
    }
}
