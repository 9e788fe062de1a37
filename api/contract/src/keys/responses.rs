//! Responses about API keys.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::time::ApiTime;
use crate::users::UserSummary;
use crate::words::Permission;

/// An API key.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = ApiKey)]
pub struct ShownKey {
    /// Id of the key.
    pub id: u64,
    /// Name of the key.
    pub name: String,
    /// The key itself. Returned only once, when it is created or rotated.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// First characters of the key.
    pub prefix: String,
    /// Last characters of the key.
    pub last4: String,
    /// What the key may do.
    pub permissions: Vec<Permission>,
    /// Requests that the key may make per hour.
    pub rate_limit: u64,
    /// IP addresses and networks from which the key may be used. Empty means all.
    pub allowed_ips: Vec<String>,
    /// Ids of the numbers that the key may use. Empty means all.
    pub allowed_instances: Vec<u64>,
    /// Time at which the key expires. `null` means never.
    pub expires_at: Option<ApiTime>,
    /// Time until which the secret from before the last rotation is valid, if it had an overlap.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overlap_ends_at: Option<ApiTime>,
    /// Time at which the key was revoked.
    pub revoked_at: Option<ApiTime>,
    /// Time of the last request with the key.
    pub last_used_at: Option<ApiTime>,
    /// Time at which the key was created.
    pub created_at: ApiTime,
}

/// Response to a ping.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Pong)]
pub struct PingResponse {
    /// Always `true`.
    pub success: bool,
    /// `pong`.
    pub message: String,
    /// Time of the response.
    pub timestamp: ApiTime,
}

/// The API key of the request, and its user.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct Me {
    /// The user to whom the key belongs.
    pub user: Option<UserSummary>,
    /// The key.
    pub api_key: CurrentKey,
}

/// The API key of the request.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct CurrentKey {
    /// Id of the key.
    pub id: u64,
    /// Name of the key.
    pub name: String,
    /// What the key may do.
    pub permissions: Vec<Permission>,
    /// Quota of the key.
    pub rate_limit: CurrentQuota,
}

/// Quota of the API key in the current hour.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct CurrentQuota {
    /// Requests per hour.
    pub limit: u64,
    /// Requests left in this hour.
    pub remaining: u64,
    /// End of the hour, in Unix seconds.
    pub reset: i64,
}
