//! A linked phone on a test server, with the events that its transport has reported.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, UNIX_EPOCH};

use parking_lot::Mutex;
use serde_json::{Value, json};
use whatsapp_rust::wacore::time::{TimeProvider, set_time_provider};
use zajil_model::id::{AccountId, Epoch, InstanceId, MessageId, RequestId};
use zajil_model::instance::TransportSettings;
use zajil_model::instance::pairing::Pairing;
use zajil_model::message::refusal::Refusal;
use zajil_model::message::wa_id::WaId;
use zajil_model::message::{Chunk, Message, MessageRef, Purpose, Queue};
use zajil_model::opt_outs::suppression::{MarkOverride, Suppressions};
use zajil_model::people::address::Address;
use zajil_model::replies::inbound::InboundMessage;
use zajil_model::time::{Clock, Mono, Timestamp};
use zajil_tasks::Tasks;
use zajil_transport::{
    EventSink, NoMedia, Outbound, Secrets, SessionEvent, StopMode, Transport, TransportEvent,
    TransportFactory, TransportSpec,
};
use zajil_web::{KIND, WebConfig, WebFactory};
use zajil_web_server::{AccountKind, Delivered, Group, Incoming, Options, Report, TestServer};

use crate::memory::Memory;

pub(crate) const OWN: &str = "966500000001";
pub(crate) const ALI: &str = "966500000002";
pub(crate) const GROUP: &str = "120363000000000001@g.us";
pub(crate) const DAY: Duration = Duration::from_secs(24 * 3_600);

