//! Decides when a webhook endpoint reads the change feed, and from which position.

use std::time::Duration;

use zajil_model::time::Timestamp;
use zajil_model::webhook::PAGE_SIZE;

use super::new_events::NewEvents;
use crate::feed::events::{EventCursor, SETTLES_AFTER};
use crate::feed::{FeedCursor, FeedType};

/// Wait before the next read after a page with events. The wait causes most of the delay of an
/// event, and this delay must stay below a second on a busy node. With a shorter wait, fewer events
/// would share the work of a read.
const BUSY_WAIT: Duration = Duration::from_millis(400);

/// Maximum wait of an endpoint without events on a single node.
const MAX_WAIT: Duration = Duration::from_secs(1);

/// Maximum wait of an endpoint without events in a cluster. It is longer, because each read calls
/// all nodes.
const MAX_WAIT_IN_CLUSTER: Duration = Duration::from_secs(2);

/// Interval between reads that also include events other than statuses. While many events are
/// unread, every read includes them. A shorter interval would help little, because the feed returns
/// events other than statuses some seconds late anyway.
const OTHERS_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct FeedReader {
    /// Position of the next read.
    after: FeedCursor,
    /// Latest time that the reader has seen, to notice a clock that was set back.
    latest: Timestamp,
    wait: Duration,
    /// Time since the last read of all event types, as the sum of the waits.
    since_all: Duration,
    max_wait: Duration,
    is_reading: bool,
}

/// A read of the change feed.
pub(super) struct NextRead {
    /// Wait before the read.
    pub(super) wait: Duration,
    pub(super) after: FeedCursor,
    pub(super) types: &'static [FeedType],
}

impl FeedReader {
    pub(super) const fn new(after: FeedCursor, is_alone: bool) -> Self {
        Self {
            after,
            latest: Timestamp::from_micros(0),
            wait: Duration::ZERO,
            since_all: Duration::ZERO,
            max_wait: if is_alone {
                MAX_WAIT
            } else {
                MAX_WAIT_IN_CLUSTER
            },
            is_reading: false,
        }
    }

    /// Returns the position behind everything that was read.
    pub(super) const fn position(&self) -> FeedCursor {
        self.after
    }

    /// Whether there may be many unread events, because the last page was full or no page was read
    /// yet. Otherwise, the reader gets every event within a second or two.
    pub(super) const fn is_behind(&self) -> bool {
        self.wait.is_zero()
    }

    /// Adopts the time of the caller. If the clock was set back, new events get times before the
    /// position. So the reader goes back as well, and reads some events again.
    pub(super) fn set_now(&mut self, now: Timestamp) {
        self.latest = self.latest.max(now);
        if now < self.latest
            && let Some(events) = &mut self.after.events
        {
            let settled = EventCursor {
                at: now - SETTLES_AFTER,
                serial: 0,
            };
            *events = settled.min(*events);
        }
    }

    /// Begins a read. `None` if another one has not ended.
    pub(super) fn begin(&mut self) -> Option<NextRead> {
        if std::mem::replace(&mut self.is_reading, true) {
            return None;
        }
        self.since_all += self.wait;
        let reads_all = self.wait.is_zero() || self.since_all >= OTHERS_INTERVAL;
        if reads_all {
            self.since_all = Duration::ZERO;
        }
        Some(NextRead {
            wait: self.wait,
            after: self.after,
            types: if reads_all {
                &FeedType::ALL
            } else {
                &[FeedType::Status]
            },
        })
    }

    /// Ends a read. `None` means that it failed.
    pub(super) fn end(&mut self, page: Option<&NewEvents>) {
        self.is_reading = false;
        self.wait = match page.map(|page| page.total) {
            None => self.max_wait,
            Some(0) => (self.wait * 2).clamp(BUSY_WAIT, self.max_wait),
            Some(total) if total >= PAGE_SIZE => Duration::ZERO,
            Some(_) => BUSY_WAIT,
        };
        self.after = page.map_or(self.after, |page| page.after);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(total: usize) -> NewEvents {
        NewEvents {
            events: Vec::new(),
            total,
            oldest: None,
            after: FeedCursor::default(),
            is_complete: true,
        }
    }

    /// Returns the wait after a page with this number of events.
    fn wait_after(reader: &mut FeedReader, total: usize) -> u128 {
        reader.begin();
        reader.end(Some(&page(total)));
        reader.wait.as_millis()
    }

    #[test]
    fn quiet_feed_is_read_less_often() {
        let mut reader = FeedReader::new(FeedCursor::default(), true);

        let waits = [100, 1, 0, 0, 0, 1].map(|total| wait_after(&mut reader, total));

        assert_eq!(waits, [0, 400, 800, 1_000, 1_000, 400]);
    }

    #[test]
    fn one_page_is_read_at_a_time() {
        let mut reader = FeedReader::new(FeedCursor::default(), true);

        assert!(reader.begin().is_some() && reader.begin().is_none());
        reader.end(None);
        assert_eq!(reader.begin().map(|read| read.wait), Some(MAX_WAIT));
    }

    #[test]
    fn reader_goes_back_with_the_clock() {
        let (noon, hour) = (
            Timestamp::from_seconds(1_800_000_000),
            Duration::from_secs(3_600),
        );
        let position = |at| FeedCursor {
            statuses: None,
            events: Some(EventCursor { at, serial: 0 }),
        };
        let mut reader = FeedReader::new(position(noon), true);
        reader.set_now(noon + hour);
        assert_eq!(reader.begin().map(|read| read.after), Some(position(noon)));

        // The clock is set back during the read.
        reader.set_now(noon);
        reader.end(Some(&NewEvents {
            after: position(noon + hour),
            ..page(1)
        }));
        reader.set_now(noon);

        let next = reader.begin().map(|read| read.after);
        assert_eq!(next, Some(position(noon - SETTLES_AFTER)));
    }

    #[test]
    fn events_without_a_status_are_read_once_a_second() {
        let mut reader = FeedReader::new(FeedCursor::default(), true);

        let reads_all = [(); 7].map(|()| {
            let types = reader.begin().map(|read| read.types.len());
            reader.end(Some(&page(1)));
            types == Some(FeedType::ALL.len())
        });

        let (yes, no) = (true, false);
        assert_eq!(reads_all, [yes, no, no, yes, no, no, yes]);
    }
}
