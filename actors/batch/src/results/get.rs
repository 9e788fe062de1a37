//! Returns a batch with its progress, its failures, and what it waits for.

use std::cmp::Reverse;

use zajil_actors_records::channel::errors;
use zajil_actors_runtime::rows::read_all;
use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::batch::BatchState;
use zajil_model::id::{AccountId, BatchId};
use zajil_model::reports::failure_counts::FailureCounts;
use zajil_storage::StoreError;
use zajil_tasks::boxed;

use super::forecast::Prospects;
use super::zones::UnsettledZones;
use crate::rows::counts::settled;
use crate::types::{BatchError, BatchFailure, BatchView};
use crate::{BatchShared, Batches};

owner_request!(
    /// Asks the owner of a batch for its current view.
    pub struct GetBatch {
        /// Account that must own the batch.
        pub account: AccountId,
        pub id: BatchId,
    }

    #[number(30)]
    #[retry(Always)]
    #[redirect(Err(BatchError::Moved))]
    async fn execute(self, batches: &Batches) -> Result<BatchView, BatchError> {
        let open = batches.find(self.account, self.id).await?;
        batches.view(&open.shared).await
    }
);

impl Batches {
    /// # Errors
    /// `NotFound` if the account has no such batch.
    #[boxed]
    pub async fn get(&self, account: AccountId, id: BatchId) -> Result<BatchView, BatchError> {
        let request = GetBatch { account, id };
        let shard_router = &self.0.ports.shard_router;
        shard_router.execute(id.shard(), request, self).await?
    }

    pub(crate) async fn view(&self, shared: &BatchShared) -> Result<BatchView, BatchError> {
        let record = shared.record();
        // In this order, no row counts both as unsettled and as used of a limit.
        let prospects = Prospects::ask(&self.0.ports, &record).await?;
        let totals = self.totals(&record).await?;
        *shared.counts.lock() = totals.all;
        shared.results.lock().clone_from(&totals.results);
        let now = self.0.ports.clock.mono();
        let rate = {
            let mut meter = shared.rate.lock();
            let state = record.life().state;
            meter.note(state, now, settled(&totals.all));
            if state == BatchState::Running {
                meter.rate(now)
            } else {
                0.0
            }
        };
        let time = self.0.ports.clock.now();
        let zones = UnsettledZones::new(&record, &totals, record.sends_from(time));
        let forecast = prospects.forecast(self, &record, &totals, time).await;
        shared.keep_forecast(forecast, now);
        let waiting = prospects.outlooks.waiting(&record, &totals, &zones);
        let check = record.awaits_check().then(|| shared.check.lock().clone());
        let failures = self.failures(&totals.failures).await?;
        let relatives = self.relatives(&record).await?;
        // A retry is linked to its ancestors only when its rows are copied.
        let retried = record.retry_of.map(|retry| retry.batch);
        let copy_report = self.recent_report(shared).await?;
        let copy_error = shared.order.lock().error.clone();
        let progress = *shared.progress.lock();
        let (counts, by_instance) = (totals.all, totals.by_instance);
        Ok(BatchView {
            record,
            progress,
            counts,
            by_instance,
            skipped: totals.skipped,
            check,
            copy_error,
            copy_report,
            rate,
            eta: forecast.ends_at,
            expiring: forecast.expiring,
            waiting,
            failures,
            held_back: totals.held_back,
            retries: relatives.retries().map(|retry| retry.batch).collect(),
            attempts: relatives.attempt_ids().collect(),
            reminders: relatives.reminders.iter().copied().collect(),
            first_batch: relatives.ancestors.first().copied().or(retried),
            results: totals.results,
            charges_by_day: totals.charges_by_day,
            zones: zones.rows,
            languages: totals.languages,
        })
    }

    pub(crate) async fn failures(
        &self,
        counts: &FailureCounts,
    ) -> Result<Vec<BatchFailure>, StoreError> {
        let explained = counts.iter().map(|counted| async move {
            Ok::<_, StoreError>(BatchFailure {
                failure: counted.failure,
                count: counted.count,
                error: errors::of(self.store(), counted.example, counted.failure).await?,
            })
        });
        let mut failures = read_all(explained).await?;
        failures.sort_by_key(|failure| Reverse(failure.count));
        Ok(failures)
    }
}
