//! Routes that send the failed rows of a batch again, or show which rows that would be.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::batch::{RetryPlan, RetryRequest};
use zajil_contract::batches::{BatchDetail, NewRetry, PreviewBatchRetry, RetryBatch, RetryPreview};
use zajil_contract::time::{ApiTime, optional_time};
use zajil_contract::validate::typed::FromObject;
use zajil_model::problem::{self, Problem};

use super::create::find_senders;
use super::view::show_batch_detail;
use super::{find, may_use};
use crate::auth::{Authorized, Caller};
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn retry_batch(
    State(api): State<ApiState>,
    caller: Authorized<RetryBatch>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<BatchDetail> {
    let request = WriteRequest::empty(&api, request).await?;
    request
        .run_once(&api, &caller, async {
            let (batches, plan) = (
                api.engine.batches(),
                Box::pin(plan(&api, &caller, &id, &request)).await?,
            );
            let retry = Box::pin(batches.begin_retry(&plan))
                .await
                .map_err(|error| caller.doubting(error))?;
            caller.changed(retry.id, Some(id.clone()));
            let view = Box::pin(batches.fill_retry(&plan, &retry)).await?;
            envelope::data(show_batch_detail(&api, &view, Vec::new()).await)
                .status(StatusCode::CREATED)
                .message("Batch created successfully")
                .warnings(warnings(&api, &plan, &id))
                .answer()
        })
        .await
}

pub(super) async fn preview_batch_retry(
    State(api): State<ApiState>,
    caller: Authorized<PreviewBatchRetry>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<RetryPreview> {
    let request = WriteRequest::empty(&api, request).await?;
    let plan = Box::pin(plan(&api, &caller, &id, &request)).await?;
    let (waiting_rows, waiting_until) = plan.waiting.unzip();
    let preview = RetryPreview {
        rows: plan.rows.len() as u64,
        not_before: optional_time(Some(plan.not_before).filter(|at| *at > api.now())),
        waiting_rows: waiting_rows.unwrap_or(0),
        waiting_until: optional_time(waiting_until),
    };
    envelope::data(preview)
        .warnings(warnings(&api, &plan, &id))
        .answer()
}

/// The body may be left out. An ignored field would send other rows than were meant.
async fn plan(
    api: &ApiState,
    caller: &Caller,
    id: &str,
    request: &WriteRequest,
) -> Result<RetryPlan, ApiError> {
    let mut wanted = RetryRequest::default();
    if !request.body.is_empty() {
        let (body, mut report) = request.read(|form| {
            let body = NewRetry::read(form);
            form.refuse_others(&problem::unknown_in_retry());
            body
        })?;
        if let Some(named) = body.instances {
            wanted.instances = find_senders(api, caller, &named.0, &mut report).await?;
        }
        report.into_warnings()?;
        (wanted.endings, wanted.start_at) = (body.reasons.unwrap_or_default().0, body.start_at);
    }
    let batch = (caller.account, find(api, caller, id).await?);
    let plan = api.engine.batches().plan_retry(batch, wanted).await?;
    match &plan.interrupted {
        Some(retry) if !may_use(caller, retry) => Err(ApiError::NOT_FOUND),
        _ => Ok(plan),
    }
}

fn warnings(api: &ApiState, plan: &RetryPlan, source: &str) -> Vec<Problem> {
    let continued = plan
        .interrupted
        .as_ref()
        .map(|retry| problem::retry_continues(retry.id));
    let start = ApiTime(plan.not_before);
    let start = (plan.not_before > api.now()).then(|| problem::retry_waits(start));
    let left = plan
        .waiting
        .map(|(rows, until)| problem::retry_leaves_out(ApiTime(until), rows, source));
    [continued, start, left, plan.why_left_to_follow_up()]
        .into_iter()
        .flatten()
        .collect()
}
