//! Routes that show metrics in the text format of Prometheus.

use axum::extract::State;
use axum::response::IntoResponse;
use http::header::CONTENT_TYPE;
use zajil_contract::operations::{
    GetBatchMetrics, GetInstanceMetrics, GetKeyMetrics, GetMetrics, MAX_WORDS,
};
use zajil_contract::route::File;
use zajil_contract::validate::field;

use super::{OpsState, batch_metrics, cpu_time, instance_metrics, key_metrics};
use crate::auth::Anybody;
use crate::envelope::{HandlerResult, Reply};
use crate::error::ApiError;
use crate::request::RequestUrl;
use crate::validate;

/// Maximum number of instances in a response of `/metrics/instances`.
const MAX_INSTANCES: i64 = 1_000;

/// Maximum number of batches in a response of `/metrics/batches`. Each has a dozen series.
const MAX_BATCHES: usize = 100;

const EXPOSITION: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Renders metrics outside the event loop, for one request at a time.
pub(super) async fn get_metrics(
    State(ops): State<OpsState>,
    _: Anybody<GetMetrics>,
) -> HandlerResult<File> {
    let _alone = ops.rendering.lock().await;
    ops.api.engine.observe_gauges().await;
    ops.api.metrics.set_in_flight(ops.api.in_flight.count());
    let recorder = ops.metrics.clone();
    let rendered = tokio::task::spawn_blocking(move || {
        let mut page = recorder.render();
        cpu_time::replace(&mut page, cpu_time::seconds());
        page
    });
    rendered.await.map(text).map_err(|_| ApiError::INTERNAL)
}

pub(super) async fn get_instance_metrics(
    State(ops): State<OpsState>,
    _: Anybody<GetInstanceMetrics>,
    url: RequestUrl,
) -> HandlerResult<File> {
    let (only, state, limit) = validate::query(url.uri(), |form| {
        let only = form.optional("instance", field::id);
        let state = form.optional("state", field::text(1, MAX_WORDS));
        let limit = form.optional("limit", field::whole(1, MAX_INSTANCES));
        (only, state, limit)
    })?;
    let limit = usize::try_from(limit.unwrap_or(MAX_INSTANCES)).unwrap_or(1);
    let instances = ops.api.engine.instances();
    let figures = instances.figures(only, state.as_deref(), limit).await;
    Ok(text(instance_metrics::exposition(&figures)))
}

pub(super) async fn get_batch_metrics(
    State(ops): State<OpsState>,
    _: Anybody<GetBatchMetrics>,
) -> HandlerResult<File> {
    let figures = ops.api.engine.batches().figures(MAX_BATCHES);
    Ok(text(batch_metrics::exposition(&figures)))
}

pub(super) async fn get_key_metrics(
    State(ops): State<OpsState>,
    _: Anybody<GetKeyMetrics>,
) -> HandlerResult<File> {
    Ok(text(key_metrics::exposition(&ops.api.keys.figures())))
}

fn text(page: String) -> Reply<File> {
    Reply::unchecked(([(CONTENT_TYPE, EXPOSITION)], page).into_response())
}
