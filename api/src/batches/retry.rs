//! Routes that send the failed rows of a batch again, or show which rows that would be.

use zajil_actors::batch::{BatchRecord, BatchView, RetryPlan, RetryRequest};
use zajil_contract::batches::{
    BatchDetail, NewRetry, PreviewBatchRetry, RetryBatch, RetryOption, RetryPreview,
};
use zajil_contract::time::{ApiTime, optional_time};
use zajil_contract::validate::ValidationReport;
use zajil_model::batch::BatchRules;
use zajil_model::batch::BatchState;
use zajil_model::batch::auto_retry::AutoRetry;
use zajil_model::id::BatchId;
use zajil_model::problem::{self, Problem};
use zajil_model::time::Timestamp;

use super::create::find_senders;
use super::view::show_batch_detail;
use super::{find_record, may_use};
use crate::auth::Caller;
use crate::call::{Call, Creation, Reply};
use crate::edge::error::{Answer, ApiError};
use crate::state::ApiState;

pub(super) async fn retry_batch(call: &Call<RetryBatch>) -> Answer<Reply<BatchDetail>> {
    call.create_once(|creation| Box::pin(retry(call, creation)))
        .await
}

async fn retry(call: &Call<RetryBatch>, creation: Creation) -> Answer<BatchDetail> {
    let batches = call.batches();
    let view = match creation {
        Creation::New(id) => {
            let mut plan = Box::pin(plan(call, call.id, call.body_and_report()?)).await?;
            let new_start = plan.start_at.filter(|_| plan.interrupted.is_none());
            call.warn(call.requester.check_start(new_start, call.now())?);
            call.warn(warnings(call, &plan, call.id));
            plan.id = id;
            batches
                .retry(&plan)
                .await
                .map_err(|error| call.doubting(error))?
        }
        Creation::Exists(id) => {
            batches.await_order(call.account, id).await?;
            batches.get(call.account, id).await?
        }
    };
    call.changed(view.record.id, Some(call.id.to_string()));
    Ok(show_batch_detail(call, &view, Vec::new()).await)
}

pub(super) async fn preview_batch_retry(call: &Call<PreviewBatchRetry>) -> Answer<RetryPreview> {
    let plan = Box::pin(plan(call, call.id, call.body_and_report()?)).await?;
    let (waiting_rows, waiting_until) = plan.waiting.unzip();
    let preview = RetryPreview {
        rows: plan.rows.len() as u64,
        not_before: optional_time(Some(plan.not_before).filter(|at| *at > call.now())),
        waiting_rows: waiting_rows.unwrap_or(0),
        waiting_until: optional_time(waiting_until),
    };
    call.warn(warnings(call, &plan, call.id));
    Ok(preview)
}

/// Returns the safe retries, and the number of `unknown` rows that a retry would take. There are
/// none if every retry would be refused, or after a failed read: the request that shows the batch
/// may have had its effect.
pub(super) async fn options(api: &ApiState, view: &BatchView) -> (Vec<RetryOption>, u64) {
    let mut options = api.batches().retry_options(view).await.unwrap_or_default();
    let unknown = options.pop_if(|option| !option.is_safe());
    let shown = options.into_iter().map(|option| RetryOption {
        reason: option.ending.map(|ending| ending.to_string()),
        rows: option.rows,
        estimated: option.is_estimate,
    });
    (shown.collect(), unknown.map_or(0, |option| option.rows))
}

/// Warns that a batch which retries by itself may cost more, or else that its end time comes first.
/// `busy_until` is the expected end of its sending, or else its start.
pub(super) fn warning_of_rule(
    rules: &BatchRules,
    busy_until: Option<Timestamp>,
    now: Timestamp,
) -> Option<Problem> {
    let earliest_finish = busy_until.map_or(now, |at| at.max(now));
    let plan = AutoRetry::after_finish(rules, None, earliest_finish)?;
    Some(plan.obstacle().unwrap_or_else(problem::auto_retry_costs))
}

/// Names the other retries that a cancel has stopped, and for a finished batch those that go on. A
/// failed read gives no warning: it must not fail the request.
pub(super) async fn after_cancel(api: &ApiState, record: &BatchRecord) -> Vec<Problem> {
    let Ok(all) = api.batches().auto_retries(record).await else {
        return Vec::new();
    };
    let stopped = all.stopped().filter(|retry| retry.id != record.id);
    let stopped = stopped.map(|retry| problem::auto_retry_stopped(retry.id));
    let is_finished = record.life().state == BatchState::Finished;
    let open = all.attempts.iter().filter(|retry| {
        is_finished && !retry.life().state.is_ended() && !retry.is_automatic_retry()
    });
    stopped
        .chain(open.map(|retry| problem::retry_not_cancelled(retry.id)))
        .collect()
}

/// Finds the rows of the batch `source` that a retry would send.
async fn plan(
    caller: &Caller,
    source: BatchId,
    (body, mut report): (NewRetry, ValidationReport),
) -> Answer<RetryPlan> {
    let named = body.instances.unwrap_or_default().0;
    let wanted = RetryRequest {
        instances: find_senders(caller, &named, &mut report).await?,
        endings: body.reasons.unwrap_or_default().0,
        start_at: body.start_at,
        end_at: body.end_at,
        is_automatic: false,
    };
    report.into_warnings()?;
    let batch = (caller.account, find_record(caller, source).await?.id);
    let plan = caller.batches().plan_retry(batch, wanted).await?;
    match &plan.interrupted {
        Some(retry) if !may_use(caller, retry) => Err(ApiError::NOT_FOUND),
        _ => Ok(plan),
    }
}

fn warnings(api: &ApiState, plan: &RetryPlan, source: BatchId) -> Vec<Problem> {
    let continued = plan
        .interrupted
        .as_ref()
        .map(|retry| problem::retry_continues(retry.id));
    let start = ApiTime(plan.not_before);
    let start = (plan.not_before > api.now()).then(|| problem::retry_waits(start));
    let left = plan
        .waiting
        .map(|(rows, until)| problem::retry_leaves_out(ApiTime(until), rows, source));
    let risk = plan.takes_unknown().then(problem::retry_may_repeat);
    let missing = plan.source.why_copy_ended();
    let planned_at = plan.source.retry_planned_at();
    [
        planned_at.map(|_| problem::auto_retry_planned()),
        missing,
        continued,
        risk,
        start,
        left,
        plan.why_left_to_follow_up(),
    ]
    .into_iter()
    .flatten()
    .collect()
}
