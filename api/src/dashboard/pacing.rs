//! Routes that show and set the pacing of an instance: its sending rate, burst and daily cap.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_model::instance::Instance;

use crate::auth::{Authorized, InstancesGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::integration::instances::find;
use crate::integration::instances::pacing::Pacing;
use crate::integration::suppressions::status;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

/// Shows how fast an instance may send.
#[utoipa::path(
    get, path = "/instances/{instance}/pacing", operation_id = "get_pacing", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    responses((status = 200, body = Data<Pacing>, description = "The pacing of the instance."))
)]
pub(crate) async fn get_pacing(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    envelope::data(Pacing::from(&instance.pace)).answer()
}

/// The new pacing of an instance.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PacingSet {
    /// The new pacing.
    #[serde(flatten)]
    pacing: Pacing,
    /// With status 202: the instances that have not confirmed the change yet.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    missing: Vec<String>,
}

/// Sets how fast an instance may send.
///
/// Omitted fields get their defaults. The change takes effect within 100 ms.
#[utoipa::path(
    put, path = "/instances/{instance}/pacing", operation_id = "set_pacing", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    request_body = Pacing,
    responses(
        (status = 200, body = Data<Pacing>, description = "The change is active."),
        (status = 202, body = Data<PacingSet>, description = "The change is stored, but the instance has not confirmed it yet.")
    )
)]
pub(crate) async fn set_pacing(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let channel = api.engine.channels().get(instance.transport);
    let base = channel.map_or_else(|| instance.pace.clone(), |channel| channel.default_pace());
    let (pacing, mut report) = request.parse::<Pacing>()?;
    if pacing.rate.is_none() && !report.has("rate") {
        report.add_error("rate", "is required.");
    }
    let spec = pacing.applied_to(&base, "", &mut report);
    let warnings = report.into_warnings()?;
    let change = move |instance: &mut Instance| instance.pace.clone_from(&spec);
    let changed = api
        .engine
        .instances()
        .change_instance(caller.account, instance.id, change)
        .await?;
    caller
        .audit(&api, "instance.paced", instance.id, None)
        .await;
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
