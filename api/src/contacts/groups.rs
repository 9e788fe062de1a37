//! Routes that list and name the groups of contacts.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::directory;
use zajil_contract::contacts::{
    ContactGroup, ContactGroupName, CreateContactGroup, DeleteContactGroup, ListContactGroups,
    NameContactGroup,
};
use zajil_contract::route::Nothing;
use zajil_model::problem::{self, Problem};

use crate::auth::{Authorized, Caller};
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn list_contact_groups(
    State(api): State<ApiState>,
    caller: Authorized<ListContactGroups>,
) -> HandlerResult<Vec<ContactGroup>> {
    let groups = api
        .engine
        .directory()
        .contact_groups(caller.account)
        .await?;
    let ids = groups.iter().map(|group| group.id).collect();
    let sizes = api
        .engine
        .directory()
        .group_sizes(caller.account, ids)
        .await?;
    let show = |group: directory::ContactGroup| {
        let size = sizes.get(&group.id).copied();
        show_contact_group(group, size)
    };
    envelope::data(groups.into_iter().map(show).collect::<Vec<_>>()).answer()
}

pub(super) async fn create_contact_group(
    State(api): State<ApiState>,
    caller: Authorized<CreateContactGroup>,
    request: Request,
) -> HandlerResult<ContactGroup> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (name, warnings) = read(&request)?;
    request
        .run_once(&api, &caller, async {
            let group = api
                .engine
                .directory()
                .name_contact_group(caller.account, None, name)
                .await?;
            caller.changed(group.id, None);
            envelope::data(show_contact_group(group, Some(0)))
                .status(StatusCode::CREATED)
                .message("Group created successfully")
                .warnings(warnings)
                .answer()
        })
        .await
}

pub(super) async fn name_contact_group(
    State(api): State<ApiState>,
    caller: Authorized<NameContactGroup>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<ContactGroup> {
    let id = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    let (name, warnings) = read(&WriteRequest::json(&api, request, MAX_BODY).await?)?;
    let group = api
        .engine
        .directory()
        .name_contact_group(caller.account, Some(id), name)
        .await?;
    caller.changed(id, None);
    envelope::data(show_contact_group(
        group,
        group_size(&api, &caller, id).await?,
    ))
    .message("Group updated successfully")
    .warnings(warnings)
    .answer()
}

pub(super) async fn delete_contact_group(
    State(api): State<ApiState>,
    caller: Authorized<DeleteContactGroup>,
    PathParam(id): PathParam,
) -> HandlerResult<Nothing> {
    let id = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    api.engine
        .directory()
        .delete_group_name(caller.account, id)
        .await?;
    envelope::message_only("Group deleted successfully").answer()
}

pub(super) async fn group_size(
    api: &ApiState,
    caller: &Caller,
    group: i64,
) -> Result<Option<u64>, ApiError> {
    let sizes = api
        .engine
        .directory()
        .group_sizes(caller.account, vec![group]);
    Ok(sizes.await?.remove(&group))
}

fn read(request: &WriteRequest) -> Result<(String, Vec<Problem>), ApiError> {
    let (body, report) = request.parse::<ContactGroupName>()?;
    let (name, warnings) = (body.name.0.trim(), report.into_warnings()?);
    if name.is_empty() || name.parse::<i64>().is_ok() {
        return Err(ApiError::field("name", problem::letter_needed()));
    }
    Ok((name.to_owned(), warnings))
}

fn show_contact_group(
    directory::ContactGroup { id, name }: directory::ContactGroup,
    size: Option<u64>,
) -> ContactGroup {
    ContactGroup { id, name, size }
}
