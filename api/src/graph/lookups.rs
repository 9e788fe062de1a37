//! Routes that read a number or a file by its id, and the numbers of a business.

use std::sync::Arc;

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
use crate::auth::Caller;
use crate::call::{Call, Reply};
use crate::error::{Answer, ApiError};
use crate::instances::lookup::instances_of;
use crate::state::ApiState;

pub(super) async fn graph_read(call: &Call<GraphRead>) -> Answer<Reply<File>> {
    let query = GraphQuery::of(call.url())?;
    match numbers::find(call, &call.id).await {
        Ok(instance) => answer(&show_number(call, &instance, &query).await),
        // Such as `me` and `debug_token`.
        Err(error) if error.is_not_found() && call.id.parse::<u64>().is_err() => {
            Err(not_offered(&Method::GET))
        }
        Err(error) if error.is_not_found() => files::describe(call, &call.id).await,
        Err(error) => Err(error),
    }
}

pub(super) async fn graph_numbers(call: &Call<GraphNumbers>) -> Answer<Reply<File>> {
    let query = GraphQuery::of(call.url())?;
    let mut all = business_numbers(call, &call.id).await?;
    let (page, mut body) = query.page(&mut all, |instance| number_id(instance))?;
    let shown = page
        .iter()
        .map(|instance| show_number(call, instance, &query));
    body["data"] = join_all(shown).await.into();
    answer(&body)
}

/// Returns those that the caller may use: at least one, the oldest first.
pub(super) async fn business_numbers(caller: &Caller, id: &str) -> Answer<Vec<Arc<Instance>>> {
    let mut all = instances_of(caller).await?;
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

async fn show_number(api: &ApiState, instance: &Arc<Instance>, query: &GraphQuery) -> Value {
    let view = api.instances().instance_view(instance).await;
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
