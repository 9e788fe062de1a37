//! Routes that list, create, change and remove the users of an account.

use zajil_actors::directory::{self, ApiKey, User, check_user};
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_contract::users::{AccountUser, CreateUser, DeleteUser, ListUsers, UpdateUser};
use zajil_contract::words::AuditAction;
use zajil_model::access::Role;
use zajil_model::id::UserId;
use zajil_model::problem::{self, Problem};

use crate::auth::{Caller, Identity};
use crate::call::Call;
use crate::call::router::Router;
use crate::edge::error::{Answer, ApiError, field_errors};
use crate::state::ApiState;

mod creations;
pub(crate) mod sessions;
mod sso;

pub(crate) fn serve(router: &mut Router) {
    router
        .serve(sessions::login)
        .serve(sessions::change_password)
        .serve(sessions::logout)
        .serve(sessions::signed_in)
        .serve(sso::list_methods)
        .serve(sso::start)
        .serve(sso::finish)
        .serve(creations::list_in_account)
        .serve(creations::list_in_all)
        .serve(list_users)
        .serve(create_user)
        .serve(update_user)
        .serve(delete_user);
}

async fn list_users(call: &Call<ListUsers>) -> Answer<Vec<AccountUser>> {
    let users = call.directory().users(call.account).await?;
    Ok(Vec::from_iter(users.into_iter().map(show_user)))
}

async fn create_user(call: &Call<CreateUser>) -> Answer<AccountUser> {
    let (body, mut report) = call.body_and_report()?;
    let password = match &body.password {
        Some(password) => password.0.clone(),
        None => directory::access::sso::unknown_password()?,
    };
    if body.password.is_none() && !sso::methods(call).sso {
        report.add_error("password", problem::required());
    }
    report.add_model_errors(field_errors(check_user(&body.email, None, &password)));
    call.validate(report)?;
    let name = &body.name.as_ref().unwrap_or(&body.email).0;
    let role = body.role.unwrap_or(Role::Viewer);
    create(call, (&body.email, name), &password, role).await
}

pub(crate) async fn create(
    caller: &Caller,
    (email, name): (&str, &str),
    password: &str,
    role: Role,
) -> Answer<AccountUser> {
    let user = caller
        .directory()
        .create_user(caller.account, email, name, password, role)
        .await?;
    caller.changed(&user.email, Some(format!("role {}", role.label())));
    Ok(show_user(user))
}

async fn update_user(call: &Call<UpdateUser>) -> Answer<AccountUser> {
    let body = call.body()?;
    let loses_rights =
        body.disabled == Some(true) || body.role.is_some_and(|role| role != Role::Admin);
    if loses_rights || body.password.is_some() {
        refuse_self(call, call.id)?;
    }
    let operator = match (&call.identity, body.operator) {
        (Identity::Operator, mark) => mark,
        (_, Some(_)) => return Err(problem::operators_only().into()),
        // Otherwise, an admin could sign in as an operator.
        (_, None) => body.password.as_ref().map(|_| false),
    };
    let is_by_admin = !matches!(call.identity, Identity::Operator);
    if is_by_admin && body.manages_accounts.is_some() {
        return Err(problem::manager_right_needs_token().into());
    }
    let before = call.directory().user(call.account, call.id).await?;
    let was_manager = before.is_some_and(|user| user.manages_accounts);
    let unlinks = body.unlink == Some(true);
    if unlinks && is_by_admin {
        return Err(problem::unlink_needs_token().into());
    }
    call.unchanged();
    if let Some(subject) = body.sso_subject.as_deref() {
        if unlinks {
            return Err(ApiError::field("sso_subject", problem::beside("unlink")));
        }
        sso::link(call, call.id, subject).await?;
    }
    let change = directory::UserChange {
        operator,
        manages_accounts: body.manages_accounts,
        is_by_admin,
        name: body.name.as_deref(),
        role: body.role,
        disabled: body.disabled,
        password: body.password.as_deref(),
        unlinks,
    };
    let user = call
        .directory()
        .change_user(call.account, call.id, change)
        .await?;
    let has_right_changed = user.manages_accounts != was_manager;
    if is_by_admin && was_manager && !user.manages_accounts {
        call.warn([problem::manager_right_removed(&user.email)]);
    }
    let updates = [
        has_right_changed.then(|| format!("manages_accounts {}", user.manages_accounts)),
        unlinks.then(|| "unlinked from the sign-in provider".to_owned()),
        body.operator.map(|is| format!("operator {is}")),
        change.name.map(|name| format!("name {name}")),
        change.role.map(|role| format!("role {}", role.label())),
    ];
    for detail in updates.into_iter().flatten() {
        call.changed_as(AuditAction::UserUpdated, &user.email, Some(detail));
    }
    match change.disabled {
        Some(true) => call.changed_as(AuditAction::UserDisabled, &user.email, None),
        Some(false) => call.changed_as(AuditAction::UserEnabled, &user.email, None),
        None => {}
    }
    if change.password.is_some() {
        call.changed_as(AuditAction::UserPasswordReset, &user.email, None);
    }

    if change.role.is_some() && sso::has_claimed_role(call, &user) {
        call.warn([problem::sso_role_is_claimed()]);
    }
    if body.operator == Some(true) || body.manages_accounts == Some(true) {
        call.warn(sso::unchecked_link(call, &user));
    }
    if loses_rights {
        call.warn(valid_keys(call, &user).await?);
    }
    Ok(show_user(user))
}

async fn delete_user(call: &Call<DeleteUser>) -> Answer<Nothing> {
    refuse_self(call, call.id)?;
    let user = call
        .directory()
        .remove_user(call.account, call.id)
        .await
        .map_err(|error| call.doubting(error))?;
    call.changed(&user.email, None);
    call.warn(valid_keys(call, &user).await?);
    Ok(())
}

/// Refuses to take away the caller's own access. This way, an account always keeps an admin, and a
/// stolen session is not enough to replace the password of its user.
fn refuse_self(caller: &Caller, id: UserId) -> Answer<()> {
    match &caller.identity {
        Identity::User(own, _) if own.user.id == id => Err(problem::own_access().into()),
        _ => Ok(()),
    }
}

/// Returns a warning for each key whose secret the user has seen, and one about other accounts.
async fn valid_keys(api: &ApiState, user: &User) -> Answer<Vec<Problem>> {
    let keys = api.directory().keys(user.account).await?.into_iter();
    let elsewhere = user
        .has_managed_accounts
        .then(|| problem::creations_stay(&user.email));
    let (account, user) = (user.account, Some(user.id));
    let seen = keys.filter(|key| key.user == user || key.rotated_by.contains(&user));
    let valid = seen.filter(|key| key.revoked_at.is_none());
    let warning = |ApiKey { id, name, .. }| problem::key_stays_valid(id, name, account);
    Ok(valid.map(warning).chain(elsewhere).collect())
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
        manages_accounts: user.manages_accounts,
        sso_subject: user.subject.as_ref().map(|subject| subject.id.clone()),
        sso_issuer: user.subject.map(|subject| subject.issuer),
        created_at: ApiTime(user.created_at),
    }
}
