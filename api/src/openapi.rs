//! Serves the OpenAPI documents that the contract generates, and makes their examples.

use axum::response::Response;
use http::StatusCode;
use serde_json::Value;
use zajil_actors::directory::Role;
use zajil_actors::webhooks::EventFormat;
use zajil_contract::envelope::Failure;
use zajil_contract::openapi::{Examples, ORIGIN};
use zajil_contract::route::Access;
use zajil_model::problem;
use zajil_model::time::Timestamp;
use zajil_model::webhooks::{EventKind, WebhookFormat};

use crate::auth::AuthScheme;
use crate::call::request_url::RequestUrl;
use crate::edge::body::MAX_BODY;
use crate::edge::error::ApiError;
use crate::edge::response;
use crate::webhooks::events::ApiEventFormat;

pub(crate) mod reference_page;

/// 2026-08-21, so that the document is always the same.
const EXAMPLE_TIME: Timestamp = Timestamp::from_seconds(1_787_306_400);

pub(crate) struct ApiExamples;

/// Returns a document with the address at which the client reached this node.
pub(crate) fn respond(url: &RequestUrl, json: &str) -> Response {
    // The origin may come from the client's `Host` header, so escape it for JSON.
    let origin = Value::from(url.origin()).to_string();
    let json = json.replace(ORIGIN, &origin[1..origin.len() - 1]);
    response::raw_json(StatusCode::OK, json)
}

impl Examples for ApiExamples {
    fn errors(&self, access: Access, root: &str, required: Option<&str>) -> Vec<(u16, Failure)> {
        let scheme = match access {
            // Their 503 is the result of a check.
            Access::Probe => return Vec::new(),
            // A wrong token of the operator gets the same error as that of a user.
            Access::Operator => AuthScheme::Session,
            _ => AuthScheme::of(access, root),
        };
        let invalid = required.map_or(problem::idempotency_mismatch().into(), |name| {
            ApiError::field(name, problem::required())
        });
        let all = errors(scheme, access.role().unwrap_or_default(), invalid);
        all.map(|error| (error.status().as_u16(), error.body(None)))
            .into()
    }

    fn event(&self, kind: EventKind) -> Value {
        let format = ApiEventFormat::new(ORIGIN.to_owned());
        let body = format.example(WebhookFormat::Zajil, kind, EXAMPLE_TIME);
        serde_json::from_slice(&body).expect("a body is JSON")
    }
}

fn errors(scheme: AuthScheme, role: Role, invalid: ApiError) -> [ApiError; 11] {
    let (unknown, forbidden) = match (scheme, role) {
        (AuthScheme::Public, _) => (
            problem::invalid_credentials().into(),
            problem::account_suspended().into(),
        ),
        (AuthScheme::ApiKey | AuthScheme::AccessToken, _) => (
            problem::invalid_key().into(),
            problem::ip_not_allowed().into(),
        ),
        (AuthScheme::Session, Role::Viewer) => {
            (ApiError::NO_SESSION, problem::account_suspended().into())
        }
        (AuthScheme::Session, role) => (
            ApiError::NO_SESSION,
            problem::missing_role(Role::Viewer.label(), role.label()).into(),
        ),
    };
    [
        problem::idempotency_key_malformed().into(),
        unknown,
        forbidden,
        ApiError::NOT_FOUND,
        problem::body_too_slow().into(),
        problem::idempotency_in_flight().into(),
        problem::body_too_large(MAX_BODY).into(),
        problem::wrong_media_type("application/json").into(),
        invalid,
        ApiError::rate_limited(1),
        problem::requests_in_progress().into(),
    ]
}
