//! Signing secrets of webhooks: a route that rotates them, and a function that adds them to
//! responses.
//!
//! A secret is shown only when it is new. It is stored in encrypted form.

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::response::IntoResponse;
use axum::response::Response;
use serde_json::Value;
use zajil_actors::webhooks::EndpointView;
use zajil_contract::webhooks::{RotateWebhookSecret, ShownEndpoint};
use zajil_model::id::EndpointId;
use zajil_model::problem::{self, ErrorCode};

use super::{endpoint_id, show_webhook};
use crate::auth::{Authorized, Caller};
use crate::body::MAX_BODY;
use crate::envelope::Reply;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

/// Adds the secret of a webhook to a response that shows it.
///
/// Responses to requests with an `Idempotency-Key` are stored in plain text. The secret is
/// therefore added after the response was stored, also for repeated requests.
pub(super) async fn reveal(
    api: &ApiState,
    caller: &Caller,
    response: Reply<ShownEndpoint>,
) -> HandlerResult<ShownEndpoint> {
    let (parts, body) = response.into_response().into_parts();
    let bytes = to_bytes(body, MAX_BODY).await;
    let bytes = bytes.map_err(|_| ApiError::INTERNAL)?;
    let mut body: Value = serde_json::from_slice(&bytes).map_err(|_| ApiError::INTERNAL)?;
    let id = body["data"]["id"].as_u64().and_then(EndpointId::new);
    let id = id.ok_or(ApiError::INTERNAL)?;
    match api.engine.webhooks().secret(caller.account, id).await {
        Ok(secret) => body["data"]["secret"] = secret.reveal().into(),
        // This request is a repeated one, and the webhook was deleted after the first request.
        Err(problem) if problem.error_code() == ErrorCode::NotFound => {}
        Err(error) => {
            tracing::warn!(endpoint = %id, %error, "cannot show the secret of a webhook");
            return Err(problem::outcome_unknown().into());
        }
    }
    Ok(Reply::unchecked(Response::from_parts(
        parts,
        Body::from(body.to_string()),
    )))
}

pub(super) async fn rotate_webhook_secret(
    State(api): State<ApiState>,
    caller: Authorized<RotateWebhookSecret>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<ShownEndpoint> {
    let id = endpoint_id(&id)?;
    let request = WriteRequest::empty(&api, request).await?;
    let rotated = request.run_once(&api, &caller, async {
        let endpoints = api.engine.webhooks();
        let view = endpoints.get(caller.account, id).await?;
        let (record, _) = endpoints.rotate_secret(caller.account, id).await?;
        caller.changed(id, None);
        envelope::data(show_webhook(&EndpointView { record, ..view }))
            .message("Secret rotated. The new secret is shown only once.")
            .answer()
    });
    reveal(&api, &caller, rotated.await?).await
}
