//! Test environment: starts a Graph API simulator and a callback receiver, with a client for both.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, UNIX_EPOCH};

use axum::Router;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::{HeaderMap, Method, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioExecutor;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use zajil_graph_simulator::credentials::{ACCESS_TOKEN, WABA_ID, phone_number_id};
use zajil_graph_simulator::{
    GraphConfig, GraphScript, GraphServer, LedgerLine, Limits, StatusTimes, Wait, read_ledger,
};
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_tasks::Tasks;

/// Time after which a test fails.
const TEST_TIMEOUT: Duration = Duration::from_secs(30);

/// The real time plus the time that a test has added.
#[derive(Debug)]
pub(crate) struct TestClock {
    start: Instant,
    added: AtomicU64,
}

impl TestClock {
    #[expect(clippy::disallowed_methods, reason = "the clock of the tests")]
    fn new() -> Self {
        Self {
            start: Instant::now(),
            added: AtomicU64::new(0),
        }
    }

    pub(crate) fn advance(&self, by: Duration) {
        self.added.fetch_add(by.as_nanos() as u64, Ordering::SeqCst);
    }
}

impl Clock for TestClock {
    #[expect(clippy::disallowed_methods, reason = "the clock of the tests")]
    fn now(&self) -> Timestamp {
        let since = std::time::SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap();
        let added = Duration::from_nanos(self.added.load(Ordering::SeqCst));
        Timestamp::from_micros(since.as_micros() as i64) + added
    }

    fn mono(&self) -> Mono {
        let added = self.added.load(Ordering::SeqCst);
        Mono::from_nanos(self.start.elapsed().as_nanos() as u64 + added)
    }
}

/// A callback as it was received.
pub(crate) struct Callback {
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

impl Callback {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap()
    }
}

/// HTTP statuses for the next responses of the receiver. After them, it responds with 200.
type Refusals = Arc<Mutex<VecDeque<StatusCode>>>;

pub(crate) struct Graph {
    pub(crate) url: String,
    pub(crate) clock: Arc<TestClock>,
    pub(crate) refusals: Refusals,
    /// URL of the callback receiver.
    pub(crate) receiver: String,
    callbacks: mpsc::Receiver<Callback>,
    updates: VecDeque<(String, Value)>,
    client: Client<HttpConnector, Full<Bytes>>,
    folder: TempDir,
    stop: CancellationToken,
    tasks: Tasks,
}

impl Graph {
    /// Starts a simulator without limits, whose callbacks arrive immediately.
    pub(crate) async fn start() -> Self {
        Self::with_script(quick()).await
    }

    pub(crate) async fn with_script(script: GraphScript) -> Self {
        let config = GraphConfig {
            script,
            ..GraphConfig::default()
        };
        Self::with_config(config).await
    }

    pub(crate) async fn with_config(config: GraphConfig) -> Self {
        let (tasks, stop) = (Tasks::new(), CancellationToken::new());
        let (sender, callbacks) = mpsc::channel(100_000);
        let refusals = Refusals::default();
        let receiver = receive(&tasks, &stop, sender, refusals.clone()).await;
        let folder = TempDir::new().unwrap();
        let config = GraphConfig {
            ledger: folder.path().join("ledger.ndjson"),
            webhook: Some(receiver.clone()),
            ..config
        };
        let clock = Arc::new(TestClock::new());
        let server = GraphServer::bind(config, clock.clone()).await.unwrap();
        let url = format!("http://{}", server.address());
        let serving = server.serve(stop.clone());
        tasks.spawn(async move { serving.await.unwrap() });
        Self {
            url,
            clock,
            refusals,
            receiver,
            callbacks,
            updates: VecDeque::new(),
            client: Client::builder(TokioExecutor::new()).build_http(),
            folder,
            stop,
            tasks,
        }
    }

    pub(crate) async fn call(
        &self,
        method: Method,
        path: &str,
        body: Value,
    ) -> (StatusCode, Value) {
        let (status, _, body) = self
            .call_as(ACCESS_TOKEN, method, path, body)
            .await
            .unwrap();
        (status, body)
    }

    /// Sends a request with a token. Returns `None` if the connection closes without a response.
    pub(crate) fn call_as(
        &self,
        token: &str,
        method: Method,
        path: &str,
        body: Value,
    ) -> impl Future<Output = Option<(StatusCode, HeaderMap, Value)>> + use<> {
        let body = if body.is_null() {
            String::new()
        } else {
            body.to_string()
        };
        let request = http::Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.url))
            .header("authorization", format!("Bearer {token}"))
            .body(Full::from(body))
            .unwrap();
        let response = self.client.request(request);
        async move {
            let (parts, body) = response.await.ok()?.into_parts();
            let body = body.collect().await.unwrap().to_bytes();
            let body = serde_json::from_slice(&body).unwrap();
            Some((parts.status, parts.headers, body))
        }
    }

    /// Uploads a file through the first number.
    pub(crate) async fn upload(&self, mime_type: &str, file: &str) -> (StatusCode, Value) {
        let form = format!(
            "--b\r\nContent-Disposition: form-data; name=\"messaging_product\"\r\n\r\nwhatsapp\r\n\
             --b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\
             Content-Type: {mime_type}\r\n\r\n{file}\r\n--b--\r\n"
        );
        let path = format!("/v25.0/{}/media", phone_number_id(0));
        let request = http::Request::post(format!("{}{path}", self.url))
            .header("content-type", "multipart/form-data; boundary=b")
            .body(Full::from(form));
        let (status, answer) = self.fetch(request.unwrap()).await;
        (status, serde_json::from_slice(&answer).unwrap())
    }

    /// Downloads a file from its address.
    pub(crate) async fn download(&self, url: &str) -> (StatusCode, Bytes) {
        let request = http::Request::get(url).header("user-agent", "test");
        self.fetch(request.body(Full::default()).unwrap()).await
    }

    async fn fetch(&self, mut request: http::Request<Full<Bytes>>) -> (StatusCode, Bytes) {
        let token = format!("Bearer {ACCESS_TOKEN}").parse().unwrap();
        request.headers_mut().insert("authorization", token);
        let response = self.client.request(request).await.unwrap();
        let status = response.status();
        let body = response.into_body().collect().await.unwrap();
        (status, body.to_bytes())
    }

    pub(crate) async fn send(&self, message: Value) -> (StatusCode, Value) {
        let path = format!("/v25.0/{}/messages", phone_number_id(0));
        self.call(Method::POST, &path, message).await
    }

    pub(crate) async fn control(&self, method: Method, route: &str, body: Value) -> Value {
        let (status, answer) = self
            .call(method, &format!("/simulator/{route}"), body)
            .await;
        assert_eq!(status, StatusCode::OK, "{answer}");
        answer
    }

    pub(crate) async fn set_faults(&self, faults: Value) {
        self.control(Method::PUT, "faults", faults).await;
    }

    pub(crate) async fn webhook(&mut self) -> Callback {
        let next = tokio::time::timeout(TEST_TIMEOUT, self.callbacks.recv());
        next.await.expect("a webhook in time").unwrap()
    }

    /// Returns a callback if one has already arrived.
    pub(crate) fn callback_now(&mut self) -> Option<Callback> {
        self.callbacks.try_recv().ok()
    }

    /// Returns field and value of the next change, across callbacks.
    pub(crate) async fn change(&mut self) -> (String, Value) {
        while self.updates.is_empty() {
            let body = self.webhook().await.json();
            assert_eq!(body["object"], "whatsapp_business_account");
            for entry in body["entry"].as_array().unwrap() {
                assert_eq!(entry["id"], WABA_ID);
                for change in entry["changes"].as_array().unwrap() {
                    let field = change["field"].as_str().unwrap().to_owned();
                    self.updates.push_back((field, change["value"].clone()));
                }
            }
        }
        self.updates.pop_front().unwrap()
    }

    /// Returns at least `count` statuses.
    pub(crate) async fn statuses(&mut self, count: usize) -> Vec<Value> {
        let mut statuses = Vec::new();
        while statuses.len() < count {
            let (field, value) = self.change().await;
            assert_eq!(field, "messages");
            statuses.extend(value["statuses"].as_array().unwrap().iter().cloned());
        }
        statuses
    }

    pub(crate) fn ledger(&self) -> Vec<LedgerLine> {
        let lines = read_ledger(&self.ledger_path()).unwrap();
        lines.map(Result::unwrap).collect()
    }

    pub(crate) fn ledger_path(&self) -> PathBuf {
        self.folder.path().join("ledger.ndjson")
    }

    pub(crate) async fn stop(self) {
        self.stop.cancel();
        self.tasks.close();
        self.tasks.wait().await;
    }
}