thread_local! {
    /// The library has one clock for the process, but each test has a thread of its own.
    static SKIPPED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

/// Waits for an event that matches a pattern, and takes it.
macro_rules! take {
    ($rig:expr, $pattern:pat $(if $guard:expr)? => $value:expr) => {
        $rig.take(stringify!($pattern), &|event| match event {
            $pattern $(if $guard)? => Some($value),
            _ => None,
        })
        .await
    };
}
pub(crate) use take;

pub(crate) struct Rig {
    pub(crate) server: TestServer,
    pub(crate) factory: WebFactory,
    pub(crate) device: Arc<Memory>,
    pub(crate) clock: Arc<SkippingClock>,
    pub(crate) settings: TransportSettings,
    pub(crate) events: Arc<Mutex<Vec<TransportEvent>>>,
    pub(crate) transport: Option<Arc<dyn Transport>>,
    ids: AtomicU64,
}

#[derive(Debug, Default)]
pub(crate) struct SkippingClock(pub(crate) Mutex<Duration>);

/// The wall clock of the library and of the server.
struct LibraryClock;

impl Rig {
    pub(crate) async fn unpaired(without_phones: bool) -> Self {
        // Only the first call in the process has an effect.
        set_time_provider(LibraryClock).ok();
        SKIPPED.take();
        let server = TestServer::start_with(Options {
            without_phones,
            ..Options::default()
        })
        .await
        .unwrap();
        let clock = Arc::<SkippingClock>::default();
        let config = WebConfig {
            url: Some(server.url()),
            ..WebConfig::default()
        };
        let factory = WebFactory::new(config, clock.clone(), Tasks::new()).unwrap();
        Self {
            server,
            factory,
            clock,
            device: Arc::default(),
            settings: TransportSettings::default(),
            events: Arc::default(),
            transport: None,
            ids: AtomicU64::new(1),
        }
    }

    pub(crate) async fn with_phones() -> Self {
        Self::unpaired(false).await.paired().await
    }

    pub(crate) async fn without_phones() -> Self {
        Self::unpaired(true).await.paired().await
    }

    async fn paired(mut self) -> Self {
        self.pair(AccountKind::Ordinary).await;
        self.settled().await;
        self
    }

    pub(crate) async fn pair(&mut self, kind: AccountKind) {
        let phone = address(OWN).phone().unwrap();
        assert_eq!(self.scan(kind).await, Pairing::Paired(phone));
        self.online().await;
        self.until(|report| report.has_keys).await;
    }

    /// Waits until the phones have done their work, and the device has acknowledged everything.
    pub(crate) async fn settled(&self) {
        self.server.catch_up().await;
        self.until(|report| report.unacked == 0).await;
    }

    pub(crate) async fn until(&self, condition: impl Fn(&Report) -> bool) -> Report {
        self.server.until(OWN, condition).await.unwrap()
    }

    /// Unix time.
    pub(crate) fn now(&self) -> u64 {
        self.clock.now().as_seconds() as u64
    }

    /// Moves the wall clocks of the transport, the library and the server, but no timer of tokio.
    pub(crate) fn skip(&self, time: Duration) {
        *self.clock.0.lock() += time;
        SKIPPED.set(SKIPPED.get() + time);
    }

    pub(crate) async fn scan(&mut self, kind: AccountKind) -> Pairing {
        self.open().await;
        loop {
            match take!(self, TransportEvent::Session(SessionEvent::Pairing(it)) => it) {
                Pairing::Waiting(code) => self.server.scan_as(&code.text, OWN, kind).unwrap(),
                end => return end,
            }
        }
    }

    /// Stops the transport, and opens another on what is durable.
    pub(crate) async fn open(&mut self) {
        if let Some(transport) = self.transport.take() {
            transport.stop(StopMode::Drain).await;
        }
        (self.device, self.events) = (Arc::new(self.device.after_crash()), Arc::default());
        let spec = TransportSpec {
            instance: InstanceId::new(1).unwrap(),
            account: AccountId::new(1).unwrap(),
            epoch: Epoch(1),
            kind: KIND,
            settings: self.settings.clone(),
            secrets: Secrets::default(),
            phone: None,
            media: Arc::new(NoMedia),
            message_ids: None,
            templates: None,
            device: Some(self.device.clone()),
        };
        let events = self.events.clone();
        let sink = EventSink::new(move |batch| events.lock().extend(batch.events));
        self.transport = Some(self.factory.open(spec, sink).await.unwrap());
    }

    pub(crate) async fn reopen(&mut self) {
        self.open().await;
        self.online().await;
    }

    pub(crate) fn transport(&self) -> &dyn Transport {
        self.transport.as_deref().unwrap()
    }

    pub(crate) async fn online(&self) {
        take!(self, TransportEvent::Session(SessionEvent::Online { .. }) => ());
    }

    pub(crate) async fn offline(&self) -> String {
        take!(self, TransportEvent::Session(SessionEvent::Offline { reason }) => reason)
    }

    pub(crate) async fn session_event(&self) -> SessionEvent {
        take!(self, TransportEvent::Session(event) => event)
    }

    pub(crate) async fn take<T>(
        &self,
        what: &str,
        read: &dyn Fn(TransportEvent) -> Option<T>,
    ) -> T {
        for _ in 0..6_000 {
            tokio::time::sleep(Duration::from_millis(5)).await;
            let mut events = self.events.lock();
            events.append(&mut self.device.0.lock().events);
            if let Some(at) = events
                .iter()
                .position(|event| read(event.clone()).is_some())
            {
                return read(events.remove(at)).unwrap();
            }
        }
        panic!("no {what} in {:?}", self.events.lock());
    }

    pub(crate) fn submit(&self, message: Message) -> WaId {
        let (id, to) = (self.ids.fetch_add(1, Relaxed), message.recipient.clone());
        let chunk = Chunk {
            account: AccountId::new(1).unwrap(),
            instance: InstanceId::new(1).unwrap(),
            queue: Queue::Normal,
            first: MessageId::new(id).unwrap(),
            created_at: self.clock.now(),
            bulk: None,
            request: RequestId(0),
            messages: vec![message],
        };
        let message = MessageRef::new(Arc::new(chunk), 0).unwrap();
        let message = Suppressions::new()
            .clear(&to, Purpose::Service, MarkOverride::NONE, message)
            .unwrap();
        let wa_id = format!("3EB0{id:018X}").parse().unwrap();
        assert!(
            self.transport()
                .submit(vec![Outbound {
                    wa_id,
                    attempt: 1,
                    is_trial: false,
                    purpose: Purpose::Service,
                    reviewed: None,
                    message
                }])
                .is_empty()
        );
        wa_id
    }

    pub(crate) async fn acked(&self, id: WaId) {
        take!(self, TransportEvent::Acked { wa_id, .. } if wa_id == id => ());
    }

    pub(crate) async fn refusal(&self, to: &str) -> (Refusal, u32) {
        self.submit(text(to));
        take!(self, TransportEvent::Refused { refusal, code, .. } => (refusal, code))
    }

    pub(crate) async fn deliver(&self, message: Message) -> Delivered {
        let id = self.submit(message);
        self.acked(id).await;
        self.server.delivered(&id.to_string()).await.unwrap()
    }

    pub(crate) async fn receive(&self, message: Incoming) -> InboundMessage {
        self.server.write(message).await.unwrap();
        take!(self, TransportEvent::Inbound(message) => *message)
    }

    pub(crate) fn set_group(&self, hidden: bool) {
        self.server.set_group(Group {
            id: GROUP.into(),
            name: "Team".into(),
            members: vec![OWN.into(), ALI.into()],
            announce: false,
            hidden,
        });
    }
}

impl TimeProvider for LibraryClock {
    fn now_millis(&self) -> i64 {
        (UNIX_EPOCH.elapsed().unwrap() + SKIPPED.get()).as_millis() as i64
    }
}

impl Clock for SkippingClock {
    fn now(&self) -> Timestamp {
        Timestamp::default() + UNIX_EPOCH.elapsed().unwrap() + *self.0.lock()
    }

    fn mono(&self) -> Mono {
        Mono::default() + self.now().since(Timestamp::default())
    }
}

pub(crate) fn address(text: &str) -> Address {
    let plus = if text.contains('@') { "" } else { "+" };
    format!("{plus}{text}").parse().unwrap()
}

pub(crate) fn hidden(number: &str) -> String {
    format!("{}@lid", zajil_web_server::hidden_id(number))
}

pub(crate) fn stranger(index: u32) -> String {
    format!("96651{index:07}")
}

pub(crate) fn message(to: &str, payload: &Value) -> Message {
    serde_json::from_value(json!({ "to": address(to), "p": payload })).unwrap()
}

pub(crate) fn text(to: &str) -> Message {
    message(to, &json!({ "text": "مرحبا" }))
}
