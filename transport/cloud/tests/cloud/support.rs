//! Local HTTP server in place of Meta, and a client that connects to it. The tests do not use the
//! Graph API simulator, because each test determines the time and the bytes of the responses.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, AtomicUsize, Ordering};
use std::time::Duration;

use http::{HeaderMap, Method, Request, Response};
use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::sync::{Mutex, Notify, mpsc, oneshot};
use zajil_cloud::{CloudConfig, CloudFactory, ConfigError, KIND};
use zajil_egress::{Egress, EgressConfig, SystemResolver};
use zajil_model::id::{AccountId, Epoch, InstanceId, MessageId, RequestId};
use zajil_model::instance::TransportSettings;
use zajil_model::message::{Chunk, Message, MessageRef, OnAmbiguous, Payload, Purpose, Queue};
use zajil_model::opt_outs::suppression::{MarkOverride, Suppressions};
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_tasks::Tasks;
use zajil_transport::polling::PollingThreads;
use zajil_transport::{
    EventBatch, EventSink, MediaIds, NoMedia, Outbound, Secrets, Transport, TransportEvent,
    TransportFactory, TransportSpec,
};

pub(crate) const ACCOUNT: &str = "700000000000001";
pub(crate) const NUMBER: &str = "100000000000001";
pub(crate) const TOKEN: &str = "token-of-a-test";
pub(crate) const SECRET: &str = "secret-of-a-test";
pub(crate) const ACCEPTED: &str = r#"{"messages": [{"id": "wamid.HBgM"}]}"#;

/// Time after which a test fails. Some tests pause Tokio's clock, which then jumps to the next
/// timeout. So this time must be longer than the time limits that the tests wait for.
const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// A clock that moves only when a test advances it.
#[derive(Debug, Default)]
pub(crate) struct TestClock(AtomicI64);

impl TestClock {
    pub(crate) fn advance(&self, time: Duration) {
        self.0.fetch_add(time.as_micros() as i64, Ordering::Relaxed);
    }
}

impl Clock for TestClock {
    fn now(&self) -> Timestamp {
        Timestamp::from_micros(1_800_000_000_000_000 + self.0.load(Ordering::Relaxed))
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(1_000 * (1 + self.0.load(Ordering::Relaxed) as u64))
    }
}

/// A request that waits for its response. Dropping it closes the connection.
#[derive(Debug)]
pub(crate) struct Arrived {
    pub(crate) path: String,
    pub(crate) headers: HeaderMap,
    /// Body of the request; `Null` if the body is not JSON.
    pub(crate) body: Value,
    pub(crate) raw_body: Bytes,
    answer: oneshot::Sender<(u16, String)>,
}

impl Arrived {
    pub(crate) fn answer(self, status: u16, body: &str) {
        self.answer.send((status, body.to_owned())).unwrap();
    }

    pub(crate) fn accept(self) {
        self.answer(200, ACCEPTED);
    }

    pub(crate) fn text(&self) -> &str {
        self.body["text"]["body"].as_str().unwrap()
    }
}

/// Response to requests for the state of an access token. The server sends it automatically,
/// because instances may send such a request at any time.
#[derive(Debug, Default)]
pub(crate) struct TokenInfo {
    pub(crate) answer: parking_lot::Mutex<String>,
    pub(crate) was_read: Notify,
}

/// HTTP server in place of Meta. Each test writes the responses.
pub(crate) struct Server {
    pub(crate) url: String,
    pub(crate) connections: Arc<AtomicUsize>,
    pub(crate) token: Arc<TokenInfo>,
    sent: Mutex<mpsc::Receiver<Arrived>>,
    reads: Mutex<mpsc::Receiver<Arrived>>,
}

impl Server {
    pub(crate) async fn start() -> Self {
        Self::start_at("127.0.0.1:0".parse().unwrap()).await
    }

