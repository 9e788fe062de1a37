//! Route that changes the name, the times and the rules of a batch.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::batch::{BatchSettings, BatchUpdate};
use zajil_contract::batches::{self, BatchChange, BatchDetail, RuleFields, UpdateBatch};
use zajil_contract::validate::typed::FromObject;
use zajil_model::problem;

use super::view::show_batch_detail;
use super::{clocks, find_record, warnings};
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult, status};
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn update_batch(
    State(api): State<ApiState>,
    caller: Authorized<UpdateBatch>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<BatchDetail> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let record = find_record(&api, &caller, &id).await?;
    let (body, mut report) = request.read(|form| {
        let body = BatchChange::read(form);
        form.refuse_similar(batches::meant_by);
        form.refuse_others(&problem::batch_field_fixed());
        body
    })?;
    let rules = RuleFields {
        country: record.country,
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
    let BatchUpdate { view, barrier } = api
        .engine
        .batches()
        .change(&record, settings)
        .await
        .map_err(|error| caller.doubting(error))?;
    let mut warnings = warnings::late(&view, api.now());
    warnings.extend(clocks::of_batch(&api, &view).await);
    let code = status(&barrier, StatusCode::OK);
    envelope::data(show_batch_detail(&api, &view, barrier.missing).await)
        .status(code)
        .message("Batch updated successfully")
        .warnings(warnings)
        .answer()
}
