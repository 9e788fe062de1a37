//! Routes that list batches with their progress, and show one together with its retries.

use zajil_actors::batch::{BatchFilter, BatchRecord, Retried};
use zajil_actors::directory::DirectoryError;
use zajil_actors::drafts::DraftId;
use zajil_actors::engine::Totals;
use zajil_contract::overview::{
    CampaignDetail, CountedBatch, CountedBatches, GetCampaign, ListBatchProgress,
};
use zajil_contract::page::PageSize;
use zajil_model::batch::BatchState;
use zajil_model::reports::results::MessageResult;
use zajil_tasks::try_join_all;

use crate::auth::Caller;
use crate::batches::results::{find_retried, show_merged};
use crate::batches::troubles::show_batch_pause;
use crate::batches::view::{show_batch_detail, show_batch_summary};
use crate::batches::{find_record, may_use};
use crate::call::Call;
use crate::cost::cost_of_batch;
use crate::edge::error::{Answer, ApiError};
use crate::state::ApiState;
use crate::stats::counts;

/// Number of retries that a campaign lists, and of follow-ups. Few campaigns have more than two.
const SHOWN_RELATIVES: usize = 20;

pub(super) async fn list_batch_progress(call: &Call<ListBatchProgress>) -> Answer<CountedBatches> {
    let (state, below) = (call.query.state, call.query.cursor.map(|cursor| cursor.0));
    let limit = PageSize::or_default(call.query.per_page);
    let filter = BatchFilter::new(state, call.query.search.as_deref());
    let (mut records, next) = call
        .batches()
        .page(call.account, filter.as_ref(), below, limit)
        .await?;
    records.retain(|record| may_use(call, record));
    let data = if call.query.as_campaigns == Some(true) {
        // In a list of all batches, or of ended ones, the first batch has a place of its own.
        let finds_first = state.is_some_and(|state| !state.is_ended());
        campaigns(call, &records, finds_first).await?
    } else {
        counted(call, &records).await?
    };
    Ok(CountedBatches {
        data,
        next_cursor: next.map(|id| id.to_string()),
    })
}

pub(super) async fn get_campaign(call: &Call<GetCampaign>) -> Answer<CampaignDetail> {
    let (record, batches) = (find_record(call, call.id).await?, call.batches());
    let retried = find_retried(call, &record)
        .await?
        .ok_or(ApiError::NOT_FOUND)?;
    let batch = match &retried.merged {
        Some(totals) => {
            let mut view = batches.get(call.account, retried.first.id).await?;
            batches.replace_figures(&mut view, totals).await?;
            let members = [std::slice::from_ref(&retried.first), &retried.retries].concat();
            Box::pin(show_merged(call, &view, &members)).await
        }
        None => {
            let view = batches.get(call.account, record.id).await?;
            Box::pin(show_batch_detail(call, &view, Vec::new())).await
        }
    };
    let latest = retried.retries.len().saturating_sub(SHOWN_RELATIVES);
    let shown = if retried.merged.is_some() {
        &retried.first
    } else {
        &record
    };
    Ok(CampaignDetail {
        follow_ups: Box::pin(follow_ups(call, shown)).await?,
        edited_in: edited_in(call, shown).await?.map(DraftId::get),
        batch,
        is_merged: retried.merged.is_some(),
        first_id: retried.first.id.get(),
        retries: counted(call, &retried.retries[latest..]).await?,
        open_retry_id: retried.open_retry().map(|retry| retry.id.get()),
        is_simulated: record.is_simulated(),
    })
}

async fn follow_ups(caller: &Caller, record: &BatchRecord) -> Answer<Vec<CountedBatch>> {
    let mut records = caller.batches().follow_ups(record).await?;
    records.retain(|record| may_use(caller, record));
    let latest = records.len().saturating_sub(SHOWN_RELATIVES);
    campaigns(caller, &records[latest..], false).await
}

