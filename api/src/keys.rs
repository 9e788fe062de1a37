//! Routes that create, list, rotate and revoke API keys.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::directory::{ApiKey, KeySecret, NewKey};
use zajil_contract::keys::{
    CreateApiKey, ListApiKeys, NewApiKey, RevokeApiKey, RotateApiKey, Rotation, ShownKey,
};
use zajil_contract::time::{ApiTime, optional_time};
use zajil_model::access::{DEFAULT_RATE_LIMIT, MAX_RATE_LIMIT};
use zajil_model::id::{KeyId, UserId};
use zajil_model::problem;

use crate::auth::{Authorized, Caller, Identity};
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::instances::lookup::find_listed;
use crate::request::{PathParam, WriteRequest};
use crate::router::Router;
use crate::state::ApiState;

mod current;

const DEFAULT_OVERLAP_S: i64 = 86_400;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(list_api_keys);
    router.serve(create_api_key);
    router.serve(revoke_api_key);
    router.serve(rotate_api_key);
    router.serve(current::ping);
    router.serve(current::me);
}

fn show_key(key: &ApiKey, text: Option<&KeySecret>) -> ShownKey {
    ShownKey {
        id: key.id.get(),
        name: key.name.clone(),
        key: text.map(|text| text.reveal().to_owned()),
        prefix: key.prefix.clone(),
        last4: key.last4.clone(),
        permissions: key.permissions.iter().copied().map(Into::into).collect(),
        rate_limit: key.rate_limit,
        allowed_ips: key.allowed_ips.iter().map(ToString::to_string).collect(),
        allowed_instances: key.allowed_instances.iter().map(|id| id.get()).collect(),
        expires_at: optional_time(key.expires_at),
        overlap_ends_at: key.former.as_ref().map(|former| ApiTime(former.until)),
        revoked_at: optional_time(key.revoked_at),
        last_used_at: optional_time(key.last_used_at),
        created_at: ApiTime(key.created_at),
    }
}

async fn list_api_keys(
    State(api): State<ApiState>,
    caller: Authorized<ListApiKeys>,
) -> HandlerResult<Vec<ShownKey>> {
    let mut keys = api.engine.directory().keys(caller.account).await?;
    let cap = quota_cap(&api, &caller).await?;
    for key in &mut keys {
        key.rate_limit = key.rate_limit.min(cap);
    }
    let keys: Vec<ShownKey> = keys.iter().map(|key| show_key(key, None)).collect();
    envelope::data(keys).answer()
}

async fn create_api_key(
    State(api): State<ApiState>,
    caller: Authorized<CreateApiKey>,
    request: Request,
) -> HandlerResult<ShownKey> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let now = api.now();
    let (body, mut report) = request.parse::<NewApiKey>()?;
    if body.expires_at.is_some_and(|at| at <= now) {
        report.add_error("expires_at", problem::time_passed());
    }
    let permissions = report.check("permissions", body.permissions.ok_or(problem::required()));
    let cap = quota_cap(&api, &caller).await?;
    let rate_limit = body
        .rate_limit
        .map_or(DEFAULT_RATE_LIMIT.min(cap), |limit| limit.0.unsigned_abs());
    if rate_limit > cap {
        report.add_error("rate_limit", problem::above_quota_cap(cap));
    }
    let named = body.allowed_instances.unwrap_or_default().0;
    let path = "allowed_instances";
    let allowed_instances = find_listed(&api, &caller, path, &named, &mut report).await?;
    let warnings = report.into_warnings()?;
    let new = NewKey {
        user: user_of(&caller),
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
    caller.changed(key.id, Some(key.name.clone()));
    envelope::data(show_key(&key, Some(&text)))
        .status(StatusCode::CREATED)
        .message("API key created successfully. It is shown only once.")
        .warnings(warnings)
        .answer()
}

async fn revoke_api_key(
    State(api): State<ApiState>,
    caller: Authorized<RevokeApiKey>,
    PathParam(id): PathParam,
) -> HandlerResult<ShownKey> {
    let id: KeyId = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    let key = api
        .engine
        .directory()
        .revoke_key(caller.account, id)
        .await?;
    envelope::data(show_key(&key, None))
        .message("API key revoked")
        .answer()
}

async fn rotate_api_key(
    State(api): State<ApiState>,
    caller: Authorized<RotateApiKey>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<ShownKey> {
    let id: KeyId = id.parse().map_err(|_| ApiError::NOT_FOUND)?;
    let request = WriteRequest::empty(&api, request).await?;
    let (body, report) = request.parse_or_default::<Rotation>()?;
    let warnings = report.into_warnings()?;
    let overlap = body
        .overlap_s
        .map_or(DEFAULT_OVERLAP_S, |overlap| overlap.0);
    let overlap = u32::try_from(overlap).unwrap_or_default();
    let (key, text) = api
        .engine
        .directory()
        .rotate_key(caller.account, id, overlap, user_of(&caller))
        .await?;
    caller.changed(id, Some(format!("overlap {overlap} s")));
    envelope::data(show_key(&key, Some(&text)))
        .message("API key rotated. The new key is shown only once.")
        .warnings(warnings)
        .answer()
}

fn user_of(caller: &Caller) -> Option<UserId> {
    match &caller.identity {
        Identity::User(signed_in, _) => Some(signed_in.user.id),
        Identity::Key(..) | Identity::Operator => None,
    }
}

async fn quota_cap(api: &ApiState, caller: &Caller) -> Result<u64, ApiError> {
    let account = api.engine.directory().account(caller.account).await?;
    Ok(account
        .and_then(|account| account.max_rate_limit)
        .unwrap_or(MAX_RATE_LIMIT))
}
