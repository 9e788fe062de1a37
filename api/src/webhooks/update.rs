//! Route that changes, enables and disables a webhook.

use axum::extract::{Request, State};
use zajil_actors::webhooks::EndpointChange;
use zajil_contract::validate::short_list::ShortList;
use zajil_contract::webhooks::{ShownEndpoint, UpdateWebhook, WebhookChange};
use zajil_contract::words::AuditAction;

use super::fields::{check_headers, check_url};
use super::{endpoint_id, show_webhook};
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::instances::lookup::find_listed;
use crate::request::{PathParam, WriteRequest};
use crate::state::ApiState;

pub(super) async fn update_webhook(
    State(api): State<ApiState>,
    caller: Authorized<UpdateWebhook>,
    PathParam(id): PathParam,
    request: Request,
) -> HandlerResult<ShownEndpoint> {
    let id = endpoint_id(&id)?;
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<WebhookChange>()?;
    let instances = match body.instances {
        Some(ShortList(named)) => {
            Some(find_listed(&api, &caller, "instances", &named, &mut report).await?)
        }
        None => None,
    };
    let headers = body
        .headers
        .map(|headers| check_headers(headers, &mut report));
    if let Some(url) = &body.url {
        check_url(url, &api, &mut report).await;
    }
    let warnings = report.into_warnings()?;
    // The rest of a URL may be secret.
    let host = body
        .url
        .as_ref()
        .map(|url| format!("; host {}", url.0.host()));
    let detail = Some(request.field_names().unwrap_or_default() + &host.unwrap_or_default());
    if let Some(enabled) = body.enabled {
        let action = if enabled {
            AuditAction::WebhookEnabled
        } else {
            AuditAction::WebhookDisabled
        };
        caller.intends(&api, Some(action), id.to_string()).await?;
    }
    let change = EndpointChange {
        url: body.url.map(|url| url.0),
        events: body.events.map(|events| events.0.into_iter().collect()),
        instances,
        statuses: body.statuses,
        skip_batch_statuses: body.skip_batch_statuses,
        verify_token: body.verify_token,
        events_per_post: body.events_per_post.map(|count| count.0),
        accept_redirects: body.accept_redirects,
        headers,
        enabled: body.enabled,
    };
    let endpoints = api.engine.webhooks();
    endpoints.change(caller.account, id, change).await?;
    caller.changed(id, detail);
    let view = endpoints.get(caller.account, id).await?;
    envelope::data(show_webhook(&view))
        .message("Webhook updated successfully")
        .warnings(warnings)
        .answer()
}
