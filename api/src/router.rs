//! Pairs handlers with the routes of the contract.
//!
//! A handler names its route in its second parameter, such as `Authorized<GetBatch>`. It compiles
//! only if it returns the data that the route declares.

use std::pin::Pin;
use std::sync::Arc;

use axum::extract::Request;
use axum::handler::Handler;
use axum::response::Response;
use axum::routing::{MethodFilter, on};
use zajil_contract::route::{Route, RouteInfo};

use crate::envelope::HandlerResult;
use crate::error::ApiError;

type Responding = Pin<Box<dyn Future<Output = Response> + Send>>;

/// The routes of one listener, whose handlers get the state `S`.
pub(crate) struct Router<S> {
    handlers: Vec<(&'static RouteInfo, AnyHandler<S>)>,
}

/// An extractor that checks the access to a route.
pub(crate) trait ForRoute {
    type Route: Route;
}

/// A function with these parameters that serves `ROUTE`.
pub(crate) trait RouteHandler<Parameters> {
    const ROUTE: &'static RouteInfo;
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

    pub(crate) fn serve<H, Extractors, Parameters>(&mut self, handler: H)
    where
        H: Handler<Extractors, S, Future = Responding> + RouteHandler<Parameters>,
    {
        let call = move |request, state| handler.clone().call(request, state);
        self.handlers.push((H::ROUTE, AnyHandler(Arc::new(call))));
    }

    pub(crate) fn routes(&self) -> Vec<&'static RouteInfo> {
        self.handlers.iter().map(|(route, _)| *route).collect()
    }

    /// Returns a flat router. A nested one would clone all its layers for each request.
    pub(crate) fn into_axum(self) -> axum::Router<S> {
        let mut router = axum::Router::new().fallback(async || ApiError::NOT_FOUND);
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

macro_rules! route_handler {
    ($($further:ident)*) => {
        impl<F, Outcome, State, Caller, $($further),*> RouteHandler<(State, Caller, $($further),*)> for F
        where
            F: Fn(State, Caller, $($further),*) -> Outcome,
            Caller: ForRoute,
            Outcome: Future<Output = HandlerResult<<Caller::Route as Route>::Data>>,
        {
            const ROUTE: &'static RouteInfo = Caller::Route::INFO;
        }
    };
}

route_handler!();
route_handler!(A);
route_handler!(A B);
route_handler!(A B C);
