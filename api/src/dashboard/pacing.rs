//! Routes that show and set the pacing of an instance: its sending rate, burst and daily cap.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_model::instance::Instance;
use zajil_model::pace::{PaceSpec, Per};

use crate::auth::{Authorized, InstancesGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::integration::instances::{find, pacing};
use crate::integration::suppressions::status;
use crate::request::{PathParam, WriteRequest};
use crate::schema::{self, Data};
use crate::state::ApiState;
use crate::validate::{ObjectReader, field};

pub(crate) const UNITS: &[(&str, Per)] = &[
    ("second", Per::Second),
    ("minute", Per::Minute),
    ("hour", Per::Hour),
];

const MAX_ZONE: usize = 100;

/// Reads the pacing from a request. Absent fields keep the values of `base`.
pub(crate) fn read(form: &mut ObjectReader<'_, '_>, base: &PaceSpec) -> PaceSpec {
    let mut spec = base.clone();
    if form.has("rate") {
        form.nested("rate", |form| {
            let count = form.required("count", field::number(f64::MIN..=f64::MAX));
            let per = form.required("per", field::choice(UNITS));
            if let (Some(count), Some(per)) = (count, per) {
                (spec.count, spec.per) = (count, per);
                spec.follows_channel = false;
            }
        });
    }
    if let Some(follows) = form.optional("follows_channel", field::boolean) {
        spec.follows_channel = follows;
    }
    if let Some(burst) = form.change("burst", field::whole(1, i64::from(u32::MAX))) {
        spec.burst = burst.and_then(|burst| u32::try_from(burst).ok());
    }
    if let Some(jitter) = form.optional("jitter", field::number(f64::MIN..=f64::MAX)) {
        spec.jitter = jitter;
    }
    if let Some(cap) = form.change("daily_cap", field::whole(1, i64::MAX)) {
        spec.daily_cap = cap.map(i64::unsigned_abs);
    }
    if let Some(zone) = form.change("time_zone", field::text(1, MAX_ZONE)) {
        spec.time_zone = zone;
    }
    let sentence =
        |(path, error): (&str, String)| (path.to_owned(), format!("The {path} field {error}."));
    form.add_model_errors(spec.check().into_iter().map(sentence).collect());
    spec
}

/// Shows how fast an instance may send.
#[utoipa::path(
    get, path = "/instances/{instance}/pacing", operation_id = "get_pacing", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    responses((status = 200, body = Data<schema::Pacing>, description = "The pacing of the instance."))
)]
pub(crate) async fn get_pacing(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
    envelope::data(pacing(&*find(&api, &caller, &named).await?)).answer()
}

/// The new pacing of an instance.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PacingSet {
    /// The new pacing.
    #[serde(flatten)]
    pacing: schema::Pacing,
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
    request_body = schema::Pacing,
    responses(
        (status = 200, body = Data<schema::Pacing>, description = "The change is active."),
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
    let (spec, report) = request.read(|form| {
        if !form.has("rate") {
            form.error("rate", "is required.");
        }
        read(form, &base)
    })?;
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
        pacing: pacing(&changed.instance),
        missing: changed.barrier.missing,
    };
    envelope::data(set)
        .status(code)
        .message("Pacing updated successfully")
        .warnings(warnings)
        .answer()
}
