//! Signing secrets of webhooks: a route that rotates them, and a function that adds them to
//! responses.
//!
//! A secret is shown only when it is new. It is stored in encrypted form.

use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::response::Response;
use serde_json::Value;
use zajil_actors::webhooks::{EndpointError, EndpointView};
use zajil_model::id::EndpointId;

use super::{ShownEndpoint, endpoint_id};
use crate::auth::{Authorized, Caller, EndpointsGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

/// Adds the secret of a webhook to a response that shows it.
///
/// Responses to requests with an `Idempotency-Key` are stored in plain text. The secret is
/// therefore added after the response was stored, also for repeated requests.
pub(super) async fn reveal(api: &ApiState, caller: &Caller, response: Response) -> HandlerResult {
    let (parts, body) = response.into_parts();
    let bytes = to_bytes(body, MAX_BODY).await;
    let bytes = bytes.map_err(|_| ApiError::Internal)?;
    let mut body: Value = serde_json::from_slice(&bytes).map_err(|_| ApiError::Internal)?;
    let id = body["data"]["id"].as_u64().and_then(EndpointId::new);
    let id = id.ok_or(ApiError::Internal)?;
    match api.engine.webhooks().secret(caller.account, id).await {
        Ok(secret) => body["data"]["secret"] = secret.reveal().into(),
        // This request is a repeated one, and the webhook was deleted after the first request.
        Err(EndpointError::NotFound) => {}
        Err(error) => {
            tracing::warn!(endpoint = %id, %error, "cannot show the secret of a webhook");
            return Err(ApiError::OutcomeUnknown);
        }
    }
    Ok(Response::from_parts(parts, Body::from(body.to_string())))
}

/// Gives a webhook a new secret.
///
/// For 24 hours, events are signed with the old secret as well. Send an `Idempotency-Key`, and repeat
/// the request with the same key if its response is lost. Without a key, a repeated request gives the
/// webhook another new secret, and the one that your server knows no longer signs.
#[utoipa::path(
    post, path = "/{id}/rotate-secret", operation_id = "rotate_webhook_secret", tag = "Webhooks",
    params(("id" = u64, Path, description = "The id of the webhook")),
    responses((status = 200, body = Data<ShownEndpoint>, description = "The webhook with its new secret."))
)]
pub(crate) async fn rotate_webhook_secret(
    State(api): State<ApiState>,
    caller: Authorized<EndpointsGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let id = endpoint_id(&id)?;
    let request = WriteRequest::empty(&api, request).await?;
    let rotated = request.run_once(&api, &caller, async {
        let endpoints = api.engine.webhooks();
        let view = endpoints.get(caller.account, id).await?;
        let (record, _) = endpoints.rotate_secret(caller.account, id).await?;
        caller.audit(&api, "webhook.secret_rotated", id, None).await;
        envelope::data(ShownEndpoint::new(&EndpointView { record, ..view }))
            .message("Secret rotated. The new secret is shown only once.")
            .answer()
    });
    reveal(&api, &caller, rotated.await?).await
}
