//! Routes that link a phone to an instance by QR code.

use std::sync::Arc;

use axum::extract::{Request, State};
use http::StatusCode;
use qrcode::render::svg;
use zajil_actors::instance::{PairingAction, PairingRefusal, PairingView};
use zajil_contract::causes::Cause;
use zajil_contract::linked_phones::{
    CancelPairing, GetPairing, NewPairing, PairingShown, StartPairing,
};
use zajil_contract::time::ApiTime;
use zajil_contract::validate::field;
use zajil_model::instance::Instance;
use zajil_model::pairing::{MAX_PAIRINGS, Pairing};
use zajil_model::problem::{self, Problem};

use super::unsupported;
use crate::accounts::country::default_country;
use crate::auth::Authorized;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::instances::lookup::find;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn start_pairing(
    State(api): State<ApiState>,
    caller: Authorized<StartPairing>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult<PairingShown> {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::empty(&api, request).await?;
    let (body, mut report) = request.parse_or_default::<NewPairing>()?;
    let country = default_country(&api, &caller).await?;
    let phone = body
        .phone_number
        .map(|text| field::read_phone(&text.0, country));
    let phone = report.check("phone_number", phone.transpose()).flatten();
    let mut warnings = report.into_warnings()?;
    let view = ask(&api, &instance, PairingAction::Start(phone))
        .await
        .map_err(|error| caller.doubting(error))?;
    let mut response = envelope::data(show_pairing(view.pairing));
    if view.is_new {
        response = response.status(StatusCode::CREATED);
    } else {
        caller.unchanged();
    }
    warnings.push(problem::phone_may_be_banned());
    response.warnings(warnings).answer()
}

pub(super) async fn get_pairing(
    State(api): State<ApiState>,
    caller: Authorized<GetPairing>,
    PathParam(named): PathParam,
) -> HandlerResult<PairingShown> {
    let instance = find(&api, &caller, &named).await?;
    let view = ask(&api, &instance, PairingAction::Show).await?;
    envelope::data(show_pairing(view.pairing)).answer()
}

pub(super) async fn cancel_pairing(
    State(api): State<ApiState>,
    caller: Authorized<CancelPairing>,
    PathParam(named): PathParam,
) -> HandlerResult<PairingShown> {
    let instance = find(&api, &caller, &named).await?;
    let view = ask(&api, &instance, PairingAction::Cancel)
        .await
        .map_err(|error| caller.doubting(error))?;
    envelope::data(show_pairing(view.pairing)).answer()
}

async fn ask(
    api: &ApiState,
    instance: &Arc<Instance>,
    action: PairingAction,
) -> Result<PairingView, ApiError> {
    let answer = api.engine.instances().pair(instance, action).await?;
    answer.map_err(|refusal| match refusal {
        PairingRefusal::NoDevice => unsupported(),
        PairingRefusal::NoPairing => ApiError::NOT_FOUND,
        PairingRefusal::AlreadyPaired => ApiError::from(problem::linked_already()),
        PairingRefusal::BannedUntil(until) => {
            let minutes = until.since(api.now()).as_secs().div_ceil(60);
            ApiError::from(problem::ban_lasts(minutes))
        }
        PairingRefusal::TooManyUntil(until) => ApiError::LimitReached(
            problem::too_many_pairings(MAX_PAIRINGS),
            until.since(api.now()).as_secs() + 1,
        ),
        PairingRefusal::Busy => problem::pairings_in_progress().into(),
    })
}

fn show_pairing(pairing: Pairing) -> PairingShown {
    let remedy = pairing.remedy();
    let mut shown = PairingShown {
        status: pairing.label().into(),
        remedy: remedy.as_ref().map(Problem::to_string),
        remedy_cause: remedy.as_ref().map(Cause::from),
        qr: None,
        qr_svg: None,
        expires_at: None,
        phone_number: None,
        reason: None,
    };
    match pairing {
        Pairing::Waiting(code) => {
            let drawn = qrcode::QrCode::new(code.text.as_bytes()).ok();
            shown.qr_svg = drawn.map(|drawn| drawn.render::<svg::Color<'_>>().build());
            (shown.qr, shown.expires_at) = (Some(code.text), Some(ApiTime(code.expires_at)));
        }
        Pairing::Paired(phone) => shown.phone_number = Some(phone.to_string()),
        Pairing::Failed(failure) => shown.reason = Some(failure.into()),
        Pairing::Starting | Pairing::Expired => {}
    }
    shown
}
