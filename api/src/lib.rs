//! HTTP interface of a node: the Integration, Dashboard and operations APIs, and webhooks.
//!
//! `envelope` defines the JSON format of successful responses, and `error` that of errors.
//! `docs/ARCHITECTURE.md#the-path-of-a-message` follows a request through the files.

use std::sync::Arc;

use axum::response::Response;
use axum::routing::get;
use http::StatusCode;
use serde_json::Value;

mod access_log;
mod account;
mod api_time;
mod auth;
mod body;
mod callbacks;
mod config;
mod dashboard;
mod docs;
mod envelope;
mod error;
mod event_format;
mod integration;
mod json;
mod limits;
mod metrics;
mod middleware;
mod openapi;
mod operations;
mod page;
mod request;
mod routes;
mod server;
mod state;
mod validate;

pub use access_log::ACCESS_LOG;
pub use config::{ApiConfig, LeftOutChannel, OperatorToken, ServerLimits};
pub use event_format::ApiEventFormat;
pub use middleware::Middleware;
pub use operations::{LogFilter, MetricsRecorder, OpsState};
pub use server::{ServerReport, serve};
pub use state::{ApiState, Peer};

use error::ApiError;
use middleware::RouteTable;
use request::RequestUrl;
use routes::{api_routes, auth_scheme};

const WEBHOOKS: &str = "/webhooks/{channel}/{app}";

/// Returns the service for the Integration and Dashboard APIs, their documentation, and webhooks
/// from channels.
pub fn integration_router(state: ApiState) -> Middleware {
    let (router, classes) = api_routes();
    let (router, document) = router.split_for_parts();
    let documents = openapi::documents(&document);
    let open = documents.iter().map(|(path, _)| *path);
    let open = open.chain(docs::PATHS).chain([WEBHOOKS]);
    let paths = document.paths.paths.keys().map(String::as_str).chain(open);
    let class = |path: &str| classes.get(path).copied().unwrap_or_default();
    let declared = paths.map(|path| (path, auth_scheme(path), class(path)));
    let table = RouteTable::new(declared);
    let mut router = router.merge(docs::router()).route(
        WEBHOOKS,
        get(callbacks::verify_callback).post(callbacks::receive_callback),
    );
    for (path, json) in documents {
        let json: Arc<str> = json.into();
        router = router.route(path, get(move |url: RequestUrl| serve_document(url, json)));
    }
    let router = router
        .fallback(not_found)
        .method_not_allowed_fallback(method_not_allowed)
        .with_state(state.clone());
    Middleware::new(state, table, router)
}

pub fn operations_router(state: OpsState) -> Middleware {
    operations::router(state)
}

/// Returns an OpenAPI document with the address at which the client reached this node.
async fn serve_document(url: RequestUrl, json: Arc<str>) -> Response {
    // The origin may come from the client's `Host` header, so escape it for JSON.
    let origin = Value::from(url.origin()).to_string();
    let json = json.replace(openapi::ORIGIN, &origin[1..origin.len() - 1]);
    envelope::raw_json(StatusCode::OK, json)
}

async fn not_found() -> ApiError {
    ApiError::NotFound
}

async fn method_not_allowed() -> ApiError {
    ApiError::MethodNotAllowed
}
