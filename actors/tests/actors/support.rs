//! Helpers for the engine tests: an engine with a store in memory, a simulated WhatsApp, and a
//! clock that runs on tokio's paused time.
#![expect(
    clippy::disallowed_methods,
    reason = "tasks of a test end with its runtime"
)]

pub(crate) mod clocks;

pub(crate) mod whatsapp;

pub(crate) mod channel_files;

pub(crate) mod duties;

pub(crate) mod deletion;
pub(crate) mod faulty_store;
pub(crate) mod interrupted_rows;

pub(crate) mod test_cluster;

pub(crate) mod batches;
pub(crate) mod log;

pub(crate) mod people;
#[path = "../simulation/posts.rs"]
pub(crate) mod posts;
pub(crate) mod receiver;

pub(crate) mod simulated_receiver;

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use zajil_actors::accept::{AcceptError, AcceptRequest};
use zajil_actors::directory::NewInstance;
use zajil_actors::engine::{Engine, EnginePorts};
use zajil_actors::opt_outs::Suppression;
use zajil_actors::runtime::ids::ReservedIds;
use zajil_actors::runtime::shard_router::ClusterAccess;
use zajil_model::id::{AccountId, Epoch, MessageId, RequestId};
use zajil_model::instance::pace::PaceSpec;
use zajil_model::instance::{Instance, TransportKind, TransportSettings};
use zajil_model::message::lifecycle::{MessageEvent, MessageState, Outcome, Status};
use zajil_model::message::{DEFAULT_TTL_SECONDS, Lane, Message, OnAmbiguous, Payload};
use zajil_model::opt_outs::suppression::OptOutScope;
use zajil_model::people::phone::Phone;
use zajil_model::time::{Clock, Timestamp};
use zajil_storage::{Append, Entry, Store};
use zajil_storage_engines::MemoryStore;
use zajil_transport::secrets::{KEY_BYTES, SecretKeys};

pub(crate) use clocks::{TokioClock, WrongClock, fast_forward};
pub(crate) use whatsapp::{Frame, WhatsApp};

/// An engine, its WhatsApp and one account with one instance.
pub(crate) struct World {
    pub(crate) engine: Engine,
    pub(crate) store: Arc<dyn Store>,
    pub(crate) whatsapp: WhatsApp,
    pub(crate) account: AccountId,
    pub(crate) instance: Arc<Instance>,
    pub(crate) clock: Arc<dyn Clock>,
}

/// Runs one of a test's cases with a paused clock of its own. Its engines end with it, instead of
/// ticking through the hours of all later cases.
pub(crate) fn run_case<T>(case: impl Future<Output = T>) -> T {
    let mut runtime = tokio::runtime::Builder::new_current_thread();
    let runtime = runtime.enable_all().start_paused(true).build();
    runtime.unwrap().block_on(case)
}

pub(crate) fn phone(text: &str) -> Phone {
    Phone::parse(text).unwrap()
}

pub(crate) fn opt_out(recipient: &str, at: Timestamp) -> Suppression {
    Suppression {
        recipient: phone(recipient).into(),
        scope: OptOutScope::All,
        reason: None,
        source: "test".to_owned(),
        created_at: at,
    }
}

/// A pace without bursts.
pub(crate) fn per_second(count: f64) -> PaceSpec {
    PaceSpec {
        burst: Some(1),
        ..PaceSpec::per_second(count)
    }
}

pub(crate) fn text(recipient: &str, content: &str) -> Message {
    Message {
        recipient: phone(recipient).into(),
        payload: Payload::Text(content.into()),
        send_at: None,
        ttl_seconds: DEFAULT_TTL_SECONDS,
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
    }
}

impl World {
    pub(crate) async fn new(pace: PaceSpec) -> Self {
        Self::on(Arc::new(MemoryStore::new()), pace).await
    }

    pub(crate) async fn on(store: Arc<dyn Store>, pace: PaceSpec) -> Self {
        Self::at(store, Arc::new(TokioClock::new()), pace).await
    }

    pub(crate) async fn at(store: Arc<dyn Store>, clock: Arc<dyn Clock>, pace: PaceSpec) -> Self {
        let whatsapp = WhatsApp::new(clock.clone());
        let engine = start(&store, &clock, &whatsapp).await;
        let account = engine.directory().create_account("Acme").await.unwrap().id;
        let new = simulated("shop", pace);
        let instance = engine.directory().create_instance(account, new).await;
        let instance = instance.unwrap();
        Self {
            engine,
            store,
            whatsapp,
            account,
            instance,
            clock,
        }
    }

    /// Crashes the engine, and starts another one on the same store.
    pub(crate) async fn crash_and_restart(&mut self) {
        self.whatsapp.engine_died();
        self.engine.halt();
        self.engine = start(&self.store, &self.clock, &self.whatsapp).await;
    }

