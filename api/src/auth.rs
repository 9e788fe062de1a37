//! Authentication by API key, session or operator token.

use std::borrow::Cow;
use std::net::IpAddr;
use std::ops::Deref;
use std::sync::Arc;

use axum::Router;
use axum::extract::{Query, Request};
use axum::response::{IntoResponse, Response};
use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderName, HeaderValue};
use parking_lot::Mutex;
use tower::Service;
use tracing::Level;
use zajil_actors::directory::{ApiKey, AuthError, Role, SessionUser, User};
use zajil_actors::key_quota::{Quota, QuotaError};
use zajil_contract::contacts::ExportContacts;
use zajil_contract::route::{Access, DASHBOARD, GRAPH, INTEGRATION, INTERACTIVE, Route as _};
use zajil_model::access::Permission;
use zajil_model::batch::Requester;
use zajil_model::id::{AccountId, InstanceId};
use zajil_model::problem;

use crate::config::ACCESS_LOG;
use crate::edge::error::{Answer, ApiError};
use crate::state::ApiState;

mod access;
pub(crate) mod account;
mod message_ids;
mod session;
mod token_in_body;
pub(crate) mod trail;

pub(crate) use access::{Admitted, Visitor};
pub(crate) use message_ids::MessageIds;
pub(crate) use session::AccountScope;

const API_KEY: HeaderName = HeaderName::from_static("x-api-key");

const LIMIT: HeaderName = HeaderName::from_static("x-ratelimit-limit");

const REMAINING: HeaderName = HeaderName::from_static("x-ratelimit-remaining");

const RESET: HeaderName = HeaderName::from_static("x-ratelimit-reset");

pub(crate) fn logs_access() -> bool {
    tracing::enabled!(target: ACCESS_LOG, Level::INFO)
}

/// Attaches the caller to a response, so that the line in the access log can name the caller.
pub(crate) fn naming(mut response: Response, caller: Arc<Caller>) -> Response {
    if logs_access() {
        response.extensions_mut().insert(caller);
    }
    response
}

/// An authenticated client that acts for one account. It dereferences to the state of the API, so
/// that a function which acts for a caller needs no second parameter.
#[derive(Debug)]
pub(crate) struct Caller {
    pub(crate) api: ApiState,
    pub(crate) account: AccountId,
    pub(crate) identity: Identity,
    pub(crate) address: IpAddr,
    pub(crate) requester: Requester,
    /// The messages of this request, for the access log.
    pub(crate) message_ids: Mutex<Option<MessageIds>>,
    /// `None` unless the route has an audit action.
    entry: Mutex<Option<Box<trail::Entry>>>,
}

#[derive(Clone, Debug)]
pub(crate) enum Identity {
    /// API key of the request, and its quota after this request was counted.
    Key(Arc<ApiKey>, Quota),
    /// A signed-in user, and the token of the session.
    User(SessionUser, String),
    Operator,
}

impl Identity {
    pub(crate) fn user(&self) -> Option<&User> {
        match self {
            Self::User(signed_in, _) => Some(&signed_in.user),
            Self::Key(..) | Self::Operator => None,
        }
    }

    pub(crate) fn manages_accounts(&self) -> bool {
        matches!(self, Self::Operator) || self.user().is_some_and(|user| user.manages_accounts)
    }
}

impl Caller {
    pub(crate) fn new(
        api: &ApiState,
        account: AccountId,
        identity: Identity,
        address: IpAddr,
    ) -> Self {
        Self {
            api: api.clone(),
            account,
            identity,
            address,
            requester: Requester::Person,
            message_ids: Mutex::new(None),
            entry: Mutex::new(None),
        }
    }

    pub(crate) fn may_use(&self, instance: InstanceId) -> bool {
        match &self.identity {
            Identity::Key(key, _) => key.may_use(instance),
            Identity::User(..) | Identity::Operator => true,
        }
    }

    /// Refuses an API key that lacks a permission which only some requests of a route need.
    pub(crate) fn require(&self, needed: Permission) -> Answer<()> {
        if matches!(&self.identity, Identity::Key(key, _) if !key.may(needed)) {
            return Err(problem::missing_permission(needed.label()).into());
        }
        Ok(())
    }

