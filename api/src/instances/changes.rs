//! Routes that create, change, connect and delete instances.

use axum::response::IntoResponse;
use http::StatusCode;
use zajil_actors::runtime::{Barrier, EngineError};
use zajil_contract::instances::{
    ConnectInstance, CreateInstance, DeleteInstance, DisconnectInstance, InstanceDetail,
    LogoutInstance, Unconfirmed, UpdateInstance,
};
use zajil_model::instance::{DesiredSession, Instance};
use zajil_model::problem::{self, Problem};

use super::body::{check_instance_change, check_new_instance};
use super::channel::shared_number;
use super::lookup::find;
use super::pacing::check_daily_cap;
use super::show_instance;
use crate::call::{Call, Context, IntoReply, Reply};
use crate::edge::error::{Answer, ApiError};

pub(super) async fn create_instance(call: &Call<CreateInstance>) -> Answer<InstanceDetail> {
    let (body, mut report) = call.body_and_report()?;
    if let Some(pacing) = &body.pacing {
        check_daily_cap(call, pacing, &mut report).await?;
    }
    let new = check_new_instance(
        body,
        call.channels(),
        &call.config.left_out_channels,
        &mut report,
    );
    call.validate(report)?;
    let new = new.ok_or(ApiError::INTERNAL)?;
    call.channel_management()
        .supported_everywhere(new.transport, &new.settings)
        .await?;
    let created = call.setups().create(call.account, new).await?;
    let instance = created.stored.instance;

    call.warn(connect_warning(&instance, created.stored.connected));
    call.warn(created.warnings);
    call.warn(shared_number(call, &instance).await);
    call.changed(instance.id, Some(instance.name.clone()));
    Ok(show_instance(call, &instance, Barrier::confirmed()).await)
}

pub(super) async fn update_instance(call: &Call<UpdateInstance>) -> Answer<InstanceDetail> {
    let instance = find(call, &call.id).await?;
    let factory = call.channels().get(instance.transport).cloned();
    let factory = factory.ok_or(problem::channel_lacking())?;
    let current_secrets = call.channels().secrets_of(&instance).unwrap_or_default();
    let (body, mut report) = call.body_and_report()?;
    if let Some(pacing) = &body.pacing {
        check_daily_cap(call, pacing, &mut report).await?;
    }
    let (change, secrets) =
        check_instance_change(body, &instance, current_secrets, &*factory, &mut report);
    call.validate(report)?;
    let apply = Box::new(move |instance: &mut Instance| change.apply(instance));
    let changed = call
        .setups()
        .change(instance.clone(), apply, secrets)
        .await?;
    call.warn(changed.warnings);
    if !changed.stored.instance.connects_like(&instance) {
        call.warn(shared_number(call, &changed.stored.instance).await);
    }
    Ok(show_instance(call, &changed.stored.instance, changed.stored.barrier).await)
}

pub(super) async fn delete_instance(
    call: &Call<DeleteInstance>,
) -> Answer<Reply<Option<Unconfirmed>>> {
    let instance = find(call, &call.id).await?;
    let batches = call.batches().using(call.account, instance.id).await?;
    call.warn(
        batches
            .iter()
            .map(|batch| problem::batch_loses_instance(batch.id, &batch.name)),
    );
    call.setups().confirm_number(&instance).await;
    let deleted = call
        .instances()
        .delete_instance(call.account, instance.id)
        .await?;
    call.changed(deleted.instance.id, Some(deleted.instance.name.clone()));
    if deleted.barrier.is_confirmed() {
        // The response has no `data` at all, not even null.
        return Ok(Reply::unchecked(().into_reply(call).into_response()));
    }
    call.set_status(StatusCode::ACCEPTED);
    call.set_message("Number deleted. Messages in flight may still be sent.");
    let missing = deleted.barrier.missing;
    Ok(Some(Unconfirmed { missing }).into_reply(call))
}

pub(super) async fn connect_instance(call: &Call<ConnectInstance>) -> Answer<InstanceDetail> {
    set_desired_session(call, &call.id, DesiredSession::Connected).await
}

pub(super) async fn disconnect_instance(call: &Call<DisconnectInstance>) -> Answer<InstanceDetail> {
    set_desired_session(call, &call.id, DesiredSession::Disconnected).await
}

pub(super) async fn logout_instance(call: &Call<LogoutInstance>) -> Answer<InstanceDetail> {
    set_desired_session(call, &call.id, DesiredSession::LoggedOut).await
}

async fn set_desired_session(
    call: &Context,
    named: &str,
    desired: DesiredSession,
) -> Answer<InstanceDetail> {
    let instance = find(call, named).await?;
    let is_still_listed = desired == DesiredSession::LoggedOut
        && !call
            .instances()
            .unlink(&instance)
            .await
            .map_err(|error| call.doubting(error))?;
    let id = instance.id;
    let changing = call.instances().change_session(call.account, id, desired);
    let (changed, connected) = changing.await.inspect_err(|_| {
        if desired == DesiredSession::LoggedOut {
            call.may_have_changed();
        }
    })?;

    call.warn(
        connect_warning(&changed.instance, connected)
            .or(is_still_listed.then_some(problem::still_linked())),
    );
    Ok(show_instance(call, &changed.instance, changed.barrier).await)
}

/// Returns the warning for an instance that is stored, but could not be connected.
fn connect_warning(instance: &Instance, connected: Result<(), EngineError>) -> Option<Problem> {
    let error = connected.err()?;
    tracing::warn!(instance = %instance.id, %error, "a stored number is not connected yet");
    Some(problem::connects_later())
}
