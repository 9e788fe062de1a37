//! Route that gives the overview the figures of two reports: of this month, and of the last 30 days.

use std::sync::Arc;

use futures_util::future::try_join;
use zajil_contract::overview::{GetRecentFigures, RecentFigures};
use zajil_model::reports::period::NamedPeriod;

use super::lifetime;
use crate::auth::Caller;
use crate::call::Call;
use crate::edge::error::Answer;
use crate::instances::lookup::instances_with_deleted;
use crate::reports::figures::SentPeriod;
use crate::state::Counted;
use crate::stats::period::query_of;

pub(super) async fn get_recent_figures(call: &Call<GetRecentFigures>) -> Answer<RecentFigures> {
    let (key, caller) = (
        (call.account, call.query.real_only),
        Arc::clone(&call.caller),
    );
    let records = call.recent_figures.peek(&key).map_or(0, |last| last.1);
    let read = || async move { Box::pin(count(&caller, key.1)).await };
    let counted = call
        .recent_figures
        .get_within(&key, lifetime(records), read);
    Ok(counted.await?.0.clone())
}

async fn count(caller: &Caller, real_only: Option<bool>) -> Answer<Counted<RecentFigures>> {
    let instances = instances_with_deleted(caller).await?;
    let (query, prices) = query_of(caller, &instances, real_only).await?;
    let today = caller.now().day();
    let read = |named: NamedPeriod| SentPeriod::read(caller, &query, named.on(today));
    let (month, days) =
        try_join(read(NamedPeriod::ThisMonth), read(NamedPeriod::Last30Days)).await?;
    let figures = RecentFigures {
        month: month.totals(&prices),
        days: days.days(&prices),
    };
    Ok(Arc::new((
        figures,
        instances.len() + days.breakdown.batches().len(),
    )))
}
