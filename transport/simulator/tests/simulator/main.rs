//! Tests of the simulated WhatsApp: its TCP server over real sockets, and the simulator that runs
//! inside a node.
#![expect(clippy::unwrap_used, reason = "a test stops where it fails")]

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use zajil_model::id::{AccountId, Epoch, InstanceId, MessageId, RequestId};
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::message::wa_id::WaIdKey;
use zajil_model::message::{Chunk, Message, MessageRef, OnAmbiguous, Payload, Purpose, Queue};
use zajil_model::opt_outs::suppression::{MarkOverride, Suppressions};
use zajil_model::people::address::Address;
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_simulator::ledger::{LedgerLine, read_ledger};
use zajil_simulator::script::INSTANT_SCRIPT;
use zajil_simulator::server::{Server, ServerConfig};
use zajil_simulator::{Script, SimulatorFactory};
use zajil_tasks::Tasks;
use zajil_transport::{
    EventSink, NoMedia, Outbound, Secrets, SessionEvent, StopMode, Transport, TransportEvent,
    TransportFactory, TransportSpec,
};

#[derive(Debug)]
struct RealClock(Instant);

impl RealClock {
    #[expect(clippy::disallowed_methods, reason = "real sockets need real time")]
    fn shared() -> Arc<dyn Clock> {
        Arc::new(Self(Instant::now()))
    }
}

impl Clock for RealClock {
    #[expect(clippy::disallowed_methods, reason = "real sockets need real time")]
    fn now(&self) -> Timestamp {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        Timestamp::from_micros(since.as_micros() as i64)
    }

    fn mono(&self) -> Mono {
        Mono::from_nanos(self.0.elapsed().as_nanos() as u64)
    }
}

fn frames(instance: InstanceId, first: u64, count: u64) -> Vec<Outbound> {
    let recipient = Address::parse("+966501234567").unwrap();
    let message = Message {
        recipient: recipient.clone(),
        payload: Payload::Text("hello".into()),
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
    let chunk = Arc::new(Chunk {
        account: AccountId::new(1).unwrap(),
        instance,
        queue: Queue::Normal,
        first: MessageId::new(1 << 20).unwrap().plus(first),
        created_at: Timestamp::from_seconds(1_800_000_000),
        bulk: None,
        request: RequestId(1),
        messages: vec![message; count as usize],
    });
    let key = WaIdKey::new([7; 32]);
    let outbound = |index| {
        let message = MessageRef::new(chunk.clone(), index).unwrap();
        let wa_id = key.wa_id(message.id());
        let message =
            Suppressions::new().clear(&recipient, Purpose::Service, MarkOverride::NONE, message);
        let message = message.unwrap();
        Outbound {
            wa_id,
            attempt: 1,
            is_trial: false,
            purpose: Purpose::Service,
            reviewed: None,
            message,
        }
    };
    (0..count as u32).map(outbound).collect()
}

/// An open instance and its events.
struct TestInstance {
    transport: Arc<dyn Transport>,
    events: mpsc::Receiver<TransportEvent>,
}

impl TestInstance {
    async fn open(factory: &SimulatorFactory, number: u64, settings: TransportSettings) -> Self {
        let (sender, events) = mpsc::channel(100_000);
        let sink = EventSink::new(move |batch| {
            for event in batch.events {
                sender.try_send(event).unwrap();
            }
        });
        let spec = TransportSpec {
            device: None,
            instance: InstanceId::new(number).unwrap(),
            account: AccountId::new(1).unwrap(),
            epoch: Epoch(1),
            kind: TransportKind::SIMULATOR,
            settings,
            secrets: Secrets::default(),
            phone: None,
            media: Arc::new(NoMedia),
            message_ids: None,
            templates: None,
        };
        let transport = factory.open(spec, sink).await.unwrap();
        Self { transport, events }
    }

    async fn next(&mut self) -> TransportEvent {
        tokio::time::timeout(Duration::from_secs(10), self.events.recv())
            .await
            .unwrap()
            .unwrap()
    }

    async fn online(&mut self) {
        while !matches!(
            self.next().await,
            TransportEvent::Session(SessionEvent::Online { .. })
        ) {}
    }

    async fn acks(&mut self, count: usize) {
        for _ in 0..count {
            let event = self.next().await;
            assert!(matches!(event, TransportEvent::Acked { .. }), "{event:?}");
        }
    }
}

/// A simulator server that runs in the test process.
struct TestServer {
    address: std::net::SocketAddr,
    stop: CancellationToken,
    serving: zajil_tasks::Task<()>,
}

impl TestServer {
    async fn start(listen: &str, ledger: &Path, script: &str) -> Self {
        let config = ServerConfig {
            listen: listen.parse().unwrap(),
            ledger: ledger.to_owned(),
            script: Script::parse(script).unwrap(),
            seed: 1,
        };
        let server = Server::bind(config, RealClock::shared()).await.unwrap();
        let (address, stop) = (server.address(), CancellationToken::new());
        let shutdown = stop.clone();
        let tasks = Tasks::new();
        let serving = tasks.spawn(async move { server.serve(shutdown).await.unwrap() });
        Self {
            address,
            stop,
            serving,
        }
    }

    async fn end(self) {
        self.stop.cancel();
        tokio::time::timeout(Duration::from_secs(10), self.serving)
            .await
            .unwrap()
            .unwrap();
    }

    fn settings(&self) -> TransportSettings {
        TransportSettings::default().with("address", self.address.to_string())
    }
}

fn factory() -> (SimulatorFactory, Tasks) {
    let tasks = Tasks::new();
    (
        SimulatorFactory::new(RealClock::shared(), tasks.clone(), 1),
        tasks,
    )
}

fn ledger(path: &Path) -> Vec<LedgerLine> {
    read_ledger(path).unwrap().map(Result::unwrap).collect()
}

fn temporary_ledger() -> (tempfile::TempDir, PathBuf) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("ledger.ndjson");
    (folder, path)
}

