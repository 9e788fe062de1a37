//! Route that erases a person.

use axum::extract::State;
use http::StatusCode;
use zajil_contract::people::{ErasePerson, Erasure};
use zajil_contract::time::ApiTime;

use super::named_person;
use crate::auth::Authorized;
use crate::envelope::{self, HandlerResult, status};
use crate::request::{PathParam, RequestUrl};
use crate::state::ApiState;

pub(super) async fn erase_person(
    State(api): State<ApiState>,
    caller: Authorized<ErasePerson>,
    PathParam(address): PathParam,
    url: RequestUrl,
) -> HandlerResult<Erasure> {
    let (account, address) = (
        caller.account,
        named_person(&api, &caller, &address, &url).await?,
    );
    let opt_outs = api
        .engine
        .opt_outs()
        .list()
        .entries(account, &address)
        .await?;
    caller.intends(&api, None, address.masked()).await?;
    let erased = api
        .engine
        .people()
        .erase(account, &address, caller.source(), None)
        .await?;
    let mut detail = format!("{} outbound, {} inbound", erased.outbound, erased.inbound);
    if !erased.barrier.is_confirmed() {
        detail.push_str("; not finished everywhere");
    }
    caller.changed(address.masked(), Some(detail));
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
