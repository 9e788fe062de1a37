//! Keeps the forecasts of running and scheduled batches current, so that a scrape only reads them.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use zajil_model::batch::{BatchRecord, BatchState, Forecast};
use zajil_model::time::Mono;
use zajil_storage::TotalsFilter;
use zajil_tasks::{boxed, join_all};

use super::{Prospects, expires_in_own_pause};
use crate::types::BatchError;
use crate::{BatchShared, Batches};

/// Age at which the forecast of a running batch is renewed: the usual interval of scrapes. Each
/// renewal counts the rows, and sends a request to every instance of the batch.
const MAX_AGE_RUNNING: Duration = Duration::from_secs(15);

/// The same for a scheduled batch. There can be thousands, and they wait for days.
pub(super) const MAX_AGE_SCHEDULED: Duration = Duration::from_secs(60);

/// Number of forecasts that are made at the same time. It bounds the load after a restart, when all
/// are missing.
const CONCURRENT_FORECASTS: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct LatestForecast {
    forecast: Forecast,
    /// When a forecast was last made or tried.
    at: Option<Mono>,
}

impl BatchShared {
    /// Knows nothing of a batch that its user has paused or not scheduled.
    pub(crate) fn latest_forecast(&self) -> Forecast {
        max_age(&self.record()).map_or_else(Forecast::default, |_| self.forecast.lock().forecast)
    }

    pub(crate) fn keep_forecast(&self, forecast: Forecast, now: Mono) {
        let at = Some(now);
        *self.forecast.lock() = LatestForecast { forecast, at };
    }

    pub(crate) fn needs_forecast(&self, now: Mono) -> bool {
        let age = self.forecast.lock().at.map(|at| now.since(at));
        max_age(&self.record()).is_some_and(|max| age.is_none_or(|age| age >= max))
    }
}

/// Renews the forecasts of these batches. After an error, a batch keeps its last one.
#[boxed]
pub(crate) async fn renew(batches: &Batches, due: &[Arc<BatchShared>]) {
    for some in due.chunks(CONCURRENT_FORECASTS) {
        let open = some
            .iter()
            .filter(|shared| !shared.closed.load(Ordering::Acquire));
        join_all(Vec::from_iter(
            open.map(|shared| renew_one(batches, shared)),
        ))
        .await;
    }
}

async fn renew_one(batches: &Batches, shared: &BatchShared) {
    let (ports, record) = (&batches.0.ports, shared.record());
    shared.forecast.lock().at = Some(ports.clock.mono());
    match make(batches, &record).await {
        // A command has changed the batch meanwhile, and its response has brought a newer forecast.
        Ok(_) if !Arc::ptr_eq(&record, &shared.record()) => {}
        Ok(forecast) => shared.keep_forecast(forecast, ports.clock.mono()),
        Err(error) => tracing::warn!(batch = %record.id, %error, "cannot forecast a campaign"),
    }
}

async fn make(batches: &Batches, record: &BatchRecord) -> Result<Forecast, BatchError> {
    let ports = &batches.0.ports;
    // In this order, no row counts both as unsettled and as used of a limit.
    let prospects = Prospects::ask(ports, record).await?;
    let totals = ports.queries.totals(TotalsFilter::of_batch(record)).await?;
    let now = ports.clock.now();
    Ok(prospects.forecast(batches, record, &totals, now).await)
}

/// `None` if the batch has no forecast, or is unconfirmed after a restore.
fn max_age(record: &BatchRecord) -> Option<Duration> {
    match record.life().state {
        _ if record.life().doubt.is_some() => None,
        BatchState::Running => Some(MAX_AGE_RUNNING),
        BatchState::Paused => expires_in_own_pause(record).then_some(MAX_AGE_SCHEDULED),
        _ => record.planned_start().map(|_| MAX_AGE_SCHEDULED),
    }
}
