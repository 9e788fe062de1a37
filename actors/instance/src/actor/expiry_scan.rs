//! Scan of a backlog for messages that expired before they were read.

use std::time::Duration;

use zajil_model::id::{InstanceId, MessageId};
use zajil_model::message::Queue;
use zajil_model::time::Timestamp;
use zajil_storage::{ExpiryRange, MessageLog, QueuedChunk, StoreError};

use crate::actor::expiry_index::IdRange;
use crate::actor::inbox::single;
use crate::actor::read_tracker::ReadId;

/// Maximum number of messages in one page of a scan.
pub(super) const PAGE: usize = 2_000;

/// Maximum number of entries that one read of the store's expiry index returns. An entry covers up
/// to 256 messages, or 64 that were accepted one by one. So one read skips 16,000 to 65,000
/// messages that have not expired, in the time that it takes to scan a few thousand messages.
const STEPS: usize = 256;

/// Maximum size of the messages in one page.
const PAGE_BYTES: usize = 1 << 20;

/// Delay after a page in which nothing had expired, so that such scans do not slow down the reads
/// of instances that send.
const PAGE_INTERVAL: Duration = Duration::from_millis(20);

/// Delay before a failed read is repeated.
const SCAN_RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub struct ScannedPage {
    pub(super) queue: Queue,
    pub(super) range: IdRange,
    pub(super) read: ReadId,
    pub(super) result: Result<ExpiryPage, StoreError>,
}

#[derive(Debug, Default)]
pub(super) struct ExpiryPage {
    /// Ranges that were skipped because nothing in them has expired.
    pub(super) later: Vec<ExpiryRange>,
    /// Messages after the skipped ranges.
    pub(super) chunks: Vec<QueuedChunk>,
    /// Id after which the scan continues, if there is more.
    pub(super) next: Option<MessageId>,
}

/// Scans a queue from an id: skips ranges that expire later, and reads messages that may have
/// expired.
pub(super) async fn scan_page(
    store: &dyn MessageLog,
    (instance, queue): (InstanceId, Queue),
    first: MessageId,
    now: Timestamp,
) -> Result<ExpiryPage, StoreError> {
    let after = before(first);
    let mut page = ExpiryPage::default();
    let mut from = after;
    // The index of the store does not apply to rows of batches, because their expiry depends on the
    // state of the batch. So all rows of a batch are read.
    if single(queue).is_some() {
        let (mut ranges, next) = store.expiry_ranges(instance, queue, after, STEPS).await?;
        let due = ranges.iter().position(|range| range.at <= now);
        let Some(due) = due else {
            page.later = ranges;
            page.next = next;
            return Ok(page);
        };
        from = from.max(before(ranges[due].first));
        ranges.truncate(due);
        page.later = ranges;
    }
    let read = store.queued_chunks(instance, queue, from, PAGE, PAGE_BYTES);
    (page.chunks, page.next) = read.await?;
    Ok(page)
}

/// Returns the id before `first`: a read that starts after this id begins with `first`.
fn before(first: MessageId) -> Option<MessageId> {
    MessageId::new(first.get().saturating_sub(1))
}

/// Scan of one range at a time, page by page.
#[derive(Debug, Default)]
pub(super) struct ExpiryScan {
    reading: bool,
    /// Unscanned rest of the current range.
    rest: Option<(Queue, IdRange)>,
    next_at: Option<Timestamp>,
}

impl ExpiryScan {
    pub(super) fn wakes_at(&self) -> Option<Timestamp> {
        self.next_at
            .filter(|_| self.rest.is_some() && !self.reading)
    }

    /// Whether it is time for the next page.
    pub(super) fn is_ready(&self, now: Timestamp) -> bool {
        !self.reading && self.next_at.is_none_or(|at| at <= now)
    }

    /// Starts to read the next page, if there is one. `due` returns the next range, and is called
    /// only when the last range was scanned to its end.
    pub(super) fn begin_page(
        &mut self,
        due: impl FnOnce() -> Option<(Queue, IdRange)>,
    ) -> Option<(Queue, IdRange)> {
        let page = self.rest.take().or_else(due)?;
        self.reading = true;
        Some(page)
    }

    /// Ends the read of a page, in which `settled` messages had expired. The scan of the range
    /// continues after `next`.
    pub(super) fn on_page(
        &mut self,
        (queue, range): (Queue, IdRange),
        next: Option<MessageId>,
        settled: usize,
        now: Timestamp,
    ) {
        let first = next.and_then(|next| MessageId::new(next.get() + 1));
        let rest = first.map(|first| (queue, IdRange { first, ..range }));
        self.rest = rest.filter(|(_, rest)| rest.first <= rest.last);
        self.next_at = (settled == 0).then(|| now + PAGE_INTERVAL);
        self.reading = false;
    }

    pub(super) fn on_page_failed(&mut self, page: (Queue, IdRange), now: Timestamp) {
        self.rest = Some(page);
        self.next_at = Some(now + SCAN_RETRY_DELAY);
        self.reading = false;
    }
}
