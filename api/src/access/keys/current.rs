//! Routes that test an API key and show its owner and quota.

use zajil_actors::directory::ApiKey;
use zajil_actors::key_quota::Quota;
use zajil_contract::keys::{CurrentKey, CurrentQuota, GetMe, Me, Ping, PingResponse};
use zajil_contract::route::File;
use zajil_contract::time::ApiTime;
use zajil_model::problem;

use crate::access::users::sessions::show_user_summary;
use crate::auth::Identity;
use crate::call::{Call, Reply};
use crate::edge::error::Answer;
use crate::edge::response;

pub(super) async fn ping(call: &Call<Ping>) -> Answer<Reply<File>> {
    let pong = PingResponse {
        success: true,
        message: "pong".to_owned(),
        timestamp: ApiTime(call.now()),
    };
    Ok(Reply::unchecked(response::json(
        http::StatusCode::OK,
        &pong,
    )))
}

fn show_current_key(key: &ApiKey, quota: &Quota) -> CurrentKey {
    CurrentKey {
        id: key.id.get(),
        name: key.name.clone(),
        permissions: key.permissions.iter().copied().map(Into::into).collect(),
        rate_limit: CurrentQuota {
            limit: quota.limit,
            remaining: quota.remaining,
            reset: quota.reset.as_seconds(),
        },
    }
}

pub(super) async fn me(call: &Call<GetMe>) -> Answer<Me> {
    let Identity::Key(key, quota) = &call.identity else {
        return Err(problem::invalid_key().into());
    };
    let directory = call.directory();
    let user = match key.user {
        Some(id) => directory.user(key.account, id).await?,
        None => None,
    };
    let user = match user {
        // A key without a user, or whose user was removed, belongs to the first user of the account.
        None => directory.users(key.account).await?.into_iter().next(),
        user => user,
    };
    let user = user.as_ref().map(show_user_summary);
    Ok(Me {
        user,
        api_key: show_current_key(key, quota),
    })
}
