//! Routes that ask the channel of an instance: to check it, and to register its number.

use std::time::Duration;

use axum::extract::{Request, State};
use tokio::time::timeout;
use zajil_contract::causes::Cause;
use zajil_contract::instances::{
    CheckInstance, InstanceCheck, InstanceChecks, InstanceDetail, RegisterInstance, Registration,
};
use zajil_model::instance::Instance;
use zajil_model::problem::{self, Problem};

use super::instance_response;
use super::lookup::find;
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

/// Time limit for checking new secrets. They are stored already, so the request must not time out.
const SECRETS_CHECK_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn check_instance(
    State(api): State<ApiState>,
    caller: Authorized<CheckInstance>,
    PathParam(named): PathParam,
) -> HandlerResult<InstanceChecks> {
    let instance = find(&api, &caller, &named).await?;
    let checks = api
        .engine
        .channel_management()
        .check_instance(&instance)
        .await?;
    let holds = Box::pin(super::hold_checks::verify(&api, &instance)).await;
    let checks = Box::pin(super::faults::add_checks(&api, &instance, checks)).await;
    let results = checks.into_iter().chain(holds).map(|check| InstanceCheck {
        name: check.name,
        ok: check.ok,
        message: check.finding.to_string(),
        cause: Some(Cause::from(&check.finding)),
        remedy: check.remedy.as_ref().map(Problem::to_string),
        remedy_cause: check.remedy.as_ref().map(Cause::from),
    });
    envelope::data(InstanceChecks {
        checks: results.collect(),
    })
    .answer()
}

pub(super) async fn register_instance(
    State(api): State<ApiState>,
    caller: Authorized<RegisterInstance>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult<InstanceDetail> {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<Registration>()?;
    let warnings = report.into_warnings()?;
    let registered = api.engine.instances().register(&instance, &body.pin.0);
    let barrier = registered.await.map_err(|error| caller.doubting(error))?;
    let response = instance_response(&api, &instance, barrier).await;
    response
        .message("Number registered")
        .warnings(warnings)
        .answer()
}

/// Checks an instance whose secrets were just replaced. Returns a warning for each problem.
pub(super) async fn secret_warnings(api: &ApiState, instance: &Instance) -> Vec<Problem> {
    let management = api.engine.channel_management();
    let checks = async {
        // The first secrets may have been refused. If these are too, the check says why.
        management.subscribe(instance).await.ok();
        management.check_instance(instance).await
    };
    let Ok(checks) = timeout(SECRETS_CHECK_TIMEOUT, checks).await else {
        return vec![problem::secrets_unchecked()];
    };
    // A channel without checks has nothing to warn about.
    let failed = checks.into_iter().flatten().filter(|check| !check.ok);
    let warning = |check: zajil_transport::Check| {
        let finding = check.finding.into_sentence();
        check.remedy.into_iter().fold(finding, problem::followed_by)
    };
    failed.map(warning).collect()
}
