//! Decides when to read the scheduled messages of an instance from the store.

use std::time::Duration;

use zajil_model::time::Timestamp;
use zajil_storage::{MessageRecord, StoreError};

use crate::actor::holds::MESSAGE_CHECK_INTERVAL;
use crate::actor::read_tracker::ReadId;

/// How long to search for delayed messages after a hold (a temporary restriction by the channel)
/// has ended early. A search finds a message only after the record of its delay has become durable,
/// which takes less than this time.
const READ_AHEAD_FOR: Duration = Duration::from_secs(3);

/// Interval between these searches.
const AHEAD_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub struct DueMessages {
    pub(super) read: ReadId,
    pub(super) result: Result<(Vec<MessageRecord>, Option<Timestamp>), StoreError>,
}

#[derive(Debug, Default)]
pub(super) struct ScheduleReader {
    next: Option<Timestamp>,
    reading: bool,
    /// Earliest due time that was added during a read, which may have missed it.
    meanwhile: Option<Timestamp>,
    /// Until this time, reads include messages that a hold delayed.
    ahead_until: Option<Timestamp>,
}

impl ScheduleReader {
    /// Adds the due time of a message.
    pub(super) fn due_at(&mut self, due: Timestamp) {
        let earliest = |next: Option<Timestamp>| next.map_or(due, |next| next.min(due));
        self.next = Some(earliest(self.next));
        if self.reading {
            self.meanwhile = Some(earliest(self.meanwhile));
        }
    }

    /// Requests a read of the schedule at once, because the next due time is not known.
    pub(super) fn request_read(&mut self) {
        self.due_at(Timestamp::from_micros(0));
    }

    /// Requests reads of the messages that a hold delayed, after it ended early. The reads are
    /// repeated for a while, because the delay of some messages may not be durable yet.
    pub(super) fn request_held_messages(&mut self, now: Timestamp) {
        self.ahead_until = Some(now + READ_AHEAD_FOR);
        self.request_read();
    }

    /// Whether a message is due that may have to be read.
    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        !self.reading && self.next.is_some_and(|next| next <= now)
    }

    /// Whether a message is due by this time, or a read may still find one.
    pub(super) fn may_have_due(&self, by: Timestamp) -> bool {
        self.reading || self.is_due(by)
    }

    /// Starts a read if a message is due. Returns the latest due time to read.
    pub(super) fn begin_read(&mut self, now: Timestamp) -> Option<Timestamp> {
        if !self.is_due(now) {
            return None;
        }
        self.reading = true;
        Some(self.horizon(now))
    }

    /// Ends a read. `next` is the earliest due time of the messages that it did not return.
    pub(super) fn on_read(&mut self, next: Option<Timestamp>) {
        self.reading = false;
        self.next = [next, self.meanwhile.take()].into_iter().flatten().min();
    }

    pub(super) fn on_read_failed(&mut self) {
        self.reading = false;
        self.meanwhile = None;
    }

    /// Returns the latest due time to read. After the early end of a hold, this is in the future.
    fn horizon(&mut self, now: Timestamp) -> Timestamp {
        self.ahead_until = self.ahead_until.filter(|until| now <= *until);
        if self.ahead_until.is_none() {
            return now;
        }
        self.due_at(now + AHEAD_INTERVAL);
        now + MESSAGE_CHECK_INTERVAL
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.next.is_none() && !self.reading
    }

    /// Returns when to read next. Messages that are already due wait for room in the window, not
    /// for time.
    pub(super) fn wakes_at(&self, now: Timestamp) -> Option<Timestamp> {
        self.next.filter(|next| !self.reading && *next > now)
    }
}
