//! Routes that read the groups of a linked phone.

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use zajil_contract::linked_phones::{GetGroup, Group, ListGroups};
use zajil_model::address::Address;
use zajil_transport::device::DeviceCall;

use crate::auth::Authorized;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::instances::lookup::find;
use crate::request::PathParam;
use crate::state::ApiState;

pub(super) async fn list_groups(
    State(api): State<ApiState>,
    caller: Authorized<ListGroups>,
    PathParam(named): PathParam,
) -> HandlerResult<Vec<Group>> {
    let instance = find(&api, &caller, &named).await?;
    let answer = api
        .engine
        .instances()
        .call_device(&instance, DeviceCall::Groups)
        .await?;
    envelope::data(
        answer
            .groups
            .into_iter()
            .map(Group::from)
            .collect::<Vec<_>>(),
    )
    .answer()
}

pub(super) async fn get_group(
    State(api): State<ApiState>,
    caller: Authorized<GetGroup>,
    path: Result<Path<(String, String)>, PathRejection>,
) -> HandlerResult<Group> {
    let Path((named, group)) = path.map_err(|_| ApiError::NOT_FOUND)?;
    let instance = find(&api, &caller, &named).await?;
    let Some(Address::User(id)) = group.parse().ok().filter(Address::is_group) else {
        return Err(ApiError::NOT_FOUND);
    };
    let mut answer = api
        .engine
        .instances()
        .call_device(&instance, DeviceCall::Group(id))
        .await?;
    envelope::data(Group::from(answer.groups.pop().ok_or(ApiError::NOT_FOUND)?)).answer()
}