#[tokio::test]
async fn acked_frames_are_in_the_ledger() {
    let (_folder, path) = temporary_ledger();
    let server = TestServer::start("127.0.0.1:0", &path, INSTANT_SCRIPT).await;
    let (factory, _tasks) = factory();
    let mut instance = TestInstance::open(&factory, 5, server.settings()).await;
    instance.online().await;
    let sent = frames(InstanceId::new(5).unwrap(), 0, 3_000);
    let ids: Vec<_> = sent.iter().map(|frame| frame.wa_id).collect();

    assert!(instance.transport.submit(sent).is_empty());
    instance.acks(1).await;

    assert!(
        !ledger(&path).is_empty(),
        "the ack came before the ledger line"
    );
    instance.acks(2_999).await;
    let lines = ledger(&path);
    assert_eq!(lines.iter().map(|line| line.id).collect::<Vec<_>>(), ids);
    for line in lines {
        assert_eq!(
            (line.instance.get(), line.attempt, line.shown),
            (5, 1, true)
        );
        assert_eq!(line.recipient.to_string(), "+966501234567");
        assert!(line.submitted_at.as_micros() > 0 && line.received_at >= line.submitted_at);
    }
    server.end().await;
}

#[tokio::test]
async fn stop_waits_for_the_receipts_that_are_on_their_way() {
    let (_folder, path) = temporary_ledger();
    let at_once = r#"{"probability": 1, "min_ms": 0, "max_ms": 0}"#;
    let script = format!(
        r#"{{"latency": {{"min_ms": 0, "max_ms": 0}},
            "receipts": {{"received": {at_once}, "read": {at_once}}}}}"#
    );
    let server = TestServer::start("127.0.0.1:0", &path, &script).await;
    let (factory, _tasks) = factory();
    let mut instance = TestInstance::open(&factory, 5, server.settings()).await;
    instance.online().await;

    // The test has one thread, so the simulator reads the frames only after the stop has begun.
    // Each submission gets its own batch of events, and they are more than a sink holds.
    for number in 0..200 {
        let sent = frames(InstanceId::new(5).unwrap(), number, 1);
        assert!(instance.transport.submit(sent).is_empty());
    }
    instance.transport.stop(StopMode::Drain).await;

    let events = Vec::from_iter(std::iter::from_fn(|| instance.events.try_recv().ok()));
    let is_read = |event: &&TransportEvent| matches!(event, TransportEvent::Read { .. });
    let read = events.iter().filter(is_read).count();
    assert_eq!((read, events.len()), (200, 600));
    server.end().await;
}

