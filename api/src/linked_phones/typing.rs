//! Route that shows a person that somebody is typing.

use axum::extract::{Request, State};
use zajil_contract::linked_phones::{SendTyping, TypingNotice};
use zajil_contract::route::Nothing;
use zajil_contract::validate::field;
use zajil_model::message::Purpose;
use zajil_transport::device::{DeviceCall, Typing};

use crate::accounts::country::default_country;
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::instances::lookup::find;
use crate::outgoing::require_consent;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn send_typing(
    State(api): State<ApiState>,
    caller: Authorized<SendTyping>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult<Nothing> {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<TypingNotice>()?;
    let country = body.country.or(default_country(&api, &caller).await?);
    let recipient = report.check("recipient", field::read_chat(&body.recipient.0, country));
    let warnings = report.into_warnings()?;
    let recipient = recipient.ok_or(ApiError::INTERNAL)?;
    require_consent(&api, caller.account, &recipient, Purpose::Service).await?;
    let call = DeviceCall::Typing(recipient, body.state.unwrap_or(Typing::Typing));
    api.engine.instances().call_device(&instance, call).await?;
    envelope::message_only("Notice sent")
        .warnings(warnings)
        .answer()
}
