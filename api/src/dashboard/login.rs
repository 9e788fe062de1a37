//! Routes that sign users in and out, and show the signed-in user.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{Request, State};
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::audit::AuditLine;
use zajil_actors::directory::{Login, LoginError, Role, SessionUser, UserChange};

use crate::api_time::ApiTime;
use crate::auth::{AnyKeyGrant, Authorized, Caller, Identity};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, Done, HandlerResult};
use crate::error::ApiError;
use crate::integration::me::UserSummary;
use crate::request::WriteRequest;
use crate::state::ApiState;
use crate::validate::typed::request_body;
use crate::validate::values::Text;

/// Maximum length of an email address or a password. Hashing a longer password would only cost
/// time.
pub(super) const MAX_CREDENTIAL: usize = 255;

/// A new session.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Session {
    /// Send this with further requests, as `Authorization: Bearer TOKEN`.
    token: String,
    /// Time at which the session ends.
    #[schema(value_type = String, format = DateTime)]
    expires_at: ApiTime,
    /// The user who signed in.
    user: UserSummary,
}

request_body! {
    /// Email address and password of a user.
    #[derive(ToSchema)]
    #[schema(example = json!({ "email": "admin@localhost", "password": "shown by the first start" }))]
    pub(crate) struct Credentials {
        /// Email address of the user.
        #[schema(value_type = String)]
        email: Text<1, MAX_CREDENTIAL>,
        /// Password of the user.
        #[schema(value_type = String)]
        password: Text<1, MAX_CREDENTIAL>,
    }
}

/// Signs a user in.
///
/// After a wrong password, the next attempt must wait longer.
#[utoipa::path(
    post, path = "/auth/login", operation_id = "login", tag = "Session",
    request_body = Credentials, security(()),
    responses((status = 200, body = Data<Session>, description = "The new session."))
)]
pub(crate) async fn login(State(api): State<ApiState>, request: Request) -> HandlerResult {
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
    let caller = Caller {
        account: login.user.account,
        identity: Identity::User(user, login.token.clone()),
        address,
    };
    caller
        .audit(&api, "user.login", &login.user.email, None)
        .await;
    envelope::data(Session::from(login))
        .message("Signed in")
        .warnings(warnings)
        .answer()
}

request_body! {
    /// Your present password, and the next one.
    #[derive(ToSchema)]
    #[schema(example = json!({ "current_password": "the old one", "password": "a long password" }))]
    pub(crate) struct PasswordChange {
        /// The password with which you have signed in.
        #[schema(value_type = String)]
        current_password: Text<1, MAX_CREDENTIAL>,
        /// The new password: at least 8 characters.
        #[schema(value_type = String)]
        password: Text<1, MAX_CREDENTIAL>,
    }
}

/// Changes your password.
///
/// All your sessions end. The response has a new one.
#[utoipa::path(
    post, path = "/auth/password", operation_id = "change_password", tag = "Session",
    request_body = PasswordChange,
    responses((status = 200, body = Data<Session>, description = "The new session."))
)]
pub(crate) async fn change_password(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    request: Request,
) -> HandlerResult {
    let Identity::User(SessionUser { user, .. }, _) = &caller.identity else {
        let remedy = "An operator has no password. To reset one, use PATCH /users/{id}.";
        return Err(ApiError::WrongState(remedy.into()));
    };
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, report) = request.parse::<PasswordChange>()?;
    let (warnings, directory) = (report.into_warnings()?, api.engine.directory());
    if let Err(error) = directory
        .check_password(&user.email, &body.current_password.0, caller.address)
        .await
    {
        return Err(
            match refuse(&api, error, &user.email, caller.address).await {
                ApiError::InvalidCredentials => ApiError::field("current_password", "is wrong."),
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
        return Err(ApiError::InvalidSession);
    }
    caller
        .audit(&api, "user.password_changed", &user.email, None)
        .await;
    envelope::data(Session::from(directory.begin_session(user).await?))
        .message("Password changed")
        .warnings(warnings)
        .answer()
}

/// Signs the user out and ends the session.
#[utoipa::path(
    post, path = "/auth/logout", operation_id = "logout", tag = "Session",
    responses((status = 200, body = Done, description = "The token is no longer valid."))
)]
pub(crate) async fn logout(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
) -> HandlerResult {
    if let Identity::User(_, token) = &caller.identity {
        api.engine.directory().logout(token).await?;
        caller.audit(&api, "user.logout", "session", None).await;
    }
    envelope::message_only("Signed out").answer()
}

/// The signed-in user.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct SignedIn {
    /// `null` for an operator.
    user: Option<UserSummary>,
    /// Id of the account.
    account_id: u64,
    /// What the caller may do. An operator counts as `admin`.
    #[schema(format = "Role")]
    role: &'static str,
    /// Whether the caller may see the cluster.
    operator: bool,
    /// Time of the node.
    #[schema(value_type = String, format = DateTime)]
    now: ApiTime,
    /// Time at which the session ends. `null` for an operator.
    #[schema(value_type = Option<String>, format = DateTime)]
    expires_at: Option<ApiTime>,
}

/// Shows the signed-in user.
#[utoipa::path(
    get, path = "/auth/me", operation_id = "get_signed_in", tag = "Session",
    responses((status = 200, body = Data<SignedIn>, description = "The signed-in user."))
)]
pub(crate) async fn signed_in(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
) -> HandlerResult {
    let (user, expires_at) = match &caller.identity {
        Identity::User(signed_in, _) => (
            Some(UserSummary::new(&signed_in.user)),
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
            Identity::User(own, _) => own.user.role.label(),
            Identity::Key(..) | Identity::Operator => Role::Admin.label(),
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
                .record(address, ApiError::InvalidCredentials),
            "wrong password",
        ),
        LoginError::Suspended => (ApiError::Suspended, "the account is suspended"),
        LoginError::Wait(seconds) => return ApiError::RateLimited(seconds),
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
            action: "user.login_failed".to_owned(),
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

impl From<Login> for Session {
    fn from(login: Login) -> Self {
        Self {
            token: login.token,
            expires_at: ApiTime(login.expires_at),
            user: UserSummary::new(&login.user),
        }
    }
}
