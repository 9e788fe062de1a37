//! Routes that list, create and remove opt-outs of recipients.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::directory::PageRequest;
use zajil_actors::opt_outs::{self, Lifted};
use zajil_contract::opt_outs::{
    CreateSuppression, DeleteSuppression, ListSuppressions, NewSuppression, Suppression,
};
use zajil_contract::page::Paged;
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_contract::validate::field;
use zajil_model::address::Address;
use zajil_model::problem::{self, Problem};

use crate::accounts::country::{self, default_country};
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult, status};
use crate::error::ApiError;
use crate::page::{self, PageQuery};
use crate::request::{PathParam, RequestUrl, WriteRequest};
use crate::router::Router;
use crate::state::ApiState;
use crate::validate;

mod import;
pub(crate) mod possible;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(list_suppressions);
    router.serve(create_suppression);
    router.serve(delete_suppression);
    router.serve(import::import_suppressions);
    router.serve(import::preview_suppression_import);
    router.serve(possible::list_possible_opt_outs);
    router.serve(possible::confirm_possible_opt_out);
    router.serve(possible::dismiss_possible_opt_out);
}

pub(crate) fn show_opt_out(entry: opt_outs::Suppression) -> Suppression {
    Suppression {
        phone_number: entry.recipient.to_string(),
        scope: entry.scope.into(),
        reason: entry.reason,
        source: entry.source.as_str().into(),
        created_at: ApiTime(entry.created_at),
        missing: Vec::new(),
    }
}

async fn list_suppressions(
    State(api): State<ApiState>,
    caller: Authorized<ListSuppressions>,
    url: RequestUrl,
) -> HandlerResult<Paged<Suppression>> {
    let (query, below, request) = read_page(&url)?;
    let list = api.engine.opt_outs().list();
    let page = list.page(caller.account, below.as_ref(), request).await?;
    let entries = page.entries.into_iter().map(show_opt_out).collect();
    page::answer_keyed(
        &url,
        query,
        (entries, page.total),
        page.next.as_ref().map(cursor_key),
    )
}

/// Also returns the address below which the page begins.
fn read_page(url: &RequestUrl) -> Result<(PageQuery, Option<Address>, PageRequest), ApiError> {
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
    Ok((query, below, request))
}

/// Without the plus sign, which would arrive as a space if a client did not encode it.
fn cursor_key(last: &Address) -> String {
    last.to_string().replace('+', "")
}

async fn create_suppression(
    State(api): State<ApiState>,
    caller: Authorized<CreateSuppression>,
    request: Request,
) -> HandlerResult<Suppression> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let country = default_country(&api, &caller).await?;
    let (body, mut report) = request.parse::<NewSuppression>()?;
    let recipient = field::read_chat(&body.phone_number.0, body.country.or(country));
    let recipient = recipient.and_then(storable);
    let recipient = report.check("phone_number", recipient);
    let warnings = report.into_warnings()?;
    let recipient = recipient.ok_or(ApiError::INTERNAL)?;
    request
        .run_once(&api, &caller, async {
            caller.intends(&api, None, recipient.masked()).await?;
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
            let status = status(&barrier, StatusCode::CREATED);
            envelope::data(Suppression {
                missing: barrier.missing,
                ..show_opt_out(entry)
            })
            .status(status)
            .message("Recipient suppressed")
            .warnings(warnings)
            .answer()
        })
        .await
}

fn storable(address: Address) -> Result<Address, Problem> {
    if address.is_group() {
        Err(problem::group_has_no_opt_out())
    } else {
        Ok(address)
    }
}

async fn delete_suppression(
    State(api): State<ApiState>,
    caller: Authorized<DeleteSuppression>,
    PathParam(phone): PathParam,
    url: RequestUrl,
) -> HandlerResult<Nothing> {
    let country = default_country(&api, &caller).await?;
    let country = validate::query(url.uri(), |form| country::country(form, country))?;
    let recipient = field::stored_address(&phone, country).and_then(storable);
    let recipient = recipient.map_err(|error| ApiError::field("phone_number", error))?;
    caller.intends(&api, None, recipient.masked()).await?;
    let lifted = api
        .engine
        .opt_outs()
        .unsuppress(caller.account, &recipient, caller.source());
    match lifted.await? {
        Lifted::Yes => {}
        Lifted::NotFound => {
            let found = possible::of_person(&api, &caller, &recipient).await?;
            return Err(match found {
                Some(_) => problem::only_possible_opt_out().into(),
                None => ApiError::NOT_FOUND,
            });
        }
        Lifted::Partly => {
            caller.changed(
                recipient.masked(),
                Some("their own opt-out stays".to_owned()),
            );
            return Err(problem::own_opt_out().into());
        }
        Lifted::ByRecipientOnly => return Err(problem::own_opt_out().into()),
    }
    envelope::message_only("Suppression removed").answer()
}
