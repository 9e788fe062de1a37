//! Route that creates a webhook.

use axum::extract::{Request, State};
use http::StatusCode;
use zajil_actors::webhooks::{EndpointView, NewEndpoint};
use zajil_contract::webhooks::{CreateWebhook, NewWebhook, ShownEndpoint};
use zajil_model::problem;
use zajil_model::webhook::Selection;

use super::fields::{check_headers, check_url};
use super::{secret, show_webhook};
use crate::auth::Authorized;
use crate::body::MAX_BODY;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::instances::lookup::find_listed;
use crate::request::WriteRequest;
use crate::state::ApiState;

pub(super) async fn create_webhook(
    State(api): State<ApiState>,
    caller: Authorized<CreateWebhook>,
    request: Request,
) -> HandlerResult<ShownEndpoint> {
    let request = WriteRequest::json(&api, request, MAX_BODY).await?;
    let (body, mut report) = request.parse::<NewWebhook>()?;
    let url = report.check("url", body.url.ok_or(problem::required()));
    let named = body.instances.unwrap_or_default().0;
    let instances = find_listed(&api, &caller, "instances", &named, &mut report).await?;
    let headers = check_headers(body.headers.unwrap_or_default(), &mut report);
    if let Some(url) = &url {
        check_url(url, &api, &mut report).await;
    }
    let warnings = report.into_warnings()?;
    let new = NewEndpoint {
        url: url.ok_or(ApiError::INTERNAL)?.0,
        format: body.format.unwrap_or_default(),
        verify_token: body.verify_token,
        selection: Selection {
            events: body.events.unwrap_or_default().0.into_iter().collect(),
            instances,
            statuses: body.statuses.unwrap_or_default(),
            skip_batch_statuses: body.skip_batch_statuses.unwrap_or(false),
        },
        events_per_post: body.events_per_post.map_or(1, |count| count.0),
        accept_redirects: body.accept_redirects.unwrap_or(false),
        headers,
        enabled: body.enabled.unwrap_or(true),
    };
    let created = request.run_once(&api, &caller, async {
        let (record, _) = api.engine.webhooks().create(caller.account, new).await?;
        let host = record.url.host().to_owned();
        caller.changed(record.id, Some(host));
        envelope::data(show_webhook(&EndpointView::new(record)))
            .status(StatusCode::CREATED)
            .message("Webhook created successfully. Its secret is shown only once.")
            .warnings(warnings)
            .answer()
    });
    secret::reveal(&api, &caller, created.await?).await
}
