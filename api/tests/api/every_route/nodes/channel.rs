//! A channel that takes every message at once, and records it.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use zajil_model::channel_templates::ChannelTemplate;
use zajil_model::instance::{TransportKind, TransportSettings};
use zajil_model::time::Clock;
use zajil_simulator::SimulatorFactory;
use zajil_tasks::{Tasks, boxed};
use zajil_transport::{
    Capabilities, EventSink, OpenError, Outbound, SessionEvent, StopMode, Transport,
    TransportEvent, TransportFactory, TransportSpec,
};

/// The recipient and the content of each message.
pub(super) type Sent = Arc<Mutex<Vec<(String, String)>>>;

/// The channel as one node reaches it.
#[derive(Clone, Debug)]
pub(super) struct Channel {
    clock: Arc<dyn Clock>,
    sent: Sent,
    death: CancellationToken,
    /// Only lends its templates.
    simulator: Arc<SimulatorFactory>,
}

#[derive(Debug)]
struct Session(Channel, EventSink);

impl Channel {
    pub(super) fn new(clock: &Arc<dyn Clock>, sent: &Sent, death: &CancellationToken) -> Self {
        Self {
            clock: clock.clone(),
            sent: sent.clone(),
            death: death.clone(),
            simulator: Arc::new(SimulatorFactory::new(clock.clone(), Tasks::new(), 1)),
        }
    }
}

#[boxed]
impl TransportFactory for Channel {
    fn kind(&self) -> TransportKind {
        TransportKind::SIMULATOR
    }

    /// The channel recognises a repeated id, so a kill leaves no message `unknown`.
    fn capabilities(&self, _settings: &TransportSettings) -> Capabilities {
        Capabilities::new(Some(true))
    }

    fn sample_templates(&self) -> Option<&[ChannelTemplate]> {
        self.simulator.sample_templates()
    }

    async fn open(
        &self,
        _spec: TransportSpec,
        sink: EventSink,
    ) -> Result<Arc<dyn Transport>, OpenError> {
        let online = TransportEvent::Session(SessionEvent::Online { phone: None });
        // The actor that opened the session may have stopped.
        sink.push(vec![online]).await.ok();
        Ok(Arc::new(Session(self.clone(), sink)))
    }
}

#[boxed]
impl Transport for Session {
    fn submit(&self, frames: Vec<Outbound>) -> Vec<Outbound> {
        let (channel, sink) = (&self.0, self.1.clone());
        if channel.death.is_cancelled() {
            return Vec::new();
        }
        let mut acks = Vec::new();
        for frame in frames {
            let message = frame.message.get().message();
            let content = format!("{:?}", message.payload);
            let recipient = message.recipient.to_string();
            channel.sent.lock().push((recipient, content));
            let (wa_id, at) = (frame.wa_id, channel.clock.now());
            acks.push(TransportEvent::Acked { wa_id, at });
        }
        Tasks::new().spawn(async move { sink.push(acks).await.ok() });
        Vec::new()
    }

    async fn stop(&self, _mode: StopMode) {}
}
