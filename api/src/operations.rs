//! Operations API, on its own address: health, metrics and operator commands.

use std::net::IpAddr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{FromRef, FromRequestParts, State};
use axum::response::Response;
use axum::routing::{MethodRouter, get, post};
use http::request::Parts;
use http::{HeaderValue, StatusCode, header};
use serde_json::json;
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;

use crate::auth::{AuthScheme, Caller, Identity, bearer};
use crate::envelope::{self, HandlerResult};
use crate::error::ApiError;
use crate::middleware::RouteClass::{self, NoTimeout, Ordinary};
use crate::middleware::{Middleware, RouteTable};
use crate::request::RequestUrl;
use crate::state::ApiState;
use crate::validate::{self, field};

mod accounts;
mod batch_metrics;
pub(crate) mod cluster;
mod cpu_time;
mod exposition;
mod histogram;
mod instance_metrics;
mod key_metrics;
mod log_level;
mod readiness;
mod recorder;
mod restore;

use accounts::{change_account, create_account, create_user, list_accounts, list_users};
pub use log_level::LogFilter;
use readiness::Readiness;
pub use recorder::MetricsRecorder;
use zajil_model::id::AccountId;

/// Maximum number of instances in a response of `/metrics/instances`.
const MAX_INSTANCES: i64 = 1_000;

/// Maximum number of batches in a response of `/metrics/batches`. Each has a dozen series.
const MAX_BATCHES: usize = 100;

/// Maximum length of a state, a name, an email address or a password.
const MAX_WORDS: usize = 255;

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

/// Returns the path, class and handlers of each route.
pub(crate) fn routes() -> [(&'static str, RouteClass, MethodRouter<OpsState>); 18] {
    let accounts = get(list_accounts)
        .post(create_account)
        .patch(change_account);
    let users = get(list_users).post(create_user);
    [
        ("/livez", Ordinary, get(livez)),
        ("/healthz", Ordinary, get(livez)),
        ("/readyz", Ordinary, get(readyz)),
        ("/metrics", Ordinary, get(render_metrics)),
        ("/metrics/instances", Ordinary, get(instances)),
        ("/metrics/batches", Ordinary, get(batches)),
        ("/metrics/keys", Ordinary, get(keys)),
        ("/cluster", Ordinary, get(cluster)),
        ("/drain", NoTimeout, post(drain)),
        ("/accounts", Ordinary, accounts),
        ("/accounts/suspension", NoTimeout, post(accounts::suspend)),
        ("/users", Ordinary, users),
        ("/backup", NoTimeout, post(restore::backup)),
        ("/restore/preview", NoTimeout, post(restore::preview)),
        ("/restore/source", Ordinary, post(restore::note_source)),
        ("/restore/carry-over", NoTimeout, post(restore::carry_over)),
        ("/restore/release", NoTimeout, post(restore::release)),
        (
            "/log-level",
            Ordinary,
            get(log_level::show).put(log_level::set),
        ),
    ]
}

pub(crate) fn router(state: OpsState) -> Middleware {
    let routes = routes();
    let declared = routes
        .iter()
        .map(|(path, class, _)| (*path, AuthScheme::Public, *class));
    let (api, table) = (state.api.clone(), RouteTable::new(declared));
    let router = routes
        .into_iter()
        .fold(axum::Router::new(), |router, (path, _, methods)| {
            router.route(path, methods)
        })
        .fallback(crate::not_found)
        .method_not_allowed_fallback(crate::method_not_allowed)
        .with_state(state);
    Middleware::new(api, table, router)
}

/// Admits only requests with the operator's token.
struct OperatorAuth(IpAddr);

impl OperatorAuth {
    const fn acting_for(&self, account: AccountId) -> Caller {
        Caller {
            account,
            identity: Identity::Operator,
            address: self.0,
        }
    }
}

impl FromRequestParts<OpsState> for OperatorAuth {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, ops: &OpsState) -> Result<Self, ApiError> {
        let address = ops.api.address(&parts.extensions, &parts.headers);
        let token = bearer(&parts.headers);
        let operator = ops.api.config.operator.as_ref();
        if let (Some(token), Some(operator)) = (token, operator)
            && operator.matches(token)
        {
            return Ok(Self(address));
        }

        Err(ops
            .api
            .auth_failures
            .record(address, ApiError::InvalidSession))
    }
}

/// Responds as long as the event loop runs.
async fn livez() -> HandlerResult {
    envelope::message_only("alive").answer()
}

/// Responds with 200 if the node should get requests, else with 503 and the reasons.
async fn readyz(State(ops): State<OpsState>) -> HandlerResult {
    let readiness = Readiness::of(&ops.api.engine, ops.is_draining());
    let body = json!({ "success": readiness.ready, "data": readiness });
    let status = if readiness.ready {
        StatusCode::OK
    } else {
        StatusCode::SERVICE_UNAVAILABLE
    };
    Ok(envelope::json(status, &body))
}

fn text(content_type: &'static str, body: String) -> Response {
    let mut response = Response::new(Body::from(body));
    let content_type = HeaderValue::from_static(content_type);
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, content_type);
    response
}

const EXPOSITION: &str = "text/plain; version=0.0.4; charset=utf-8";

/// Renders metrics outside the event loop, for one request at a time.
async fn render_metrics(State(ops): State<OpsState>) -> Result<Response, ApiError> {
    let _alone = ops.rendering.lock().await;
    ops.api.engine.observe_gauges().await;
    ops.api.metrics.set_in_flight(ops.api.in_flight.count());
    let recorder = ops.metrics.clone();
    let rendered = tokio::task::spawn_blocking(move || {
        let mut page = recorder.render();
        cpu_time::replace(&mut page, cpu_time::seconds());
        page
    })
    .await;
    rendered
        .map(|body| text(EXPOSITION, body))
        .map_err(|_| ApiError::Internal)
}

/// Shows metrics of single instances. `/metrics` has none of them, to stay small.
async fn instances(State(ops): State<OpsState>, url: RequestUrl) -> Result<Response, ApiError> {
    let (only, state, limit) = validate::query(url.uri(), |form| {
        let only = form.optional("instance", field::id);
        let state = form.optional("state", field::text(1, MAX_WORDS));
        (
            only,
            state,
            form.optional("limit", field::whole(1, MAX_INSTANCES)),
        )
    })?;
    let limit = usize::try_from(limit.unwrap_or(MAX_INSTANCES)).unwrap_or(1);
    let figures = ops
        .api
        .engine
        .instances()
        .figures(only, state.as_deref(), limit)
        .await;
    Ok(text(EXPOSITION, instance_metrics::exposition(&figures)))
}

/// Shows the progress of the newest batches that are active on this node.
async fn batches(State(ops): State<OpsState>) -> HandlerResult {
    let figures = ops.api.engine.batches().figures(MAX_BATCHES);
    Ok(text(EXPOSITION, batch_metrics::exposition(&figures)))
}

/// Shows how many requests the API keys sent to this node.
async fn keys(State(ops): State<OpsState>) -> HandlerResult {
    let figures = ops.api.keys.figures();
    Ok(text(EXPOSITION, key_metrics::exposition(&figures)))
}

async fn cluster(State(ops): State<OpsState>) -> HandlerResult {
    let status = cluster::status(&ops.api.engine, ops.is_draining());
    envelope::data(status).answer()
}

async fn drain(State(ops): State<OpsState>, _operator: OperatorAuth) -> HandlerResult {
    tracing::info!("an operator requested a drain");
    ops.drain.cancel();
    envelope::message_only("Draining")
        .status(StatusCode::ACCEPTED)
        .answer()
}
