//! Route that sums up the batches of a period, such as this month.
//!
//! The cost also includes single messages, whose charges the store counts by UTC day.

use std::sync::Arc;
use std::time::Duration;

use zajil_actors::batch::BatchRecord;
use zajil_actors::engine::{StatusCounts, TotalsFilter};
use zajil_actors::runtime::read_cache::Lifetime;
use zajil_contract::overview::{GetPeriod, PeriodFigures};
use zajil_model::batch::MAX_BATCH_AGE;
use zajil_model::results::MessageResult;
use zajil_model::time::{Day, Timestamp};
use zajil_tasks::try_join_all;

use super::{LIFETIME, LIFETIME_PER_INSTANCE};
use crate::auth::Caller;
use crate::call::Call;
use crate::cost::cost_of;
use crate::error::Answer;
use crate::instances::lookup::{counted_ids, instances_of};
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
    let singles_from = call.query.singles_from.unwrap_or(since.day());
    let (key, caller) = (
        (call.account, since, singles_from),
        Arc::clone(&call.caller),
    );
    let by_size = call
        .periods
        .peek(&key)
        .map_or(Duration::ZERO, |last| last.1);
    let lifetime = Lifetime {
        fresh: LIFETIME.max(by_size),
        usable: LIFETIME.max(by_size * 3),
    };
    let read = || async move { Box::pin(count(&caller, since, singles_from)).await };
    Ok(call
        .periods
        .get_within(&key, lifetime, read)
        .await?
        .0
        .clone())
}

async fn count(caller: &Caller, since: Timestamp, singles_from: Day) -> Answer<CountedPeriod> {
    let (batches, is_partial) = started_since(caller, since).await?;
    let instances = counted_ids(&instances_of(caller).await?, Some(true));
    let by_size = LIFETIME_PER_BATCH
        .mul_f64(batches.len() as f64)
        .max(LIFETIME_PER_INSTANCE.mul_f64(instances.len() as f64));
    let singles = TotalsFilter {
        instances,
        from: Some(singles_from),
        ..TotalsFilter::default()
    };
    let mut results = caller.queries().totals(singles).await?.single_charges;
    let (mut statuses, mut skipped) = (StatusCounts::default(), 0);
    for step in batches.chunks(STEP) {
        let reads = step.iter().map(|batch| caller.batches().totals(batch));
        for totals in try_join_all(reads).await? {
            for (sum, count) in statuses.iter_mut().zip(totals.all) {
                *sum += count;
            }
            skipped += totals.all_skipped();
            results.add_all(&totals.results);
        }
    }
    let campaigns = batches.iter().filter(|batch| batch.retry_of.is_none());
    let figures = PeriodFigures {
        campaigns: campaigns.count() as u64,
        by_status: counts(&statuses),
        skipped,
        replies: results.of(MessageResult::Replied),
        cost: cost_of(caller, caller.account, &results).await,
        is_partial,
    };
    Ok(Arc::new((figures, by_size)))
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
