//! Operations API, on its own address: health, metrics and operator commands.

use std::sync::{Arc, LazyLock};

use axum::extract::FromRef;
use axum::routing::get;
use http::StatusCode;
use http::request::Parts;
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;
use zajil_contract::envelope::Data;
use zajil_contract::openapi;
use zajil_contract::operations::{
    Callbackz, ClusterReport, Drain, GetClusterReport, Healthz, Livez, Readiness, Readyz,
};
use zajil_contract::route::{Nothing, Route};
use zajil_model::problem;

use crate::auth::Visitor;
use crate::call::request_url::RequestUrl;
use crate::call::router::Router;
use crate::call::{Call, Reply};
use crate::cluster::status;
use crate::edge::error::{Answer, ApiError};
use crate::edge::response;
use crate::openapi::{ApiExamples, respond};
use crate::server::middleware::{Middleware, RouteTable};
use crate::state::ApiState;

mod accounts;
mod batch_metrics;
mod exposition;
mod instance_metrics;
mod key_metrics;
mod log_level;
mod metrics;
mod readiness;
mod restore;
mod unknown_limits;

pub use log_level::LogFilter;

/// A call of a route of the operations API. `call.state` is the [`OpsState`].
type OpsCall<R> = Call<R, Visitor<OpsState>>;

/// Cheap to clone: all clones share one state.
#[derive(Clone, derive_more::Debug)]
#[debug("OpsState")]
pub struct OpsState {
    api: ApiState,
    render_metrics: Arc<dyn Fn() -> String + Send + Sync>,
    /// Locked while metrics are rendered, so that concurrent requests do not render the same
    /// metrics at the same time.
    rendering: Arc<Mutex<()>>,
    drain: CancellationToken,
    log_filter: Option<Arc<dyn LogFilter>>,
}

impl OpsState {
    /// `render_metrics` returns the metrics of the process in the text format of Prometheus.
    /// `drain` is cancelled when an operator drains the node. The caller must then stop the node.
    pub fn new(
        api: ApiState,
        render_metrics: impl Fn() -> String + Send + Sync + 'static,
        drain: CancellationToken,
    ) -> Self {
        Self {
            api,
            render_metrics: Arc::new(render_metrics),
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
        self.api.is_draining() || self.drain.is_cancelled()
    }
}

impl FromRef<OpsState> for ApiState {
    fn from_ref(ops: &OpsState) -> Self {
        ops.api.clone()
    }
}

pub fn operations_router(state: OpsState) -> Middleware {
    let router = commands();
    let (api, routes) = (state.api.clone(), router.routes());
    let table = RouteTable::new(&routes, [openapi::OPERATIONS]);
    let document = Arc::new(LazyLock::new(move || {
        openapi::operations(&routes, &ApiExamples)
    }));
    // The setting `api.public_url` names the other address.
    let serve =
        move |head: Parts| async move { respond(&RequestUrl::of_headers(&head), &document) };
    let router = router
        .into_axum()
        .route(openapi::OPERATIONS, get(serve))
        .method_not_allowed_fallback(async || ApiError::from(problem::method_not_allowed()));
    Middleware::new(api, table, router.with_state(state))
}

pub(crate) fn commands() -> Router<OpsState> {
    let mut router = Router::new();
    router
        .serve(alive::<Livez>)
        .serve(alive::<Healthz>)
        .serve(readyz)
        .serve(callbackz)
        .serve(metrics::get_metrics)
        .serve(metrics::get_instance_metrics)
        .serve(metrics::get_batch_metrics)
        .serve(metrics::get_key_metrics)
        .serve(cluster)
        .serve(drain)
        .serve(accounts::list_accounts)
        .serve(accounts::create_account)
        .serve(accounts::change_account)
        .serve(accounts::suspend)
        .serve(accounts::list_users)
        .serve(accounts::create_user)
        .serve(restore::backup)
        .serve(restore::preview)
        .serve(restore::note_source)
        .serve(restore::carry_over)
        .serve(restore::carry_over_part)
        .serve(restore::confirm)
        .serve(restore::release)
        .serve(log_level::show)
        .serve(log_level::set);
    router
}

async fn alive<R: Route>(_: &OpsCall<R>) -> Answer<Nothing> {
    Ok(())
}

async fn readyz(call: &OpsCall<Readyz>) -> Answer<Reply<Readiness>> {
    let readiness = readiness::of(&call.engine, call.state.is_draining());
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

async fn callbackz(call: &OpsCall<Callbackz>) -> Answer<Nothing> {
    if call.state.is_draining() {
        return Err(problem::node_draining().into());
    }
    // A starting node can neither reach an owner nor tell other nodes of a STOP.
    let is_starting = match call.engine.cluster() {
        Some(cluster) => cluster.awaits_owners(),
        None => !call.engine.ownership().is_alone(),
    };
    if is_starting {
        return Err(problem::node_starting().into());
    }
    // A node that has stepped aside cannot pass callbacks on to the owners. Without a lease, it
    // cannot know whether the other nodes still run, so it takes callbacks for the sake of STOPs.
    let (ownership, now) = (call.engine.ownership(), call.engine.clock().mono());
    if ownership.has_stepped_aside(ownership.node()) && ownership.may_send(now) {
        return Err(problem::node_cut_off().into());
    }
    Ok(())
}

async fn cluster(call: &OpsCall<GetClusterReport>) -> Answer<ClusterReport> {
    Ok(status::report(&call.engine, call.state.is_draining()))
}

async fn drain(call: &OpsCall<Drain>) -> Answer<Nothing> {
    tracing::info!("an operator requested a drain");
    call.state.drain.cancel();

    Ok(())
}
