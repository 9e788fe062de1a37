//! Test server with an engine in memory, and helpers for requests to it.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use http::{HeaderMap, Method, Request, StatusCode};
use serde_json::Value;
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;
use zajil_actors::directory::{NewInstance, NewKey, Permission};
use zajil_actors::engine::{Engine, EnginePorts};
use zajil_actors::runtime::shard_router::ClusterAccess;
use zajil_actors::webhooks::EndpointPorts;
use zajil_api::{ApiConfig, ApiEventFormat, ApiState, Middleware, OperatorToken, OpsState};
use zajil_cluster::Ownership;
use zajil_egress::{Egress, EgressConfig, Resolver};
use zajil_model::cluster::lease::NodeId;
use zajil_model::id::AccountId;
use zajil_model::instance::pace::PaceSpec;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_simulator::SimulatorFactory;
use zajil_storage_engines::MemoryStore;
use zajil_tasks::{Tasks, boxed};
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};
use zajil_transport::{
    Capabilities, EventSink, OpenError, Transport, TransportFactory, TransportSpec,
};

/// The operator's token of every test server.
pub(crate) const OPERATOR: &str = "operator-token-of-a-test";

/// The first user's password. Hashing it for each server would take longer than most tests.
const PASSWORD: &str = "password-of-a-test";
const PASSWORD_HASH: &str = "$argon2id$v=19$m=8,t=1,p=1$Epa1Wy2CoOA$GpnssTj4v2mfZZnGB/XUZA";

/// Runs one case of a property test with a paused clock of its own.
pub(crate) fn run_case(case: impl Future<Output = ()>) {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().start_paused(true).build();
    runtime.unwrap().block_on(case);
}

/// Clock that follows tokio's time, which tests can pause.
#[derive(Debug)]
pub(crate) struct TestClock(pub(crate) tokio::time::Instant);

impl Clock for TestClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_seconds(1_800_000_000) + self.0.elapsed()
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(self.0.elapsed().as_nanos() as u64)
    }
}

/// Resolves every host to 127.0.0.1, so that no test contacts another machine.
#[derive(Debug)]
struct LoopbackResolver;

#[boxed]
impl Resolver for LoopbackResolver {
    async fn resolve(&self, _host: &str) -> io::Result<Vec<IpAddr>> {
        Ok(vec![Ipv4Addr::LOCALHOST.into()])
    }
}

/// The simulated WhatsApp with a reply window. With one of 0 s, it never accepts free-form messages.
#[derive(Debug)]
struct WithWindow(SimulatorFactory, Duration);

#[boxed]
impl TransportFactory for WithWindow {
    fn kind(&self) -> TransportKind {
        self.0.kind()
    }

    fn capabilities(&self, settings: &TransportSettings) -> Capabilities {
        Capabilities {
            reply_window: Some(self.1),
            ..self.0.capabilities(settings)
        }
    }

    async fn open(
        &self,
        spec: TransportSpec,
        events: EventSink,
    ) -> Result<Arc<dyn Transport>, OpenError> {
        self.0.open(spec, events).await
    }
}

fn simulated(simulator: SimulatorFactory) -> Arc<dyn TransportFactory> {
    Arc::new(simulator)
}

fn closed_window(simulator: SimulatorFactory) -> Arc<dyn TransportFactory> {
    Arc::new(WithWindow(simulator, Duration::ZERO))
}

fn window_of_a_day(simulator: SimulatorFactory) -> Arc<dyn TransportFactory> {
    Arc::new(WithWindow(simulator, Duration::from_secs(86_400)))
}

/// A server with one account, a key with all permissions, and the instance `my-instance`.
pub(crate) struct TestServer {
    pub(crate) router: Middleware,
    pub(crate) operations: Middleware,
    pub(crate) engine: Engine,
    pub(crate) store: Arc<MemoryStore>,
    pub(crate) drain: CancellationToken,
    pub(crate) account: AccountId,
    pub(crate) key: String,
    pub(crate) email: String,
    pub(crate) password: String,
}

#[derive(Debug)]
pub(crate) struct TestResponse {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) text: String,
}