    /// Whether the caller may use the route that exports contacts.
    pub(crate) fn may_export_contacts(&self) -> bool {
        let access = ExportContacts::INFO.access;
        match &self.identity {
            Identity::Key(key, _) => access
                .grant()
                .is_some_and(|grant| grant.any_of.iter().any(|needed| key.may(*needed))),
            Identity::User(signed_in, _) => access
                .role()
                .is_some_and(|role| signed_in.user.role >= role),
            Identity::Operator => true,
        }
    }

    /// Whether the caller may see what concerns all accounts.
    pub(crate) fn is_operator(&self) -> bool {
        match &self.identity {
            Identity::Key(..) => false,
            Identity::User(signed_in, _) => signed_in.user.operator,
            Identity::Operator => true,
        }
    }

    /// Value of `source` in opt-outs that the caller creates.
    pub(crate) const fn source(&self) -> &'static str {
        match self.identity {
            Identity::Key(..) => "api",
            Identity::User(..) => "dashboard",
            Identity::Operator => "operator",
        }
    }

    pub(crate) fn actor(&self) -> String {
        match &self.identity {
            Identity::Key(key, _) => format!("key:{}", key.id),
            Identity::User(signed_in, _) => format!("user:{}", signed_in.user.id),
            Identity::Operator => "operator".to_owned(),
        }
    }
}

impl Deref for Caller {
    type Target = ApiState;

