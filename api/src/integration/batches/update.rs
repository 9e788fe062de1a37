//! Route that changes the name, the times and the rules of a batch.

use axum::extract::{Request, State};
use http::StatusCode;
use utoipa::ToSchema;
use zajil_actors::batch::{BatchSettings, BatchUpdate};
use zajil_model::time::Timestamp;

use super::auto_pause::AutoPauseRules;
use super::hours::SendingHours;
use super::new_batch::MAX_NAME;
use super::rules::{self, RuleFields};
use super::{BatchDetail, find_record, status, warnings};
use crate::auth::{Authorized, SendGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::integration::instances::pacing::Rate;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::typed::{FromObject, Setting, request_body};
use crate::validate::values::Text;

request_body! {
    /// Fields of a batch to change. `null` removes a time or a rule.
    #[derive(ToSchema)]
    #[schema(example = json!({ "rate": { "count": 600, "per": "minute" } }))]
    pub(crate) struct BatchChange {
        /// Name for your reference.
        #[schema(value_type = Option<String>)]
        name: Option<Text<1, MAX_NAME>>,
        /// Time at which a draft starts automatically, at most 30 days after its creation.
        #[schema(value_type = Option<String>, format = DateTime)]
        start_at: Option<Option<Timestamp>>,
        /// Target completion time.
        #[schema(value_type = Option<String>, format = DateTime)]
        deadline: Option<Option<Timestamp>>,
        /// Time at which unsent rows expire, even during a pause.
        #[schema(value_type = Option<String>, format = DateTime)]
        end_at: Option<Option<Timestamp>>,
        /// Local times at which rows are sent. Their zones cannot change once there are rows.
        #[schema(value_type = Option<SendingHours>)]
        sending_hours: Setting<SendingHours>,
        /// Highest rate of all its instances together.
        #[schema(value_type = Option<Rate>)]
        rate: Setting<Rate>,
        /// Replaces all your own rules for pausing the batch.
        #[schema(value_type = Option<AutoPauseRules>)]
        auto_pause: Setting<AutoPauseRules>,
    }
}

/// Changes a draft, or the rules of a batch under way.
///
/// After a 200 response, every instance follows the new rules.
#[utoipa::path(
    patch,
    path = "/{id}",
    operation_id = "update_batch",
    tag = "Batches",
    params(("id" = u64, Path, description = "The id of the batch")),
    request_body = BatchChange,
    responses(
        (status = 200, body = Data<BatchDetail>, description = "The batch is changed."),
        (status = 202, body = Data<BatchDetail>, description = "Accepted. The instances in `missing` have not confirmed yet.")
    )
)]
pub(crate) async fn update_batch(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let record = find_record(&api, &caller, &id).await?;
    let (body, mut report) = request.read(|form| {
        let body = BatchChange::read(form);
        form.refuse_similar(rules::meant_by);
        form.refuse_others(
            "cannot be changed: only name, start_at, deadline, end_at, sending_hours, rate and \
             auto_pause can. For other texts or instances, create a new batch.",
        );
        body
    })?;
    let rules = RuleFields {
        sending_hours: body.sending_hours,
        end_at: body.end_at,
        rate: body.rate,
        auto_pause: body.auto_pause,
    };
    let (old, name) = (record.settings(), body.name.map(|name| name.0));
    let settings = BatchSettings {
        name: name
            .filter(|name| !name.trim().is_empty())
            .unwrap_or(old.name),
        start_at: body.start_at.unwrap_or(old.start_at),
        deadline: body.deadline.unwrap_or(old.deadline),
        rules: rules.applied_to(old.rules, &mut report),
    };
    report.into_warnings()?;
    let BatchUpdate { view, barrier } = api.engine.batches().change(&record, settings).await?;
    caller.audit(&api, "batch.updated", record.id, None).await;
    let code = status(&barrier, StatusCode::OK);
    envelope::data(BatchDetail::new(&api, &view, barrier.missing).await)
        .status(code)
        .message("Batch updated successfully")
        .warnings(warnings::late(&view, api.now()))
        .answer()
}