impl TestResponse {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_str(&self.text).unwrap_or_else(|_| panic!("no JSON: {}", self.text))
    }

    pub(crate) fn data(&self) -> Value {
        self.json()["data"].clone()
    }

    /// Returns the `error_code`, and checks the format of the response.
    pub(crate) fn code(&self) -> String {
        let json = self.json();
        assert_eq!(json["success"], false, "{json}");
        assert!(json["message"].is_string(), "{json}");
        json["error_code"].as_str().unwrap().to_owned()
    }

    /// Returns the first cause with this code, or null. Tests check causes instead of sentences, so
    /// that a sentence can be reworded.
    pub(crate) fn cause(&self, code: &str) -> Value {
        cause_in(&self.json(), code)
    }

    pub(crate) fn has_cause(&self, code: &str) -> bool {
        !self.cause(code).is_null()
    }

    /// Returns the field and the code of each cause of an error, such as `name: too_long`.
    pub(crate) fn field_causes(&self) -> Vec<String> {
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let line = |cause: &Value| format!("{}: {}", text(&cause["field"]), text(&cause["code"]));
        self.json()["causes"]
            .as_array()
            .unwrap()
            .iter()
            .map(line)
            .collect()
    }

    /// Returns the paths of the fields with errors.
    pub(crate) fn invalid_fields(&self) -> Vec<String> {
        self.json()["errors"]
            .as_object()
            .unwrap()
            .keys()
            .cloned()
            .collect()
    }
}

impl TestServer {
    pub(crate) async fn new() -> Self {
        Self::with(ApiConfig::default()).await
    }

    pub(crate) async fn with(config: ApiConfig) -> Self {
        Self::start(config, ClusterAccess::alone(), simulated).await
    }

    /// Starts a server whose channel accepts only templates, because no recipient has written
    /// lately.
    pub(crate) async fn with_closed_window() -> Self {
        Self::start(ApiConfig::default(), ClusterAccess::alone(), closed_window).await
    }

    pub(crate) async fn with_window_of_a_day() -> Self {
        Self::start(
            ApiConfig::default(),
            ClusterAccess::alone(),
            window_of_a_day,
        )
        .await
    }

    /// Starts a node of a cluster in which no node serves the instances.
    pub(crate) async fn without_owners() -> Self {
        let cluster_access = ClusterAccess {
            ownership: Ownership::shared(NodeId(1)),
            link: None,
        };
        Self::start(ApiConfig::default(), cluster_access, simulated).await
    }

    pub(crate) async fn start(
        config: ApiConfig,
        cluster_access: ClusterAccess,
        channel: fn(SimulatorFactory) -> Arc<dyn TransportFactory>,
    ) -> Self {
        let clock: Arc<dyn Clock> = Arc::new(TestClock(tokio::time::Instant::now()));
        let tasks = Tasks::new();
        let simulator = SimulatorFactory::new(clock.clone(), tasks, 7);
        let store = Arc::new(MemoryStore::new());
        let ports = EnginePorts {
            store: store.clone(),
            clock,
            transports: vec![channel(simulator)],
            secrets: SecretKeys::parse(&SecretKeys::file_text([7; KEY_BYTES])).unwrap(),
            cluster_access,
            seed: 7,
        };
        let engine = Engine::start(ports).await.unwrap();
        let directory = engine.directory();
        let first = directory.plan_bootstrap_with(PASSWORD.to_owned(), PASSWORD_HASH.to_owned());
        let first = first.await.unwrap();
        assert!(directory.apply_bootstrap(&first).await.unwrap());
        let config = ApiConfig {
            operator: Some(OperatorToken::new(OPERATOR)),
            ..config
        };
        let state = ApiState::new(engine.clone(), config);
        let drain = CancellationToken::new();
        let operations = OpsState::new(state.clone(), String::new, drain.clone());
        Self {
            router: zajil_api::integration_router(state),
            operations: zajil_api::operations_router(operations),
            engine,
            store,
            drain,
            account: first.account.id,
            key: first.key_text.reveal().to_owned(),
            email: first.user.email,
            password: first.password,
        }
    }

    /// Starts to post events to webhooks. Only the address 127.0.0.1 is allowed.
    pub(crate) fn start_posting(&self) {
        let config = EgressConfig {
            allow_networks: vec!["127.0.0.1".parse().unwrap()],
            own_listeners: Vec::new(),
        };
        self.engine.webhooks().start(EndpointPorts {
            client: Arc::new(Egress::new(config, Arc::new(LoopbackResolver)).unwrap()),
            max_in_flight: 8,
            polling: Default::default(),
            format: Arc::new(ApiEventFormat::new("http://api.test".to_owned())),
        });
    }

    /// Calls the Integration API with the key of the account.
    pub(crate) async fn call(&self, method: &str, path: &str, body: Value) -> TestResponse {
        self.call_with(method, path, &self.key, body).await
    }

