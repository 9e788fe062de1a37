//! Route that sends an example event to a webhook.

use axum::extract::{Request, State};
use utoipa::ToSchema;
use zajil_model::webhook::EventKind;

use super::answer::ReceiverAnswer;
use super::endpoint_id;
use crate::auth::{Authorized, EndpointsGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::typed::request_body;

request_body! {
    /// The event to send.
    #[derive(ToSchema)]
    #[schema(example = json!({ "event": "message.received" }))]
    pub(crate) struct WebhookTest {
        /// Type of the event. Default: `endpoint.test`.
        #[schema(value_type = Option<String>, format = "EventType", example = "message.received")]
        event: Option<EventKind>,
    }
}

/// Sends an event with made-up data.
///
/// Returns the answer of the URL. Also works for disabled webhooks. The `webhook-id` of the event
/// begins with `test-`.
#[utoipa::path(
    post, path = "/{id}/test", operation_id = "test_webhook", tag = "Webhooks",
    params(("id" = u64, Path, description = "The id of the webhook")),
    request_body = WebhookTest,
    responses((status = 200, body = Data<ReceiverAnswer>, description = "The answer of the URL."))
)]
pub(crate) async fn test_webhook(
    State(api): State<ApiState>,
    caller: Authorized<EndpointsGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let id = endpoint_id(&id)?;
    let request = WriteRequest::empty(&api, request).await?;
    let (body, report) = if request.body.is_empty() {
        Default::default()
    } else {
        request.parse::<WebhookTest>()?
    };
    let warnings = report.into_warnings()?;
    let kind = body.event.unwrap_or(EventKind::EndpointTest);
    request
        .run_once(&api, &caller, async {
            let endpoints = api.engine.webhooks();
            let answer = endpoints.test(caller.account, id, kind).await?;
            let answer = ReceiverAnswer::from(answer);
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
