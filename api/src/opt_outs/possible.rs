//! Routes that list, confirm and dismiss possible opt-outs.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::opt_outs;
use zajil_contract::opt_outs::{
    ConfirmPossibleOptOut, ConfirmedOptOut, DismissPossibleOptOut, DismissedOptOut,
    ListPossibleOptOuts, OptOutDecision, PossibleOptOut,
};
use zajil_contract::page::Paged;
use zajil_contract::time::ApiTime;
use zajil_contract::validate::field;
use zajil_contract::validate::typed::read_strictly;
use zajil_model::address::Address;
use zajil_model::phone::Country;
use zajil_model::problem;
use zajil_model::suppression::Decision;

use super::{cursor_key, read_page};
use crate::accounts::country::default_country;
use crate::auth::{Authorized, Caller};
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult, status};
use crate::error::ApiError;
use crate::page;
use crate::request::{RequestUrl, WriteRequest};
use crate::state::ApiState;

pub(crate) async fn of_person(
    api: &ApiState,
    caller: &Caller,
    address: &Address,
) -> Result<Option<PossibleOptOut>, ApiError> {
    let found = api.engine.opt_outs().possible(caller.account, address);
    Ok(found.await?.map(|possible| show(caller, possible)))
}

pub(super) async fn list_possible_opt_outs(
    State(api): State<ApiState>,
    caller: Authorized<ListPossibleOptOuts>,
    url: RequestUrl,
) -> HandlerResult<Paged<PossibleOptOut>> {
    let (query, below, request) = read_page(&url)?;
    let opt_outs = api.engine.opt_outs();
    let page = opt_outs
        .possible_page(caller.account, below.as_ref(), request)
        .await?;
    let entries = page.entries.into_iter().map(|entry| show(&caller, entry));
    let next = page.next.as_ref().map(cursor_key);
    page::answer_keyed(&url, query, (entries.collect(), page.total), next)
}

pub(super) async fn confirm_possible_opt_out(
    State(api): State<ApiState>,
    caller: Authorized<ConfirmPossibleOptOut>,
    request: Request,
) -> HandlerResult<OptOutDecision> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.read(read_strictly::<ConfirmedOptOut>)?;
    report.into_warnings()?;
    let decision = Decision::Confirm(body.scope.unwrap_or_default());
    let work = decide(&api, &caller, &body.phone_number.0, body.country, decision);
    request.run_once(&api, &caller, Box::pin(work)).await
}

pub(super) async fn dismiss_possible_opt_out(
    State(api): State<ApiState>,
    caller: Authorized<DismissPossibleOptOut>,
    request: Request,
) -> HandlerResult<OptOutDecision> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.read(read_strictly::<DismissedOptOut>)?;
    report.into_warnings()?;
    let work = decide(
        &api,
        &caller,
        &body.phone_number.0,
        body.country,
        Decision::Dismiss,
    );
    request.run_once(&api, &caller, Box::pin(work)).await
}

async fn decide(
    api: &ApiState,
    caller: &Caller,
    written: &str,
    country: Option<Country>,
    decision: Decision,
) -> HandlerResult<OptOutDecision> {
    let country = country.or(default_country(api, caller).await?);
    let address = field::stored_address(written, country);
    let address = address.map_err(|error| ApiError::field("phone_number", error))?;
    caller.intends(api, None, address.masked()).await?;
    let opt_outs = api.engine.opt_outs();
    let decided = opt_outs.decide(caller.account, &address, decision, caller.source());
    let barrier = decided.await?.ok_or(problem::decided_already())?;
    if let Decision::Confirm(scope) = decision {
        caller.changed(address.masked(), Some(scope.label().into()));
    }
    let status = status(&barrier, StatusCode::OK);
    let decided = OptOutDecision {
        phone_number: address.to_string(),
        missing: barrier.missing,
    };
    envelope::data(decided).status(status).answer()
}

fn show(caller: &Caller, possible: opt_outs::PossibleOptOut) -> PossibleOptOut {
    let reply = possible
        .reply
        .filter(|reply| caller.may_use(reply.instance));
    PossibleOptOut {
        phone_number: possible.recipient.to_string(),
        message_id: reply.as_ref().map(|reply| reply.id.get()),
        message_type: reply.as_ref().map(|reply| reply.message.kind.clone()),
        text: reply.and_then(|reply| reply.message.text).map(String::from),
        written_at: ApiTime(possible.written_at),
        stops_marketing: possible.stops_marketing,
    }
}
