//! Routes that sign users in and out, and show the signed-in user.

use std::net::IpAddr;
use std::sync::Arc;

use zajil_actors::audit::AuditLine;
use zajil_actors::directory::{Login, LoginError, Role, SessionUser, User, UserChange};
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_contract::users::{
    self, ChangePassword, GetSignedIn, Logout, Session, SignedIn, UserSummary,
};
use zajil_contract::words::AuditAction;
use zajil_model::problem::{self, ErrorCode};

use super::sso;
use crate::auth::{Caller, Identity, Visitor};
use crate::call::Call;
use crate::edge::error::{Answer, ApiError};
use crate::state::ApiState;

pub(super) async fn login(call: &Call<users::Login, Visitor>) -> Answer<Session> {
    sso::require_passwords(call)?;
    let (body, address) = (call.body()?, call.address);
    let email = &body.email.0;
    let login = match call.directory().login(email, &body.password, address).await {
        Ok(login) => login,
        Err(error) => return Err(refuse(call, error, email, address).await),
    };
    audit_login(call, &login, None).await?;
    Ok(show_session(login))
}

/// Records a login in the audit log. Call it before the token is shown.
pub(super) async fn audit_login(
    visitor: &Visitor,
    login: &Login,
    detail: Option<&str>,
) -> Answer<Arc<Caller>> {
    let user = SessionUser {
        user: Arc::new(login.user.clone()),
        expires_at: login.expires_at,
    };
    let identity = Identity::User(user, login.token.clone());
    let caller = Caller::new(visitor, login.user.account, identity, visitor.address);
    let caller = visitor.signed_in(caller).await?;
    caller.changed(&login.user.email, detail.map(str::to_owned));
    Ok(caller)
}

pub(super) async fn change_password(call: &Call<ChangePassword>) -> Answer<Session> {
    sso::require_passwords(call)?;
    let Identity::User(SessionUser { user, .. }, _) = &call.identity else {
        return Err(problem::operator_has_no_password().into());
    };
    let body = call.body()?;
    let directory = call.directory();
    if let Err(error) = directory
        .check_password(&user.email, &body.current_password, call.address)
        .await
    {
        return Err(match refuse(call, error, &user.email, call.address).await {
            wrong if wrong.error_code() == ErrorCode::InvalidCredentials => {
                ApiError::field("current_password", problem::password_wrong())
            }
            other => other,
        });
    }
    let change = UserChange {
        password: Some(&body.password),
        ..UserChange::default()
    };
    let user = directory.change_user(user.account, user.id, change).await?;
    if user.disabled {
        return Err(ApiError::NO_SESSION);
    }
    call.changed(&user.email, None);
    Ok(show_session(directory.begin_session(user).await?))
}

pub(super) async fn logout(call: &Call<Logout>) -> Answer<Nothing> {
    if let Identity::User(_, token) = &call.identity {
        call.directory().logout(token).await?;
        call.changed("session", None);
    } else {
        call.unchanged();
    }
    Ok(())
}

pub(super) async fn signed_in(call: &Call<GetSignedIn>) -> Answer<SignedIn> {
    let (user, expires_at) = match &call.identity {
        Identity::User(signed_in, _) => (
            Some(show_user_summary(&signed_in.user)),
            Some(ApiTime(signed_in.expires_at)),
        ),
        Identity::Key(..) | Identity::Operator => (None, None),
    };
    let account = call.directory().account(call.account).await?;
    let account = account.ok_or(ApiError::NOT_FOUND)?;
    Ok(SignedIn {
        user,
        account_id: call.account.get(),
        account_name: account.name,
        account_suspended: account.suspended,
        own_account_id: call.identity.user().map(|user| user.account.get()),
        manages_accounts: call.identity.manages_accounts(),
        operator: call.is_operator(),
        sign_in_methods: sso::methods(call),
        now: ApiTime(call.now()),
        role: match &call.identity {
            Identity::User(own, _) => own.user.role.into(),
            Identity::Key(..) | Identity::Operator => Role::Admin.into(),
        },
        expires_at,
    })
}

/// Records a failed login in the audit log of the user's account, if there is such a user.
async fn refuse(api: &ApiState, error: LoginError, email: &str, address: IpAddr) -> ApiError {
    let (refusal, why) = match error {
        LoginError::Wrong => (
            api.auth_failures
                .record(address, ApiError::from(problem::invalid_credentials())),
            "wrong password",
        ),
        LoginError::WrongWhileLimited(wait) => (ApiError::rate_limited(wait), "wrong password"),
        LoginError::Suspended => (
            ApiError::from(problem::account_suspended()),
            "the account is suspended",
        ),
        LoginError::Wait(seconds) => return ApiError::rate_limited(seconds),
        LoginError::Store(error) => return error.into(),
    };
    if let Ok(Some(user)) = api.directory().user_of_email(email).await {
        audit_failed_login(api, &user, address, why);
    }
    refusal
}

pub(super) fn audit_failed_login(api: &ApiState, user: &User, address: IpAddr, why: &str) {
    let why = if user.disabled {
        "the user is disabled"
    } else {
        why
    };
    let line = AuditLine {
        at: api.now(),
        actor: "anonymous".to_owned(),
        actor_name: None,
        action: AuditAction::UserLoginFailed.to_string(),
        subject: user.email.clone(),
        address: Some(address),
        detail: Some(why.to_owned()),
    };
    api.audit_log().append_in_background(user.account, line);
}

pub(super) fn show_session(login: Login) -> Session {
    Session {
        token: login.token,
        expires_at: ApiTime(login.expires_at),
        user: show_user_summary(&login.user),
    }
}

pub(crate) fn show_user_summary(user: &User) -> UserSummary {
    UserSummary {
        id: user.id.get(),
        name: user.name.clone(),
        email: user.email.clone(),
    }
}
