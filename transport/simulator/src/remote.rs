//! Transport to simulator processes over TCP. All instances at one address share a connection.
//!
//! Submitting never waits: messages (frames) go to a bounded queue, and the task of the connection
//! writes them. When the connection drops, unanswered frames are reported as ambiguous and all
//! instances as offline. The task reconnects until no instance is open.
//!
//! The simulator sends each receipt once, to the client that is connected at that moment. So a
//! transport that stops keeps reading until the simulator has confirmed the close.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rustc_hash::{FxHashMap, FxHashSet};
use tokio::sync::{Notify, oneshot};
use zajil_model::id::InstanceId;
use zajil_model::message::wa_id::WaId;
use zajil_model::people::phone::Phone;
use zajil_model::time::Clock;
use zajil_tasks::{Tasks, boxed};
use zajil_transport::event_queue::EventQueue;
use zajil_transport::metrics::TransportMetrics;
use zajil_transport::{EventSink, Outbound, SessionEvent, StopMode, Transport, TransportEvent};

use super::frame_outcome::Frame;
use super::wire::{EngineMessage, FRAMES_A_MESSAGE, WireEvent, WireFrame};

mod link;

/// Maximum number of frames in the queue of one simulator process. More are not accepted. A full
/// queue takes 4 MB, and holds the frames of half a second at 100,000 per second.
const QUEUE_FRAMES: usize = 65_536;

/// Minimum number of unanswered frames remembered per instance. A node has far fewer frames of an
/// instance in flight. So it no longer waits for an answer to a frame that is forgotten here.
const UNANSWERED_KEPT: usize = 4_096;

/// Time limit for the simulator to confirm a close. It is shorter than the five seconds for which a
/// handover waits until sending has stopped.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(4);

/// All simulator processes in use, by address.
#[derive(Debug)]
pub(super) struct RemoteSimulators {
    clock: Arc<dyn Clock>,
    tasks: Tasks,
    metrics: TransportMetrics,
    by_address: Mutex<FxHashMap<String, Arc<RemoteSimulator>>>,
}

impl RemoteSimulators {
    pub(super) fn new(clock: Arc<dyn Clock>, tasks: Tasks) -> Self {
        let metrics = TransportMetrics::new("simulator");
        Self {
            clock,
            tasks,
            metrics,
            by_address: Mutex::default(),
        }
    }

    /// Whether the recipient sees a message only once if its id is sent again. `None` before the
    /// first connection.
    pub(super) fn is_idempotent(&self, address: &str) -> Option<bool> {
        let remotes = self.by_address.lock();
        remotes.get(address)?.state.lock().idempotent
    }

    /// Opens an instance at an address. It is online once the connection exists.
    pub(super) fn open(
        &self,
        address: &str,
        instance: InstanceId,
        phone: Phone,
        sink: EventSink,
    ) -> RemoteTransport {
        let event_queue = Arc::new(EventQueue::new(
            sink,
            self.tasks.clone(),
            self.metrics.clone(),
        ));
        let remote = {
            let mut remotes = self.by_address.lock();
            remotes
                .entry(address.to_owned())
                .or_insert_with(|| self.remote(address))
                .clone()
        };
        let handle = remote.open(instance, phone, event_queue.clone());
        RemoteTransport {
            remote,
            handle,
            event_queue,
        }
    }

    fn remote(&self, address: &str) -> Arc<RemoteSimulator> {
        Arc::new(RemoteSimulator {
            address: address.to_owned(),
            clock: self.clock.clone(),
            tasks: self.tasks.clone(),
            metrics: self.metrics.clone(),
            changed: Notify::new(),
            state: Mutex::new(RemoteState {
                instances: FxHashMap::default(),
                last_handle: 0,
                queue: Vec::new(),
                queued_frames: 0,
                idempotent: None,
                connected: false,
                linked: false,
            }),
        })
    }
}

#[derive(Debug)]
struct RemoteSimulator {
    address: String,
    clock: Arc<dyn Clock>,
    tasks: Tasks,
    metrics: TransportMetrics,
    /// Notified when there is something to write, and when the last instance was closed.
    changed: Notify,
    state: Mutex<RemoteState>,
}

#[derive(Debug)]
struct RemoteState {
    /// Open instances by `handle`, the number that identifies an instance on the connection.
    instances: FxHashMap<u32, RemoteInstance>,
    last_handle: u32,
    queue: Vec<EngineMessage>,
    queued_frames: usize,
    /// Whether the recipient sees a message only once if its id is sent again, as reported at the
    /// last connection.
    idempotent: Option<bool>,
    connected: bool,
    /// Whether the task that maintains the connection is running.
    linked: bool,
}

#[derive(Debug)]
struct RemoteInstance {
    instance: InstanceId,
    phone: Phone,
    event_queue: Arc<EventQueue>,
    online: bool,
    /// Set while the simulator has not confirmed a close. Dropping it ends the wait for that.
    closing: Option<oneshot::Sender<()>>,
    reported_offline: bool,
    unanswered: PendingFrames,
}

