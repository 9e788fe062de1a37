//! The client of the Dashboard API. It calls the router in process, as the signed-in user and from
//! their address.

use std::convert::Infallible;

use axum::extract::Request;
use axum::response::Response;
use http::request::Parts;
use http::{Method, StatusCode};
use tower::ServiceExt;
use tower::util::BoxCloneSyncService;
use zajil_client::{Client, Outgoing, ReplyError};
use zajil_contract::route::{ACCOUNT, Call, DASHBOARD, JsonRoute, RouteInfo};

use crate::failure::{Failure, Outcome};
use crate::visit::Visit;

/// With these, login delays and the audit log see the browser behind a proxy.
const FORWARDED: [&str; 4] = [
    "host",
    "x-forwarded-for",
    "x-forwarded-proto",
    "x-request-id",
];

pub(crate) type ApiService = BoxCloneSyncService<Request, Response, Infallible>;

pub(crate) struct Api<'a> {
    pub(crate) service: &'a ApiService,
    /// The request of the browser. Its extensions have the address of the connection.
    pub(crate) head: &'a Parts,
    pub(crate) token: Option<&'a str>,
    /// `None` is the user's own account.
    pub(crate) account: Option<u64>,
    /// Each form has its own, so that sending it again repeats nothing.
    pub(crate) idempotency_key: Option<&'a str>,
}

impl Api<'_> {
    /// Leaves out the idempotency key of the form, which fits only one request.
    pub(crate) const fn without_key(mut self) -> Self {
        self.idempotency_key = None;
        self
    }

    /// Returns only the data of a response.
    pub(crate) async fn get<R: JsonRoute>(&self, call: Call<R>) -> Result<R::Data, Failure> {
        Ok(self.call(call).await?.data)
    }

    /// Like `get`, with `None` if the call names nothing, or has a name that nothing can have.
    pub(crate) async fn find<R: JsonRoute>(
        &self,
        call: Call<R>,
    ) -> Result<Option<R::Data>, Failure> {
        let absent = [StatusCode::NOT_FOUND, StatusCode::UNPROCESSABLE_ENTITY];
        match self.get(call).await {
            Err(failure) if absent.contains(&failure.status) => Ok(None),
            found => found.map(Some),
        }
    }
}

impl Visit {
    /// Calls a route as the visitor, and returns the data of the response.
    pub(crate) async fn get<R: JsonRoute>(&self, call: Call<R>) -> Result<R::Data, Failure> {
        self.api().get(call).await
    }
}

impl Client for Api<'_> {
    type Error = Failure;

    async fn deliver(&self, outgoing: Outgoing) -> Outcome {
        let method = &outgoing.route.method;
        let token = self.token.unwrap_or_default();
        let mut request = Request::builder()
            .method(method)
            .uri(format!("{DASHBOARD}{}", outgoing.target))
            .header("authorization", format!("Bearer {token}"));
        if let Some(account) = self.account {
            request = request.header(ACCOUNT, account);
        }
        if let Some(content_type) = outgoing.content_type {
            request = request.header("content-type", content_type);
        }
        if let Some(key) = self.idempotency_key.filter(|_| method == Method::POST) {
            request = request.header("idempotency-key", key);
        }
        for (name, value) in &self.head.headers {
            if FORWARDED.contains(&name.as_str()) {
                request = request.header(name, value);
            }
        }
        // The token and the key come from the browser, so they may not be valid in a header.
        let mut request = request
            .body(outgoing.body)
            .map_err(|_| Failure::malformed())?;
        request.extensions_mut().clone_from(&self.head.extensions);
        let Ok(response) = self.service.clone().oneshot(request).await;
        Ok(response)
    }

    /// The log gets the name of the route, because the target may have a phone number.
    fn explain(&self, route: &'static RouteInfo, _target: &str, error: ReplyError) -> Failure {
        match error {
            ReplyError::Refused(refusal) => (*refusal).into(),
            other => Failure::defect(format_args!("{}: {other}", route.name)),
        }
    }
}
