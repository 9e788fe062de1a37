//! Routes that create, change, connect, check and delete instances.

use std::sync::Arc;

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::channel::Channels;
use zajil_actors::channel_management::ChannelError;
use zajil_actors::directory::{NewInstance, check_instance_name};
use zajil_actors::runtime::{Barrier, EngineError};
use zajil_model::instance::{DesiredSession, Instance, TransportKind, TransportSettings};
use zajil_model::pace::PaceSpec;
use zajil_transport::{Field, Secrets, TransportFactory};

use super::pacing;
use crate::auth::{Authorized, Caller, InstancesGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::{InstanceDetail, find, instance_response};
use crate::request::{PathParam, WriteRequest};
use crate::schema::{self, Data};
use crate::state::ApiState;
use crate::validate::{ObjectReader, ValidationReport, field};

const MAX_NAME: usize = 100;

/// Creates an instance.
#[utoipa::path(
    post, path = "/instances", operation_id = "create_instance", tag = "Instances",
    request_body = schema::NewInstance,
    responses((status = 201, body = Data<InstanceDetail>, description = "The new instance."))
)]
pub(crate) async fn create_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let channels = api.engine.channels();
    let (new, mut report) = request.read(|form| {
        let name = form.required("instance_name", field::text(1, MAX_NAME));
        let factory = read_transport(form, channels)?;
        let (settings, secrets) = (
            read_settings(form, &**factory),
            read_secrets(form, &**factory),
        );
        let (settings, secrets) = (settings.unwrap_or_default(), secrets.unwrap_or_default());
        check(form, &**factory, &settings, &secrets);
        let base = factory.default_pace();
        let pace = read_pace(form, &base).unwrap_or(base);
        let queue = form.optional("queue_while_disconnected", field::boolean);
        Some(NewInstance {
            name: name?,
            transport: factory.kind(),
            settings,
            secrets,
            pace,
            queue_while_disconnected: queue.unwrap_or_default(),
        })
    })?;
    let factory = new.as_ref().and_then(|new| channels.get(new.transport));
    if let Some(factory) = factory {
        refuse_unknown_secrets(&**factory, &mut report);
    }
    let name = new.as_ref().map(|new| new.name.as_str());
    report.add_directory_errors(name.and_then(|name| check_instance_name(name).err()));
    let warnings = report.into_warnings()?;
    let new = new.ok_or(ApiError::Internal)?;
    let everywhere = api
        .engine
        .channel_management()
        .supported_everywhere(new.transport)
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

/// Reads `transport`. Reports an error if this node has no such channel.
fn read_transport<'c>(
    form: &mut ObjectReader<'_, '_>,
    channels: &'c Channels,
) -> Option<&'c Arc<dyn TransportFactory>> {
    let named = form.optional("transport", field::any_text);
    let kind = named
        .as_deref()
        .map_or(Ok(TransportKind::SIMULATOR), str::parse);
    let factory = kind.ok().and_then(|kind| channels.get(kind));
    if factory.is_none() {
        let names: Vec<String> = channels.kinds().iter().map(ToString::to_string).collect();
        form.error(
            "transport",
            format!("must be one of: {}.", names.join(", ")),
        );
    }
    factory
}

fn read_settings(
    form: &mut ObjectReader<'_, '_>,
    factory: &dyn TransportFactory,
) -> Option<TransportSettings> {
    let fields = factory.fields().iter().filter(|field| !field.secret);
    read_fields(form, "transport_settings", fields, TransportSettings::set)
}

fn read_secrets(
    form: &mut ObjectReader<'_, '_>,
    factory: &dyn TransportFactory,
) -> Option<Secrets> {
    let fields = factory.fields().iter().filter(|field| field.secret);
    read_fields(form, "secrets", fields, Secrets::set)
}

/// Reads an object whose fields are defined by a channel. `set` adds a field to the result.
fn read_fields<'f, T: Default>(
    form: &mut ObjectReader<'_, '_>,
    name: &str,
    fields: impl Iterator<Item = &'f Field>,
    set: impl Fn(&mut T, &str, String),
) -> Option<T> {
    if !form.has(name) {
        return None;
    }
    form.nested(name, |form| {
        let mut read = T::default();
        for channel_field in fields {
            let text = field::text(1, channel_field.max_length);
            if let Some(value) = form.optional(channel_field.name, text) {
                set(&mut read, channel_field.name, value);
            }
        }
        read
    })
}

/// Refuses secrets that the channel does not have. If they were ignored, a misspelt name would
/// leave the old secret in use.
fn refuse_unknown_secrets(factory: &dyn TransportFactory, report: &mut ValidationReport) {
    let secrets = factory.fields().iter().filter(|field| field.secret);
    let mut names: Vec<&str> = secrets.map(|field| field.name).collect();
    if names.is_empty() {
        names.push("none");
    }
    let error = format!(
        "is not a secret of the channel {}. It has: {}.",
        factory.kind(),
        names.join(", ")
    );
    for path in report.take_ignored() {
        if path.starts_with("secrets.") {
            report.add_error(path, error.clone());
        } else {
            report.add_ignored(path);
        }
    }
}