/// Unanswered frames: at least the last [`UNANSWERED_KEPT`], at most twice as many.
#[derive(Debug, Default)]
struct PendingFrames {
    young: FxHashSet<WaId>,
    old: FxHashSet<WaId>,
}

impl PendingFrames {
    fn insert(&mut self, id: WaId) {
        if self.young.len() >= UNANSWERED_KEPT {
            self.old = mem::take(&mut self.young);
        }
        self.young.insert(id);
    }

    fn remove(&mut self, id: WaId) {
        self.young.remove(&id);
        self.old.remove(&id);
    }

    /// Removes and returns all ids, sorted.
    fn take(&mut self) -> Vec<WaId> {
        let mut ids: Vec<_> = mem::take(&mut self.young).into_iter().collect();
        ids.extend(mem::take(&mut self.old));
        ids.sort_unstable();
        ids.dedup();
        ids
    }
}

impl RemoteInstance {
    /// Returns an `Ambiguous` event for each unanswered frame.
    fn ambiguous(&mut self, at: zajil_model::time::Timestamp) -> Vec<TransportEvent> {
        let ambiguous = |wa_id| TransportEvent::Ambiguous { wa_id, at };
        self.unanswered.take().into_iter().map(ambiguous).collect()
    }

    /// Updates the state of the instance from an event of the simulator.
    fn follow(&mut self, event: &WireEvent) {
        match event {
            WireEvent::Acked(id) | WireEvent::Refused { id, .. } | WireEvent::Ambiguous(id) => {
                self.unanswered.remove(*id);
            }
            WireEvent::Online { .. } => (self.online, self.reported_offline) = (true, false),
            WireEvent::Offline { .. }
            | WireEvent::Replaced
            | WireEvent::LoggedOut
            | WireEvent::Banned => self.online = false,
            WireEvent::Received(_) | WireEvent::Read(_) | WireEvent::Restricted { .. } => {}
        }
    }
}

impl RemoteSimulator {
    fn open(
        self: &Arc<Self>,
        instance: InstanceId,
        phone: Phone,
        event_queue: Arc<EventQueue>,
    ) -> u32 {
        let mut state = self.state.lock();
        state.last_handle = state.last_handle.wrapping_add(1);
        let handle = state.last_handle;
        let unanswered = PendingFrames::default();
        let opened = RemoteInstance {
            instance,
            phone,
            event_queue,
            online: false,
            closing: None,
            reported_offline: false,
            unanswered,
        };
        state.instances.insert(handle, opened);
        if state.connected {
            state.queue.push(EngineMessage::Open {
                handle,
                instance,
                phone,
            });
            self.changed.notify_one();
        }
        if !state.linked {
            state.linked = true;
            self.tasks.spawn(link::maintain(self.clone()));
        }
        handle
    }

    /// Queues frames until the queue is full. Returns how many frames were accepted.
    fn submit(&self, handle: u32, frames: &[Frame]) -> usize {
        let mut guard = self.state.lock();
        let state = &mut *guard;
        let room = QUEUE_FRAMES.saturating_sub(state.queued_frames);
        let Some(open) = state.instances.get_mut(&handle) else {
            return 0;
        };
        if !open.online || open.closing.is_some() || open.event_queue.is_full() {
            return 0;
        }
        let accepted = &frames[..frames.len().min(room)];
        for frame in accepted {
            open.unanswered.insert(frame.wa_id);
        }
        for part in accepted.chunks(FRAMES_A_MESSAGE) {
            let frames = part.iter().copied().map(WireFrame::from).collect();
            state.queue.push(EngineMessage::Submit { handle, frames });
        }
        state.queued_frames += accepted.len();
        self.changed.notify_one();
        accepted.len()
    }

    /// Asks the simulator to close an instance, whose events are still passed on. The result ends
    /// when no more can arrive. Returns `None` if none are on their way.
    fn begin_close(&self, handle: u32) -> Option<oneshot::Receiver<()>> {
        let mut state = self.state.lock();
        if !state.connected {
            return None;
        }
        let (closing, closed) = oneshot::channel();
        state.instances.get_mut(&handle)?.closing = Some(closing);
        let confirm = true;
        state.queue.push(EngineMessage::Close { handle, confirm });
        self.changed.notify_one();
        Some(closed)
    }

    /// Closes an instance at once. Its unanswered frames become ambiguous.
    fn close(&self, handle: u32) {
        let event_queue = {
            let mut state = self.state.lock();
            let Some(mut closed) = state.instances.remove(&handle) else {
                return;
            };
            let events = closed.ambiguous(self.clock.now());
            closed.event_queue.add(events);
            if state.connected && closed.closing.is_none() {
                let confirm = false;
                state.queue.push(EngineMessage::Close { handle, confirm });
            }
            closed.event_queue
        };
        event_queue.flush();
        self.changed.notify_one();
    }