    pub(crate) async fn start_at(address: SocketAddr) -> Self {
        let listener = TcpListener::bind(address).await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let connections = Arc::new(AtomicUsize::new(0));
        let token = Arc::new(TokenInfo::default());
        let (sent_in, sent) = mpsc::channel(1_024);
        let (reads_in, reads) = mpsc::channel(1_024);
        let queues = (sent_in, reads_in);
        Tasks::new().spawn(serve(listener, connections.clone(), token.clone(), queues));
        Self {
            url,
            connections,
            token,
            sent: Mutex::new(sent),
            reads: Mutex::new(reads),
        }
    }

    /// Returns the next POST.
    pub(crate) async fn sent(&self) -> Arrived {
        next(&mut *self.sent.lock().await).await
    }

    /// Returns the next GET.
    pub(crate) async fn read(&self) -> Arrived {
        next(&mut *self.reads.lock().await).await
    }

    /// Whether a POST arrived that the test has not read.
    pub(crate) async fn has_sent(&self) -> bool {
        !self.sent.lock().await.is_empty()
    }

    /// Whether a GET arrived that the test has not read.
    pub(crate) async fn has_read(&self) -> bool {
        !self.reads.lock().await.is_empty()
    }
}

async fn next<T>(queue: &mut mpsc::Receiver<T>) -> T {
    let arrived = tokio::time::timeout(TEST_TIMEOUT, queue.recv()).await;
    arrived.expect("nothing arrived").unwrap()
}

async fn serve(
    listener: TcpListener,
    connections: Arc<AtomicUsize>,
    token: Arc<TokenInfo>,
    (sent, reads): (mpsc::Sender<Arrived>, mpsc::Sender<Arrived>),
) {
    let tasks = Tasks::new();
    while let Ok((stream, _)) = listener.accept().await {
        connections.fetch_add(1, Ordering::Relaxed);
        let (sent, reads, token) = (sent.clone(), reads.clone(), token.clone());
        let service = service_fn(move |request: Request<Incoming>| {
            let queue = if request.method() == Method::GET {
                reads.clone()
            } else {
                sent.clone()
            };
            respond(request, queue, token.clone())
        });
        let connection = http1::Builder::new().serve_connection(TokioIo::new(stream), service);
        tasks.spawn(async move { drop(connection.await) });
    }
}

async fn respond(
    request: Request<Incoming>,
    queue: mpsc::Sender<Arrived>,
    token: Arc<TokenInfo>,
) -> Result<Response<Full<Bytes>>, oneshot::error::RecvError> {
    let (head, body) = request.into_parts();
    if head.uri.path().ends_with("/debug_token") {
        token.was_read.notify_one();
        let answer = token.answer.lock().clone();
        return Ok(Response::new(Full::from(answer)));
    }
    let body = body.collect().await.map(|body| body.to_bytes());
    let raw_body = body.unwrap_or_default();
    let (answer, answered) = oneshot::channel();
    let arrived = Arrived {
        path: head.uri.to_string(),
        headers: head.headers,
        body: serde_json::from_slice(&raw_body).unwrap_or_default(),
        raw_body,
        answer,
    };
    drop(queue.send(arrived).await);
    let (status, body) = answered.await?;
    let response = Response::builder().status(status).body(Full::from(body));
    Ok(response.unwrap())
}

pub(crate) struct Events {
    batches: mpsc::Receiver<Vec<TransportEvent>>,
    read: VecDeque<TransportEvent>,
}

impl Events {
    /// Returns the next event that is not just a note about a message: Meta's id or explanation.
    pub(crate) async fn next(&mut self) -> TransportEvent {
        loop {
            let event = self.next_with_notes().await;
            if !is_note(&event) {
                return event;
            }
        }
    }

    pub(crate) async fn next_with_notes(&mut self) -> TransportEvent {
        while self.read.is_empty() {
            self.read.extend(next(&mut self.batches).await);
        }
        self.read.pop_front().unwrap()
    }
}

pub(crate) const fn is_note(event: &TransportEvent) -> bool {
    matches!(
        event,
        TransportEvent::Named { .. }
            | TransportEvent::Identified { .. }
            | TransportEvent::Explained { .. }
    )
}

/// A Cloud API client and its clock.
pub(crate) struct TestClient {
    pub(crate) factory: CloudFactory,
    pub(crate) clock: Arc<TestClock>,
    /// Media ids for instances that are opened later.
    pub(crate) media: Arc<dyn MediaIds>,
}

