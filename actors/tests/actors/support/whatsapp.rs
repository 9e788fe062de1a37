//! Simulated WhatsApp for engine tests. It wraps the simulator of the product, records all
//! submitted messages, and ignores engines that have crashed.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use serde_json::{Value, json};
use zajil_model::id::{InstanceId, MessageId};
use zajil_model::instance::fault::CallbackNeed;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::message::Payload;
use zajil_model::message::advice::{Advice, Resend};
use zajil_model::message::refusal::{Failure, Reason};
use zajil_model::message::wa_id::WaId;
use zajil_model::people::phone::Phone;
use zajil_model::time::{Clock, Mono};
use zajil_simulator::{Script, SimulatorFactory};
use zajil_tasks::{Tasks, boxed};
use zajil_transport::{
    Callback, CallbackRoute, Capabilities, EventSink, Management, MediaIds, OpenError, Outbound,
    StopMode, Transport, TransportEvent, TransportFactory, TransportSpec,
};

use super::channel_files::ChannelFiles;
use super::phone;
use super::posts::PostFormat;

/// Code of the failure after which a person must not get the message again for a day.
pub(crate) const PERSON_LIMITED: u32 = 49;

/// Meta's own codes for such failures.
pub(crate) const DECLINED: [u32; 2] = [131_049, 131_066];

/// Code of a refusal because of too many requests.
pub(crate) const CALL_LIMIT: u32 = 80_008;

const DAY: Duration = Duration::from_secs(86_400);

/// A submitted attempt.
#[derive(Clone, Debug)]
pub(crate) struct Frame {
    pub(crate) id: MessageId,
    pub(crate) instance: InstanceId,
    pub(crate) wa_id: WaId,
    pub(crate) attempt: u8,
    pub(crate) recipient: Phone,
    pub(crate) at: Mono,
    pub(crate) text: String,
    pub(crate) payload: Payload,
    pub(crate) node: u64,
}

#[derive(Debug, Default)]
struct Inside {
    frames: Vec<Frame>,
    /// The script, for sessions that open from now on.
    settings: TransportSettings,
    /// The last session of each instance, and the node that opened it.
    sessions: HashMap<InstanceId, (u64, EventSink)>,
    /// Recipients whose messages make the transport panic.
    poison: HashSet<Phone>,
    /// Whether the next session takes a second to open.
    delays_next_session: bool,
    /// Events that the next session to stop reports only two seconds later.
    last_events: Vec<TransportEvent>,
    hides_capabilities: bool,
    /// Whether every attempt ends at once without an outcome.
    is_gateway_down: bool,
    /// Whether probes succeed even while the gateway is down.
    answers_probes: bool,
    report_timeout: Duration,
    reply_window: Option<Duration>,
    stores_files: bool,
    callback_need: CallbackNeed,
    takes_posts: bool,
    /// Nodes that crashed. Their messages are ignored.
    crashed_nodes: HashSet<u64>,
}

/// Clones share the simulator.
#[derive(Clone, Debug)]
pub(crate) struct WhatsApp {
    pub(crate) files: ChannelFiles,
    simulator: Arc<SimulatorFactory>,
    inside: Arc<Mutex<Inside>>,
    clock: Arc<dyn Clock>,
    /// The node to which this clone belongs.
    node: u64,
}

