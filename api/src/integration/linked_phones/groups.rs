//! Routes that read the groups of a linked phone.

use axum::extract::rejection::PathRejection;
use axum::extract::{Path, State};
use serde::Serialize;
use utoipa::ToSchema;
use zajil_model::address::Address;
use zajil_transport::device::{self, DeviceCall};

use crate::auth::{Authorized, ReadGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::find;
use crate::request::PathParam;
use crate::state::ApiState;

/// A WhatsApp group.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Group {
    /// Id of the group, for `recipient`.
    #[schema(example = "120363000000000001@g.us")]
    id: String,
    /// Name of the group.
    name: String,
    /// Number of members.
    size: u32,
    /// `false` if only admins may write, and the number is none.
    can_send: bool,
    /// The members. A list of groups leaves them out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    participants: Vec<Participant>,
}

/// A member of a group.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Participant {
    /// Phone number in E.164 format, unless the person hides it.
    phone_number: Option<String>,
    /// Hidden id, if known.
    user_id: Option<String>,
    /// Whether the person is an admin of the group.
    admin: bool,
}

/// Lists the groups that a linked phone is in.
///
/// The instance needs the channel `web`: others refuse this with `unsupported_by_channel`.
#[utoipa::path(
    get, path = "/{instance}/groups", operation_id = "list_groups", tag = "Instances",
    params(("instance" = String, Path, description = "Id or name of the instance")),
    responses((status = 200, body = Data<Vec<Group>>, description = "All groups."))
)]
pub(crate) async fn list_groups(
    State(api): State<ApiState>,
    caller: Authorized<ReadGrant>,
    PathParam(named): PathParam,
) -> HandlerResult {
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

/// Shows a group with its members.
///
/// The instance needs the channel `web`: others refuse this with `unsupported_by_channel`.
#[utoipa::path(
    get, path = "/{instance}/groups/{group}", operation_id = "get_group", tag = "Instances",
    params(
        ("instance" = String, Path, description = "Id or name of the instance"),
        ("group" = String, Path, description = "Id of the group"),
    ),
    responses((status = 200, body = Data<Group>, description = "The group."))
)]
pub(crate) async fn get_group(
    State(api): State<ApiState>,
    caller: Authorized<ReadGrant>,
    path: Result<Path<(String, String)>, PathRejection>,
) -> HandlerResult {
    let Path((named, group)) = path.map_err(|_| ApiError::NotFound)?;
    let instance = find(&api, &caller, &named).await?;
    let Some(Address::User(id)) = group.parse().ok().filter(Address::is_group) else {
        return Err(ApiError::NotFound);
    };
    let mut answer = api
        .engine
        .instances()
        .call_device(&instance, DeviceCall::Group(id))
        .await?;
    envelope::data(Group::from(answer.groups.pop().ok_or(ApiError::NotFound)?)).answer()
}

impl From<device::Group> for Group {
    fn from(group: device::Group) -> Self {
        let shown = |member: device::Participant| Participant {
            phone_number: member.person.phone.map(|phone| phone.to_string()),
            user_id: member.person.user.map(|id| id.to_string()),
            admin: member.is_admin,
        };
        Self {
            id: group.id.to_string(),
            name: group.name,
            size: group.size,
            can_send: group.can_send,
            participants: group.participants.into_iter().map(shown).collect(),
        }
    }
}
