//! Routes that show and set the pacing of an instance: its sending rate, burst and daily cap.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_contract::instances::{GetPacing, Pacing, PacingFields, PacingSet, SetPacing};
use zajil_model::instance::Instance;
use zajil_model::problem;

use super::lookup::find;
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult, status};
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn get_pacing(
    State(api): State<ApiState>,
    caller: Authorized<GetPacing>,
    PathParam(named): PathParam,
) -> HandlerResult<Pacing> {
    let instance = find(&api, &caller, &named).await?;
    envelope::data(Pacing::from(&instance.pace)).answer()
}

pub(super) async fn set_pacing(
    State(api): State<ApiState>,
    caller: Authorized<SetPacing>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult<PacingSet> {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let channel = api.engine.channels().get(instance.transport);
    let base = channel.map_or_else(|| instance.pace.clone(), |channel| channel.default_pace());
    let (pacing, mut report) = request.parse::<PacingFields>()?;
    if pacing.rate.is_none() && !report.has("rate") {
        report.add_error("rate", problem::required());
    }
    let spec = pacing.applied_to(&base, "", &mut report);
    let warnings = report.into_warnings()?;
    let change = move |instance: &mut Instance| instance.pace.clone_from(&spec);
    let changed = api
        .engine
        .instances()
        .change_instance(caller.account, instance.id, change)
        .await?;
    let code = status(&changed.barrier, StatusCode::OK);
    let set = PacingSet {
        pacing: Pacing::from(&changed.instance.pace),
        missing: changed.barrier.missing,
    };
    envelope::data(set)
        .status(code)
        .message("Pacing updated successfully")
        .warnings(warnings)
        .answer()
}
