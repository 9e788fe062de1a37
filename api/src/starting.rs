//! What a node responds while it waits for other nodes or converts its data, and has no engine yet.

use std::sync::Arc;

use axum::Router;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use http::StatusCode;
use zajil_contract::envelope::{Data, Done};
use zajil_contract::operations::{Healthz, Livez, Readiness, ReadinessCheck, Readyz};
use zajil_contract::route::Route;
use zajil_model::problem;

use crate::edge::error::ApiError;
use crate::edge::response;

/// Returns a sentence that says why the node does not serve yet.
pub type StartReason = Arc<dyn Fn() -> String + Send + Sync>;

/// Refuses every request to the API. It gives no reason, which could name addresses of nodes.
pub fn starting_api_router() -> Router {
    Router::new().fallback(async || refusal())
}

/// Says that the node is alive, so that no supervisor ends it. Refuses all else with the reason.
pub fn starting_operations_router(reason: StartReason) -> Router {
    let for_readiness = Arc::clone(&reason);
    Router::new()
        .route(Livez::INFO.path, get(alive))
        .route(Healthz::INFO.path, get(alive))
        .route(
            Readyz::INFO.path,
            get(async move || not_ready(for_readiness())),
        )
        .fallback(async move || refusal_with(&reason()))
}

fn refusal() -> ApiError {
    problem::node_starting().into()
}

fn refusal_with(reason: &str) -> Response {
    let mut failure = refusal().body(None);
    failure.message = format!("{}: {reason}", problem::node_starting());
    let (head, _) = refusal().into_response().into_parts();
    let body = response::json(head.status, &failure).into_body();
    Response::from_parts(head, body)
}

async fn alive() -> Response {
    let done = Done {
        success: true,
        message: "alive".to_owned(),
        warnings: Vec::new(),
        causes: Vec::new(),
    };
    response::json(StatusCode::OK, &done)
}

fn not_ready(detail: String) -> Response {
    let readiness = Readiness {
        ready: false,
        checks: [("upgrade".to_owned(), ReadinessCheck { ok: false, detail })].into(),
        durability: "none yet: the node accepts no messages".to_owned(),
        duties: Vec::new(),
    };
    let body = Data {
        success: false,
        message: None,
        data: readiness,
        causes: Vec::new(),
        warnings: Vec::new(),
    };
    response::json(StatusCode::SERVICE_UNAVAILABLE, &body)
}
