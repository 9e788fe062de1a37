//! Routes that create, list, change, rotate and revoke API keys.

use std::collections::BTreeSet;

use zajil_actors::directory::access::keys::KeyChange;
use zajil_actors::directory::{ApiKey, KeySecret, NewKey};
use zajil_contract::keys::{
    CreateApiKey, ListApiKeys, RevokeApiKey, RotateApiKey, ShownKey, UpdateApiKey,
};
use zajil_contract::time::{ApiTime, optional_time};
use zajil_model::access::{DEFAULT_RATE_LIMIT, MAX_RATE_LIMIT};
use zajil_model::id::UserId;
use zajil_model::problem;

use crate::auth::Caller;
use crate::call::Call;
use crate::call::router::Router;
use crate::edge::error::Answer;
use crate::instances::lookup::find_listed;

mod current;

/// Time for which the old secret still works after a rotation: a day to update all programs.
const DEFAULT_OVERLAP_S: u32 = 86_400;

pub(crate) fn serve(router: &mut Router) {
    router
        .serve(list_api_keys)
        .serve(create_api_key)
        .serve(update_api_key)
        .serve(revoke_api_key)
        .serve(rotate_api_key)
        .serve(current::ping)
        .serve(current::me);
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

async fn list_api_keys(call: &Call<ListApiKeys>) -> Answer<Vec<ShownKey>> {
    let mut keys = call.directory().keys(call.account).await?;
    let cap = quota_cap(call).await?;
    for key in &mut keys {
        key.rate_limit = key.rate_limit.min(cap);
    }
    Ok(keys.iter().map(|key| show_key(key, None)).collect())
}

async fn create_api_key(call: &Call<CreateApiKey>) -> Answer<ShownKey> {
    let (body, mut report) = call.body_and_report()?;
    if body.expires_at.is_some_and(|at| at <= call.now()) {
        report.add_error("expires_at", problem::time_passed());
    }
    let permissions = report.check("permissions", body.permissions.ok_or(problem::required()));
    let cap = quota_cap(call).await?;
    let rate_limit = body
        .rate_limit
        .map_or(DEFAULT_RATE_LIMIT.min(cap), |limit| limit.0);
    if rate_limit > cap {
        report.add_error("rate_limit", problem::above_quota_cap(cap));
    }
    let named = body.allowed_instances.unwrap_or_default().0;
    let path = "allowed_instances";
    let allowed_instances = find_listed(call, path, &named, &mut report).await?;
    call.validate(report)?;
    let new = NewKey {
        user: user_of(call),
        name: body.name.0,
        permissions: permissions.unwrap_or_default().0.into_iter().collect(),
        rate_limit,
        expires_at: body.expires_at,
        allowed_ips: body.allowed_ips.unwrap_or_default().0,
        allowed_instances,
    };
    let (key, text) = call.directory().create_key(call.account, new).await?;
    call.changed(key.id, Some(key.name.clone()));
    Ok(show_key(&key, Some(&text)))
}

async fn update_api_key(call: &Call<UpdateApiKey>) -> Answer<ShownKey> {
    let (body, mut report) = call.body_and_report()?;
    let change = KeyChange {
        name: body.name.map(|name| name.0),
        permissions: body.permissions.map(|list| BTreeSet::from_iter(list.0)),
        rate_limit: body.rate_limit.map(|limit| limit.0),
    };
    let cap = quota_cap(call).await?;
    if change.rate_limit.is_some_and(|limit| limit > cap) {
        report.add_error("rate_limit", problem::above_quota_cap(cap));
    }
    call.validate(report)?;
    let mut key = call
        .directory()
        .update_key(call.account, call.id, change)
        .await?;
    key.rate_limit = key.rate_limit.min(cap);
    let permissions = Vec::from_iter(key.permissions.iter().map(|one| one.label())).join(" ");
    let (name, limit) = (&key.name, key.rate_limit);
    let detail = format!("name {name}, rate_limit {limit}, permissions {permissions}");
    call.changed(key.id, Some(detail));
    Ok(show_key(&key, None))
}

async fn revoke_api_key(call: &Call<RevokeApiKey>) -> Answer<ShownKey> {
    let key = call.directory().revoke_key(call.account, call.id).await?;
    Ok(show_key(&key, None))
}

async fn rotate_api_key(call: &Call<RotateApiKey>) -> Answer<ShownKey> {
    let body = call.body()?;
    let overlap = body
        .overlap_s
        .map_or(DEFAULT_OVERLAP_S, |overlap| overlap.0);

    let (key, text) = call
        .directory()
        .rotate_key(call.account, call.id, overlap, user_of(call))
        .await?;
    call.changed(call.id, Some(format!("overlap {overlap} s")));
    Ok(show_key(&key, Some(&text)))
}

fn user_of(caller: &Caller) -> Option<UserId> {
    caller.identity.user().map(|user| user.id)
}

async fn quota_cap(caller: &Caller) -> Answer<u64> {
    let account = caller.directory().account(caller.account).await?;
    Ok(account
        .and_then(|account| account.max_rate_limit)
        .unwrap_or(MAX_RATE_LIMIT))
}
