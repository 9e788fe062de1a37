//! Route that sends events to a webhook again: one event, or all since a time.

use axum::extract::{Request, State};
use zajil_actors::webhooks::DeliveryRef;
use zajil_contract::route::Nothing;
use zajil_contract::validate::ValidationReport;
use zajil_contract::webhooks::{ResendWebhookEvents, WebhookResend};
use zajil_model::problem;
use zajil_model::time::Timestamp;

use super::endpoint_id;
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

enum Choice {
    One(DeliveryRef),
    Since(Timestamp),
}

/// Returns `None` if the fields are not valid.
fn choose_events(
    body: &WebhookResend,
    now: Timestamp,
    report: &mut ValidationReport,
) -> Option<Choice> {
    let delivery = body.delivery_id.as_deref().and_then(|id| {
        let id = id.parse().map_err(|_| problem::not_a_delivery_id());
        report.check("delivery_id", id)
    });
    let has_errors = report.has("delivery_id") || report.has("since");
    match (delivery, body.since) {
        (Some(id), None) => return Some(Choice::One(id)),
        (None, Some(since)) if since <= now => return Some(Choice::Since(since)),
        (None, Some(_)) => report.add_error("since", problem::time_ahead()),
        (Some(_), Some(_)) => report.add_error("since", problem::beside("delivery id")),
        (None, None) if has_errors => {}
        (None, None) => report.add_error("since", problem::required_without("delivery id")),
    }
    None
}

pub(super) async fn resend_webhook_events(
    State(api): State<ApiState>,
    caller: Authorized<ResendWebhookEvents>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<Nothing> {
    let id = endpoint_id(&id)?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let endpoints = api.engine.webhooks();
    // An unknown id gets 404, whatever the body is.
    endpoints.get(caller.account, id).await?;
    let (body, mut report) = request.parse::<WebhookResend>()?;
    let choice = choose_events(&body, api.now(), &mut report);
    let warnings = report.into_warnings()?;
    let choice = choice.ok_or(ApiError::INTERNAL)?;
    request
        .run_once(&api, &caller, async {
            let message = match choice {
                Choice::One(delivery) => {
                    endpoints
                        .resend(caller.account, id, delivery)
                        .await
                        .map_err(|error| caller.doubting(error))?;
                    "The event is sent again"
                }
                Choice::Since(since) => {
                    endpoints
                        .resend_since(caller.account, id, since)
                        .await
                        .map_err(|error| caller.doubting(error))?;
                    caller.changed(id, Some(format!("since {since}")));
                    "The events are sent again"
                }
            };
            envelope::message_only(message).warnings(warnings).answer()
        })
        .await
}
