//! Routes that list, show, change and control instances.

use std::sync::Arc;

use axum::extract::State;
use http::StatusCode;
use zajil_actors::runtime::Barrier;
use zajil_contract::instances::{
    GetInstance, GetInstanceStatus, InstanceDetail, InstanceStatus, InstanceSummary, ListInstances,
};
use zajil_model::instance::Instance;

use crate::auth::Authorized;
use crate::envelope::Success;
use crate::envelope::{self, HandlerResult, status};
use crate::request::PathParam;
use crate::router::Router;
use crate::state::ApiState;
use lookup::{find, instances_of};
use view::{show_instance_detail, show_instance_status, show_instance_summary};

mod body;
mod changes;
mod channel;
mod commands;
pub(crate) mod faults;
mod hold_checks;
mod linked_phone;
pub(crate) mod lookup;
mod pacing;
mod proof;
pub(crate) mod view;
pub(crate) mod waits;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(changes::create_instance);
    router.serve(changes::update_instance);
    router.serve(changes::delete_instance);
    router.serve(changes::connect_instance);
    router.serve(changes::disconnect_instance);
    router.serve(changes::logout_instance);
    router.serve(channel::check_instance);
    router.serve(channel::register_instance);
    router.serve(proof::record_answers);
    router.serve(proof::run_probe);
    router.serve(pacing::get_pacing);
    router.serve(pacing::set_pacing);
    router.serve(list_instances);
    router.serve(get_instance);
    router.serve(get_instance_status);
    router.serve(commands::pause_instance);
    router.serve(commands::resume_instance);
    router.serve(commands::purge_instance);
}

/// Returns a response that shows an instance. If `barrier` lacks confirmations of a change, the
/// status is 202.
pub(crate) async fn instance_response(
    api: &ApiState,
    instance: &Arc<Instance>,
    barrier: Barrier,
) -> Success<InstanceDetail> {
    let view = api.engine.instances().instance_view(instance).await;
    let code = status(&barrier, StatusCode::OK);
    let warnings = view::read_channel_warnings(api, instance).await;
    let detail = show_instance_detail(api, instance, &view, warnings, barrier.missing);
    envelope::data(detail).status(code)
}

async fn list_instances(
    State(api): State<ApiState>,
    caller: Authorized<ListInstances>,
) -> HandlerResult<Vec<InstanceSummary>> {
    let instances = instances_of(&api, &caller).await?;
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
        .map(|(instance, status)| show_instance_summary(instance, status, warned(instance.id)))
        .collect();
    envelope::data(listed).answer()
}

async fn get_instance(
    State(api): State<ApiState>,
    caller: Authorized<GetInstance>,
    PathParam(named): PathParam,
) -> HandlerResult<InstanceDetail> {
    let instance = find(&api, &caller, &named).await?;
    let response = instance_response(&api, &instance, Barrier::confirmed());
    response.await.answer()
}

async fn get_instance_status(
    State(api): State<ApiState>,
    caller: Authorized<GetInstanceStatus>,
    PathParam(named): PathParam,
) -> HandlerResult<InstanceStatus> {
    let instance = find(&api, &caller, &named).await?;
    let status = api.engine.instances().session_status(&instance).await;
    envelope::data(show_instance_status(&instance, &status)).answer()
}
