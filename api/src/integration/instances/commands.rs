//! Routes that pause and resume instances, and cancel their unsent messages.

use axum::extract::{Request, State};
use zajil_model::instance::Instance;

use super::{InstanceDetail, find, instance_response};
use crate::auth::{Authorized, Caller, InstancesGrant};
use crate::envelope::{Data, HandlerResult};
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

/// Pauses an instance.
///
/// After a 200 response, the instance sends no further messages until it is resumed.
#[utoipa::path(
    post, path = "/{instance}/pause", operation_id = "pause_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    responses(
        (status = 200, body = Data<InstanceDetail>, description = "The instance is paused."),
        (status = 202, body = Data<InstanceDetail>, description = "The pause is stored, but the instance has not confirmed it yet.")
    )
)]
pub(crate) async fn pause_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult {
    set_paused(&api, &caller, &named, request, true).await
}

/// Resumes a paused instance.
#[utoipa::path(
    post, path = "/{instance}/resume", operation_id = "resume_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    responses(
        (status = 200, body = Data<InstanceDetail>, description = "The instance sends again."),
        (status = 202, body = Data<InstanceDetail>, description = "The change is stored, but the instance has not confirmed it yet.")
    )
)]
pub(crate) async fn resume_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult {
    set_paused(&api, &caller, &named, request, false).await
}

async fn set_paused(
    api: &ApiState,
    caller: &Caller,
    named: &str,
    request: Request,
    paused: bool,
) -> HandlerResult {
    let (action, message) = if paused {
        ("instance.paused", "Instance paused")
    } else {
        ("instance.resumed", "Instance resumed")
    };
    let request = WriteRequest::empty(api, request).await?;
    let work = async {
        let id = find(api, caller, named).await?.id;
        let change = move |instance: &mut Instance| instance.paused = paused;
        let changing = api
            .engine
            .instances()
            .change_instance(caller.account, id, change);
        let changed = changing.await?;
        caller.audit(api, action, id, None).await;
        let response = instance_response(api, &changed.instance, changed.barrier);
        response.await.message(message).answer()
    };
    request.run_once(api, caller, work).await
}

/// Cancels all messages that an instance has not sent yet.
#[utoipa::path(
    post, path = "/{instance}/purge", operation_id = "purge_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance")),
    responses(
        (status = 200, body = Data<InstanceDetail>, description = "The unsent messages are cancelled."),
        (status = 202, body = Data<InstanceDetail>, description = "The cancellation is stored, but the instance has not confirmed it yet.")
    )
)]
pub(crate) async fn purge_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::empty(&api, request).await?;
    let work = async {
        let instance = find(&api, &caller, &named).await?;
        let barrier = api.engine.instances().purge(&instance).await?;
        caller
            .audit(&api, "instance.purged", instance.id, None)
            .await;
        let response = instance_response(&api, &instance, barrier).await;
        response.message("Unsent messages cancelled").answer()
    };
    request.run_once(&api, &caller, work).await
}
