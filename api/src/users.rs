//! Routes that list, create, change and remove the users of an account.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::directory::{self, ApiKey, User, check_user};
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_contract::users::{
    AccountUser, CreateUser, DeleteUser, ListUsers, NewUser, UpdateUser, UserChange,
};
use zajil_contract::validate::typed::read_strictly;
use zajil_contract::words::AuditAction;
use zajil_model::access::Role;
use zajil_model::access::password::is_easy_to_guess;
use zajil_model::id::UserId;
use zajil_model::problem::{self, Problem};

use crate::auth::{Authorized, Caller, Identity};
use crate::body::MAX_BODY;
use crate::envelope::Success;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::router::Router;
use crate::state::ApiState;
use crate::validate::field_errors;

pub(crate) mod sessions;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(sessions::login);
    router.serve(sessions::change_password);
    router.serve(sessions::logout);
    router.serve(sessions::signed_in);
    router.serve(list_users);
    router.serve(create_user);
    router.serve(update_user);
    router.serve(delete_user);
}

async fn list_users(
    State(api): State<ApiState>,
    caller: Authorized<ListUsers>,
) -> HandlerResult<Vec<AccountUser>> {
    let users = api.engine.directory().users(caller.account).await?;
    envelope::data(Vec::from_iter(users.into_iter().map(show_user))).answer()
}

async fn create_user(
    State(api): State<ApiState>,
    caller: Authorized<CreateUser>,
    request: Request,
) -> HandlerResult<AccountUser> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.read(read_strictly::<NewUser>)?;
    report.add_model_errors(field_errors(check_user(
        &body.email.0,
        None,
        &body.password.0,
    )));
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
) -> Result<Success<AccountUser>, ApiError> {
    let user = api
        .engine
        .directory()
        .create_user(caller.account, email, name, password, role)
        .await?;
    caller.changed(&user.email, Some(format!("role {}", role.label())));
    Ok(envelope::data(show_user(user))
        .status(StatusCode::CREATED)
        .warnings(password_warnings(password, email))
        .message("User created successfully"))
}

async fn update_user(
    State(api): State<ApiState>,
    caller: Authorized<UpdateUser>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<AccountUser> {
    let id: UserId = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.read(read_strictly::<UserChange>)?;
    report.into_warnings()?;
    let loses_rights =
        body.disabled == Some(true) || body.role.is_some_and(|role| role != Role::Admin);
    if loses_rights || body.password.is_some() {
        refuse_self(&caller, id)?;
    }
    let operator = match (&caller.identity, body.operator) {
        (Identity::Operator, mark) => mark,
        (_, Some(_)) => return Err(problem::operators_only().into()),
        // Otherwise, an admin could sign in as an operator.
        (_, None) => body.password.as_ref().map(|_| false),
    };
    let change = directory::UserChange {
        operator,
        name: body.name.as_ref().map(|name| name.0.as_str()),
        role: body.role,
        disabled: body.disabled,
        password: body.password.as_ref().map(|password| password.0.as_str()),
    };
    let user = api
        .engine
        .directory()
        .change_user(caller.account, id, change)
        .await?;
    caller.unchanged();
    let updates = [
        body.operator.map(|is| format!("operator {is}")),
        change.name.map(|name| format!("name {name}")),
        change.role.map(|role| format!("role {}", role.label())),
    ];
    for detail in updates.into_iter().flatten() {
        caller.changed_as(AuditAction::UserUpdated, &user.email, Some(detail));
    }
    match change.disabled {
        Some(true) => caller.changed_as(AuditAction::UserDisabled, &user.email, None),
        Some(false) => caller.changed_as(AuditAction::UserEnabled, &user.email, None),
        None => {}
    }
    if change.password.is_some() {
        caller.changed_as(AuditAction::UserPasswordReset, &user.email, None);
    }
    let mut warnings = Vec::new();
    if let Some(password) = change.password {
        warnings = password_warnings(password, &user.email);
    }
    if loses_rights {
        warnings.extend(valid_keys(&api, &user).await?);
    }
    envelope::data(show_user(user))
        .message("User updated successfully")
        .warnings(warnings)
        .answer()
}

async fn delete_user(
    State(api): State<ApiState>,
    caller: Authorized<DeleteUser>,
    PathParam(id): PathParam,
) -> HandlerResult<Nothing> {
    let id: UserId = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    refuse_self(&caller, id)?;
    let user = api
        .engine
        .directory()
        .remove_user(caller.account, id)
        .await
        .map_err(|error| caller.doubting(error))?;
    caller.changed(&user.email, None);
    envelope::message_only("User removed")
        .warnings(valid_keys(&api, &user).await?)
        .answer()
}

/// So an account keeps an admin, and a session is not enough to replace its own password.
fn refuse_self(caller: &Caller, id: UserId) -> Result<(), ApiError> {
    match &caller.identity {
        Identity::User(own, _) if own.user.id == id => Err(problem::own_access().into()),
        _ => Ok(()),
    }
}

/// Returns a warning for each key whose secret the user has seen.
async fn valid_keys(api: &ApiState, user: &User) -> Result<Vec<Problem>, ApiError> {
    let keys = api.engine.directory().keys(user.account).await?.into_iter();
    let (account, user) = (user.account, Some(user.id));
    let seen = keys.filter(|key| key.user == user || key.rotated_by.contains(&user));
    let valid = seen.filter(|key| key.revoked_at.is_none());
    let warning = |ApiKey { id, name, .. }| problem::key_stays_valid(id, name, account);
    Ok(valid.map(warning).collect())
}

/// Programs of earlier versions may set such passwords, so only the console refuses them.
fn password_warnings(password: &str, email: &str) -> Vec<Problem> {
    Vec::from_iter(is_easy_to_guess(password, email).then_some(problem::password_weak()))
}

pub(crate) fn show_user(user: User) -> AccountUser {
    AccountUser {
        id: user.id.get(),
        account_id: user.account.get(),
        email: user.email,
        name: user.name,
        role: user.role.into(),
        disabled: user.disabled,
        operator: user.operator,
        created_at: ApiTime(user.created_at),
    }
}
