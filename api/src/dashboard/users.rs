//! Routes that list, create, change and remove the users of an account.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::directory::{self, Role, User, check_user};
use zajil_model::id::UserId;

use super::login::MAX_CREDENTIAL;
use crate::api_time::ApiTime;
use crate::auth::{AnyKeyGrant, Authorized, Caller, Identity};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, Done, HandlerResult};
use crate::error::ApiError;
use crate::json::JsonValue;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::typed::{FromValue, read_strictly, request_body};
use crate::validate::values::Text;
use crate::validate::{FieldError, field};

/// A person who signs in.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct AccountUser {
    /// Id of the user.
    id: u64,
    /// Id of the account.
    account_id: u64,
    /// Email address with which the user signs in.
    email: String,
    /// Name of the user.
    name: String,
    /// What the user may do.
    #[schema(format = "Role")]
    role: &'static str,
    /// Whether the user cannot sign in.
    disabled: bool,
    /// Whether the user may see the cluster.
    operator: bool,
    /// Time at which the user was created.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
}

request_body! {
    /// A user to create.
    #[derive(ToSchema)]
    #[schema(example = json!({ "email": "sara@example.com", "password": "a long password", "role": "sender" }))]
    pub(crate) struct NewUser {
        /// Email address with which the user signs in.
        #[schema(value_type = String)]
        email: Text<1, MAX_CREDENTIAL>,
        /// At least 8 characters.
        #[schema(value_type = String)]
        password: Text<1, MAX_CREDENTIAL>,
        /// Name of the user. Default: the email address.
        #[schema(value_type = Option<String>)]
        name: Option<Text<1, MAX_CREDENTIAL>>,
        /// What the user may do. Default: `viewer`.
        #[schema(value_type = Option<String>, format = "Role")]
        role: Option<Role>,
    }
}

request_body! {
    /// Fields of a user to change.
    #[derive(ToSchema)]
    #[schema(example = json!({ "role": "viewer" }))]
    pub(crate) struct UserChange {
        /// Name of the user.
        #[schema(value_type = Option<String>)]
        name: Option<Text<1, MAX_CREDENTIAL>>,
        /// Applies from the next request of the user.
        #[schema(value_type = Option<String>, format = "Role")]
        role: Option<Role>,
        /// `true` ends the sessions of the user, and refuses their logins.
        disabled: Option<bool>,
        /// Whether the user may see the cluster. This needs the operator's token. A password that an
        /// admin resets sets it to `false`.
        operator: Option<bool>,
        /// Resets the password, and ends the sessions of the user.
        #[schema(value_type = Option<String>)]
        password: Option<Text<1, MAX_CREDENTIAL>>,
    }
}

/// Lists the users of the account, oldest first.
#[utoipa::path(
    get, path = "/users", operation_id = "list_users", tag = "Users",
    responses((status = 200, body = Data<Vec<AccountUser>>, description = "All users."))
)]
pub(crate) async fn list_users(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
) -> HandlerResult {
    let users = api.engine.directory().users(caller.account).await?;
    envelope::data(Vec::from_iter(users.into_iter().map(AccountUser::from))).answer()
}

/// Creates a user.
#[utoipa::path(
    post, path = "/users", operation_id = "create_user", tag = "Users", request_body = NewUser,
    responses((status = 201, body = Data<AccountUser>, description = "The new user."))
)]
pub(crate) async fn create_user(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.read(read_strictly::<NewUser>)?;
    report.add_directory_errors(check_user(&body.email.0, None, &body.password.0));
    report.into_warnings()?;
    let name = &body.name.as_ref().unwrap_or(&body.email).0;
    let role = body.role.unwrap_or(Role::Viewer);
    create(&api, &caller, (&body.email.0, name), &body.password.0, role)
        .await?
        .answer()
}

pub(crate) async fn create(
    api: &ApiState,
    caller: &Caller,
    (email, name): (&str, &str),
    password: &str,
    role: Role,
) -> Result<Data<AccountUser>, ApiError> {
    if role != Role::Admin {}
    let user = api
        .engine
        .directory()
        .create_user(caller.account, email, name, password, role)
        .await?;
    caller
        .audit(
            api,
            "user.created",
            &user.email,
            Some(format!("role {}", role.label())),
        )
        .await;
    Ok(envelope::data(user.into())
        .status(StatusCode::CREATED)
        .message("User created successfully"))
}

