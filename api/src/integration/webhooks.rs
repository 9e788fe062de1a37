//! Routes for webhook endpoints: the URLs to which Zajil posts the events of an account.
//!
//! The API calls them webhooks. The code says endpoint, because `crate::webhooks` receives the
//! webhooks of channels.

use std::collections::BTreeMap;

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::webhooks::{EndpointError, EndpointView};
use zajil_model::id::EndpointId;

use crate::api_time::{ApiTime, optional_time};
use crate::auth::{Authorized, EndpointsGrant};
use crate::envelope::{self, Data, Done, HandlerResult};
use crate::error::ApiError;
use crate::event_format::data::GapData;
use crate::page::{self, PageQuery, Paged};
use crate::request::{PathParam, RequestUrl};
use crate::state::ApiState;
use crate::validate;
use deliveries::DeliveryAttempt;
use fields::HIDDEN;

mod answer;
pub(crate) mod create;
pub(crate) mod deliveries;
mod fields;
pub(crate) mod resend;
pub(crate) mod secret;
pub(crate) mod test_event;
pub(crate) mod update;

/// A URL that gets the events of the account.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Webhook)]
pub(crate) struct ShownEndpoint {
    /// Id of the webhook.
    id: u64,
    /// URL to which events are posted.
    url: String,
    /// Types of the events that the URL gets. Empty means all.
    #[schema(format = "EventType")]
    events: Vec<&'static str>,
    /// Ids of the instances whose events the URL gets. Empty means all. Events that concern no
    /// single instance are always sent.
    instances: Vec<u64>,
    /// Your own headers. Their values are secret, so they are shown as asterisks.
    #[schema(value_type = BTreeMap<String, String>)]
    headers: BTreeMap<String, &'static str>,
    /// Statuses of messages that the URL gets: `each`, `final` (all but `sent`) or `none`.
    #[schema(format = "StatusEvents")]
    statuses: &'static str,
    /// Maximum number of events in a post.
    #[schema(required = false)]
    events_per_post: u64,
    /// Whether 302 and 303 count as delivered, as Google Apps Script answers. They are not followed.
    #[schema(required = false)]
    accept_redirects: bool,
    /// Whether events are sent now.
    enabled: bool,
    /// Why the webhook is disabled: `requested`, `gone` (the URL answered with status 410) or
    /// `failing` (nothing arrived for five days).
    #[schema(format = "DisabledReason")]
    disabled_reason: Option<&'static str>,
    /// Secret that signs the events. Only shown when the webhook is created and when the secret is
    /// rotated.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
    /// Time of the first failure since the last success.
    #[schema(value_type = Option<String>, format = DateTime)]
    failing_since: Option<ApiTime>,
    /// Number of events that failed and wait to be sent again.
    waiting: u64,
    /// Number of events that the URL has not accepted yet, tried or not. Those that were not tried
    /// are counted up to 1,000.
    undelivered: u64,
    /// Whether there may be more events than `undelivered`.
    undelivered_capped: bool,
    /// Time of the oldest event that the URL has not accepted yet.
    #[schema(value_type = Option<String>, format = DateTime)]
    oldest_undelivered_at: Option<ApiTime>,
    /// Age in seconds of the oldest event that waits for its first answer. 0 if there is none.
    #[schema(required = false)]
    behind_seconds: u64,
    /// Number of posts that the URL may get at the same time now. It follows the response time.
    /// `null` if the webhook is not running.
    concurrency: Option<u64>,
    /// Last period whose events the URL may have missed. `null` if there was none.
    last_gap: Option<GapData>,
    /// Last attempt that failed. `null` once every event that failed is delivered.
    last_failure: Option<DeliveryAttempt>,
    /// Earliest time of the next attempt. `null` if no event waits.
    #[schema(value_type = Option<String>, format = DateTime)]
    next_attempt_at: Option<ApiTime>,
    /// Time at which the webhook was created.
    #[schema(value_type = String, format = DateTime)]
    created_at: ApiTime,
}

