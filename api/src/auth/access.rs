//! Extractors that check whether a caller may use a route, as its declaration says, and begin its
//! entry in the audit log.

use std::marker::PhantomData;
use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{FromRef, FromRequestParts};
use http::request::Parts;
use zajil_contract::route::{Access, Grant, Route};
use zajil_model::id::AccountId;
use zajil_model::problem;

use super::trail::{Trail, subject_of_path};
use super::{Caller, Identity, bearer};
use crate::error::ApiError;
use crate::router::ForRoute;
use crate::state::ApiState;

/// The caller of the route `R`, who has its permissions. The middleware has checked the role.
#[derive(Debug)]
pub(crate) struct Authorized<R>(Arc<Caller>, PhantomData<R>);

/// A request with the operator's token to the route `R` of the operations API.
#[derive(Debug)]
pub(crate) struct Operator<R>(IpAddr, Trail, PhantomData<R>);

/// A request to the route `R`, which needs no credentials.
#[derive(Debug)]
pub(crate) struct Anybody<R>(Trail, PhantomData<R>);

impl<R: Route> Operator<R> {
    /// Begins the audit entry of an account. Call it before the change.
    pub(crate) async fn acting_for(
        &self,
        api: &ApiState,
        account: AccountId,
    ) -> Result<Arc<Caller>, ApiError> {
        let caller = Arc::new(Caller::new(account, Identity::Operator, self.0));
        self.1
            .begin(api, R::INFO, caller, account.to_string())
            .await
    }
}

impl<R: Route> Anybody<R> {
    /// Begins the audit entry of a login. Call it before the token is shown.
    pub(crate) async fn signed_in(
        &self,
        api: &ApiState,
        caller: Caller,
    ) -> Result<Arc<Caller>, ApiError> {
        self.0
            .begin(api, R::INFO, Arc::new(caller), String::new())
            .await
    }
}

impl<R> std::ops::Deref for Authorized<R> {
    type Target = Caller;

    fn deref(&self) -> &Caller {
        &self.0
    }
}

impl<R: Route> FromRequestParts<ApiState> for Authorized<R> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, api: &ApiState) -> Result<Self, ApiError> {
        let mut caller = authorize(parts, R::INFO.access.grant())?;
        super::room::require(api, R::INFO)?;
        if let Some(trail) = parts.extensions.remove::<Trail>() {
            // Boxed, so that the futures of sends stay small.
            let subject = Box::pin(subject_of_path(api, caller.account, parts)).await?;
            caller = Box::pin(trail.begin(api, R::INFO, caller, subject)).await?;
        }
        Ok(Self(caller, PhantomData))
    }
}

impl<R: Route, S: Sync> FromRequestParts<S> for Operator<R>
where
    ApiState: FromRef<S>,
{
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, ApiError> {
        Ok(Self(
            operator_address(parts, &ApiState::from_ref(state))?,
            parts.extensions.remove().unwrap_or_default(),
            PhantomData,
        ))
    }
}

impl<R: Route, S: Sync> FromRequestParts<S> for Anybody<R> {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        const { assert!(matches!(R::INFO.access, Access::Login | Access::Probe)) };
        Ok(Self(
            parts.extensions.remove().unwrap_or_default(),
            PhantomData,
        ))
    }
}

impl<R: Route> ForRoute for Authorized<R> {
    type Route = R;
}

impl<R: Route> ForRoute for Operator<R> {
    type Route = R;
}

impl<R: Route> ForRoute for Anybody<R> {
    type Route = R;
}

/// Only API keys have permissions.
fn authorize(parts: &Parts, grant: Option<Grant>) -> Result<Arc<Caller>, ApiError> {
    let caller = parts.extensions.get::<Arc<Caller>>();
    let caller = caller.ok_or(problem::invalid_key())?;
    if let Identity::Key(key, _) = &caller.identity {
        let grant = grant.ok_or(ApiError::NO_SESSION)?;
        let lacks = |permission: &str| Err(problem::missing_permission(permission).into());
        if let Some(first) = grant.any_of.first() {
            if !grant.any_of.iter().any(|permission| key.may(*permission)) {
                return lacks(first.label());
            }
            if grant.all_instances && !key.allowed_instances.is_empty() {
                return lacks(&format!("{} for all instances", first.label()));
            }
        }
        if let Some(also) = grant.also.filter(|also| !key.may(*also)) {
            return lacks(also.label());
        }
    }
    Ok(Arc::clone(caller))
}

fn operator_address(parts: &Parts, api: &ApiState) -> Result<IpAddr, ApiError> {
    let address = api.address(&parts.extensions, &parts.headers);
    match (bearer(&parts.headers), &api.config.operator) {
        (Some(token), Some(operator)) if operator.matches(token) => Ok(address),
        _ => Err(api.auth_failures.record(address, ApiError::NO_SESSION)),
    }
}
