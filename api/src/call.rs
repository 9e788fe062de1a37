//! What a handler receives: a call of its route, with the caller and the parsed request.
//!
//! ```ignore
//! async fn revoke_api_key(call: &Call<RevokeApiKey>) -> Answer<ShownKey> {
//!     let key = call.directory().revoke_key(call.account, call.id).await?;
//!     Ok(show_key(&key, None))
//! }
//! ```
//!
//! A [`Call`] dereferences to each of the types below it in this table. So a handler can use all
//! their members, and can pass `call` to a function that takes any of them. Only the first type is
//! compiled again for each route.
//!
//! | type | what it adds |
//! |---|---|
//! | [`Call`] | `id`, `query` and `body()`, in the types that the route declares |
//! | [`Context`] | warnings and status of the response, `run_once`, `upload()`, `url()` |
//! | [`Caller`] | `account`, `identity`, and the entry in the audit log |
//! | [`ApiState`] | `config`, `now()`, and the features of the engine, such as `directory()` |
//!
//! A handler runs after the checks of the credentials, the permissions, the ids in the path and the
//! query, in this order. Errors of the body wait until the handler asks for the body. So a handler
//! that looks up its id first responds 404 for an unknown id, whatever the body is.

use std::ops::Deref;
use std::sync::Arc;

use axum::extract::{FromRequestParts, Query, RawPathParams, Request};
use http::request::Parts;
use parking_lot::Mutex;
use zajil_contract::route::{BodyKind, BodyRoute, FromPath, FromQuery, Route, RouteInfo};
use zajil_contract::validate::{ValidationReport, parameters, timed_body, unread_parameters};
use zajil_model::problem;

use crate::auth::{Admitted, Caller};
use crate::call::request_url::RequestUrl;
use crate::edge::error::{Answer, ApiError};
use crate::state::ApiState;

use body::RequestBody;
use reply::Success;

mod body;
mod idempotency;
pub(crate) mod page;
mod replay;
mod reply;
pub(crate) mod request_url;
pub(crate) mod router;

pub(crate) use idempotency::{Creation, IdempotencyCheck};
pub(crate) use reply::{IntoReply, Json, Reply};

/// A request to the route `R`. `C` is who has made it: a [`Caller`], or a
/// [`Visitor`](crate::auth::Visitor) on the routes that belong to no account.
pub(crate) struct Call<R: Route, C = Caller> {
    /// The parameter of the path, or a pair if the path has two.
    pub(crate) id: R::Id,
    pub(crate) query: R::Query,
    context: Context<C>,
}

/// The part of a [`Call`] that is the same for all routes. Functions that several handlers share
/// take it, if the [`Caller`] is not enough for them.
pub(crate) struct Context<C = Caller> {
    pub(crate) caller: Arc<C>,
    /// The method, the URI and the headers of the request.
    pub(crate) head: Parts,
    route: &'static RouteInfo,
    body: RequestBody,
    /// Behind a lock, so that a parsed body can borrow from the call while warnings are added.
    success: Mutex<Success>,
}

impl<R: Route, C> Call<R, C> {
    /// Parses the path and the query. The result makes the call once its body has been received.
    pub(crate) fn parse(
        segments: &[String],
        head: &Parts,
    ) -> Answer<impl FnOnce(Context<C>) -> Self + Send + use<R, C>> {
        let Some(id) = R::Id::from_path(segments) else {
            return Err(ApiError::NOT_FOUND);
        };
        let query = read_query(R::INFO, head)?;
        Ok(|context| Self { id, query, context })
    }
}

impl<C> Context<C> {
    /// Checks the access to the route, lets `parse` read the parameters of the path and the head,
    /// and receives a JSON body.
    pub(crate) async fn open<S, Parsed>(
        route: &'static RouteInfo,
        request: Request,
        state: S,
        parse: impl FnOnce(&[String], &Parts) -> Answer<Parsed>,
    ) -> Answer<(Self, Parsed)>
    where
        C: Admitted<S>,
    {
        let (mut head, body) = request.into_parts();
        let caller = C::admit(state, route, &mut head).await?;
        let segments = path_segments(route, &mut head).await;
        let parsed = parse(&segments, &head)?;
        let context = Self {
            body: RequestBody::receive(&caller, &head, body, route).await,
            success: Mutex::new(Success::of(route)),
            route,
            caller,
            head,
        };
        context.check_undeclared_body()?;
        Ok((context, parsed))
    }

    /// A route without a body ignores one, unless that could mean another time of sending.
    fn check_undeclared_body(&self) -> Answer<()> {
        if self.route.body == BodyKind::Unread && self.route.timing.is_some() {
            let ((), report) = timed_body(self.json_bytes()?, self.route.timing, |_| ())?;
            report.into_warnings()?;
        }
        Ok(())
    }
}

impl<R: BodyRoute, C> Call<R, C> {
    /// Returns the body if all its fields are valid. Ignored fields become warnings of the
    /// response.
    pub(crate) fn body(&self) -> Answer<R::Body<'_>> {
        let (body, report) = self.body_and_report()?;
        self.validate(report)?;
        Ok(body)
    }

    /// Returns the body with defaults in place of invalid fields, for a handler that has checks of
    /// its own. The handler adds its errors to the report and then calls
    /// [`validate`](Context::validate), so that the client gets all errors at once.
    pub(crate) fn body_and_report(&self) -> Answer<(R::Body<'_>, ValidationReport)> {
        Ok(R::read_body(self.json_bytes()?)?)
    }
}

impl<C: Deref<Target = ApiState>> Context<C> {
    pub(crate) fn url(&self) -> RequestUrl {
        RequestUrl::of(&self.caller, &self.head)
    }
}

impl<R: Route, C> Deref for Call<R, C> {
    type Target = Context<C>;

    fn deref(&self) -> &Context<C> {
        &self.context
    }
}

impl<C> Deref for Context<C> {
    type Target = C;

    fn deref(&self) -> &C {
        &self.caller
    }
}

/// Returns the decoded parameters of the path, or none if one of them is not UTF-8.
async fn path_segments(route: &RouteInfo, head: &mut Parts) -> Vec<String> {
    // Sends have no parameters, and should not pay for extracting them.
    if !route.path.contains('{') {
        return Vec::new();
    }
    let path = RawPathParams::from_request_parts(head, &()).await;
    let segments = path.iter().flatten();
    segments.map(|(_, text)| text.to_owned()).collect()
}

fn read_query<Q: FromQuery>(route: &RouteInfo, head: &Parts) -> Answer<Q> {
    let pairs = if Q::IS_IGNORED {
        check_undeclared_query(route, head)?;
        Vec::new()
    } else {
        query_pairs(head)?
    };
    Ok(parameters(pairs, Q::read)?)
}

/// A route without parameters ignores its query, unless that could mean another time of sending.
fn check_undeclared_query(route: &RouteInfo, head: &Parts) -> Answer<()> {
    match route.timing.filter(|_| head.uri.query().is_some()) {
        Some(timing) => Ok(unread_parameters(&query_pairs(head)?, timing)?),
        None => Ok(()),
    }
}

fn query_pairs(head: &Parts) -> Answer<Vec<(String, String)>> {
    let Query(pairs) = Query::try_from_uri(&head.uri).map_err(|_| problem::query_malformed())?;
    Ok(pairs)
}
