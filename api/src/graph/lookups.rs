//! Routes that read a number or a file by its id, and the numbers of a business.

use std::sync::Arc;

use axum::extract::State;
use futures_util::future::join_all;
use http::Method;
use serde_json::{Value, json};
use zajil_contract::graph::{GraphNumbers, GraphRead};
use zajil_contract::route::File;
use zajil_model::instance::{Instance, SessionState};

use super::error::not_offered;
use super::numbers::{self, business_id, number_id};
use super::query::GraphQuery;
use super::{answer, files};
use crate::auth::{Authorized, Caller};
use crate::envelope::HandlerResult;
use crate::error::ApiError;
use crate::instances::lookup::instances_of;
use crate::request::{PathParam, RequestUrl};
use crate::state::ApiState;

pub(super) async fn graph_read(
    State(api): State<ApiState>,
    caller: Authorized<GraphRead>,
    PathParam(id): PathParam,
    url: RequestUrl,
) -> HandlerResult<File> {
    let query = GraphQuery::of(&url)?;
    match numbers::find(&api, &caller, &id).await {
        Ok(instance) => answer(&show_number(&api, &instance, &query).await),
        // Such as `me` and `debug_token`.
        Err(error) if error.is_not_found() && id.parse::<u64>().is_err() => {
            Err(not_offered(&Method::GET))
        }
        Err(error) if error.is_not_found() => files::describe(&api, &caller, &id, &url).await,
        Err(error) => Err(error),
    }
}

pub(super) async fn graph_numbers(
    State(api): State<ApiState>,
    caller: Authorized<GraphNumbers>,
    PathParam(id): PathParam,
    url: RequestUrl,
) -> HandlerResult<File> {
    let query = GraphQuery::of(&url)?;
    let mut all = business_numbers(&api, &caller, &id).await?;
    let (page, mut body) = query.page(&mut all, |instance| number_id(instance))?;
    let shown = page
        .iter()
        .map(|instance| show_number(&api, instance, &query));
    body["data"] = join_all(shown).await.into();
    answer(&body)
}

/// Returns those that the caller may use: at least one, the oldest first.
pub(super) async fn business_numbers(
    api: &ApiState,
    caller: &Caller,
    id: &str,
) -> Result<Vec<Arc<Instance>>, ApiError> {
    let mut all = instances_of(api, caller).await?;
    all.retain(|instance| business_id(instance) == id || instance.name == id);
    if all.is_empty() {
        return Err(ApiError::NOT_FOUND);
    }
    Ok(all)
}

pub(super) fn colour(quality: Option<&str>) -> &'static str {
    match quality {
        Some("high") => "GREEN",
        Some("medium") => "YELLOW",
        Some("low") => "RED",
        _ => "UNKNOWN",
    }
}

async fn show_number(api: &ApiState, instance: &Arc<Instance>, query: &GraphQuery<'_>) -> Value {
    let view = api.engine.instances().instance_view(instance).await;
    let status = match view.session {
        SessionState::Open => "CONNECTED",
        SessionState::Connecting => "PENDING",
        SessionState::Closed { .. } => "DISCONNECTED",
    };
    query.select(json!({
        "id": number_id(instance),
        "display_phone_number": view.phone.or(instance.phone).map(|phone| phone.to_string()),
        "status": status,
        "quality_rating": colour(view.quality.rating.as_deref()),
        "whatsapp_business_manager_messaging_limit": view.quality.messaging_limit,
    }))
}