    /// Converts the rows that a test has stored in an earlier form.
    pub(crate) async fn migrate(&self) {
        let damage = zajil_actors::migration::in_old_folder(&self.store, &self.clock)
            .await
            .unwrap();
        assert_eq!(damage, []);
    }

    /// Creates another instance with the same pace as the first one.
    pub(crate) async fn add_instance(&self, name: &str) -> Arc<Instance> {
        let new = simulated(name, self.instance.pace.clone());
        let directory = self.engine.directory();
        directory.create_instance(self.account, new).await.unwrap()
    }

    pub(crate) async fn send(&self, messages: Vec<Message>) -> ReservedIds {
        self.send_by(&self.instance, messages).await
    }

    pub(crate) async fn send_by(
        &self,
        instance: &Arc<Instance>,
        messages: Vec<Message>,
    ) -> ReservedIds {
        let submission = submission(instance, Lane::Normal, messages);
        self.engine
            .acceptor()
            .send(submission, false)
            .await
            .unwrap()
    }

    pub(crate) async fn try_send(
        &self,
        lane: Lane,
        messages: Vec<Message>,
    ) -> Result<ReservedIds, AcceptError> {
        let submission = submission(&self.instance, lane, messages);
        self.engine.acceptor().send(submission, false).await
    }

    pub(crate) async fn state(&self, id: MessageId) -> MessageState {
        self.store.message(id).await.unwrap().unwrap().state
    }

    /// Appends an event of a message directly to the store. The actor of the instance does not
    /// learn about it.
    pub(crate) async fn write(&self, epoch: Epoch, id: MessageId, event: MessageEvent) {
        let at = self.clock.now();
        let outcome = Outcome { id, at, event };
        let (reply, written) = tokio::sync::oneshot::channel();
        let append = Append {
            shard: id.issuing_shard(),
            epoch,
            entries: vec![Entry::Outcomes(vec![outcome])],
        };
        let done = |result| drop(reply.send(result));
        self.store.append(append, Box::new(done));
        written.await.unwrap().unwrap();
    }

    /// Waits until a message has a status.
    pub(crate) async fn wait_for_status(&self, id: MessageId, status: Status) {
        for _ in 0..100_000 {
            if self.state(id).await.status == status {
                return;
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        panic!("{id} is {:?}, not {status:?}", self.state(id).await.status);
    }

    /// Changes the settings of the instance, and applies them.
    pub(crate) async fn change(&mut self, change: impl Fn(&mut Instance) + Send + Sync) {
        let directory = self.engine.directory();
        let changed = directory
            .update_instance(self.account, self.instance.id, change)
            .await;
        self.instance = changed.unwrap();
        self.engine
            .instances()
            .apply_instance(self.instance.clone())
            .await
            .unwrap();
    }
}

pub(crate) fn simulated(name: &str, pace: PaceSpec) -> NewInstance {
    NewInstance {
        name: name.to_owned(),
        transport: TransportKind::SIMULATOR,
        settings: TransportSettings::default(),
        secrets: Default::default(),
        pace,
        queue_while_disconnected: false,
    }
}

/// Returns a script for the simulated WhatsApp: sessions never come online.
pub(crate) fn offline() -> Value {
    json!({ "connect": { "min_ms": u32::MAX, "max_ms": u32::MAX } })
}

/// Returns a script for the simulated WhatsApp: messages get no acks.
pub(crate) fn silent() -> Value {
    json!({ "missing_acks": { "probability": 1 } })
}

/// Returns a script for the simulated WhatsApp: the first attempt of each message gets no ack.
pub(crate) fn silent_once() -> Value {
    json!({ "missing_acks": { "probability": 1, "first_attempts": 1 } })
}

/// A key for the secrets of instances and webhook endpoints.
pub(crate) fn secret_keys() -> SecretKeys {
    SecretKeys::parse(&SecretKeys::file_text([1; KEY_BYTES])).unwrap()
}

pub(crate) fn submission(
    instance: &Arc<Instance>,
    lane: Lane,
    messages: Vec<Message>,
) -> AcceptRequest {
    AcceptRequest {
        instance: instance.clone(),
        lane,
        bytes: messages.len() * 100,
        messages,
        request: RequestId(1),
    }
}

async fn start(store: &Arc<dyn Store>, clock: &Arc<dyn Clock>, whatsapp: &WhatsApp) -> Engine {
    Engine::start(ports(store, clock, whatsapp)).await.unwrap()
}

pub(crate) fn ports(
    store: &Arc<dyn Store>,
    clock: &Arc<dyn Clock>,
    whatsapp: &WhatsApp,
) -> EnginePorts {
    EnginePorts {
        store: store.clone(),
        clock: clock.clone(),
        transports: vec![Arc::new(whatsapp.clone())],
        secrets: secret_keys(),
        cluster_access: ClusterAccess::alone(),
        seed: 1,
    }
}
