//! Route that lists batches by state, with their progress.

use futures_util::future::try_join_all;
use zajil_actors::batch::BatchRecord;
use zajil_contract::overview::{CountedBatch, CountedBatches, ListBatchProgress};
use zajil_contract::page::PageSize;
use zajil_model::results::MessageResult;

use crate::batches::results::estimate_cost;
use crate::batches::troubles::show_batch_pause;
use crate::batches::view::show_batch_summary;
use crate::call::Call;
use crate::error::Answer;
use crate::state::ApiState;
use crate::stats::counts;

pub(super) async fn list_batch_progress(call: &Call<ListBatchProgress>) -> Answer<CountedBatches> {
    let (state, below) = (call.query.state, call.query.cursor.map(|cursor| cursor.0));
    let limit = PageSize::or_default(call.query.per_page);
    let (records, next) = call
        .batches()
        .page(call.account, state, below, limit)
        .await?;
    Ok(CountedBatches {
        data: counted(call, &records).await?,
        next_cursor: next.map(|id| id.to_string()),
    })
}

pub(super) async fn counted(api: &ApiState, records: &[BatchRecord]) -> Answer<Vec<CountedBatch>> {
    try_join_all(records.iter().map(|record| count(api, record))).await
}

async fn count(api: &ApiState, record: &BatchRecord) -> Answer<CountedBatch> {
    let totals = api.queries().totals(record.totals_filter()).await?;
    let (charges, mut cost) = (Vec::from_iter(totals.results.charges()), None);
    if !charges.is_empty() {
        cost = Some(estimate_cost(api, record.account, charges).await);
    }
    Ok(CountedBatch {
        batch: show_batch_summary(record),
        by_status: counts(&totals.all),
        replies: totals.results.of(MessageResult::Replied),
        opt_outs: totals.results.of(MessageResult::OptedOut),
        cost,
        pause: show_batch_pause(record, |failure| record.advice(api.channels(), failure)),
    })
}
