//! Operations API, on its own address: health, metrics and operator commands.

use std::sync::Arc;

use axum::extract::{FromRef, State};
use http::StatusCode;
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;
use zajil_contract::envelope::Data;
use zajil_contract::operations::{
    ClusterReport, Drain, GetClusterReport, Healthz, Livez, Readiness, Readyz,
};
use zajil_contract::route::{Nothing, Route};
use zajil_model::problem;

use crate::auth::{Anybody, Operator};
use crate::cluster::status;
use crate::envelope::Reply;
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::middleware::{Middleware, RouteTable};
use crate::response;
use crate::router::Router;
use crate::state::ApiState;

mod accounts;
mod batch_metrics;
mod cpu_time;
mod exposition;
mod histogram;
mod instance_metrics;
mod key_metrics;
mod log_level;
mod metrics;
mod readiness;
mod recorder;
mod restore;

pub use log_level::LogFilter;
pub use recorder::MetricsRecorder;

/// Cheap to clone: all clones share one state.
#[derive(Clone)]
pub struct OpsState {
    api: ApiState,
    metrics: Arc<MetricsRecorder>,
    /// Locked while metrics are rendered, so that concurrent requests do not render the same
    /// metrics at the same time.
    rendering: Arc<Mutex<()>>,
    drain: CancellationToken,
    log_filter: Option<Arc<dyn LogFilter>>,
}

impl std::fmt::Debug for OpsState {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("OpsState").finish_non_exhaustive()
    }
}

impl OpsState {
    /// `drain` is cancelled when an operator drains the node. The caller must then stop the node.
    pub fn new(api: ApiState, metrics: Arc<MetricsRecorder>, drain: CancellationToken) -> Self {
        Self {
            api,
            metrics,
            rendering: Arc::default(),
            drain,
            log_filter: None,
        }
    }

    /// Lets operators change the level of the log.
    #[must_use]
    pub fn with_log_filter(self, log_filter: Option<Arc<dyn LogFilter>>) -> Self {
        Self { log_filter, ..self }
    }

    /// Whether the node is draining, or an operator has requested a drain.
    fn is_draining(&self) -> bool {
        self.api.engine.is_draining() || self.drain.is_cancelled()
    }
}

impl FromRef<OpsState> for ApiState {
    fn from_ref(ops: &OpsState) -> Self {
        ops.api.clone()
    }
}

pub fn operations_router(state: OpsState) -> Middleware {
    let router = commands();
    let (api, table) = (state.api.clone(), RouteTable::new(&router.routes(), []));
    let router = router
        .into_axum()
        .method_not_allowed_fallback(async || ApiError::from(problem::method_not_allowed()));
    Middleware::new(api, table, router.with_state(state))
}

pub(crate) fn commands() -> Router<OpsState> {
    let mut router = Router::new();
    router.serve(alive::<Livez>);
    router.serve(alive::<Healthz>);
    router.serve(readyz);
    router.serve(metrics::get_metrics);
    router.serve(metrics::get_instance_metrics);
    router.serve(metrics::get_batch_metrics);
    router.serve(metrics::get_key_metrics);
    router.serve(cluster);
    router.serve(drain);
    router.serve(accounts::list_accounts);
    router.serve(accounts::create_account);
    router.serve(accounts::change_account);
    router.serve(accounts::suspend);
    router.serve(accounts::list_users);
    router.serve(accounts::create_user);
    router.serve(restore::backup);
    router.serve(restore::preview);
    router.serve(restore::note_source);
    router.serve(restore::carry_over);
    router.serve(restore::waiting);
    router.serve(restore::carry_over_outcomes);
    router.serve(restore::confirm);
    router.serve(restore::release);
    router.serve(log_level::show);
    router.serve(log_level::set);
    router
}

async fn alive<R: Route>(_: State<OpsState>, _: Anybody<R>) -> HandlerResult<Nothing> {
    envelope::message_only("alive").answer()
}

async fn readyz(State(ops): State<OpsState>, _: Anybody<Readyz>) -> HandlerResult<Readiness> {
    let readiness = readiness::of(&ops.api.engine, ops.is_draining());
    let status = if readiness.ready {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    };
    let body = Data {
        success: readiness.ready,
        message: None,
        data: readiness,
        causes: Vec::new(),
        warnings: Vec::new(),
    };
    Ok(Reply::unchecked(response::json(status, &body)))
}

async fn cluster(
    State(ops): State<OpsState>,
    _: Anybody<GetClusterReport>,
) -> HandlerResult<ClusterReport> {
    envelope::data(status::report(&ops.api.engine, ops.is_draining())).answer()
}

async fn drain(State(ops): State<OpsState>, _: Operator<Drain>) -> HandlerResult<Nothing> {
    tracing::info!("an operator requested a drain");
    ops.drain.cancel();
    envelope::message_only("Draining")
        .status(StatusCode::ACCEPTED)
        .answer()
}
