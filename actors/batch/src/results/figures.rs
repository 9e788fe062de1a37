//! Metrics of the open batches of this node: state, message counts, rate and forecast. They need no
//! read of the store.

use std::cmp::Reverse;
use std::sync::Arc;

use zajil_model::batch::{BatchState, Forecast};
use zajil_model::id::{AccountId, BatchId};
use zajil_model::message::lifecycle::Status;
use zajil_model::reports::results::ResultCounts;
use zajil_model::time::{Mono, Timestamp};
use zajil_storage::StatusCounts;

use crate::{BatchShared, Batches};

/// Values that the metrics show for a batch.
#[derive(Clone, Debug)]
pub struct BatchFigures {
    pub id: BatchId,
    pub account: AccountId,
    pub name: String,
    pub state: BatchState,
    /// Whether it would send, or start by itself, if the operator confirmed it after a restore.
    pub awaits_confirmation: bool,
    /// Messages by status. Those of a running batch are counted every second.
    pub counts: StatusCounts,
    /// Messages per second that were settled recently.
    pub rate: f64,
    pub results: ResultCounts,
    /// Knows nothing unless the batch runs or is scheduled.
    pub forecast: Forecast,
    /// When its unsent rows expire. `None` if it has ended, or is a draft without a start time.
    pub expires_at: Option<Timestamp>,
}

impl Batches {
    /// Returns the figures of at most `limit` open batches: first those whose rows are expected to
    /// expire, then the newest. A batch is open while it is scheduled, runs or is paused, and for
    /// two minutes after its last request.
    pub fn figures(&self, limit: usize) -> Vec<BatchFigures> {
        let (now, time) = (self.0.ports.clock.mono(), self.0.ports.clock.now());
        let open = self.0.open.collect(|open| Some(Arc::clone(&open.shared)));
        let mut figures: Vec<_> = open
            .iter()
            .map(|shared| shared.figures(now, time))
            .collect();
        figures
            .sort_unstable_by_key(|figures| (figures.forecast.expiring == 0, Reverse(figures.id)));
        figures.truncate(limit);
        figures
    }
}

impl BatchShared {
    fn figures(&self, now: Mono, time: Timestamp) -> BatchFigures {
        let record = self.record();
        let mut counts = *self.counts.lock();
        // The counts do not include the messages of drafts and of new rows. All of them are
        // pending, so add them here.
        let counted: u64 = counts.iter().sum();
        let accepted = self.progress.lock().accepted;
        counts[Status::Pending as usize] += accepted.saturating_sub(counted);
        let rate = if record.life().state == BatchState::Running {
            self.rate.lock().rate(now)
        } else {
            0.0
        };
        let awaits_confirmation =
            record
                .life()
                .doubt
                .is_some_and(|doubt| match record.life().state {
                    BatchState::Draft => record.start_at().is_some(),
                    state => doubt.resumes && !state.is_ended(),
                });
        let is_under_way = matches!(
            record.life().state,
            BatchState::Running | BatchState::Paused
        ) || record.planned_start().is_some();
        BatchFigures {
            id: record.id,
            account: record.account,
            name: record.name.clone(),
            state: record.life().state,
            awaits_confirmation,
            counts,
            rate,
            results: self.results.lock().clone(),
            forecast: self.latest_forecast(),
            expires_at: record.rows_expire_at(time).filter(|_| is_under_way),
        }
    }
}
