//! Routes that create, change, connect and delete instances.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::channel_management::ChannelError;
use zajil_actors::runtime::{Barrier, EngineError};
use zajil_model::instance::{DesiredSession, Instance};

use crate::auth::{Authorized, Caller, InstancesGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, Done, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::{InstanceDetail, find, instance_response};
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

mod body;
pub(crate) mod channel;
pub(crate) mod pairing;

use body::{InstanceChange, NewInstance};

const STILL_LISTED: &str = "The keys are deleted, but WhatsApp could not be told. On the phone, \
     remove Zajil under Linked devices.";

/// Creates an instance.
#[utoipa::path(
    post, path = "/instances", operation_id = "create_instance", tag = "Instances",
    request_body = NewInstance<'static>,
    responses((status = 201, body = Data<InstanceDetail>, description = "The new instance."))
)]
pub(crate) async fn create_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.read(NewInstance::read)?;
    let new = body.check(
        api.engine.channels(),
        &api.config.left_out_channels,
        &mut report,
    );
    let warnings = report.into_warnings()?;
    let new = new.ok_or(ApiError::Internal)?;
    let everywhere = api
        .engine
        .channel_management()
        .supported_everywhere(new.transport, &new.settings)
        .await;
    everywhere.map_err(|reason| ApiError::WrongState(reason.into()))?;
    let created = api
        .engine
        .instances()
        .create_instance(caller.account, new)
        .await?;
    let instance = created.instance;
    let mut warnings = warnings;
    warnings.extend(connect_warning(&instance, created.connected));
    match created.subscribed {
        Ok(()) | Err(ChannelError::Unsupported { .. }) => {}
        Err(error) => warnings.push(format!(
            "The instance exists, but gets no events yet: {error}. Run its check to see what to do."
        )),
    }
    caller
        .audit(
            &api,
            "instance.created",
            instance.id,
            Some(instance.name.clone()),
        )
        .await;
    let response = instance_response(&api, &instance, Barrier::confirmed()).await;
    response
        .status(StatusCode::CREATED)
        .message("Instance created successfully")
        .warnings(warnings)
        .answer()
}

/// Updates the given fields of an instance.
///
/// New secrets are stored, then checked at the channel. `warnings` has what it finds.
#[utoipa::path(
    patch, path = "/instances/{instance}", operation_id = "update_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    request_body = InstanceChange<'static>,
    responses(
        (status = 200, body = Data<InstanceDetail>, description = "The change is active."),
        (status = 202, body = Data<InstanceDetail>, description = "The change is stored, but the instance has not confirmed it yet.")
    )
)]
pub(crate) async fn update_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let factory = api.engine.channels().get(instance.transport).cloned();
    let factory = factory.ok_or_else(|| ApiError::unavailable("this node lacks the channel"))?;
    let current_secrets = api
        .engine
        .channels()
        .secrets_of(&instance)
        .unwrap_or_default();
    let (body, mut report) = request.read(InstanceChange::read)?;
    let (change, secrets) = body.check(&instance, current_secrets, &*factory, &mut report);
    let (mut warnings, has_secrets) = (report.into_warnings()?, secrets.is_some());
    let apply = move |instance: &mut Instance| change.apply(instance);
    let changed = api
        .engine
        .instances()
        .change_instance_and_secrets(caller.account, instance.id, apply, secrets)
        .await?;
    caller
        .audit(&api, "instance.updated", instance.id, None)
        .await;
    if has_secrets {
        warnings.extend(Box::pin(channel::secret_warnings(&api, &changed.instance)).await);
    }
    let response = instance_response(&api, &changed.instance, changed.barrier).await;
    response
        .message("Instance updated successfully")
        .warnings(warnings)
        .answer()
}

/// The change is stored, but some instances have not confirmed it yet.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Unconfirmed {
    /// Names of the instances that have not confirmed the change yet. Empty if all have.
    missing: Vec<String>,
}

