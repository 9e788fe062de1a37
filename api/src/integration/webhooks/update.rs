//! Route that changes, enables and disables a webhook.

use axum::extract::{Request, State};
use utoipa::ToSchema;
use zajil_actors::webhooks::EndpointChange;
use zajil_model::webhook::{EventKind, StatusEvents};

use super::fields::{EventsPerPost, Headers, ReceiverUrl};
use super::{ShownEndpoint, endpoint_id};
use crate::auth::{Authorized, EndpointsGrant};
use crate::body::MAX_BODY;
use crate::envelope::{self, Data, HandlerResult};
use crate::integration::instances::find_listed;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;
use crate::validate::short_list::ShortList;
use crate::validate::typed::request_body;
use crate::validate::values::IdOrName;

request_body! {
    /// Fields of a webhook to change.
    #[derive(ToSchema)]
    #[schema(example = json!({ "statuses": "final" }))]
    pub(crate) struct WebhookChange {
        /// URL to which events are posted.
        #[schema(value_type = Option<String>)]
        url: Option<ReceiverUrl>,
        /// Types of the events. An empty list means all.
        #[schema(value_type = Option<Vec<String>>, format = "EventType")]
        events: Option<ShortList<EventKind>>,
        /// Ids or names of the instances whose events are sent. An empty list means all.
        #[schema(value_type = Option<Vec<String>>, format = "InstanceIdOrName")]
        instances: Option<ShortList<IdOrName>>,
        /// Headers that every post gets. They replace all earlier ones.
        #[schema(value_type = Option<std::collections::BTreeMap<String, String>>)]
        headers: Option<Headers>,
        /// Statuses of messages that are sent: `each`, `final` (all but `sent`) or `none`.
        #[schema(value_type = Option<String>, format = "StatusEvents")]
        statuses: Option<StatusEvents>,
        /// Maximum number of events in a post, from 1 to 100. With more than 1, every
        /// body has the type `events`, and `data.events` is a list of events.
        #[schema(value_type = Option<u64>, minimum = 1, maximum = 100)]
        events_per_post: Option<EventsPerPost>,
        /// Whether 302 and 303 count as delivered, as Google Apps Script answers. They are not
        /// followed.
        accept_redirects: Option<bool>,
        /// `false` stops the events. `true` sends what has happened meanwhile, up to 7 days, and all
        /// later events.
        enabled: Option<bool>,
    }
}

/// Updates the given fields of a webhook.
#[utoipa::path(
    patch, path = "/{id}", operation_id = "update_webhook", tag = "Webhooks",
    params(("id" = u64, Path, description = "The id of the webhook")),
    request_body = WebhookChange,
    responses((status = 200, body = Data<ShownEndpoint>, description = "The webhook."))
)]
pub(crate) async fn update_webhook(
    State(api): State<ApiState>,
    caller: Authorized<EndpointsGrant>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult {
    let id = endpoint_id(&id)?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<WebhookChange>()?;
    let instances = match body.instances {
        Some(ShortList(named)) => {
            Some(find_listed(&api, &caller, "instances", &named, &mut report).await?)
        }
        None => None,
    };
    let headers = body.headers.map(|headers| headers.check(&mut report));
    if let Some(url) = &body.url {
        url.check(&api, &mut report).await;
    }
    let warnings = report.into_warnings()?;
    let change = EndpointChange {
        url: body.url.map(|url| url.0),
        events: body.events.map(|events| events.0.into_iter().collect()),
        instances,
        statuses: body.statuses,
        events_per_post: body.events_per_post.map(|count| count.0),
        accept_redirects: body.accept_redirects,
        headers,
        enabled: body.enabled,
    };
    let endpoints = api.engine.webhooks();
    endpoints.change(caller.account, id, change).await?;
    let action = match body.enabled {
        Some(true) => "webhook.enabled",
        Some(false) => "webhook.disabled",
        None => "webhook.updated",
    };
    caller.audit(&api, action, id, None).await;
    let view = endpoints.get(caller.account, id).await?;
    envelope::data(ShownEndpoint::new(&view))
        .message("Webhook updated successfully")
        .warnings(warnings)
        .answer()
}