fn check(
    form: &ObjectReader<'_, '_>,
    factory: &dyn TransportFactory,
    settings: &TransportSettings,
    secrets: &Secrets,
) {
    for error in factory.check(settings, secrets) {
        let is_secret = |field: &Field| field.name == error.field && field.secret;
        let parent = if factory.fields().iter().any(is_secret) {
            "secrets"
        } else {
            "transport_settings"
        };
        form.error(&format!("{parent}.{}", error.field), error.message);
    }
}

fn read_pace(form: &mut ObjectReader<'_, '_>, base: &PaceSpec) -> Option<PaceSpec> {
    if !form.has("pacing") {
        return None;
    }
    form.nested("pacing", |form| pacing::read(form, base))
}

/// Updates the given fields of an instance.
#[utoipa::path(
    patch, path = "/instances/{instance}", operation_id = "update_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    request_body = schema::InstanceChange,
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
    let ((change, secrets), mut report) = request.read(|form| {
        let secrets = read_secrets(form, &*factory);
        let change = InstancePatch {
            name: form.optional("instance_name", field::text(1, MAX_NAME)),
            settings: read_settings(form, &*factory),
            pace: read_pace(form, &instance.pace),
            queue: form.optional("queue_while_disconnected", field::boolean),
        };
        if change.settings.is_some() || secrets.is_some() {
            let settings = change.settings.as_ref().unwrap_or(&instance.settings);
            let all = current_secrets.replaced_by(secrets.clone().unwrap_or_default());
            check(form, &*factory, settings, &all);
        }
        (change, secrets)
    })?;
    refuse_unknown_secrets(&*factory, &mut report);
    let name = change.name.as_deref().filter(|name| *name != instance.name);
    report.add_directory_errors(name.and_then(|name| check_instance_name(name).err()));
    let warnings = report.into_warnings()?;
    let apply = move |instance: &mut Instance| change.apply(instance);
    let changed = api
        .engine
        .instances()
        .change_instance_and_secrets(caller.account, instance.id, apply, secrets)
        .await?;
    caller
        .audit(&api, "instance.updated", instance.id, None)
        .await;
    let response = instance_response(&api, &changed.instance, changed.barrier).await;
    response
        .message("Instance updated successfully")
        .warnings(warnings)
        .answer()
}

struct InstancePatch {
    name: Option<String>,
    settings: Option<TransportSettings>,
    pace: Option<PaceSpec>,
    queue: Option<bool>,
}

impl InstancePatch {
    fn apply(&self, instance: &mut Instance) {
        if let Some(name) = &self.name {
            instance.name.clone_from(name);
        }
        if let Some(settings) = &self.settings {
            instance.settings.clone_from(settings);
        }
        if let Some(pace) = &self.pace {
            instance.pace.clone_from(pace);
        }
        if let Some(queue) = self.queue {
            instance.queue_while_disconnected = queue;
        }
    }
}

/// Deletes an instance and cancels its unsent messages.
#[utoipa::path(
    delete, path = "/instances/{instance}", operation_id = "delete_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance")),
    responses(
        (status = 200, body = schema::Done, description = "The instance is deleted."),
        (status = 202, body = Data<schema::Unconfirmed>, description = "The instance is deleted, but has not confirmed it yet.")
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
    envelope::data(schema::Unconfirmed {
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
/// It must be paired again before it can connect.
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
    let id = find(api, caller, named).await?.id;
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
    let warning = connect_warning(&changed.instance, connected);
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

/// Result of one check of an instance.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct InstanceCheck {
    /// Subject of the check, such as `access_token`.
    name: Box<str>,
    /// Whether the check passed.
    ok: bool,
    /// Result of the check in words.
    message: String,
    /// How to solve the problem, if there is one.
    remedy: Option<String>,
}

/// Results of all checks of an instance.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct InstanceChecks {
    /// Result of each check.
    checks: Vec<InstanceCheck>,
}

/// Checks whether an instance can send and receive messages.
///
/// The instance needs the channel `cloud`: the simulator refuses this with
/// `unsupported_by_channel`.
#[utoipa::path(
    post, path = "/instances/{instance}/check", operation_id = "check_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    responses((status = 200, body = Data<InstanceChecks>, description = "The results of all checks, passed or not."))
)]
pub(crate) async fn check_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let checks = api
        .engine
        .channel_management()
        .check_instance(&instance)
        .await?;
    let results = checks.into_iter().map(|check| InstanceCheck {
        name: check.name,
        ok: check.ok,
        message: check.message,
        remedy: check.remedy,
    });
    envelope::data(InstanceChecks {
        checks: results.collect(),
    })
    .answer()
}
