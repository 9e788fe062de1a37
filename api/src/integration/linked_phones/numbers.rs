//! Route that asks WhatsApp whether some numbers have an account.

use axum::extract::{Request, State};
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::instance::DeviceCallError;
use zajil_model::phone::Country;
use zajil_transport::device::{CallError, DeviceCall, LOOKUPS_A_DAY, MAX_CHECKED_NUMBERS};

use crate::auth::{Authorized, SendGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::find;
use crate::integration::send_common::default_country;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::field;
use crate::validate::short_list::ShortList;
use crate::validate::typed::request_body;
use crate::validate::values::WrittenAddress;

request_body! {
    /// Numbers to look up.
    #[derive(ToSchema)]
    #[schema(example = json!({ "phone_numbers": ["+966501234567"] }))]
    pub(crate) struct NumbersToCheck {
        /// 1 to 50 phone numbers.
        #[schema(value_type = Vec<String>, min_items = 1, max_items = 50)]
        phone_numbers: Option<ShortList<WrittenAddress>>,
        /// Country (ISO 3166) of numbers without a country code. Default: the account's country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
    }
}

/// What WhatsApp knows about a number.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct CheckedNumber {
    /// Phone number in E.164 format.
    phone_number: String,
    /// Whether the number is on WhatsApp.
    exists: bool,
    /// Hidden id of the person, if WhatsApp names it.
    user_id: Option<String>,
}

/// Checks whether numbers are on WhatsApp.
///
/// An instance looks up at most 500 numbers a day, and remembers each answer for a day.
///
/// The instance needs the channel `web`: others refuse this with `unsupported_by_channel`.
#[utoipa::path(
    post, path = "/{instance}/check-numbers", operation_id = "check_numbers", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance")),
    request_body = NumbersToCheck,
    responses((status = 200, body = Data<Vec<CheckedNumber>>, description = "The numbers in the order of the request."))
)]
pub(crate) async fn check_numbers(
    State(api): State<ApiState>,
    caller: Authorized<SendGrant>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<NumbersToCheck>()?;
    let country = body.country.or(default_country(&api, &caller).await?);
    let (written, mut phones) = (body.phone_numbers.unwrap_or_default().0, Vec::new());
    if !(1..=MAX_CHECKED_NUMBERS).contains(&written.len()) {
        report.add_error(
            "phone_numbers",
            format!("must have 1 to {MAX_CHECKED_NUMBERS} items."),
        );
    }
    for (index, text) in written.iter().take(MAX_CHECKED_NUMBERS).enumerate() {
        let phone = field::read_phone(&text.0, country);
        phones.extend(report.check(&format!("phone_numbers.{index}"), phone));
    }
    let warnings = report.into_warnings()?;
    let answer = api
        .engine
        .instances()
        .call_device(&instance, DeviceCall::CheckNumbers(phones))
        .await;
    if let Err(DeviceCallError::Channel(CallError::TooManyLookups(until))) = answer {
        let message = format!("An instance looks up at most {LOOKUPS_A_DAY} numbers a day.");
        return Err(ApiError::LimitReached(
            message,
            until.since(api.now()).as_secs() + 1,
        ));
    }
    let numbers = answer?.numbers.into_iter().map(|number| CheckedNumber {
        phone_number: number.phone.to_string(),
        exists: number.exists,
        user_id: number.user.map(|id| id.to_string()),
    });
    envelope::data(numbers.collect::<Vec<_>>())
        .warnings(warnings)
        .answer()
}
