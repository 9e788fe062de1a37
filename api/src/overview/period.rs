//! Route that sums up the batches of a period, such as this month.
//!
//! The store counts charges and replies only for batches, so single messages are not included.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors::batch::BatchRecord;
use zajil_actors::engine::StatusCounts;
use zajil_actors::runtime::read_cache::Lifetime;
use zajil_contract::overview::{GetPeriod, PeriodFigures};
use zajil_model::batch::MAX_BATCH_AGE;
use zajil_model::results::{MessageResult, ResultCounts};
use zajil_model::time::Timestamp;
use zajil_tasks::try_join_all;

use super::LIFETIME;
use crate::auth::Caller;
use crate::batches::results::estimate_cost;
use crate::call::Call;
use crate::error::Answer;
use crate::state::CountedPeriod;
use crate::stats::counts;

/// Number of the latest batches that are searched: 30 a day for a month, and for the weeks before
/// it, in which a batch may have been created.
const MAX_BATCHES: usize = 2_000;

/// Number of batches that are read, or counted, at a time.
const STEP: usize = 50;

/// Each batch needs a request to the owners of its instances. This keeps their rate at 20 a second.
const LIFETIME_PER_BATCH: Duration = Duration::from_millis(50);

pub(super) async fn get_period(call: &Call<GetPeriod>) -> Answer<PeriodFigures> {
    let since = call.query.since.unwrap_or(call.now().day().start());
    let (key, caller) = ((call.account, since), Arc::clone(&call.caller));
    let batches = call.periods.peek(&key).map_or(0, |last| last.1);
    let by_size = LIFETIME_PER_BATCH.mul_f64(batches as f64);
    let lifetime = Lifetime {
        fresh: LIFETIME.max(by_size),
        usable: LIFETIME.max(by_size * 3),
    };
    let read = || async move { Box::pin(count(&caller, since)).await };
    Ok(call
        .periods
        .get_within(&key, lifetime, read)
        .await?
        .0
        .clone())
}

async fn count(caller: &Caller, since: Timestamp) -> Answer<CountedPeriod> {
    let (batches, is_partial) = started_since(caller, since).await?;
    let (mut statuses, mut results) = (StatusCounts::default(), ResultCounts::default());
    for step in batches.chunks(STEP) {
        let reads = step
            .iter()
            .map(|batch| caller.queries().totals(batch.totals_filter()));
        for totals in try_join_all(reads).await? {
            for (sum, count) in statuses.iter_mut().zip(totals.all) {
                *sum += count;
            }
            results.add_all(&totals.results);
        }
    }
    let campaigns = batches.iter().filter(|batch| batch.retry_of.is_none());
    let figures = PeriodFigures {
        campaigns: campaigns.count() as u64,
        by_status: counts(&statuses),
        replies: results.of(MessageResult::Replied),
        cost: estimate_cost(caller, caller.account, results.charges().collect()).await,
        is_partial,
    };
    Ok(Arc::new((figures, batches.len())))
}

/// Returns the real batches that have started since a time, and whether there may be more of them.
async fn started_since(caller: &Caller, since: Timestamp) -> Answer<(Vec<BatchRecord>, bool)> {
    let (mut found, mut below) = (Vec::new(), None);
    for _ in 0..MAX_BATCHES / STEP {
        let (page, next) = caller
            .batches()
            .page(caller.account, None, below, STEP)
            .await?;
        let is_too_old = |batch: &BatchRecord| batch.life.created_at + MAX_BATCH_AGE < since;
        below = next.filter(|_| !page.last().is_some_and(is_too_old));
        let counts =
            |batch: &BatchRecord| batch.life.started_at >= Some(since) && !batch.is_simulated();
        found.extend(page.into_iter().filter(counts));
        if below.is_none() {
            break;
        }
    }
    Ok((found, below.is_some()))
}
