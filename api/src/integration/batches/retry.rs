//! Routes that send the failed rows of a batch again, or show which rows that would be.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_model::batch::retry::Ending;
use zajil_model::time::Timestamp;

use super::{BatchDetail, find};
use crate::api_time::{ApiTime, optional_time};
use crate::auth::{Authorized, SendGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::json::JsonValue;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::typed::{
    FromMember, FromObject, FromValue, from_parts, read_values, request_body,
};
use crate::validate::{FieldError, ObjectReader, field};

/// Maximum number of reasons: more than a channel has codes.
const MAX_REASONS: usize = 100;

request_body! {
    /// Which rows to send again, and when.
    #[derive(ToSchema)]
    #[schema(example = json!({}))]
    pub(crate) struct NewRetry {
        /// Take only rows that ended in one of these ways: a `reason` or `channel_code` of
        /// `failures`, `expired` or `cancelled`. Default: expired rows and retryable failures.
        #[schema(value_type = Option<Vec<String>>, max_items = 100)]
        reasons: Option<Endings>,
        /// Time at which the retry starts automatically (RFC 3339).
        #[schema(value_type = Option<String>, format = DateTime)]
        start_at: Option<Timestamp>,
    }
}

#[derive(Debug, Default)]
pub(crate) struct Endings(Vec<Ending>);

/// What a retry would take.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct RetryPreview {
    /// Number of rows. Those whose recipient has opted out are left out later.
    rows: u64,
    /// Earliest start, if WhatsApp asks for a wait.
    #[schema(value_type = Option<String>, format = DateTime)]
    not_before: Option<ApiTime>,
}

/// Makes a new draft of the rows that can be sent again.
///
/// The batch must have ended. Start the draft to send its rows. No row is taken twice, and none
/// that the person may have got. If the request is interrupted, repeat it.
#[utoipa::path(
    post, path = "/{id}/retry", operation_id = "retry_batch", tag = "Batches",
    params(("id" = u64, Path, description = "The id of the batch")),
    request_body = NewRetry,
    responses((status = 201, body = Data<BatchDetail>, description = "The new batch."))
)]
pub(crate) async fn retry_batch(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::empty(&api, request).await?;
    let (endings, start_at) = read(&request)?;
    request
        .run_once(&api, &caller, async {
            let (batches, id) = (api.engine.batches(), find(&api, &caller, &id).await?);
            let plan = batches.plan_retry((caller.account, id), endings).await?;
            let waits_until = Some(plan.not_before).filter(|at| *at > api.now());
            let view = Box::pin(batches.retry(plan, start_at)).await?;
            let source = Some(id.to_string());
            caller
                .audit(&api, "batch.retried", view.record.id, source)
                .await;
            let wait = waits_until.map(|at| {
                format!(
                    "WhatsApp asks for a wait, so the retry cannot start before {}. To send the \
                     other rows sooner, cancel it, and name their reasons.",
                    ApiTime(at)
                )
            });
            envelope::data(BatchDetail::new(&api, &view, Vec::new()).await)
                .status(StatusCode::CREATED)
                .message("Batch created successfully")
                .warnings(wait.into_iter().collect())
                .answer()
        })
        .await
}

/// Shows how many rows a retry would take.
///
/// Nothing is stored or sent.
#[utoipa::path(
    post, path = "/{id}/retry/preview", operation_id = "preview_batch_retry", tag = "Batches",
    params(("id" = u64, Path, description = "The id of the batch")),
    request_body = NewRetry,
    responses((status = 200, body = Data<RetryPreview>, description = "The preview."))
)]
pub(crate) async fn preview_batch_retry(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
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

impl FromMember for Option<Endings> {
    fn from_member(value: Option<JsonValue<'_>>) -> Result<Self, FieldError> {
        from_parts(value)
    }

    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        let items = read_values(form, name)?;
        if !(1..=MAX_REASONS).contains(&items.len()) {
            form.error(name, format!("must have 1 to {MAX_REASONS} items."));
        }
        Some(Endings(items.into_iter().flatten().collect()))
    }
}

impl FromValue for Ending {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let wrong =
            "must be expired, cancelled, or a reason or channel_code of the batch's failures.";
        Self::parse(&field::scalar(value)?).ok_or(wrong.into())
    }
}
