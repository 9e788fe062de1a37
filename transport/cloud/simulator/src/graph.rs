//! HTTP routes of the simulated Graph API. Any version prefix works, and errors have Meta's format.

use std::sync::Arc;

use axum::Router;
use axum::extract::{Path, Request, State};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use http::{HeaderMap, HeaderValue, StatusCode, header};
use ring::hmac;
use serde::Deserialize;
use serde_json::Value;

pub(crate) use accounts::WhatsAppAccount;
pub(crate) use error::ApiError;
pub(crate) use media::MAX_FILE;

use crate::script::Outage;
use crate::simulator::Simulator;
use crate::{control, credentials, messages};

mod account;
mod accounts;
mod error;
mod media;
mod subscription;
mod templates;
mod uploads;

#[derive(Deserialize)]
pub(crate) struct Target {
    pub(crate) id: String,
}

#[derive(Deserialize)]
struct Versioned {
    version: String,
}

pub(crate) fn router(simulator: Arc<Simulator>) -> Router {
    let guarded = Router::new()
        .route("/me/permissions", get(account::permissions))
        .route(
            "/me/assigned_whatsapp_business_accounts",
            get(accounts::assigned),
        )
        .route("/debug_token", get(account::debug_token))
        .route(
            "/{id}",
            get(account::object)
                .post(post_to_object)
                .delete(media::delete),
        )
        .route("/{id}/unpause", post(templates::unpause))
        .route("/{id}/uploads", post(uploads::begin))
        .route("/{id}/media", post(media::upload))
        .route("/{id}/phone_numbers", get(account::phone_numbers))
        .route(
            "/{id}/message_templates",
            get(account::templates)
                .post(templates::create)
                .delete(templates::delete),
        )
        .route("/{id}/message_history", get(account::message_history))
        .route("/{id}/register", post(account::register))
        .route("/{id}/subscriptions", get(subscription::of_app))
        .route("/{id}/deregister", post(account::deregister))
        .route(
            "/{id}/subscribed_apps",
            get(subscription::list)
                .post(subscription::subscribe)
                .delete(subscription::unsubscribe),
        )
        .layer(from_fn(authorized));
    // The handler for messages checks the token itself, because the ledger file also records
    // requests with a wrong token.
    let graph = guarded
        .route("/{id}/messages", post(messages::post))
        .route("/{id}/marketing_messages", post(messages::post))
        .method_not_allowed_fallback(async || ApiError::with_details(100, "Unsupported request"))
        .layer(from_fn_with_state(Arc::clone(&simulator), proven))
        .layer(from_fn(versioned))
        .layer(from_fn_with_state(Arc::clone(&simulator), gateway));
    Router::new()
        .nest("/{version}", graph)
        .route(media::BYTES_PATH, get(media::bytes))
        .nest("/simulator", control::router())
        .fallback(async || ApiError::new(2500))
        .with_state(simulator)
}

/// Takes the bytes of an upload, or the edit of a template.
async fn post_to_object(
    State(simulator): State<Arc<Simulator>>,
    Path(target): Path<Target>,
    request: Request,
) -> Result<Response, ApiError> {
    let (head, body) = request.into_parts();
    let body = axum::body::to_bytes(body, MAX_FILE).await;
    let body = body.map_err(|error| ApiError::with_details(100, error.to_string()))?;
    match target.id.strip_prefix("upload:") {
        Some(session) => uploads::finish(session, &head, &body),
        None => templates::edit(&simulator, &target.id, &body),
    }
}

/// Responds as a gateway does during an outage: without an error of Meta.
async fn gateway(
    State(simulator): State<Arc<Simulator>>,
    request: Request,
    next: Next,
) -> Response {
    let outage = simulator.script.read().outage;
    let is_message = request.uri().path().ends_with("messages");
    if outage == Some(Outage::All) || (outage == Some(Outage::Messages) && is_message) {
        return (StatusCode::BAD_GATEWAY, "<html>502 Bad Gateway</html>").into_response();
    }
    next.run(request).await
}

async fn authorized(request: Request, next: Next) -> Response {
    match authorize(request.headers()) {
        Err(error) if !is_app(request.headers()) => error.into_response(),
        _ => next.run(request).await,
    }
}

/// Checks `appsecret_proof`: always if a request has it, and that it has one if the app requires it.
async fn proven(State(simulator): State<Arc<Simulator>>, request: Request, next: Next) -> Response {
    let mut pairs = request.uri().query().unwrap_or_default().split('&');
    let given = pairs.find_map(|pair| pair.strip_prefix("appsecret_proof="));
    let is_required = simulator.setup.read().requires_proof && !is_app(request.headers());
    let error = match given {
        None if is_required => "API calls from the server require an appsecret_proof argument",
        Some(given) if given != proof(token(request.headers()).unwrap_or_default()) => {
            "Invalid appsecret_proof provided in the API argument"
        }
        _ => return next.run(request).await,
    };
    ApiError::with_message(100, error).into_response()
}

fn proof(token: &str) -> String {
    let key = hmac::Key::new(hmac::HMAC_SHA256, credentials::APP_SECRET.as_bytes());
    let tag = hmac::sign(&key, token.as_bytes());
    let digits = tag.as_ref().iter().map(|byte| format!("{byte:02x}"));
    digits.collect()
}

fn token(headers: &HeaderMap) -> Option<&str> {
    let value = headers.get(header::AUTHORIZATION)?.to_str().ok()?;
    value.strip_prefix("Bearer ")
}

/// Whether the request has the token of the app, which consists of the app's id and secret.
fn is_app(headers: &HeaderMap) -> bool {
    let parts = token(headers).and_then(|token| token.split_once('|'));
    parts == Some((credentials::APP_ID, credentials::APP_SECRET))
}

pub(crate) fn authorize(headers: &HeaderMap) -> Result<(), ApiError> {
    match token(headers) {
        Some(credentials::ACCESS_TOKEN) => Ok(()),
        Some(_) => Err(ApiError::with_details(190, "The access token is not valid")),
        None => Err(ApiError::with_details(190, "An access token is required")),
    }
}

async fn versioned(Path(path): Path<Versioned>, request: Request, next: Next) -> Response {
    if is_version(&path.version) {
        next.run(request).await
    } else {
        ApiError::new(2500).into_response()
    }
}

/// Whether a path segment is a version such as `v25.0`.
fn is_version(segment: &str) -> bool {
    let digits = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    segment
        .strip_prefix('v')
        .and_then(|version| version.split_once('.'))
        .is_some_and(|(major, minor)| digits(major) && digits(minor))
}

pub(crate) fn respond(status: StatusCode, body: &Value) -> Response {
    let mut response = (status, body.to_string()).into_response();
    response.headers_mut().insert(
        header::CONTENT_TYPE,
        HeaderValue::from_static("application/json"),
    );
    response
}
