//! Routes that create, change, connect and delete instances.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::channel_management::ChannelError;
use zajil_actors::runtime::{Barrier, EngineError};
use zajil_contract::instances::{
    ConnectInstance, CreateInstance, DeleteInstance, DisconnectInstance, InstanceChange,
    InstanceDetail, LogoutInstance, NewInstance, Unconfirmed, UpdateInstance,
};
use zajil_model::instance::{DesiredSession, Instance};
use zajil_model::problem::{self, Problem};

use super::body::{check_instance_change, check_new_instance};
use super::channel::secret_warnings;
use super::instance_response;
use super::lookup::find;
use crate::auth::{Authorized, Caller};
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn create_instance(
    State(api): State<ApiState>,
    caller: Authorized<CreateInstance>,
    request: Request,
) -> HandlerResult<InstanceDetail> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.read(NewInstance::read)?;
    let new = check_new_instance(
        body,
        api.engine.channels(),
        &api.config.left_out_channels,
        &mut report,
    );
    let warnings = report.into_warnings()?;
    let new = new.ok_or(ApiError::INTERNAL)?;
    api.engine
        .channel_management()
        .supported_everywhere(new.transport, &new.settings)
        .await?;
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
        Err(error) => warnings.push(problem::events_not_subscribed(error)),
    }
    caller.changed(instance.id, Some(instance.name.clone()));
    let response = instance_response(&api, &instance, Barrier::confirmed()).await;
    response
        .status(StatusCode::CREATED)
        .message("Instance created successfully")
        .warnings(warnings)
        .answer()
}

pub(super) async fn update_instance(
    State(api): State<ApiState>,
    caller: Authorized<UpdateInstance>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult<InstanceDetail> {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let factory = api.engine.channels().get(instance.transport).cloned();
    let factory = factory.ok_or(problem::channel_lacking())?;
    let current_secrets = api
        .engine
        .channels()
        .secrets_of(&instance)
        .unwrap_or_default();
    let (body, mut report) = request.read(InstanceChange::read)?;
    let (change, secrets) =
        check_instance_change(body, &instance, current_secrets, &*factory, &mut report);
    let (mut warnings, has_secrets) = (report.into_warnings()?, secrets.is_some());
    let apply = move |instance: &mut Instance| change.apply(instance);
    let changed = api
        .engine
        .instances()
        .change_instance_and_secrets(caller.account, instance.id, apply, secrets)
        .await?;
    if has_secrets {
        warnings.extend(Box::pin(secret_warnings(&api, &changed.instance)).await);
    }
    let response = instance_response(&api, &changed.instance, changed.barrier).await;
    response
        .message("Instance updated successfully")
        .warnings(warnings)
        .answer()
}

pub(super) async fn delete_instance(
    State(api): State<ApiState>,
    caller: Authorized<DeleteInstance>,
    PathParam(named): PathParam,
) -> HandlerResult<Option<Unconfirmed>> {
    let instance = find(&api, &caller, &named).await?;
    let batches = api
        .engine
        .batches()
        .using(caller.account, instance.id)
        .await?;
    let warnings = Vec::from_iter(
        batches
            .iter()
            .map(|batch| problem::batch_loses_instance(batch.id, &batch.name)),
    );
    let deleted = api
        .engine
        .instances()
        .delete_instance(caller.account, instance.id)
        .await?;
    caller.changed(deleted.instance.id, Some(deleted.instance.name.clone()));
    if deleted.barrier.is_confirmed() {
        return envelope::message_only("Instance deleted successfully")
            .warnings(warnings)
            .answer();
    }
    envelope::data(Some(Unconfirmed {
        missing: deleted.barrier.missing,
    }))
    .status(StatusCode::ACCEPTED)
    .message("Instance deleted. Messages in flight may still be sent.")
    .warnings(warnings)
    .answer()
}

pub(super) async fn connect_instance(
    State(api): State<ApiState>,
    caller: Authorized<ConnectInstance>,
    PathParam(named): PathParam,
) -> HandlerResult<InstanceDetail> {
    set_desired_session(&api, &caller, &named, DesiredSession::Connected).await
}

pub(super) async fn disconnect_instance(
    State(api): State<ApiState>,
    caller: Authorized<DisconnectInstance>,
    PathParam(named): PathParam,
) -> HandlerResult<InstanceDetail> {
    set_desired_session(&api, &caller, &named, DesiredSession::Disconnected).await
}

pub(super) async fn logout_instance(
    State(api): State<ApiState>,
    caller: Authorized<LogoutInstance>,
    PathParam(named): PathParam,
) -> HandlerResult<InstanceDetail> {
    set_desired_session(&api, &caller, &named, DesiredSession::LoggedOut).await
}

async fn set_desired_session(
    api: &ApiState,
    caller: &Caller,
    named: &str,
    desired: DesiredSession,
) -> HandlerResult<InstanceDetail> {
    let instance = find(api, caller, named).await?;
    let is_still_listed = desired == DesiredSession::LoggedOut
        && !api
            .engine
            .instances()
            .unlink(&instance)
            .await
            .map_err(|error| caller.doubting(error))?;
    let id = instance.id;
    let changing = api
        .engine
        .instances()
        .change_session(caller.account, id, desired);
    let (changed, connected) = changing.await.inspect_err(|_| {
        if desired == DesiredSession::LoggedOut {
            caller.may_have_changed();
        }
    })?;
    let message = match desired {
        DesiredSession::Connected => "Instance connecting",
        DesiredSession::Disconnected => "Instance disconnected",
        DesiredSession::LoggedOut => "Instance logged out",
    };
    let warning = connect_warning(&changed.instance, connected)
        .or(is_still_listed.then_some(problem::still_linked()));
    let response = instance_response(api, &changed.instance, changed.barrier).await;
    response
        .message(message)
        .warnings(warning.into_iter().collect())
        .answer()
}

/// Returns the warning for an instance that is stored, but could not be connected.
fn connect_warning(instance: &Instance, connected: Result<(), EngineError>) -> Option<Problem> {
    let error = connected.err()?;
    tracing::warn!(instance = %instance.id, %error, "a stored instance is not connected yet");
    Some(problem::connects_later())
}
