//! Events for the account of a batch: changes of its state, and progress.

use std::time::Duration;

use zajil_model::batch::BatchState;
use zajil_model::time::Mono;
use zajil_storage::StatusCounts;

use super::BatchPorts;
use super::record::BatchRecord;
use crate::feed::events::{self, AccountEvent, BatchReport};

/// Minimum interval between two events about the progress of a batch.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(10);

/// Maximum number of attempts to write an event about progress. If all fail, the next event
/// reports the progress.
const MAX_ATTEMPTS: usize = 5;

const RETRY_DELAY: Duration = Duration::from_secs(1);

pub(super) struct BatchReports {
    /// Messages by status, as last counted.
    counts: Option<StatusCounts>,
    reported: Option<StatusCounts>,
    reported_at: Mono,
}

impl BatchReports {
    pub(super) const fn new(now: Mono) -> Self {
        Self {
            counts: None,
            reported: None,
            reported_at: now,
        }
    }

    /// Returns an event if the batch gets a new state. `total` is the number of its messages.
    pub(super) fn on_change(
        &self,
        before: BatchState,
        record: &BatchRecord,
        total: u64,
    ) -> Option<AccountEvent> {
        let state = record.life.state;
        let is_start = before == BatchState::Draft && state == BatchState::Running;
        (state != before).then(|| self.event(record, is_start, total))
    }

    /// Adopts new counts. Returns an event if there is progress and [`PROGRESS_INTERVAL`] has
    /// passed since the last event.
    pub(super) fn on_counted(
        &mut self,
        counts: StatusCounts,
        record: &BatchRecord,
        total: u64,
        now: Mono,
    ) -> Option<AccountEvent> {
        self.counts = Some(counts);
        let is_due = now.since(self.reported_at) >= PROGRESS_INTERVAL;
        if !is_due || self.reported == self.counts {
            return None;
        }
        (self.reported, self.reported_at) = (self.counts, now);
        Some(self.event(record, false, total))
    }

    fn event(&self, record: &BatchRecord, is_start: bool, total: u64) -> AccountEvent {
        AccountEvent::Batch(Box::new(BatchReport {
            batch: record.id,
            state: record.life.state,
            is_start,
            total,
            counts: self.counts,
        }))
    }
}

/// Writes an event about progress.
pub(super) async fn write_progress(ports: BatchPorts, record: &BatchRecord, event: AccountEvent) {
    let (store, clock) = (&*ports.rows, &*ports.clock);
    for _ in 0..MAX_ATTEMPTS {
        let written = events::write(store, clock, record.account, &event).await;
        let Err(error) = written else { return };
        tracing::warn!(batch = %record.id, %error, "cannot report the progress of a batch yet");
        tokio::time::sleep(RETRY_DELAY).await;
    }
}