async fn receive(
    tasks: &Tasks,
    stop: &CancellationToken,
    sender: mpsc::Sender<Callback>,
    refusals: Refusals,
) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let router = Router::new()
        .fallback(answer)
        .with_state((sender, refusals));
    let stopped = stop.clone().cancelled_owned();
    tasks.spawn(async move {
        tokio::select! {
            served = axum::serve(listener, router).into_future() => served.unwrap(),
            () = stopped => {}
        }
    });
    url
}

/// Responds like a node: verifies challenges, and accepts callbacks after the queued refusals.
async fn answer(
    State((sender, refusals)): State<(mpsc::Sender<Callback>, Refusals)>,
    request: Request,
) -> Response {
    if request.method() == Method::GET {
        let query = request.uri().query().unwrap_or_default().to_owned();
        let value = |name: &str| {
            let pair = query.split('&').find_map(|pair| pair.strip_prefix(name));
            pair.unwrap_or_default().to_owned()
        };
        return if value("hub.verify_token=") == "simulated-verify-token" {
            value("hub.challenge=").into_response()
        } else {
            StatusCode::FORBIDDEN.into_response()
        };
    }
    let (parts, body) = request.into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    let refusal = refusals.lock().pop_front();
    let headers = parts.headers;
    sender.send(Callback { headers, body }).await.unwrap();
    refusal.unwrap_or(StatusCode::OK).into_response()
}

/// Polls a condition until it holds.
pub(crate) async fn eventually(condition: impl AsyncFn() -> bool) {
    let polling = async {
        while !condition().await {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, polling)
        .await
        .expect("the condition in time");
}

/// Returns a script without limits, whose statuses arrive immediately and in order.
pub(crate) fn quick() -> GraphScript {
    GraphScript {
        outage: None,
        cost: None,
        record_bodies: false,
        limits: Limits {
            per_second: 1_000_000,
            pair_burst: 1_000_000,
            window: false,
            ..Limits::default()
        },
        statuses: StatusTimes {
            sent: Wait::between(0, 0),
            delivered: Wait::between(1, 1),
            read: Wait::between(1, 1),
            read_share: 1.0,
        },
        faults: Vec::new(),
    }
}

pub(crate) fn text(to: &str) -> Value {
    json!({
        "messaging_product": "whatsapp",
        "to": to,
        "type": "text",
        "text": {"body": "Your table is ready"},
        "biz_opaque_callback_data": "order-17",
    })
}
