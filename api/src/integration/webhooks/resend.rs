//! Route that sends events to a webhook again: one event, or all since a time.

use axum::extract::{Request, State};
use utoipa::ToSchema;
use zajil_actors::webhooks::DeliveryRef;
use zajil_model::time::Timestamp;

use super::endpoint_id;
use crate::auth::{Authorized, EndpointsGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Done, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::ValidationReport;
use crate::validate::typed::request_body;

request_body! {
    /// The events to send again. Set one of the fields.
    #[derive(ToSchema)]
    #[schema(example = json!({ "since": "2026-08-21T08:00:00Z" }))]
    pub(crate) struct WebhookResend {
        /// Id of a delivery: sends its event again.
        #[schema(value_type = Option<String>)]
        delivery_id: Option<DeliveryRef>,
        /// Sends everything since this time again (RFC 3339), at most the last 7 days.
        #[schema(value_type = Option<String>, format = DateTime)]
        since: Option<Timestamp>,
    }
}

enum Choice {
    One(DeliveryRef),
    Since(Timestamp),
}

impl WebhookResend {
    /// Returns `None` if the fields are not valid.
    fn check(&self, now: Timestamp, report: &mut ValidationReport) -> Option<Choice> {
        let has_errors = report.has("delivery_id") || report.has("since");
        match (self.delivery_id, self.since) {
            (Some(id), None) => return Some(Choice::One(id)),
            (None, Some(since)) if since <= now => return Some(Choice::Since(since)),
            (None, Some(_)) => report.add_error("since", "must be in the past."),
            (Some(_), Some(_)) => {
                report.add_error("since", "must not be present beside delivery id.")
            }
            (None, None) if has_errors => {}
            (None, None) => {
                report.add_error("since", "is required when delivery id is not present.")
            }
        }
        None
    }
}

/// Sends one event again, or all events since a time.
///
/// They have the same `webhook-id` as before. With `since`, they are sent in the background, beside
/// new events. Another request with `since` replaces one that is still running.
#[utoipa::path(
    post, path = "/{id}/resend", operation_id = "resend_webhook_events", tag = "Webhooks",
    params(("id" = u64, Path, description = "The id of the webhook")),
    request_body = WebhookResend,
    responses((status = 200, body = Done, description = "The events are being sent again."))
)]
pub(crate) async fn resend_webhook_events(
    State(api): State<ApiState>,
    caller: Authorized<EndpointsGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let id = endpoint_id(&id)?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let endpoints = api.engine.webhooks();
    // An unknown id gets 404, whatever the body is.
    endpoints.get(caller.account, id).await?;
    let (body, mut report) = request.parse::<WebhookResend>()?;
    let choice = body.check(api.now(), &mut report);
    let warnings = report.into_warnings()?;
    let choice = choice.ok_or(ApiError::Internal)?;
    request
        .run_once(&api, &caller, async {
            let message = match choice {
                Choice::One(delivery) => {
                    endpoints.resend(caller.account, id, delivery).await?;
                    "The event is sent again"
                }
                Choice::Since(since) => {
                    endpoints.resend_since(caller.account, id, since).await?;
                    "The events are sent again"
                }
            };
            envelope::message_only(message).warnings(warnings).answer()
        })
        .await
}
