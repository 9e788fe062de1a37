//! Route that asks WhatsApp whether some numbers have an account.

use axum::extract::{Request, State};
use zajil_actors::instance::DeviceCallError;
use zajil_contract::linked_phones::{CheckNumbers, CheckedNumber, NumbersToCheck};
use zajil_contract::validate::field;
use zajil_model::problem;
use zajil_transport::device::{CallError, DeviceCall, LOOKUPS_A_DAY, MAX_CHECKED_NUMBERS};

use crate::accounts::country::default_country;
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::instances::lookup::find;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn check_numbers(
    State(api): State<ApiState>,
    caller: Authorized<CheckNumbers>,
    PathParam(named): PathParam,
    request: Request,
) -> HandlerResult<Vec<CheckedNumber>> {
    let instance = find(&api, &caller, &named).await?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<NumbersToCheck>()?;
    let country = body.country.or(default_country(&api, &caller).await?);
    let (written, mut phones) = (body.phone_numbers.unwrap_or_default().0, Vec::new());
    if !(1..=MAX_CHECKED_NUMBERS).contains(&written.len()) {
        report.add_error("phone_numbers", problem::wrong_count(MAX_CHECKED_NUMBERS));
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
        return Err(ApiError::LimitReached(
            problem::too_many_lookups(LOOKUPS_A_DAY),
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
