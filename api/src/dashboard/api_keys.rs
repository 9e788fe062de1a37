//! Routes that create, list, rotate and revoke API keys.

use axum::extract::{Request, State};
use http::StatusCode;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::directory::records::{DEFAULT_RATE_LIMIT, MAX_RATE_LIMIT};
use zajil_actors::directory::{ApiKey, KeySecret, NewKey, Permission};
use zajil_model::address_range::AddressRange;
use zajil_model::id::KeyId;
use zajil_model::time::Timestamp;

use crate::api_time::{ApiTime, optional_time};
use crate::auth::{AnyKeyGrant, Authorized, Caller, Identity};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::find_listed;
use crate::json::JsonValue;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::short_list::ShortList;
use crate::validate::typed::{FromValue, request_body};
use crate::validate::values::{IdOrName, Text, Whole};
use crate::validate::{FieldError, field};

const MAX_NAME: usize = 255;

/// `MAX_RATE_LIMIT` in the type of JSON integers.
pub(crate) const HIGHEST_RATE_LIMIT: i64 = MAX_RATE_LIMIT as i64;

const DEFAULT_OVERLAP_S: i64 = 86_400;

const MAX_OVERLAP_S: i64 = 30 * 86_400;

/// An API key.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ShownKey {
    /// Id of the key.
    id: u64,
    /// Name of the key.
    name: String,
    /// The key itself. Returned only once, when it is created or rotated.
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    /// First characters of the key.
    prefix: String,
    /// Last characters of the key.
    last4: String,
    /// What the key may do.
    #[schema(format = "Permission")]
    permissions: Vec<&'static str>,
    /// Requests that the key may make per hour.
    rate_limit: u64,
    /// IP addresses and networks from which the key may be used. Empty means all.
    allowed_ips: Vec<String>,
    /// Ids of the instances that the key may use. Empty means all.
    allowed_instances: Vec<u64>,
    /// Time at which the key expires. `null` means never.
    #[schema(value_type = Option<String>, format = DateTime)]
    expires_at: Option<ApiTime>,
    /// Time at which the key was revoked.
    #[schema(value_type = Option<String>, format = DateTime)]
    revoked_at: Option<ApiTime>,
    /// Time of the last request with the key.
    #[schema(value_type = Option<String>, format = DateTime)]
    last_used_at: Option<ApiTime>,
    /// Time at which the key was created.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
}

impl ShownKey {
    fn new(key: &ApiKey, text: Option<&KeySecret>) -> Self {
        Self {
            id: key.id.get(),
            name: key.name.clone(),
            key: text.map(|text| text.reveal().to_owned()),
            prefix: key.prefix.clone(),
            last4: key.last4.clone(),
            permissions: key
                .permissions
                .iter()
                .copied()
                .map(Permission::label)
                .collect(),
            rate_limit: key.rate_limit,
            allowed_ips: key.allowed_ips.iter().map(ToString::to_string).collect(),
            allowed_instances: key.allowed_instances.iter().map(|id| id.get()).collect(),
            expires_at: optional_time(key.expires_at),
            revoked_at: optional_time(key.revoked_at),
            last_used_at: optional_time(key.last_used_at),
            created_at: ApiTime(key.created_at),
        }
    }
}

request_body! {
    /// An API key to create.
    #[derive(ToSchema)]
    #[schema(example = json!({ "name": "Shop", "permissions": ["send_message", "read_messages"] }))]
    pub(crate) struct NewApiKey {
        /// Time at which the key expires (RFC 3339). Default: never.
        #[schema(value_type = Option<String>, format = DateTime)]
        expires_at: Option<Timestamp>,
        /// Requests that the key may make per hour. Default: 1,000.
        #[schema(value_type = Option<u64>, example = 1000)]
        rate_limit: Option<Whole<1, HIGHEST_RATE_LIMIT>>,
        /// Permissions of the key: `send_message`, `read_messages`, `manage_instances`,
        /// `manage_contacts`, `manage_templates`, `manage_webhooks`.
        #[schema(value_type = Vec<String>, format = "Permission", example = json!(["send_message", "read_messages"]))]
        permissions: Option<ShortList<Permission>>,
        /// Name for your reference.
        #[schema(value_type = String)]
        name: Text<1, MAX_NAME>,
        /// IP addresses and networks from which the key may be used. Default: all.
        #[schema(value_type = Option<Vec<String>>)]
        allowed_ips: Option<ShortList<AddressRange>>,
        /// Ids or names of the instances that the key may use. Default: all.
        #[schema(value_type = Option<Vec<String>>, format = "InstanceIdOrName")]
        allowed_instances: Option<ShortList<IdOrName>>,
    }
}

request_body! {
    /// Options for the rotation of an API key.
    #[derive(ToSchema)]
    #[schema(example = json!({ "overlap_s": 86_400 }))]
    pub(crate) struct Rotation {
        /// Seconds for which the old key remains valid. Default: 86,400 (one day).
        #[schema(value_type = Option<u32>, example = 86_400)]
        overlap_s: Option<Whole<0, MAX_OVERLAP_S>>,
    }
}

impl FromValue for Permission {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let word = field::any_text(value)?;
        Self::parse(&word).ok_or_else(|| {
            let words: Vec<&str> = Self::ALL.into_iter().map(Self::label).collect();
            format!("must be one of: {}.", words.join(", ")).into()
        })
    }
}

