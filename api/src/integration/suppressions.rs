//! Routes that list, create and remove opt-outs of recipients.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::opt_outs::{self, Lifted};
use zajil_actors::runtime::Barrier;
use zajil_model::address::Address;
use zajil_model::phone::Country;
use zajil_model::suppression::OptOutScope;

use super::send_common;
use crate::api_time::ApiTime;
use crate::auth::{Authorized, ContactsGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, Done, HandlerResult};
use crate::error::ApiError;
use crate::json::JsonValue;
use crate::page::{self, PageQuery, Paged};
use crate::request::{PathParam, RequestUrl, WriteRequest};
use crate::state::ApiState;
use crate::validate::typed::{FromValue, request_body};
use crate::validate::values::{Text, WrittenAddress};
use crate::validate::{self, FieldError, field};

pub(crate) mod import;

const MAX_REASON: usize = 255;

pub(crate) const SCOPES: &[(&str, OptOutScope)] = &[
    ("all", OptOutScope::All),
    ("marketing", OptOutScope::Marketing),
];

const BY_RECIPIENT_ONLY: &str = "The recipient opted out themselves. Only they can lift that, by \
                                 replying START. An entry of yours, if there was one, is removed.";

/// A recipient who opted out.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Suppression {
    /// Phone number, or the user id of a recipient who hides it.
    phone_number: String,
    /// What the recipient opted out of: `all` messages or `marketing` only.
    #[schema(format = "OptOutScope")]
    scope: &'static str,
    /// Reason for the opt-out, for your records.
    reason: Option<String>,
    /// Origin of the opt-out: `api`, `dashboard` or `operator`; `reply` or `channel` if the
    /// recipient chose it.
    #[schema(format = "OptOutSource")]
    source: String,
    /// Time of the opt-out.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
    /// With status 202: the instances and nodes that have not confirmed the opt-out yet.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    missing: Vec<String>,
}

impl From<opt_outs::Suppression> for Suppression {
    fn from(entry: opt_outs::Suppression) -> Self {
        Self {
            phone_number: entry.recipient.to_string(),
            scope: entry.scope.label(),
            reason: entry.reason,
            source: entry.source,
            created_at: ApiTime(entry.created_at),
            missing: Vec::new(),
        }
    }
}

request_body! {
    /// A recipient who opts out.
    #[derive(ToSchema)]
    #[schema(example = json!({ "phone_number": "+966507654321", "reason": "Asked by phone" }))]
    pub(crate) struct NewSuppression {
        /// Country (ISO 3166) of a `phone_number` without a country code. Default: the account's
        /// country.
        #[schema(value_type = Option<String>, example = "SA")]
        country: Option<Country>,
        /// Phone number, or the user id of a recipient who hides it.
        #[schema(value_type = String, example = "+966507654321")]
        phone_number: WrittenAddress,
        /// Reason for the opt-out, for your records.
        #[schema(value_type = Option<String>)]
        reason: Option<Text<0, MAX_REASON>>,
        /// What the recipient opts out of: `all` messages (default) or `marketing` only.
        #[schema(value_type = Option<String>, format = "OptOutScope", example = "all")]
        scope: Option<OptOutScope>,
    }
}

impl FromValue for OptOutScope {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        field::choice(SCOPES)(value)
    }
}

/// Lists recipients who opted out.
///
/// User ids come first, then phone numbers in descending order.
#[utoipa::path(
    get, path = "", operation_id = "list_suppressions", tag = "Suppressions",
    params(
        ("page" = Option<u64>, Query, description = "Page number, from 1"),
        ("per_page" = Option<u64>, Query, description = "Entries on a page: 50 by default, at most 200"),
        ("cursor" = Option<String>, Query, description = "The next_cursor of the previous page"),
    ),
    responses((status = 200, body = Data<Paged<Suppression>>, description = "A page of opt-outs."))
)]
pub(crate) async fn list_suppressions(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let parse = |key: &str| {
        Address::parse(key)
            .or_else(|_| format!("+{key}").parse())
            .ok()
    };
    let (query, below) = validate::query(url.uri(), |form| PageQuery::read_keyed(form, parse))?;
    let mut request = query.request();
    if below.is_some() {
        request.skip = 0;
    }
    let list = api.engine.opt_outs().list();
    let page = list.page(caller.account, below.as_ref(), request).await?;
    let entries = page.entries.into_iter().map(Suppression::from).collect();
    // Without the plus sign, which would arrive as a space if a client did not encode it.
    let next = page.next.map(|last| last.to_string().replace('+', ""));
    page::answer_keyed(&url, query, (entries, page.total), next)
}

