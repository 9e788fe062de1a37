//! Routes for webhooks: the URLs to which Zajil posts the events of an account.

use axum::extract::State;
use zajil_actors::webhooks::EndpointView;
use zajil_contract::events::GapData;
use zajil_contract::page::Paged;
use zajil_contract::route::Nothing;
use zajil_contract::time::{ApiTime, optional_time};
use zajil_contract::webhooks::{DeleteWebhook, GetWebhook, HIDDEN, ListWebhooks, ShownEndpoint};
use zajil_model::id::EndpointId;

use crate::auth::Authorized;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::page::{self, PageQuery};
use crate::request::{PathParam, RequestUrl};
use crate::router::Router;
use crate::state::ApiState;
use crate::validate;
use deliveries::show_delivery_attempt;

mod create;
mod deliveries;
mod fields;
mod resend;
mod secret;
mod test_event;
mod update;

pub(crate) fn serve(router: &mut Router<ApiState>) {
    router.serve(list_webhooks);
    router.serve(get_webhook);
    router.serve(delete_webhook);
    router.serve(create::create_webhook);
    router.serve(deliveries::list_webhook_deliveries);
    router.serve(resend::resend_webhook_events);
    router.serve(secret::rotate_webhook_secret);
    router.serve(test_event::test_webhook);
    router.serve(update::update_webhook);
}

/// Leaves the secret out. [`secret::reveal`] adds it.
fn show_webhook(view: &EndpointView) -> ShownEndpoint {
    let (record, selection) = (&view.record, &view.record.selection);
    let headers = record.header_names.iter();
    ShownEndpoint {
        id: record.id.get(),
        url: record.url.to_string(),
        format: record.format.into(),
        events: selection.events.iter().map(|kind| (*kind).into()).collect(),
        instances: selection.instances.iter().map(|id| id.get()).collect(),
        headers: headers
            .map(|name| (name.clone(), HIDDEN.to_owned()))
            .collect(),
        statuses: selection.statuses.into(),
        skip_batch_statuses: selection.skip_batch_statuses,
        events_per_post: record.events_per_post as u64,
        accept_redirects: record.accept_redirects,
        enabled: record.is_enabled(),
        disabled_reason: record.disabled_reason.map(|reason| reason.into()),
        secret: None,
        failing_since: optional_time(view.failing_since),
        waiting: view.retries as u64,
        undelivered: view.backlog.count as u64,
        undelivered_capped: view.backlog.is_capped,
        oldest_undelivered_at: optional_time(view.backlog.oldest),
        behind_seconds: view.backlog.behind.as_secs(),
        concurrency: view.concurrency.map(|posts| posts as u64),
        last_gap: view.last_gap.map(GapData::from),
        last_failure: view.last_failure.clone().map(show_delivery_attempt),
        next_attempt_at: optional_time(view.backlog.next_attempt),
        created_at: ApiTime(record.created_at),
    }
}

fn endpoint_id(text: &str) -> Result<EndpointId, ApiError> {
    text.parse().map_err(|_| ApiError::NOT_FOUND)
}

async fn list_webhooks(
    State(api): State<ApiState>,
    caller: Authorized<ListWebhooks>,
    url: RequestUrl,
) -> HandlerResult<Paged<ShownEndpoint>> {
    let query = validate::query(url.uri(), PageQuery::read)?;
    let views = api.engine.webhooks().list(caller.account).await?;
    let newest_first = views.iter().rev().map(show_webhook);
    page::answer_part(&url, query, newest_first, false)
}

async fn get_webhook(
    State(api): State<ApiState>,
    caller: Authorized<GetWebhook>,
    PathParam(id): PathParam,
) -> HandlerResult<ShownEndpoint> {
    let id = endpoint_id(&id)?;
    let view = api.engine.webhooks().get(caller.account, id).await?;
    envelope::data(show_webhook(&view)).answer()
}

async fn delete_webhook(
    State(api): State<ApiState>,
    caller: Authorized<DeleteWebhook>,
    PathParam(id): PathParam,
) -> HandlerResult<Nothing> {
    let id = endpoint_id(&id)?;
    api.engine.webhooks().delete(caller.account, id).await?;
    envelope::message_only("Webhook deleted successfully").answer()
}
