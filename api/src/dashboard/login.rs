//! Routes that sign users in and out, and show the signed-in user.

use axum::extract::{Request, State};
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::directory::LoginError;

use crate::api_time::ApiTime;
use crate::auth::{AnyKeyGrant, Authorized, Identity};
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
const MAX_CREDENTIAL: usize = 255;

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
    let login = match api
        .engine
        .directory()
        .login(&body.email.0, &body.password.0, address)
        .await
    {
        Ok(login) => login,
        Err(LoginError::Wrong) => {
            return Err(api
                .auth_failures
                .record(address, ApiError::InvalidCredentials));
        }
        Err(LoginError::Wait(seconds)) => return Err(ApiError::RateLimited(seconds)),
        Err(LoginError::Store(error)) => return Err(error.into()),
    };
    envelope::data(Session {
        token: login.token,
        expires_at: ApiTime(login.expires_at),
        user: UserSummary::new(&login.user),
    })
    .message("Signed in")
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
    /// Time at which the session ends. `null` for an operator.
    #[schema(value_type = Option<String>, format = DateTime)]
    expires_at: Option<ApiTime>,
}

/// Shows the signed-in user.
#[utoipa::path(
    get, path = "/auth/me", operation_id = "get_signed_in", tag = "Session",
    responses((status = 200, body = Data<SignedIn>, description = "The signed-in user."))
)]
pub(crate) async fn signed_in(caller: Authorized<AnyKeyGrant>) -> HandlerResult {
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
        expires_at,
    })
    .answer()
}