/// Deletes an instance and cancels its unsent messages.
#[utoipa::path(
    delete, path = "/instances/{instance}", operation_id = "delete_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance")),
    responses(
        (status = 200, body = Done, description = "The instance is deleted."),
        (status = 202, body = Data<Unconfirmed>, description = "The instance is deleted, but has not confirmed it yet.")
    )
)]
pub(crate) async fn delete_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let deleted = api
        .engine
        .instances()
        .delete_instance(caller.account, instance.id)
        .await?;
    caller
        .audit(
            &api,
            "instance.deleted",
            deleted.instance.id,
            Some(deleted.instance.name.clone()),
        )
        .await;
    if deleted.barrier.is_confirmed() {
        return envelope::message_only("Instance deleted successfully").answer();
    }
    envelope::data(Unconfirmed {
        missing: deleted.barrier.missing,
    })
    .status(StatusCode::ACCEPTED)
    .message("Instance deleted. Messages in flight may still be sent.")
    .answer()
}

/// Connects an instance to its channel.
///
/// Lost connections are restored automatically.
#[utoipa::path(
    post, path = "/instances/{instance}/connect", operation_id = "connect_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    responses(
        (status = 200, body = Data<InstanceDetail>, description = "The instance is connecting."),
        (status = 202, body = Data<InstanceDetail>, description = "The change is stored, but the instance has not confirmed it yet.")
    )
)]
pub(crate) async fn connect_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
    set_desired_session(&api, &caller, &named, DesiredSession::Connected).await
}

/// Disconnects an instance from its channel.
///
/// It stays logged in.
#[utoipa::path(
    post, path = "/instances/{instance}/disconnect", operation_id = "disconnect_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    responses(
        (status = 200, body = Data<InstanceDetail>, description = "The instance is disconnecting."),
        (status = 202, body = Data<InstanceDetail>, description = "The change is stored, but the instance has not confirmed it yet.")
    )
)]
pub(crate) async fn disconnect_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
    set_desired_session(&api, &caller, &named, DesiredSession::Disconnected).await
}

/// Logs an instance out.
///
/// A linked phone is unlinked, and its keys are deleted. It must be paired again.
#[utoipa::path(
    post, path = "/instances/{instance}/logout", operation_id = "logout_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance")),
    responses(
        (status = 200, body = Data<InstanceDetail>, description = "The instance is logged out."),
        (status = 202, body = Data<InstanceDetail>, description = "The change is stored, but the instance has not confirmed it yet.")
    )
)]
pub(crate) async fn logout_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
    set_desired_session(&api, &caller, &named, DesiredSession::LoggedOut).await
}

async fn set_desired_session(
    api: &ApiState,
    caller: &Caller,
    named: &str,
    desired: DesiredSession,
) -> HandlerResult {
    let instance = find(api, caller, named).await?;
    let is_still_listed =
        desired == DesiredSession::LoggedOut && !api.engine.instances().unlink(&instance).await?;
    let id = instance.id;
    let changing = api
        .engine
        .instances()
        .change_session(caller.account, id, desired);
    let (changed, connected) = changing.await?;
    let (action, message) = match desired {
        DesiredSession::Connected => ("instance.connected", "Instance connecting"),
        DesiredSession::Disconnected => ("instance.disconnected", "Instance disconnected"),
        DesiredSession::LoggedOut => ("instance.logged_out", "Instance logged out"),
    };
    let warning = connect_warning(&changed.instance, connected)
        .or(is_still_listed.then(|| STILL_LISTED.to_owned()));
    caller.audit(api, action, id, None).await;
    let response = instance_response(api, &changed.instance, changed.barrier).await;
    response
        .message(message)
        .warnings(warning.into_iter().collect())
        .answer()
}

/// Returns the warning for an instance that is stored, but could not be connected.
fn connect_warning(instance: &Instance, connected: Result<(), EngineError>) -> Option<String> {
    let error = connected.err()?;
    tracing::warn!(instance = %instance.id, %error, "a stored instance is not connected yet");
    Some(
        "The change is stored, but the node of the instance does not respond. The instance connects with its \
         next message."
            .to_owned(),
    )
}
