//! Runtime of the simulated WhatsApp: its lock, its clock and the task that processes due events.
//!
//! The simulator inside the node and the separate simulator process both use this runtime. The
//! separate process adds a ledger and sockets.

use std::io;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use tokio::sync::Notify;
use zajil_model::id::InstanceId;
use zajil_model::people::phone::Phone;
use zajil_model::time::{Clock, Mono};
use zajil_tasks::Tasks;
use zajil_transport::EventSink;
use zajil_transport::event_queue::EventQueue;
use zajil_transport::metrics::TransportMetrics;

use super::frame_outcome::Frame;
use super::instance::ClockReading;
use super::ledger::Ledger;
use super::script::Script;
use super::world::{FrameSource, SessionKey, World};

#[derive(Debug)]
pub(crate) struct SimulatorRuntime {
    clock: Arc<dyn Clock>,
    tasks: Tasks,
    metrics: TransportMetrics,
    wake: Arc<Notify>,
    state: Mutex<RuntimeState>,
}

#[derive(Debug)]
struct RuntimeState {
    world: World,
    event_queues: FxHashMap<InstanceId, (u32, Arc<EventQueue>)>,
    ledger: Option<Ledger>,
    /// When the driver task wakes up to process due events. `None` if the task is not running.
    driver: Option<Mono>,
}

impl SimulatorRuntime {
    /// `seen` is the minimum number of shown message ids to remember, to detect repeated ones.
    pub(crate) fn new(
        clock: Arc<dyn Clock>,
        tasks: Tasks,
        seed: u64,
        seen: usize,
        ledger: Option<Ledger>,
    ) -> Arc<Self> {
        let world = World::new(seed, seen);
        let state = RuntimeState {
            world,
            event_queues: FxHashMap::default(),
            ledger,
            driver: None,
        };
        let metrics = TransportMetrics::new("simulator");
        let wake = Arc::new(Notify::new());
        Arc::new(Self {
            clock,
            tasks,
            metrics,
            wake,
            state: Mutex::new(state),
        })
    }

    pub(crate) fn open(
        self: &Arc<Self>,
        instance: InstanceId,
        phone: Phone,
        script: Arc<Script>,
        sink: EventSink,
    ) -> OpenInstance {
        let event_queue = Arc::new(EventQueue::new(
            sink,
            self.tasks.clone(),
            self.metrics.clone(),
        ));
        let (key, before) = {
            let mut state = self.state.lock();
            let opened = state.world.open(instance, phone, script, self.now());
            let entry = (opened.key.generation, event_queue.clone());
            let before = state
                .event_queues
                .insert(instance, entry)
                .map(|(_, before)| before);
            if let Some(before) = &before {
                before.add(opened.previous_client_events);
            }
            event_queue.add(opened.events);
            self.ensure_driver(&mut state);
            (opened.key, before)
        };
        if let Some(before) = before {
            before.flush();
        }
        event_queue.flush();
        OpenInstance {
            runtime: self.clone(),
            key,
            event_queue,
        }
    }

    fn now(&self) -> ClockReading {
        ClockReading {
            mono: self.clock.mono(),
            wall: self.clock.now(),
        }
    }

    /// Starts the driver task, or wakes it if an event is due before its wake-up time.
    fn ensure_driver(self: &Arc<Self>, state: &mut RuntimeState) {
        let Some(next) = state.world.next_due() else {
            return;
        };
        match state.driver {
            Some(until) if until <= next => {}
            Some(_) => {
                state.driver = Some(next);
                self.wake.notify_one();
            }
            None => {
                state.driver = Some(next);
                self.tasks
                    .spawn(run_driver(Arc::downgrade(self), self.wake.clone()));
            }
        }
    }

    /// Processes due events. Returns the time until the next one, if there is one.
    fn process_due(&self) -> Option<Duration> {
        let mut flush = Vec::new();
        let wait = {
            let mut state = self.state.lock();
            let now = self.now();
            for (key, events) in state.world.due(now) {
                if let Some((generation, event_queue)) = state.event_queues.get(&key.instance)
                    && *generation == key.generation
                {
                    event_queue.add(events);
                    flush.push(event_queue.clone());
                }
            }
            state.driver = state.world.next_due();
            state.driver.map(|next| next.since(now.mono))
        };
        flush.iter().for_each(EventQueue::flush);
        wait
    }
}

impl Drop for SimulatorRuntime {
    fn drop(&mut self) {
        self.wake.notify_one();
    }
}

/// Processes events when they are due, until none is left or no client is connected.
async fn run_driver(runtime: Weak<SimulatorRuntime>, wake: Arc<Notify>) {
    loop {
        let Some(wait) = runtime.upgrade().and_then(|runtime| runtime.process_due()) else {
            return;
        };
        tokio::select! {
            () = tokio::time::sleep(wait) => {}
            () = wake.notified() => {}
        }
    }
}

/// An open instance. Dropping it closes the instance.
#[derive(Debug)]
pub(crate) struct OpenInstance {
    runtime: Arc<SimulatorRuntime>,
    key: SessionKey,
    event_queue: Arc<EventQueue>,
}

impl OpenInstance {
    /// Submits frames. Returns how many were accepted. All frames after these were rejected.
    ///
    /// # Errors
    /// The ledger cannot be written. The frames then count as never received.
    pub(crate) fn submit(&self, frames: &[Frame], source: FrameSource) -> io::Result<usize> {
        if source == FrameSource::Local && self.event_queue.is_full() {
            return Ok(0);
        }
        let count = {
            let mut state = self.runtime.state.lock();
            let now = self.runtime.now();
            let result = state.world.submit(self.key, frames, source, now);
            // Hold the lock until the frames are in the ledger. Otherwise, an event about a frame
            // could be sent before the ledger has the frame.
            if let Some(ledger) = &mut state.ledger {
                ledger.append(self.key.instance, frames, &result.shown, now.wall)?;
            }
            self.event_queue.add(result.events);
            self.runtime.ensure_driver(&mut state);
            result.count
        };
        self.runtime.metrics.count_submitted(count);
        self.event_queue.flush();
        Ok(count)
    }

    /// Whether too many events wait for the sink.
    pub(crate) fn is_behind(&self) -> bool {
        self.event_queue.is_full()
    }

    /// Closes the instance, and waits until the sink has its last event. Later receipts are held
    /// for the next client.
    pub(crate) async fn close_and_flush(&self) {
        self.close();
        self.event_queue.wait_flushed().await;
    }

    /// Closes the instance. Unanswered frames become ambiguous.
    fn close(&self) {
        {
            let mut state = self.runtime.state.lock();
            let events = state.world.close(self.key, self.runtime.now());
            self.event_queue.add(events);
            if let Some((generation, _)) = state.event_queues.get(&self.key.instance)
                && *generation == self.key.generation
            {
                state.event_queues.remove(&self.key.instance);
            }
        }
        self.event_queue.flush();
        self.runtime.wake.notify_one();
    }
}

impl Drop for OpenInstance {
    fn drop(&mut self) {
        self.close();
    }
}
