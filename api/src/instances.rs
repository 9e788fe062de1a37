//! Routes that list, show, change and control instances.

use std::sync::Arc;

use zajil_actors::runtime::Barrier;
use zajil_contract::instances::{
    GetInstance, GetInstanceStatus, InstanceDetail, InstanceStatus, InstanceSummary, ListInstances,
};
use zajil_model::instance::Instance;

use crate::call::router::Router;
use crate::call::{Call, Context};
use crate::edge::error::Answer;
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
pub(crate) mod unheard;
pub(crate) mod view;
pub(crate) mod waits;

pub(crate) fn serve(router: &mut Router) {
    router
        .serve(changes::create_instance)
        .serve(changes::update_instance)
        .serve(changes::delete_instance)
        .serve(changes::connect_instance)
        .serve(changes::disconnect_instance)
        .serve(changes::logout_instance)
        .serve(channel::discover_numbers)
        .serve(channel::check_instance)
        .serve(channel::register_instance)
        .serve(proof::record_answers)
        .serve(proof::run_probe)
        .serve(pacing::get_pacing)
        .serve(list_instances)
        .serve(get_instance)
        .serve(get_instance_status)
        .serve(commands::pause_instance)
        .serve(commands::resume_instance)
        .serve(commands::skip_wait)
        .serve(commands::purge_instance);
}

/// Shows an instance after a change. If `barrier` lacks confirmations of it, the status becomes
/// 202.
pub(crate) async fn show_instance(
    call: &Context,
    instance: &Arc<Instance>,
    barrier: Barrier,
) -> InstanceDetail {
    call.confirmed_by(&barrier);
    let view = call.instances().instance_view(instance).await;
    let warnings = view::read_channel_warnings(call, instance).await;
    show_instance_detail(call, instance, &view, warnings, barrier.missing)
}

async fn list_instances(call: &Call<ListInstances>) -> Answer<Vec<InstanceSummary>> {
    let instances = instances_of(call).await?;
    let statuses = instances
        .iter()
        .map(|instance| call.instances().session_status(instance));
    let statuses = zajil_tasks::join_all(statuses).await;
    let warned = call.directory().warned_instances(call.account, &instances);
    let warned = warned.await?;
    let warned = |id| warned.get(&id).map_or(&[][..], Vec::as_slice);
    let listed = instances.iter().zip(&statuses);
    Ok(listed
        .map(|(instance, status)| {
            show_instance_summary(call, instance, status, warned(instance.id))
        })
        .collect())
}

async fn get_instance(call: &Call<GetInstance>) -> Answer<InstanceDetail> {
    let instance = find(call, &call.id).await?;
    Ok(show_instance(call, &instance, Barrier::confirmed()).await)
}

async fn get_instance_status(call: &Call<GetInstanceStatus>) -> Answer<InstanceStatus> {
    let instance = find(call, &call.id).await?;
    let status = call.instances().session_status(&instance).await;
    Ok(show_instance_status(&instance, &status))
}
