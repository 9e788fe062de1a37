//! Routes that sign users in and out, and show the signed-in user.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use zajil_actors::audit::AuditLine;
use zajil_actors::directory::{Login, LoginError, Role, SessionUser, User, UserChange};
use zajil_contract::route::Nothing;
use zajil_contract::time::ApiTime;
use zajil_contract::users::{
    self, ChangePassword, Credentials, GetSignedIn, Logout, PasswordChange, Session, SignedIn,
    UserSummary,
};
use zajil_contract::words::AuditAction;
use zajil_model::problem::{self, ErrorCode};

use crate::auth::{Anybody, Authorized, Caller, Identity};
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::WriteRequest;
use crate::state::ApiState;

pub(super) async fn login(
    State(api): State<ApiState>,
    anybody: Anybody<users::Login>,
    request: Request,
) -> HandlerResult<Session> {
    let address = api.address(request.extensions(), request.headers());
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<Credentials>()?;
    let warnings = report.into_warnings()?;
    let email = &body.email.0;
    let login = match api
        .engine
        .directory()
        .login(email, &body.password.0, address)
        .await
    {
        Ok(login) => login,
        Err(error) => return Err(refuse(&api, error, email, address).await),
    };
    let user = SessionUser {
        user: Arc::new(login.user.clone()),
        expires_at: login.expires_at,
    };
    let identity = Identity::User(user, login.token.clone());
    let caller = Caller::new(login.user.account, identity, address);
    anybody
        .signed_in(&api, caller)
        .await?
        .changed(&login.user.email, None);
    envelope::data(show_session(login))
        .message("Signed in")
        .warnings(warnings)
        .answer()
}

pub(super) async fn change_password(
    State(api): State<ApiState>,
    caller: Authorized<ChangePassword>,
    request: Request,
) -> HandlerResult<Session> {
    let Identity::User(SessionUser { user, .. }, _) = &caller.identity else {
        return Err(problem::operator_has_no_password().into());
    };
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<PasswordChange>()?;
    let (mut warnings, directory) = (report.into_warnings()?, api.engine.directory());
    warnings.extend(super::password_warnings(&body.password.0, &user.email));
    if let Err(error) = directory
        .check_password(&user.email, &body.current_password.0, caller.address)
        .await
    {
        return Err(
            match refuse(&api, error, &user.email, caller.address).await {
                wrong if wrong.error_code() == ErrorCode::InvalidCredentials => {
                    ApiError::field("current_password", problem::password_wrong())
                }
                other => other,
            },
        );
    }
    let change = UserChange {
        password: Some(&body.password.0),
        ..UserChange::default()
    };
    let user = directory.change_user(user.account, user.id, change).await?;
    if user.disabled {
        return Err(ApiError::NO_SESSION);
    }
    caller.changed(&user.email, None);
    envelope::data(show_session(directory.begin_session(user).await?))
        .message("Password changed")
        .warnings(warnings)
        .answer()
}

pub(super) async fn logout(
    State(api): State<ApiState>,
    caller: Authorized<Logout>,
) -> HandlerResult<Nothing> {
    if let Identity::User(_, token) = &caller.identity {
        api.engine.directory().logout(token).await?;
        caller.changed("session", None);
    } else {
        caller.unchanged();
    }
    envelope::message_only("Signed out").answer()
}

pub(super) async fn signed_in(
    State(api): State<ApiState>,
    caller: Authorized<GetSignedIn>,
) -> HandlerResult<SignedIn> {
    let (user, expires_at) = match &caller.identity {
        Identity::User(signed_in, _) => (
            Some(show_user_summary(&signed_in.user)),
            Some(ApiTime(signed_in.expires_at)),
        ),
        Identity::Key(..) | Identity::Operator => (None, None),
    };
    envelope::data(SignedIn {
        user,
        account_id: caller.account.get(),
        operator: caller.is_operator(),
        now: ApiTime(api.now()),
        role: match &caller.identity {
            Identity::User(own, _) => own.user.role.into(),
            Identity::Key(..) | Identity::Operator => Role::Admin.into(),
        },
        expires_at,
    })
    .answer()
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
    if let Ok(Some(user)) = api.engine.directory().user_of_email(email).await {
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
            subject: user.email,
            address: Some(address),
            detail: Some(why.to_owned()),
        };
        api.engine
            .audit_log()
            .append_in_background(user.account, line);
    }
    refusal
}

fn show_session(login: Login) -> Session {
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