    pub(crate) async fn get(&self, path: &str) -> TestResponse {
        self.call("GET", path, Value::Null).await
    }

    /// Sends a GET request with another key.
    pub(crate) async fn get_as(&self, key: &str, path: &str) -> TestResponse {
        self.call_with("GET", path, key, Value::Null).await
    }

    pub(crate) async fn delete(&self, path: &str) -> TestResponse {
        self.call("DELETE", path, Value::Null).await
    }

    pub(crate) async fn post(&self, path: &str, body: Value) -> TestResponse {
        self.call("POST", path, body).await
    }

    pub(crate) async fn call_with(
        &self,
        method: &str,
        path: &str,
        key: &str,
        body: Value,
    ) -> TestResponse {
        let path = format!("/integration/v1{path}");
        self.send(
            request(method, &path)
                .header("x-api-key", key)
                .body(json(&body))
                .unwrap(),
        )
        .await
    }

    /// Calls the Dashboard API with the operator's token.
    pub(crate) async fn dashboard(&self, method: &str, path: &str, body: Value) -> TestResponse {
        let path = format!("/api/v1/dashboard{path}");
        let bearer = format!("Bearer {OPERATOR}");
        let request = request(method, &path).header("authorization", bearer);
        self.send(request.body(json(&body)).unwrap()).await
    }

    pub(crate) async fn send(&self, request: Request<Body>) -> TestResponse {
        send_request(&self.router, request).await
    }

    /// Creates an API key with these permissions.
    pub(crate) async fn new_key(&self, account: AccountId, permissions: &[Permission]) -> String {
        let new = NewKey {
            user: None,
            name: "a key".to_owned(),
            permissions: permissions.iter().copied().collect(),
            rate_limit: 1_000_000,
            expires_at: None,
            allowed_ips: Vec::new(),
            allowed_instances: BTreeSet::new(),
        };
        self.engine
            .directory()
            .create_key(account, new)
            .await
            .unwrap()
            .1
            .reveal()
            .to_owned()
    }

    /// Creates another account with the instance `theirs`. Returns a key with all permissions.
    pub(crate) async fn other_account(&self) -> (AccountId, String) {
        let directory = self.engine.directory();
        let account = directory.create_account("other").await.unwrap().id;
        let new = NewInstance {
            name: "theirs".to_owned(),
            transport: TransportKind::SIMULATOR,
            settings: TransportSettings::default(),
            secrets: Default::default(),
            pace: PaceSpec::per_second(10.0),
            queue_while_disconnected: false,
        };
        directory.create_instance(account, new).await.unwrap();
        (account, self.new_key(account, &Permission::ALL).await)
    }
}

pub(crate) async fn send_request(router: &Middleware, request: Request<Body>) -> TestResponse {
    let response = router.clone().oneshot(request).await.unwrap();
    let (parts, body) = response.into_parts();
    let bytes = to_bytes(body, 64 << 20).await.unwrap();
    let text = String::from_utf8(bytes.to_vec()).unwrap();
    TestResponse {
        status: parts.status,
        headers: parts.headers,
        text,
    }
}

pub(crate) fn request(method: &str, path: &str) -> http::request::Builder {
    let method: Method = method.parse().unwrap();
    Request::builder()
        .method(method)
        .uri(path)
        .header("content-type", "application/json")
}

/// Returns an empty body for null.
pub(crate) fn json(body: &Value) -> Body {
    if body.is_null() {
        Body::empty()
    } else {
        Body::from(body.to_string())
    }
}

/// A valid text message.
pub(crate) fn text(content: &str) -> Value {
    serde_json::json!({
        "instance": "my-instance", "recipient": "+966501234567", "content": content,
    })
}

/// Collects the causes anywhere in a response: of its error, its warnings and its refused rows.
fn collect_causes(json: &Value, causes: &mut Vec<Value>) {
    match json {
        Value::Object(_) if json["code"].is_string() && json["values"].is_object() => {
            causes.push(json.clone());
        }
        Value::Object(members) => members
            .values()
            .for_each(|member| collect_causes(member, causes)),
        Value::Array(items) => items.iter().for_each(|item| collect_causes(item, causes)),
        _ => {}
    }
}

/// Returns the first cause with this code in a part of a response, or null.
pub(crate) fn cause_in(json: &Value, code: &str) -> Value {
    let mut causes = Vec::new();
    collect_causes(json, &mut causes);
    causes
        .into_iter()
        .find(|cause| cause["code"] == code)
        .unwrap_or_default()
}
