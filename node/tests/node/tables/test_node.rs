//! An engine and its API in the process of the test, on a store in memory whose rows can be listed.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::time::Duration;

use axum::body::{Body, to_bytes};
use http::Request;
use serde_json::{Value, json};
use tokio::time::Instant;
use tower::ServiceExt as _;
use zajil_actors::directory::{NewInstance, NewKey, Permission};
use zajil_actors::engine::{Engine, EnginePorts};
use zajil_actors::runtime::shard_router::ClusterAccess;
use zajil_actors::webhooks::EndpointPorts;
use zajil_api::{ApiConfig, ApiEventFormat, ApiState, Middleware};
use zajil_egress::{Egress, EgressConfig, SystemResolver};
use zajil_model::instance::Instance;
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_simulator::SimulatorFactory;
use zajil_storage::{Row, RowKey, Store as _};
use zajil_storage_engines::MemoryStore;
use zajil_tasks::Tasks;
use zajil_transport::TransportEvent;
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

use super::activities::Person;
use super::channel::Channel;

const RETENTION: Duration = Duration::from_secs(45 * 86_400);

/// Has one account with the instance `my-instance`.
pub(super) struct TestNode {
    pub(super) engine: Engine,
    pub(super) store: Arc<MemoryStore>,
    pub(super) instance: Arc<Instance>,
    clock: Arc<TestClock>,
    api: Middleware,
    key: String,
    requests: AtomicU64,
}

/// Follows the paused time of tokio. It starts in the morning, so that a test has one date.
#[derive(Debug)]
struct TestClock {
    started: Instant,
    days_ahead: AtomicI64,
}

impl Clock for TestClock {
    fn now(&self) -> Timestamp {
        let ahead = self.days_ahead.load(Ordering::Relaxed) * 86_400;
        Timestamp::from_seconds(1_800_000_000 + ahead) + self.started.elapsed()
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(0) + self.started.elapsed()
    }
}

impl TestNode {
    pub(super) async fn start(refuses_messages: bool) -> Self {
        let clock = Arc::new(TestClock {
            started: Instant::now(),
            days_ahead: AtomicI64::new(0),
        });
        let channel = Channel {
            simulator: SimulatorFactory::new(clock.clone(), Tasks::new(), 1),
            clock: clock.clone(),
            refuses_messages,
        };
        let store = Arc::new(MemoryStore::new());
        let ports = EnginePorts {
            store: store.clone(),
            clock: clock.clone(),
            transports: vec![Arc::new(channel)],
            secrets: SecretKeys::parse(&SecretKeys::file_text([1; KEY_BYTES])).unwrap(),
            cluster_access: ClusterAccess::alone(),
            seed: 1,
        };
        let engine = Engine::start(ports).await.unwrap();
        let directory = engine.directory();
        let first = directory.plan_bootstrap().await.unwrap().unwrap();
        assert!(directory.apply_bootstrap(&first).await.unwrap());
        let instances = directory.instances(first.account.id, None, 1).await;
        Self {
            api: zajil_api::integration_router(ApiState::new(engine.clone(), ApiConfig::default())),
            instance: instances.unwrap().remove(0),
            key: first.key_text.reveal().to_owned(),
            requests: AtomicU64::new(0),
            engine,
            store,
            clock,
        }
    }

    /// Returns the same node as a second account sees it.
    pub(super) async fn add_account(&self) -> Self {
        let directory = self.engine.directory();
        let account = directory.create_account("Second").await.unwrap().id;
        let instance = NewInstance {
            name: self.instance.name.clone(),
            transport: self.instance.transport,
            settings: self.instance.settings.clone(),
            secrets: Default::default(),
            pace: self.instance.pace.clone(),
            queue_while_disconnected: false,
        };
        let key = NewKey {
            user: None,
            name: "Second".to_owned(),
            permissions: Permission::ALL.into(),
            rate_limit: 10_000,
            expires_at: None,
            allowed_ips: Vec::new(),
            allowed_instances: BTreeSet::new(),
        };
        let (_, secret) = directory.create_key(account, key).await.unwrap();
        Self {
            engine: self.engine.clone(),
            store: self.store.clone(),
            instance: directory.create_instance(account, instance).await.unwrap(),
            clock: self.clock.clone(),
            api: self.api.clone(),
            key: secret.reveal().to_owned(),
            requests: AtomicU64::new(0),
        }
    }

