//! Routes that list and name the groups of contacts.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::directory;

use super::MAX_WORDS;
use crate::auth::{Authorized, ContactsGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, Done, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::typed::request_body;
use crate::validate::values::Text;

/// A group of contacts that has a name.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ContactGroup {
    /// The `group_id` of its contacts.
    id: i64,
    /// Unique in the account.
    name: String,
}

request_body! {
    /// The name of a group.
    #[derive(ToSchema)]
    #[schema(example = json!({ "name": "Regulars" }))]
    pub(crate) struct ContactGroupName {
        /// Unique in the account, and not a number.
        #[schema(value_type = String)]
        name: Text<1, MAX_WORDS>,
    }
}

/// Lists the named groups, in the order of their names.
#[utoipa::path(
    get,
    path = "",
    operation_id = "list_contact_groups",
    tag = "Contacts",
    responses((status = 200, body = Data<Vec<ContactGroup>>, description = "At most 1,000 groups."))
)]
pub(crate) async fn list_contact_groups(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
) -> HandlerResult {
    let groups = api
        .engine
        .directory()
        .contact_groups(caller.account)
        .await?;
    envelope::data(
        groups
            .into_iter()
            .map(ContactGroup::from)
            .collect::<Vec<_>>(),
    )
    .answer()
}

/// Creates a group.
///
/// Give its id to contacts as their `group_id`.
#[utoipa::path(
    post,
    path = "",
    operation_id = "create_contact_group",
    tag = "Contacts",
    request_body = ContactGroupName,
    responses((status = 201, body = Data<ContactGroup>, description = "The new group."))
)]
pub(crate) async fn create_contact_group(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (name, warnings) = read(&request)?;
    request
        .run_once(&api, &caller, async {
            let group = api
                .engine
                .directory()
                .name_contact_group(caller.account, None, name)
                .await?;
            envelope::data(ContactGroup::from(group))
                .status(StatusCode::CREATED)
                .message("Group created successfully")
                .warnings(warnings)
                .answer()
        })
        .await
}

/// Renames a group, or names an id of your choice.
#[utoipa::path(
    put,
    path = "/{id}",
    operation_id = "name_contact_group",
    tag = "Contacts",
    params(("id" = i64, Path, description = "The id of the group", example = 5)),
    request_body(content = ContactGroupName, example = json!({ "name": "Newsletter" })),
    responses((status = 200, body = Data<ContactGroup>, description = "The group."))
)]
pub(crate) async fn name_contact_group(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let id = id.parse().map_err(|_| ApiError::NotFound)?;
    let (name, warnings) = read(&WriteRequest::json(&api, request, MAX_BODY).await?)?;
    let group = api
        .engine
        .directory()
        .name_contact_group(caller.account, Some(id), name)
        .await?;
    envelope::data(ContactGroup::from(group))
        .message("Group updated successfully")
        .warnings(warnings)
        .answer()
}

/// Deletes the name of a group.
///
/// Its contacts stay, and keep their `group_id`.
#[utoipa::path(
    delete,
    path = "/{id}",
    operation_id = "delete_contact_group",
    tag = "Contacts",
    params(("id" = i64, Path, description = "The id of the group", example = 5)),
    responses((status = 200, body = Done, description = "The name is deleted."))
)]
pub(crate) async fn delete_contact_group(
    State(api): State<ApiState>,
    caller: Authorized<ContactsGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let id = id.parse().map_err(|_| ApiError::NotFound)?;
    api.engine
        .directory()
        .delete_group_name(caller.account, id)
        .await?;
    envelope::message_only("Group deleted successfully").answer()
}

fn read(request: &WriteRequest) -> Result<(String, Vec<String>), ApiError> {
    let (body, report) = request.parse::<ContactGroupName>()?;
    let (name, warnings) = (body.name.0.trim(), report.into_warnings()?);
    if name.is_empty() || name.parse::<i64>().is_ok() {
        return Err(ApiError::field(
            "name",
            "must have a letter, so that it is not taken for an id.",
        ));
    }
    Ok((name.to_owned(), warnings))
}

impl From<directory::ContactGroup> for ContactGroup {
    fn from(directory::ContactGroup { id, name }: directory::ContactGroup) -> Self {
        Self { id, name }
    }
}