/// An edit lasts until its draft is deleted, or the campaign of the draft has replaced the batch or
/// failed to. A cancelled batch cannot go on by itself, so it always leads to its draft.
async fn edited_in(api: &ApiState, record: &BatchRecord) -> Answer<Option<DraftId>> {
    let (batches, life) = (api.batches(), record.life());
    if life.started_at.is_some() {
        return Ok(None);
    }
    let Some(id) = batches.provenance(record.id).await?.reopened_as else {
        return Ok(None);
    };
    let draft = match api.drafts().get(record.account, id).await {
        Err(DirectoryError::NotFound(_)) => return Ok(None),
        draft => draft?,
    };
    let is_over = match draft.batch.filter(|_| !life.state.is_ended()) {
        Some(new) => batches
            .record(record.account, new)
            .await?
            .life()
            .state
            .is_ended(),
        None => false,
    };
    Ok((!is_over).then_some(id))
}

pub(super) async fn counted(api: &ApiState, records: &[BatchRecord]) -> Answer<Vec<CountedBatch>> {
    try_join_all(records.iter().map(|record| count(api, record))).await
}

/// Returns each campaign of some batches once, with the figures of its retries. A retry stands for
/// its first batch if it `finds_first`, and is left out otherwise.
pub(super) async fn campaigns(
    caller: &Caller,
    records: &[BatchRecord],
    finds_first: bool,
) -> Answer<Vec<CountedBatch>> {
    let reads = records
        .iter()
        .map(|record| Box::pin(campaign_of(caller, record)));
    let mut all = Vec::<CountedBatch>::new();
    for (record, found) in records.iter().zip(try_join_all(reads).await?) {
        all.extend(found.filter(|found| {
            let id = found.batch.id;
            (finds_first || id == record.id.get()) && all.iter().all(|seen| seen.batch.id != id)
        }));
    }
    Ok(all)
}

async fn campaign_of(caller: &Caller, record: &BatchRecord) -> Answer<Option<CountedBatch>> {
    if has_given_way(caller, record).await? {
        return Ok(None);
    }
    if let Some(retried) = find_retried(caller, record).await?
        && let Some(totals) = &retried.merged
    {
        return Ok(Some(show_retried(caller, &retried, totals).await));
    }
    count(caller, record).await.map(Some)
}

/// Whether a batch was cancelled before its start only because it was edited, or because it was a
/// retry that nobody wanted.
async fn has_given_way(api: &ApiState, record: &BatchRecord) -> Answer<bool> {
    if record.life().state != BatchState::Cancelled || record.life().started_at.is_some() {
        return Ok(false);
    }
    if record.check_not_replaced().is_err() || record.retry_of.is_some() {
        return Ok(true);
    }
    let provenance = api.batches().provenance(record.id).await?;
    Ok(provenance.reopened_as.is_some())
}

async fn show_retried(api: &ApiState, retried: &Retried, totals: &Totals) -> CountedBatch {
    let mut shown = show(api, &retried.first, totals).await;
    if let Some(retry) = retried.open_retry() {
        shown.open_retry = Some(show_batch_summary(retry));
        shown.pause = show_batch_pause(retry, |failure| {
            api.channels().advice(retry.transport(), failure)
        });
    }
    shown
}

async fn count(api: &ApiState, record: &BatchRecord) -> Answer<CountedBatch> {
    let totals = api.batches().totals(record).await?;
    Ok(show(api, record, &totals).await)
}

async fn show(api: &ApiState, record: &BatchRecord, totals: &Totals) -> CountedBatch {
    let mut cost = None;
    if totals.results.billed() > 0 {
        cost = Some(cost_of_batch(api, record, &totals.results, &totals.charges_by_day).await);
    }
    CountedBatch {
        batch: show_batch_summary(record),
        by_status: counts(&totals.all),
        skipped: totals.all_skipped(),
        replies: totals.results.of(MessageResult::Replied),
        opt_outs: totals.results.of(MessageResult::OptedOut),
        cost,
        pause: show_batch_pause(record, |failure| {
            api.channels().advice(record.transport(), failure)
        }),
        is_simulated: record.is_simulated(),
        open_retry: None,
    }
}