    /// Runs the retention of messages, and returns the number of weeks that it has deleted.
    pub(super) async fn delete_messages_after(&self, days: i64) -> u32 {
        self.clock.days_ahead.store(days, Ordering::Relaxed);
        let now = self.clock.now();
        self.engine
            .reports()
            .keep_totals(now - RETENTION)
            .await
            .unwrap();
        self.store.apply_retention(now, RETENTION).await.unwrap()
    }

    pub(super) fn rows(&self) -> Vec<Row> {
        self.store.all_rows().unwrap()
    }

    pub(super) fn keys(&self) -> BTreeSet<RowKey> {
        self.rows().into_iter().map(|row| row.key).collect()
    }

    /// Stores a message that a person has just written. `message` has its kind and its content.
    pub(super) async fn receive(&self, person: Person, mut message: Value) {
        message["channel_id"] = json!(format!("from {}", person.number));
        message["sender"] = json!({"phone": person.number, "user": person.user_id});
        message["at"] = json!(self.clock.now());
        let events = vec![TransportEvent::Inbound(
            serde_json::from_value(message).unwrap(),
        )];
        let stored = self.engine.callbacks().store(&self.instance, events);
        Box::pin(stored).await.unwrap();
    }

    /// The webhook is disabled, so its events are stored but never posted.
    pub(super) async fn add_webhook_for_all_changes(&self) {
        let config = EgressConfig {
            allow_networks: vec!["127.0.0.1".parse().unwrap()],
            own_listeners: Vec::new(),
        };
        self.engine.webhooks().start(EndpointPorts {
            client: Arc::new(Egress::new(config, Arc::new(SystemResolver::default())).unwrap()),
            format: Arc::new(ApiEventFormat::new("http://api.test".to_owned())),
            max_in_flight: 1,
            polling: Default::default(),
        });
        let webhook = json!({
            "url": "http://127.0.0.1:9/hook", "format": "meta", "all_changes": true,
            "enabled": false,
        });
        self.post("/webhooks", &webhook).await;
    }

    /// Posts JSON, and returns the `data` of the response.
    pub(super) async fn post(&self, path: &str, body: &Value) -> Value {
        let mut request = self
            .request("POST", path)
            .header("content-type", "application/json");
        if path == "/messages/send" {
            // The response is then stored, with the number and the text.
            request = request.header(
                "idempotency-key",
                self.requests.fetch_add(1, Ordering::Relaxed),
            );
        }
        let body = if body.is_null() {
            String::new()
        } else {
            body.to_string()
        };
        let response = self.call(request, body).await;
        serde_json::from_str::<Value>(&response).unwrap()["data"].take()
    }

    pub(super) async fn upload(&self, path: &str, list: String) {
        self.call(
            self.request("POST", path)
                .header("content-type", "text/csv"),
            list,
        )
        .await;
    }

    pub(super) async fn export(&self, person: Person) -> String {
        let path = format!("/people/{}/export", person.number);
        self.call(self.request("GET", &path), String::new()).await
    }

    /// Erases a person, and also runs the part that follows in the background.
    pub(super) async fn erase(&self, person: Person) {
        let path = format!("/people/{}", person.number);
        self.call(self.request("DELETE", &path), String::new())
            .await;
        self.engine.people().finish_erasures().await.unwrap();
    }

    pub(super) async fn sweep_after(&self, days: i64) {
        self.clock.days_ahead.store(days, Ordering::Relaxed);
        let swept = self.engine.run_retention_sweep(self.clock.now(), RETENTION);
        Box::pin(swept).await.unwrap();
    }

    fn request(&self, method: &str, path: &str) -> http::request::Builder {
        let request = Request::builder()
            .method(method)
            .uri(format!("/integration/v1{path}"));
        request.header("x-api-key", &self.key)
    }

    /// Returns the body of the response, which must be a success.
    async fn call(&self, request: http::request::Builder, body: String) -> String {
        let request = request.body(Body::from(body)).unwrap();
        let response = Box::pin(self.api.clone().oneshot(request)).await.unwrap();
        let (status, body) = (response.status(), response.into_body());
        let body = String::from_utf8(to_bytes(body, 1 << 20).await.unwrap().to_vec()).unwrap();
        assert!(status.is_success(), "{status}: {body}");
        body
    }
}
