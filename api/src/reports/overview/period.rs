//! Route that sums up the messages that were accepted since a day.

use std::collections::BTreeMap;
use std::sync::Arc;

use zajil_contract::overview::{GetPeriod, PeriodFigures};
use zajil_model::reports::results::MessageResult;
use zajil_model::time::Day;

use super::lifetime;
use crate::auth::Caller;
use crate::call::Call;
use crate::cost::show_cost;
use crate::edge::error::Answer;
use crate::instances::lookup::instances_with_deleted;
use crate::reports::figures::read_campaigns;
use crate::state::Counted;
use crate::stats::counts;
use crate::stats::period::{bill_of, draft_messages, query_of, sum_of};

pub(super) async fn get_period(call: &Call<GetPeriod>) -> Answer<PeriodFigures> {
    let since = call.query.since.unwrap_or_else(|| call.now());
    let from = call.query.singles_from.unwrap_or(since.day());
    let (key, caller) = ((call.account, from), Arc::clone(&call.caller));
    let records = call.periods.peek(&key).map_or(0, |last| last.1);
    let read = || async move { Box::pin(count(&caller, from)).await };
    let counted = call.periods.get_within(&key, lifetime(records), read);
    Ok(counted.await?.0.clone())
}

async fn count(caller: &Caller, from: Day) -> Answer<Counted<PeriodFigures>> {
    let instances = instances_with_deleted(caller).await?;
    let (mut query, prices) = query_of(caller, &instances, Some(true)).await?;
    query.from = Some(from);
    let totals = caller.reports().accepted(&query).await?;
    let drafts = draft_messages(caller, &query).await?;
    let campaigns = read_campaigns(caller, totals.batches().into_iter().collect()).await?;
    let campaigns = campaigns.rows(&totals, &BTreeMap::new());
    let parts = totals.parts();
    let sum = sum_of(&parts);
    let figures = PeriodFigures {
        campaigns: campaigns.iter().filter(|row| row.has_started).count() as u64,
        by_status: counts(&sum.counts),
        skipped: sum.skipped,
        draft: drafts.values().sum(),
        replies: sum.results.of(MessageResult::Replied),
        cost: show_cost(&bill_of(&parts, &prices)),
        is_partial: totals.listed_from.is_some(),
    };
    Ok(Arc::new((figures, instances.len() + campaigns.len())))
}
