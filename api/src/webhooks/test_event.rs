//! Route that sends an example event to a webhook.

use axum::extract::{Request, State};
use zajil_contract::webhooks::{ReceiverAnswer, TestWebhook, WebhookTest};
use zajil_model::webhook::EventKind;

use super::deliveries::show_receiver_answer;
use super::endpoint_id;
use crate::auth::Authorized;
use crate::envelope::{self, HandlerResult};
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn test_webhook(
    State(api): State<ApiState>,
    caller: Authorized<TestWebhook>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<ReceiverAnswer> {
    let id = endpoint_id(&id)?;
    let request = WriteRequest::empty(&api, request).await?;
    let (body, report) = request.parse_or_default::<WebhookTest>()?;
    let warnings = report.into_warnings()?;
    let kind = body.event.unwrap_or(EventKind::EndpointTest);
    request
        .run_once(&api, &caller, async {
            let endpoints = api.engine.webhooks();
            let answer = endpoints.test(caller.account, id, kind).await?;
            let answer = show_receiver_answer(answer);
            let message = if answer.accepted {
                "The URL accepted the event"
            } else {
                "The URL did not accept the event"
            };
            envelope::data(answer)
                .message(message)
                .warnings(warnings)
                .answer()
        })
        .await
}