impl FromValue for AddressRange {
    fn from_value(value: JsonValue<'_>) -> Result<Self, FieldError> {
        let text = field::any_text(value)?;
        text.parse()
            .map_err(|_| "must be an IP address or a network like 10.0.0.0/8.".into())
    }
}

/// Lists the API keys of the account, including revoked ones.
#[utoipa::path(
    get, path = "/api-keys", operation_id = "list_api_keys", tag = "API keys",
    responses((status = 200, body = Data<Vec<ShownKey>>, description = "All keys."))
)]
pub(crate) async fn list_api_keys(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
) -> HandlerResult {
    let mut keys = api.engine.directory().keys(caller.account).await?;
    let cap = quota_cap(&api, &caller).await?;
    for key in &mut keys {
        key.rate_limit = key.rate_limit.min(cap);
    }
    let keys: Vec<ShownKey> = keys.iter().map(|key| ShownKey::new(key, None)).collect();
    envelope::data(keys).answer()
}

/// Creates an API key.
///
/// Store the `key` from the response: it is not shown again.
#[utoipa::path(
    post, path = "/api-keys", operation_id = "create_api_key", tag = "API keys",
    request_body = NewApiKey,
    responses((status = 201, body = Data<ShownKey>, description = "The new API key."))
)]
pub(crate) async fn create_api_key(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let now = api.now();
    let (body, mut report) = request.parse::<NewApiKey>()?;
    if body.expires_at.is_some_and(|at| at <= now) {
        report.add_error("expires_at", "must be in the future.");
    }
    let permissions = report.check("permissions", body.permissions.ok_or("is required.".into()));
    let cap = quota_cap(&api, &caller).await?;
    let rate_limit = body
        .rate_limit
        .map_or(DEFAULT_RATE_LIMIT.min(cap), |limit| limit.0.unsigned_abs());
    if rate_limit > cap {
        report.add_error(
            "rate_limit",
            format!("must not be greater than {cap}. The operator can allow more."),
        );
    }
    let named = body.allowed_instances.unwrap_or_default().0;
    let path = "allowed_instances";
    let allowed_instances = find_listed(&api, &caller, path, &named, &mut report).await?;
    let warnings = report.into_warnings()?;
    let user = match &caller.identity {
        Identity::User(signed_in, _) => Some(signed_in.user.id),
        Identity::Key(..) | Identity::Operator => None,
    };
    let new = NewKey {
        user,
        name: body.name.0,
        permissions: permissions.unwrap_or_default().0.into_iter().collect(),
        rate_limit,
        expires_at: body.expires_at,
        allowed_ips: body.allowed_ips.unwrap_or_default().0,
        allowed_instances,
    };
    let (key, text) = api
        .engine
        .directory()
        .create_key(caller.account, new)
        .await?;
    caller
        .audit(&api, "key.created", key.id, Some(key.name.clone()))
        .await;
    envelope::data(ShownKey::new(&key, Some(&text)))
        .status(StatusCode::CREATED)
        .message("API key created successfully. It is shown only once.")
        .warnings(warnings)
        .answer()
}

/// Revokes an API key.
///
/// All nodes refuse it within 5 seconds.
#[utoipa::path(
    delete, path = "/api-keys/{id}", operation_id = "revoke_api_key", tag = "API keys",
    params(("id" = u64, Path, description = "The id of the key")),
    responses((status = 200, body = Data<ShownKey>, description = "The revoked API key."))
)]
pub(crate) async fn revoke_api_key(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let id: KeyId = id.parse().map_err(|_| ApiError::NotFound)?;
    let key = api
        .engine
        .directory()
        .revoke_key(caller.account, id)
        .await?;
    caller.audit(&api, "key.revoked", id, None).await;
    envelope::data(ShownKey::new(&key, None))
        .message("API key revoked")
        .answer()
}

/// Rotates the secret of an API key.
///
/// The old secret remains valid for `overlap_s` seconds. The key keeps its id and quota.
#[utoipa::path(
    post, path = "/api-keys/{id}/rotate", operation_id = "rotate_api_key", tag = "API keys",
    params(("id" = u64, Path, description = "The id of the key")),
    request_body = Rotation,
    responses((status = 200, body = Data<ShownKey>, description = "The API key with its new secret."))
)]
pub(crate) async fn rotate_api_key(
    State(api): State<ApiState>,
    caller: Authorized<AnyKeyGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let id: KeyId = id.parse().map_err(|_| ApiError::NotFound)?;
    let request = WriteRequest::empty(&api, request).await?;
    let (body, report) = if request.body.is_empty() {
        Default::default()
    } else {
        request.parse::<Rotation>()?
    };
    let warnings = report.into_warnings()?;
    let overlap = body
        .overlap_s
        .map_or(DEFAULT_OVERLAP_S, |overlap| overlap.0);
    let overlap = u32::try_from(overlap).unwrap_or_default();
    let (key, text) = api
        .engine
        .directory()
        .rotate_key(caller.account, id, overlap)
        .await?;
    caller
        .audit(
            &api,
            "key.rotated",
            id,
            Some(format!("overlap {overlap} s")),
        )
        .await;
    envelope::data(ShownKey::new(&key, Some(&text)))
        .message("API key rotated. The new key is shown only once.")
        .warnings(warnings)
        .answer()
}

async fn quota_cap(api: &ApiState, caller: &Caller) -> Result<u64, ApiError> {
    let account = api.engine.directory().account(caller.account).await?;
    Ok(account
        .and_then(|it| it.max_rate_limit)
        .unwrap_or(MAX_RATE_LIMIT))
}
