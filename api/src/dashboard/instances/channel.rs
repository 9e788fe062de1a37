//! Routes that ask the channel of an instance: to check it, and to register its number.

use std::time::Duration;

use axum::extract::{Request, State};
use serde::Serialize;
use tokio::time::timeout;
use utoipa::ToSchema;
use zajil_model::instance::Instance;

use crate::auth::{Authorized, InstancesGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::integration::instances::{InstanceDetail, find, instance_response};
use crate::json::JsonValue;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::FieldError;
use crate::validate::typed::{FromValue, request_body};

/// Time limit for checking new secrets. They are stored already, so the request must not time out.
const SECRETS_CHECK_TIMEOUT: Duration = Duration::from_secs(10);

const PIN_DIGITS: usize = 6;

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

request_body! {
    /// What the channel needs to register a number.
    #[derive(ToSchema)]
    #[schema(example = json!({ "pin": "123456" }))]
    pub(crate) struct Registration {
        /// Six digits: the PIN of the number's two-step verification. If the number has none, this
        /// becomes its PIN. Zajil does not store it.
        #[schema(value_type = String, example = "123456")]
        pin: Pin,
    }
}

#[derive(Default)]
pub(crate) struct Pin(String);

impl std::fmt::Debug for Pin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Pin")
    }
}

impl FromValue for Pin {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        match value {
            JsonValue::Text(pin)
                if pin.len() == PIN_DIGITS && pin.bytes().all(|byte| byte.is_ascii_digit()) =>
            {
                Ok(Self(pin.into_owned()))
            }
            _ => Err("must be a string of six digits.".into()),
        }
    }
}

/// Registers the number of an instance for the Cloud API.
///
/// A new number cannot send before that. Meta allows ten attempts in 72 hours, so do not repeat this
/// request automatically. The instance needs the channel `cloud`: the simulator refuses this with
/// `unsupported_by_channel`.
#[utoipa::path(
    post, path = "/instances/{instance}/register", operation_id = "register_instance", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance", example = "my-instance")),
    request_body = Registration,
    responses(
        (status = 200, body = Data<InstanceDetail>, description = "The number is registered."),
        (status = 202, body = Data<InstanceDetail>, description = "The number is registered, but the instance has not confirmed it yet.")
    )
)]
pub(crate) async fn register_instance(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<Registration>()?;
    let warnings = report.into_warnings()?;
    let registered = api.engine.instances().register(&instance, &body.pin.0);
    let barrier = registered.await?;
    caller
        .audit(&api, "instance.registered", instance.id, None)
        .await;
    let response = instance_response(&api, &instance, barrier).await;
    response
        .message("Number registered")
        .warnings(warnings)
        .answer()
}

/// Checks an instance whose secrets were just replaced. Returns a warning for each problem.
pub(super) async fn secret_warnings(api: &ApiState, instance: &Instance) -> Vec<String> {
    let management = api.engine.channel_management();
    let checks = async {
        // The first secrets may have been refused. If these are too, the check says why.
        management.subscribe(instance).await.ok();
        management.check_instance(instance).await
    };
    let Ok(checks) = timeout(SECRETS_CHECK_TIMEOUT, checks).await else {
        let warning = "The secrets are stored, but the channel did not respond to their check. \
                       Run `zajil instance check`.";
        return vec![warning.to_owned()];
    };
    // A channel without checks has nothing to warn about.
    let failed = checks.into_iter().flatten().filter(|check| !check.ok);
    let warning = |check: zajil_transport::Check| {
        let (message, remedy) = (check.message.trim_end_matches('.'), check.remedy);
        let warning = format!("{message}. {}", remedy.unwrap_or_default());
        warning.trim_end().to_owned()
    };
    failed.map(warning).collect()
}
