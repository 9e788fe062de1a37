//! Route that creates a webhook.

use axum::extract::{Request, State};
use http::StatusCode;
use utoipa::ToSchema;
use zajil_actors::webhooks::{EndpointView, NewEndpoint};
use zajil_model::webhook::{EventKind, Selection, StatusEvents};

use super::fields::{EventsPerPost, Headers, ReceiverUrl};
use super::{ShownEndpoint, secret};
use crate::auth::{Authorized, EndpointsGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::integration::instances::find_listed;
use crate::request::WriteRequest;
use crate::state::ApiState;
use crate::validate::short_list::ShortList;
use crate::validate::typed::request_body;
use crate::validate::values::IdOrName;

request_body! {
    /// A webhook to create.
    // The example is disabled, so that trying it sends no events to a URL of somebody else.
    #[derive(ToSchema)]
    #[schema(example = json!({
        "url": "https://example.com/hook",
        "events": ["message.received", "message.failed"],
        "enabled": false,
    }))]
    pub(crate) struct NewWebhook {
        /// URL to which events are posted, with `https` or `http`. An address in a private network
        /// needs the setting `webhooks.allow_networks` of the node.
        #[schema(value_type = String, example = "https://example.com/hook")]
        url: Option<ReceiverUrl>,
        /// Types of the events. Default: all.
        #[schema(value_type = Option<Vec<String>>, format = "EventType", example = json!(["message.received", "message.failed"]))]
        events: Option<ShortList<EventKind>>,
        /// Ids or names of the instances whose events are sent. Default: all.
        #[schema(value_type = Option<Vec<String>>, format = "InstanceIdOrName")]
        instances: Option<ShortList<IdOrName>>,
        /// Headers that every post gets, such as `Authorization`. They are encrypted and never
        /// returned.
        #[schema(value_type = Option<std::collections::BTreeMap<String, String>>)]
        headers: Option<Headers>,
        /// Statuses of messages that are sent: `each` (default), `final` (all but `sent`) or `none`.
        #[schema(value_type = Option<String>, format = "StatusEvents", example = "each")]
        statuses: Option<StatusEvents>,
        /// Maximum number of events in a post, from 1 to 100. Default: 1. With more than 1, every
        /// body has the type `events`, and `data.events` is a list of events.
        #[schema(value_type = Option<u64>, minimum = 1, maximum = 100)]
        events_per_post: Option<EventsPerPost>,
        /// Whether 302 and 303 count as delivered, as Google Apps Script answers. They are not
        /// followed.
        accept_redirects: Option<bool>,
        /// Whether events are sent now. Default: `true`. A webhook that is enabled later also gets
        /// what has happened since its creation, up to 7 days.
        enabled: Option<bool>,
    }
}

/// Creates a webhook.
///
/// Its URL gets all events from now on. Store the `secret` from the response: it is not shown
/// again.
#[utoipa::path(
    post, path = "", operation_id = "create_webhook", tag = "Webhooks",
    request_body = NewWebhook,
    responses((status = 201, body = Data<ShownEndpoint>, description = "The new webhook."))
)]
pub(crate) async fn create_webhook(
    State(api): State<ApiState>,
    caller: Authorized<EndpointsGrant>,
    request: Request,
) -> HandlerResult {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<NewWebhook>()?;
    let url = report.check("url", body.url.ok_or("is required.".into()));
    let named = body.instances.unwrap_or_default().0;
    let instances = find_listed(&api, &caller, "instances", &named, &mut report).await?;
    let headers = body.headers.unwrap_or_default().check(&mut report);
    if let Some(url) = &url {
        url.check(&api, &mut report).await;
    }
    let warnings = report.into_warnings()?;
    let new = NewEndpoint {
        url: url.ok_or(ApiError::Internal)?.0,
        selection: Selection {
            events: body.events.unwrap_or_default().0.into_iter().collect(),
            instances,
            statuses: body.statuses.unwrap_or_default(),
        },
        events_per_post: body.events_per_post.map_or(1, |count| count.0),
        accept_redirects: body.accept_redirects.unwrap_or(false),
        headers,
        enabled: body.enabled.unwrap_or(true),
    };
    let created = request.run_once(&api, &caller, async {
        let (record, _) = api.engine.webhooks().create(caller.account, new).await?;
        let host = record.url.host().to_owned();
        caller
            .audit(&api, "webhook.created", record.id, Some(host))
            .await;
        envelope::data(ShownEndpoint::new(&EndpointView::new(record)))
            .status(StatusCode::CREATED)
            .message("Webhook created successfully. Its secret is shown only once.")
            .warnings(warnings)
            .answer()
    });
    secret::reveal(&api, &caller, created.await?).await
}