/// Changes or disables a user, or resets their password.
///
/// Of yourself, you can change only the name here.
#[utoipa::path(
    patch, path = "/users/{id}", operation_id = "update_user", tag = "Users",
    params(("id" = u64, Path, description = "The id of the user")), request_body = UserChange,
    responses((status = 200, body = Data<AccountUser>, description = "The user."))
)]
pub(crate) async fn update_user(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let id: UserId = id.parse().map_err(|_| ApiError::NotFound)?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.read(read_strictly::<UserChange>)?;
    report.into_warnings()?;
    let loses_rights = body.disabled == Some(true) || body.role.is_some_and(|it| it != Role::Admin);
    if loses_rights || body.password.is_some() {
        refuse_self(&caller, id)?;
    }
    let operator = match (&caller.identity, body.operator) {
        (Identity::Operator, mark) => mark,
        (_, Some(_)) => return Err(ApiError::NoOperator),
        // Otherwise, an admin could sign in as an operator.
        (_, None) => body.password.as_ref().map(|_| false),
    };
    let change = directory::UserChange {
        operator,
        name: body.name.as_ref().map(|it| it.0.as_str()),
        role: body.role,
        disabled: body.disabled,
        password: body.password.as_ref().map(|it| it.0.as_str()),
    };
    let user = api
        .engine
        .directory()
        .change_user(caller.account, id, change)
        .await?;
    let lines = [
        body.operator
            .map(|is| ("user.updated", Some(format!("operator {is}")))),
        change
            .name
            .map(|name| ("user.updated", Some(format!("name {name}")))),
        change
            .role
            .map(|role| ("user.updated", Some(format!("role {}", role.label())))),
        change
            .disabled
            .map(|is| (if is { "user.disabled" } else { "user.enabled" }, None)),
        change.password.map(|_| ("user.password_reset", None)),
    ];
    for (action, detail) in lines.into_iter().flatten() {
        caller.audit(&api, action, &user.email, detail).await;
    }
    let warnings = if loses_rights {
        valid_keys(&api, &user).await?
    } else {
        Vec::new()
    };
    envelope::data(AccountUser::from(user))
        .message("User updated successfully")
        .warnings(warnings)
        .answer()
}

/// Removes a user, and ends their sessions.
///
/// API keys that they have created stay valid. `warnings` names them.
#[utoipa::path(
    delete, path = "/users/{id}", operation_id = "delete_user", tag = "Users",
    params(("id" = u64, Path, description = "The id of the user")),
    responses((status = 200, body = Done, description = "The user is removed."))
)]
pub(crate) async fn delete_user(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let id: UserId = id.parse().map_err(|_| ApiError::NotFound)?;
    refuse_self(&caller, id)?;
    let user = api
        .engine
        .directory()
        .remove_user(caller.account, id)
        .await?;
    caller.audit(&api, "user.removed", &user.email, None).await;
    envelope::message_only("User removed")
        .warnings(valid_keys(&api, &user).await?)
        .answer()
}

/// So an account keeps an admin, and a session is not enough to replace its own password.
fn refuse_self(caller: &Caller, id: UserId) -> Result<(), ApiError> {
    let remedy =
        "Ask another admin to change your access. For your password, use POST /auth/password.";
    match &caller.identity {
        Identity::User(own, _) if own.user.id == id => Err(ApiError::WrongState(remedy.into())),
        _ => Ok(()),
    }
}

async fn valid_keys(api: &ApiState, user: &User) -> Result<Vec<String>, ApiError> {
    let keys = api.engine.directory().keys(user.account).await?.into_iter();
    let own = keys.filter(|key| key.user == Some(user.id) && key.revoked_at.is_none());
    Ok(own
        .map(|key| {
            format!(
                "This user created the API key {} ({}). Rotate or revoke it.",
                key.id, key.name
            )
        })
        .collect())
}

impl From<User> for AccountUser {
    fn from(user: User) -> Self {
        Self {
            id: user.id.get(),
            account_id: user.account.get(),
            email: user.email,
            name: user.name,
            role: user.role.label(),
            disabled: user.disabled,
            operator: user.operator,
            created_at: ApiTime(user.created_at),
        }
    }
}

impl FromValue for Role {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let word = field::any_text(value)?;
        let role = Self::ALL.into_iter().find(|role| role.label() == word);
        role.ok_or_else(|| "must be one of: admin, sender, viewer.".into())
    }
}
