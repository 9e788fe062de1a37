//! Typed client of a node, for the command line and the console.
//!
//! A [`Client`] only has to deliver a request: the command line does that over HTTP, and the console
//! calls the router in process. This crate turns the calls of `zajil-contract` into requests, and
//! responses into its types.

use axum::body::Body;
use http::Response;
use serde::de::DeserializeOwned;
use zajil_contract::page::{PageOf, PagedRoute};
use zajil_contract::route::{Call, Content, JsonRoute, Route, RouteInfo};

use reply::Undecoded;

mod reply;

pub use reply::{Refusal, Reply, ReplyError};

/// The entries of the list that the route `R` returns in pages.
pub type Entries<R> = Vec<<<R as Route>::Data as PageOf>::Entry>;

/// A request without its address and its credentials.
#[derive(Debug)]
pub struct Outgoing {
    pub route: &'static RouteInfo,
    /// Path and query below the root of the API.
    pub target: String,
    /// `None` if there is no body.
    pub content_type: Option<String>,
    pub body: Body,
}

pub trait Client: Sync {
    type Error: Send;

    /// Delivers a request to the node, and returns the response, whatever its status.
    fn deliver(
        &self,
        request: Outgoing,
    ) -> impl Future<Output = Result<Response<Body>, Self::Error>> + Send;

    /// Returns the error for a request to `target` that has no successful response.
    fn explain(&self, route: &'static RouteInfo, target: &str, error: ReplyError) -> Self::Error;

    fn call<R: JsonRoute>(
        &self,
        call: Call<R>,
    ) -> impl Future<Output = Result<Reply<R::Data>, Self::Error>> + Send {
        exchange(self, Outgoing::from(call))
    }

    /// Calls a route whose body is a file or a form.
    fn upload<R: JsonRoute>(
        &self,
        call: Call<R>,
        content_type: &str,
        body: Body,
    ) -> impl Future<Output = Result<Reply<R::Data>, Self::Error>> + Send {
        let request = Outgoing {
            content_type: Some(content_type.to_owned()),
            body,
            ..call.into()
        };
        exchange(self, request)
    }

    /// Returns a successful response whose body is still arriving.
    fn download<R: Route>(
        &self,
        call: Call<R>,
    ) -> impl Future<Output = Result<Response<Body>, Self::Error>> + Send {
        successful(self, call.into())
    }

    /// Returns the first `limit` entries of a list, from as many pages as that takes.
    fn list<R: PagedRoute>(
        &self,
        call: Call<R>,
        limit: usize,
    ) -> impl Future<Output = Result<Reply<Entries<R>>, Self::Error>> + Send {
        async move {
            let (mut all, mut cursor) = (Reply::empty(), None);
            loop {
                let page = call.clone().page_after(cursor, limit - all.data.len());
                cursor = all.append(self.call(page).await?);
                if cursor.is_none() || all.data.len() >= limit {
                    return Ok(all);
                }
            }
        }
    }
}

impl<R: Route> From<Call<R>> for Outgoing {
    fn from(call: Call<R>) -> Self {
        let (target, json) = call.into_parts();
        Self {
            route: R::INFO,
            target,
            content_type: json.is_some().then(|| Content::JSON.to_owned()),
            body: json.map_or_default(Body::from),
        }
    }
}

async fn exchange<C: Client + ?Sized, T: DeserializeOwned>(
    client: &C,
    request: Outgoing,
) -> Result<Reply<T>, C::Error> {
    let (route, target) = (request.route, request.target.clone());
    match receive(client, request).await {
        Ok(reply) => match reply.decode() {
            Ok(reply) => Ok(reply),
            Err(error) => Err(client.explain(route, &target, error)),
        },
        Err(error) => Err(error),
    }
}

/// Has the part of [`exchange`] that does not depend on the type of the response.
async fn receive<C: Client + ?Sized>(client: &C, request: Outgoing) -> Result<Undecoded, C::Error> {
    let (route, target) = (request.route, request.target.clone());
    let reply = Undecoded::receive(successful(client, request).await?).await;
    reply.map_err(|error| client.explain(route, &target, error))
}

async fn successful<C: Client + ?Sized>(
    client: &C,
    request: Outgoing,
) -> Result<Response<Body>, C::Error> {
    let (route, target) = (request.route, request.target.clone());
    let response = client.deliver(request).await?;
    if response.status().is_success() {
        return Ok(response);
    }
    Err(client.explain(route, &target, ReplyError::read(response).await))
}

#[cfg(test)]
mod tests;
