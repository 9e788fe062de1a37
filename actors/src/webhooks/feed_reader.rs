//! Decides when a webhook endpoint reads the change feed, and from which position.

use std::time::Duration;

use zajil_model::webhook::PAGE_SIZE;

use super::new_events::NewEvents;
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