impl TestClient {
    pub(crate) fn new(url: &str) -> Self {
        let config = CloudConfig {
            base_url: url.to_owned(),
            ..CloudConfig::default()
        };
        Self::with(config).unwrap()
    }

    pub(crate) fn with(config: CloudConfig) -> Result<Self, ConfigError> {
        let clock = Arc::new(TestClock::default());
        let egress = Egress::new(EgressConfig::default(), Arc::new(SystemResolver::default()));
        let (tasks, polling) = (Tasks::new(), PollingThreads::default());
        let factory = CloudFactory::new(config, clock.clone(), tasks, polling, egress.unwrap());
        Ok(Self {
            factory: factory?,
            clock,
            media: Arc::new(NoMedia),
        })
    }

    /// Opens an instance for a number.
    pub(crate) async fn open(&self, number: &str) -> (Arc<dyn Transport>, Events) {
        self.open_in(1, settings(number)).await
    }

    /// Opens an instance of an account of Zajil.
    pub(crate) async fn open_in(
        &self,
        account: u64,
        settings: TransportSettings,
    ) -> (Arc<dyn Transport>, Events) {
        let (sender, batches) = mpsc::channel(1_024);
        let sink = EventSink::new(move |batch: EventBatch| {
            drop(sender.try_send(batch.events));
        });
        let spec = TransportSpec {
            device: None,
            instance: InstanceId::new(7).unwrap(),
            account: AccountId::new(account).unwrap(),
            epoch: Epoch::default(),
            kind: KIND,
            settings,
            secrets: secrets(),
            phone: None,
            media: self.media.clone(),
            message_ids: None,
            templates: None,
        };
        let transport = self.factory.open(spec, sink).await.unwrap();
        let read = VecDeque::new();
        (transport, Events { batches, read })
    }
}

pub(crate) fn settings(number: &str) -> TransportSettings {
    TransportSettings::default()
        .with("phone_number_id", number)
        .with("waba_id", ACCOUNT)
        .with("app_id", "900000000000001")
}

pub(crate) fn secrets() -> Secrets {
    let mut secrets = Secrets::default();
    secrets.set("access_token", TOKEN);
    secrets.set("app_secret", SECRET);
    secrets.set("verify_token", "verify-me");
    secrets
}

/// Returns a text message whose WhatsApp id is derived from `id`.
pub(crate) fn frame(id: u32, text: &str) -> Outbound {
    frame_with(id, Payload::Text(text.into()))
}

/// Returns a message of any kind whose WhatsApp id is derived from `id`.
pub(crate) fn frame_with(id: u32, payload: Payload) -> Outbound {
    let recipient: zajil_model::people::address::Address = "+966501234567".parse().unwrap();
    let message = Message {
        recipient: recipient.clone(),
        payload,
        send_at: None,
        ttl_seconds: 60,
        client_ref: None,
        copied_from: None,
        on_ambiguous: OnAmbiguous::Unknown,
        purpose: None,
        reply_to: None,
        list_position: None,
        origin_at: None,
        copy_of: None,
        extra_fields: None,
        is_login_code: false,
        last_seen: None,
        has_token: false,
    };
    let chunk = Chunk {
        account: AccountId::new(1).unwrap(),
        instance: InstanceId::new(7).unwrap(),
        queue: Queue::Normal,
        first: MessageId::new(u64::from(id)).unwrap(),
        created_at: Timestamp::default(),
        bulk: None,
        request: RequestId(1),
        messages: vec![message],
    };
    let message = MessageRef::new(Arc::new(chunk), 0).unwrap();
    let cleared =
        Suppressions::new().clear(&recipient, Purpose::Service, MarkOverride::NONE, message);
    Outbound {
        wa_id: wa_id(id),
        attempt: 1,
        is_trial: false,
        purpose: Purpose::Service,
        reviewed: None,
        message: cleared.unwrap(),
    }
}

pub(crate) fn wa_id(id: u32) -> zajil_model::message::wa_id::WaId {
    format!("3EB0{id:018X}").parse().unwrap()
}