impl ShownEndpoint {
    /// Leaves the secret out. [`secret::reveal`] adds it.
    fn new(view: &EndpointView) -> Self {
        let (record, selection) = (&view.record, &view.record.selection);
        let headers = record.header_names.iter();
        Self {
            id: record.id.get(),
            url: record.url.to_string(),
            events: selection.events.iter().map(|kind| kind.label()).collect(),
            instances: selection.instances.iter().map(|id| id.get()).collect(),
            headers: headers.map(|name| (name.clone(), HIDDEN)).collect(),
            statuses: selection.statuses.label(),
            events_per_post: record.events_per_post as u64,
            accept_redirects: record.accept_redirects,
            enabled: record.is_enabled(),
            disabled_reason: record.disabled_reason.map(|reason| reason.label()),
            secret: None,
            failing_since: optional_time(view.failing_since),
            waiting: view.retries as u64,
            undelivered: view.backlog.count as u64,
            undelivered_capped: view.backlog.is_capped,
            oldest_undelivered_at: optional_time(view.backlog.oldest),
            behind_seconds: view.backlog.behind.as_secs(),
            concurrency: view.concurrency.map(|posts| posts as u64),
            last_gap: view.last_gap.map(GapData::from),
            last_failure: view.last_failure.clone().map(DeliveryAttempt::from),
            next_attempt_at: optional_time(view.backlog.next_attempt),
            created_at: ApiTime(record.created_at),
        }
    }
}

fn endpoint_id(text: &str) -> Result<EndpointId, ApiError> {
    text.parse().map_err(|_| ApiError::NotFound)
}

/// Lists webhooks, newest first.
#[utoipa::path(
    get, path = "", operation_id = "list_webhooks", tag = "Webhooks",
    params(
        ("page" = Option<u64>, Query, description = "Page number, from 1"),
        ("per_page" = Option<u64>, Query, description = "Entries on a page: 50 by default, at most 200"),
        ("cursor" = Option<String>, Query, description = "The next_cursor of the previous page"),
    ),
    responses((status = 200, body = Data<Paged<ShownEndpoint>>, description = "A page of webhooks."))
)]
pub(crate) async fn list_webhooks(
    State(api): State<ApiState>,
    caller: Authorized<EndpointsGrant>,
    url: RequestUrl,
) -> HandlerResult {
    let query = validate::query(url.uri(), PageQuery::read)?;
    let views = api.engine.webhooks().list(caller.account).await?;
    let newest_first = views.iter().rev().map(ShownEndpoint::new);
    page::answer_part(&url, query, newest_first, false)
}

/// Shows a webhook.
#[utoipa::path(
    get, path = "/{id}", operation_id = "get_webhook", tag = "Webhooks",
    params(("id" = u64, Path, description = "The id of the webhook")),
    responses((status = 200, body = Data<ShownEndpoint>, description = "The webhook."))
)]
pub(crate) async fn get_webhook(
    State(api): State<ApiState>,
    caller: Authorized<EndpointsGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let id = endpoint_id(&id)?;
    let view = api.engine.webhooks().get(caller.account, id).await?;
    envelope::data(ShownEndpoint::new(&view)).answer()
}

/// Deletes a webhook with the log of its deliveries.
#[utoipa::path(
    delete, path = "/{id}", operation_id = "delete_webhook", tag = "Webhooks",
    params(("id" = u64, Path, description = "The id of the webhook")),
    responses((status = 200, body = Done, description = "The webhook is deleted."))
)]
pub(crate) async fn delete_webhook(
    State(api): State<ApiState>,
    caller: Authorized<EndpointsGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let id = endpoint_id(&id)?;
    api.engine.webhooks().delete(caller.account, id).await?;
    caller.audit(&api, "webhook.deleted", id, None).await;
    envelope::message_only("Webhook deleted successfully").answer()
}

impl From<EndpointError> for ApiError {
    fn from(error: EndpointError) -> Self {
        match error {
            EndpointError::NotFound => Self::NotFound,
            EndpointError::NoSuchDelivery => Self::field(
                "delivery_id",
                "is not the id of a delivery of this webhook within the last 7 days.",
            ),
            EndpointError::Field { field, message } => Self::sentence(field, message),
            EndpointError::Disabled => {
                Self::WrongState("The webhook is disabled. Enable it first.".into())
            }
            EndpointError::Unavailable(why) => Self::unavailable(why),
            EndpointError::Secrets(error) => {
                Self::WrongState(format!("The secrets cannot be used: {error}.").into())
            }
            EndpointError::Store(error) => error.into(),
        }
    }
}
