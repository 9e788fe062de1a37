//! Routes that send the failed rows of a batch again, or show which rows that would be.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_contract::batches::{BatchDetail, NewRetry, PreviewBatchRetry, RetryBatch, RetryPreview};
use zajil_contract::time::{ApiTime, optional_time};
use zajil_contract::validate::typed::FromObject;
use zajil_model::batch::retry::Ending;
use zajil_model::time::Timestamp;

use super::find;
use super::view::show_batch_detail;
use crate::auth::Authorized;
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
    let (endings, start_at) = read(&request)?;
    request
        .run_once(&api, &caller, async {
            let (batches, id) = (api.engine.batches(), find(&api, &caller, &id).await?);
            let plan = batches.plan_retry((caller.account, id), endings).await?;
            let waits_until = Some(plan.not_before).filter(|at| *at > api.now());
            let view = Box::pin(batches.retry(plan, start_at)).await?;
            let source = Some(id.to_string());
            caller.audit(&api, view.record.id, source).await;
            let wait = waits_until.map(|at| {
                format!(
                    "WhatsApp asks for a wait, so the retry cannot start before {}. To send the \
                     other rows sooner, cancel it, and name their reasons.",
                    ApiTime(at)
                )
            });
            envelope::data(show_batch_detail(&api, &view, Vec::new()).await)
                .status(StatusCode::CREATED)
                .message("Batch created successfully")
                .warnings(wait.into_iter().collect())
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
    let (endings, _) = read(&WriteRequest::empty(&api, request).await?)?;
    let batch = (caller.account, find(&api, &caller, &id).await?);
    let plan = api.engine.batches().plan_retry(batch, endings).await?;
    let preview = RetryPreview {
        rows: plan.rows() as u64,
        not_before: optional_time(Some(plan.not_before).filter(|at| *at > api.now())),
    };
    envelope::data(preview).answer()
}

/// Reads the body, which may be left out. An ignored field would send other rows than were meant.
fn read(request: &WriteRequest) -> Result<(Vec<Ending>, Option<Timestamp>), ApiError> {
    if request.body.is_empty() {
        return Ok((Vec::new(), None));
    }
    let (body, report) = request.read(|form| {
        let body = NewRetry::read(form);
        form.refuse_others("is not known: a retry has reasons and start_at.");
        body
    })?;
    report.into_warnings()?;
    Ok((body.reasons.unwrap_or_default().0, body.start_at))
}
