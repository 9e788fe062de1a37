//! Authenticates a request to the Dashboard API, and finds the account in which it acts.

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use http::{HeaderMap, HeaderValue};
use zajil_contract::audit::ListAudit;
use zajil_contract::route::{ACCOUNT, Access, Route as _, RouteInfo};
use zajil_contract::users::{ChangePassword, Logout};
use zajil_model::id::AccountId;
use zajil_model::problem;

use super::account::{account_ever, find_account, present_account};
use super::{Caller, Identity, RouteAccess, bearer, call_as, call_router, naming, reject};
use crate::edge::error::{Answer, ApiError};
use crate::state::ApiState;

/// Where a route acts for somebody who manages all accounts. Other users stay in their own account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AccountScope {
    /// In the account that the header `X-Account` names.
    Named,
    /// Like `Named`, and the header may also have the id of a deleted account.
    NamedOrDeleted,
    /// In the user's own account, whatever the header says.
    Own,
    /// In no single account. Other users are refused.
    All,
}

impl AccountScope {
    pub(crate) fn of(route: &RouteInfo) -> Self {
        let is = |other: &RouteInfo| std::ptr::eq(route, other);
        match route.access {
            Access::Manager(_) => Self::All,
            _ if is(ListAudit::INFO) => Self::NamedOrDeleted,
            _ if is(Logout::INFO) || is(ChangePassword::INFO) => Self::Own,
            _ => Self::Named,
        }
    }
}

pub(super) async fn authenticate(
    state: &ApiState,
    access: RouteAccess,
    mut request: Request,
    router: Router,
) -> Response {
    let address = state.address(request.extensions(), request.headers());
    let identity = match identify(state, request.headers()).await {
        Ok(identity) => identity,
        Err(error) => return reject(state, address, error),
    };
    let own_account = identity.user().map(|user| user.account);
    let response = if let Err(refusal) = check_rights(&identity, access) {
        refusal.into_response()
    } else if access.scope == AccountScope::All {
        request.extensions_mut().insert(identity.clone());
        call_router(request, router).await
    } else {
        match account_of(state, &identity, access.scope, request.headers()).await {
            Ok(account) => {
                let caller = Caller::new(state, account, identity, address);
                return call_as(caller, request, router).await;
            }
            Err(error) => error.into_response(),
        }
    };
    match own_account {
        Some(account) => {
            let caller = Caller::new(state, account, identity, address);
            naming(response, Arc::new(caller))
        }
        None => response,
    }
}

async fn identify(state: &ApiState, headers: &HeaderMap) -> Answer<Identity> {
    let token = bearer(headers).ok_or(ApiError::NO_SESSION)?;
    let operator = state.config.operator.as_ref();
    if operator.is_some_and(|operator| operator.matches(token)) {
        return Ok(Identity::Operator);
    }
    let directory = state.directory();
    let signed_in = directory.session(token).await?;
    let signed_in = signed_in.ok_or(ApiError::NO_SESSION)?;
    if directory.is_suspended(signed_in.user.account).await? {
        return Err(problem::account_suspended().into());
    }
    Ok(Identity::User(signed_in, token.to_owned()))
}

fn check_rights(identity: &Identity, access: RouteAccess) -> Answer<()> {
    if access.scope == AccountScope::All && !identity.manages_accounts() {
        return Err(problem::managers_only().into());
    }
    match identity.user() {
        Some(user) if user.role < access.role => {
            Err(problem::missing_role(user.role.label(), access.role.label()).into())
        }
        _ => Ok(()),
    }
}

async fn account_of(
    state: &ApiState,
    identity: &Identity,
    scope: AccountScope,
    headers: &HeaderMap,
) -> Answer<AccountId> {
    let (user, header) = (identity.user(), headers.get(ACCOUNT));
    let account = named_account(state, identity, scope, header).await?;
    // A request that is meant for another account must not act in the user's own. The error is that
    // of an unknown account, so that it does not tell which accounts exist.
    if user.is_some_and(|user| !user.manages_accounts && user.account != account) {
        return Err(ApiError::NOT_FOUND);
    }
    Ok(account)
}

async fn named_account(
    state: &ApiState,
    identity: &Identity,
    scope: AccountScope,
    header: Option<&HeaderValue>,
) -> Answer<AccountId> {
    // An unreadable name must not count as a missing one, which would select another account.
    let named = header.map(|value| String::from_utf8_lossy(value.as_bytes()));
    if scope == AccountScope::NamedOrDeleted
        && let Some(named) = &named
        && let Some(account) = account_ever(state, named).await?
    {
        return Ok(account.id);
    }
    Ok(match (identity.user(), named.as_deref()) {
        (None, named) => find_account(state, named, "X-Account").await?.id,
        (Some(_), Some(named)) if scope != AccountScope::Own => {
            present_account(state, named).await?.id
        }
        (Some(user), _) => user.account,
    })
}
