//! Route that erases a person, and their removal from stored responses.

use axum::extract::State;
use http::StatusCode;
use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;
use zajil_model::address::Address;
use zajil_model::time::Timestamp;

use super::named_person;
use crate::api_time::ApiTime;
use crate::auth::{Authorized, Caller, PersonalDataGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::suppressions::status;
use crate::request::{PathParam, RequestUrl};
use crate::state::ApiState;

/// Fields whose texts Zajil has chosen, besides times. Typed clients need them to read a response.
const IMPERSONAL: [&str; 7] = [
    "code",
    "instance",
    "message_type",
    "scope",
    "source",
    "status",
    "type",
];

/// What an erasure has removed.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Erasure {
    /// Everything up to this time is erased.
    #[schema(value_type = String, format = DateTime)]
    erased_at: ApiTime,
    /// Messages to the person.
    outbound: usize,
    /// Those of them that were waiting.
    cancelled: usize,
    /// Messages from the person.
    inbound: usize,
    /// Contacts with their phone number.
    contacts: usize,
    /// Whether an opt-out is in force. Without one, new messages reach the person.
    opted_out: bool,
    /// With status 202: the instances and nodes that have not confirmed the erasure yet.
    missing: Vec<String>,
}

/// Erases a person.
///
/// Cancels their waiting messages, and removes their messages, files, contact and rows from all
/// responses, reports and webhooks. Totals and opt-outs stay. This cannot be undone.
#[utoipa::path(
    delete, path = "/{address}", operation_id = "erase_person", tag = "People",
    params(
        ("address" = String, Path, description = "Phone number, with or without its +, or user id", example = "+966509876543"),
        ("country" = Option<String>, Query, description = "Country (ISO 3166) of a phone number without a country code. Default: the account's country"),
    ),
    responses(
        (status = 200, body = Data<Erasure>, description = "No node shows the person any more."),
        (status = 202, body = Data<Erasure>, description = "The erasure is stored. The instances and nodes in `missing` have not confirmed it yet.")
    )
)]
pub(crate) async fn erase_person(
    State(api): State<ApiState>,
    caller: Authorized<PersonalDataGrant>,
    PathParam(address): PathParam,
    url: RequestUrl,
) -> HandlerResult {
    let (account, address) = (
        caller.account,
        named_person(&api, &caller, &address, &url).await?,
    );
    let erased = api
        .engine
        .people()
        .erase(account, &address, caller.source(), None)
        .await?;
    let detail = format!("{} outbound, {} inbound", erased.outbound, erased.inbound);
    caller
        .audit(&api, "person.erased", address.masked(), Some(detail))
        .await;
    let opt_outs = api
        .engine
        .opt_outs()
        .list()
        .entries(account, &address)
        .await?;
    let status = status(&erased.barrier, StatusCode::OK);
    envelope::data(Erasure {
        erased_at: ApiTime(erased.at),
        outbound: erased.outbound,
        cancelled: erased.cancelled,
        inbound: erased.inbound,
        contacts: erased.contacts,
        opted_out: !opt_outs.is_empty(),
        missing: erased.barrier.missing,
    })
    .status(status)
    .message("Person erased")
    .answer()
}

/// Empties the texts about erased people in the response that an `Idempotency-Key` repeats.
pub(crate) async fn without_erased(
    api: &ApiState,
    caller: &Caller,
    body: Vec<u8>,
    stored_at: Timestamp,
) -> Result<Vec<u8>, ApiError> {
    let set = api
        .engine
        .opt_outs()
        .list()
        .suppressions(caller.account)
        .await?;
    if !set.has_erasure_since(stored_at) {
        return Ok(body);
    }
    let mut response: Value = serde_json::from_slice(&body).map_err(|_| ApiError::Internal)?;
    let is_erased = |text: &str| Address::parse(text).is_ok_and(|it| set.is_erased(&it, stored_at));
    let before = response.clone();
    empty_texts(&mut response, false, &is_erased);
    Ok(if response == before {
        body
    } else {
        response.to_string().into_bytes()
    })
}

fn empty_texts(value: &mut Value, is_personal: bool, is_erased: &impl Fn(&str) -> bool) {
    match value {
        Value::String(text) if is_personal => text.clear(),
        Value::Array(items) => items
            .iter_mut()
            .for_each(|item| empty_texts(item, is_personal, is_erased)),
        Value::Object(fields) => {
            let is_personal =
                is_personal || fields.values().filter_map(Value::as_str).any(is_erased);
            for (name, field) in fields {
                if !name.ends_with("_at") && !IMPERSONAL.contains(&name.as_str()) {
                    empty_texts(field, is_personal, is_erased);
                }
            }
        }
        _ => {}
    }
}
