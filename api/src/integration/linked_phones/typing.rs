//! Route that shows a person that somebody is typing.

use axum::extract::{Request, State};
use utoipa::ToSchema;
use zajil_model::message::Purpose;
use zajil_model::phone::Country;
use zajil_transport::device::{DeviceCall, Typing};

use crate::auth::{Authorized, SendGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Done, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::find;
use crate::integration::send_common::default_country;
use crate::json::JsonValue;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::typed::{FromValue, request_body};
use crate::validate::values::WrittenAddress;
use crate::validate::{FieldError, field};

pub(crate) const TYPING_STATES: &[(&str, Typing)] = &[
    ("typing", Typing::Typing),
    ("recording", Typing::Recording),
    ("paused", Typing::Paused),
];

request_body! {
    /// What a chat shows below its name.
    #[derive(ToSchema)]
    #[schema(example = json!({ "recipient": "+966501234567", "state": "typing" }))]
    pub(crate) struct TypingNotice {
        /// Phone number, hidden id or group.
        #[schema(value_type = String, example = "+966501234567")]
        recipient: WrittenAddress,
        /// Country (ISO 3166) of a `recipient` without a country code. Default: the account's country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
        /// `typing` (default), `recording` or `paused`.
        #[schema(value_type = Option<String>, format = "TypingState")]
        state: Option<Typing>,
    }
}

impl FromValue for Typing {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        field::choice(TYPING_STATES)(value)
    }
}

/// Shows a person that somebody is typing.
///
/// The notice is neither stored nor repeated.
///
/// The instance needs the channel `web`: others refuse this with `unsupported_by_channel`.
#[utoipa::path(
    post, path = "/{instance}/typing", operation_id = "send_typing", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance")),
    request_body = TypingNotice,
    responses((status = 200, body = Done, description = "The notice was passed to WhatsApp."))
)]
pub(crate) async fn send_typing(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<TypingNotice>()?;
    let country = body.country.or(default_country(&api, &caller).await?);
    let recipient = report.check("recipient", field::read_chat(&body.recipient.0, country));
    let warnings = report.into_warnings()?;
    let recipient = recipient.ok_or(ApiError::Internal)?;
    let opt_outs = api
        .engine
        .opt_outs()
        .list()
        .suppressions(caller.account)
        .await?;
    if opt_outs.suppresses(&recipient, Purpose::Service) {
        return Err(ApiError::RecipientSuppressed);
    }
    let call = DeviceCall::Typing(recipient, body.state.unwrap_or(Typing::Typing));
    api.engine.instances().call_device(&instance, call).await?;
    envelope::message_only("Notice sent")
        .warnings(warnings)
        .answer()
}
