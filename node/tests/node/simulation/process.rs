//! One life of the node: engine, APIs and periodic tasks in a runtime whose time is simulated.

use std::sync::{Arc, OnceLock};

use axum::body::{Body, to_bytes};
use http::{Method, Request, Response, StatusCode};
use serde_json::Value;
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;
use tower::ServiceExt as _;
use zajil_actors::engine::{Engine, EnginePorts};
use zajil_actors::runtime::shard_router::ClusterAccess;
use zajil_actors::webhooks::EndpointPorts;
use zajil_api::{ApiConfig, ApiEventFormat, ApiState, Middleware, OperatorToken, OpsState};
use zajil_client::{Client, Outgoing, ReplyError};
use zajil_contract::route::{DASHBOARD, RouteInfo};
use zajil_model::time::Clock;
use zajil_node::{Config, maintenance};
use zajil_storage::Store;
use zajil_tasks::Tasks;
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

use super::disk::Mount;
use super::outside::Network;

const TOKEN: &str = "operator-token-of-a-simulation";

/// Dropping it is a kill.
pub(super) struct Process {
    pub(super) mount: Arc<Mount>,
    pub(super) network: Network,
    pub(super) engine: Engine,
    pub(super) api: Api,
    runtime: Runtime,
}

/// Calls the routers with the operator's token.
pub(super) struct Api {
    state: ApiState,
    dashboard: OnceLock<Middleware>,
    operations: OnceLock<Middleware>,
}

#[derive(Debug)]
pub(super) struct Answer {
    pub(super) status: StatusCode,
    pub(super) body: Value,
}

impl Process {
    pub(super) fn start(
        runtime: Runtime,
        mount: Arc<Mount>,
        network: Network,
        config: &Config,
        seed: u64,
    ) -> Self {
        let store: Arc<dyn Store> = mount.clone();
        let clock: Arc<dyn Clock> = network.clock.clone();
        let (engine, state) = runtime.block_on(async {
            let ports = EnginePorts {
                store: store.clone(),
                clock: clock.clone(),
                transports: vec![Arc::new(network.clone())],
                secrets: SecretKeys::parse(&SecretKeys::file_text([7; KEY_BYTES])).unwrap(),
                cluster_access: ClusterAccess::alone(),
                seed,
            };
            let engine = Engine::start(ports).await.unwrap();
            engine.webhooks().start(EndpointPorts {
                client: Arc::new(network.clone()),
                format: Arc::new(ApiEventFormat::new("http://api.test".to_owned())),
                max_in_flight: 8,
                polling: Default::default(),
            });
            maintenance::start(config, &engine, &store, &clock, &Tasks::new(), &mount.death);
            tokio::spawn(network.clone().post_callbacks(engine.clone()));
            let operator = Some(OperatorToken::new(TOKEN));
            let state = ApiState::new(
                engine.clone(),
                ApiConfig {
                    operator,
                    ..config.api.clone()
                },
            );
            (engine, state)
        });
        let api = Api {
            state,
            dashboard: OnceLock::new(),
            operations: OnceLock::new(),
        };
        Self {
            mount,
            network,
            engine,
            api,
            runtime,
        }
    }

    /// Lets time pass until `work` is done. `None` if the process has died.
    pub(super) fn run<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let death = &self.mount.death;
        let done = self
            .runtime
            .block_on(death.run_until_cancelled(Box::pin(work)));
        done.filter(|_| !death.is_cancelled())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.mount.death.cancel();
    }
}

impl Api {
    /// The type of the body follows from its text.
    pub(super) async fn ask(&self, method: &Method, path: &str, body: &str) -> Answer {
        let content_type = match body {
            list if list.starts_with("phone") => "text/csv",
            json if json.is_empty() || json.starts_with('{') => "application/json",
            _ => "text/plain",
        };
        let response = self
            .send(method, path, content_type, body.to_owned().into())
            .await;
        let status = response.status();
        let bytes = to_bytes(response.into_body(), usize::MAX).await.unwrap();
        Answer {
            status,
            body: serde_json::from_slice(&bytes).unwrap(),
        }
    }

    async fn send(
        &self,
        method: &Method,
        path: &str,
        content_type: &str,
        body: Body,
    ) -> Response<Body> {
        let state = self.state.clone();
        // Building a router costs more than the rest of a start, and many processes need none.
        let router = if path.starts_with(DASHBOARD) {
            self.dashboard
                .get_or_init(|| zajil_api::integration_router(state))
        } else {
            self.operations.get_or_init(|| {
                zajil_api::operations_router(OpsState::new(
                    state,
                    String::new,
                    CancellationToken::new(),
                ))
            })
        };
        let request = Request::builder()
            .method(method)
            .uri(path.replace('+', "%2B"))
            .header("authorization", format!("Bearer {TOKEN}"))
            .header("content-type", content_type);
        router
            .clone()
            .oneshot(request.body(body).unwrap())
            .await
            .unwrap()
    }
}

impl Client for Api {
    type Error = ReplyError;

    async fn deliver(&self, request: Outgoing) -> Result<Response<Body>, ReplyError> {
        let path = format!("{}{}", root_of(request.route), request.target);
        let content_type = request
            .content_type
            .as_deref()
            .unwrap_or("application/json");
        Ok(self
            .send(&request.route.method, &path, content_type, request.body)
            .await)
    }

    fn explain(&self, _route: &'static RouteInfo, _target: &str, error: ReplyError) -> Self::Error {
        error
    }
}

impl Answer {
    /// Whether the request was carried out completely.
    pub(super) fn is_confirmed(&self) -> bool {
        self.status.is_success() && self.status != StatusCode::ACCEPTED
    }

    pub(super) fn message(&self) -> &str {
        self.body["message"].as_str().unwrap_or_default()
    }
}

/// Returns the root of the API in which the operator calls a route.
pub(super) fn root_of(route: &RouteInfo) -> &'static str {
    route.access.roots().last().unwrap()
}
