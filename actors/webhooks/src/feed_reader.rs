//! Decides when a webhook endpoint reads the change feed, and from which position.
//!
//! While the endpoint keeps up, one read returns statuses and other events, merged by time. When it
//! falls behind, each part has its own reads, so that a reply overtakes the statuses.

use std::time::Duration;

use zajil_actors_records::feed::{FeedCursor, FeedType};
use zajil_model::time::Timestamp;
use zajil_model::webhook::{FeedPart, FeedPosition as _};

use super::new_events::NewEvents;

#[cfg(test)]
mod tests;

/// Wait before the next read after a page with events. The wait causes most of the delay of an
/// event, and this delay must stay below a second on a busy node. With a shorter wait, fewer events
/// would share the work of a read.
const BUSY_WAIT: Duration = Duration::from_millis(400);

/// Maximum wait of an endpoint without events. Its reads call no other node.
const MAX_WAIT: Duration = Duration::from_secs(1);

pub(super) struct FeedReader {
    /// Position of the next read.
    after: FeedCursor,
    parts: [PartReader; 2],
}

#[derive(Clone, Copy)]
struct PartReader {
    wait: Duration,
    is_reading: bool,
    /// Whether the last page was full.
    is_behind: bool,
    /// Time up to which all events were read.
    read_until: Timestamp,
}

/// A read of the change feed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct NextRead {
    /// Wait before the read.
    pub(super) wait: Duration,
    pub(super) after: FeedCursor,
    pub(super) parts: &'static [FeedPart],
    pub(super) limit: usize,
}

impl NextRead {
    pub(super) fn types(&self) -> &'static [FeedType] {
        let all: &[FeedType] = &FeedType::ALL;
        match self.parts {
            [FeedPart::Statuses] => &all[..1],
            [FeedPart::Others] => &all[1..],
            _ => all,
        }
    }
}

impl FeedReader {
    /// `read_until` is the time of the position `after`.
    pub(super) const fn new(after: FeedCursor, read_until: Timestamp) -> Self {
        let part = PartReader {
            wait: Duration::ZERO,
            is_reading: false,
            is_behind: false,
            read_until,
        };
        Self {
            after,
            parts: [part; 2],
        }
    }

    /// Returns the position behind everything that was read.
    pub(super) const fn position(&self) -> FeedCursor {
        self.after
    }

    /// Returns the time up to which all events of a part were read.
    pub(super) const fn read_until(&self, part: FeedPart) -> Timestamp {
        self.parts[part as usize].read_until
    }

    /// Whether there may be many unread events, because the last page was full or no page was read
    /// yet. Otherwise, the reader gets every event within a second or two.
    pub(super) fn is_behind(&self) -> bool {
        self.parts.iter().any(|part| part.wait.is_zero())
    }

    /// Begins a read, if one is possible. `room` has the maximum page size of each part. `is_down`
    /// says that the receiver takes nothing anyway.
    pub(super) fn begin(&mut self, room: [usize; 2], is_down: bool) -> Option<NextRead> {
        let is_free = |part: &FeedPart| !self.parts[*part as usize].is_reading;
        let keeps_up = !room.contains(&0) && !self.parts.iter().any(|part| part.is_behind);
        let parts: &'static [FeedPart] = if keeps_up {
            &FeedPart::ALL
        } else if is_free(&FeedPart::Others) && room[FeedPart::Others as usize] > 0 {
            &[FeedPart::Others]
        } else {
            &[FeedPart::Statuses]
        };
        let limit = parts.iter().map(|part| room[*part as usize]).min()?;
        if limit == 0 || !parts.iter().all(is_free) {
            return None;
        }
        // An endpoint that is behind is not idle: a campaign brings replies.
        let mut wait = if keeps_up || is_down {
            MAX_WAIT
        } else {
            BUSY_WAIT
        };
        for part in parts {
            let part = &mut self.parts[*part as usize];
            part.is_reading = true;
            wait = wait.min(part.wait);
        }
        let after = self.after;
        Some(NextRead {
            wait,
            after,
            parts,
            limit,
        })
    }

    /// Ends a read. `None` means that it failed.
    pub(super) fn end(&mut self, read: &NextRead, page: Option<&NewEvents>, now: Timestamp) {
        for part in read.parts {
            let reader = &mut self.parts[*part as usize];
            reader.is_reading = false;
            let Some(page) = page else {
                reader.wait = MAX_WAIT;
                continue;
            };
            reader.is_behind = page.total >= read.limit;
            reader.wait = match page.total {
                0 => (read.wait * 2).clamp(BUSY_WAIT, MAX_WAIT),
                _ if reader.is_behind => Duration::ZERO,
                _ => BUSY_WAIT,
            };
            if page.is_complete {
                reader.read_until = page.oldest.filter(|_| reader.is_behind).unwrap_or(now);
            }
            self.after = match part {
                FeedPart::Others => page.after.with_statuses_of(&self.after),
                FeedPart::Statuses => self.after.with_statuses_of(&page.after),
            };
        }
    }
}