/// Opts a recipient out.
///
/// After a 201 response, the recipient gets no more messages of the given `scope`. After a 202
/// response, the instances and nodes in `missing` may still send one.
#[utoipa::path(
    post, path = "", operation_id = "create_suppression", tag = "Suppressions",
    request_body = NewSuppression,
    responses(
        (status = 201, body = Data<Suppression>, description = "The opt-out is active."),
        (status = 202, body = Data<Suppression>, description = "The opt-out is stored. The instances and nodes in `missing` have not confirmed it yet.")
    )
)]
pub(crate) async fn create_suppression(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let country = send_common::default_country(&api, &caller).await?;
    let (body, mut report) = request.parse::<NewSuppression>()?;
    let recipient = field::read_chat(&body.phone_number.0, body.country.or(country));
    let recipient = recipient.and_then(storable);
    let recipient = report.check("phone_number", recipient);
    let warnings = report.into_warnings()?;
    let recipient = recipient.ok_or(ApiError::Internal)?;
    request
        .run_once(&api, &caller, async {
            let entry = opt_outs::Suppression {
                recipient: recipient.clone(),
                scope: body.scope.unwrap_or_default(),
                reason: body.reason.map(|reason| reason.0),
                source: caller.source().to_owned(),
                created_at: api.now(),
            };
            let barrier = api
                .engine
                .opt_outs()
                .suppress(caller.account, entry.clone())
                .await?;
            caller
                .audit(&api, "suppression.created", recipient.masked(), None)
                .await;
            let status = status(&barrier, StatusCode::CREATED);
            envelope::data(Suppression {
                missing: barrier.missing,
                ..Suppression::from(entry)
            })
            .status(status)
            .message("Recipient suppressed")
            .warnings(warnings)
            .answer()
        })
        .await
}

fn storable(address: Address) -> Result<Address, FieldError> {
    if address.is_group() {
        Err("must be a person: a group has no opt-outs.".into())
    } else {
        Ok(address)
    }
}

/// Returns the status `confirmed`, or 202 if some instances or nodes have not confirmed the change
/// yet.
pub(crate) const fn status(barrier: &Barrier, confirmed: StatusCode) -> StatusCode {
    if barrier.is_confirmed() {
        confirmed
    } else {
        StatusCode::ACCEPTED
    }
}

/// Removes an opt-out.
///
/// Removes your entry, and the recipient gets messages again. If they have also opted out
/// themselves, that stays, and the response is 409.
#[utoipa::path(
    delete, path = "/{phone}", operation_id = "delete_suppression", tag = "Suppressions",
    params(
        ("phone" = String, Path, description = "Phone number, with or without its +, or user id", example = "+966507654321"),
        ("country" = Option<String>, Query, description = "Country (ISO 3166) of a phone number without a country code. Default: the account's country"),
    ),
    responses((status = 200, body = Done, description = "The opt-out is removed."))
)]
pub(crate) async fn delete_suppression(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    PathParam(phone): PathParam,
    url: RequestUrl,
) -> HandlerResult {
    let country = send_common::default_country(&api, &caller).await?;
    let country = validate::query(url.uri(), |form| send_common::country(form, country))?;
    let recipient = field::stored_address(&phone, country).and_then(storable);
    let recipient = recipient.map_err(|error| ApiError::field("phone_number", error))?;
    let lifted = api
        .engine
        .opt_outs()
        .unsuppress(caller.account, &recipient, caller.source());
    match lifted.await? {
        Lifted::Yes => {}
        Lifted::NotFound => return Err(ApiError::NotFound),
        Lifted::ByRecipientOnly => return Err(ApiError::WrongState(BY_RECIPIENT_ONLY.into())),
    }
    caller
        .audit(&api, "suppression.deleted", recipient.masked(), None)
        .await;
    envelope::message_only("Suppression removed").answer()
}