impl WhatsApp {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        let whatsapp = Self {
            files: ChannelFiles::new(clock.clone()),
            simulator: Arc::new(SimulatorFactory::new(clock.clone(), Tasks::new(), 1)),
            inside: Arc::default(),
            clock,
            node: 0,
        };
        whatsapp.set_script(json!({}));
        whatsapp
    }

    /// Returns a clone for another node.
    pub(crate) fn of_node(&self, node: u64) -> Self {
        Self {
            node,
            ..self.clone()
        }
    }

    /// Ignores the current engine from now on. The next engine counts as another node.
    pub(crate) fn engine_died(&mut self) {
        self.node_died(self.node);
        self.node += 1;
    }

    pub(crate) fn node_died(&self, node: u64) {
        self.inside.lock().crashed_nodes.insert(node);
    }

    /// Call this when the former engine of a node has halted, and before its next one starts.
    pub(crate) fn node_returned(&self, node: u64) {
        self.inside.lock().crashed_nodes.remove(&node);
    }

    /// Sets the script of sessions that open from now on.
    /// The simulator's `script.rs` has its fields.
    /// By default, acks take 10 ms and there are no receipts.
    pub(crate) fn set_script(&self, script: Value) {
        let mut whole = json!({ "latency": { "min_ms": 10, "max_ms": 10 }, "receipts": null });
        let Value::Object(fields) = script else {
            panic!("a script is an object");
        };
        whole.as_object_mut().unwrap().extend(fields);
        let text = whole.to_string();
        Script::parse(&text).unwrap();
        self.inside.lock().settings = TransportSettings::default().with("script", text);
    }

    pub(crate) fn frames(&self) -> Vec<Frame> {
        self.inside.lock().frames.clone()
    }

    pub(crate) fn texts(&self) -> Vec<String> {
        self.frames().into_iter().map(|frame| frame.text).collect()
    }

    /// Returns the node that opened the last session of an instance.
    pub(crate) fn last_opened_by(&self, instance: InstanceId) -> Option<u64> {
        self.inside
            .lock()
            .sessions
            .get(&instance)
            .map(|session| session.0)
    }

    /// Makes the transport panic when it gets a message to this recipient.
    pub(crate) fn panic_on_message_to(&self, recipient: &str) {
        self.inside.lock().poison.insert(phone(recipient));
    }

    /// Delays the opening of the next session.
    pub(crate) fn delay_next_session(&self) {
        self.inside.lock().delays_next_session = true;
    }

    /// Lets an event be on its way when the next session stops, as over a slow connection.
    pub(crate) fn report_during_stop(&self, event: TransportEvent) {
        self.inside.lock().last_events.push(event);
    }

    /// Hides whether the channel detects repeated ids. A channel that has not connected yet does
    /// not report that either.
    pub(crate) fn hide_capabilities(&self, hides: bool) {
        self.inside.lock().hides_capabilities = hides;
    }

    /// Lets the instance wait this long for a report after a lost answer, as with Meta.
    pub(crate) fn reports_within(&self, timeout: Duration) {
        self.inside.lock().report_timeout = timeout;
    }

    /// Ends every attempt without an outcome, as a gateway does that responds with 502.
    pub(crate) fn set_gateway_down(&self, is_down: bool) {
        self.inside.lock().is_gateway_down = is_down;
    }

    /// Lets the engines process [posts](super::posts).
    pub(crate) fn takes_posts(&self) {
        self.inside.lock().takes_posts = true;
    }

    pub(crate) fn set_callback_need(&self, need: CallbackNeed) {
        self.inside.lock().callback_need = need;
    }

    /// Lets an outage affect only messages.
    pub(crate) fn answers_probes(&self) {
        self.inside.lock().answers_probes = true;
    }

    /// Allows free-form messages only for a day after a person has written, as Meta does.
    pub(crate) fn has_windows(&self) {
        self.inside.lock().reply_window = Some(DAY);
    }

    /// Requires that files are uploaded before a message can refer to them, as Meta does.
    pub(crate) fn stores_files(&self) {
        self.inside.lock().stores_files = true;
    }

    /// Reports an event to all sessions. This is for events that no script can cause.
    pub(crate) async fn report(&self, event: TransportEvent) {
        let sessions: Vec<_> = self.inside.lock().sessions.values().cloned().collect();
        for (_, sink) in sessions {
            sink.push(vec![event.clone()]).await.ok();
        }
    }

    fn is_dead(&self) -> bool {
        self.inside.lock().crashed_nodes.contains(&self.node)
    }

    fn frame(&self, instance: InstanceId, outbound: &Outbound) -> Frame {
        let message = outbound.message.get();
        Frame {
            id: message.id(),
            instance,
            wa_id: outbound.wa_id,
            attempt: outbound.attempt,
            recipient: message.message().recipient.phone().unwrap(),
            at: self.clock.mono(),
            text: message.message().payload.headline().to_owned(),
            payload: message.message().payload.clone(),
            node: self.node,
        }
    }
}

#[derive(Clone, Debug)]
struct Session {
    whatsapp: WhatsApp,
    instance: InstanceId,
    media: Arc<dyn MediaIds>,
    simulated: Arc<dyn Transport>,
    events: EventSink,
}

