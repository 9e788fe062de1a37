//! Routes that test an API key and show its owner and quota.

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::directory::{ApiKey, Permission, User};
use zajil_actors::key_quota::Quota;

use crate::api_time::ApiTime;
use crate::auth::{AnyKeyGrant, Authorized, Identity};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::state::ApiState;

/// Response to a ping.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Pong)]
pub(crate) struct PingResponse {
    /// Always `true`.
    success: bool,
    /// `pong`.
    message: &'static str,
    /// Time of the response.
    #[schema(value_type = String, format = DateTime)]
    timestamp: ApiTime,
}

/// Tests whether the API key is valid.
#[utoipa::path(
    get, path = "/ping", operation_id = "ping", tag = "General",
    responses((status = 200, body = PingResponse, description = "The key is valid."))
)]
pub(crate) async fn ping(
    State(api): State<ApiState>,
    _caller: Authorized<AnyKeyGrant>,
) -> HandlerResult {
    let pong = PingResponse {
        success: true,
        message: "pong",
        timestamp: ApiTime(api.now()),
    };
    Ok(envelope::json(http::StatusCode::OK, &pong))
}

/// A user.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Person)]
pub(crate) struct UserSummary {
    /// Id of the user.
    id: u64,
    /// Name of the user.
    name: String,
    /// Email address of the user.
    email: String,
}

impl UserSummary {
    pub(crate) fn new(user: &User) -> Self {
        Self {
            id: user.id.get(),
            name: user.name.clone(),
            email: user.email.clone(),
        }
    }
}

/// The API key of the request, and its user.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Me {
    /// The user to whom the key belongs.
    user: Option<UserSummary>,
    /// The key.
    api_key: CurrentKey,
}

/// The API key of the request.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = MyKey)]
pub(crate) struct CurrentKey {
    /// Id of the key.
    id: u64,
    /// Name of the key.
    name: String,
    /// What the key may do.
    #[schema(format = "Permission")]
    permissions: Vec<&'static str>,
    /// Quota of the key.
    rate_limit: CurrentQuota,
}

/// Quota of the API key in the current hour.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = MyLimit)]
pub(crate) struct CurrentQuota {
    /// Requests per hour.
    limit: u64,
    /// Requests left in this hour.
    remaining: u64,
    /// End of the hour, in Unix seconds.
    reset: i64,
}

impl CurrentKey {
    fn new(key: &ApiKey, quota: &Quota) -> Self {
        Self {
            id: key.id.get(),
            name: key.name.clone(),
            permissions: key
                .permissions
                .iter()
                .copied()
                .map(Permission::label)
                .collect(),
            rate_limit: CurrentQuota {
                limit: quota.limit,
                remaining: quota.remaining,
                reset: quota.reset.as_seconds(),
            },
        }
    }
}

/// Shows the API key of the request, its user and its quota.
#[utoipa::path(
    get, path = "/me", operation_id = "get_me", tag = "General",
    responses((status = 200, body = Data<Me>, description = "The API key and its user."))
)]
pub(crate) async fn me(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
) -> HandlerResult {
    let Identity::Key(key, quota) = &caller.identity else {
        return Err(ApiError::InvalidKey);
    };
    let directory = api.engine.directory();
    let user = match key.user {
        Some(id) => directory.user(key.account, id).await?,
        None => None,
    };
    let user = match user {
        // A key without a user, or whose user was removed, belongs to the first user of the account.
        None => directory.users(key.account).await?.into_iter().next(),
        user => user,
    };
    let user = user.as_ref().map(UserSummary::new);
    envelope::data(Me {
        user,
        api_key: CurrentKey::new(key, quota),
    })
    .answer()
}