    fn deref(&self) -> &ApiState {
        &self.api
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AuthScheme {
    Public,
    ApiKey,
    /// An API key where Meta expects its access token.
    AccessToken,
    /// A session token or the operator's token.
    Session,
}

impl AuthScheme {
    /// Returns the scheme of a route in the API at `root`. Handlers of the operations API check the
    /// operator's token themselves.
    pub(crate) fn of(access: Access, root: &str) -> Self {
        match root {
            INTEGRATION => Self::ApiKey,
            GRAPH => Self::AccessToken,
            DASHBOARD if access != Access::Login => Self::Session,
            _ => Self::Public,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct RouteAccess {
    pub(crate) scheme: AuthScheme,
    /// Whether the route accepts messages for sending. Under overload, the engine may refuse
    /// requests to such a route.
    pub(crate) accepts: bool,
    /// Whether the route is a pause, a cancel or an opt-out.
    pub(crate) stops: bool,
    pub(crate) is_audited: bool,
    /// Whether a route has this path and method.
    pub(crate) is_declared: bool,
    /// The lowest role with which a user may make the request.
    pub(crate) role: Role,
    pub(crate) scope: AccountScope,
}

/// Authenticates a request and calls its handler, which gets the [`Caller`] as an extension.
pub(crate) async fn authenticate(
    state: &ApiState,
    access: RouteAccess,
    request: Request,
    router: Router,
) -> Response {
    match access.scheme {
        AuthScheme::Public => call_router(request, router).await,
        AuthScheme::ApiKey | AuthScheme::AccessToken => {
            authenticate_key(state, access, request, router).await
        }
        AuthScheme::Session => session::authenticate(state, access, request, router).await,
    }
}

async fn call_router(request: Request, mut router: Router) -> Response {
    let Ok(response) = router.call(request).await;
    response
}

async fn call_as(caller: Caller, mut request: Request, router: Router) -> Response {
    let caller = Arc::new(caller);
    request.extensions_mut().insert(Arc::clone(&caller));
    naming(call_router(request, router).await, caller)
}

/// Authenticates a request by its API key, and counts it in the quota of the key. The response
/// headers show how much of the quota is left.
async fn authenticate_key(
    state: &ApiState,
    access: RouteAccess,
    mut request: Request,
    router: Router,
) -> Response {
    if token_in_body::is_possible(access, &request) {
        // Boxed, so that other requests do not carry the size of the form parser.
        request = match Box::pin(token_in_body::copy_to_header(state, request)).await {
            Ok(request) => request,
            Err(error) => return error.into_response(),
        };
    }
    let address = state.address(request.extensions(), request.headers());
    let text = key_text(access.scheme, &request);
    let key = match find_key(state, text, address).await {
        Ok(key) => key,
        Err(AuthError::AddressNotAllowed(key)) => {
            let refusal = ApiError::from(problem::ip_not_allowed()).into_response();
            // Do not count this request in the quota. Otherwise, somebody with a stolen key could
            // use up its quota from an address that the key does not allow.
            return match state.engine.key_quotas().peek(&key).await {
                Ok(quota) => with_quota_headers(refusal, &quota),
                Err(_) => refusal,
            };
        }
        Err(error) => return reject(state, address, error.into()),
    };
    let quotas = state.engine.key_quotas();
    let taking = if access.stops {
        quotas.take_to_stop(&key)
    } else {
        quotas.take(&key)
    };
    let quota = match taking.await {
        Ok(quota) => quota,
        Err(error) => return ApiError::from(error).into_response(),
    };
    state.keys.count(&key, quota.allowed);
    if !quota.allowed {
        let wait = quota.retry_at().since(state.now()).as_secs() + 1;
        return with_quota_headers(ApiError::rate_limited(wait).into_response(), &quota);
    }
    if access.accepts
        && let Err(error) = state.engine.acceptor().may_accept(Some(key.account))
    {
        // The node is overloaded, so refuse the request without parsing its body.
        return with_quota_headers(ApiError::from(error).into_response(), &quota);
    }
    let mut caller = Caller::new(state, key.account, Identity::Key(key, quota), address);
    if !request.headers().contains_key(INTERACTIVE) {
        caller.requester = Requester::Program;
    }
    with_quota_headers(call_as(caller, request, router).await, &quota)
}

/// Returns the response to a failed authentication: 429 after too many failures from the same
/// address.
fn reject(state: &ApiState, address: IpAddr, error: ApiError) -> Response {
    match error.error_code() {
        problem::ErrorCode::InvalidKey => {
            state.auth_failures.record(address, error).into_response()
        }
        _ => error.into_response(),
    }
}

fn with_quota_headers(mut response: Response, quota: &Quota) -> Response {
    let headers = response.headers_mut();
    headers.insert(LIMIT, HeaderValue::from(quota.limit));
    headers.insert(REMAINING, HeaderValue::from(quota.remaining));
    headers.insert(RESET, HeaderValue::from(quota.reset.as_seconds()));
    response
}

fn key_text(scheme: AuthScheme, request: &Request) -> Option<Cow<'_, str>> {
    if scheme == AuthScheme::ApiKey {
        return request
            .headers()
            .get(API_KEY)?
            .to_str()
            .ok()
            .map(Cow::Borrowed);
    }
    bearer(request.headers()).map(Cow::Borrowed).or_else(|| {
        let Query(pairs) = Query::<Vec<(String, String)>>::try_from_uri(request.uri()).ok()?;
        let (_, token) = pairs.into_iter().find(|(name, _)| name == "access_token")?;
        Some(Cow::Owned(token))
    })
}

async fn find_key(
    state: &ApiState,
    text: Option<Cow<'_, str>>,
    address: IpAddr,
) -> Result<Arc<ApiKey>, AuthError> {
    let text = text.ok_or(AuthError::Invalid)?;
    let directory = state.engine.directory();
    directory.authenticate(&text, address, state.now()).await
}

/// Returns the token of an `Authorization: Bearer` header.
pub(crate) fn bearer(headers: &HeaderMap) -> Option<&str> {
    let value = headers.get(AUTHORIZATION)?.to_str().ok()?;
    let (scheme, token) = value.split_once(' ')?;
    scheme
        .eq_ignore_ascii_case("bearer")
        .then_some(token.trim())
}

impl From<AuthError> for ApiError {
    fn from(error: AuthError) -> Self {
        match error {
            AuthError::Invalid => problem::invalid_key().into(),
            AuthError::Suspended => problem::account_suspended().into(),
            AuthError::AddressNotAllowed(_) => problem::ip_not_allowed().into(),
            AuthError::Store(error) => problem::keys_unreadable(error).into(),
        }
    }
}

impl From<QuotaError> for ApiError {
    fn from(error: QuotaError) -> Self {
        match error {
            QuotaError::Overloaded => problem::key_overloaded().into(),
            QuotaError::Moved => ApiError::from(problem::quota_moving()),
            QuotaError::Absent(node) => problem::quota_owner_silent(node).into(),
            QuotaError::Stopping => problem::node_stopping().into(),
            QuotaError::Store(_) => problem::quota_not_stored().into(),
        }
    }
}