impl Session {
    fn submit_now(&self, frames: Vec<Outbound>) -> Vec<Outbound> {
        let mut records: Vec<_> = frames
            .iter()
            .map(|frame| self.whatsapp.frame(self.instance, frame))
            .collect();
        let is_poison = |frame: &Frame| {
            self.whatsapp
                .inside
                .lock()
                .poison
                .contains(&frame.recipient)
        };
        assert!(!records.iter().any(is_poison), "the transport crashes");
        let left = if self.whatsapp.inside.lock().is_gateway_down {
            let at = self.whatsapp.clock.now();
            let lost = |&Outbound { wa_id, .. }| TransportEvent::Ambiguous { wa_id, at };
            self.events
                .try_push(frames.iter().map(lost).collect())
                .unwrap();
            Vec::new()
        } else {
            self.simulated.submit(frames)
        };
        records.truncate(records.len() - left.len());
        self.whatsapp.inside.lock().frames.extend(records);
        left
    }
}

#[boxed]
impl Transport for Session {
    fn submit(&self, frames: Vec<Outbound>) -> Vec<Outbound> {
        if self.whatsapp.is_dead() {
            return Vec::new();
        }
        if !self.whatsapp.inside.lock().stores_files {
            return self.submit_now(frames);
        }
        for frame in frames {
            let session = self.clone();
            tokio::task::spawn(async move {
                let files = &session.whatsapp.files;
                files.send(&frame, session.instance, &*session.media).await;
                assert!(session.submit_now(vec![frame]).is_empty(), "it is online");
            });
        }
        Vec::new()
    }

    async fn probe(&self) -> bool {
        let inside = self.whatsapp.inside.lock();
        inside.answers_probes || !inside.is_gateway_down
    }

    async fn stop(&self, mode: StopMode) {
        let events = std::mem::take(&mut self.whatsapp.inside.lock().last_events);
        if !events.is_empty() {
            tokio::time::sleep(Duration::from_secs(2)).await;
            self.events.push(events).await.ok();
        }
        self.simulated.stop(mode).await;
    }
}

#[boxed]
impl TransportFactory for WhatsApp {
    fn kind(&self) -> TransportKind {
        TransportKind::SIMULATOR
    }

    fn capabilities(&self, _settings: &TransportSettings) -> Capabilities {
        let inside = self.inside.lock();
        if inside.hides_capabilities {
            return Capabilities::new(None);
        }
        Capabilities {
            report_timeout: inside.report_timeout,
            reply_window: inside.reply_window,
            ..self.simulator.capabilities(&inside.settings)
        }
    }

    fn advice(&self, failure: Failure) -> Advice {
        let mut advice = Advice::of(failure.reason);
        if failure.code == PERSON_LIMITED || DECLINED.contains(&failure.code) {
            advice.resend = Resend::After(DAY);
        }
        if failure.code == CALL_LIMIT {
            advice.reason = Reason::Throttled;
        }
        advice
    }

    fn callback_route(&self, settings: &TransportSettings) -> Option<CallbackRoute> {
        Some(CallbackRoute {
            app: "app".into(),
            account: settings.get("business")?.into(),
            number: settings.get("number").unwrap_or_default().into(),
        })
    }

    fn callback(&self) -> Option<&dyn Callback> {
        self.inside.lock().takes_posts.then_some(&PostFormat)
    }

    fn callback_need(&self) -> CallbackNeed {
        self.inside.lock().callback_need
    }

    fn management(&self) -> Option<&dyn Management> {
        let files: &dyn Management = &self.files;
        self.inside.lock().stores_files.then_some(files)
    }

    async fn open(
        &self,
        spec: TransportSpec,
        events: EventSink,
    ) -> Result<Arc<dyn Transport>, OpenError> {
        if std::mem::take(&mut self.inside.lock().delays_next_session) {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        if self.is_dead() {
            // The session of a crashed engine must not replace that of the next engine.
            std::future::pending::<()>().await;
        }
        let settings = {
            let mut inside = self.inside.lock();
            let session = (self.node, events.clone());
            if let Some((node, sink)) = inside.sessions.insert(spec.instance, session)
                && inside.crashed_nodes.contains(&node)
            {
                // The earlier session belongs to a crashed engine, which gets no more events.
                sink.close();
            }
            inside.settings.clone()
        };
        let spec = TransportSpec { settings, ..spec };
        Ok(Arc::new(Session {
            whatsapp: self.clone(),
            instance: spec.instance,
            media: Arc::clone(&spec.media),
            simulated: self.simulator.open(spec, events.clone()).await?,
            events,
        }))
    }
}
