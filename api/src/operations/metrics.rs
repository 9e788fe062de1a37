//! Routes that show metrics in the text format of Prometheus.

use axum::response::IntoResponse;
use http::header::CONTENT_TYPE;
use zajil_contract::operations::{
    GetBatchMetrics, GetInstanceMetrics, GetKeyMetrics, GetMetrics, MAX_INSTANCE_METRICS,
};
use zajil_contract::route::File;

use super::{OpsCall, batch_metrics, instance_metrics, key_metrics};
use crate::call::Reply;
use crate::edge::error::{Answer, ApiError};

/// Maximum number of batches in a response of `/metrics/batches`. Each has about 25 series.
const MAX_BATCHES: usize = 100;

const EXPOSITION: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Renders metrics outside the event loop, for one request at a time.
pub(super) async fn get_metrics(call: &OpsCall<GetMetrics>) -> Answer<Reply<File>> {
    let _alone = call.state.rendering.lock().await;
    call.observe_gauges().await;
    call.metrics.set_in_flight(call.in_flight.count());
    let render = call.state.render_metrics.clone();
    let rendered = zajil_tasks::spawn_blocking(move || render());
    rendered.await.map(text).map_err(|_| ApiError::INTERNAL)
}

pub(super) async fn get_instance_metrics(
    call: &OpsCall<GetInstanceMetrics>,
) -> Answer<Reply<File>> {
    let query = &call.query;
    let limit = query
        .limit
        .map_or(MAX_INSTANCE_METRICS as usize, |limit| limit.0 as usize);
    let instances = call.instances();
    let figures = instances
        .figures(query.instance, query.state.as_deref(), limit)
        .await;
    Ok(text(instance_metrics::exposition(&figures)))
}

pub(super) async fn get_batch_metrics(call: &OpsCall<GetBatchMetrics>) -> Answer<Reply<File>> {
    let figures = call.batches().figures(MAX_BATCHES);
    Ok(text(batch_metrics::exposition(&figures)))
}

pub(super) async fn get_key_metrics(call: &OpsCall<GetKeyMetrics>) -> Answer<Reply<File>> {
    Ok(text(key_metrics::exposition(&call.keys.figures())))
}

fn text(page: String) -> Reply<File> {
    Reply::unchecked(([(CONTENT_TYPE, EXPOSITION)], page).into_response())
}