    /// Adds events to the queues of their instances. Returns the queues that are full.
    fn dispatch_events(&self, batches: Vec<(u32, Vec<WireEvent>)>) -> Vec<Arc<EventQueue>> {
        let mut event_queues = Vec::with_capacity(batches.len());
        {
            let mut state = self.state.lock();
            let now = self.clock.now();
            for (handle, events) in batches {
                let Some(instance) = state.instances.get_mut(&handle) else {
                    continue;
                };
                events.iter().for_each(|event| instance.follow(event));
                instance.event_queue.add(
                    events
                        .into_iter()
                        .map(|event| event.into_event(now))
                        .collect(),
                );
                event_queues.push(instance.event_queue.clone());
            }
        }
        event_queues.iter().for_each(EventQueue::flush);
        event_queues.retain(|event_queue| event_queue.is_full());
        event_queues
    }

    /// Opens every instance on the new connection.
    fn connected(&self, idempotent: bool) {
        let mut state = self.state.lock();
        (state.connected, state.idempotent) = (true, Some(idempotent));
        let open = |(&handle, open): (&u32, &RemoteInstance)| EngineMessage::Open {
            handle,
            instance: open.instance,
            phone: open.phone,
        };
        // In the order in which they were opened. A transport that is being closed must not replace
        // the session of its successor.
        let mut opened: Vec<_> = state.instances.iter().collect();
        opened.sort_unstable_by_key(|(handle, _)| **handle);
        state.queue = opened.into_iter().map(open).collect();
        self.changed.notify_one();
    }

    /// Reports unanswered frames as ambiguous. Reports each instance as offline, unless that was
    /// already reported.
    fn on_disconnected(&self, reason: &str) {
        let mut event_queues = Vec::new();
        {
            let mut state = self.state.lock();
            state.connected = false;
            state.queue.clear();
            state.queued_frames = 0;
            for instance in state.instances.values_mut() {
                instance.online = false;
                let mut events = instance.ambiguous(self.clock.now());
                if !instance.reported_offline {
                    instance.reported_offline = true;
                    let reason = reason.to_owned();
                    events.push(TransportEvent::Session(SessionEvent::Offline { reason }));
                }
                instance.event_queue.add(events);
                event_queues.push(instance.event_queue.clone());
            }
            // The next connection must not open these again.
            state.instances.retain(|_, open| open.closing.is_none());
        }
        event_queues.iter().for_each(EventQueue::flush);
    }
}

/// An instance at a simulator process. Dropping it closes the instance.
#[derive(Debug)]
pub(super) struct RemoteTransport {
    remote: Arc<RemoteSimulator>,
    handle: u32,
    event_queue: Arc<EventQueue>,
}

#[boxed]
impl Transport for RemoteTransport {
    fn submit(&self, mut frames: Vec<Outbound>) -> Vec<Outbound> {
        let now = self.remote.clock.now();
        let sent: Vec<Frame> = frames.iter().map(|frame| Frame::of(frame, now)).collect();
        let accepted = self.remote.submit(self.handle, &sent);
        self.remote.metrics.count_submitted(accepted);
        frames.split_off(accepted)
    }

    async fn stop(&self, _mode: StopMode) {
        if let Some(closed) = self.remote.begin_close(self.handle)
            && tokio::time::timeout(CLOSE_TIMEOUT, closed).await.is_err()
        {
            let address = &self.remote.address;
            tracing::warn!(%address, "the simulator confirms no close: receipts may be lost");
        }
        self.remote.close(self.handle);
        self.event_queue.flush();
        self.event_queue.wait_flushed().await;
    }
}

impl Drop for RemoteTransport {
    fn drop(&mut self) {
        self.remote.close(self.handle);
    }
}

#[cfg(test)]
mod tests {
    use zajil_model::time::{Mono, Timestamp};

    use super::*;

    #[derive(Debug)]
    struct Still;

    impl Clock for Still {
        fn now(&self) -> Timestamp {
            Timestamp::default()
        }

        fn mono(&self) -> Mono {
            Mono::default()
        }
    }

    #[tokio::test]
    async fn newest_transport_of_an_instance_connects_last() {
        let remotes = RemoteSimulators::new(Arc::new(Still), Tasks::new());
        let (instance, phone) = (
            InstanceId::new(1).unwrap(),
            "+966501234567".parse().unwrap(),
        );
        // The test never yields, so the link does not run.
        let open = |_| remotes.open("127.0.0.1:1", instance, phone, EventSink::new(drop));
        let transports: Vec<_> = (0..8).map(open).collect();

        let remote = &transports[0].remote;
        remote.connected(true);

        let handle = |message: &EngineMessage| match message {
            EngineMessage::Open { handle, .. } => *handle,
            _ => 0,
        };
        let order: Vec<_> = remote.state.lock().queue.iter().map(handle).collect();
        assert_eq!(order, [1, 2, 3, 4, 5, 6, 7, 8]);
    }

    #[test]
    fn old_unanswered_frames_are_evicted_first() {
        let id = |number: u64| format!("3EB0{number:018X}").parse::<WaId>().unwrap();
        let mut unanswered = PendingFrames::default();

        (0..20_000).for_each(|number| unanswered.insert(id(number)));
        unanswered.remove(id(19_999));

        let ids = unanswered.take();
        assert!(ids.len() <= 2 * UNANSWERED_KEPT);
        assert!((16_000..19_999).all(|number| ids.contains(&id(number))));
        assert!(!ids.contains(&id(19_999)));
    }
}
