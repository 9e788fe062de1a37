//! The session of one instance: it pairs if it has to, and then stays connected.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use zajil_model::id::InstanceId;
use zajil_model::time::Timestamp;
use zajil_tasks::Tasks;
use zajil_transport::device::Device;
use zajil_transport::event_queue::EventQueue;
use zajil_transport::{EventSink, SessionEvent, TransportEvent, TransportSpec};

use crate::connection::Connection;
use crate::diagnosis::Observer;
use crate::factory::Shared;
use crate::fields;
use crate::first_sync::SyncTracker;
use crate::inbound::Receiving;
use crate::new_chats::NewChats;
use crate::store::Store;

mod online;
mod pairing;
mod reconnect;
mod waits;

pub(crate) struct Session {
    pub(crate) shared: Arc<Shared>,
    pub(crate) instance: InstanceId,
    pub(crate) observer: Arc<Observer>,
    pub(crate) receives_groups: bool,
    pub(crate) store: Store,
    pub(crate) events: Arc<EventQueue>,
    pub(crate) new_chats: NewChats,
    pub(crate) first_sync: SyncTracker,
    /// Counts the messages in flight. Closed when the transport takes no more.
    pub(crate) attempts: Tasks,
    pub(crate) receiving: Arc<Receiving>,
    /// Held during an upload, so that messages with the same file share it.
    pub(crate) uploading: Arc<tokio::sync::Mutex<()>>,
    /// Held during a check of numbers, so that the day's count is exact.
    pub(crate) checking_numbers: tokio::sync::Mutex<()>,
    /// Asks the session to write its keys and end.
    pub(crate) stopping: CancellationToken,
    /// Fires when the session has ended, and ends it at once.
    pub(crate) ended: CancellationToken,
    online: Mutex<Weak<Connection>>,
}

impl Session {
    pub(crate) fn new(
        shared: Arc<Shared>,
        spec: &TransportSpec,
        device: Arc<dyn Device>,
        sink: EventSink,
    ) -> Self {
        let events = EventQueue::new(sink, shared.tasks.clone(), shared.metrics.clone());
        Self {
            observer: Observer::new(spec.instance, shared.traces.clone()),
            shared,
            instance: spec.instance,
            receives_groups: fields::receives_groups(&spec.settings),
            store: Store::new(device),
            events: Arc::new(events),
            new_chats: NewChats::default(),
            first_sync: SyncTracker::default(),
            attempts: Tasks::new(),
            receiving: Arc::default(),
            uploading: Arc::default(),
            checking_numbers: tokio::sync::Mutex::default(),
            stopping: CancellationToken::new(),
            ended: CancellationToken::new(),
            online: Mutex::default(),
        }
    }

    pub(crate) async fn run(self: Arc<Self>) {
        let _ends = self.ended.clone().drop_guard();
        let work = async {
            if self.store.device.phone().is_some() || Box::pin(pairing::pair(&self)).await {
                Box::pin(reconnect::stay_connected(&self)).await;
            }
        };
        tokio::select! {
            biased;
            () = self.ended.cancelled() => {}
            () = work => {}
            () = self.shared.versions.keep_current(&self.shared.network) => {}
        }
    }

    /// `None` unless the session is online.
    pub(crate) fn connection(&self) -> Option<Arc<Connection>> {
        let connection = self.online.lock().upgrade();
        connection.filter(|connection| !connection.scope.ended.is_cancelled())
    }

    pub(crate) fn now(&self) -> Timestamp {
        self.shared.clock.now()
    }

    pub(crate) fn report(&self, event: SessionEvent) {
        self.report_all(vec![TransportEvent::Session(event)]);
    }

    pub(crate) fn report_all(&self, events: Vec<TransportEvent>) {
        self.events.add(events);
        self.events.flush();
    }
}
