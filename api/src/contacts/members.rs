//! Routes that add contacts to a group, and remove them.

use axum::extract::{Request, State};
use zajil_actors::directory::Membership;
use zajil_contract::contacts::{
    AddToContactGroup, ClearContactGroup, ContactSelection, MembersChanged, RemoveFromContactGroup,
};
use zajil_contract::validate::field;
use zajil_contract::validate::typed::read_strictly;
use zajil_model::id::ContactId;
use zajil_model::phone::Phone;
use zajil_model::problem;

use super::groups::group_size;
use crate::accounts::country::default_country;
use crate::auth::{Authorized, Caller};
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn add_to_contact_group(
    State(api): State<ApiState>,
    caller: Authorized<AddToContactGroup>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<MembersChanged> {
    change(&api, &caller, &id, request, Membership::Join).await
}

pub(super) async fn remove_from_contact_group(
    State(api): State<ApiState>,
    caller: Authorized<RemoveFromContactGroup>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<MembersChanged> {
    change(&api, &caller, &id, request, Membership::Leave).await
}

pub(super) async fn clear_contact_group(
    State(api): State<ApiState>,
    caller: Authorized<ClearContactGroup>,
    PathParam(id): PathParam,
) -> HandlerResult<MembersChanged> {
    let group = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    let changed = api
        .engine
        .directory()
        .clear_group(caller.account, group)
        .await
        .inspect_err(|_| caller.may_have_changed())?;
    answer(&api, &caller, group, changed, Vec::new()).await
}

async fn change(
    api: &ApiState,
    caller: &Caller,
    id: &str,
    request: Request,
    membership: Membership,
) -> HandlerResult<MembersChanged> {
    let group = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    let (directory, account) = (api.engine.directory(), caller.account);
    let (ids, phones) = read(api, caller, request).await?;
    let mut given: Vec<_> = ids.iter().map(ToString::to_string).collect();
    given.extend(phones.iter().map(ToString::to_string));
    let mut contacts = directory.contacts_by_id(account, &ids).await?;
    contacts.extend(directory.contacts_by_phone(account, phones).await?);
    let (mut found, mut not_found) = (Vec::new(), Vec::new());
    for (contact, given) in contacts.into_iter().zip(given) {
        match contact {
            Some(contact) => found.push(contact.id),
            None => not_found.push(given),
        }
    }
    let changed = directory
        .change_members(account, group, found, membership)
        .await
        .inspect_err(|_| caller.may_have_changed())?;
    answer(api, caller, group, changed, not_found).await
}

async fn read(
    api: &ApiState,
    caller: &Caller,
    request: Request,
) -> Result<(Vec<ContactId>, Vec<Phone>), ApiError> {
    let request = WriteRequest::json(api, request, MAX_BODY).await?;
    let country = default_country(api, caller).await?;
    let (body, mut report) = request.read(read_strictly::<ContactSelection>)?;
    let (ids, mut phones) = (body.contact_ids.unwrap_or_default().0, Vec::new());
    for (at, written) in body.phone_numbers.unwrap_or_default().0.iter().enumerate() {
        let phone = field::read_phone(&written.0, body.country.or(country));
        phones.extend(report.check(&format!("phone_numbers.{at}"), phone));
    }
    report.into_warnings()?;
    if ids.is_empty() && phones.is_empty() {
        return Err(ApiError::field(
            "contact_ids",
            problem::required_unless("phone_numbers"),
        ));
    }
    Ok((ids, phones))
}

async fn answer(
    api: &ApiState,
    caller: &Caller,
    group: i64,
    changed: u64,
    not_found: Vec<String>,
) -> HandlerResult<MembersChanged> {
    caller.changed(group, Some(format!("{changed} contacts")));
    let size = group_size(api, caller, group).await?;
    let unknown = not_found.len();
    let warning = (unknown > 0).then(|| problem::contacts_unknown(unknown));
    envelope::data(MembersChanged {
        changed,
        not_found,
        size,
    })
    .message("Group updated successfully")
    .warnings(warning.into_iter().collect())
    .answer()
}