#[tokio::test]
async fn engine_reconnects_to_restarted_simulator() {
    let (_folder, path) = temporary_ledger();
    let silent = r#"{"missing_acks": {"probability": 1}, "receipts": null}"#;
    let first = TestServer::start("127.0.0.1:0", &path, silent).await;
    let address = first.address.to_string();
    let (factory, _tasks) = factory();
    let mut instance = TestInstance::open(&factory, 5, first.settings()).await;
    instance.online().await;
    let sent = frames(InstanceId::new(5).unwrap(), 0, 1);
    let id = sent[0].wa_id;
    assert!(instance.transport.submit(sent.clone()).is_empty());
    while ledger(&path).is_empty() {
        tokio::task::yield_now().await;
    }

    first.end().await;

    let TransportEvent::Ambiguous { wa_id, .. } = instance.next().await else {
        panic!("ambiguous")
    };
    assert_eq!(wa_id, id);
    let offline = instance.next().await;
    assert!(
        matches!(
            offline,
            TransportEvent::Session(SessionEvent::Offline { .. })
        ),
        "{offline:?}"
    );
    assert_eq!(
        instance.transport.submit(sent.clone()).len(),
        1,
        "accepted while offline"
    );
    let second = TestServer::start(&address, &path, INSTANT_SCRIPT).await;
    instance.online().await;
    assert!(instance.transport.submit(sent).is_empty());
    instance.acks(1).await;
    second.end().await;
}

#[tokio::test]
async fn thousand_instances_share_one_connection_until_the_last_closes() {
    let (_folder, path) = temporary_ledger();
    let server = TestServer::start("127.0.0.1:0", &path, INSTANT_SCRIPT).await;
    let (factory, tasks) = factory();
    let mut instances = Vec::new();
    for number in 1..=1_000 {
        instances.push(TestInstance::open(&factory, number, server.settings()).await);
    }
    for (number, instance) in (1..).zip(&mut instances) {
        instance.online().await;
        let sent = frames(InstanceId::new(number).unwrap(), number, 1);
        assert!(instance.transport.submit(sent).is_empty());
    }
    for instance in &mut instances {
        instance.acks(1).await;
    }

    assert_eq!(ledger(&path).len(), 1_000);
    assert_eq!(tasks.len(), 1, "one task for the one connection");
    drop(instances);
    tasks.close();
    tokio::time::timeout(Duration::from_secs(10), tasks.wait())
        .await
        .unwrap();
    server.end().await;
}

#[tokio::test]
async fn invalid_peers_are_disconnected_and_others_served() {
    let (_folder, path) = temporary_ledger();
    let server = TestServer::start("127.0.0.1:0", &path, INSTANT_SCRIPT).await;
    let hello = |version: u16| {
        let body = [
            &[0x81, 0xA5][..],
            b"hello",
            &[0x81, 0xA7],
            b"version",
            &[0xCD],
            &version.to_be_bytes(),
        ]
        .concat();
        [&(body.len() as u32).to_be_bytes()[..], &body].concat()
    };
    let answer = async |bytes: Vec<u8>| {
        let mut stream = TcpStream::connect(server.address).await.unwrap();
        stream.write_all(&bytes).await.unwrap();
        let mut answer = Vec::new();
        // The server may close or reset the connection.
        let read = tokio::time::timeout(Duration::from_secs(5), stream.read_to_end(&mut answer));
        read.await.expect("the peer is dropped").ok();
        String::from_utf8_lossy(&answer).into_owned()
    };

    assert_eq!(answer(b"GET / HTTP/1.1\r\n\r\n".to_vec()).await, "");
    assert_eq!(answer(vec![0xFF; 4_096]).await, "");
    assert_eq!(answer(vec![0, 0, 0, 3, 1, 2, 3]).await, "");
    let refused = answer(hello(999)).await;
    assert!(refused.contains("speaks version 1, not 999"), "{refused}");
    let after_hello = [hello(1), vec![0, 0, 0, 1, 0xC1]].concat();
    assert!(answer(after_hello).await.contains("welcome"));

    let (factory, _tasks) = factory();
    TestInstance::open(&factory, 5, server.settings())
        .await
        .online()
        .await;
    server.end().await;
}

#[tokio::test]
async fn capabilities_follow_script_and_connected_simulator() {
    let (_folder, path) = temporary_ledger();
    let script = r#"{"idempotent": false}"#;
    let server = TestServer::start("127.0.0.1:0", &path, script).await;
    let (factory, _tasks) = factory();
    let local = |script: Option<&str>| {
        let settings = TransportSettings::default();
        script.map_or(settings.clone(), |script| settings.with("script", script))
    };

    let is_idempotent = |settings| factory.capabilities(&settings).idempotent_by_id;
    assert_eq!(is_idempotent(local(None)), Some(true));
    assert_eq!(is_idempotent(local(Some(script))), Some(false));
    assert_eq!(is_idempotent(server.settings()), None);
    TestInstance::open(&factory, 5, server.settings())
        .await
        .online()
        .await;
    assert_eq!(is_idempotent(server.settings()), Some(false));
    server.end().await;
}

