//! Routes that link a phone to an instance by QR code.

use std::sync::Arc;

use axum::extract::{Request, State};
use http::StatusCode;
use qrcode::render::svg;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::instance::{PairingAction, PairingRefusal, PairingView};
use zajil_model::instance::Instance;
use zajil_model::pairing::{MAX_PAIRINGS, Pairing};

use crate::api_time::ApiTime;
use crate::auth::{Authorized, InstancesGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::find;
use crate::integration::linked_phones::unsupported;
use crate::integration::send_common::default_country;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::field;
use crate::validate::typed::request_body;
use crate::validate::values::WrittenAddress;

const RISK: &str = "WhatsApp's terms do not allow unofficial clients, and numbers are banned for \
     unwanted messages. Write only to people who know you, and use the Cloud API for campaigns.";

request_body! {
    /// A pairing to start.
    #[derive(ToSchema)]
    #[schema(example = json!({ "phone_number": "+966501234567" }))]
    pub(crate) struct NewPairing {
        /// The number that the phone must have. Another phone is unlinked again.
        #[schema(value_type = Option<String>, example = "+966501234567")]
        phone_number: Option<WrittenAddress>,
    }
}

/// The linking of a phone to an instance.
#[derive(Debug, Default, Serialize, ToSchema)]
#[schema(as = Pairing)]
pub(crate) struct PairingShown {
    /// How far the pairing is.
    #[schema(format = "PairingStatus")]
    status: &'static str,
    /// Text of the code to scan, while the status is `waiting`.
    qr: Option<Box<str>>,
    /// The same code as an SVG image.
    qr_svg: Option<String>,
    /// Time by which the next code replaces this one.
    #[schema(value_type = Option<String>, format = DateTime)]
    expires_at: Option<ApiTime>,
    /// Number of the linked phone.
    phone_number: Option<String>,
    /// Why the pairing has failed.
    #[schema(format = "PairingFailure")]
    reason: Option<&'static str>,
    /// What to do after `expired` or `failed`.
    remedy: Option<&'static str>,
}

/// Starts to link a phone.
///
/// Read the pairing about once a second, and show its code and the `warnings` of this response. An
/// instance has at most five pairings an hour. It needs the channel `web`, or `simulator` with the
/// setting `pairing`: others refuse this with `unsupported_by_channel`.
#[utoipa::path(
    post, path = "/instances/{instance}/pairing", operation_id = "start_pairing", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance")),
    request_body = NewPairing,
    responses(
        (status = 201, body = Data<PairingShown>, description = "The new pairing."),
        (status = 200, body = Data<PairingShown>, description = "The pairing that was running already.")
    )
)]
pub(crate) async fn start_pairing(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::empty(&api, request).await?;
    let (body, mut report) = if request.body.is_empty() {
        Default::default()
    } else {
        request.parse::<NewPairing>()?
    };
    let country = default_country(&api, &caller).await?;
    let phone = body
        .phone_number
        .map(|text| field::read_phone(&text.0, country));
    let phone = report.check("phone_number", phone.transpose()).flatten();
    let mut warnings = report.into_warnings()?;
    let view = ask(&api, &instance, PairingAction::Start(phone)).await?;
    let mut response = envelope::data(PairingShown::from(view.pairing));
    if view.is_new {
        caller
            .audit(&api, "instance.pairing_started", instance.id, None)
            .await;
        response = response.status(StatusCode::CREATED);
    }
    warnings.push(RISK.to_owned());
    response.warnings(warnings).answer()
}

/// Shows the latest pairing, with its current code.
///
/// An unfinished pairing ends when the instance moves to another node. It is then not found.
#[utoipa::path(
    get, path = "/instances/{instance}/pairing", operation_id = "get_pairing", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance")),
    responses((status = 200, body = Data<PairingShown>, description = "The pairing."))
)]
pub(crate) async fn get_pairing(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let view = ask(&api, &instance, PairingAction::Show).await?;
    envelope::data(PairingShown::from(view.pairing)).answer()
}

/// Cancels a running pairing.
///
/// A phone that is linked already stays linked.
#[utoipa::path(
    delete, path = "/instances/{instance}/pairing", operation_id = "cancel_pairing", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance")),
    responses((status = 200, body = Data<PairingShown>, description = "The pairing, which has ended."))
)]
pub(crate) async fn cancel_pairing(
    State(api): State<ApiState>,
    caller: Authorized<InstancesGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let view = ask(&api, &instance, PairingAction::Cancel).await?;
    caller
        .audit(&api, "instance.pairing_cancelled", instance.id, None)
        .await;
    envelope::data(PairingShown::from(view.pairing)).answer()
}

async fn ask(
    api: &ApiState,
    instance: &Arc<Instance>,
    action: PairingAction,
) -> Result<PairingView, ApiError> {
    let answer = api.engine.instances().pair(instance, action).await?;
    answer.map_err(|refusal| match refusal {
        PairingRefusal::NoDevice => unsupported(),
        PairingRefusal::NoPairing => ApiError::NotFound,
        PairingRefusal::AlreadyPaired => {
            ApiError::WrongState("A phone is linked already. Log the instance out first.".into())
        }
        PairingRefusal::BannedUntil(until) => {
            let minutes = until.since(api.now()).as_secs().div_ceil(60);
            ApiError::WrongState(
                format!("WhatsApp bans the number for another {minutes} min.").into(),
            )
        }
        PairingRefusal::TooManyUntil(until) => {
            let message = format!("An instance has at most {MAX_PAIRINGS} pairings an hour.");
            ApiError::LimitReached(message, until.since(api.now()).as_secs() + 1)
        }
        PairingRefusal::Busy => ApiError::unavailable("too many pairings are in progress"),
    })
}

impl From<Pairing> for PairingShown {
    fn from(pairing: Pairing) -> Self {
        let mut shown = Self {
            status: pairing.label(),
            remedy: pairing.remedy(),
            ..Self::default()
        };
        match pairing {
            Pairing::Waiting(code) => {
                let drawn = qrcode::QrCode::new(code.text.as_bytes()).ok();
                shown.qr_svg = drawn.map(|drawn| drawn.render::<svg::Color<'_>>().build());
                (shown.qr, shown.expires_at) = (Some(code.text), Some(ApiTime(code.expires_at)));
            }
            Pairing::Paired(phone) => shown.phone_number = Some(phone.to_string()),
            Pairing::Failed(failure) => shown.reason = Some(failure.label()),
            Pairing::Starting | Pairing::Expired => {}
        }
        shown
    }
}
