//! Pairs handlers with the routes of the contract.
//!
//! A handler names its route in its parameter, such as `&Call<GetBatch>`. It compiles only if it
//! returns the data that the route declares.

use std::pin::Pin;
use std::sync::Arc;

use axum::extract::Request;
use axum::handler::Handler;
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, on};
use http::request::Parts;
use http::{Method, Uri};
use zajil_contract::route::{DASHBOARD, INTEGRATION, Route, RouteInfo};
use zajil_model::problem;

use crate::auth::Admitted;
use crate::call::{Call, Context, IntoReply};
use crate::edge::error::{Answer, ApiError};
use crate::state::ApiState;

/// Words of the manual that people try as paths, and how the API spells them.
const SPELLINGS: [(&str, &str); 2] = [("campaigns", "batches"), ("numbers", "instances")];

/// Routes that were removed, and what to use instead. `*` stands for an id.
const REPLACED: [(&str, &str, &str); 5] = [
    (
        "GET",
        "/openapi.json",
        "/openapi/integration.json or /openapi/dashboard.json",
    ),
    ("GET", "/overview/period", "GET /stats/report"),
    (
        "PUT",
        "/instances/*/pacing",
        "`pacing` in PATCH /instances/{instance}",
    ),
    ("POST", "/restore/waiting", "`zajil restore carry-over`"),
    ("POST", "/restore/outcomes", "`zajil restore carry-over`"),
];

type Responding = Pin<Box<dyn Future<Output = Response> + Send>>;

/// Parses the parameters of a path, and the head of a request.
type Prepare<C> = dyn Fn(&[String], &Parts) -> Answer<Prepared<C>> + Send + Sync;

/// A handler with the parsed path and query of a request.
type Prepared<C> = Box<dyn FnOnce(Context<C>) -> Responding + Send>;

/// The routes of one listener, whose handlers get the state `S`.
pub(crate) struct Router<S = ApiState> {
    handlers: Vec<(&'static RouteInfo, AnyHandler<S>)>,
}

/// An async function of one argument. Unlike `AsyncFn`, this trait can say that the future is
/// `Send`.
pub(crate) trait RouteHandler<Argument>:
    Fn(Argument) -> <Self as RouteHandler<Argument>>::Future
{
    type Result;
    type Future: Future<Output = Self::Result> + Send;
}

impl<F, Argument, Running> RouteHandler<Argument> for F
where
    F: Fn(Argument) -> Running,
    Running: Future + Send,
{
    type Result = Running::Output;
    type Future = Running;
}

/// Hides the type of a handler, so that the layers of axum are compiled once and not for each route.
#[derive(Clone)]
struct AnyHandler<S>(Arc<dyn Fn(Request, S) -> Responding + Send + Sync>);

impl<S: Clone + Send + Sync + 'static> Router<S> {
    pub(crate) const fn new() -> Self {
        Self {
            handlers: Vec::new(),
        }
    }

    pub(crate) fn serve<R, C, Data, H>(&mut self, handler: H) -> &mut Self
    where
        R: Route,
        C: Admitted<S>,
        Data: IntoReply<R::Data> + 'static,
        H: for<'c> RouteHandler<&'c Call<R, C>, Result = Answer<Data>>,
        H: Copy + Send + Sync + 'static,
    {
        let prepare = move |segments: &[String], head: &Parts| -> Answer<Prepared<C>> {
            let into_call = Call::<R, C>::parse(segments, head)?;
            Ok(Box::new(move |context| {
                let call = into_call(context);
                Box::pin(async move {
                    match handler(&call).await {
                        Ok(data) => data.into_reply(&call).into_response(),
                        Err(error) => error.into_response(),
                    }
                })
            }))
        };
        self.add(R::INFO, Arc::new(prepare))
    }

    /// Has what the handlers of all routes share, so that it is not compiled for each of them.
    fn add<C: Admitted<S>>(
        &mut self,
        route: &'static RouteInfo,
        prepare: Arc<Prepare<C>>,
    ) -> &mut Self {
        let respond = move |request: Request, state: S| -> Responding {
            let prepare = Arc::clone(&prepare);
            Box::pin(async move {
                match Context::open(route, request, state, &*prepare).await {
                    Ok((context, handle)) => handle(context).await,
                    Err(error) => error.into_response(),
                }
            })
        };
        self.handlers.push((route, AnyHandler(Arc::new(respond))));
        self
    }

    pub(crate) fn routes(&self) -> Vec<&'static RouteInfo> {
        self.handlers.iter().map(|(route, _)| *route).collect()
    }

    /// Returns a flat router. A nested one would clone all its layers for each request.
    pub(crate) fn into_axum(self) -> axum::Router<S> {
        let mut router = axum::Router::new().fallback(not_found);
        for (route, handler) in self.handlers {
            let method = MethodFilter::try_from(route.method.clone());
            let method = method.expect("routes have the methods of HTTP");
            for root in route.access.roots() {
                let path = format!("{root}{}", route.path);
                router = router.route(&path, on(method, handler.clone()));
            }
        }
        router
    }
}

impl<S: Clone + Send + Sync + 'static> Handler<(), S> for AnyHandler<S> {
    type Future = Responding;

    fn call(self, request: Request, state: S) -> Responding {
        (self.0)(request, state)
    }
}

/// Returns the error for a method that a known path does not have.
pub(crate) async fn method_not_allowed(method: Method, uri: Uri) -> ApiError {
    let hint = replacement(&method, &uri).map(problem::method_replaced);
    hint.unwrap_or_else(problem::method_not_allowed).into()
}

/// Returns the error for a path that no route has.
async fn not_found(method: Method, uri: Uri) -> ApiError {
    if let Some(replacement) = replacement(&method, &uri) {
        return problem::path_replaced(replacement).into();
    }
    let first = below_root(&uri).and_then(|rest| rest.split('/').nth(1));
    match SPELLINGS.iter().find(|(word, _)| first == Some(*word)) {
        Some((word, name)) => problem::other_path_meant(word, name).into(),
        None => ApiError::NOT_FOUND,
    }
}

fn replacement(method: &Method, uri: &Uri) -> Option<&'static str> {
    let asked = below_root(uri).unwrap_or(uri.path());
    let is_asked = |path: &str| match path.split_once('*') {
        Some((start, end)) => asked.starts_with(start) && asked.ends_with(end),
        None => asked == path,
    };
    let mut removed = REPLACED.into_iter();
    let found = removed.find(|(verb, path, _)| method.as_str() == *verb && is_asked(path));
    found.map(|(.., replacement)| replacement)
}

/// Returns the rest of a path in the Integration or the Dashboard API.
fn below_root(uri: &Uri) -> Option<&str> {
    let path = uri.path();
    path.strip_prefix(INTEGRATION)
        .or(path.strip_prefix(DASHBOARD))
}