#[tokio::test]
async fn ten_thousand_local_instances_need_no_task() {
    let (factory, tasks) = factory();
    let settings = TransportSettings::default().with("script", INSTANT_SCRIPT);
    let (sender, mut batches) = mpsc::channel(100_000);
    let mut transports = Vec::new();
    for number in 1..=10_000 {
        let sender = sender.clone();
        let sink = EventSink::new(move |batch| sender.try_send(batch.events).unwrap());
        let spec = TransportSpec {
            device: None,
            instance: InstanceId::new(number).unwrap(),
            account: AccountId::new(1).unwrap(),
            epoch: Epoch(1),
            kind: TransportKind::SIMULATOR,
            settings: settings.clone(),
            secrets: Secrets::default(),
            phone: None,
            media: Arc::new(NoMedia),
            message_ids: None,
            templates: None,
        };
        transports.push(factory.open(spec, sink).await.unwrap());
    }
    for transport in &transports {
        let sent = frames(InstanceId::new(1).unwrap(), 0, 5);
        assert!(transport.submit(sent).is_empty());
    }

    let (mut online, mut acks) = (0, 0);
    while let Ok(events) = batches.try_recv() {
        match events.len() {
            1 => online += 1,
            more => acks += more,
        }
    }
    assert_eq!((online, acks, tasks.len()), (10_000, 50_000, 0));
}

#[tokio::test]
async fn local_receipts_arrive_and_driver_ends_with_last_instance() {
    let (factory, tasks) = factory();
    let script = r#"{"receipts": {"received": {"probability": 1, "min_ms": 5, "max_ms": 10},
        "read": {"probability": 1, "min_ms": 5, "max_ms": 10}}}"#;
    let settings = TransportSettings::default().with("script", script);
    let mut instance = TestInstance::open(&factory, 5, settings).await;
    instance.online().await;

    assert!(
        instance
            .transport
            .submit(frames(InstanceId::new(5).unwrap(), 0, 1))
            .is_empty()
    );

    assert!(matches!(
        instance.next().await,
        TransportEvent::Acked { .. }
    ));
    assert!(matches!(
        instance.next().await,
        TransportEvent::Received { .. }
    ));
    assert!(matches!(instance.next().await, TransportEvent::Read { .. }));
    assert!(
        instance
            .transport
            .submit(frames(InstanceId::new(5).unwrap(), 9, 1))
            .is_empty()
    );
    instance.transport.stop(StopMode::Abort).await;
    assert!(matches!(
        instance.next().await,
        TransportEvent::Ambiguous { .. }
    ));
    tasks.close();
    tokio::time::timeout(Duration::from_secs(10), tasks.wait())
        .await
        .unwrap();
}

#[tokio::test]
async fn slow_instance_gets_all_events_and_delays_no_other() {
    let (factory, _tasks) = factory();
    let settings = TransportSettings::default().with("script", INSTANT_SCRIPT);
    let (sender, mut batches) = mpsc::channel(1_000);
    let spec = TransportSpec {
        device: None,
        instance: InstanceId::new(5).unwrap(),
        account: AccountId::new(1).unwrap(),
        epoch: Epoch(1),
        kind: TransportKind::SIMULATOR,
        settings: settings.clone(),
        secrets: Secrets::default(),
        phone: None,
        media: Arc::new(NoMedia),
        message_ids: None,
        templates: None,
    };
    let sink = EventSink::new(move |batch| sender.try_send(batch).unwrap());
    let slow = factory.open(spec, sink).await.unwrap();
    for first in 0..200 {
        assert!(
            slow.submit(frames(InstanceId::new(5).unwrap(), first, 1))
                .is_empty()
        );
    }
    let mut instance = TestInstance::open(&factory, 6, settings).await;
    instance.online().await;
    assert!(
        instance
            .transport
            .submit(frames(InstanceId::new(6).unwrap(), 0, 1))
            .is_empty()
    );
    instance.acks(1).await;

    let mut events = 0;
    while events < 201 {
        events += batches.recv().await.unwrap().events.len();
    }
    assert_eq!(events, 201);
}
