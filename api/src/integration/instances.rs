//! Routes that list and show instances, and lookups of instances by id or name.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::State;
use http::StatusCode;
use zajil_actors::runtime::Barrier;
use zajil_model::id::InstanceId;
use zajil_model::instance::Instance;

use super::message_views;
use super::suppressions::status;
use crate::auth::{Authorized, Caller, InstancesGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::request::PathParam;
use crate::state::ApiState;
use crate::validate::ValidationReport;
use crate::validate::short_list::MAX_ITEMS;
use crate::validate::values::IdOrName;

pub(crate) mod commands;
pub(crate) mod pacing;
pub(crate) mod view;
mod warnings;

pub(crate) use view::{HoldShown, InstanceDetail, InstanceName, TransportSettings};
use view::{InstanceStatus, InstanceSummary};
pub(crate) use warnings::WarningShown;

/// Error for the field `instance`.
pub(crate) const UNKNOWN_INSTANCE: &str = "is not the id or name of one of your instances.";

/// Finds an instance by id or name. Returns `None` if it does not exist or the caller may not use
/// it.
pub(crate) async fn find_optional(
    api: &ApiState,
    caller: &Caller,
    named: &str,
) -> Result<Option<Arc<Instance>>, ApiError> {
    let directory = api.engine.directory();
    let instance = directory.instance(caller.account, named).await?;
    Ok(instance.filter(|instance| caller.may_use(instance.id)))
}

/// Finds an instance by id or name. Returns `NotFound` if there is none.
pub(crate) async fn find(
    api: &ApiState,
    caller: &Caller,
    named: &str,
) -> Result<Arc<Instance>, ApiError> {
    let instance = find_optional(api, caller, named).await?;
    instance.ok_or(ApiError::NotFound)
}

/// Finds the instance that the field `instance` names. If there is none, returns a validation
/// error.
pub(crate) async fn find_in_field(
    api: &ApiState,
    caller: &Caller,
    named: &str,
) -> Result<Arc<Instance>, ApiError> {
    let instance = find_optional(api, caller, named).await?;
    instance.ok_or_else(|| ApiError::field("instance", UNKNOWN_INSTANCE))
}

/// Returns the error for an unknown instance in a list. The text contains the name of the instance,
/// because the path of the error has only the index in the list.
pub(crate) fn unknown_instance(name: &str) -> String {
    format!("is not the id or name of one of your instances: {name}.")
}

/// Finds the instances in a list of ids and names. Reports an error for each unknown one. `field`
/// is the name of the list in the request.
pub(crate) async fn find_listed(
    api: &ApiState,
    caller: &Caller,
    field: &str,
    named: &[IdOrName],
    report: &mut ValidationReport,
) -> Result<BTreeSet<InstanceId>, ApiError> {
    let mut ids = BTreeSet::new();
    for (index, IdOrName(name)) in named.iter().take(MAX_ITEMS).enumerate() {
        if let Some(instance) = find_optional(api, caller, name).await? {
            ids.insert(instance.id);
        } else {
            report.add_error(format_args!("{field}.{index}"), unknown_instance(name));
        }
    }
    Ok(ids)
}

/// Returns a response that shows an instance. If `barrier` lacks confirmations of a change, the
/// status is 202.
pub(crate) async fn instance_response(
    api: &ApiState,
    instance: &Arc<Instance>,
    barrier: Barrier,
) -> Data<InstanceDetail> {
    let view = api.engine.instances().instance_view(instance).await;
    let code = status(&barrier, StatusCode::OK);
    let warnings = warnings::of(api, instance).await;
    let detail = InstanceDetail::new(api, instance, &view, warnings, barrier.missing);
    envelope::data(detail).status(code)
}

/// Lists the instances of the account.
#[utoipa::path(
    get, path = "", operation_id = "list_instances", tag = "Instances",
    responses((status = 200, body = Data<Vec<InstanceSummary>>, description = "All instances."))
)]
pub(crate) async fn list_instances(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
) -> HandlerResult {
    let instances = message_views::instances_of(&api, &caller).await?;
    let statuses = instances
        .iter()
        .map(|instance| api.engine.instances().session_status(instance));
    let statuses = futures_util::future::join_all(statuses).await;
    let warned = api
        .engine
        .directory()
        .warned_instances(caller.account)
        .await?;
    let warned = |id| warned.get(&id).map_or(&[][..], Vec::as_slice);
    let listed = instances.iter().zip(&statuses);
    let listed: Vec<InstanceSummary> = listed
        .map(|(instance, status)| InstanceSummary::new(instance, status, warned(instance.id)))
        .collect();
    envelope::data(listed).answer()
}

/// Shows an instance with its settings and current state.
#[utoipa::path(
    get, path = "/{instance}", operation_id = "get_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    responses((status = 200, body = Data<InstanceDetail>, description = "The instance."))
)]
pub(crate) async fn get_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let response = instance_response(&api, &instance, Barrier::confirmed());
    response.await.answer()
}

/// Shows whether an instance is connected.
#[utoipa::path(
    get, path = "/{instance}/status", operation_id = "get_instance_status", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    responses((status = 200, body = Data<InstanceStatus>, description = "The connection of the instance."))
)]
pub(crate) async fn get_instance_status(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let status = api.engine.instances().session_status(&instance).await;
    envelope::data(InstanceStatus::new(&instance, &status)).answer()
}
